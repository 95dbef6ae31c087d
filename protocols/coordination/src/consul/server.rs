//! A server's RPC endpoints: forwarding, the read modes and the lock-delay.

use rehearsal_protocols_common::machine::Machine;
use rehearsal_protocols_common::session::Session;
use rehearsal_protocols_common::swim::Swim;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::{Input, NodeId, Survivor};
use rehearsal_sim::time::LocalTime;

use super::bugs::Bug;
use super::config::Consistency;
use super::leader::Leader;
use super::message::RaftMessage;
use super::replica::Replica;
use super::state::{Request, Response};
use super::{Consul, Event, Fx, Message, Record, Timer, serf};

/// A request with the identifiers by which Raft discards duplicates.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rpc {
    pub(super) sender: Session,
    pub(super) serial: u64,
    pub(super) request: Request,
}

impl Rpc {
    pub(super) fn message(self) -> RaftMessage {
        RaftMessage::Request { session: self.sender, serial: self.serial, operation: self.request }
    }

    fn respond(self, reply: Response, fx: &mut Fx<'_>) {
        let response = RaftMessage::Response { session: self.sender, serial: self.serial, reply };
        fx.send(self.sender.client, Message::Raft(response));
    }
}

#[derive(Debug)]
pub(crate) struct Server {
    pub(super) replica: Replica,
    swim: Swim,
    leader: Option<Leader>,
    /// The revocations that this server has applied. Their delay is local, because it needs a clock.
    revocations: u32,
    lock_delay_ends: LocalTime,
}

impl Server {
    pub(super) fn new(disk: &[Survivor<Record>], fx: &mut Fx<'_>) -> Server {
        let (replica, swim) = (Replica::new(disk, fx), serf::start(fx));
        Server { replica, swim, leader: None, revocations: 0, lock_delay_ends: fx.now() }
    }

    pub(super) fn step(&mut self, input: Input<Consul>, fx: &mut Fx<'_>) {
        match input {
            Input::Message { from, body: Message::Raft(body) } => match (body, &mut self.leader) {
                (RaftMessage::Request { session, serial, operation }, _) => {
                    self.serve(from, Rpc { sender: session, serial, request: operation }, fx);
                }
                (RaftMessage::Response { session, .. }, Some(leader)) => leader.committed(session),
                (body, _) => self.replica.receive(from, body, fx),
            },
            Input::Timer(Timer::Raft(timer)) => self.replica.timer(timer, fx),
            Input::Timer(Timer::ContactCheck) => self.replica.check_contact(fx),
            Input::WriteFailed { lost } => self.replica.step(Input::WriteFailed { lost }, fx),
            other => serf::step(&mut self.swim, other, fx),
        }
        if self.revocations != self.replica.state().lock.revocations {
            self.revocations = self.replica.state().lock.revocations;
            fx.note(Event::LockRevoked(fx.now()));
            if mutant!(fx, Bug::LockDelayOnLeaderOnly, true, self.leader.is_some()) {
                self.lock_delay_ends = fx.now() + fx.config().lock_delay;
            }
        }
        if self.replica.server().is_established_leader() {
            let leader = self.leader.get_or_insert_with(|| Leader::new(&self.replica, fx));
            leader.reconcile(&mut self.replica, &self.swim, fx);
        }
        self.leader.take_if(|_| !self.replica.server().is_established_leader());
    }

    /// Without a leader, a request is dropped and the agent retries it.
    fn serve(&mut self, from: NodeId, mut rpc: Rpc, fx: &mut Fx<'_>) {
        let state = self.replica.state();
        let is_local = match fx.config().consistency {
            _ if matches!(rpc.request, Request::WatchLock(_)) => false,
            Consistency::Stale => true,
            Consistency::Default => self.leader.is_some(),
            Consistency::Consistent => {
                mutant!(fx, Bug::LeadershipNotVerified, false, self.leader.is_some())
            }
        };
        if is_local && let Some(response) = state.read(&rpc.request) {
            return rpc.respond(response, fx);
        }
        let Some(leader) = &mut self.leader else {
            if from == rpc.sender.client
                && let Some(leader) = self.replica.server().followed_leader()
            {
                fx.send(leader, Message::Raft(rpc.message()));
            }
            return;
        };
        match rpc.request {
            Request::RenewSession(id) => return rpc.respond(leader.renew(id, fx), fx),
            Request::WatchLock(index) => return leader.watch(rpc, index, fx),
            Request::Acquire { .. } if fx.now() < self.lock_delay_ends => {
                fx.count("lock_delay_rejections", 1);
                return rpc.respond(Response::Lock(state.lock), fx);
            }
            Request::Acquire { ref mut revocations, .. } => {
                *revocations = self.revocations;
                fx.note(Event::AcquireProposed(fx.now()));
            }
            _ => {}
        }
        self.replica.receive(from, rpc.message(), fx);
    }
}
