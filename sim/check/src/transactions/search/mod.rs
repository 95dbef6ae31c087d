//! Searches for a serial or snapshot-isolated execution of a register history.
//!
//! The search starts from completion order and repairs one violation at a time. If a read follows a
//! write of another value, then either the read precedes that write, or a write of the right value
//! lies between them. Dead ends use conflict-directed backjumping (Prosser 1993). Session and
//! real-time order guide the search at every level; where the level does not require them, they are
//! dropped for the transactions in a contradiction.
//!
//! The problem is NP-complete (Papadimitriou 1979), so the work is limited in proportion to the
//! history's size. Both a pass and a failure are proofs.

mod infer;

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::Range;

use rehearsal_core::sort::CompactSort;

use super::explain::{Finding, finding};
use super::indexed_history::{IndexedHistory, NONE, TransactionOutcome, number};
use super::levels::{Anomaly, Level, RequiredEdges};
use super::operations::MicroOp;
use super::saturate::Answer;
use super::schedule::{Cause, Move, Schedule};

const BASE_STEPS: usize = 10_000_000;
const STEPS_PER_ACCESS: usize = 200;
/// If a read returns a value that was written several times, the search first tries only this many
/// of those writes before the read, and as many after it.
const INITIAL_REACH: usize = 8;
/// The maximum number of accesses in an explanation.
const MAX_SHOWN: usize = 10;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Strategy {
    /// Search without inferring edges first.
    Direct,
    /// Infer edges, then search with session and real-time order as optional hints.
    Guided,
    /// Infer edges, then search with only the order that the level requires.
    Unguided,
}

/// An external read or a final write.
#[derive(Clone, Copy)]
struct Access {
    txn: u32,
    event: u32,
    key: u32,
    value: Option<u64>,
    is_write: bool,
    reach: usize,
    /// The number of dead ends that this access has caused.
    failures: u32,
}

/// An access in schedule order: key, position, event, access number.
type Slot = (u32, i64, u32, u32);

/// Edges that together repair a violation.
type Repair = Vec<(u32, u32)>;

/// The edges and accesses responsible for a dead end, used for backjumping.
#[derive(Default)]
struct Conflict {
    causes: BTreeSet<Cause>,
    accesses: BTreeSet<u32>,
    /// The reads for which only the nearest sources were tried.
    truncated: BTreeSet<u32>,
}

struct Decision {
    access: u32,
    /// The untried repairs, cheapest last.
    repairs: Vec<Repair>,
    conflict: Conflict,
    /// The target of each added edge, and the events that it moved.
    undo: Vec<(u32, Vec<Move>)>,
}

struct Search<'a> {
    index: &'a IndexedHistory<'a>,
    schedule: Schedule<'a>,
    accesses: Vec<Access>,
    by_txn: Vec<Range<u32>>,
    reads: BTreeSet<Slot>,
    writes: BTreeSet<Slot>,
    /// The accesses to recheck, most failures first. Includes every access that the current
    /// schedule violates.
    unchecked: BTreeSet<(Reverse<u32>, u32)>,
    decisions: Vec<Decision>,
}

/// Checks snapshot isolation or a stronger level. Transactions must be internally consistent.
pub(super) fn check(index: &IndexedHistory, level: Level) -> Answer {
    let needs = level.enforced_order();
    // A stricter order leaves fewer choices, so it is faster to search. An execution that respects
    // it also satisfies any level that requires a weaker order.
    let mut attempts = vec![(RequiredEdges::RealTime, Strategy::Direct), (needs, Strategy::Guided)];
    attempts.extend(
        (needs < RequiredEdges::Process).then_some((RequiredEdges::Process, Strategy::Guided)),
    );
    attempts.extend((needs < RequiredEdges::RealTime).then_some((needs, Strategy::Unguided)));
    for (order, strategy) in attempts {
        let Some(schedule) = Schedule::new(index, order, level.is_snapshot()) else { break };
        let mut search = Search::new(index, schedule);
        match search.solve(strategy) {
            Ok(true) => return Answer::Holds,
            Err(conflict) if order == needs => {
                return Answer::Breaks(search.explain(&conflict, level));
            }
            _ => {}
        }
    }
    Answer::Unknown
}

