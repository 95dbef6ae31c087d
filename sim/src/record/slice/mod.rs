//! The causal slice of a violation: the rows of a trace that explain it.
//!
//! The slice starts at *anchors*, the events or operations that contradict each other. It follows
//! their causes backward, then adds the faults that affected the nodes on those chains.
//!
//! Every rule selects a first, last or best row, and none uses statistics of the trace. A stored
//! record that keeps the slice, its direct causes, the citations and all faults therefore yields the
//! same slice again.

mod anchors;
mod conflict;
mod describe;
mod faults;
mod legacy;
mod stall;
mod terms;

use rehearsal_core::sorted::{SortedMap, SortedSet};

use self::terms::Terms;
use super::trace::is_about_connection;
use super::{Record, Row, RowKind, Violation, ViolationKind};

/// A chain ends once it has this many messages of one type on one link. Pipelined replication would
/// otherwise lead back through every earlier request.
const MAX_ROUNDS: u32 = 2;

impl Record {
    /// The trace rows that explain a violation, oldest first: the conflicting events or operations,
    /// the steps that caused them, and the faults that affected those steps.
    ///
    /// Empty if the trace does not cover the violation, and for failed expectations and
    /// nondeterminism, which no single step causes.
    pub fn causal_chain(&self, violation: &Violation) -> Vec<Row<'_>> {
        if matches!(violation.kind, ViolationKind::Expectation | ViolationKind::Nondeterminism) {
            return Vec::new();
        }
        let ids = (0..).zip(self.nodes.iter());
        let named = ids.filter(|(_, node)| violation.nodes.contains(&node.name));
        let mut slice = Slice {
            record: self,
            violation,
            past: self.trace.rows().take_while(|row| row.at_ns <= violation.at_ns).collect(),
            rows: SortedMap::new(),
            key_nodes: named.map(|(id, _)| id).collect(),
        };
        slice.add_anchors();
        if !slice.rows.is_empty() {
            let elections = slice.elections();
            slice.add_faults();
            slice.add(elections);
            slice.add_replies();
        }
        slice.rows.into_values().collect()
    }

    fn node_name(&self, node: Option<u32>) -> &str {
        node.and_then(|node| self.nodes.get(node as usize)).map_or("", |node| &node.name)
    }
}

struct Slice<'a, 'v> {
    record: &'a Record,
    violation: &'v Violation,
    /// All rows up to the violation.
    past: Vec<Row<'a>>,
    /// The selected rows, by id.
    rows: SortedMap<u64, Row<'a>>,
    /// The nodes whose state the violation is about, as opposed to those that only relay messages.
    key_nodes: SortedSet<u32>,
}

impl<'a> Slice<'a, '_> {
    fn add(&mut self, rows: impl IntoIterator<Item = Row<'a>>) {
        self.rows.extend(rows.into_iter().map(|row| (row.id, row)));
    }

    fn cause(&self, row: &Row<'_>) -> Option<Row<'a>> {
        self.record.trace.row(row.cause?)
    }

    fn of_kind(&self, kind: RowKind) -> impl DoubleEndedIterator<Item = Row<'a>> {
        self.past.iter().filter(move |row| row.kind == kind && !is_about_connection(row)).copied()
    }

    /// The rows strictly between two ids.
    fn between(&self, after: u64, before: u64) -> impl Iterator<Item = Row<'a>> {
        let later = &self.past[self.past.partition_point(|row| row.id <= after)..];
        later.iter().take_while(move |row| row.id < before).copied()
    }

    /// Adds a row and its causes, back to the call, timer, boot or fault that started them.
    fn add_chain(&mut self, anchor: Row<'a>) {
        self.add_chain_until(anchor, &|_| false);
    }

    fn add_chain_until(&mut self, anchor: Row<'a>, is_unrelated: &dyn Fn(&Row<'_>) -> bool) {
        self.key_nodes.extend(anchor.node);
        let mut rounds = SortedMap::new();
        let (mut effect, mut next) = (anchor, Some(anchor));
        while let Some(row) = next.filter(|row| !is_unrelated(row)) {
            if matches!(row.kind, RowKind::Deliver | RowKind::Refused | RowKind::SelfMessage) {
                let stream = row.address().split('#').next().map(str::to_owned);
                let count = rounds.entry((row.node, stream)).or_insert(0);
                *count += 1;
                if *count > MAX_ROUNDS {
                    return;
                }
            }
            self.add([row]);
            next = match row.kind {
                RowKind::Call | RowKind::Timer | RowKind::Boot | RowKind::Fault => None,
                RowKind::Sync => self.writer(&row, &effect),
                _ => self.cause(&row),
            };
            effect = row;
        }
    }

    /// The step whose `effect` waited for a sync. The trace links a sync only to the first write of
    /// its batch, so a later message takes precedence if it matches the effect better.
    fn writer(&self, sync: &Row<'a>, effect: &Row<'a>) -> Option<Row<'a>> {
        let first = self.cause(sync)?;
        if first.kind != RowKind::Deliver {
            return Some(first);
        }
        let terms = Terms::of_row(effect);
        let batch = self.between(first.id, sync.id);
        let messages = batch.filter(|row| row.kind == RowKind::Deliver && row.node == sync.node);
        first_best(&mut [first].into_iter().chain(messages), &|row| {
            1 + usize::from(row.peer == effect.peer) + terms.similarity(&Terms::of_row(row))
        })
    }

    /// For each step that a leader took, the event that the node emitted on its election.
    fn elections(&self) -> Vec<Row<'a>> {
        let mut elections = SortedSet::new();
        for row in self.rows.values() {
            let changes = self.record.standings.iter().rev();
            let own = changes.filter(|one| Some(one.node) == row.node && one.at_ns <= row.at_ns);
            let elected = own.take_while(|one| one.rank == "leader").last();
            elections.extend(elected.map(|one| (row.node, one.at_ns)));
        }
        let events = self.of_kind(RowKind::Note);
        events.filter(|row| elections.remove(&(row.node, row.at_ns))).collect()
    }
}

/// The first row with the highest score, if that is above zero.
fn first_best<'a>(
    rows: &mut dyn Iterator<Item = Row<'a>>,
    score: &dyn Fn(&Row<'a>) -> usize,
) -> Option<Row<'a>> {
    let scored = rows.map(|row| (score(&row), row)).filter(|(score, _)| *score > 0);
    scored.min_by_key(|(score, _)| std::cmp::Reverse(*score)).map(|(_, row)| row)
}
