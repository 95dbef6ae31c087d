//! The Go client with its default options (`client/v3/retry.go`, and gRPC's `round_robin`).
//!
//! It uses each connected endpoint in turn, and waits while there is none. It does not know the
//! leader, and has no health check, so a frozen or partitioned member keeps getting its share. It
//! retries reads, but never a write that a member may have proposed.

use rehearsal_protocols_common::kv::{Operation, Reply};
use rehearsal_protocols_common::session::{Request, Session};
use rehearsal_sim::embed::Embeds as _;
use rehearsal_sim::history::CallId;
use rehearsal_sim::protocol::{Input, NodeId};
use rehearsal_sim::service::Outcome;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{Span, SpanRange};
use rehearsal_sim::view::View;

use super::message::Error;
use super::{Etcd, Fx, Message, RaftMessage, Timer, initial_voters, settings};
use crate::raft::operator::Operator;
use crate::raft::settings::Endpoints;
use crate::raft::{self, Role};

/// gRPC's `MinConnectTimeout`.
const CONNECT_TIMEOUT: Span = Span::secs(20);
/// `defaultUnaryMaxRetries`.
const MAX_ATTEMPTS: usize = 100;
/// The pause after a call has failed on a majority of the endpoints (`roundRobinQuorumBackoff`).
const RETRY_BACKOFF: SpanRange = SpanRange { lo: Span::micros(22_500), hi: Span::micros(27_500) };

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Connection {
    Connecting { failures: u32 },
    Backoff { failures: u32 },
    Ready,
}

#[derive(Debug)]
struct Call {
    id: CallId,
    operation: Operation,
    serial: u64,
    attempts: usize,
    /// The member that has the request.
    target: Option<NodeId>,
}

#[derive(Debug)]
pub(super) struct Client {
    endpoints: SortedMap<NodeId, Connection>,
    /// The position of the round robin.
    turn: usize,
    /// The pending calls, by session.
    calls: SortedMap<u32, Call>,
    idle_sessions: Vec<u32>,
    last_serial: u64,
    operator: Option<Operator>,
}

/// gRPC's connection backoff: 1s, and then 1.6 times as long with 20% jitter, up to 120s.
fn connect_backoff(earlier_failures: u32) -> SpanRange {
    let millis = (0..earlier_failures.min(11)).fold(1000, |millis, _| millis * 8 / 5).min(120_000);
    let jitter = if earlier_failures == 0 { 0 } else { millis / 5 };
    SpanRange { lo: Span::millis(millis - jitter), hi: Span::millis(millis + jitter) }
}

impl Client {
    pub(super) fn boot(fx: &mut Fx<'_>) -> Client {
        let mut client = Client {
            endpoints: SortedMap::new(),
            turn: 0,
            calls: SortedMap::new(),
            idle_sessions: Vec::new(),
            last_serial: 0,
            operator: fx.embed(|fx| Operator::boot(NodeId(0), fx)).0,
        };
        let (settings, voters) = (settings(fx), initial_voters(fx));
        let number = fx.all(Role::Client).take_while(|id| *id != fx.me()).count();
        let is_endpoint = |id: &NodeId| match settings.endpoints {
            Some(Endpoints::Pinned) => voters.iter().nth(number % voters.len()) == Some(*id),
            Some(Endpoints::RoundRobin) | None => !settings.never_votes(*id),
        };
        fx.all(Role::Server).filter(is_endpoint).for_each(|member| client.connect(member, 0, fx));
        client
    }

    pub(super) fn step(&mut self, input: Input<Etcd>, fx: &mut Fx<'_>) {
        match input {
            Input::Call { id, operation } => self.on_call(id, operation, fx),
            Input::Timer(Timer::Deadline(slot)) => self.on_deadline(slot, fx),
            Input::Timer(Timer::Raft(raft::Timer::Retry(slot))) => self.send(slot, fx),
            Input::Timer(Timer::Connect(member)) => match self.endpoints.get(&member) {
                Some(Connection::Backoff { failures }) => self.connect(member, *failures, fx),
                _ => {
                    fx.close(member);
                    self.on_disconnect(member, fx);
                }
            },
            Input::Message { from, body: Message::Hello } => self.on_connected(from, fx),
            Input::Message { from, body: Message::GoAway } => {
                fx.send(from, Message::GoAway);
                self.reconnect(from, fx);
            }
            Input::Message {
                from,
                body: Message::Raft(RaftMessage::Response { session, serial, reply }),
            } if self.awaits(from, session, serial, fx) => {
                self.finish(session.slot, Outcome::Ok(reply), fx);
            }
            Input::Message { from, body: Message::Error { session, serial, error } }
                if self.awaits(from, session, serial, fx) =>
            {
                match error {
                    Error::ProposalDropped => self.finish(session.slot, Outcome::Failed, fx),
                    Error::NeverProposed => self.retry(session.slot, fx),
                    Error::TimedOut | Error::LeaderChanged => self.on_unavailable(session.slot, fx),
                }
            }
            other => {
                if let (Some(operator), Ok(input)) = (&mut self.operator, Etcd::inner(other)) {
                    fx.embed(|fx| operator.step(&input, fx));
                }
            }
        }
    }

    fn connect(&mut self, member: NodeId, failures: u32, fx: &mut Fx<'_>) {
        self.endpoints.insert(member, Connection::Connecting { failures });
        fx.send(member, Message::Hello);
        fx.arm(Timer::Connect(member), CONNECT_TIMEOUT);
    }