impl<'a> Search<'a> {
    fn new(index: &'a IndexedHistory<'a>, schedule: Schedule<'a>) -> Search<'a> {
        let mut accesses = Vec::new();
        let mut by_txn = vec![0..0; index.len()];
        let mut last_user = vec![NONE; index.keys.len()];
        for txn in index.not_aborted() {
            let start = number(accesses.len());
            let mut push = |event, key, value, is_write| {
                accesses.push(Access {
                    txn,
                    event,
                    key,
                    value,
                    is_write,
                    reach: INITIAL_REACH,
                    failures: 0,
                });
            };
            for (micro, &key) in index.micros(txn).iter().zip(index.keys_of(txn)) {
                if std::mem::replace(&mut last_user[key as usize], txn) != txn
                    && index.outcomes[txn as usize] == TransactionOutcome::Committed
                    && let MicroOp::Read { value, .. } = *micro
                {
                    push(schedule.snapshot(txn), key, value, false);
                }
            }
            let writes = index.writes_of(txn).map(|write| index.writes[write as usize]);
            for write in writes.filter(|write| write.is_final) {
                push(txn, write.key, Some(write.value), true);
            }
            by_txn[txn as usize] = start..number(accesses.len());
        }
        let [reads, writes] = [false, true].map(|is_write| {
            let these = (0..).zip(&accesses).filter(|(_, access)| access.is_write == is_write);
            these.map(|(id, a)| (a.key, schedule.position(a.event), a.event, id)).collect()
        });
        let unchecked = (0..number(accesses.len())).map(|id| (Reverse(0), id)).collect();
        Search {
            index,
            schedule,
            accesses,
            by_txn,
            reads,
            writes,
            unchecked,
            decisions: Vec::new(),
        }
    }

    fn is_exhausted(&self) -> bool {
        self.schedule.steps > BASE_STEPS + STEPS_PER_ACCESS * self.accesses.len()
    }

    /// Returns whether an execution was found within the step limit, or why none exists.
    fn solve(&mut self, strategy: Strategy) -> Result<bool, Conflict> {
        for id in 0..number(self.accesses.len()) {
            let read = self.accesses[id as usize];
            if let Some(source) = self.only_source(read) {
                self.require(id, (source, read.event))?;
            }
        }
        if strategy != Strategy::Direct {
            self.infer()?;
            self.schedule.steps = 0;
        }
        if strategy == Strategy::Guided {
            self.schedule.enable_hints();
        }
        while !self.is_exhausted() {
            let Some(&(_, id)) = self.unchecked.first() else { return Ok(true) };
            self.schedule.steps += 1;
            match self.violation(id) {
                Some(decision) => self.decide(decision)?,
                None => _ = self.unchecked.pop_first(),
            }
        }
        Ok(false)
    }

    /// The transactions that a read may have read from.
    fn sources(&self, access: Access) -> &'a [u32] {
        let value = access.value.filter(|_| !access.is_write);
        value.map_or(&[], |value| self.index.writers_of(access.key, value))
    }

    fn only_source(&self, read: Access) -> Option<u32> {
        let &[source] = self.sources(read) else { return None };
        (read.value != self.index.initial && source != read.txn).then_some(source)
    }

    /// Adds an edge that a read requires. Hints must not be enabled yet.
    fn require(&mut self, id: u32, edge: (u32, u32)) -> Result<(), Conflict> {
        if !self.is_exhausted()
            && let Err(causes) = self.add(edge, Cause::Read(id))
        {
            let causes = causes.into_iter().collect();
            return Err(Conflict { causes, accesses: [id].into(), ..Conflict::default() });
        }
        Ok(())
    }

