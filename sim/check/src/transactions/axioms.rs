//! Checks read committed, read atomic and causal consistency in polynomial time.
//!
//! Each level has an axiom (Biswas and Enea, *On the complexity of checking transactional
//! consistency*, OOPSLA 2019) of this form: if T3 reads a key from T2, and another writer T1 of
//! that key is visible to T3, then T1 commits before T2. The levels differ in what is visible. A
//! level holds if these forced edges, session order and write-read dependencies are acyclic.
//!
//! Following AWDIT (Møldrup and Pavlogiannis, PLDI 2025), only a sufficient subset of the edges is
//! computed. For `n` operations and `k` sessions, read committed and read atomic take `O(n^1.5)`
//! time, and causal consistency takes `O(n k log n)`.

use rehearsal_core::sort::CompactSort;

use super::cycle::{Step, any};
use super::explain::{ExplanationContext, Finding, ReadSelector, describe_read, finding, reason};
use super::graph::{AUX, FORCED, Graph, GraphBuilder, Kinds, PROCESS, REAL_TIME, WR, WW};
use super::indexed_history::{IndexedHistory, NONE, number};
use super::levels::{Anomaly, Axiom, RequiredEdges};
use super::order;
use super::register::RegisterRead;

/// The maximum number of vector clock entries to compute.
const MAX_CLOCK_ENTRIES: u64 = 10_000_000_000;
/// Vector clocks cover this many sessions at a time, which keeps memory linear.
pub(super) const SESSIONS_PER_BATCH: usize = 128;

/// The edge kinds that are known before an axiom is applied.
const BASE_EDGES: Kinds = PROCESS | WR | WW | REAL_TIME;

/// The parts of a history that the axioms refer to.
pub(super) struct AxiomInput {
    /// The transactions of each session, in order.
    pub(super) sessions: Vec<Vec<u32>>,
    /// The external reads, ordered by transaction and then by position within it.
    pub(super) reads: Vec<RegisterRead>,
    /// Write-write dependencies that are already known, as `(earlier transaction, later
    /// transaction, later write)`.
    pub(super) known: Vec<(u32, u32, u32)>,
    /// Whether a transaction must observe all those that completed before its invocation, as strict
    /// levels require.
    pub(super) uses_real_time: bool,
}

/// A commit-order edge that an axiom forces between two writers of `key`.
struct Forced {
    key: u32,
    before: u32,
    after: u32,
    /// The transaction whose read forces the edge.
    witness: u32,
}

struct Axioms<'a> {
    index: &'a IndexedHistory<'a>,
    input: &'a AxiomInput,
    /// For each transaction, the index of its first read in `input.reads`.
    starts: Vec<u32>,
    /// The keys that each transaction writes, in ascending order.
    keys: Vec<Vec<u32>>,
    forced: Vec<Forced>,
    /// The first read of a key's initial value by a transaction to which a writer of that key is
    /// visible. Its `after` is [`NONE`].
    stale_initial_read: Option<Forced>,
}

/// Splits the transactions into sessions by client. A new session starts when a transaction
/// overlaps its predecessor or follows one with an unknown outcome. If `needs` excludes session
/// order, each transaction is its own session.
pub(super) fn sessions(
    index: &IndexedHistory,
    needs: RequiredEdges,
    has_real_time: bool,
) -> Vec<Vec<u32>> {
    let mut txns: Vec<u32> = index.known_committed().collect();
    if needs == RequiredEdges::Data {
        return txns.into_iter().map(|txn| vec![txn]).collect();
    }
    txns.compact_sort_by_key(|&txn| (index.call(txn).client, txn));
    let mut sessions: Vec<Vec<u32>> = Vec::new();
    let mut before: Option<u32> = None;
    for txn in txns {
        let call = index.call(txn);
        let follows = before.is_some_and(|before| {
            let earlier = index.call(before);
            let has_ended = earlier.ended.is_some_and(|ended| ended <= call.called);
            let is_over = matches!(earlier.outcome, rehearsal_core::service::Outcome::Ok(_));
            earlier.client == call.client && is_over && (has_ended || !has_real_time)
        });
        match sessions.last_mut().filter(|_| follows) {
            Some(session) => session.push(txn),
            None => sessions.push(vec![txn]),
        }
        before = Some(txn);
    }
    sessions
}

