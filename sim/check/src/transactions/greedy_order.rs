//! Greedily searches for a valid execution of a register history, without backtracking.
//!
//! Transactions run one at a time, preferably in invocation order or in completion order. One that
//! would overwrite a version with outstanding readers has to wait. Under snapshot isolation, those
//! readers may instead take their snapshots early and lock their write sets until they commit.
//!
//! Success proves the isolation level. Failure proves nothing.

use rehearsal_core::sort::CompactSort;

use super::graph::Graph;
use super::indexed_history::{IndexedHistory, NONE, number};
use super::register::RegisterRead;
use super::saturate::in_degrees;

/// The maximum number of steps spent on choosing the next transaction.
const MAX_WORK: u64 = 100_000_000;

struct Execution<'a> {
    index: &'a IndexedHistory<'a>,
    graph: &'a Graph,
    reads: &'a [RegisterRead],
    /// For each transaction, the index of its first read in `reads`.
    starts: Vec<usize>,
    /// The number of outstanding reads of each version: first each key's initial version, then each
    /// write.
    remaining_reads: Vec<usize>,
    /// The transactions that read each version, indexed like `remaining_reads`.
    readers: Vec<Vec<u32>>,
    /// The current write of each key, or [`NONE`] for the initial value.
    current: Vec<u32>,
    /// For each key, the transaction that has taken its snapshot and must write the key next, or
    /// [`NONE`].
    locks: Vec<u32>,
    /// Whether each transaction has performed its reads.
    has_snapshot: Vec<bool>,
    /// Each transaction's position in the preferred order.
    rank: Vec<u32>,
    /// The transactions whose predecessors have all run, sorted by `rank`.
    ready: Vec<u32>,
    aux_nodes: Vec<u32>,
    in_degrees: Vec<u32>,
    work: u64,
}

/// Whether a greedy execution that respects the edges of `graph` explains all `reads`. The
/// execution is serial unless `snapshots` is set, which lets a transaction read before it commits.
pub(super) fn finds_execution(
    index: &IndexedHistory,
    graph: &Graph,
    reads: &[RegisterRead],
    snapshots: bool,
) -> bool {
    let by_call: Vec<u32> = (0..number(index.len())).collect();
    let mut order = by_call.clone();
    order.compact_sort_by_key(|&txn| (index.call(txn).ended.is_none(), index.call(txn).ended));
    let mut by_end = vec![0; order.len()];
    (0..).zip(order).for_each(|(rank, txn)| by_end[txn as usize] = rank);
    [by_call, by_end]
        .into_iter()
        .any(|rank| Execution::new(index, graph, reads, rank).run(snapshots))
}

