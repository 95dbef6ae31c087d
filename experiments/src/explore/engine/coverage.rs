//! Maps the steps of a run to abstract states, which measure the coverage of guided search.
//!
//! States contain no node IDs, times or absolute numbers: epochs (terms or ballots) appear only in
//! comparisons. Runs that differ only in such details reach the same states.
//!
//! A *change* is a step that writes to disk, emits an event, or gives the node a new role or epoch.

use rehearsal_sim::observe::{Cause, Step};
use rehearsal_sim::plan::Plan;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::SimTime;

use super::records::Records;

/// The kinds of abstract state. Each variant describes the facts that are hashed into such a state.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Abstraction {
    /// The kinds of a step's input and effects, the node's role before and after it, and whether
    /// its epoch changed.
    Transition,
    /// A transition that receives a message, the sender's role and relative epoch, and whether
    /// either node restarted or changed its status while the message was in flight.
    Interaction,
    /// A transition that changes the node (a write, an event or a new status), and the previous
    /// such transition of that node.
    Sequence,
    /// A transition soon after a restart, and the node's last write, event or new status before the
    /// crash.
    Recovery,
    /// The roles and relative epochs of the cluster, when a node gets a new status or first writes
    /// in an epoch.
    Cluster,
    /// A write or a new status, and how far the records that it involves have been replicated.
    Replication,
    /// The acknowledgement that a majority has stored a record, and the records from other epochs
    /// that could still overwrite it.
    Quorum,
}

/// The relative probability of selecting a state of each `Abstraction`, in declaration order. It
/// does not depend on how many states the abstraction has.
pub(super) const WEIGHTS: [u64; Abstraction::Quorum as usize + 1] = [3, 3, 2, 1, 1, 4, 4];

/// Cluster-wide states cover only this many nodes, which bounds the cost of a step.
const MAX_NODES: usize = 16;
/// After a restart, a node counts as recovering for this many steps that write, emit an event or
/// change its status.
const RECOVERY_CHANGES: u8 = 3;
/// Sets the sampling rate of deliveries. Around the n-th delivery of one message kind to one node,
/// at most about `SAMPLES` in n are kept.
const SAMPLES: u32 = 4;

/// The first step of a run that reached a state.
pub(super) struct Visit {
    pub(super) abstraction: Abstraction,
    pub(super) state: u64,
    pub(super) step: Step,
}

/// The coverage of one run, and the deliveries that mutations can repeat.
#[derive(Default)]
pub(super) struct Summary {
    pub(super) visits: Vec<Visit>,
    /// A sample of the run's message deliveries, which a mutation can repeat.
    pub(super) deliveries: Vec<Delivery>,
}

#[derive(Clone, Copy)]
pub(super) struct Delivery {
    /// The sender, the receiver and the message kind.
    pub(super) link: (NodeId, NodeId, usize),
    pub(super) sent_at: u64,
    pub(super) at: u64,
}

#[derive(Clone, Copy, Default)]
struct Node {
    /// A hash of the node's role in the cluster, such as server, and its current role, such as
    /// leader.
    role: u64,
    epoch: u64,
    /// When the node last restarted. `changed_at` is when its role or epoch last changed.
    booted_at: SimTime,
    changed_at: SimTime,
    /// The last transition that wrote, emitted an event or changed the status.
    change: u64,
    /// The value of `change` at the last crash, and the number of further changes for which the
    /// node counts as recovering.
    recovery: (u64, u8),
    /// The epoch in which the node last wrote to disk.
    written: u64,
    /// The hash of a record that reached a majority with this node's write, and the time of that
    /// write. The node's next message is taken to be the acknowledgement.
    completed: Option<(u64, SimTime)>,
}

/// Collects the states of one run.
struct Observer<'a> {
    plan: &'a Plan,
    nodes: Vec<Node>,
    /// A direct-mapped cache of recently visited states. After a collision a state may be recorded
    /// twice, which is harmless.
    seen: Vec<u64>,
    records: Records,
    summary: Summary,
}

pub(super) fn summarize(plan: &Plan, steps: &[Step]) -> Summary {
    let summary = Summary::default();
    let nodes = vec![Node::default(); plan.nodes.len()];
    let mut observer =
        Observer { plan, nodes, seen: vec![0; 2_048], records: Records::new(plan), summary };
    for step in steps {
        observer.step(step);
    }
    Summary { deliveries: sample_deliveries(steps), ..observer.summary }
}

/// Keeps the first few deliveries of each kind to each node, and then exponentially fewer.
fn sample_deliveries(steps: &[Step]) -> Vec<Delivery> {
    let mut counts = [0_u32; 1_024];
    let sample = |step: &Step| {
        let Cause::Message(from, kind) = step.cause else { return None };
        let count = &mut counts[(step.node.index() * 61 + kind) % 1_024];
        *count += 1;
        let stride = (*count / SAMPLES).max(1).next_power_of_two();
        let delivery =
            Delivery { link: (from, step.node, kind), sent_at: step.sent_at.0, at: step.at.0 };
        (step.sent_at < step.at && count.is_multiple_of(stride)).then_some(delivery)
    };
    steps.iter().filter_map(sample).collect()
}

