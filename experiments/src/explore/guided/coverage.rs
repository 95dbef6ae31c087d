//! Maps the steps of a run to abstract states.
//!
//! States contain no node IDs, times or absolute numbers: epochs and log indexes appear only in
//! comparisons. Runs that differ only in such details reach the same states.

use std::collections::BTreeSet;

use rehearsal_sim::observe::{Cause, Step};
use rehearsal_sim::plan::Plan;
use rehearsal_sim::simulation::Digest;

use super::lineage::{Lineage, Position};

/// What a state consists of.
#[derive(Clone, Copy)]
pub(super) enum Abstraction {
    /// The kinds of a step's input and effects, and the change of status.
    Transition,
    /// A transition, with the node's epoch and log compared to those of the sender.
    Interaction,
    /// A transition and the node's previous write.
    Sequence,
    /// A transition, with the writes and restarts of the node's current epoch.
    Recovery,
    /// The roles and relative epochs in the cluster.
    Statuses,
    /// A change to a log, and how one other log relates to its last and its committed entry.
    LogPair,
    /// The same for all other logs together.
    Logs,
}

/// Each abstraction's share of the search, however many states it has.
pub(super) const WEIGHTS: [usize; Abstraction::Logs as usize + 1] = [2, 3, 1, 1, 1, 3, 2];

/// Cluster-wide states cover only this many nodes, which bounds the cost of a step.
const MAX_NODES: usize = 16;

/// The first step of a run that reached a state.
pub(super) struct Visit {
    pub(super) abstraction: Abstraction,
    pub(super) state: u64,
    pub(super) step: Step,
}

#[derive(Clone, Copy, Default)]
struct Node {
    /// A hash of the node's cluster role and current role.
    role: u64,
    epoch: u64,
    last: Position,
    committed: Position,
    /// The last transition that wrote to disk.
    last_write: u64,
    /// A bit for each kind of write in this epoch, and in the upper half, for those before a restart.
    epoch_writes: u8,
}

pub(super) fn visits(plan: &Plan, steps: &[Step]) -> Vec<Visit> {
    let mut nodes = vec![Node::default(); plan.nodes.len()];
    let (mut seen, mut visits) = (BTreeSet::new(), Vec::new());
    let mut lineage = Lineage::default();
    for step in steps {
        let mut visit = |abstraction, words: &[u64]| {
            let state = hash(words).wrapping_add(abstraction as u64);
            if seen.insert(state) {
                visits.push(Visit { abstraction, state, step: *step });
            }
        };
        let index = step.node.index();
        let before = nodes[index];
        let mut role = Digest::default();
        role.word(plan.nodes[index].role as u64);
        role.text(step.status.rank);
        let mut after = Node { role: role.value(), epoch: step.status.epoch, ..before };
        if let Some(log) = step.log {
            // A view omits the epochs of compacted entries.
            let epoch = |shown, index| if shown == 0 { lineage.epoch_at(index) } else { shown };
            after.last = (epoch(log.last_epoch, log.last), log.last);
            after.committed = (epoch(log.committed_epoch, log.committed), log.committed);
            lineage.record(before.last, after.last);
        }
        nodes[index] = after;
        let transition = transition(step, &before, &after);
        visit(Abstraction::Transition, &[transition]);
        if let Cause::Message(from, _) = step.cause {
            let sender = &nodes[from.index()];
            let epochs = order(&[(before.epoch, sender.epoch)]);
            let logs = lineage.relation(before.last, sender.last) as u64;
            visit(Abstraction::Interaction, &[transition, epochs, logs]);
        }
        if step.writes != 0 || step.cause == Cause::Boot {
            visit(Abstraction::Sequence, &[transition, before.last_write]);
            nodes[index].last_write = transition;
        }
        let mut writes =
            step.writes | if before.epoch == after.epoch { before.epoch_writes } else { 0 };
        if step.cause == Cause::Boot {
            writes |= writes << 4;
        }
        nodes[index].epoch_writes = writes;
        visit(Abstraction::Recovery, &[transition, writes.into()]);
        let cluster = &nodes[..nodes.len().min(MAX_NODES)];
        let has_new_status = (before.role, before.epoch) != (after.role, after.epoch);
        if has_new_status {
            visit(Abstraction::Statuses, &[after.role, statuses(cluster, &after)]);
        }
        if (before.last, before.committed) != (after.last, after.committed)
            && step.cause != Cause::Boot
        {
            let change =
                order(&[(after.last.0, after.epoch), (before.committed.1, after.committed.1)]);
            let relations = cluster.iter().map(|other| {
                hash(
                    &[after.last, after.committed]
                        .map(|own| lineage.relation(other.last, own) as u64),
                )
            });
            let all = hash_set(
                relations.inspect(|relation| visit(Abstraction::LogPair, &[change, *relation])),
            );
            visit(Abstraction::Logs, &[change, all]);
        }
    }
    visits
}

fn hash(words: &[u64]) -> u64 {
    let mut digest = Digest::default();
    words.iter().for_each(|word| digest.word(*word));
    digest.value()
}

/// Hashes a set, so that neither the order nor the number of equal nodes matters.
fn hash_set(items: impl Iterator<Item = u64>) -> u64 {
    let mut items: Vec<_> = items.collect();
    items.sort_unstable();
    items.dedup();
    hash(&items)
}

/// Encodes whether the first number of each pair is less than, equal to or greater than the second.
fn order(pairs: &[(u64, u64)]) -> u64 {
    pairs.iter().fold(0, |code, (a, b)| code * 3 + u64::from(a >= b) + u64::from(a > b))
}

fn transition(step: &Step, before: &Node, after: &Node) -> u64 {
    let (input, kind) = match step.cause {
        Cause::Boot => (0, 0),
        Cause::Message(_, kind) => (1, kind),
        Cause::Timer(kind) => (2, kind),
        Cause::Call(kind) => (3, kind),
        _ => (4, 0),
    };
    let effects = hash(&[step.sent, step.events, step.counters, step.writes.into()]);
    let change = order(&[(before.epoch, after.epoch), (before.last.1, after.last.1)]);
    hash(&[input, kind as u64, before.role, after.role, effects, change])
}

fn statuses(cluster: &[Node], own: &Node) -> u64 {
    hash_set(cluster.iter().map(|node| hash(&[node.role, order(&[(node.epoch, own.epoch)])])))
}
