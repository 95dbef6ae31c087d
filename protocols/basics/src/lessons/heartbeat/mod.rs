//! Failure detection with heartbeats.
//!
//! **Problem.** A watcher must detect crashed servers. It observes only missing heartbeats, so it
//! cannot distinguish a paused server from a crashed one:
//!
//! ```text
//!   n1       beat . beat . beat . (paused) . . . . . . . beat       beat . beat x
//!   watcher  |------|------|------ . . suspects . . . . |  trusts   |------|----- . . suspects
//! ```
//!
//! **Idea.** Suspect a server after a timeout. A short timeout detects crashes quickly but falsely
//! suspects slow servers; a long one delays detection. No timeout is always correct in an
//! asynchronous system (Chandra & Toueg 1996, *Unreliable Failure Detectors for Reliable
//! Distributed Systems*, JACM 43(2)). [`Detector::Phi`] derives the timeout from a suspicion
//! threshold and the observed heartbeat intervals (Hayashibara et al. 2004, *The Phi Accrual
//! Failure Detector*).
//!
//! **What breaks without it.** A watcher that does not reset its timer suspects live servers
//! ([`Bug::TimerRunsOn`]). One that ignores the sender of a heartbeat misses crashes
//! ([`Bug::AnyBeatCounts`]).

mod bugs;
mod detector;
mod invariants;

use rehearsal_protocols_common::limits;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, ConfigDiagnostic, Input, NodeId, Protocol, RoleInfo, explorable,
};
use rehearsal_sim::service::Outcome;
use rehearsal_sim::sorted::{SortedMap, SortedSet};
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::uses::Uses;
use rehearsal_sim::view::View;
use rehearsal_sim::vocabulary::Vocabulary;
use rehearsal_sim::{kinds, mutant};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use bugs::Bug;
pub use detector::Detector;
#[doc(hidden)]
pub use detector::HeartbeatHistory;

use super::Tasks;

/// Failure detection settings: the `[heartbeat]` table.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Config {
    /// Heartbeat interval. Must be positive. Default 1s.
    #[schemars(transform = limits::period)]
    pub every: Span,
    /// Failure detector that watchers use. Default `{ timeout = "2s" }`.
    pub detector: Detector,
}
impl Default for Config {
    fn default() -> Config {
        Config { every: Span::secs(1), detector: Detector::Timeout(Span::secs(2)) }
    }
}
impl protocol::Config for Config {
    fn review_cluster(&self, counts: &[u32]) -> Vec<ConfigDiagnostic> {
        let [servers, watchers] = *counts else { return Vec::new() };
        limits::pairs("cluster.watchers", watchers, servers).into_iter().collect()
    }

    fn review(&self, _round_trip: Span) -> Vec<ConfigDiagnostic> {
        let remark = |is_error, key, message: &str, help: &str| ConfigDiagnostic {
            is_error,
            key,
            message: message.to_owned(),
            help: help.to_owned(),
        };
        let mut remarks = Vec::new();
        if self.every == Span::ZERO {
            let message = "`every` must be greater than zero";
            remarks.push(remark(true, "every", message, "use a duration such as \"1s\""));
        }
        match self.detector {
            Detector::Timeout(timeout) if timeout <= self.every => remarks.push(remark(
                false,
                "detector",
                "healthy servers will be suspected between heartbeats",
                "use a timeout longer than `every`",
            )),
            Detector::Phi(level) if !(1..=12).contains(&level) => {
                let message = "`phi` must be an integer from 1 to 12";
                remarks.push(remark(true, "detector", message, "a typical threshold is 8"));
            }
            Detector::Timeout(_) | Detector::Phi(_) => {}
        }
        remarks
    }
}

/// The heartbeat that each server sends to every watcher.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)]
pub enum Message {
    Beat,
}
kinds!(Message { Beat });
impl protocol::Message for Message {}

/// Identifies one of a node's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// A server's next heartbeat is due.
    Beat,
    /// A watcher's heartbeat timeout for this server has expired.
    Silence(NodeId),
}
kinds!(Timer { Beat, Silence });

/// The events that the invariants check. Watchers emit them, with times from their own clocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)]
pub enum Event {
    /// The watcher booted, and has no heartbeat history.
    Began,
    /// The watcher received a heartbeat at time `at`, and trusts the server until `at + patience`.
    Heard { server: NodeId, at: LocalTime, patience: Span },
    /// The watcher began to suspect a server.
    Suspects { server: NodeId, at: LocalTime },
}
kinds!(Event { Began, Heard, Suspects });

/// The role of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Sends periodic heartbeats.
    Server,
    /// Monitors the heartbeats of all servers.
    Watcher,
}
impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Server, RoleInfo::new("server", "servers", 3)),
        (Role::Watcher, RoleInfo::new("watcher", "watchers", 1).called()),
    ];
}

/// The state of one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Heartbeat {
    /// A server, which has no state.
    Server,
    /// A watcher with its failure detector's state.
    Watcher(Watcher),
}
const _: () = explorable::<Heartbeat>();

/// A watcher's heartbeat history for each server, and the servers that it suspects.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Watcher {
    histories: SortedMap<NodeId, HeartbeatHistory>,
    suspects: SortedSet<NodeId>,
}

