//! What a server reports about its replicated log, and the consensus invariants over those reports.
//! Libraries, tokio programs and external programs share them. Not a stable API.

use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::marker::PhantomData;
use std::sync::Arc;

use crate::invariant::{
    Cluster, EventRef, Evidence, Invariant, InvariantViolation, Monitor, ObservedEvent,
};
use crate::protocol::{Kinds, NodeId};
use crate::time::SimTime;

/// One report of a server.
#[derive(Clone)]
pub enum Fact {
    /// The server has become the leader of this term.
    Elected(u64),
    /// The log of a new leader.
    LeaderLog {
        /// The leader's term.
        term: u64,
        /// The index of the first entry in `terms`.
        first: u64,
        /// The term of each entry up to the end of the log, where it is known.
        terms: Vec<Option<u64>>,
    },
    /// The server's commit index has changed to this one.
    Committed(u64),
    /// The server has applied the entry at this index.
    Applied(u64, LogEntry),
    /// The server has replaced its state with a snapshot that ends at this index.
    Restored(u64),
    /// The server has discarded the end of its log, which was at this index. No invariant reads this,
    /// but the search injects faults right after it.
    Truncated(u64),
}
crate::kinds!(Fact { Elected, LeaderLog, Committed, Applied, Restored, Truncated });

impl Debug for Fact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fact::Elected(term) => write!(f, "Elected term={term}"),
            Fact::LeaderLog { term, first, terms } => {
                let last = first.saturating_add(terms.len() as u64).saturating_sub(1);
                write!(f, "LeaderLog term={term} last_index={last}")
            }
            Fact::Committed(index) => write!(f, "Committed index={index}"),
            Fact::Applied(index, entry) => write!(f, "Applied index={index} {entry:?}"),
            Fact::Restored(index) => write!(f, "Restored index={index}"),
            Fact::Truncated(index) => write!(f, "Truncated last_index_was={index}"),
        }
    }
}

/// The content of an applied entry.
#[derive(Clone)]
pub struct LogEntry {
    term: Option<u64>,
    /// Only compared for equality, so the choice of hash function cannot affect a run.
    hash: u64,
    command: Option<Arc<dyn Debug + Send + Sync>>,
}

impl LogEntry {
    /// `term` is `None` if entries have no terms, and `command` for an entry of the library itself.
    pub fn new<C>(term: Option<u64>, command: Option<C>) -> LogEntry
    where
        C: Debug + Hash + Send + Sync + 'static,
    {
        #[allow(clippy::disallowed_types, reason = "hashes are only compared within one run")]
        let mut hasher = std::hash::DefaultHasher::new();
        (term, &command).hash(&mut hasher);
        let command = command.map(|command| Arc::new(command) as _);
        LogEntry { term, hash: hasher.finish(), command }
    }
}

impl Debug for LogEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.command {
            Some(command) => write!(f, "`{command:?}`")?,
            None => f.write_str("a no-op")?,
        }
        self.term.map_or(Ok(()), |term| write!(f, " of term {term}"))
    }
}

/// An event type that may hold a [`Fact`], and the invariants over it.
#[allow(missing_docs, reason = "each invariant has its sentence")]
pub trait HasFacts: Kinds + Sized + 'static {
    const ELECTION_SAFETY: Invariant<Self> = invariant::<Self, OneLeader>();
    const LEADER_COMPLETENESS: Invariant<Self> = invariant::<Self, LeaderCompleteness>();
    const STATE_MACHINE_SAFETY: Invariant<Self> = invariant::<Self, SameEntries>();
    const APPLIED_IN_ORDER: Invariant<Self> = invariant::<Self, InOrder>();
    const MONOTONIC_COMMIT: Invariant<Self> = invariant::<Self, MonotonicCommit>();

    /// The fact in this event.
    fn fact(&self) -> Option<&Fact>;
}

/// The invariants of a protocol whose events are all facts.
pub const INVARIANTS: &[Invariant<Fact>] = &[
    Fact::ELECTION_SAFETY,
    Fact::LEADER_COMPLETENESS,
    Fact::STATE_MACHINE_SAFETY,
    Fact::APPLIED_IN_ORDER,
    Fact::MONOTONIC_COMMIT,
];

