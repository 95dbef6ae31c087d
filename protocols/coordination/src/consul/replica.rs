//! The bundled Raft server, with the election rules of hashicorp/raft.
//!
//! A follower checks at random intervals of one to two timeouts whether its last contact is older
//! than one timeout. Until a check fails, it refuses to vote for anyone but its leader.

use rehearsal_protocols_common::events::consensus;
use rehearsal_protocols_consensus::raft;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::embed::Heard;
use rehearsal_sim::protocol::{Boot, Input, NodeId, Protocol, Standing, Survivor};
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::view::View;

use super::message::RaftMessage;
use super::state::State;
use super::{Fx, Record, Role, Timer};

type Raft = raft::Raft<State>;

#[derive(Debug)]
pub(super) struct Replica {
    raft: Raft,
    last_contact: Option<LocalTime>,
}

fn nest<R>(fx: &mut Fx<'_>, code: impl FnOnce(&mut Effects<'_, Raft>) -> R) -> (R, Heard<Raft>) {
    let role = |role| if role == Role::Server { raft::Role::Server } else { raft::Role::Client };
    fx.nest(&fx.config().raft(), role, code)
}

impl Replica {
    pub(super) fn new(disk: &[Survivor<Record>], fx: &mut Fx<'_>) -> Replica {
        let disk = &Vec::from_iter(disk.iter().map(|record| match record {
            Survivor::Intact(Record::Raft(record)) => Survivor::Intact(record.clone()),
            Survivor::Torn => Survivor::Torn,
            _ => Survivor::Damaged,
        }));
        let (raft, _) = nest(fx, |fx| Raft::boot(Boot { role: raft::Role::Server, disk }, fx));
        // A run starts with a working cluster, so the first election does not wait.
        let is_first = fx.incarnation() == 0 && fx.me() == NodeId(0);
        let wait = if is_first { Span::millis(1).into() } else { fx.config().election_timeout() };
        fx.arm(Timer::ContactCheck, wait);
        Replica { raft, last_contact: None }
    }

    pub(super) fn server(&self) -> &raft::Server<State> {
        let Raft::Server(server) = &self.raft else { unreachable!("booted as a server") };
        server
    }

    pub(super) fn state(&self) -> &State {
        self.server().machine()
    }

    pub(super) fn status(&self) -> Standing {
        self.raft.standing()
    }

    pub(super) fn check_contact(&mut self, fx: &mut Fx<'_>) {
        let timeout = fx.config().election_timeout();
        fx.arm(Timer::ContactCheck, timeout);
        let is_silent = self.last_contact.is_none_or(|last| fx.now().since(last) >= timeout.lo);
        if is_silent && self.status().rank == "follower" {
            self.step(Input::Timer(raft::Timer::Election), fx);
        }
    }

    pub(super) fn timer(&mut self, timer: raft::Timer, fx: &mut Fx<'_>) {
        if timer != raft::Timer::Election || self.status().rank != "follower" {
            self.step(Input::Timer(timer), fx);
        }
    }

    pub(super) fn receive(&mut self, from: NodeId, body: RaftMessage, fx: &mut Fx<'_>) {
        match body {
            RaftMessage::RequestVote { .. }
                if self.status().rank == "leader"
                    || self.server().followed_leader().is_some_and(|leader| leader != from) =>
            {
                return;
            }
            RaftMessage::AppendEntries { term, .. } | RaftMessage::InstallSnapshot { term, .. }
                if term >= self.status().epoch =>
            {
                self.last_contact = Some(fx.now());
            }
            _ => {}
        }
        self.step(Input::Message { from, body }, fx);
    }

    pub(super) fn step(&mut self, input: Input<Raft>, fx: &mut Fx<'_>) {
        let (lease, role) = (fx.config().leader_lease(), self.status().rank);
        let ((), output) = nest(fx, |fx| {
            self.raft.step(input, fx);
            if let Raft::Server(server) = &mut self.raft {
                server.check_lease(lease, fx);
            }
        });
        if output.events.iter().any(|event| matches!(event, consensus::Event::VoteGranted { .. })) {
            self.last_contact = Some(fx.now());
        }
        if role != self.status().rank {
            fx.arm(Timer::ContactCheck, fx.config().election_timeout());
        }
    }

    pub(super) fn view(&self, view: &mut View) {
        self.raft.view(view);
        let state = self.state();
        view.field("healthy instances", format_args!("{:?}", Vec::from_iter(state.healthy())));
        view.field("failed nodes", format_args!("{:?}", state.failed));
        view.field("sessions", state.sessions.len());
        view.field("lock", state.lock.holder.map_or("free".into(), |id| format!("session {id}")));
    }
}
