//! **Monotonic terms and commit indexes**: a server's term never decreases, even across restarts,
//! and its commit index never decreases between restarts (Section 5.1; Figure 2).
//!
//! The TLA+ names are `MonotonicCurrentTerm` and `MonotonicCommitIndex`. For each node, the monitor
//! stores the highest durable term and the commit index. It does one comparison per event.

use std::hash::Hasher;

use rehearsal_protocols_common::events::consensus::{Base, Event};
use rehearsal_sim::invariant::{
    Cluster, EventRef, Invariant, InvariantViolation, Monitor, ObservedEvent, counted, hashed,
};

/// The `terms_grow` invariant.
pub const INVARIANT: Invariant<Event> = Invariant {
    name: "terms_grow",
    sentence: "a server's term never decreases, nor does its commit index between restarts",
    citation: "Ongaro & Ousterhout 2014, Figure 2 and Section 5.1",
    new: |cluster| {
        let nodes = cluster.names.len();
        let (terms, commits) = (vec![Level::default(); nodes], vec![Level::default(); nodes]);
        let monitor =
            TermsGrow { cluster: cluster.clone(), terms, commits, cited: EventRef::default() };
        counted(
            "updates",
            |event| matches!(event, Event::BecameLeader { .. } | Event::Committed { .. }),
            monitor,
        )
    },
};

/// A term or commit index, and the first event that reported it.
type Level = (u64, EventRef);

#[derive(Clone, Debug)]
struct TermsGrow {
    cluster: Cluster,
    /// The highest term that each node is known to have persisted.
    terms: Vec<Level>,
    commits: Vec<Level>,
    cited: EventRef,
}

impl Monitor<Event> for TermsGrow {
    fn kinds(&self) -> &'static [&'static str] {
        &[
            "Restored",
            "FoundDamage",
            "VoteGranted",
            "Stored",
            "BecameLeader",
            "Committed",
            "Installed",
        ]
    }

    fn hash_state(&self, hasher: &mut dyn Hasher) -> bool {
        hashed((&self.terms, &self.commits), hasher)
    }

    fn read(&mut self, note: &ObservedEvent<'_, Event>) -> Result<(), InvariantViolation> {
        let node = note.node.index();
        let (durable_term, commit) = (&mut self.terms[node], &mut self.commits[node]);
        let raise = |level: &mut Level, to: u64| {
            if to > level.0 {
                *level = (to, note.reference());
            }
        };
        // Only durable terms count: a leader's term, and terms in events emitted after a sync.
        let (term, index) = match *note.event {
            // An empty disk belongs to a new server or to one whose disk was replaced. The two are
            // indistinguishable, so reset the node's history.
            Event::Restored { term: 0, base: Base { index: 0, .. }, ref entries }
                if entries.is_empty() =>
            {
                (*durable_term, *commit) = Default::default();
                return Ok(());
            }
            Event::Restored { term, base, .. } => {
                *commit = (base.index, note.reference());
                if term >= durable_term.0 {
                    return Ok(()); // After a kill, the term may come from the page cache.
                }
                (term, None)
            }
            Event::FoundDamage { .. } => {
                *commit = Level::default();
                return Ok(());
            }
            // These events are emitted after a sync, so they may arrive after a later term was
            // reported.
            Event::VoteGranted { term, .. } | Event::Stored { term, .. } => {
                raise(durable_term, term);
                return Ok(());
            }
            Event::BecameLeader { term, .. } => (term, None),
            Event::Committed { index, term, leader: true } => (term, Some(index)),
            // A follower can commit in a term that it has not persisted yet, so ignore the term.
            Event::Committed { index, .. } => (durable_term.0, Some(index)),
            Event::Installed { term, base, .. } => {
                raise(commit, base.index);
                if term >= durable_term.0 {
                    return Ok(()); // The term may not be durable yet, so do not record it.
                }
                (term, None)
            }
            _ => return Ok(()),
        };
        let name = self.cluster.name(note.node);
        let message = if term < durable_term.0 {
            self.cited = durable_term.1;
            format!("the term of {name} decreased from {} to {term}", durable_term.0)
        } else if let Some(index) = index.filter(|index| *index < commit.0) {
            self.cited = commit.1;
            format!("the commit index of {name} decreased from {} to {index}", commit.0)
        } else {
            raise(durable_term, term);
            raise(commit, index.unwrap_or(0));
            return Ok(());
        };
        Err(InvariantViolation { message, nodes: vec![note.node] })
    }

    fn cited_events(&self) -> Vec<EventRef> {
        vec![self.cited]
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{committed, feed, leads, restored, stored, violation};
    use super::*;

    #[test]
    fn terms_survive_restarts_and_commit_indexes_do_not() {
        let events = [
            (0, leads(2, 0, 0)),
            (0, committed(4, 2)),
            (0, restored(&[2])),
            (0, committed(1, 3)),
            (0, stored(9, 2)), // a late sync from the earlier term
            (0, committed(2, 3)),
            (1, Event::Committed { index: 1, term: 4, leader: false }),
            (1, restored(&[3])),
            (1, restored(&[2])), // a crash lost what a killed process had left in the page cache
        ];
        assert_eq!(feed(&INVARIANT, &events), Ok(()));
    }

    #[test]
    fn a_decreasing_term_is_a_violation() {
        let found = violation(&INVARIANT, &[(0, stored(1, 3)), (0, restored(&[1, 2]))]);
        assert_eq!(found.message, "the term of n1 decreased from 3 to 2");
        violation(&INVARIANT, &[(0, leads(3, 0, 0)), (0, leads(2, 0, 0))]);
    }

    #[test]
    fn a_decreasing_commit_index_is_a_violation() {
        let found = violation(&INVARIANT, &[(0, committed(4, 2)), (0, committed(3, 2))]);
        assert_eq!(found.message, "the commit index of n1 decreased from 4 to 3");
    }
}