impl HasFacts for Fact {
    fn fact(&self) -> Option<&Fact> {
        Some(self)
    }
}

/// The server that reported a fact, and the event in which it did.
#[derive(Clone, Copy)]
struct Source {
    node: NodeId,
    event: EventRef,
}

/// The result of reading one fact.
enum Outcome {
    Skipped,
    Holds,
    /// The end of a sentence about the reporting server, and the earlier report that it contradicts.
    Violated(String, Source),
}

trait Rule: Default + 'static {
    const NAME: &'static str;
    const SENTENCE: &'static str;
    const CITATION: &'static str;
    const UNIT: &'static str;

    fn read(&mut self, fact: &Fact, source: Source, cluster: &Cluster) -> Outcome;

    /// Forgets what the server kept in memory.
    fn crashed(&mut self, _node: NodeId) {}
}

const fn invariant<E: HasFacts, R: Rule>() -> Invariant<E> {
    Invariant {
        name: R::NAME,
        sentence: R::SENTENCE,
        citation: R::CITATION,
        new: |cluster| {
            let (rule, cluster) = (R::default(), cluster.clone());
            Box::new(Checker { rule, cluster, examined: 0, cited: None, event: PhantomData::<E> })
        },
    }
}

struct Checker<E, R> {
    rule: R,
    cluster: Cluster,
    examined: u64,
    cited: Option<EventRef>,
    event: PhantomData<E>,
}

impl<E: HasFacts, R: Rule> Monitor<E> for Checker<E, R> {
    fn read(&mut self, observed: &ObservedEvent<'_, E>) -> Result<(), InvariantViolation> {
        let Some(fact) = observed.event.fact() else { return Ok(()) };
        let source = Source { node: observed.node, event: observed.reference() };
        let outcome = self.rule.read(fact, source, &self.cluster);
        self.examined += u64::from(!matches!(outcome, Outcome::Skipped));
        let Outcome::Violated(text, earlier) = outcome else { return Ok(()) };
        self.cited = Some(earlier.event);
        let mut nodes = vec![source.node, earlier.node];
        nodes.dedup();
        let message = format!("{} {text}", self.cluster.name(source.node));
        Err(InvariantViolation { message, nodes })
    }

    fn cited_events(&self) -> Vec<EventRef> {
        Vec::from_iter(self.cited)
    }

    fn crashed(&mut self, node: NodeId, _: SimTime) {
        self.rule.crashed(node);
    }

    fn examined(&self) -> Option<Evidence> {
        Some(Evidence::new(self.examined, R::UNIT))
    }
}

const FIGURE_3: &str = "Ongaro & Ousterhout 2014, Figure 3";
const FIGURE_2: &str = "Ongaro & Ousterhout 2014, Figure 2";

#[derive(Default)]
struct OneLeader(BTreeMap<u64, Source>);

impl Rule for OneLeader {
    const NAME: &'static str = "election_safety";
    const SENTENCE: &'static str = "At most one server becomes the leader of a term.";
    const CITATION: &'static str = FIGURE_3;
    const UNIT: &'static str = "elections";

    fn read(&mut self, fact: &Fact, source: Source, cluster: &Cluster) -> Outcome {
        let Fact::Elected(term) = fact else { return Outcome::Skipped };
        let first = *self.0.entry(*term).or_insert(source);
        if first.node == source.node {
            return Outcome::Holds;
        }
        let other = cluster.name(first.node);
        Outcome::Violated(format!("became leader in term {term}, as {other} did before"), first)
    }
}

#[derive(Default)]
struct LeaderCompleteness {
    /// The latest term that had a leader. No entry has been committed in a later one.
    latest_term: u64,
    /// Each applied entry's term, the value of `latest_term` when it was first applied, and where.
    committed: BTreeMap<u64, (u64, u64, Source)>,
}

impl Rule for LeaderCompleteness {
    const NAME: &'static str = "leader_completeness";
    const SENTENCE: &'static str = "A new leader has every entry committed in an earlier term.";
    const CITATION: &'static str = FIGURE_3;
    const UNIT: &'static str = "logs of new leaders";

