//! The learner, which detects that a value is chosen by counting acceptances (Lamport 2001,
//! section 2.3).
//!
//! Messages can be lost, so a learner that has received some acceptances but no quorum queries the
//! acceptors. If it receives no acceptance for a key, it never learns that key's value.

use rehearsal_protocols_common::ballot::Ballot;
use rehearsal_protocols_common::events::consensus::Event;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::{SortedMap, SortedSet};
use rehearsal_sim::view::View;

use super::{Bug, Fx, Message, Role, Timer};

/// The acceptors of each proposal, by ballot and value.
type Acceptances = SortedMap<(Ballot, u64), SortedSet<NodeId>>;

/// A learner's state, none of which is persistent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Learner {
    /// The acceptances received for each key whose value is not learned yet.
    acceptances: SortedMap<u64, Acceptances>,
    /// The chosen value of each learned key.
    learned: SortedMap<u64, u64>,
    /// The number of acceptors, counted on first use.
    acceptors: Option<usize>,
}

impl Learner {
    pub(super) fn handle_message(&mut self, from: NodeId, body: Message, fx: &mut Fx<'_>) {
        if let Message::Accepted { key, ballot, value } = body {
            self.handle_accepted(from, key, ballot, value, fx);
        }
    }

    /// Learns a value once a quorum has accepted it in the *same* ballot. Acceptances from
    /// different ballots do not add up: a higher ballot could still choose another value.
    fn handle_accepted(
        &mut self,
        from: NodeId,
        key: u64,
        ballot: Ballot,
        value: u64,
        fx: &mut Fx<'_>,
    ) {
        if self.learned.contains_key(&key) {
            return;
        }
        let acceptances = self.acceptances.entry(key).or_default();
        let is_first = acceptances.is_empty();
        acceptances.entry((ballot, value)).or_default().insert(from);
        let in_ballot = acceptances[&(ballot, value)].len();
        let in_any_ballot = || acceptances.values().flatten().collect::<SortedSet<_>>().len();
        let count = mutant!(fx, Bug::LearnerAddsUpBallots, in_ballot, in_any_ballot());
        let acceptors = *self.acceptors.get_or_insert_with(|| fx.all(Role::Acceptor).count());
        if count >= fx.config().quorums(acceptors).accept as usize {
            self.acceptances.remove(&key);
            self.learned.insert(key, value);
            fx.disarm(Timer::Ask(key));
            fx.emit(Event::Learned { slot: key, value });
        } else if is_first {
            fx.arm(Timer::Ask(key), fx.config().timeout);
        }
    }

    /// Asks all acceptors to repeat their latest acceptance, and does so again after each timeout.
    pub(super) fn query_acceptors(&mut self, key: u64, fx: &mut Fx<'_>) {
        fx.count("learner_asked", 1);
        for acceptor in fx.all(Role::Acceptor) {
            fx.send(acceptor, Message::Query { key });
        }
        fx.arm(Timer::Ask(key), fx.config().timeout);
    }

    pub(super) fn view(&self, view: &mut View) {
        view.map("learned", self.learned.iter());
        view.field("open", self.acceptances.len());
        view.values(self.learned.iter().map(|(key, value)| (format!("k{key}"), value)));
    }
}