    /// The possible repairs, if the schedule violates this access.
    fn violation(&mut self, id: u32) -> Option<Decision> {
        let access = self.accesses[id as usize];
        let at = |event| (self.schedule.position(event), event);
        let slot = (access.key, at(access.event).0, access.event, 0);
        let previous = self.writes.range(..slot).next_back().filter(|slot| slot.0 == access.key);
        let other = previous.map(|slot| self.accesses[slot.3 as usize]);
        let mut repairs: Vec<Repair> = Vec::new();
        if access.is_write {
            // First committer wins: two writers of a key must not overlap.
            let (other, snapshot) = (other?.txn, self.schedule.snapshot(access.txn));
            if at(other) < at(snapshot) {
                return None;
            }
            repairs.push(vec![(other, snapshot)]);
            repairs.push(vec![(access.txn, self.schedule.snapshot(other))]);
        } else {
            if other.map_or(self.index.initial, |write| write.value) == access.value {
                return None;
            }
            let sources = self.sources(access);
            let middle = sources.partition_point(|&txn| txn < access.txn);
            let near = sources[middle.saturating_sub(access.reach)..].iter().take(2 * access.reach);
            for &source in near.filter(|&&source| source != access.txn) {
                let overwrite = other.map(|other| (other.txn, source));
                repairs.push([(source, access.event)].into_iter().chain(overwrite).collect());
            }
            repairs.extend(other.map(|other| vec![(access.event, other.txn)]));
        }
        let mut conflict = Conflict::default();
        conflict.accesses.extend(previous.map(|slot| slot.3).into_iter().chain([id]));
        conflict.truncated.extend((self.sources(access).len() > access.reach).then_some(id));
        self.schedule.steps += repairs.len();
        let schedule = &self.schedule;
        repairs.retain(|repair| {
            let cause = repair.iter().find_map(|&edge| schedule.excludes(edge));
            conflict.causes.extend(cause);
            cause.is_none()
        });
        let slack = |&(from, to): &(u32, u32)| schedule.position(to) - schedule.position(from);
        repairs.compact_sort_by_key(|repair| repair.iter().map(slack).min());
        repairs.shrink_to_fit();
        Some(Decision { access: id, repairs, conflict, undo: Vec::new() })
    }

    /// Applies a repair. If none is possible, revises the newest decision that prevents one.
    fn decide(&mut self, mut decision: Decision) -> Result<(), Conflict> {
        while !self.is_exhausted() {
            self.undo(&mut decision);
            let own = Cause::Decision(number(self.decisions.len()));
            if let Some(repair) = decision.repairs.pop() {
                let result = repair.into_iter().try_for_each(|edge| {
                    self.add(edge, own).map(|moves| decision.undo.push((edge.1, moves)))
                });
                let Err(causes) = result else {
                    self.decisions.push(decision);
                    break;
                };
                decision.conflict.causes.extend(causes);
                continue;
            }
            let mut conflict = std::mem::take(&mut decision.conflict);
            conflict.causes.remove(&own);
            let failures = &mut self.accesses[decision.access as usize].failures;
            *failures += 1;
            self.unchecked.insert((Reverse(*failures), decision.access));
            let Some(&Cause::Decision(depth)) = conflict.causes.last() else {
                return self.relax(conflict);
            };
            for newer in self.decisions.split_off(depth as usize).into_iter().rev() {
                decision = newer;
                self.undo(&mut decision);
            }
            self.schedule.steps += conflict.causes.len() + conflict.accesses.len();
            decision.conflict.causes.extend(conflict.causes);
            decision.conflict.accesses.extend(conflict.accesses);
            decision.conflict.truncated.extend(conflict.truncated);
        }
        Ok(())
    }

