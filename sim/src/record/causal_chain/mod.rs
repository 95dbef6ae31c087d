//! Computes the causal chain of a violation: the rows of the trace that explain it.
//!
//! A chain starts at its *anchors*, the events or operations that contradict each other, and
//! follows their causes backward. *Key nodes* are those whose state the violation is about, as
//! opposed to those that only relay messages. The chain then adds context, mostly for the key
//! nodes:
//!
//! | Module | Adds |
//! |---|---|
//! | `provenance` | The message that supplied an operation's wrong result |
//! | `messages` | The messages that were lost, late or duplicated since then |
//! | `state` | The steps that wrote or damaged the state in a node's view |
//! | `roles` | Changes of role and epoch |
//! | `outages` | Crashes, restarts, pauses and data loss |
//! | `faults` | Network, disk and clock faults |
//!
//! Some rules need the whole trace. A stored record has only part of it, so it stores the computed
//! chain as well.

mod anchors;
mod changes;
mod conflict;
mod describe;
mod faults;
mod legacy;
mod messages;
mod outages;
mod provenance;
mod roles;
mod stall;
mod state;
mod storm;
mod tokens;

use rehearsal_core::sorted::{SortedMap, SortedSet};

use self::changes::Changes;
use self::tokens::Tokens;
use super::trace::{StoredChain, is_about_connection};
use super::{Record, Row, RowKind, Trace, Violation, ViolationKind};

/// A path of causes ends after this many messages of one type on one link. With pipelined
/// replication, the path would otherwise lead back through every earlier request.
const MAX_ROUNDS: u32 = 2;

/// A row of a causal chain and its annotation, such as a change of role. Not a stable API.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChainStep<'a> {
    /// The trace row.
    pub row: Row<'a>,
    annotation: String,
}

impl<'a> From<Row<'a>> for ChainStep<'a> {
    fn from(row: Row<'a>) -> ChainStep<'a> {
        ChainStep { row, annotation: String::new() }
    }
}

impl ChainStep<'_> {
    /// Appends the annotation to the row's [description](Record::describe). For a `View` row, the
    /// annotation replaces the description, so that only the relevant fields are shown.
    pub fn annotate(&self, action: String) -> String {
        match self.row.kind {
            _ if self.annotation.is_empty() => action,
            RowKind::View => self.annotation.clone(),
            _ => format!("{action}; {}", self.annotation),
        }
    }
}

impl Trace {
    /// Stores a violation's chain, so that it stays available after rows are removed from the
    /// trace.
    #[doc(hidden)]
    pub fn store_chain(&mut self, violation: &Violation, steps: &[ChainStep<'_>]) {
        let (property, at_ns) = (violation.property.clone(), violation.at_ns);
        let steps = steps.iter().map(|step| (step.row.id, step.annotation.clone())).collect();
        self.chain = Some(StoredChain { property, at_ns, steps });
        self.statuses.clear();
    }
}

impl Record {
    /// Returns the trace rows that explain a violation, oldest first: the conflicting events or
    /// operations, the steps that caused them, the changes of state and role on the way, and the
    /// faults that affected those steps.
    ///
    /// The result is empty if the trace does not cover the violation. It is also empty for failed
    /// expectations and nondeterminism, which no single step causes.
    pub fn causal_chain(&self, violation: &Violation) -> Vec<Row<'_>> {
        self.chain_steps(violation).into_iter().map(|step| step.row).collect()
    }

    /// Like [`Record::causal_chain`], but with each row's annotation.
    #[doc(hidden)]
    pub fn chain_steps(&self, violation: &Violation) -> Vec<ChainStep<'_>> {
        if let Some(chain) = &self.trace.chain
            && (&chain.property, chain.at_ns) == (&violation.property, violation.at_ns)
        {
            let step = |(id, annotation): &(u64, String)| {
                Some(ChainStep { row: self.trace.row(*id)?, annotation: annotation.clone() })
            };
            return chain.steps.iter().filter_map(step).collect();
        }
        if matches!(violation.kind, ViolationKind::Expectation | ViolationKind::Nondeterminism) {
            return Vec::new();
        }
        let ids = (0..).zip(self.nodes.iter());
        let named = ids.filter(|(_, node)| violation.nodes.contains(&node.name));
        let mut builder = ChainBuilder {
            record: self,
            violation,
            past: self.trace.rows().take_while(|row| row.at_ns <= violation.at_ns).collect(),
            selected: SortedMap::new(),
            annotations: SortedMap::new(),
            anchors: Vec::new(),
            key_nodes: named.map(|(id, _)| id).collect(),
        };
        builder.add_anchors();
        if !builder.selected.is_empty() {
            builder.add_last_election();
            let changes = Changes::of(&builder.past);
            builder.add_state_changes(&changes);
            let roles = builder.role_changes(changes.epoch_word);
            builder.add_outages();
            builder.add_faults();
            builder.add_annotated(roles);
            builder.annotate_restarts(&changes);
        }
        let ChainBuilder { selected, mut annotations, .. } = builder;
        let step = |row| {
            let Row { id, .. } = row;
            ChainStep { row, annotation: annotations.remove(&id).unwrap_or_default() }
        };
        selected.into_values().map(step).collect()
    }

    fn node_name(&self, node: Option<u32>) -> &str {
        node.and_then(|node| self.nodes.get(node as usize)).map_or("", |node| &node.name)
    }
}

