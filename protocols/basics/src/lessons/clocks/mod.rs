//! Logical clocks: ordering events by causality.
//!
//! **Problem.** Each process timestamps its events with its own clock. When the logs are merged,
//! clock skew can place a response before its request:
//!
//! ```text
//!   n1  request --.                         12:00:01.000
//!   n2             '-> response ------.     12:00:00.925   its clock is 80 ms behind
//!   n3                                 '->  12:00:01.010
//! ```
//!
//! **Idea.** A Lamport clock counts events, and a receiver advances it past the message's
//! timestamp, so a cause always has a lower timestamp than its effect (Lamport 1978, *Time, Clocks,
//! and the Ordering of Events in a Distributed System*, CACM 21(7)). The converse does not hold,
//! because concurrent events are ordered too. A vector clock keeps one counter per process and can
//! detect concurrency (Fidge 1988; Mattern 1989, *Virtual Time and Global States of Distributed
//! Systems*).
//!
//! **What breaks without it.** Ignoring the sender's timestamp breaks causal order
//! ([`Bug::SenderIgnored`]). Replacing the vector instead of merging it loses causal history
//! ([`Bug::VectorReplaced`]).

mod bugs;
mod collector;
mod config;
mod invariants;

use std::fmt;

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, Input, NodeId, NodeStatus, Protocol, Reachability, RoleInfo, explorable,
};
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::time::LocalTime;
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::vocabulary::Vocabulary;
use rehearsal_sim::{kinds, mutant};

pub use bugs::Bug;
#[doc(hidden)]
pub use collector::EventCollector;
pub use config::{Config, Order, ScriptedEvent};

use super::Tasks;
use rehearsal_protocols_common::disk;

/// Identifies an event by its process and its sequence number there.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EventId {
    /// The process on which the event occurred.
    pub process: NodeId,
    /// The event's sequence number within the process, starting at 1.
    pub nth: u64,
}

impl fmt::Debug for EventId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}.{}", self.process, self.nth)
    }
}

/// An event with its wall clock, Lamport and vector timestamps.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Stamp {
    /// The event's ID.
    pub moment: EventId,
    /// The wall clock reading of the process.
    pub wall: LocalTime,
    /// The Lamport timestamp.
    pub lamport: u64,
    /// The vector timestamp: per process, the number of events in this event's causal history,
    /// which includes the event itself.
    pub vector: Vec<u64>,
}

impl Stamp {
    /// Returns the event's position in the total order that the selected clock defines.
    pub fn place(&self, order: Order) -> Place {
        let time = match order {
            Order::WallClock => self.wall.0,
            Order::Lamport => self.lamport,
        };
        Place { time, moment: self.moment }
    }

    /// Whether this event happened before `other`, according to their vector clocks.
    pub fn happened_before(&self, other: &Stamp) -> bool {
        self != other && self.vector.iter().zip(&other.vector).all(|(mine, theirs)| mine <= theirs)
    }
}

/// An event's position in a total order: by timestamp, with ties broken by event ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[allow(missing_docs)]
pub struct Place {
    pub time: u64,
    pub moment: EventId,
}

/// The messages that processes send.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Message {
    /// An application message to another process, with the timestamps of its send event.
    Word(Stamp),
    /// Reports an event to the historian, the node that collects all events.
    Report(Stamp),
}
kinds!(Message { Word, Report });
impl protocol::Message for Message {
    fn digest(&self, digest: &mut Digest) {
        let (Message::Word(stamp) | Message::Report(stamp)) = self;
        digest.word(stamp.wall.0);
        digest.word(stamp.lamport);
        stamp.vector.iter().for_each(|count| digest.word(*count));
    }

    fn fmt_message(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Message::Word(Stamp { vector, lamport, .. }) => {
                write!(f, "Word sent at {vector:?}, Lamport {lamport}")
            }
            Message::Report(Stamp { moment, vector, .. }) => {
                write!(f, "Report event {moment:?} at {vector:?}")
            }
        }
    }
}

/// Fires when the scripted event at this index of [`Config::plan`] is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[allow(missing_docs)]
pub enum Timer {
    Plan(usize),
}
kinds!(Timer { Plan });

/// The events that the invariants check.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Event {
    /// A process executed a local, send or receive event.
    Happened {
        /// The event's position in the total order.
        place: Place,
        /// The event's vector timestamp.
        vector: Vec<u64>,
        /// For a receive event, the position of the matching send event.
        cause: Option<Place>,
    },
}
kinds!(Event { Happened });

/// The role of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Exchanges messages with other processes and timestamps its events.
    Process,
    /// Collects the events of all processes and sorts them.
    Historian,
}
impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Process, RoleInfo::new("process", "processes", 3).called()),
        (Role::Historian, RoleInfo::new("historian", "historians", 1)),
    ];
}

/// The state of one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Clocks {
    /// A process with its logical clocks.
    Process(Process),
    /// The historian with the events that it has collected.
    Historian(EventCollector),
    /// A process whose disk is damaged. It cannot recover its clocks, so it ignores all input.
    Damaged,
}
const _: () = explorable::<Clocks>();

