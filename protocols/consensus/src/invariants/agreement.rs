//! **Agreement**: only a single value is chosen (Lamport, *Paxos Made Simple*, 2001, section 2.1).
//!
//! The monitor counts durable acceptances, so it detects a second chosen value before any learner
//! does. It also compares the values that nodes learn. It stores the acceptors of each proposal and
//! the first value learned in each slot, and does one lookup per event.

use std::hash::Hasher;

use rehearsal_protocols_common::events::consensus::{Event, value_name};
use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::invariant::{
    Cluster, EventRef, Evidence, Invariant, InvariantViolation, Monitor, ObservedEvent, Shared,
    hashed,
};
use rehearsal_sim::protocol::NodeId;

use super::acceptances::Acceptances;
use super::ballot_name;
use super::table::Table;

/// The `agreement` invariant.
pub const INVARIANT: Invariant<Event> = Invariant {
    name: "agreement",
    sentence: "at most one value is chosen or learned in each slot",
    citation: "Lamport 2001, Paxos Made Simple, section 2.1",
    new: |cluster| {
        Box::new(Agreement {
            cluster: cluster.clone(),
            examined: 0,
            acceptances: cluster.ghost(|_| Acceptances::default()),
            learned: Table::default(),
            cited: Vec::new(),
        })
    },
};

#[derive(Clone, Debug)]
struct Agreement {
    cluster: Cluster,
    examined: u64,
    acceptances: Shared<Acceptances>,
    /// For each slot, the first value learned, with the node and the event.
    learned: Table<(u64, NodeId, EventRef)>,
    cited: Vec<EventRef>,
}

impl Monitor<Event> for Agreement {
    fn kinds(&self) -> &'static [&'static str] {
        &["Proposed", "Accepted", "Kept", "Learned"]
    }

    fn examined(&self) -> Option<Evidence> {
        Some(Evidence::new(self.examined, "decisions"))
    }

    fn finish(&mut self, run: &mut Assessment) -> Result<(), InvariantViolation> {
        run.set_metric("values_decided", self.learned.count() as u64);
        Ok(())
    }

    fn hash_state(&self, hasher: &mut dyn Hasher) -> bool {
        hashed((&self.acceptances, self.learned.sorted(|(value, ..)| *value)), hasher)
    }

    fn read(&mut self, note: &ObservedEvent<'_, Event>) -> Result<(), InvariantViolation> {
        let acceptances = self.acceptances.read(note);
        self.examined += u64::from(acceptances.newly_chosen.is_some());
        if let Some((slot, ballot, value)) = acceptances.newly_chosen
            && let Some((first, other)) = acceptances.chosen(slot)
            && other != value
        {
            let message = format!(
                "two values were chosen in slot {slot}: {} in ballot {} and {} in ballot {}",
                value_name(other),
                ballot_name(&self.cluster, first),
                value_name(value),
                ballot_name(&self.cluster, ballot)
            );
            self.cited = acceptances.events(slot, &[(first, other), (ballot, value)]);
            return Err(InvariantViolation { message, nodes: vec![first.node, ballot.node] });
        }
        let Event::Learned { slot, value } = *note.event else { return Ok(()) };
        self.examined += 1;
        let (known, first, event) =
            *self.learned.entry(slot, || (value, note.node, note.reference()));
        if known == value {
            return Ok(());
        }
        let (name, first_name) = (self.cluster.name(note.node), self.cluster.name(first));
        let message = format!(
            "{first_name} and {name} learned different values in slot {slot}: {} and {}",
            value_name(known),
            value_name(value)
        );
        self.cited = vec![event];
        Err(InvariantViolation { message, nodes: vec![first, note.node] })
    }

    fn cited_events(&self) -> Vec<EventRef> {
        self.cited.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{accepted, feed, learned, proposed, violation};
    use super::*;

    #[test]
    fn a_value_may_be_chosen_again_and_others_may_be_accepted() {
        let events = [
            (0, proposed(1, 7)),
            (0, accepted(1, 7)),
            (1, proposed(2, 8)),
            (1, accepted(2, 8)),
            (2, accepted(2, 8)),
            (1, proposed(3, 8)),
            (0, accepted(3, 8)),
            (1, accepted(3, 8)),
            (1, learned(8)),
            (0, learned(8)),
        ];
        assert_eq!(feed(&INVARIANT, &events), Ok(()));
    }

    #[test]
    fn a_second_chosen_value_is_a_violation_before_it_is_learned() {
        let events = [
            (0, proposed(1, 7)),
            (0, accepted(1, 7)),
            (1, accepted(1, 7)),
            (1, proposed(2, 8)),
            (1, accepted(2, 8)),
            (2, accepted(2, 8)),
        ];
        let message = violation(&INVARIANT, &events).message;
        assert_eq!(
            message,
            "two values were chosen in slot 1: 7 in ballot 1.n1 and 8 in ballot 2.n1"
        );
    }

    #[test]
    fn two_learners_that_differ_are_a_violation() {
        let violation = violation(&INVARIANT, &[(0, learned(7)), (2, learned(8))]);
        assert_eq!(violation.message, "n1 and n3 learned different values in slot 1: 7 and 8");
        assert_eq!(violation.nodes, [NodeId(0), NodeId(2)]);
    }
}