    fn read(&mut self, fact: &Fact, source: Source, cluster: &Cluster) -> Outcome {
        match *fact {
            Fact::Elected(term) => self.latest_term = self.latest_term.max(term),
            Fact::Applied(index, LogEntry { term: Some(term), .. }) => {
                self.committed.entry(index).or_insert((term, self.latest_term.max(term), source));
            }
            Fact::LeaderLog { term, first, ref terms } if !self.committed.is_empty() => {
                let required = self.committed.range(first..).filter(|(_, entry)| entry.1 < term);
                for (index, &(expected, _, applied)) in required {
                    let found = match usize::try_from(index - first).ok().and_then(|i| terms.get(i))
                    {
                        None => "its log ends before it".to_owned(),
                        Some(Some(own)) if *own != expected => {
                            format!("its own entry has term {own}")
                        }
                        Some(_) => continue,
                    };
                    let other = cluster.name(applied.node);
                    let text = format!(
                        "became leader in term {term} without entry {index} of term {expected}, \
                         which {other} had applied; {found}"
                    );
                    return Outcome::Violated(text, applied);
                }
                return Outcome::Holds;
            }
            _ => {}
        }
        Outcome::Skipped
    }
}

#[derive(Default)]
struct SameEntries(BTreeMap<u64, (LogEntry, Source)>);

impl Rule for SameEntries {
    const NAME: &'static str = "state_machine_safety";
    const SENTENCE: &'static str = "All servers apply the same entry at an index.";
    const CITATION: &'static str = FIGURE_3;
    const UNIT: &'static str = "applied entries";

    fn read(&mut self, fact: &Fact, source: Source, cluster: &Cluster) -> Outcome {
        let Fact::Applied(index, entry) = fact else { return Outcome::Skipped };
        let (first, earlier) = self.0.entry(*index).or_insert_with(|| (entry.clone(), source));
        if first.hash == entry.hash {
            let is_compared = earlier.node != source.node;
            let has_content = entry.term.is_some() || entry.command.is_some();
            return if is_compared && has_content { Outcome::Holds } else { Outcome::Skipped };
        }
        let other = cluster.name(earlier.node);
        let text = format!("applied {entry:?} at index {index}, where {other} applied {first:?}");
        Outcome::Violated(text, *earlier)
    }
}

#[derive(Default)]
struct InOrder {
    /// The last index that each running server has applied or restored.
    last: BTreeMap<NodeId, (u64, Source)>,
    /// The indexes of the applied commands. A server need not report other entries.
    commands: BTreeMap<u64, Source>,
}

impl Rule for InOrder {
    const NAME: &'static str = "applied_in_order";
    const SENTENCE: &'static str = "A running server applies each command once, in log order.";
    const CITATION: &'static str = FIGURE_2;
    const UNIT: &'static str = "applied entries";

    fn read(&mut self, fact: &Fact, source: Source, cluster: &Cluster) -> Outcome {
        let (Fact::Applied(index, _) | Fact::Restored(index)) = *fact else {
            return Outcome::Skipped;
        };
        let previous = self.last.insert(source.node, (index, source));
        let Fact::Applied(_, entry) = fact else { return Outcome::Skipped };
        if entry.command.is_some() {
            self.commands.entry(index).or_insert(source);
        }
        let (last, after) = match previous {
            None => (0, "first since it started".to_owned()),
            Some((last, earlier)) if index <= last => {
                let text = format!("applied entry {index}, but was already at entry {last}");
                return Outcome::Violated(text, earlier);
            }
            Some((last, _)) if index - 1 == last => return Outcome::Holds,
            Some((last, _)) => (last, format!("after entry {last}")),
        };
        self.commands.range(last + 1..index.max(1)).next().map_or(
            Outcome::Holds,
            |(skipped, applied)| {
                let other = cluster.name(applied.node);
                let text = format!(
                    "applied entry {index} {after} without a snapshot, and so skipped entry \
                 {skipped}, which {other} applied"
                );
                Outcome::Violated(text, *applied)
            },
        )
    }

    fn crashed(&mut self, node: NodeId) {
        self.last.remove(&node);
    }
}

#[derive(Default)]
struct MonotonicCommit(BTreeMap<NodeId, (u64, Source)>);

impl Rule for MonotonicCommit {
    const NAME: &'static str = "monotonic_commit";
    const SENTENCE: &'static str = "The commit index of a running server never decreases.";
    const CITATION: &'static str = FIGURE_2;
    const UNIT: &'static str = "commit indexes";