/// The logical clocks of a process. They are persisted so that a restart never reuses a timestamp.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Process {
    lamport: u64,
    vector: Vec<u64>,
    /// The selected clock and the wall clock reading of the latest event since boot. Only the view
    /// uses it, and it is not persisted.
    latest: Option<(Order, LocalTime)>,
}

/// Formats only the persistent fields, because scripts print a process as its disk record.
impl fmt::Debug for Process {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Process { lamport, vector, .. } = self;
        f.debug_struct("Process").field("lamport", lamport).field("vector", vector).finish()
    }
}

/// Formats a wall clock reading as a time of day: `01:46:41.005`.
fn time_of_day(wall: LocalTime) -> String {
    let (seconds, millis) = (wall.0 / 1_000_000_000, wall.0 / 1_000_000 % 1_000);
    format!("{:02}:{:02}:{:02}.{millis:03}", seconds / 3_600 % 24, seconds / 60 % 60, seconds % 60)
}

type Fx<'a> = Effects<'a, Clocks>;

impl Process {
    /// Advances both logical clocks for a new event, persists them and reports the event. For a
    /// receive event, `cause` has the timestamps of the matching send.
    fn record_event(&mut self, cause: Option<Stamp>, fx: &mut Fx<'_>) -> Stamp {
        let (me, order) = (fx.me(), fx.config().order);
        self.lamport += 1;
        self.vector[me.index()] += 1;
        let stamp = Stamp {
            moment: EventId { process: me, nth: self.vector[me.index()] },
            wall: fx.wall(),
            lamport: self.lamport,
            vector: self.vector.clone(),
        };
        fx.rewrite(vec![Process { latest: None, ..self.clone() }]);
        self.latest = Some((order, stamp.wall));
        fx.emit_synced(Event::Happened {
            place: stamp.place(order),
            vector: stamp.vector.clone(),
            cause: cause.map(|cause| cause.place(order)),
        });
        for historian in fx.all(Role::Historian) {
            fx.send_synced(historian, Message::Report(stamp.clone()));
        }
        stamp
    }

    fn send(&mut self, to: NodeId, fx: &mut Fx<'_>) {
        let stamp = self.record_event(None, fx);
        fx.send_synced(to, Message::Word(stamp));
    }

    /// Merges the message's timestamps into the local clocks, then records the receive event.
    fn receive(&mut self, message: Stamp, fx: &mut Fx<'_>) {
        let latest = self.lamport.max(message.lamport);
        self.lamport = mutant!(fx, Bug::SenderIgnored, latest, self.lamport);
        let both = self.vector.iter().zip(&message.vector);
        let merged = both.map(|(mine, theirs)| *mine.max(theirs)).collect();
        self.vector = mutant!(fx, Bug::VectorReplaced, merged, message.vector.clone());
        self.record_event(Some(message), fx);
    }

    /// Sends a message to a random other process, or records a local event if there is none.
    fn send_to_random_peer(&mut self, fx: &mut Fx<'_>) {
        let others: Vec<NodeId> = fx.all(Role::Process).filter(|other| *other != fx.me()).collect();
        if others.is_empty() {
            self.record_event(None, fx);
            return;
        }
        let index = usize::try_from(fx.pick(others.len() as u64)).expect("an index fits in usize");
        self.send(others[index], fx);
    }

    fn view(&self, view: &mut View) {
        let Process { lamport, vector, latest } = self;
        view.field("lamport", lamport);
        view.field("vector", format!("{vector:?}"));
        let Some((order, wall)) = *latest else { return };
        let wall = time_of_day(wall);
        view.replay_field("wall_clock", &wall);
        match order {
            Order::WallClock => view.timestamp(format_args!("{vector:?} | {wall}")),
            Order::Lamport => view.timestamp(format_args!("{vector:?} | Lamport {lamport}")),
        }
    }
}

