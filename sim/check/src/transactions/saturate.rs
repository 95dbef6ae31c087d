//! Checks serializability of a register history by inferring dependencies to a fixed point.
//!
//! If R reads a key from S, any other writer of that key precedes S or follows R. When the known
//! order rules out one option, the other becomes a new edge, and any resulting cycle is a
//! violation. Otherwise, `greedy_order` tries to find a serial order. The method is incomplete,
//! since the problem is NP-complete (Papadimitriou 1979).

use super::cycle::{Step, any};
use super::explain::{ExplanationContext, Finding, ReadSelector, describe_read, finding, reason};
use super::graph::{FORCED, Graph, Kinds};
use super::greedy_order;
use super::indexed_history::number;
use super::levels::Anomaly;
use super::register::RegisterRead;

/// Saturation is skipped above this many transactions, because its memory use is quadratic.
pub(super) const MAX_TRANSACTIONS: usize = 10_000;
/// The maximum number of comparisons between a read and another writer of its key.
const MAX_WORK: u64 = 400_000_000;

/// The result of looking for a valid execution.
pub(super) enum Answer {
    /// A valid execution exists.
    Holds,
    /// No valid execution exists.
    Breaks(Finding),
    /// The question is undecided.
    Unknown,
}

/// An edge inferred from a read and another writer of the same key.
struct Forced {
    before: u32,
    after: u32,
    /// The reading transaction. `write` is the write that it observed.
    reader: u32,
    write: u32,
    /// The other transaction that wrote the key.
    other: u32,
}

struct Saturation<'a> {
    context: &'a ExplanationContext<'a>,
    base: &'a Graph,
    kinds: Kinds,
    reads: &'a [RegisterRead],
    /// The committed final writes of each key, as `(transaction, write)`.
    writers: Vec<Vec<(u32, u32)>>,
    forced: Vec<Forced>,
    work: u64,
}

/// Checks whether a serial order explains `reads` and respects the edges of `kinds` in `base`.
pub(super) fn check(
    context: &ExplanationContext,
    base: &Graph,
    kinds: Kinds,
    reads: &[RegisterRead],
) -> Answer {
    let index = context.index;
    let mut writers = vec![Vec::new(); index.keys.len()];
    for (number, write) in (0..).zip(&index.writes) {
        if write.is_final && index.outcomes[write.txn as usize].has_committed() {
            writers[write.key as usize].push((write.txn, number));
        }
    }
    let mut saturation =
        Saturation { context, base, kinds, reads, writers, forced: Vec::new(), work: MAX_WORK };
    let mut graph = saturation.graph();
    if greedy_order::finds_execution(index, &graph, reads, false) {
        return Answer::Holds;
    }
    if index.len() > MAX_TRANSACTIONS {
        return Answer::Unknown;
    }
    loop {
        let Some(order) = topological(&graph) else {
            return any(&graph, kinds | FORCED)
                .map_or(Answer::Unknown, |steps| Answer::Breaks(saturation.explain_cycle(&steps)));
        };
        let before = saturation.forced.len();
        saturation.derive(&graph, &order);
        if saturation.forced.len() == before {
            break;
        }
        graph = saturation.graph();
    }
    if !saturation.forced.is_empty() && greedy_order::finds_execution(index, &graph, reads, false) {
        Answer::Holds
    } else {
        Answer::Unknown
    }
}

/// A topological order of the nodes, or `None` if the graph has a cycle.
pub(super) fn topological(graph: &Graph) -> Option<Vec<u32>> {
    let count = graph.nodes();
    let mut in_degrees = in_degrees(graph);
    let mut order: Vec<u32> =
        (0..number(count)).filter(|&node| in_degrees[node as usize] == 0).collect();
    let mut next = 0;
    while let Some(&node) = order.get(next) {
        next += 1;
        for edge in graph.edges(node) {
            let left = &mut in_degrees[edge.to as usize];
            *left -= 1;
            if *left == 0 {
                order.push(edge.to);
            }
        }
    }
    (order.len() == count).then_some(order)
}