    fn read(&mut self, fact: &Fact, source: Source, _: &Cluster) -> Outcome {
        let Fact::Committed(index) = *fact else { return Outcome::Skipped };
        match self.0.insert(source.node, (index, source)) {
            Some((before, earlier)) if index < before => {
                let text = format!("lowered its commit index from {before} to {index}");
                Outcome::Violated(text, earlier)
            }
            _ => Outcome::Holds,
        }
    }

    fn crashed(&mut self, node: NodeId) {
        self.0.remove(&node);
    }
}

#[cfg(test)]
mod tests {
    use super::Fact::{Committed, Elected, Restored};
    use super::*;

    fn applied(index: u64, term: u64, command: &'static str) -> Fact {
        Fact::Applied(index, LogEntry::new(Some(term), Some(command).filter(|it| !it.is_empty())))
    }

    fn log(term: u64, first: u64, terms: &[u64]) -> Fact {
        Fact::LeaderLog { term, first, terms: terms.iter().copied().map(Some).collect() }
    }

    /// The violations of a sequence of reports, in which `None` is a crash.
    fn violations(reports: &[(u32, Option<Fact>)]) -> Vec<String> {
        let cluster = Cluster::new(["n1".to_owned(), "n2".to_owned()].into(), 2);
        let mut found = Vec::new();
        for invariant in INVARIANTS {
            let mut monitor = (invariant.new)(&cluster);
            for (nth, (node, fact)) in (1..).zip(reports) {
                let (node, at) = (NodeId(node - 1), SimTime::ZERO);
                let Some(event) = fact else {
                    monitor.crashed(node, at);
                    continue;
                };
                if let Err(violation) = monitor.read(&ObservedEvent { nth, at, node, event }) {
                    found.push(format!("{}: {}", invariant.name, violation.message));
                }
            }
        }
        found
    }

    #[test]
    fn each_invariant_rejects_its_wrong_case() {
        let first = || [(1, Elected(1)), (1, applied(1, 1, "a")), (1, applied(2, 1, "b"))];
        for (last, expected) in [
            (vec![(2, Elected(1))], "election_safety: n2 became leader in term 1, as n1 did"),
            (
                vec![(2, log(2, 1, &[1]))],
                "without entry 2 of term 1, which n1 had applied; its log",
            ),
            (vec![(2, log(3, 2, &[2, 3]))], "leader_completeness: n2 became leader in term 3"),
            (vec![(2, applied(1, 1, "c"))], "state_machine_safety: n2 applied `\"c\"` of term 1"),
            (vec![(2, applied(1, 2, "a"))], "at index 1, where n1 applied `\"a\"` of term 1"),
            (vec![(1, applied(2, 1, "b"))], "applied_in_order: n1 applied entry 2, but was"),
            (vec![(2, Restored(1)), (2, applied(3, 1, "c"))], "skipped entry 2, which n1 applied"),
            (vec![(2, applied(2, 1, "b"))], "entry 2 first since it started without a snapshot"),
            (vec![(1, Committed(2)), (1, Committed(1))], "lowered its commit index from 2 to 1"),
        ] {
            let reports = first().into_iter().chain(last).map(|(node, fact)| (node, Some(fact)));
            let found = violations(&Vec::from_iter(reports));
            assert!(matches!(&found[..], [one] if one.contains(expected)), "{expected}: {found:?}");
        }
    }

    #[test]
    fn restarts_snapshots_and_late_leaders_are_no_violations() {
        let reports = [
            (1, Some(Elected(3))),
            (1, Some(applied(1, 1, "a"))),
            (1, Some(applied(2, 3, ""))),
            (1, Some(applied(3, 3, "b"))),
            (1, Some(Committed(3))),
            // The votes for term 2 arrive late. Entry 1 was committed only in term 3.
            (2, Some(Elected(2))),
            (2, Some(log(2, 1, &[]))),
            (2, Some(Restored(3))),
            (2, Some(applied(4, 3, "c"))),
            (1, None),
            (1, Some(Elected(3))),
            (1, Some(Committed(1))),
            (1, Some(applied(1, 1, "a"))),
            (1, Some(applied(3, 3, "b"))),
        ];
        assert_eq!(violations(&reports), [""; 0]);
    }
}
