//! The bundled Raft server, with the election rules of hashicorp/raft.
//!
//! A follower checks at random intervals of one to two timeouts whether its last contact is older
//! than one timeout. Until a check fails, it refuses to vote for anyone but its leader.

use rehearsal_protocols_common::configuration::Members;
use rehearsal_protocols_common::events::consensus;
use rehearsal_protocols_consensus::raft;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::embed::InnerOutput;
use rehearsal_sim::protocol::{
    Boot, Input, NodeId, NodeStatus, Protocol, Reachability, RecoveredRecord,
};
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::view::View;

use super::message::RaftMessage;
use super::state::State;
use super::{Consul, Fx, Record, Role, Timer};

pub(super) type Raft = raft::Raft<State>;

#[derive(Debug)]
pub(super) struct Replica {
    pub(super) raft: Raft,
    pub(super) last_contact: Option<LocalTime>,
    /// The latest configuration in the log.
    pub(super) voters: Members,
}

fn raft_role(role: Role) -> raft::Role {
    if role == Role::Server { raft::Role::Server } else { raft::Role::Client }
}

pub(super) fn missing_quorum(reach: &Reachability<'_, Consul>) -> Option<String> {
    Raft::missing_quorum(&Reachability {
        roles: &Vec::from_iter(reach.roles.iter().copied().map(raft_role)),
        config: &reach.config.raft(),
        up: reach.up,
        standing: reach.standing,
        state: &|node| match (reach.state)(node) {
            Some(Consul::Server(server)) => Some(&server.replica.raft),
            _ => None,
        },
        passes: reach.passes,
    })
}

fn nest<R>(
    fx: &mut Fx<'_>,
    code: impl FnOnce(&mut Effects<'_, Raft>) -> R,
) -> (R, InnerOutput<Raft>) {
    fx.nest(&fx.config().raft(), raft_role, code)
}

impl Replica {
    pub(super) fn new(disk: &[RecoveredRecord<Record>], fx: &mut Fx<'_>) -> Replica {
        let disk = &Vec::from_iter(disk.iter().map(|record| match record {
            RecoveredRecord::Intact(Record::Raft(record)) => {
                RecoveredRecord::Intact(record.clone())
            }
            RecoveredRecord::Torn => RecoveredRecord::Torn,
            _ => RecoveredRecord::Damaged,
        }));
        let (raft, output) = nest(fx, |fx| Raft::boot(Boot { role: raft::Role::Server, disk }, fx));
        // A run starts with a working cluster, so the first election does not wait.
        let is_first = fx.incarnation() == 0 && fx.me() == NodeId(0);
        let wait = if is_first { Span::millis(1).into() } else { fx.config().election_timeout() };
        fx.arm(Timer::ContactCheck, wait);
        let mut replica = Replica { raft, last_contact: None, voters: Members::default() };
        replica.observe(&output, fx);
        replica
    }

    fn observe(&mut self, output: &InnerOutput<Raft>, fx: &Fx<'_>) {
        for event in &output.events {
            match event {
                consensus::Event::VoteGranted { candidate, .. } if *candidate != fx.me() => {
                    self.last_contact = Some(fx.now());
                }
                consensus::Event::Configured { configuration } => {
                    self.voters = configuration.voters.clone();
                }
                _ => {}
            }
        }
    }

    pub(super) fn server(&self) -> &raft::Server<State> {
        let Raft::Server(server) = &self.raft else { unreachable!("booted as a server") };
        server
    }

    pub(super) fn state(&self) -> &State {
        self.server().machine()
    }

    pub(super) fn status(&self) -> NodeStatus {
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
                    || (self.status().rank == "follower"
                        && self
                            .server()
                            .followed_leader()
                            .is_some_and(|leader| leader != from)) =>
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
        self.observe(&output, fx);
        if role != self.status().rank {
            if role == "leader" {
                self.last_contact = Some(fx.now());
            }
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
