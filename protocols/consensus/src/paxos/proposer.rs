//! The proposer: phases 1a and 2a, and retries (Lamport 2001, sections 2.2 and 2.4).
//!
//! ```text
//!   proposer1  Prepare 1 --*-- Accept 1 --x  Reject    (backoff) Prepare 3 --*-- Accept 3 --*--
//!   proposer2          Prepare 2 --*-- Accept 2 --x  Reject      (longer backoff)
//! ```
//!
//! Client calls are queued per key, and one ballot at a time runs for the first call in the queue.
//! A chosen value never changes, so it answers all queued calls. A read that finds no accepted
//! value answers only itself: a value may have been chosen before the later calls arrived.

use std::collections::VecDeque;

use rehearsal_protocols_common::ballot::Ballot;
use rehearsal_protocols_common::events::consensus::Event;
use rehearsal_sim::history::CallId;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::{SortedMap, SortedSet};
use rehearsal_sim::view::View;

use super::{Bug, Fx, Message, Operation, Record, Reply, Role, Timer};

/// The ballot and value that an acceptor reports in its promise, if it has accepted any.
type LastAccepted = Option<(Ballot, u64)>;

/// A proposer's state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Proposer {
    /// The highest round used or seen for each key. Used rounds are persistent.
    rounds: SortedMap<u64, u64>,
    /// The attempt in progress for each key that has unanswered calls.
    attempts: SortedMap<u64, Attempt>,
    /// The values known to be chosen. This is not a cache: it only prevents duplicate `Learned`
    /// events.
    decided: SortedMap<u64, u64>,
}

/// The queued calls for one key, and the ballot that runs for the first of them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Attempt {
    calls: VecDeque<(CallId, Operation)>,
    ballot: Ballot,
    phase: Phase,
    /// How many ballots were preempted, which determines the backoff.
    preemptions: u32,
    /// The number of acceptors in the cluster.
    acceptors: usize,
    /// The number of promises that phase 1 needs.
    prepare_quorum: usize,
    /// The number of acceptances that phase 2 needs.
    accept_quorum: usize,
}

impl Attempt {
    fn new(fx: &Fx<'_>) -> Attempt {
        let acceptors = fx.all(Role::Acceptor).count();
        let quorums = fx.config().quorums(acceptors);
        Attempt {
            calls: VecDeque::new(),
            ballot: Ballot::ZERO,
            phase: Phase::BackingOff,
            preemptions: 0,
            acceptors,
            prepare_quorum: quorums.prepare as usize,
            accept_quorum: quorums.accept as usize,
        }
    }

