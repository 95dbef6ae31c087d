//! The table `[omnipaxos]`.

use omnipaxos::ServerConfig;
use rehearsal::prelude::*;
use rehearsal::sim::random::Stream;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::library::{Pace, millis};

/// The parameters of OmniPaxos.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Config {
    /// How often the library is told that time passes. A duration, not zero. Default 10ms.
    pub tick: Span,
    /// How long a round of heartbeats lasts, in whole ticks: who does not answer within one is taken for
    /// dead, and after one or two rounds without a leader there is another. Above the round trip. Default
    /// 100ms (the library's documentation calls it with 100 ms, too).
    pub election_timeout: Span,
    /// After how long what an election needs is sent again, in whole ticks. Default 100ms. The library's
    /// own default are 100 ticks.
    pub resend_timeout: Span,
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
            election_timeout: Span::millis(100),
            resend_timeout: Span::millis(100),
            request_timeout: Span::millis(250),
            redirect_backoff: SpanRange { lo: Span::millis(10), hi: Span::millis(50) },
        }
    }
}

impl Config {
    /// What the library is given.
    pub(super) fn for_library(&self) -> ServerConfig {
        let ticks = |span: Span| span.0 / self.tick.0.max(1);
        ServerConfig {
            election_tick_timeout: ticks(self.election_timeout),
            resend_message_tick_timeout: ticks(self.resend_timeout),
            buffer_size: 16, // as much room as there is at first; it grows
            ..ServerConfig::default()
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
    fn review(&self, round_trip: Span) -> Vec<Remark> {
        let remark = |is_error, key, message: &str, help: &str| Remark {
            is_error,
            key,
            message: message.to_owned(),
            help: help.to_owned(),
        };
        if self.tick == Span::ZERO {
            return vec![remark(true, "tick", "time would stand still", "take a few milliseconds")];
        }
        let library = ServerConfig { pid: 1, ..self.for_library() };
        if let Err(refused) = library.validate() {
            let message = format!("omnipaxos refuses it: {refused}");
            return vec![remark(true, "election_timeout", &message, "take one tick or more")];
        }
        if self.election_timeout <= round_trip {
            let message =
                format!("the round trip is {round_trip}: no heartbeat is answered in time");
            return vec![remark(false, "election_timeout", &message, "take several round trips")];
        }
        Vec::new()
    }

    fn review_cluster(&self, counts: &[u32]) -> Vec<Remark> {
        let servers = counts.first().copied().unwrap_or(0);
        let remark = Remark {
            is_error: true,
            key: "",
            message: "omnipaxos takes no cluster of one server".to_owned(),
            help: "set cluster.servers to 2 or more".to_owned(),
        };
        if servers < 2 { vec![remark] } else { Vec::new() }
    }

    /// Rounds of heartbeats of three round trips or more.
    fn vary(self, dice: &mut Stream, round_trip: Span) -> Config {
        let round = millis(round_trip * 3).max(50) * (1 + dice.below(3));
        let patience = millis(round_trip * 4).max(50) * (1 + dice.below(4));
        Config {
            tick: Span::millis(round / 10),
            election_timeout: Span::millis(round),
            resend_timeout: Span::millis(round * (1 + dice.below(3))),
            request_timeout: Span::millis(patience),
            ..self
        }
    }
}