/// Collects the rows of one violation's causal chain.
struct ChainBuilder<'a, 'v> {
    record: &'a Record,
    violation: &'v Violation,
    /// Every row of the trace up to the violation, oldest first.
    past: Vec<Row<'a>>,
    /// The rows of the chain so far, by ID.
    selected: SortedMap<u64, Row<'a>>,
    /// The text to append to the description of a selected row, by row ID.
    annotations: SortedMap<u64, String>,
    /// The conflicting events or, for a history violation, the responses to the conflicting
    /// operations.
    anchors: Vec<Row<'a>>,
    /// The nodes whose state the violation is about, as opposed to those that only relay messages.
    key_nodes: SortedSet<u32>,
}

impl<'a> ChainBuilder<'a, '_> {
    fn add(&mut self, rows: impl IntoIterator<Item = Row<'a>>) {
        self.selected.extend(rows.into_iter().map(|row| (row.id, row)));
    }

    fn add_annotated(&mut self, rows: impl IntoIterator<Item = (Row<'a>, String)>) {
        for (row, text) in rows {
            self.add([row]);
            let annotation = self.annotations.entry(row.id).or_default();
            if !text.is_empty() && !annotation.contains(&text) {
                annotation.extend([if annotation.is_empty() { "" } else { "; " }, &text]);
            }
        }
    }

    /// Returns the nodes that the violation is about, and every other node that has a selected row.
    fn involved_nodes(&self) -> SortedSet<u32> {
        let mut nodes = self.key_nodes.clone();
        nodes.extend(self.selected.values().filter_map(|row| row.node));
        nodes
    }

    fn is_key_node(&self, node: Option<u32>) -> bool {
        node.is_some_and(|node| self.key_nodes.contains(&node))
    }

    fn role(&self, node: Option<u32>) -> Option<&'a str> {
        Some(&self.record.nodes.get(node? as usize)?.role)
    }

    /// Returns the ID of the oldest selected row.
    fn start(&self) -> u64 {
        self.selected.keys().next().copied().unwrap_or(0)
    }

    fn cause(&self, row: &Row<'_>) -> Option<Row<'a>> {
        self.record.trace.row(row.cause?)
    }

    /// Returns the rows of one kind up to the violation, excluding those about connections.
    fn of_kind(&self, kind: RowKind) -> impl DoubleEndedIterator<Item = Row<'a>> {
        self.past.iter().filter(move |row| row.kind == kind && !is_about_connection(row)).copied()
    }

    /// Returns the rows strictly between two row IDs.
    fn between(&self, after: u64, before: u64) -> impl Iterator<Item = Row<'a>> {
        let later = &self.past[self.past.partition_point(|row| row.id <= after)..];
        later.iter().take_while(move |row| row.id < before).copied()
    }

    /// Returns the rows of one kind that `step` caused directly and without delay.
    fn effects(&self, step: Row<'a>, kind: RowKind) -> impl Iterator<Item = Row<'a>> {
        let instant = self.between(step.id, u64::MAX).take_while(move |it| it.at_ns == step.at_ns);
        instant.filter(move |row| row.kind == kind && row.cause == Some(step.id))
    }

    /// Adds a row and its causes, and adds the row's node to `key_nodes`.
    fn add_chain(&mut self, anchor: Row<'a>) {
        self.key_nodes.extend(anchor.node);
        self.add(self.path_to(anchor));
    }

    /// Returns `last` and its transitive causes, newest first, back to a call, timer, boot or fault.
    fn path_to(&self, last: Row<'a>) -> Vec<Row<'a>> {
        let (mut path, mut rounds) = (Vec::new(), SortedMap::new());
        let (mut effect, mut next) = (last, Some(last));
        while let Some(row) = next {
            if matches!(row.kind, RowKind::Deliver | RowKind::Refused | RowKind::SelfMessage) {
                let stream = row.address().split('#').next().map(str::to_owned);
                let count = rounds.entry((row.node, stream)).or_insert(0);
                *count += 1;
                if *count > MAX_ROUNDS {
                    break;
                }
            }
            path.push(row);
            next = match row.kind {
                RowKind::Call | RowKind::Timer | RowKind::Boot | RowKind::Fault => None,
                RowKind::Sync => self.writer(&row, &effect),
                _ => self.cause(&row),
            };
            effect = row;
        }
        path
    }

    /// Returns the input of the step whose `effect` waited for `sync`.
    ///
    /// The trace links a sync only to the first write of its batch. A later message in the batch is
    /// chosen instead if it matches `effect` better.
    fn writer(&self, sync: &Row<'a>, effect: &Row<'a>) -> Option<Row<'a>> {
        let first = self.cause(sync)?;
        if first.kind != RowKind::Deliver {
            return Some(first);
        }
        let tokens = Tokens::of_row(effect);
        let batch = self.between(first.id, sync.id);
        let messages = batch.filter(|row| row.kind == RowKind::Deliver && row.node == sync.node);
        first_best(&mut [first].into_iter().chain(messages), &|row| {
            1 + usize::from(row.peer == effect.peer) + tokens.similarity(&Tokens::of_row(row))
        })
    }
}

/// Returns the first row with the highest score, or `None` if no score is positive.
fn first_best<'a>(
    rows: &mut dyn Iterator<Item = Row<'a>>,
    score: &dyn Fn(&Row<'a>) -> usize,
) -> Option<Row<'a>> {
    let scored = rows.map(|row| (score(&row), row)).filter(|(score, _)| *score > 0);
    scored.min_by_key(|(score, _)| std::cmp::Reverse(*score)).map(|(_, row)| row)
}