/// Finds a violation of an axiom. The error names the size limit that was exceeded.
pub(super) fn check(
    context: &ExplanationContext,
    input: &AxiomInput,
    axiom: Axiom,
    needs: RequiredEdges,
) -> Result<Option<Finding>, String> {
    let mut axioms = Axioms::new(context.index, input);
    let anomaly = Anomaly::Axiom(axiom, needs);
    let visible = axioms.graph();
    if let Some(steps) = any(&visible, BASE_EDGES) {
        return Ok(Some(axioms.explain_cycle(context, anomaly, &steps)));
    }
    match axiom {
        Axiom::ReadCommitted => axioms.read_committed(),
        Axiom::ReadAtomic => axioms.read_atomic(),
        Axiom::Causal => axioms.causal(&visible)?,
    }
    if let Some(stale_initial_read) = &axioms.stale_initial_read {
        let key = context.index.keys[stale_initial_read.key as usize];
        let sentence = format!(
            "T2 read the initial state of k{key}, but T1 wrote k{key} and {} T2",
            visibility(anomaly)
        );
        let txns = [stale_initial_read.before, stale_initial_read.witness];
        return Ok(Some(finding(context.index, anomaly, &txns, &sentence)));
    }
    let steps = any(&axioms.graph(), BASE_EDGES | FORCED);
    Ok(steps.map(|steps| axioms.explain_cycle(context, anomaly, &steps)))
}

/// The relation that obliges a reader to observe a writer.
fn visibility(anomaly: Anomaly) -> &'static str {
    match anomaly {
        Anomaly::Axiom(Axiom::Causal, RequiredEdges::RealTime) => {
            "causally or in real time precedes"
        }
        Anomaly::Axiom(Axiom::Causal, _) => "causally precedes",
        _ => "is visible to",
    }
}

impl<'a> Axioms<'a> {
    fn new(index: &'a IndexedHistory<'a>, input: &'a AxiomInput) -> Axioms<'a> {
        let mut starts = vec![0; index.len() + 1];
        for read in &input.reads {
            starts[read.txn as usize + 1] += 1;
        }
        for txn in 0..index.len() {
            starts[txn + 1] += starts[txn];
        }
        let keys = (0..number(index.len()))
            .map(|txn| {
                let has_committed = index.outcomes[txn as usize].has_committed();
                let writes = index.writes_of(txn).filter(|_| has_committed);
                let mut keys: Vec<u32> = writes.map(|w| index.writes[w as usize].key).collect();
                keys.sort_unstable();
                keys.dedup();
                keys
            })
            .collect();
        Axioms { index, input, starts, keys, forced: Vec::new(), stale_initial_read: None }
    }

    fn reads(&self, txn: u32) -> &'a [RegisterRead] {
        let [from, to] = [self.starts[txn as usize], self.starts[txn as usize + 1]];
        &self.input.reads[from as usize..to as usize]
    }

    /// The transaction that `read` observed, or [`NONE`] for the initial value.
    fn writer(&self, read: &RegisterRead) -> u32 {
        self.index.writes.get(read.write as usize).map_or(NONE, |write| write.txn)
    }

    fn writes(&self, txn: u32, key: u32) -> bool {
        self.keys[txn as usize].binary_search(&key).is_ok()
    }

    fn graph(&self) -> Graph {
        let mut builder = GraphBuilder::new(self.index.len());
        for session in &self.input.sessions {
            for pair in session.windows(2) {
                builder.edge(pair[0], pair[1], PROCESS, NONE);
            }
        }
        for read in &self.input.reads {
            if read.write != NONE {
                builder.edge(self.writer(read), read.txn, WR, read.write);
            }
        }
        if self.input.uses_real_time {
            order::real_time(self.index, &self.input.sessions.concat(), &mut builder);
        }
        for &(before, after, why) in &self.input.known {
            builder.edge(before, after, WW, why);
        }
        for (why, forced) in (0..).zip(&self.forced) {
            builder.edge(forced.before, forced.after, FORCED, why);
        }
        builder.build()
    }

    /// Records that `before` must commit before `after`: both write `key`, and `witness` read it
    /// from `after` although `before` was visible.
    fn force(&mut self, key: u32, before: u32, after: u32, witness: u32) {
        let forced = Forced { key, before, after, witness };
        match after {
            NONE if self.stale_initial_read.is_none() => self.stale_initial_read = Some(forced),
            NONE => {}
            _ if before != after && before != witness => self.forced.push(forced),
            _ => {}
        }
    }

