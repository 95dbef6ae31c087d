//! A topological order of transaction events, maintained while edges are added and removed.
//!
//! Every event starts at its transaction's completion. A new edge moves only its source and that
//! event's ancestors, and only as far as needed, so its cost does not depend on the history's
//! length.

use std::collections::{BTreeMap, BTreeSet};

use rehearsal_core::sort::CompactSort;

use super::graph::{GraphBuilder, PROCESS};
use super::indexed_history::{IndexedHistory, NONE, TransactionOutcome, number};
use super::levels::RequiredEdges;
use super::order;
use super::saturate::topological;

/// The initial distance between transactions, which leaves room to move events between them.
pub(super) const GAP: i64 = 1 << 20;

/// Why an edge exists.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Cause {
    /// The history and the isolation level require the edge.
    Required,
    /// The read with this access index requires the edge.
    Read(u32),
    /// The edge is a session or real-time ordering of this transaction that the level does not
    /// require. It only guides the search, and may be dropped.
    Hint(u32),
    /// The search chose the edge at this decision depth.
    Decision(u32),
}

/// An event and its previous position.
pub(super) type Move = (u32, i64);

/// A total order of events that respects a changing set of edges. Events are numbered in this
/// order: commits, auxiliary real-time nodes, snapshots.
pub(super) struct Schedule<'a> {
    index: &'a IndexedHistory<'a>,
    needs: RequiredEdges,
    /// The number of the first snapshot event. Zero if transactions read at their commit event.
    first_snapshot: u32,
    /// The position of each event. Positions increase along every edge.
    positions: Vec<i64>,
    predecessors: Vec<Vec<(u32, Cause)>>,
    /// For each transaction, whether its [`Cause::Hint`] edges are disabled.
    pub(super) relaxed: Vec<bool>,
    /// The work done so far, which counts towards the search's step limit.
    pub(super) steps: usize,
}

impl<'a> Schedule<'a> {
    /// Returns `None` if the timestamps contradict each other.
    pub(super) fn new(
        index: &'a IndexedHistory<'a>,
        needs: RequiredEdges,
        has_snapshots: bool,
    ) -> Option<Self> {
        let mut txns: Vec<u32> = index.not_aborted().collect();
        let mut builder = GraphBuilder::new(index.len());
        order::add(index, &txns, &mut builder);
        let graph = builder.build();
        let first_snapshot = if has_snapshots { graph.nodes() } else { 0 };
        let events = graph.nodes().max(first_snapshot + index.len());
        let mut schedule = Schedule {
            index,
            needs,
            first_snapshot: number(first_snapshot),
            positions: vec![i64::MAX; events],
            predecessors: vec![Vec::new(); events],
            relaxed: vec![true; index.len()],
            steps: 0,
        };
        // A transaction with an unknown outcome is placed last, where no read sees it. The search
        // moves it earlier if a read needs its writes.
        txns.compact_sort_by_key(|&txn| (schedule.completion(txn), NONE - txn));
        for (rank, txn) in (0..).zip(txns) {
            schedule.positions[txn as usize] = rank * GAP;
        }
        for from in topological(&graph)?.into_iter().rev() {
            for edge in graph.edges(from) {
                let kind = if edge.kind == PROCESS {
                    RequiredEdges::Process
                } else {
                    RequiredEdges::RealTime
                };
                if (edge.to as usize) < index.len() {
                    let cause = schedule.cause(kind, edge.to);
                    schedule.link(from, schedule.snapshot(edge.to), cause);
                } else {
                    schedule.link(from, edge.to, Cause::Required);
                }
            }
            if has_snapshots && (from as usize) < index.len() {
                schedule.link(schedule.snapshot(from), from, Cause::Required);
            }
        }
        Some(schedule)
    }

    fn link(&mut self, from: u32, to: u32, cause: Cause) {
        self.predecessors[to as usize].push((from, cause));
        self.positions[from as usize] = self.position(from).min(self.position(to) - 1);
    }

