//! The fault schedule: the type, timing, targets and duration of each fault.

use super::network_change::{Change, NetworkChange};
use crate::distribution::Distribution;
use crate::node_id::NodeId;
use crate::random::Probability;
use crate::skew::{Drift, Offset};
use crate::time::{SimTime, Span};

/// A fault with its timing and duration.
///
/// Each occurrence has its own random stream, keyed by the fault's `Debug` text and the occurrence
/// number. Removing another fault from the plan therefore does not change this fault's random
/// choices.
#[derive(Clone, Debug, PartialEq)]
pub struct PlannedFault {
    /// When the fault is injected.
    pub when: When,
    /// The duration of each occurrence. With `None`, it lasts until the end of the run.
    /// Instantaneous faults ignore this.
    pub lasts: Option<Span>,
    /// The fault to inject.
    pub fault: Fault,
}

impl PlannedFault {
    /// Creates a fault that is injected once, at time `at`.
    pub fn once(at: SimTime, lasts: Option<Span>, fault: Fault) -> PlannedFault {
        PlannedFault { when: When::At(at), lasts, fault }
    }
}

/// The schedule of a fault.
#[derive(Clone, Debug, PartialEq)]
pub enum When {
    /// The fault is injected once, at this time.
    At(SimTime),
    /// The fault is injected repeatedly.
    Every {
        /// The time of the first occurrence. With `None`, it is one `gap` after the start of the
        /// run.
        first: Option<SimTime>,
        /// The time between occurrences. Samples are raised to at least a microsecond.
        gap: Distribution,
        /// The maximum number of occurrences.
        times: Option<u32>,
        /// No occurrence starts at or after this time.
        until: Option<SimTime>,
    },
    /// The fault is injected in response to an event.
    On(Trigger),
}

/// The condition that injects an event-triggered fault.
#[derive(Clone, Debug, PartialEq)]
pub struct Trigger {
    /// The event to wait for.
    pub occurrence: Occurrence,
    /// The number of the first matching event that injects the fault, starting at 1.
    pub nth: u32,
    /// The maximum number of injections. Each matching event from the `nth` on causes one.
    pub times: u32,
    /// Events before this time are ignored.
    pub from: SimTime,
    /// Events at or after this time are ignored.
    pub until: Option<SimTime>,
    /// The delay from the event to the injection. With zero delay, the fault follows the triggering
    /// step and everything else that was already scheduled for that instant.
    pub after: Distribution,
}

/// A condition that ends a run early.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StopCondition {
    /// The event to wait for.
    pub occurrence: Occurrence,
    /// The run ends at the `nth` matching event, starting at 1.
    pub nth: u32,
}

/// A pattern of events that can trigger a fault or end a run. A list of nodes restricts the pattern
/// to those nodes, and an empty list matches any node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Occurrence {
    /// A node emits an event of the given kind.
    Noted {
        /// An index into the protocol's event kinds.
        kind: usize,
        /// The nodes whose events match.
        on: Vec<NodeId>,
    },
    /// A node sends a message of the given kind to another node.
    Sent {
        /// An index into the protocol's message kinds.
        kind: usize,
        /// The senders that match.
        from: Vec<NodeId>,
        /// The receivers that match.
        to: Vec<NodeId>,
    },
    /// A message of the given kind, or a duplicate of it, reaches a live node.
    Delivered {
        /// An index into the protocol's message kinds.
        kind: usize,
        /// The senders that match.
        from: Vec<NodeId>,
        /// The receivers that match.
        to: Vec<NodeId>,
    },
    /// A node's current role changes to the given one.
    Rank {
        /// The new role, such as `leader`.
        rank: String,
        /// The nodes whose changes match.
        on: Vec<NodeId>,
    },
    /// A node's disk starts a sync.
    SyncBegins {
        /// The nodes whose syncs match.
        on: Vec<NodeId>,
    },
}