impl Observer<'_> {
    fn visit(&mut self, abstraction: Abstraction, step: &Step, words: &[u64]) {
        let state = mix(hash(words), abstraction as u64);
        let slot = &mut self.seen[usize::try_from(state >> 53).expect("11 bits")];
        if std::mem::replace(slot, state) != state {
            self.summary.visits.push(Visit { abstraction, state, step: *step });
        }
    }

    fn step(&mut self, step: &Step) {
        let index = step.node.index();
        let before = self.nodes[index];
        let role =
            step.status.rank.bytes().map(u64::from).fold(self.plan.nodes[index].role as u64, mix);
        let mut after = Node { role, epoch: step.status.epoch, ..before };
        let transition = transition(step, &before, &after);
        self.visit(Abstraction::Transition, step, &[transition]);
        if let Cause::Message(from, _) = step.cause {
            let sender = self.nodes[from.index()];
            let times = [before.booted_at, before.changed_at, sender.booted_at, sender.changed_at];
            let stale = times.iter().fold(0, |bits, at| bits * 2 + u64::from(*at > step.sent_at));
            let epochs = order(&[(before.epoch, sender.epoch)]);
            self.visit(Abstraction::Interaction, step, &[transition, sender.role, epochs, stale]);
        }
        if step.cause == Cause::Boot && step.at > SimTime::ZERO {
            (after.booted_at, after.recovery) = (step.at, (before.change, RECOVERY_CHANGES + 1));
        }
        if after.recovery.1 > 0 {
            self.visit(Abstraction::Recovery, step, &[transition, after.recovery.0]);
        }
        let has_new_status = (before.role, before.epoch) != (after.role, after.epoch);
        if has_new_status {
            after.changed_at = step.at;
        }
        if step.writes != 0 {
            after.written = after.epoch;
        }
        let is_change = has_new_status || step.writes != 0 || step.events != 0;
        if is_change {
            self.visit(Abstraction::Sequence, step, &[transition, before.change]);
            (after.change, after.recovery.1) = (transition, after.recovery.1.saturating_sub(1));
        }
        self.nodes[index] = after;
        if has_new_status || before.written != after.written {
            let other = |node: &Node| {
                hash(&[
                    node.role,
                    order(&[(node.epoch, after.epoch), (node.written, after.written)]),
                ])
            };
            let cluster = hash_set(self.nodes.iter().take(MAX_NODES).map(other));
            self.visit(Abstraction::Cluster, step, &[after.role, cluster]);
        }
        if has_new_status {
            self.records.advance_to(after.epoch);
            let lacks = self.records.lacked_by(index);
            self.visit(Abstraction::Replication, step, &[before.role, after.role, lacks]);
        }
        self.track_records(step, role);
    }

    fn track_records(&mut self, step: &Step, role: u64) {
        let index = step.node.index();
        if let Cause::Message(from, _) = step.cause
            && let completed = &mut self.nodes[from.index()].completed
            && let Some((record, _)) = completed.take_if(|(_, at)| *at <= step.sent_at)
            && let Some(rivals) = self.records.rivals(index, role, record)
        {
            self.visit(Abstraction::Quorum, step, &[role, step.events, rivals]);
        }
        if step.record != 0 {
            let state = self.records.add(index, role, step.record);
            self.visit(Abstraction::Replication, step, &[role, cause(step), state]);
            if self.records.is_barely_replicated(step.record) {
                self.nodes[index].completed = Some((step.record, step.at));
            }
        }
    }
}

fn mix(hash: u64, word: u64) -> u64 {
    (hash.rotate_left(23) ^ word).wrapping_add(1).wrapping_mul(0x9E37_79B9_7F4A_7C15)
}

fn hash(words: &[u64]) -> u64 {
    words.iter().copied().fold(0, mix)
}

/// Hashes a set into a 64-bit Bloom filter, so that the result depends neither on the order of the
/// items nor on duplicates.
fn hash_set(items: impl Iterator<Item = u64>) -> u64 {
    items.fold(0, |bits, item| bits | 1 << (item >> 58) | 1 << (item >> 52 & 63))
}

/// Encodes whether the first number of each pair is less than, equal to or greater than the second.
fn order(pairs: &[(u64, u64)]) -> u64 {
    pairs.iter().fold(0, |code, (a, b)| code * 3 + u64::from(a >= b) + u64::from(a > b))
}

fn cause(step: &Step) -> u64 {
    let (input, kind) = match step.cause {
        Cause::Boot => (0, 0),
        Cause::Message(_, kind) => (1, kind),
        Cause::Timer(kind) => (2, kind),
        Cause::Call(kind) => (3, kind),
        _ => (4, 0),
    };
    hash(&[input, kind as u64])
}

fn transition(step: &Step, before: &Node, after: &Node) -> u64 {
    let flags = hash(&[cause(step), step.writes.into(), step.replied.into()]);
    let change = order(&[(before.epoch, after.epoch)]);
    hash(&[
        flags,
        before.role,
        after.role,
        change,
        step.sent,
        step.events,
        step.counters,
        step.timers,
    ])
}