    /// Applies the read committed axiom. Once a transaction has read from a writer, that writer
    /// must precede the source of its next read of each key that the writer wrote.
    fn read_committed(&mut self) {
        // Reads are scanned backwards. For each key, this holds the current transaction and the
        // source of its next read of that key.
        let mut next = vec![(NONE, NONE); self.index.keys.len()];
        let mut first = vec![(NONE, 0); self.index.len()];
        for txn in self.index.committed().collect::<Vec<_>>() {
            let reads = self.reads(txn);
            for (at, read) in reads.iter().enumerate() {
                if let Some(place) = first.get_mut(self.writer(read) as usize)
                    && place.0 != txn
                {
                    *place = (txn, at);
                }
            }
            let mut later: Vec<u32> = Vec::new();
            for (at, read) in reads.iter().enumerate().rev() {
                let writer = self.writer(read);
                if writer != NONE && first[writer as usize] == (txn, at) {
                    for key in self.common(writer, &later) {
                        let (of, after) = next[key as usize];
                        if of == txn {
                            self.force(key, writer, after, txn);
                        }
                    }
                }
                let entry = &mut next[read.key as usize];
                let (of, after) = std::mem::replace(entry, (txn, writer));
                if of != txn {
                    later.push(read.key);
                } else if writer != NONE && after != writer {
                    self.force(read.key, writer, after, txn);
                }
            }
        }
    }

    /// A superset of the keys in `among` that `txn` writes, computed by scanning the shorter list.
    fn common(&self, txn: u32, among: &[u32]) -> Vec<u32> {
        let own = &self.keys[txn as usize];
        if own.len() <= among.len() {
            own.clone()
        } else {
            among.iter().copied().filter(|&key| self.writes(txn, key)).collect()
        }
    }

    fn read_atomic(&mut self) {
        let input = self.input;
        // For each key, the session and the transaction that wrote it last.
        let mut last = vec![(NONE, NONE); self.index.keys.len()];
        for (number, session) in (0..).zip(&input.sessions) {
            for &txn in session {
                let mut reads: Vec<(u32, u32)> =
                    self.reads(txn).iter().map(|read| (read.key, self.writer(read))).collect();
                reads.sort_unstable();
                reads.dedup();
                for &(key, after) in &reads {
                    let (of, before) = last[key as usize];
                    if of == number {
                        self.force(key, before, after, txn);
                    }
                }
                self.fractured(txn, &reads);
                for &key in &self.keys[txn as usize] {
                    last[key as usize] = (number, txn);
                }
            }
        }
    }

    /// Rules out fractured reads. Each writer that `txn` reads from must precede the source of
    /// every other read by `txn` of a key that this writer wrote.
    fn fractured(&mut self, txn: u32, reads: &[(u32, u32)]) {
        let mut writers: Vec<u32> = reads.iter().map(|read| read.1).collect();
        writers.sort_unstable();
        writers.dedup();
        for writer in writers.into_iter().filter(|&writer| writer != NONE) {
            if self.keys[writer as usize].len() > reads.len() {
                for &(key, after) in reads {
                    if self.writes(writer, key) {
                        self.force(key, writer, after, txn);
                    }
                }
                continue;
            }
            for key in self.keys[writer as usize].clone() {
                let begin = reads.partition_point(|read| read.0 < key);
                let of_key = reads[begin..].iter().take_while(|read| read.0 == key);
                for &(_, after) in of_key {
                    self.force(key, writer, after, txn);
                }
            }
        }
    }

    /// Applies the causal consistency axiom, using vector clocks over sessions. Fails if the clocks
    /// would exceed the size limit.
    fn causal(&mut self, visible: &Graph) -> Result<(), String> {
        let input = self.input;
        let width = input.sessions.len();
        let count = self.index.len();
        if visible.nodes() as u64 * width as u64 > MAX_CLOCK_ENTRIES {
            return Err(format!(
                "checking causal consistency of {count} transactions in {width} sessions exceeds \
                 the fixed limit of {MAX_CLOCK_ENTRIES} vector clock entries"
            ));
        }
        for sessions in input.sessions.chunks(SESSIONS_PER_BATCH) {
            self.causal_batch(visible, sessions);
        }
        Ok(())
    }

