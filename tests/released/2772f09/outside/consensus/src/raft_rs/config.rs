//! The table `[raft-rs]`.

use rehearsal::prelude::*;
use rehearsal::sim::random::Stream;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::ticks;
use crate::library::{Pace, millis};

/// The parameters of raft-rs. Those that our Raft has too are called as there.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Config {
    /// How often the library is told that time passes. A duration, not zero. Default 10ms.
    pub tick: Span,
    /// How long a server waits for a leader before it stands for election; drawn anew each time, in
    /// whole ticks. A range of at least one tick, above the heartbeat. Default 150ms..300ms (as Raft's).
    pub election_timeout: SpanRange,
    /// How often a leader sends to every follower, in whole ticks. Default 50ms (as Raft's).
    pub heartbeat: Span,
    /// Whether a server asks whether it would be elected before it begins a term (thesis, 9.6). Default
    /// false, as the library's.
    pub pre_vote: bool,
    /// Whether a leader that hears no majority steps down. Default false, as the library's.
    pub check_quorum: bool,
    /// The most bytes of entries in one message; 0 for one entry. Default 1048576, which the library's
    /// examples take.
    pub max_size_per_msg: u64,
    /// How many messages with entries may be on their way to a follower. At least 1. Default 256, as the
    /// library's.
    pub max_inflight_msgs: u32,
    /// How long a client waits for an answer before it asks the next server. Default 250ms (as Raft's).
    pub request_timeout: Span,
    /// How long a client waits before it asks again after it was sent away by a server that knows no
    /// leader; drawn anew each time, and doubled each time up to the request timeout. Default 10ms..50ms
    /// (as Raft's).
    pub redirect_backoff: SpanRange,
}

impl Default for Config {
    fn default() -> Config {
        Config {
            tick: Span::millis(10),
            election_timeout: SpanRange { lo: Span::millis(150), hi: Span::millis(300) },
            heartbeat: Span::millis(50),
            pre_vote: false,
            check_quorum: false,
            max_size_per_msg: 1 << 20,
            max_inflight_msgs: 256,
            request_timeout: Span::millis(250),
            redirect_backoff: SpanRange { lo: Span::millis(10), hi: Span::millis(50) },
        }
    }
}

impl Config {
    /// The shortest election timeout in ticks, and one more than the longest.
    pub(super) fn election_ticks(&self) -> (u64, u64) {
        let tick = self.tick.0.max(1);
        (self.election_timeout.lo.0 / tick, self.election_timeout.hi.0 / tick + 1)
    }

    /// What the library is given.
    pub(super) fn for_library(&self, id: u64) -> raft::Config {
        let (shortest, longest) = self.election_ticks();
        raft::Config {
            id,
            election_tick: ticks(shortest),
            min_election_tick: ticks(shortest),
            max_election_tick: ticks(longest),
            heartbeat_tick: ticks(self.heartbeat.0 / self.tick.0.max(1)),
            pre_vote: self.pre_vote,
            check_quorum: self.check_quorum,
            max_size_per_msg: self.max_size_per_msg,
            max_inflight_msgs: ticks(self.max_inflight_msgs.into()),
            ..raft::Config::default()
        }
    }
}

impl Pace for Config {
    fn tick(&self) -> Span {
        self.tick
    }
    fn patience(&self) -> (Span, SpanRange) {
        (self.request_timeout, self.redirect_backoff)
    }
}

impl protocol::Config for Config {
    fn review(&self, _: Span) -> Vec<Remark> {
        let error = |key, message, help: &str| Remark {
            is_error: true,
            key,
            message,
            help: help.to_owned(),
        };
        if self.tick == Span::ZERO {
            let message = "time would stand still".to_owned();
            return vec![error("tick", message, "take a few milliseconds")];
        }
        let refused = self.for_library(1).validate().err();
        let refused = refused.map(|why| {
            let help = "these three go together: heartbeat from one tick up, elections after more";
            error("election_timeout", format!("raft-rs refuses it: {why}"), help)
        });
        refused.into_iter().collect()
    }

    /// Elections after ten round trips or more, with room for four heartbeats before them.
    fn vary(self, dice: &mut Stream, round_trip: Span) -> Config {
        let shortest = millis(round_trip * 10).max(100) * (1 + dice.below(3));
        let patience = millis(round_trip * 4).max(50) * (1 + dice.below(4));
        Config {
            tick: Span::millis(shortest / 20),
            election_timeout: SpanRange {
                lo: Span::millis(shortest),
                hi: Span::millis(shortest * 2),
            },
            heartbeat: Span::millis(shortest / 5),
            pre_vote: dice.below(2) == 1,
            check_quorum: dice.below(2) == 1,
            max_inflight_msgs: 1 << dice.below(9),
            request_timeout: Span::millis(patience),
            ..self
        }
    }
}