type Fx<'a> = Effects<'a, Heartbeat>;

impl Watcher {
    fn on_heartbeat(&mut self, server: NodeId, fx: &mut Fx<'_>) {
        let was_suspected = self.suspects.remove(&server);
        fx.count("wrong_suspicions", u64::from(was_suspected));
        let history = self.histories.entry(server).or_default();
        history.record(fx.now(), was_suspected);
        let patience = fx.config().detector.timeout(history, fx.config().every);
        fx.gauge("patience_ns", i64::try_from(patience.0).unwrap_or(i64::MAX));
        fx.emit(Event::Heard { server, at: fx.now(), patience });
        if mutant!(fx, Bug::TimerRunsOn, true, was_suspected) {
            fx.arm(Timer::Silence(server), patience);
        }
        mutant!(fx, Bug::AnyBeatCounts, (), reset_all_timeouts(fx));
    }

    fn on_timeout(&mut self, server: NodeId, fx: &mut Fx<'_>) {
        self.suspects.insert(server);
        fx.count("suspicions", 1);
        fx.gauge("last_suspicion_ns", i64::try_from(fx.now().0).unwrap_or(i64::MAX));
        fx.emit(Event::Suspects { server, at: fx.now() });
    }

    fn view(&self, view: &mut View) {
        view.field("suspects", format!("{:?}", self.suspects));
        // Suspected servers take precedence, because only four fit on the stage.
        let suspected = self.suspects.iter().map(|server| (server, "suspected"));
        let trusted = self.histories.keys().filter(|server| !self.suspects.contains(*server));
        let all = suspected.chain(trusted.map(|server| (server, "trusted")));
        let shown: SortedMap<_, _> = all.take(4).collect();
        view.values(shown.iter().map(|(server, opinion)| (format!("{server:?}"), opinion)));
    }
}

/// Sets every server's timeout to its initial value.
fn reset_all_timeouts(fx: &mut Fx<'_>) {
    let Config { every, detector } = fx.config();
    for server in fx.all(Role::Server) {
        fx.arm(Timer::Silence(server), detector.timeout(&HeartbeatHistory::default(), *every));
    }
}

impl Protocol for Heartbeat {
    const NAME: &'static str = "heartbeat";
    const VOCABULARY: Vocabulary = Vocabulary {
        properties: &[
            ("silence_is_noticed", "completeness"),
            ("suspicion_has_a_cause", "no_early_suspicion"),
        ],
        messages: &[("Beat", "Heartbeat")],
        timers: &[("Beat", "Heartbeat"), ("Silence", "Timeout")],
        ..Vocabulary::NONE
    };
    const SUMMARY: &'static str = "failure detection with heartbeats: fixed timeout or phi accrual";
    const INVARIANTS: &'static [Invariant<Event>] =
        &[invariants::silence_is_noticed::INVARIANT, invariants::suspicion_has_a_cause::INVARIANT];
    const METRICS: &'static [&'static str] =
        &["suspicions", "wrong_suspicions", "last_suspicion_ns_max", "patience_ns_max"];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] =
        &[("suspicions", "suspicions"), ("wrong_suspicions", "false suspicions")];
    type Bug = Bug;
    type Config = Config;
    type Role = Role;
    type Service = Tasks;
    type Message = Message;
    type Timer = Timer;
    type Record = (); // nothing is written to disk
    type Event = Event;

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(Uses::default())
    }

    fn boot(boot: Boot<'_, Heartbeat>, fx: &mut Fx<'_>) -> Heartbeat {
        if boot.role == Role::Server {
            fx.arm(Timer::Beat, Span::ZERO);
            return Heartbeat::Server;
        }
        fx.emit(Event::Began);
        reset_all_timeouts(fx);
        Heartbeat::Watcher(Watcher::default())
    }

    fn step(&mut self, input: Input<Heartbeat>, fx: &mut Fx<'_>) {
        match (self, input) {
            (Heartbeat::Server, Input::Timer(_)) => {
                fx.all(Role::Watcher).for_each(|watcher| fx.send(watcher, Message::Beat));
                fx.arm(Timer::Beat, fx.config().every);
            }
            (Heartbeat::Watcher(watcher), Input::Message { from, .. }) => {
                watcher.on_heartbeat(from, fx);
            }
            (Heartbeat::Watcher(watcher), Input::Timer(Timer::Silence(server))) => {
                watcher.on_timeout(server, fx);
            }
            // A call models work that needs every server, so it fails while any is suspected.
            (Heartbeat::Watcher(watcher), Input::Call { id, .. }) => {
                let all_trusted = watcher.suspects.is_empty();
                fx.reply(id, if all_trusted { Outcome::Ok(()) } else { Outcome::Failed });
            }
            _ => {}
        }
    }

    fn missing_quorum(reach: &protocol::Reachability<'_, Heartbeat>) -> Option<String> {
        rehearsal_protocols_common::disk::missing_server(reach, Role::Server)
    }

    fn view(&self, view: &mut View) {
        if let Heartbeat::Watcher(watcher) = self {
            watcher.view(view);
        }
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}

// A former name, kept for compatibility.
#[doc(hidden)]
pub use self::HeartbeatHistory as Beats;