    /// Replaces a working connection at once, and backs off after a failed attempt.
    fn reconnect(&mut self, member: NodeId, fx: &mut Fx<'_>) {
        match self.endpoints.get(&member).copied() {
            Some(Connection::Ready) => self.connect(member, 0, fx),
            Some(Connection::Connecting { failures }) => {
                self.endpoints.insert(member, Connection::Backoff { failures: failures + 1 });
                fx.arm(Timer::Connect(member), connect_backoff(failures));
            }
            Some(Connection::Backoff { .. }) | None => {}
        }
    }

    fn on_connected(&mut self, member: NodeId, fx: &mut Fx<'_>) {
        self.endpoints.insert(member, Connection::Ready);
        fx.disarm(Timer::Connect(member));
        self.turn = usize::try_from(fx.pick(self.endpoints.len() as u64)).unwrap_or(0);
        self.calls_at(None).into_iter().for_each(|slot| self.send(slot, fx));
    }

    pub(super) fn on_disconnect(&mut self, member: NodeId, fx: &mut Fx<'_>) {
        self.reconnect(member, fx);
        self.calls_at(Some(member)).into_iter().for_each(|slot| self.on_unavailable(slot, fx));
    }

    fn calls_at(&self, target: Option<NodeId>) -> Vec<u32> {
        self.calls.iter().filter(|(_, call)| call.target == target).map(|(slot, _)| *slot).collect()
    }

    fn on_call(&mut self, id: CallId, operation: Operation, fx: &mut Fx<'_>) {
        let new = u32::try_from(self.calls.len()).expect("fewer than 2^32 operations in flight");
        let slot = self.idle_sessions.pop().unwrap_or(new);
        self.last_serial += 1;
        self.calls.insert(
            slot,
            Call { id, operation, serial: self.last_serial, attempts: 0, target: None },
        );
        if let Some(deadline) = settings(fx).deadline {
            fx.arm(Timer::Deadline(slot), deadline);
        }
        self.send(slot, fx);
    }

    fn ready(&self) -> impl Iterator<Item = NodeId> {
        self.endpoints.iter().filter(|(_, state)| **state == Connection::Ready).map(|(id, _)| *id)
    }

    /// Sends a call to the next connected endpoint, if there is one and no member has the call.
    fn send(&mut self, slot: u32, fx: &mut Fx<'_>) {
        let next = self.ready().nth(self.turn % self.ready().count().max(1));
        let (Some(member), Some(call @ Call { target: None, .. })) =
            (next, self.calls.get_mut(&slot))
        else {
            return;
        };
        self.turn += 1;
        (call.target, call.attempts) = (next, call.attempts + 1);
        let session = Session { client: fx.me(), incarnation: fx.incarnation(), slot };
        let Call { serial, operation, .. } = *call;
        fx.send(member, Message::Raft(RaftMessage::Request { session, serial, operation }));
    }

    fn awaits(&self, member: NodeId, session: Session, serial: u64, fx: &Fx<'_>) -> bool {
        let call =
            self.calls.get(&session.slot).filter(|_| session.incarnation == fx.incarnation());
        call.is_some_and(|call| (call.target, call.serial) == (Some(member), serial))
    }

    fn on_unavailable(&mut self, slot: u32, fx: &mut Fx<'_>) {
        match self.calls.get(&slot) {
            Some(Call { operation: Operation::Get { .. }, .. }) => self.retry(slot, fx),
            _ => self.finish(slot, Outcome::Unknown, fx),
        }
    }

    fn retry(&mut self, slot: u32, fx: &mut Fx<'_>) {
        let Some(call) = self.calls.get_mut(&slot) else { return };
        if call.attempts == MAX_ATTEMPTS {
            return self.finish(slot, Outcome::Unknown, fx);
        }
        call.target = None;
        fx.count("retries", 1);
        if call.attempts.is_multiple_of(self.endpoints.len() / 2 + 1) {
            fx.arm(Timer::Raft(raft::Timer::Retry(slot)), RETRY_BACKOFF);
        } else {
            self.send(slot, fx);
        }
    }

    fn on_deadline(&mut self, slot: u32, fx: &mut Fx<'_>) {
        let Some(&Call { operation, serial, attempts, target, .. }) = self.calls.get(&slot) else {
            return;
        };
        if let Some(member) = target {
            let session = Session { client: fx.me(), incarnation: fx.incarnation(), slot };
            fx.send(member, Message::Cancel(Request { session, serial, operation }));
        }
        self.finish(slot, if attempts > 0 { Outcome::Unknown } else { Outcome::Failed }, fx);
    }

    fn finish(&mut self, slot: u32, outcome: Outcome<Reply>, fx: &mut Fx<'_>) {
        let Some(call) = self.calls.remove(&slot) else { return };
        self.idle_sessions.push(slot);
        fx.disarm(Timer::Deadline(slot));
        fx.reply(call.id, outcome);
    }

    pub(super) fn endpoints(&self) -> impl Iterator<Item = NodeId> {
        self.endpoints.keys().copied()
    }

    pub(super) fn view(&self, view: &mut View) {
        view.field("connected", self.ready().count());
        view.field("in_flight", self.calls.len());
        self.operator.iter().for_each(|operator| operator.view(view));
    }
}