/// A fault that the engine can inject.
#[derive(Clone, Debug, PartialEq)]
pub enum Fault {
    /// Crashes processes, which lose their memory and unsynced writes. If the fault has a duration,
    /// those that are still down restart when it ends.
    Crash(Target),
    /// Like [`Fault::Crash`], but the hosts go down too, so messages to them are dropped instead of
    /// refused.
    PowerOff(Target),
    /// Restarts crashed processes from their disks.
    Restart(Target),
    /// Pauses processes: they take no steps, their monotonic clocks stop, and messages to them are
    /// queued. A process resumes when the last of its overlapping pauses ends. A crash ends all of
    /// them.
    Pause(Target),
    /// Drops messages between nodes of different groups. Nodes outside all groups are unaffected.
    Partition(Vec<Vec<Target>>),
    /// An asymmetric partition, which drops messages in one direction only.
    OneWay {
        /// The senders whose messages are dropped.
        from: Target,
        /// The receivers that those senders cannot reach.
        to: Target,
    },
    /// Drops messages with this probability, in addition to the network's normal loss.
    Loss(Probability),
    /// Replaces the network's latency distribution.
    Latency(Distribution),
    /// Changes the network conditions for selected links or message kinds.
    Weather(NetworkChange),
    /// Clogs each target: its incoming and outgoing messages are held back from a random time in
    /// the first half of the fault's duration to a random time in the second half.
    Swizzle(Vec<Target>),
    /// Partitions the other servers into two random halves. The targets can still communicate with
    /// both.
    Bridge(Target),
    /// Arranges the servers in a random ring. Each receives messages only from its nearest
    /// neighbours, so that every server sees a different majority.
    Ring,
    /// Cuts the topology links with these indexes in [`Topology::links`](super::Topology::links).
    CutLinks(Vec<usize>),
    /// Overrides the processing time of every input that a node starts during the fault.
    Slow {
        /// The nodes to slow down.
        nodes: Target,
        /// The processing time per input. If such faults overlap, the latest one applies.
        step: Distribution,
    },
    /// Crashes and restarts processes repeatedly. Processes that it left down restart when it ends.
    CrashLoop {
        /// The nodes to crash.
        nodes: Target,
        /// The time from a restart to the next crash, at least a microsecond.
        up: Distribution,
        /// The time from a crash to the next restart, at least a microsecond.
        down: Distribution,
    },
    /// Steps wall clocks instantly and permanently.
    ClockJump {
        /// The nodes whose wall clocks jump.
        nodes: Target,
        /// The size of the jump. A negative value sets the clocks back.
        by: Offset,
    },
    /// Changes the rate of the monotonic and wall clocks. The accumulated error remains after the
    /// fault ends.
    ClockDrift {
        /// The nodes whose clocks drift.
        nodes: Target,
        /// The drift to add to each node's own.
        by: Drift,
    },
    /// Offsets wall clocks until the fault ends.
    ClockOffset {
        /// The nodes whose wall clocks are offset.
        nodes: Target,
        /// The offset to add to each node's own.
        by: Offset,
    },
    /// Stops wall clocks. When the fault ends, they jump to the time that they would otherwise
    /// show.
    ClockFreeze(Target),
    /// Fires a pending timer immediately.
    Fire {
        /// The nodes whose timers fire.
        nodes: Target,
        /// An index into the protocol's timer kinds. If several timers of this kind are pending,
        /// the one with the earliest deadline fires.
        timer: usize,
    },
    /// Injects a disk fault, whether the nodes are up or down.
    Disk {
        /// The nodes whose disks are affected.
        target: Target,
        /// The type of disk fault.
        fault: DiskFault,
    },
}

/// A disk fault. Unless it is [instantaneous](DiskFault::is_instant), it stays active across
/// crashes and restarts.
#[derive(Clone, Debug, PartialEq)]
pub enum DiskFault {
    /// Syncs do not complete until the fault ends.
    Stall,
    /// Replaces the latency of syncs that start during the fault.
    Slow(Distribution),
    /// The disk is full, so syncs that need more space fail.
    Full,
    /// Every sync that completes during the fault fails.
    WriteError,
    /// One record is unreadable when the node boots. The record is chosen at random, once per
    /// fault.
    ReadError,
    /// Permanently corrupts durable records.
    BitRot {
        /// The number of randomly chosen records to corrupt on each disk.
        records: u64,
    },
    /// The node's next append overwrites a randomly chosen earlier record.
    MisdirectedWrite,
    /// Crashes the nodes that are up, and erases the disks. If the fault has a duration, the nodes
    /// restart when it ends.
    Wipe,
}

impl DiskFault {
    /// Whether the fault takes effect once instead of staying active for a duration.
    pub fn is_instant(&self) -> bool {
        matches!(self, DiskFault::BitRot { .. } | DiskFault::MisdirectedWrite | DiskFault::Wipe)
    }
}