    /// For each write by one of `sessions` and each read of that key that causally follows it,
    /// orders the write before the version that was read.
    fn causal_batch(&mut self, visible: &Graph, sessions: &[Vec<u32>]) {
        let (input, width) = (self.input, sessions.len());
        let mut place = vec![(NONE, 0_u32); self.index.len()];
        for (session, txns) in (0..).zip(sessions) {
            for (at, &txn) in (0..).zip(txns) {
                place[txn as usize] = (session, at);
            }
        }
        let clocks = self.clocks(visible, &place, width);
        // The writers of each key, as sorted `(session, position, transaction)` triples.
        let mut writers: Vec<Vec<(u32, u32, u32)>> = vec![Vec::new(); self.index.keys.len()];
        for (session, txns) in (0..).zip(sessions) {
            for (at, &txn) in (0..).zip(txns) {
                for &key in &self.keys[txn as usize] {
                    writers[key as usize].push((session, at, txn));
                }
            }
        }
        for read in &input.reads {
            let after = self.writer(read);
            let seen = &clocks[read.txn as usize * width..][..width];
            if after != NONE && *seen == clocks[after as usize * width..][..width] {
                continue;
            }
            let mut rest = &writers[read.key as usize][..];
            while let Some(&(session, ..)) = rest.first() {
                let (own, others) = rest.split_at(rest.partition_point(|w| w.0 == session));
                rest = others;
                let until = own.partition_point(|w| w.1 < seen[session as usize]);
                let Some(&(_, at, before)) = until.checked_sub(1).map(|last| &own[last]) else {
                    continue;
                };
                let known = |after: u32| clocks[after as usize * width + session as usize];
                // Skip the edge if causal order already implies it.
                if after == NONE || known(after) <= at {
                    self.force(read.key, before, after, read.txn);
                }
            }
        }
    }

    fn clocks(&self, visible: &Graph, place: &[(u32, u32)], width: usize) -> Vec<u32> {
        // Auxiliary nodes get clocks too, so that real-time order propagates through them.
        let count = visible.nodes();
        let visible_kinds: Kinds = PROCESS | WR | REAL_TIME | AUX;
        let mut in_degrees = vec![0_u32; count];
        let edges = |txn: usize| {
            visible.edges(number(txn)).iter().filter(move |edge| edge.kind & visible_kinds != 0)
        };
        for txn in 0..count {
            edges(txn).for_each(|edge| in_degrees[edge.to as usize] += 1);
        }
        let mut ready: Vec<usize> = (0..count).filter(|&txn| in_degrees[txn] == 0).collect();
        let mut clocks = vec![0_u32; count * width];
        while let Some(txn) = ready.pop() {
            let own = clocks[txn * width..][..width].to_vec();
            let (session, at) = place.get(txn).copied().unwrap_or((NONE, 0));
            for edge in edges(txn) {
                let clock = &mut clocks[edge.to as usize * width..][..width];
                for (entry, seen) in clock.iter_mut().zip(&own) {
                    *entry = (*entry).max(*seen);
                }
                if let Some(entry) = clock.get_mut(session as usize) {
                    *entry = (*entry).max(at + 1);
                }
                in_degrees[edge.to as usize] -= 1;
                if in_degrees[edge.to as usize] == 0 {
                    ready.push(edge.to as usize);
                }
            }
        }
        clocks
    }

    /// Explains a cycle.
    fn explain_cycle(
        &self,
        context: &ExplanationContext,
        anomaly: Anomaly,
        steps: &[Step],
    ) -> Finding {
        let mut txns: Vec<u32> = steps.iter().map(|step| step.from).collect();
        let mut reasons = Vec::new();
        for (at, step) in steps.iter().enumerate() {
            let (a, b) = (at + 1, (at + 1) % steps.len() + 1);
            if step.kind != FORCED {
                reasons.push(reason(context, step, (a, b)));
                continue;
            }
            let forced = &self.forced[step.why as usize];
            let known = txns.iter().position(|&txn| txn == forced.witness);
            let witness = known.unwrap_or_else(|| {
                txns.push(forced.witness);
                txns.len() - 1
            });
            let key = self.index.keys[forced.key as usize];
            let value = self.input.reads.iter().find_map(|read| {
                let is_match = (read.txn, read.key) == (forced.witness, forced.key);
                let write = self.index.writes.get(read.write as usize)?;
                (is_match && write.txn == forced.after).then_some(write.value)
            });
            let selector = ReadSelector::This(value.unwrap_or_default());
            let name = (witness + 1, forced.witness);
            reasons.push(format!(
                "T{a} precedes T{b} (ww) because {} from T{b}, although T{a} also wrote k{key} \
                 and {} T{}",
                describe_read(self.index, name, forced.key, selector),
                visibility(anomaly),
                name.0
            ));
        }
        let sentence = format!("{}. These dependencies form a cycle", reasons.join("; "));
        let mut finding = finding(self.index, anomaly, &txns, &sentence);
        finding.explanation.details.extend(reasons);
        finding
    }
}