/// The in-degree of each node.
pub(super) fn in_degrees(graph: &Graph) -> Vec<u32> {
    let mut in_degrees = vec![0_u32; graph.nodes()];
    for node in 0..number(graph.nodes()) {
        for edge in graph.edges(node) {
            in_degrees[edge.to as usize] += 1;
        }
    }
    in_degrees
}

/// The transitive closure: for each node, a bit set of the transactions that precede it.
struct Ancestors {
    words: usize,
    bits: Vec<u64>,
}

impl Ancestors {
    fn of(graph: &Graph, order: &[u32]) -> Ancestors {
        let words = graph.txns.div_ceil(64);
        let mut all = Ancestors { words, bits: vec![0; words * graph.nodes()] };
        for &node in order {
            let mut own = all.bits[node as usize * words..][..words].to_vec();
            if (node as usize) < graph.txns {
                own[node as usize / 64] |= 1 << (node % 64);
            }
            for edge in graph.edges(node) {
                let row = &mut all.bits[edge.to as usize * words..][..words];
                for (word, more) in row.iter_mut().zip(&own) {
                    *word |= more;
                }
            }
        }
        all
    }

    fn has(&self, node: u32, ancestor: u32) -> bool {
        let word = self.bits[node as usize * self.words + ancestor as usize / 64];
        word >> (ancestor % 64) & 1 == 1
    }
}

impl Saturation<'_> {
    /// The base graph plus all edges inferred so far.
    fn graph(&self) -> Graph {
        let mut builder = self.base.builder_of(self.kinds);
        for (why, forced) in (0..).zip(&self.forced) {
            builder.edge(forced.before, forced.after, FORCED, why);
        }
        builder.build()
    }

    /// Runs one round of inference. `order` must be a topological order of `graph`.
    fn derive(&mut self, graph: &Graph, order: &[u32]) {
        let known = Ancestors::of(graph, order);
        for read in self.reads {
            let Some(source) = self.context.index.writes.get(read.write as usize) else { continue };
            let writers = &self.writers[read.key as usize];
            self.work = self.work.saturating_sub(writers.len() as u64);
            if self.work == 0 {
                return;
            }
            for &(other, _) in writers {
                if other == source.txn || other == read.txn {
                    continue;
                }
                let mut force = |before: u32, after: u32| {
                    if !known.has(after, before) {
                        let (reader, write) = (read.txn, read.write);
                        self.forced.push(Forced { before, after, reader, write, other });
                    }
                };
                if known.has(read.txn, other) {
                    force(other, source.txn);
                } else if known.has(other, source.txn) {
                    force(read.txn, other);
                }
            }
        }
    }

    /// Explains a cycle.
    fn explain_cycle(&self, steps: &[Step]) -> Finding {
        let index = self.context.index;
        let mut txns: Vec<u32> = steps.iter().map(|step| step.from).collect();
        let mut name = |txn: u32| match txns.iter().position(|&known| known == txn) {
            Some(at) => at + 1,
            None => {
                txns.push(txn);
                txns.len()
            }
        };
        let mut reasons = Vec::new();
        for (at, step) in steps.iter().enumerate() {
            let (a, b) = (at + 1, (at + 1) % steps.len() + 1);
            if step.kind != FORCED {
                reasons.push(reason(self.context, step, (a, b)));
                continue;
            }
            let forced = &self.forced[step.why as usize];
            let write = index.writes[forced.write as usize];
            let (reader, source, other) =
                (name(forced.reader), name(write.txn), name(forced.other));
            let read = describe_read(
                index,
                (reader, forced.reader),
                write.key,
                ReadSelector::This(write.value),
            );
            let key = index.keys[write.key as usize];
            let place = if forced.before == forced.other {
                format!("precedes T{reader} and therefore T{source}")
            } else {
                format!("follows T{source} and therefore T{reader}")
            };
            reasons.push(format!(
                "T{a} precedes T{b} because {read} from T{source}, and T{other}, \
                 which also wrote k{key}, {place}"
            ));
        }
        let sentence = format!("{}. These dependencies form a cycle", reasons.join("; "));
        let mut finding = finding(index, Anomaly::NotSerializable, &txns, &sentence);
        finding.explanation.details.extend(reasons);
        finding
    }
}