    fn view(&self, view: &mut View) {
        view.field("ballot", format!("{:?}", self.ballot));
        let ballot = ("ballot", format!("{:?}", self.ballot));
        match &self.phase {
            Phase::Preparing(promises) => {
                view.field("promises", promises.len());
                view.values([ballot]);
                view.tally("promises", promises.len(), self.prepare_quorum, self.acceptors);
            }
            Phase::Accepting(value, accepted) => {
                view.field("asks_for", value);
                view.field("accepted", accepted.len());
                view.values([ballot, ("proposes", format!("value {value}"))]);
                view.tally("accepts", accepted.len(), self.accept_quorum, self.acceptors);
            }
            Phase::BackingOff => {
                view.field("outbid", self.preemptions);
                view.values([("rejected", ballot.1)]);
            }
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Phase {
    /// Phase 1, with the promises received so far.
    Preparing(SortedMap<NodeId, LastAccepted>),
    /// Phase 2, with the proposed value and the acceptors that have accepted it.
    Accepting(u64, SortedSet<NodeId>),
    /// Waiting to retry after a higher ballot preempted this one.
    BackingOff,
}

impl Proposer {
    /// Recovers the last round used for each key.
    pub(super) fn boot(records: &[&Record]) -> Proposer {
        let mut proposer = Proposer::default();
        for record in records {
            if let Record::Tried { key, round } = **record {
                proposer.rounds.insert(key, round);
            }
        }
        proposer
    }

    /// Queues a client call, and starts a ballot if none is running for its key.
    pub(super) fn handle_call(&mut self, id: CallId, operation: Operation, fx: &mut Fx<'_>) {
        if let Operation::Propose { value, .. } = operation {
            fx.emit(Event::Requested { value });
        }
        let key = operation.key();
        let is_first = !self.attempts.contains_key(&key);
        let attempt = self.attempts.entry(key).or_insert_with(|| Attempt::new(fx));
        attempt.calls.push_back((id, operation));
        if is_first {
            self.send_prepare(key, fx);
        }
    }

    /// Phase 1a: sends Prepare with a new ballot.
    ///
    /// The proposer's ID makes the ballot differ from those of other proposers. The round is
    /// persisted before it is sent, so that this proposer cannot reuse it after a crash (section
    /// 2.5).
    fn send_prepare(&mut self, key: u64, fx: &mut Fx<'_>) {
        let Some(attempt) = self.attempts.get_mut(&key) else { return };
        let round = self.rounds.entry(key).or_insert(0);
        *round += 1;
        let record = Record::Tried { key, round: *round };
        mutant!(fx, Bug::ProposerReusesRound, fx.append(record), ());
        attempt.ballot = Ballot { round: *round, node: fx.me() };
        attempt.phase = Phase::Preparing(SortedMap::new());
        fx.count("ballots", 1);
        for acceptor in fx.all(Role::Acceptor) {
            fx.send_synced(acceptor, Message::Prepare { key, ballot: attempt.ballot });
        }
        fx.arm(Timer::Again(key), fx.config().timeout);
    }

    /// Starts a new ballot after a timeout or a backoff.
    pub(super) fn retry(&mut self, key: u64, fx: &mut Fx<'_>) {
        if self.attempts.get(&key).is_some_and(|attempt| attempt.phase != Phase::BackingOff) {
            fx.count("timeouts", 1);
        }
        self.send_prepare(key, fx);
    }

    pub(super) fn handle_message(&mut self, from: NodeId, body: Message, fx: &mut Fx<'_>) {
        match body {
            Message::Promise { key, ballot, accepted } => {
                self.handle_promise(from, key, ballot, accepted, fx);
            }
            Message::Accepted { key, ballot, .. } => self.handle_accepted(from, key, ballot, fx),
            Message::Reject { key, ballot, promised } => {
                self.handle_reject(key, ballot, promised, fx);
            }
            Message::Prepare { .. } | Message::Accept { .. } | Message::Query { .. } => {}
        }
    }

    /// Collects the promises for the current ballot until a quorum has promised.
    fn handle_promise(
        &mut self,
        from: NodeId,
        key: u64,
        ballot: Ballot,
        accepted: LastAccepted,
        fx: &mut Fx<'_>,
    ) {
        let Some(attempt) = self.attempts.get_mut(&key) else { return };
        let is_current =
            mutant!(fx, Bug::ProposerCountsOldPromises, ballot == attempt.ballot, true);
        let Phase::Preparing(promises) = &mut attempt.phase else { return };
        if !is_current {
            return;
        }
        promises.insert(from, accepted);
        if promises.len() < attempt.prepare_quorum {
            return;
        }
        let reported: Vec<(Ballot, u64)> = promises.values().copied().flatten().collect();
        let adopted = highest_ballot_value(&reported, fx);
        self.complete_phase_1(key, adopted, fx);
    }

    /// Decides what to propose for the first queued call. `adopted` is the value that an earlier
    /// ballot may have chosen.
    fn complete_phase_1(&mut self, key: u64, adopted: Option<u64>, fx: &mut Fx<'_>) {
        let first_call = self.attempts.get(&key).and_then(|attempt| attempt.calls.front());
        let Some(&(_, operation)) = first_call else { return };
        match (operation, adopted) {
            // No lower ballot can choose a value, so the proposer is free to use its own.
            (Operation::Propose { value, .. }, None) => self.send_accept(key, value, fx),
            (Operation::Propose { value: own, .. }, Some(adopted)) => {
                fx.count("value_adopted", u64::from(adopted != own));
                let value = mutant!(fx, Bug::ProposerIgnoresValues, adopted, own);
                self.send_accept(key, value, fx);
            }
            (Operation::Read { .. }, None) => {
                fx.count("read_nothing", 1);
                self.finish_first_call(key, Reply::Nothing, fx);
            }
            // An accepted value is not necessarily chosen. A read must run phase 2 before returning
            // it, or a later ballot could still choose another value.
            (Operation::Read { .. }, Some(value)) => mutant!(
                fx,
                Bug::ReadUnfinished,
                self.send_accept(key, value, fx),
                self.finish_first_call(key, Reply::Chosen(value), fx)
            ),
        }
    }

    /// Phase 2a: asks all acceptors to accept `value` in the current ballot.
    fn send_accept(&mut self, key: u64, value: u64, fx: &mut Fx<'_>) {
        let Some(attempt) = self.attempts.get_mut(&key) else { return };
        let (ballot, quorum) = (attempt.ballot, fx.config().quorums(attempt.acceptors).accept);
        attempt.phase = Phase::Accepting(value, SortedSet::new());
        fx.emit(Event::Proposed { slot: key, ballot, value, quorum });
        for acceptor in fx.all(Role::Acceptor) {
            fx.send(acceptor, Message::Accept { key, ballot, value });
        }
        fx.arm(Timer::Again(key), fx.config().timeout);
    }

    /// Counts acceptances. With a quorum, the value is chosen and answers all queued calls.
    fn handle_accepted(&mut self, from: NodeId, key: u64, ballot: Ballot, fx: &mut Fx<'_>) {
        let Some(attempt) = self.attempts.get_mut(&key) else { return };
        let Phase::Accepting(value, accepted) = &mut attempt.phase else { return };
        if ballot != attempt.ballot {
            return;
        }
        accepted.insert(from);
        let needed = attempt.accept_quorum;
        let needed = mutant!(fx, Bug::ProposerHalfQuorum, needed, attempt.acceptors.div_ceil(2));
        if accepted.len() < needed {
            return;
        }
        let value = *value;
        fx.count("decisions", 1);
        for (call, _) in attempt.calls.drain(..) {
            fx.reply(call, Reply::Chosen(value));
        }
        if self.decided.insert(key, value) != Some(value) {
            fx.emit(Event::Learned { slot: key, value });
        }
        self.start_next_call(key, fx);
    }

    /// Answers only the first queued call on `key`, and moves on to the next.
    fn finish_first_call(&mut self, key: u64, reply: Reply, fx: &mut Fx<'_>) {
        let Some(attempt) = self.attempts.get_mut(&key) else { return };
        let Some((call, _)) = attempt.calls.pop_front() else { return };
        fx.reply(call, reply);
        self.start_next_call(key, fx);
    }

    /// Starts a ballot for the next queued call on `key`, or ends the attempt if there is none.
    fn start_next_call(&mut self, key: u64, fx: &mut Fx<'_>) {
        if self.attempts.get(&key).is_some_and(|attempt| attempt.calls.is_empty()) {
            self.attempts.remove(&key);
            fx.disarm(Timer::Again(key));
        } else {
            self.send_prepare(key, fx);
        }
    }

    /// Abandons a preempted ballot. The backoff gives the other proposer time to finish (section
    /// 2.4).
    fn handle_reject(&mut self, key: u64, ballot: Ballot, promised: Ballot, fx: &mut Fx<'_>) {
        let Some(attempt) = self.attempts.get_mut(&key) else { return };
        if ballot != attempt.ballot || attempt.phase == Phase::BackingOff {
            return;
        }
        let round = self.rounds.entry(key).or_insert(0);
        *round = promised.round.max(*round);
        attempt.phase = Phase::BackingOff;
        fx.count("outbid", 1);
        fx.arm(Timer::Again(key), fx.config().backoff_after(attempt.preemptions));
        attempt.preemptions = attempt.preemptions.saturating_add(1);
    }

    pub(super) fn view(&self, view: &mut View) {
        match self.attempts.values().next() {
            Some(attempt) => attempt.view(view),
            None => view.values(self.decided.iter().map(|(key, value)| {
                let name =
                    if *key == 0 { "chosen".to_owned() } else { format!("chosen for k{key}") };
                (name, format!("value {value}"))
            })),
        }
        view.field("waiting", self.attempts.len());
        view.map("decided", self.decided.iter());
        view.replay_field("landmark::decision", self.decided.len());
    }
}

/// Returns the reported value with the highest ballot, which the proposer must adopt (P2c).
///
/// If a value was chosen, an acceptor of this quorum has accepted it, and by induction every higher
/// ballot has proposed the same value. No other reported value can have been chosen.
fn highest_ballot_value(reported: &[(Ballot, u64)], fx: &mut Fx<'_>) -> Option<u64> {
    if reported.iter().any(|(_, value)| *value != reported[0].1) {
        fx.count("values_differed", 1);
    }
    let highest = reported.iter().max_by_key(|(ballot, _)| *ballot);
    mutant!(fx, Bug::ProposerTakesMostFrequent, highest, most_frequent(reported))
        .map(|(_, value)| *value)
}

/// The wrong choice of [`Bug::ProposerTakesMostFrequent`]: the value that was reported most often.
fn most_frequent(reported: &[(Ballot, u64)]) -> Option<&(Ballot, u64)> {
    let count = |value: u64| reported.iter().filter(|(_, other)| *other == value).count();
    reported.iter().max_by_key(|(ballot, value)| (count(*value), std::cmp::Reverse(*ballot)))
}