    /// Drops the assumptions behind a contradiction: first optional ordering edges, then limits on
    /// the sources tried. A contradiction without assumptions proves a violation and is returned as
    /// the error.
    fn relax(&mut self, conflict: Conflict) -> Result<(), Conflict> {
        let mut has_changed = false;
        for &cause in &conflict.causes {
            if let Cause::Hint(txn) = cause {
                self.schedule.relaxed[txn as usize] = true;
                has_changed = true;
            }
        }
        if !has_changed {
            for &id in &conflict.truncated {
                let access = self.accesses[id as usize];
                self.accesses[id as usize].reach = self.sources(access).len().min(access.reach * 4);
                has_changed = true;
            }
        }
        if has_changed { Ok(()) } else { Err(conflict) }
    }

    fn add(&mut self, edge: (u32, u32), cause: Cause) -> Result<Vec<Move>, Vec<Cause>> {
        let moves = self.schedule.add(edge, cause)?;
        for &moved in &moves {
            self.reindex(moved);
        }
        Ok(moves)
    }

    fn undo(&mut self, decision: &mut Decision) {
        while let Some((target, moves)) = decision.undo.pop() {
            self.schedule.remove(target);
            for (event, position) in moves {
                let moved = self.schedule.set(event, position);
                self.reindex(moved);
            }
        }
    }

    /// Updates the slots of a moved event and marks the accesses that it can affect.
    fn reindex(&mut self, (event, old): Move) {
        let Some(txn) = self.schedule.transaction(event) else { return };
        for id in self.by_txn[txn as usize].clone() {
            self.schedule.steps += 1;
            self.unchecked.insert((Reverse(self.accesses[id as usize].failures), id));
            let access = self.accesses[id as usize];
            if access.event != event {
                continue;
            }
            let slots = [old, self.schedule.position(event)].map(|at| (access.key, at, event, id));
            let slots_of_kind = if access.is_write { &mut self.writes } else { &mut self.reads };
            slots_of_kind.remove(&slots[0]);
            slots_of_kind.insert(slots[1]);
            for slot in slots.into_iter().filter(|_| access.is_write) {
                let end = (access.key, i64::MAX, NONE, NONE);
                let next = self.writes.range(slot..end).find(|next| **next != slot);
                for affected in self.reads.range(slot..*next.unwrap_or(&end)).chain(next) {
                    self.schedule.steps += 1;
                    let failures = self.accesses[affected.3 as usize].failures;
                    self.unchecked.insert((Reverse(failures), affected.3));
                }
            }
        }
    }

    fn explain(&self, conflict: &Conflict, level: Level) -> Finding {
        let required = conflict.causes.iter().filter_map(|cause| match cause {
            Cause::Read(id) => Some(id),
            _ => None,
        });
        let with_source = |&id: &u32| {
            let access = self.accesses[id as usize];
            let sources = self.sources(access);
            let source = sources.iter().rfind(|&&txn| txn < access.txn).or(sources.first());
            [access.txn, *source.unwrap_or(&access.txn)]
        };
        // List first the reads that are furthest from their source transaction, because they are
        // the likeliest cause of the conflict.
        let mut pairs: Vec<_> = conflict.accesses.iter().chain(required).map(with_source).collect();
        pairs.compact_sort_by_key(|pair| Reverse(pair[0].abs_diff(pair[1])));
        let txns: BTreeSet<u32> = pairs.into_iter().take(MAX_SHOWN).flatten().collect();
        let (anomaly, order) = if level.is_snapshot() {
            (Anomaly::NotSnapshotIsolation, "order of snapshots and commits")
        } else {
            (Anomaly::NotSerializable, "serial order")
        };
        let constraint = match level.enforced_order() {
            RequiredEdges::Data => "",
            RequiredEdges::RealTime if self.index.has_real_time => " that respects real time",
            _ => " that respects session order",
        };
        let sentence = format!(
            "the history has no {order}{constraint}; the conflict includes these transactions"
        );
        finding(self.index, anomaly, &txns.into_iter().collect::<Vec<_>>(), &sentence)
    }
}
