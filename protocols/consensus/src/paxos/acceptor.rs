//! An acceptor: it promises and accepts, and forgets neither (Lamport 2001, section 2.2).
//!
//! What it promises and accepts waits until it is on disk: a promise that a crash takes back is none. A
//! refusal promises nothing, and leaves at once.

use rehearsal_protocols_common::acceptor::AcceptorState;
use rehearsal_protocols_common::ballot::Ballot;
use rehearsal_protocols_common::events::consensus::Event;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::view::View;

use super::{Bug, Fx, Message, Record, Role};

/// An acceptor's state. Its promises and accepted values are persistent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Acceptor {
    decisions: SortedMap<u64, Decision>,
    /// The learners, looked up on first use.
    learners: Option<Vec<NodeId>>,
    /// The most recently used key, which the replay shows.
    last_key: u64,
}

type Decision = AcceptorState<u64>;

impl Acceptor {
    pub(super) fn boot(records: &[&Record], fx: &mut Fx<'_>) -> Acceptor {
        let mut acceptor = Acceptor::default();
        for record in records {
            match **record {
                Record::Promised { key, ballot } => {
                    let decision = acceptor.decision(key);
                    decision.promised = decision.promised.max(ballot);
                }
                Record::Accepted { key, ballot, value } => {
                    let decision = acceptor.decision(key);
                    decision.promised = decision.promised.max(ballot);
                    decision.accepted = Some((ballot, value));
                    fx.note(Event::Kept { slot: key, ballot, value });
                }
                Record::Tried { .. } => {}
            }
        }
        acceptor
    }

    fn decision(&mut self, key: u64) -> &mut Decision {
        self.last_key = key;
        self.decisions.entry(key).or_default()
    }

    pub(super) fn on_message(&mut self, from: NodeId, body: Message, fx: &mut Fx<'_>) {
        match body {
            Message::Prepare { key, ballot } => self.on_prepare(from, key, ballot, fx),
            Message::Accept { key, ballot, value } => self.on_accept(from, key, ballot, value, fx),
            Message::Query { key } => {
                if let Some((ballot, value)) = self.decision(key).accepted {
                    fx.send_synced(from, Message::Accepted { key, ballot, value });
                }
            }
            Message::Promise { .. } | Message::Reject { .. } | Message::Accepted { .. } => {}
        }
    }

    /// Phase 1b: "a promise never again to accept a proposal numbered less than n, and the proposal
    /// with the highest number less than n that it has accepted, if any".
    fn on_prepare(&mut self, from: NodeId, key: u64, ballot: Ballot, fx: &mut Fx<'_>) {
        let decision = self.decision(key);
        let promised = decision.promised;
        if !decision.prepare(ballot, fx.config().refuse_repeated) {
            fx.send(from, Message::Reject { key, ballot, promised });
            return;
        }
        let accepted = decision.accepted;
        if ballot > promised {
            let record = Record::Promised { key, ballot };
            mutant!(fx, Bug::AcceptorForgetsPromise, fx.append(record), ());
        }
        fx.note_synced(Event::Promised { slot: Some(key), ballot });
        fx.send_synced(from, Message::Promise { key, ballot, accepted });
    }

    /// Phase 2b: "it accepts the proposal unless it has already responded to a prepare request having a
    /// number greater than n".
    fn on_accept(&mut self, from: NodeId, key: u64, ballot: Ballot, value: u64, fx: &mut Fx<'_>) {
        let decision = self.decision(key);
        let Decision { promised, accepted, .. } = *decision;
        mutant!(fx, Bug::AcceptorBreaksPromise, (), decision.promised = ballot);
        if !decision.accept(ballot, value) {
            fx.count("old_proposal_refused", 1);
            fx.send(from, Message::Reject { key, ballot, promised });
            return;
        }
        mutant!(fx, Bug::AcceptorDoesNotRaise, (), decision.promised = promised);
        if accepted != Some((ballot, value)) {
            fx.append(Record::Accepted { key, ballot, value });
            fx.note_synced(Event::Accepted { slot: key, ballot, value });
        }
        let learners = self.learners.get_or_insert_with(|| fx.all(Role::Learner).collect());
        let learners = learners.iter().copied();
        for to in learners.chain([from]) {
            let accepted = Message::Accepted { key, ballot, value };
            mutant!(
                fx,
                Bug::AcceptorAnswersEarly,
                fx.send_synced(to, accepted),
                fx.send(to, accepted)
            );
        }
    }

    pub(super) fn view(&self, view: &mut View) {
        let list = |texts: Vec<String>| texts.join(" ");
        let of = |(key, decision): (&u64, &Decision)| format!("k{key}:{:?}", decision.promised);
        view.field("promised", list(self.decisions.iter().map(of).collect()));
        let accepted = |(key, decision): (&u64, &Decision)| {
            decision.accepted.map(|(ballot, value)| format!("k{key}:{value}@{ballot:?}"))
        };
        view.field("accepted", list(self.decisions.iter().filter_map(accepted).collect()));

        let last = self.decisions.get(&self.last_key);
        let promised = last.map_or(Ballot::ZERO, |decision| decision.promised);
        let proposal = last.and_then(|decision| decision.accepted);
        let proposal = proposal.map(|(ballot, value)| format!("{value} @ {ballot:?}"));
        view.replay_field("acceptor::key", format_args!("k{}", self.last_key));
        view.replay_field("acceptor::promised ballot", format_args!("{promised:?}"));
        view.replay_field(
            "acceptor::accepted value @ ballot",
            proposal.as_deref().unwrap_or("none"),
        );
    }
}
