//! Checks that a transaction takes effect on all of its participants or on none.

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::invariant::{Cluster, Evidence, InvariantViolation, Monitor, ObservedEvent};
use rehearsal_sim::protocol::NodeId;

use super::bit;
use crate::transactions::message::{Decision, Event};
use crate::transactions::service::TxnId;

#[derive(Default)]
struct State {
    participants: u64,
    voted_yes: u64,
    /// The participants on which a saga's step is in effect.
    applied: u64,
    first_decision: Option<(NodeId, Decision)>,
}

pub(super) struct Atomicity {
    cluster: Cluster,
    states: Vec<State>,
}

impl Atomicity {
    pub(super) fn new(cluster: &Cluster) -> Atomicity {
        Atomicity { cluster: cluster.clone(), states: Vec::new() }
    }

    fn count(&self, decision: Decision) -> u64 {
        let decisions = self.states.iter().filter_map(|state| state.first_decision);
        decisions.filter(|first| first.1 == decision).count() as u64
    }

    /// Fails if the set of `offenders` is not empty.
    fn require_none(
        &self,
        offenders: u64,
        (node, action, id): (NodeId, &str, TxnId),
        problem: &str,
    ) -> Result<(), InvariantViolation> {
        match offenders {
            0 => Ok(()),
            _ => Err(self.breach((node, action, id), NodeId(offenders.trailing_zeros()), problem)),
        }
    }

    fn breach(
        &self,
        (node, action, id): (NodeId, &str, TxnId),
        other: NodeId,
        problem: &str,
    ) -> InvariantViolation {
        let [name, other_name] = [node, other].map(|node| self.cluster.name(node));
        let nodes = if node == other { vec![node] } else { vec![node, other] };
        InvariantViolation {
            message: format!("{name} {action} {id:?}, but {other_name} {problem}"),
            nodes,
        }
    }

    fn decide(
        &mut self,
        node: NodeId,
        id: TxnId,
        decision: Decision,
        is_saga: bool,
    ) -> Result<(), InvariantViolation> {
        let state = id.entry(&mut self.states);
        let (first, earlier) = *state.first_decision.get_or_insert((node, decision));
        let (offenders, problem) = match (decision, is_saga) {
            (Decision::Commit, false) => {
                (state.participants & !state.voted_yes, "has not voted yes")
            }
            (Decision::Commit, true) => (state.participants & !state.applied, "lacks its step"),
            (Decision::Abort, false) => (0, ""),
            (Decision::Abort, true) => (state.applied, "has not compensated its step"),
        };
        let (action, opposite) = match decision {
            Decision::Commit => ("committed", "had aborted it"),
            Decision::Abort => ("aborted", "had committed it"),
        };
        if earlier != decision {
            return Err(self.breach((node, action, id), first, opposite));
        }
        self.require_none(offenders, (node, action, id), problem)
    }
}

impl Monitor<Event> for Atomicity {
    fn read(&mut self, note: &ObservedEvent<'_, Event>) -> Result<(), InvariantViolation> {
        let (node, own) = (note.node, bit(note.node));
        match *note.event {
            Event::Submitted(ref txn, _) => {
                txn.id.entry(&mut self.states).participants =
                    txn.participants.iter().copied().map(bit).sum();
            }
            Event::VotedYes(id) => id.entry(&mut self.states).voted_yes |= own,
            Event::Decided(id, decision) => self.decide(node, id, decision, false)?,
            Event::SagaEnded(id, decision) => self.decide(node, id, decision, true)?,
            Event::Applied(id) => {
                let state = id.entry(&mut self.states);
                let repeated =
                    if state.first_decision.is_some() { own } else { state.applied & own };
                let skipped = state.participants & (own - 1) & !state.applied;
                state.applied |= own;
                self.require_none(repeated, (node, "ran a step of", id), "had already run it")?;
                self.require_none(skipped, (node, "ran a step of", id), "lacks an earlier step")?;
            }
            Event::Compensated(id) => {
                let state = id.entry(&mut self.states);
                state.applied ^= own;
                let (repeated, later) = (state.applied & own, state.applied & !(own - 1));
                self.require_none(repeated, (node, "compensated", id), "had no step to undo")?;
                self.require_none(later, (node, "compensated", id), "still has a later step")?;
            }
            Event::Recovered { ref committed, .. } => {
                self.states.iter_mut().for_each(|state| state.applied &= !own);
                for id in committed {
                    id.entry(&mut self.states).applied |= own;
                }
                for (id, state) in (0..).map(TxnId).zip(&self.states) {
                    if let (0, Some((orchestrator, Decision::Commit))) =
                        (state.voted_yes, state.first_decision)
                    {
                        let lost = state.participants & !state.applied;
                        self.require_none(lost, (orchestrator, "committed", id), "lost its step")?;
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn examined(&self) -> Option<Evidence> {
        Some(Evidence::new(self.count(Decision::Commit) + self.count(Decision::Abort), "decisions"))
    }

    fn finish(&mut self, run: &mut Assessment) -> Result<(), InvariantViolation> {
        run.set_metric("commits", self.count(Decision::Commit));
        run.set_metric("aborts", self.count(Decision::Abort));
        Ok(())
    }
}