impl Occurrence {
    /// Whether the event is the sending or delivery of a message, so that [`Target::Peer`] is
    /// defined.
    pub fn involves_message(&self) -> bool {
        matches!(self, Occurrence::Sent { .. } | Occurrence::Delivered { .. })
    }
}

impl Fault {
    /// Returns the distributions that the fault samples. The engine stores their samplers in this
    /// order.
    pub(crate) fn distributions(&self) -> Vec<&Distribution> {
        match self {
            Fault::Latency(distribution)
            | Fault::Weather(NetworkChange { change: Change::Latency(distribution), .. })
            | Fault::Slow { step: distribution, .. }
            | Fault::Disk { fault: DiskFault::Slow(distribution), .. } => vec![distribution],
            Fault::CrashLoop { up, down, .. } => vec![up, down],
            _ => Vec::new(),
        }
    }

    /// Returns all targets that the fault refers to.
    pub fn targets(&self) -> Vec<&Target> {
        match self {
            Fault::Crash(target)
            | Fault::PowerOff(target)
            | Fault::Restart(target)
            | Fault::Pause(target)
            | Fault::Slow { nodes: target, .. }
            | Fault::CrashLoop { nodes: target, .. }
            | Fault::ClockJump { nodes: target, .. }
            | Fault::ClockDrift { nodes: target, .. }
            | Fault::ClockOffset { nodes: target, .. }
            | Fault::ClockFreeze(target)
            | Fault::Fire { nodes: target, .. }
            | Fault::Disk { target, .. } => vec![target],
            Fault::Partition(groups) => groups.iter().flatten().collect(),
            Fault::OneWay { from, to } => vec![from, to],
            Fault::Weather(change) => change.scope.ends.targets(),
            Fault::Swizzle(targets) => targets.iter().collect(),
            Fault::Bridge(target) => vec![target],
            Fault::Loss(_) | Fault::Latency(_) | Fault::Ring | Fault::CutLinks(_) => Vec::new(),
        }
    }

    /// Whether the fault ends at [`Plan::heal`](super::Plan::heal). Crashes do not: a crashed
    /// process stays down unless a restart is scheduled.
    pub fn ends_at_heal(&self) -> bool {
        let is_crash_or_restart = matches!(
            self,
            Fault::Crash(_)
                | Fault::PowerOff(_)
                | Fault::Restart(_)
                | Fault::Disk { fault: DiskFault::Wipe, .. }
        );
        !is_crash_or_restart
    }

    /// Whether the fault is a repair, which may still be injected after
    /// [`Plan::heal`](super::Plan::heal).
    pub fn repairs(&self) -> bool {
        matches!(self, Fault::Restart(_))
    }
}

/// Selects the nodes that a fault affects. *Servers* are the nodes of the protocol's first role.
///
/// Targets are resolved when the fault is injected. A fault whose target matches no node has no
/// effect, and is counted in the metric `faults_missed`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    /// The listed nodes.
    Nodes(Vec<NodeId>),
    /// The live leader with the highest epoch.
    Leader,
    /// All live nodes that report a current role, except the leader.
    Followers,
    /// All live nodes with this current role, such as `candidate`.
    Rank(String),
    /// A random minority of the servers, as large as possible: two of five, or one of four.
    Minority,
    /// A random majority of the servers, as small as possible: three of five, or three of four.
    Majority,
    /// One random live server.
    Any,
    /// In a partition, the servers that are in no other group.
    Others,
    /// The node on which the fault's trigger occurred. That is the sender for a sent message, and
    /// the receiver for a delivered one.
    It,
    /// The other endpoint of the message that triggered the fault.
    Peer,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::Scope;

    /// A fault's `Debug` text keys its random stream, so changing it invalidates stored seeds.
    #[test]
    fn debug_text_of_a_network_change_is_stable() {
        let change = NetworkChange { change: Change::Clog, scope: Scope::default() };
        assert_eq!(
            format!("{:?}", PlannedFault::once(SimTime(1), None, Fault::Weather(change))),
            "PlannedFault { when: At(SimTime(1)), lasts: None, fault: Weather(Weather { \
             change: Clog, scope: Scope { ends: All, messages: [] } }) }"
        );
    }
}
