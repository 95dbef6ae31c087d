//! A member's state and event loop (`etcdserver/raft.go` and `server.go`).

use rehearsal_protocols_common::configuration::Members;
use rehearsal_protocols_common::disk::DAMAGED;
use rehearsal_protocols_common::events::consensus::Event;
use rehearsal_protocols_common::kv::KeyValue;
use rehearsal_protocols_common::session::Request;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::protocol::{Input, NodeId, NodeStatus, RecoveredRecord};
use rehearsal_sim::sorted::SortedSet;
use rehearsal_sim::time::{LocalTime, Span};

use super::links::{Links, READ_TIMEOUT};
use super::membership::Membership;
use super::reads::Reads;
use super::shutdown::Shutdown;
use super::writes::Writes;
use super::{
    Etcd, Fx, LEARNER, Message, Raft, RaftMessage, Timer, initial_voters, is_initial_member,
};
use crate::raft::ticker::election_ticks;
use crate::raft::{self, OUTSIDER, Record, Server};

#[derive(Debug)]
pub(super) struct Member {
    pub(super) me: NodeId,
    pub(super) server: Server<KeyValue>,
    /// Whether the member has joined a working cluster since it started, and was not removed.
    pub(super) is_serving: bool,
    /// The clients that have connected, or wait for the member to serve.
    pub(super) clients: SortedSet<NodeId>,
    pub(super) links: Links,
    pub(super) membership: Membership,
    pub(super) writes: Writes,
    pub(super) reads: Reads,
    pub(super) shutdown: Option<Shutdown>,
    /// While a leader syncs its log: Raft's inputs since the sync began. One loop both syncs and
    /// sends, so a slow disk delays heartbeats too.
    blocked: Option<Vec<Input<Raft>>>,
    /// Whether this step has appended an entry.
    has_appended: bool,
    /// The time of the start, until the first election timeout has been shortened.
    started: Option<LocalTime>,
}

impl Member {
    pub(super) fn boot(disk: &[RecoveredRecord<Record<KeyValue>>], fx: &mut Fx<'_>) -> Member {
        let me = fx.me();
        let voters =
            if is_initial_member(me, fx) { initial_voters(fx) } else { Members::default() };
        let (server, _) = fx.embed(|fx| Server::new(fx).for_etcd(voters).boot(disk, fx));
        let mut member = Member {
            me,
            server,
            is_serving: false,
            clients: SortedSet::new(),
            links: Links::default(),
            membership: Membership::default(),
            writes: Writes::default(),
            reads: Reads::new(fx),
            shutdown: None,
            blocked: None,
            has_appended: false,
            started: Some(fx.now()),
        };
        member.advance(fx);
        member
    }

    pub(super) fn step(&mut self, input: Input<Etcd>, fx: &mut Fx<'_>) {
        match input {
            Input::Message { from, body } => {
                self.links.on_message(from, fx);
                let is_from_peer = matches!(
                    body,
                    Message::LinkHeartbeat | Message::Raft(RaftMessage::AppendReply { .. })
                );
                self.on_message(from, body, fx);
                if is_from_peer {
                    self.reject_if_removed(from, fx);
                }
            }
            Input::Timer(Timer::Raft(raft::Timer::Election)) if self.is_removed() => {}
            Input::Timer(Timer::Raft(timer)) => self.step_raft(Input::Timer(timer), fx),
            Input::Timer(Timer::Synced) => self.unblock(fx),
            Input::Timer(Timer::WriteTimeout) => self.writes.expire(fx),
            Input::Timer(Timer::ReadIndexRetry) => self.retry_read_index(fx),
            Input::Timer(Timer::Link(peer)) => self.links.on_timer(peer, fx),
            Input::Timer(Timer::Shutdown) => self.end_shutdown_phase(fx),
            Input::WriteFailed { lost } => {
                self.blocked = None;
                return self.step_raft(Input::WriteFailed { lost }, fx);
            }
            Input::Timer(Timer::Connect(_) | Timer::Deadline(_))
            | Input::Call { .. }
            | Input::Refused { .. } => return,
        }
        self.advance(fx);
    }

    fn on_message(&mut self, from: NodeId, body: Message, fx: &mut Fx<'_>) {
        match body {
            Message::Hello if !self.is_member() || self.shutdown.is_some() => {
                fx.send(from, Message::GoAway);
            }
            Message::Hello => {
                self.clients.insert(from);
                if self.is_serving {
                    fx.send(from, Message::Hello);
                }
            }
            Message::GoAway => _ = self.clients.remove(&from),
            Message::Raft(RaftMessage::Request { session, serial, operation }) => {
                let request = Request { session, serial, operation };
                if !self.try_read(&request, fx) {
                    self.writes.accept(request, fx);
                }
            }
            Message::Proposal(request) if self.is_member() => self.writes.relay(request),
            Message::Cancel(request) => {
                self.writes.cancel_one(&request);
                self.reads.cancel_one(&request);
            }
            Message::ReadIndex { member, id } => self.on_read_index(member, id, fx),
            Message::ReadIndexReply { id, index } => self.reads.on_index(id, index, fx),
            Message::CommitTo { index } if index > self.server.last_index() => {
                fx.count("members_exited", 1);
                fx.exit("the leader's commit index is out of range: the log was lost");
            }
            Message::Removed { index } => self.on_removed(index),
            Message::Raft(body) => self.step_raft(Input::Message { from, body }, fx),
            Message::LinkHeartbeat
            | Message::Proposal(_)
            | Message::CommitTo { .. }
            | Message::Error { .. } => {}
        }
    }