    fn cause(&self, kind: RequiredEdges, txn: u32) -> Cause {
        if kind <= self.needs { Cause::Required } else { Cause::Hint(txn) }
    }

    fn applies(&self, cause: Cause) -> bool {
        !matches!(cause, Cause::Hint(txn) if self.relaxed[txn as usize])
    }

    fn completion(&self, txn: u32) -> u64 {
        let is_committed = self.index.outcomes[txn as usize] == TransactionOutcome::Committed;
        self.index.call(txn).ended.filter(|_| is_committed).map_or(u64::MAX, |ended| ended.0)
    }

    pub(super) fn events(&self) -> usize {
        self.positions.len()
    }

    /// The edges that currently apply.
    pub(super) fn edges(&self) -> impl Iterator<Item = (u32, u32)> {
        (0..).zip(&self.predecessors).flat_map(move |(to, edges)| {
            edges.iter().filter(|edge| self.applies(edge.1)).map(move |edge| (edge.0, to))
        })
    }

    /// Enables the optional session and real-time edges that the current order already satisfies.
    pub(super) fn enable_hints(&mut self) {
        for txn in self.index.not_aborted() {
            let event = self.snapshot(txn);
            let mut edges = self.predecessors[event as usize].iter();
            self.relaxed[txn as usize] =
                edges.any(|edge| self.position(edge.0) >= self.position(event));
        }
    }

    pub(super) fn position(&self, event: u32) -> i64 {
        self.positions[event as usize]
    }

    /// The event at which a transaction reads.
    pub(super) fn snapshot(&self, txn: u32) -> u32 {
        self.first_snapshot + txn
    }

    /// The transaction of a commit or snapshot.
    pub(super) fn transaction(&self, event: u32) -> Option<u32> {
        let txn = event.checked_sub(self.first_snapshot).unwrap_or(event);
        ((txn as usize) < self.index.len()).then_some(txn)
    }

    /// Checks in constant time whether real time rules out an edge.
    pub(super) fn excludes(&self, (from, to): (u32, u32)) -> Option<Cause> {
        let (from, to) = (self.transaction(from)?, self.transaction(to)?);
        let cause = self.cause(RequiredEdges::RealTime, from);
        let is_reversed = self.completion(to) < self.index.call(from).called.0;
        (self.index.has_real_time && is_reversed && self.applies(cause)).then_some(cause)
    }

    /// Adds an edge and returns the events that moved. If it would close a cycle, changes nothing
    /// and returns the causes of the cycle's other edges.
    pub(super) fn add(
        &mut self,
        (from, to): (u32, u32),
        cause: Cause,
    ) -> Result<Vec<Move>, Vec<Cause>> {
        // For each event to move: its new position, and the edge that moves it.
        let mut planned = BTreeMap::new();
        let mut queue = BTreeSet::new();
        if self.position(from) >= self.position(to) {
            planned.insert(from, (self.position(to) - 1, to, Cause::Required));
            queue.insert((self.position(from), from));
        }
        while let Some((_, event)) = queue.pop_last() {
            let limit = planned[&event].0 - 1;
            for &(earlier, cause) in &self.predecessors[event as usize] {
                self.steps += 1;
                let position = planned.get(&earlier).map_or(self.position(earlier), |plan| plan.0);
                if position <= limit || !self.applies(cause) {
                    continue;
                }
                if earlier == to {
                    let path = std::iter::successors(planned.get(&event), |p| planned.get(&p.1));
                    return Err(path.map(|plan| plan.2).chain([cause]).collect());
                }
                planned.insert(earlier, (limit, event, cause));
                queue.insert((self.position(earlier), earlier));
            }
        }
        self.predecessors[to as usize].push((from, cause));
        Ok(planned.into_iter().map(|(event, plan)| self.set(event, plan.0)).collect())
    }

    pub(super) fn set(&mut self, event: u32, position: i64) -> Move {
        (event, std::mem::replace(&mut self.positions[event as usize], position))
    }

    /// Removes the newest edge into an event.
    pub(super) fn remove(&mut self, to: u32) {
        self.predecessors[to as usize].pop();
    }
}
