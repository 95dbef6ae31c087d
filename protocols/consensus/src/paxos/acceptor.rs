//! The acceptor: phases 1b and 2b (Lamport 2001, section 2.2).
//!
//! An acceptor must remember its promises and acceptances across crashes, so it sends them only
//! once they are durable. A rejection commits it to nothing, and is sent immediately.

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
    /// The promised ballot and the accepted proposal of each key.
    instances: SortedMap<u64, Instance>,
    /// The learners, looked up on first use.
    learners: Option<Vec<NodeId>>,
    /// The most recently used key. It only selects the instance that the replay viewer displays.
    last_key: u64,
}

type Instance = AcceptorState<u64>;

impl Acceptor {
    /// Recovers the promises and acceptances from disk. An acceptance implies a promise for its
    /// ballot.
    pub(super) fn boot(records: &[&Record], fx: &mut Fx<'_>) -> Acceptor {
        let mut acceptor = Acceptor::default();
        for record in records {
            match **record {
                Record::Promised { key, ballot } => {
                    let instance = acceptor.instance(key);
                    instance.promised = instance.promised.max(ballot);
                }
                Record::Accepted { key, ballot, value } => {
                    let instance = acceptor.instance(key);
                    instance.promised = instance.promised.max(ballot);
                    instance.accepted = Some((ballot, value));
                    fx.emit(Event::Kept { slot: key, ballot, value });
                }
                Record::Tried { .. } => {}
            }
        }
        acceptor
    }

    fn instance(&mut self, key: u64) -> &mut Instance {
        self.last_key = key;
        self.instances.entry(key).or_default()
    }

    pub(super) fn handle_message(&mut self, from: NodeId, body: Message, fx: &mut Fx<'_>) {
        match body {
            Message::Prepare { key, ballot } => self.handle_prepare(from, key, ballot, fx),
            Message::Accept { key, ballot, value } => {
                self.handle_accept(from, key, ballot, value, fx);
            }
            Message::Query { key } => {
                if let Some((ballot, value)) = self.instance(key).accepted {
                    fx.send_synced(from, Message::Accepted { key, ballot, value });
                }
            }
            Message::Promise { .. } | Message::Reject { .. } | Message::Accepted { .. } => {}
        }
    }

    /// Phase 1b: "a promise never again to accept a proposal numbered less than n, and the proposal
    /// with the highest number less than n that it has accepted, if any".
    fn handle_prepare(&mut self, from: NodeId, key: u64, ballot: Ballot, fx: &mut Fx<'_>) {
        let instance = self.instance(key);
        let promised = instance.promised;
        if !instance.prepare(ballot, fx.config().refuse_repeated) {
            fx.send(from, Message::Reject { key, ballot, promised });
            return;
        }
        let accepted = instance.accepted;
        if ballot > promised {
            let record = Record::Promised { key, ballot };
            mutant!(fx, Bug::AcceptorForgetsPromise, fx.append(record), ());
        }
        fx.emit_synced(Event::Promised { slot: Some(key), ballot });
        fx.send_synced(from, Message::Promise { key, ballot, accepted });
    }

    /// Phase 2b: "it accepts the proposal unless it has already responded to a prepare request
    /// having a number greater than n".
    fn handle_accept(
        &mut self,
        from: NodeId,
        key: u64,
        ballot: Ballot,
        value: u64,
        fx: &mut Fx<'_>,
    ) {
        let instance = self.instance(key);
        let Instance { promised, accepted, .. } = *instance;
        mutant!(fx, Bug::AcceptorBreaksPromise, (), instance.promised = ballot);
        if !instance.accept(ballot, value) {
            fx.count("old_proposal_refused", 1);
            fx.send(from, Message::Reject { key, ballot, promised });
            return;
        }
        mutant!(fx, Bug::AcceptorDoesNotRaise, (), instance.promised = promised);
        // A duplicate of the accepted proposal needs no second write.
        if accepted != Some((ballot, value)) {
            fx.append(Record::Accepted { key, ballot, value });
            fx.emit_synced(Event::Accepted { slot: key, ballot, value });
        }
        // Notify the learners and the proposer once the acceptance is durable (section 2.3).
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
        let promised = self.instances.iter().map(|(key, instance)| (key, instance.promised));
        view.joined("promised", " ", promised, |out, (key, ballot)| {
            write!(out, "k{key}:{ballot:?}")
        });
        let accepted =
            self.instances.iter().filter_map(|(key, instance)| Some((key, instance.accepted?)));
        view.joined("accepted", " ", accepted, |out, (key, (ballot, value))| {
            write!(out, "k{key}:{value}@{ballot:?}")
        });

        let last = self.instances.get(&self.last_key);
        let promised = last.map_or(Ballot::ZERO, |instance| instance.promised);
        let proposal = last.and_then(|instance| instance.accepted);
        let value = proposal.map_or("none".to_owned(), |(_, value)| format!("value {value}"));
        let key = (self.last_key != 0).then(|| ("key", format!("k{}", self.last_key)));
        view.values(
            key.into_iter().chain([("promised", format!("{promised:?}")), ("accepted", value)]),
        );
        let proposal = proposal.map(|(ballot, value)| format!("{value} @ {ballot:?}"));
        view.replay_field("acceptor::key", format_args!("k{}", self.last_key));
        view.replay_field("acceptor::promised ballot", format_args!("{promised:?}"));
        view.replay_field(
            "acceptor::accepted value @ ballot",
            proposal.as_deref().unwrap_or("none"),
        );
    }
}
