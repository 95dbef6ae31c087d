//! Safety invariants shared by the consensus protocols. The monitors read only [`Event`]s, so they
//! can check any protocol that emits them.
//!
//! These two apply to any replicated log:
//!
//! | Invariant | Paper | Module |
//! |---|---|---|
//! | `election_safety` | Ongaro & Ousterhout 2014, 5.2 | [`election_safety`] |
//! | `state_machine_safety` | Ongaro & Ousterhout 2014, 5.4.3 | [`state_machine_safety`] |
//!
//! The others follow Lamport's *Paxos Made Simple* (2001). The first four define consensus on one
//! value. The last three are specific to Paxos, and detect a bug before two values are chosen.
//!
//! | Invariant | Paper | Module |
//! |---|---|---|
//! | `agreement` | 2.1: only a single value is chosen | [`agreement`] |
//! | `validity` | 2.1: only a value that has been proposed may be chosen | [`validity`] |
//! | `learned_was_chosen` | 2.1: only a chosen value is learned | [`learned_was_chosen`] |
//! | `integrity` | Chandra & Toueg 1996, 3.1: each process decides at most once | [`integrity`] |
//! | `chosen_value_carried` | 2.2: P2b | [`chosen_value_carried`] |
//! | `promises_kept` | 2.2: P1a | [`promises_kept`] |
//! | `one_value_a_ballot` | 2.2: different proposals have different numbers | [`one_value_a_ballot`] |

mod acceptances;
pub mod agreement;
pub mod chosen_value_carried;
pub mod election_safety;
pub mod integrity;
pub mod learned_was_chosen;
pub mod one_value_a_ballot;
pub mod promises_kept;
pub mod state_machine_safety;
pub(crate) mod table;
pub mod validity;

use rehearsal_protocols_common::ballot::Ballot;
use rehearsal_protocols_common::events::consensus::Event;
use rehearsal_sim::invariant::{Cluster, Invariant};

/// The invariants of Paxos and of each Multi-Paxos slot.
pub const PAXOS: [Invariant<Event>; 7] = [
    agreement::INVARIANT,
    validity::INVARIANT,
    learned_was_chosen::INVARIANT,
    integrity::INVARIANT,
    chosen_value_carried::INVARIANT,
    promises_kept::INVARIANT,
    one_value_a_ballot::INVARIANT,
];

/// Formats a ballot as traces do, such as `2.n3`.
fn ballot_name(cluster: &Cluster, ballot: Ballot) -> String {
    format!("{}.{}", ballot.round, cluster.name(ballot.node))
}

/// Converts a log index, counted from 1, to a position in a vector.
pub(crate) fn position_of(index: u64) -> usize {
    usize::try_from(index.saturating_sub(1)).expect("a log fits into memory")
}

/// Helpers for the unit tests of the invariants, which feed events from a three-node cluster to a
/// monitor.
#[cfg(test)]
pub(crate) mod testing {
    use rehearsal_sim::invariant::{
        Cluster, Invariant, InvariantViolation, Monitor, ObservedEvent,
    };
    use rehearsal_sim::protocol::{Kinds as _, NodeId};
    use rehearsal_sim::time::SimTime;

    use rehearsal_protocols_common::ballot::Ballot;
    use rehearsal_protocols_common::events::consensus::Event;

    /// Feeds `(node, event)` pairs to the invariant, and returns the first violation.
    pub(crate) fn feed(
        invariant: &Invariant<Event>,
        events: &[(u32, Event)],
    ) -> Result<(), InvariantViolation> {
        run(invariant, events).1
    }

    /// Asserts that a valid event sequence passes, and that each invariant reports the expected
    /// number of examined items.
    #[track_caller]
    pub(crate) fn assert_examined(
        invariants: &[Invariant<Event>],
        events: &[(u32, Event)],
        expected: &[u64],
    ) {
        assert_eq!(invariants.len(), expected.len());
        for (invariant, expected) in invariants.iter().zip(expected) {
            let (monitor, result) = run(invariant, events);
            assert_eq!(result, Ok(()));
            let evidence = monitor.examined().unwrap();
            assert_eq!(evidence.count, *expected, "{}", invariant.name);
        }
    }