impl Protocol for Clocks {
    const NAME: &'static str = "clocks";
    const VOCABULARY: Vocabulary = Vocabulary {
        roles: &[("historian", "observer"), ("historians", "observers")],
        properties: &[
            ("vectors_tell_the_past", "strong_clock_condition"),
            ("causes_come_first", "clock_condition"),
        ],
        messages: &[("Word", "Message")],
        ..Vocabulary::NONE
    };
    const SUMMARY: &'static str =
        "event ordering with wall clocks, Lamport clocks and vector clocks";
    const INVARIANTS: &'static [Invariant<Event>] =
        &[invariants::causes_come_first::INVARIANT, invariants::vectors_tell_the_past::INVARIANT];
    const METRICS: &'static [&'static str] = &["events", "ordered_pairs", "concurrent_pairs"];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] =
        &[("ordered_pairs", "ordered event pairs"), ("concurrent_pairs", "concurrent event pairs")];
    const RANKS: &'static [&'static str] = &[disk::DAMAGED];
    type Bug = Bug;
    type Config = Config;
    type Role = Role;
    type Service = Tasks;
    type Message = Message;
    type Timer = Timer;
    type Record = Process;
    type Event = Event;

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(
            Uses::default()
                .on(Feature::Disk, &[Role::Process])
                .on(Feature::WallClock, &[Role::Process]),
        )
    }

    fn boot(boot: Boot<'_, Clocks>, fx: &mut Fx<'_>) -> Clocks {
        if boot.role == Role::Historian {
            return Clocks::Historian(EventCollector::default());
        }
        let Some(records) = disk::restore(boot.disk, fx) else { return Clocks::Damaged };
        if let Some(kept) = records.last() {
            return Clocks::Process((*kept).clone());
        }
        let (me, plan) = (fx.me().0 + 1, fx.config().plan.iter().enumerate());
        for (index, scripted) in plan.filter(|(_, scripted)| scripted.from == me) {
            fx.arm(Timer::Plan(index), scripted.at);
        }
        let count = fx.all(Role::Process).count();
        Clocks::Process(Process { lamport: 0, vector: vec![0; count], latest: None })
    }

    fn step(&mut self, input: Input<Clocks>, fx: &mut Fx<'_>) {
        match (self, input) {
            (Clocks::Process(process), Input::Message { body: Message::Word(message), .. }) => {
                process.receive(message, fx);
            }
            (Clocks::Process(process), Input::Timer(Timer::Plan(index))) => {
                match fx.config().plan[index].to {
                    Some(to) => process.send(NodeId(to - 1), fx),
                    None => _ = process.record_event(None, fx),
                }
            }
            (Clocks::Process(process), Input::Call { id, .. }) => {
                process.send_to_random_peer(fx);
                fx.reply(id, ());
            }
            (Clocks::Process(_), Input::WriteFailed { .. }) => fx.exit("the disk refused a write"),
            (Clocks::Historian(historian), Input::Message { body: Message::Report(stamp), .. }) => {
                historian.insert(stamp, fx);
            }
            _ => {}
        }
    }

    fn assess(config: &Self::Config, run: &mut Assessment) {
        run.scheduled("plan steps", config.plan.iter().map(|step| step.at));
    }

    fn fmt_event(event: &Event, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Event::Happened { place, vector, cause } = event;
        write!(f, "Happened {:?} at {vector:?}", place.moment)?;
        cause.map_or(Ok(()), |cause| write!(f, ", caused by {:?}", cause.moment))
    }

    fn view(&self, view: &mut View) {
        match self {
            Clocks::Process(process) => process.view(view),
            Clocks::Historian(historian) => historian.view(view),
            Clocks::Damaged => {}
        }
    }

    fn standing(&self) -> NodeStatus {
        match self {
            Clocks::Damaged => disk::DAMAGED_STATUS,
            Clocks::Process(_) | Clocks::Historian(_) => NodeStatus::NONE,
        }
    }

    fn missing_quorum(reach: &Reachability<'_, Clocks>) -> Option<String> {
        disk::missing_server(reach, Role::Process)
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}

// Former names, kept for compatibility.
#[doc(hidden)]
pub use self::{EventCollector as Historian, EventId as Moment, ScriptedEvent as Say};

#[cfg(test)]
mod tests {
    use rehearsal_sim::time::LocalTime;

    use super::*;

    /// n1 sends a message to n2 (events a and b), and n2 sends one to n3 that never arrives (c).
    /// Meanwhile, n3 has a local event (d) and sends a message to n1 (e and f).
    #[test]
    fn vector_clocks_detect_concurrent_events() {
        let stamp = |process, nth, lamport, vector: [u64; 3]| Stamp {
            moment: EventId { process: NodeId(process), nth },
            wall: LocalTime(0),
            lamport,
            vector: vector.to_vec(),
        };
        let events = [
            ("a", stamp(0, 1, 1, [1, 0, 0])),
            ("b", stamp(1, 1, 2, [1, 1, 0])),
            ("c", stamp(1, 2, 3, [1, 2, 0])),
            ("d", stamp(2, 1, 1, [0, 0, 1])),
            ("e", stamp(2, 2, 2, [0, 0, 2])),
            ("f", stamp(0, 2, 3, [2, 0, 2])),
        ];
        let mut concurrent = Vec::new();
        for (at, (name, one)) in events.iter().enumerate() {
            for (other_name, other) in &events[at + 1..] {
                if !one.happened_before(other) && !other.happened_before(one) {
                    concurrent.push(format!("{name}{other_name}"));
                }
            }
        }
        assert_eq!(concurrent, ["ad", "ae", "bd", "be", "bf", "cd", "ce", "cf"]);
        // Lamport timestamps order all events, including the concurrent ones.
        let mut ordered = events.clone();
        ordered.sort_by_key(|(_, stamp)| stamp.place(Order::Lamport));
        assert_eq!(ordered.map(|(name, _)| name).concat(), "adbefc".to_owned());
    }
}
