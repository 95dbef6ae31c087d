//! A server, which is looking for a leader, following or leading.

mod clients;
mod election;
mod follower;
mod leader;
mod replica;
mod sessions;
mod sync_limit;

use std::ops::ControlFlow;

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::{Input, NodeId, NodeStatus};
use rehearsal_sim::time::Span;
use rehearsal_sim::view::View;

use self::election::Election;
use self::follower::Follower;
use self::leader::Leader;
use self::replica::Replica;
use super::bugs::Bug;
use super::channel::Frame;
use super::message::Message;
use super::{Fx, Record, Role, Timer, ZooKeeper};

/// Whether a leader or follower keeps its role.
type Next = ControlFlow<()>;
const STAY: Next = ControlFlow::Continue(());
const REELECT: Next = ControlFlow::Break(());

#[derive(Debug)]
enum State {
    Looking,
    Following(Follower),
    Leading(Leader),
    /// The server has left its role and waits for its log to be flushed before it starts an
    /// election. Meanwhile it still reports the previous election's result to peers.
    ShuttingDown,
}

#[derive(Debug)]
pub(crate) struct Server {
    state: State,
    election: Election,
    replica: Replica,
}

impl Server {
    pub(super) fn new(records: &[Record], fx: &mut Fx<'_>) -> Server {
        let replica = Replica::recover(records, fx);
        let election = Election::start(1, replica.vote(fx.me()), fx);
        Server { state: State::Looking, election, replica }
    }

    pub(super) fn step(&mut self, input: Input<ZooKeeper>, fx: &mut Fx<'_>) {
        if let State::Leading(leader) = &mut self.state {
            leader.expire_sessions(&mut self.replica, fx);
        }
        let next = match input {
            Input::Message { from, body } if fx.role_of(from) == Role::Server => {
                self.on_peer(from, body, fx)
            }
            Input::Message { from, body } => {
                self.on_client(from, body, fx);
                STAY
            }
            Input::Timer(timer) => self.on_timer(timer, fx),
            _ => STAY,
        };
        if next == REELECT {
            let replica = &mut self.replica;
            replica.disconnect(fx);
            mutant!(fx, Bug::UncommittedStateKept, (), replica.commit(replica.last(), fx));
            self.state = State::ShuttingDown;
            fx.arm_synced(Timer::LogFlushed, Span::ZERO);
        } else if self.is_serving() {
            self.election.established(self.replica.current_epoch);
        } else if let (State::Looking, Some(winner)) = (&self.state, self.election.winner()) {
            self.state = if winner == fx.me() {
                State::Leading(Leader::new(&mut self.replica, fx))
            } else {
                State::Following(Follower::new(winner, &mut self.replica, fx))
            };
        }
    }

    fn on_timer(&mut self, timer: Timer, fx: &mut Fx<'_>) -> Next {
        match &mut self.state {
            State::Following(follower) => follower.on_timer(timer, &mut self.replica, fx),
            State::Leading(leader) => leader.on_timer(timer, &mut self.replica, fx),
            State::Looking => {
                self.election.on_timer(timer, fx);
                STAY
            }
            State::ShuttingDown => {
                if timer == Timer::LogFlushed {
                    let vote = self.replica.vote(fx.me());
                    self.election = Election::start(self.election.round() + 1, vote, fx);
                    self.state = State::Looking;
                }
                STAY
            }
        }
    }

    pub(super) fn connected(&self, peer: NodeId, fx: &mut Fx<'_>) {
        if fx.role_of(peer) == Role::Server {
            self.election.connected(peer, fx);
        }
    }

    pub(super) fn is_serving(&self) -> bool {
        self.replica.clients.is_serving
    }

    fn on_peer(&mut self, from: NodeId, frame: Frame, fx: &mut Fx<'_>) -> Next {
        let replica = &mut self.replica;
        let inbound = &mut replica.followers[from.index()];
        inbound.accept(&frame);
        match (&mut self.state, &frame.message) {
            (_, Message::Notification(theirs)) => self.election.receive(from, *theirs, fx),
            (State::Leading(leader), &Message::Logged { epoch, zxid })
                if epoch == replica.accepted_epoch =>
            {
                leader.on_ack(from, zxid, replica, fx);
            }
            (State::Leading(leader), _) if inbound.owns(from, &frame) => {
                return leader.receive(from, inbound.receive(frame, fx), replica, fx);
            }
            (State::Following(follower), _) if replica.leader.owns(from, &frame) => {
                return follower.receive(replica.leader.receive(frame, fx), replica, fx);
            }
            (State::Leading(_), _) => {}
            _ => inbound.close(fx),
        }
        STAY
    }

    fn on_client(&mut self, from: NodeId, frame: Frame, fx: &mut Fx<'_>) {
        let replica = &mut self.replica;
        let Some((origin, request)) = replica.clients.receive(from, frame, &mut replica.tree, fx)
        else {
            return;
        };
        match &mut self.state {
            State::Following(follower) => follower.submit(origin, request, replica, fx),
            State::Leading(leader) => leader.submit(fx.me(), origin, request, replica, fx),
            State::Looking | State::ShuttingDown => {}
        }
    }

    pub(super) fn status(&self) -> NodeStatus {
        let rank = match self.state {
            State::Looking | State::ShuttingDown => "looking",
            _ if !self.is_serving() => "syncing",
            State::Following(_) => "follower",
            State::Leading(_) => "leader",
        };
        NodeStatus { rank, epoch: self.replica.current_epoch.into() }
    }

    pub(super) fn view(&self, view: &mut View) {
        let replica = &self.replica;
        view.field("accepted epoch", replica.accepted_epoch);
        view.field("logged", format_args!("{:?}", replica.last()));
        view.field("applied", format_args!("{:?}", replica.tree.zxid));
        view.field("sessions", replica.tree.sessions.len());
        view.field("ephemerals", format_args!("{:?}", replica.tree.children));
        replica.tree.view(view);
    }
}