impl<'a> Execution<'a> {
    fn new(
        index: &'a IndexedHistory<'a>,
        graph: &'a Graph,
        reads: &'a [RegisterRead],
        rank: Vec<u32>,
    ) -> Execution<'a> {
        let keys = index.keys.len();
        let mut starts = vec![0; index.len() + 1];
        for read in reads {
            starts[read.txn as usize + 1] += 1;
        }
        (0..index.len()).for_each(|txn| starts[txn + 1] += starts[txn]);
        let mut execution = Execution {
            index,
            graph,
            reads,
            starts,
            remaining_reads: vec![0; keys + index.writes.len()],
            readers: vec![Vec::new(); keys + index.writes.len()],
            current: vec![NONE; keys],
            locks: vec![NONE; keys],
            has_snapshot: vec![false; index.len()],
            rank,
            ready: Vec::new(),
            aux_nodes: Vec::new(),
            in_degrees: in_degrees(graph),
            work: MAX_WORK,
        };
        for read in reads {
            let slot = execution.slot(read.key, read.write);
            execution.remaining_reads[slot] += 1;
            execution.readers[slot].push(read.txn);
        }
        let begin = 0..number(graph.nodes());
        begin
            .filter(|&node| execution.in_degrees[node as usize] == 0)
            .collect::<Vec<_>>()
            .into_iter()
            .for_each(|node| execution.mark_ready(node));
        execution
    }

    fn slot(&self, key: u32, write: u32) -> usize {
        match write {
            NONE => key as usize,
            write => self.current.len() + write as usize,
        }
    }

    fn reads_of(&self, txn: u32) -> &'a [RegisterRead] {
        &self.reads[self.starts[txn as usize]..self.starts[txn as usize + 1]]
    }

    fn keys_written(&self, txn: u32) -> impl Iterator<Item = u32> + use<'a> {
        let index = self.index;
        let has_committed = index.outcomes[txn as usize].has_committed();
        index
            .writes_of(txn)
            .filter(move |_| has_committed)
            .map(move |w| index.writes[w as usize].key)
    }

    fn mark_ready(&mut self, node: u32) {
        if node as usize >= self.graph.txns {
            return self.aux_nodes.push(node);
        }
        let rank = &self.rank;
        let place = self.ready.partition_point(|&o| rank[o as usize] < rank[node as usize]);
        self.ready.insert(place, node);
    }

    fn run(mut self, snapshots: bool) -> bool {
        let mut placed = 0;
        loop {
            let node = match self.aux_nodes.pop() {
                Some(aux_node) => aux_node,
                None => match self.next_committable() {
                    Some(at) => self.ready.remove(at),
                    None if snapshots && self.take_snapshot() => continue,
                    None => return placed == self.graph.nodes(),
                },
            };
            placed += 1;
            if (node as usize) < self.graph.txns && !self.commit(node) {
                return false;
            }
            for edge in self.graph.edges(node) {
                self.in_degrees[edge.to as usize] -= 1;
                if self.in_degrees[edge.to as usize] == 0 {
                    self.mark_ready(edge.to);
                }
            }
        }
    }

    /// The index in `ready` of the first transaction that can commit now.
    fn next_committable(&mut self) -> Option<usize> {
        for at in 0..self.ready.len() {
            let txn = self.ready[at];
            self.work = self.work.saturating_sub(1 + self.reads_of(txn).len() as u64);
            if self.work == 0 {
                return None;
            }
            if self.keys_written(txn).all(|key| self.may_write(txn, key)) {
                return Some(at);
            }
        }
        None
    }

    /// Whether `txn` may overwrite `key`: no other transaction still has to read the current
    /// version or has locked the key.
    fn may_write(&self, txn: u32, key: u32) -> bool {
        let current = self.current[key as usize];
        let is_here = |read: &&RegisterRead| (read.key, read.write) == (key, current);
        let own = if self.has_snapshot[txn as usize] {
            0
        } else {
            self.reads_of(txn).iter().filter(is_here).count()
        };
        let lock = self.locks[key as usize];
        self.remaining_reads[self.slot(key, current)] == own && (lock == NONE || lock == txn)
    }

    /// Performs a transaction's reads. Returns `false` if one of them does not match the current
    /// version.
    fn read(&mut self, txn: u32) -> bool {
        for read in self.reads_of(txn) {
            if self.current[read.key as usize] != read.write {
                return false;
            }
            let slot = self.slot(read.key, read.write);
            self.remaining_reads[slot] -= 1;
        }
        true
    }

    fn commit(&mut self, txn: u32) -> bool {
        if !self.has_snapshot[txn as usize] && !self.read(txn) {
            return false;
        }
        self.has_snapshot[txn as usize] = true;
        let has_committed = self.index.outcomes[txn as usize].has_committed();
        for write in self.index.writes_of(txn).filter(|_| has_committed) {
            let key = self.index.writes[write as usize].key as usize;
            self.current[key] = write;
            self.locks[key] = NONE;
        }
        true
    }

    /// Lets a reader that blocks a ready writer take its snapshot early. Returns `false` if there
    /// is none.
    fn take_snapshot(&mut self) -> bool {
        let wanted = self.ready.iter().find_map(|&txn| {
            self.keys_written(txn).find_map(|key| {
                let slot = self.slot(key, self.current[key as usize]);
                let mut others = self.readers[slot].iter().copied();
                others.find(|&other| other != txn && self.may_take_snapshot(other))
            })
        });
        // Charge the approximate cost of the scan above.
        self.work = self.work.saturating_sub(self.ready.len() as u64);
        let Some(txn) = wanted.filter(|_| self.work > 0) else { return false };
        self.has_snapshot[txn as usize] = true;
        for key in self.keys_written(txn) {
            self.locks[key as usize] = txn;
        }
        self.read(txn)
    }

    fn may_take_snapshot(&self, txn: u32) -> bool {
        let is_here = |read: &RegisterRead| self.current[read.key as usize] == read.write;
        !self.has_snapshot[txn as usize]
            && self.reads_of(txn).iter().all(is_here)
            && self.keys_written(txn).all(|key| self.locks[key as usize] == NONE)
    }
}