    /// Cancels a client's requests, or dials a peer again.
    pub(super) fn on_disconnect(&mut self, peer: NodeId, fx: &mut Fx<'_>) {
        self.links.on_disconnect(peer, fx);
        self.forget_client(peer);
        self.advance(fx);
    }

    fn forget_client(&mut self, client: NodeId) {
        self.clients.remove(&client);
        self.writes.cancel(client);
        self.reads.cancel(client);
    }

    pub(super) fn step_raft(&mut self, input: Input<Raft>, fx: &mut Fx<'_>) {
        if let Some(waiting) = &mut self.blocked {
            return waiting.push(input);
        }
        if let Input::Message { from, body } = &input {
            match body {
                RaftMessage::ChangeMembers { step, members } if self.is_leader() => {
                    return self.membership.request(*from, *step, members.clone());
                }
                RaftMessage::AppendReply { success: false, last_index, .. } => {
                    let index = self.server.match_index(*from).min(self.server.commit_index());
                    if index > *last_index {
                        fx.send(*from, Message::CommitTo { index });
                    }
                }
                _ => {}
            }
        }
        self.with_server(fx, |server, fx| server.step_as_etcd(input, fx));
    }

    fn unblock(&mut self, fx: &mut Fx<'_>) {
        for input in self.blocked.take().into_iter().flatten() {
            self.step_raft(input, fx);
        }
    }

    /// Calls the Raft server, and answers the writes that it applies.
    pub(super) fn with_server<R>(
        &mut self,
        fx: &mut Fx<'_>,
        code: impl FnOnce(&mut Server<KeyValue>, &mut Effects<'_, Raft>) -> R,
    ) -> R {
        let (result, output) = fx.embed(|fx| code(&mut self.server, fx));
        for event in output.events {
            match event {
                Event::Appended { .. } => self.has_appended = true,
                Event::Applied { command, .. } => {
                    self.writes.answer(command, self.server.replica(), fx);
                }
                _ => {}
            }
        }
        result
    }

    /// Does whatever the last input has made possible.
    pub(super) fn advance(&mut self, fx: &mut Fx<'_>) {
        self.refresh_members(fx);
        self.server.abort_snapshots(|peer| self.links.active().any(|(active, _)| active == peer));
        self.shorten_first_timeout(fx);
        let has_leader = self.server.leader().is_some();
        let is_current =
            has_leader && self.with_server(fx, |server, fx| server.has_committed_in_term(fx));
        self.update_serving(is_current || (has_leader && !fx.config().noop_at_term_start), fx);
        self.advance_reads(fx);
        if self.blocked.is_none() {
            self.submit_proposals(fx);
            self.answer_read_indexes(is_current, fx);
            self.advance_change(is_current, fx);
        }
        if std::mem::take(&mut self.has_appended) && self.is_leader() {
            self.blocked = Some(Vec::new());
            fx.arm_synced(Timer::Synced, Span::ZERO);
        }
        self.advance_shutdown(fx);
    }

    /// `adjustTicks`: skips most of the first timeout, if the member is alone or has two peers.
    fn shorten_first_timeout(&mut self, fx: &mut Fx<'_>) {
        let is_alone = self.server.voting_members().len() == 1;
        let Some(started) = self.started.take_if(|_| is_alone || self.links.active().count() > 1)
        else {
            return;
        };
        let elapsed = fx.now().since(started);
        if elapsed < READ_TIMEOUT {
            let skipped =
                election_ticks(fx.config()).start.saturating_sub(if is_alone { 1 } else { 2 });
            let ticks = skipped + elapsed.0 / fx.config().heartbeat.0;
            self.with_server(fx, |server, fx| server.advance_ticks(ticks, fx));
        }
    }

    /// Accepts clients once the member has caught up (`ReadyNotify`), and drops them on its removal.
    fn update_serving(&mut self, has_caught_up: bool, fx: &mut Fx<'_>) {
        if !self.is_member() {
            if std::mem::take(&mut self.is_serving) {
                fx.count("members_exited", 1);
            }
            while let Some(client) = self.clients.pop_first() {
                self.forget_client(client);
                fx.close(client);
            }
        } else if has_caught_up && !self.is_serving {
            self.is_serving = true;
            self.clients.iter().for_each(|client| fx.send(*client, Message::Hello));
        }
    }

    pub(super) fn is_leader(&self) -> bool {
        self.server.leader() == Some(self.me)
    }

    pub(super) fn is_member(&self) -> bool {
        ![OUTSIDER, DAMAGED].contains(&self.status().rank)
    }

    pub(super) fn status(&self) -> NodeStatus {
        let status = self.server.status();
        let rank = match status.rank {
            _ if self.is_removed() => OUTSIDER,
            OUTSIDER if self.membership.learners.contains(self.me) => LEARNER,
            rank => rank,
        };
        NodeStatus { rank, ..status }
    }
}