    fn run(
        invariant: &Invariant<Event>,
        events: &[(u32, Event)],
    ) -> (Box<dyn Monitor<Event>>, Result<(), InvariantViolation>) {
        let names = ["n1", "n2", "n3"].map(str::to_owned).to_vec();
        let mut monitor = (invariant.new)(&Cluster::new(names.into(), 3));
        let kinds = monitor.kinds();
        assert!(kinds.iter().all(|kind| Event::KINDS.contains(kind)), "{kinds:?}");
        let result = (1..).zip(events).try_for_each(|(nth, (node, event))| {
            if kinds.contains(&Event::KINDS[event.kind()]) {
                monitor.read(&ObservedEvent { nth, at: SimTime::ZERO, node: NodeId(*node), event })
            } else {
                Ok(())
            }
        });
        (monitor, result)
    }

    /// Returns the numbers of the events that the invariant cites. The last event must violate it.
    #[track_caller]
    pub(crate) fn cited(invariant: &Invariant<Event>, events: &[(u32, Event)]) -> Vec<u64> {
        violation(invariant, events);
        let events = run(invariant, events).0.cited_events();
        events.iter().map(|event| event.nth()).filter(|nth| *nth > 0).collect()
    }

    /// Asserts that only the last event violates the invariant, and returns the violation.
    #[track_caller]
    pub(crate) fn violation(
        invariant: &Invariant<Event>,
        events: &[(u32, Event)],
    ) -> InvariantViolation {
        let (_, good) = events.split_last().unwrap();
        assert_eq!(feed(invariant, good), Ok(()), "violated before the last event");
        feed(invariant, events).expect_err("the last event should violate the invariant")
    }

    /// Returns the event of a restart with an empty disk.
    pub(crate) fn restarted() -> Event {
        Event::started(0)
    }

    fn ballot(round: u64) -> Ballot {
        Ballot { round, node: NodeId(0) }
    }

    /// Returns a proposal for slot 1 with a quorum of two.
    pub(crate) fn proposed(round: u64, value: u64) -> Event {
        Event::Proposed { slot: 1, ballot: ballot(round), value, quorum: 2 }
    }

    pub(crate) fn accepted(round: u64, value: u64) -> Event {
        Event::Accepted { slot: 1, ballot: ballot(round), value }
    }

    pub(crate) fn kept(round: u64, value: u64) -> Event {
        Event::Kept { slot: 1, ballot: ballot(round), value }
    }

    pub(crate) fn promised(slot: Option<u64>, round: u64) -> Event {
        Event::Promised { slot, ballot: ballot(round) }
    }

    pub(crate) fn learned(value: u64) -> Event {
        Event::Learned { slot: 1, value }
    }
}

#[cfg(test)]
mod tests {
    use super::testing::{
        accepted, assert_examined, cited, learned, promised, proposed, restarted,
    };
    use super::*;

    #[test]
    fn violations_cite_the_events_that_they_contradict() {
        let chosen =
            [(0, proposed(1, 7)), (0, accepted(1, 7)), (1, accepted(1, 7)), (2, accepted(1, 7))];
        let after = |more: &[(u32, Event)]| [&chosen[..], more].concat();
        assert_eq!(cited(&chosen_value_carried::INVARIANT, &after(&[(0, proposed(2, 8))])), [1, 3]);
        assert_eq!(cited(&learned_was_chosen::INVARIANT, &after(&[(0, learned(8))])), [1, 3]);
        assert_eq!(cited(&one_value_a_ballot::INVARIANT, &after(&[(0, proposed(1, 8))])), [1]);
        let second = after(&[(0, proposed(2, 8)), (1, accepted(2, 8)), (2, accepted(2, 8))]);
        assert_eq!(cited(&agreement::INVARIANT, &second), [1, 3, 5, 7]);
        let twice = after(&[(0, learned(7)), (1, learned(7)), (1, learned(7))]);
        assert_eq!(cited(&integrity::INVARIANT, &twice), [6]);
        let promises = [(0, promised(Some(1), 3)), (0, promised(None, 2)), (0, accepted(1, 7))];
        assert_eq!(cited(&promises_kept::INVARIANT, &promises), [1]);
    }

    #[test]
    fn evidence_excludes_boots_requests_and_promises() {
        let mut events =
            vec![(0, restarted()), (0, Event::Requested { value: 7 }), (0, promised(None, 1))];
        assert_examined(&PAXOS, &events, &[0; 7]);
        events.extend([(0, proposed(1, 7)), (0, accepted(1, 7))]); // no quorum yet
        assert_examined(&PAXOS, &events, &[0, 2, 0, 0, 0, 1, 2]);
        events.extend([(1, accepted(1, 7)), (0, learned(7))]);
        assert_examined(&PAXOS, &events, &[2, 4, 1, 1, 1, 2, 3]);
    }
}
