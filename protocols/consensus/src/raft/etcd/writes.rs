//! Writes (`processInternalRaftRequestOnce`).
//!
//! Any member accepts a write, proposes it once, and responds when it has applied the entry itself.
//! Nothing repeats a lost proposal, so its client waits for the whole request timeout.

use std::collections::VecDeque;

use rehearsal_protocols_common::kv::KeyValue;
use rehearsal_protocols_common::retrying_client::DedupStatus;
use rehearsal_protocols_common::session::{Replica, Request, Session};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::LocalTime;

use super::member::Member;
use super::message::Error;
use super::{Fx, Message, RaftMessage, Timer, request_timeout, settings};
use crate::raft::log::Command;
use crate::raft::settings::Profile;

#[derive(Debug, Default)]
pub(super) struct Writes {
    /// The unanswered writes of this member's clients, by the digest of their log entry.
    waiting: SortedMap<u64, (Session, u64)>,
    /// Their arrival times, oldest first. Some may have been answered since.
    arrivals: VecDeque<(LocalTime, u64)>,
    /// The proposals that wait for a leader, and whether each came from this member's client.
    queue: VecDeque<(Request<KeyValue>, bool)>,
}

impl Writes {
    pub(super) fn accept(&mut self, request: Request<KeyValue>, fx: &mut Fx<'_>) {
        if self.arrivals.is_empty() {
            fx.arm(Timer::WriteTimeout, request_timeout(fx));
        }
        self.arrivals.push_back((fx.now(), request.digest()));
        self.waiting.insert(request.digest(), (request.session, request.serial));
        self.queue.push_back((request, true));
    }

    /// Queues another member's proposal.
    pub(super) fn relay(&mut self, request: Request<KeyValue>) {
        self.queue.push_back((request, false));
    }

    pub(super) fn answer(&mut self, applied: u64, replica: &Replica<KeyValue>, fx: &mut Fx<'_>) {
        if let Some((session, serial)) = self.waiting.remove(&applied)
            && let DedupStatus::Done(reply) = replica.lookup(session, serial)
        {
            fx.send(
                session.client,
                Message::Raft(RaftMessage::Response { session, serial, reply }),
            );
        }
    }

    pub(super) fn expire(&mut self, fx: &mut Fx<'_>) {
        while let Some((arrived, id)) = self.arrivals.front().copied() {
            if self.waiting.contains_key(&id) {
                let age = fx.now().since(arrived);
                if age < request_timeout(fx) {
                    return fx.arm(Timer::WriteTimeout, request_timeout(fx) - age);
                }
                fx.count("requests_timed_out", 1);
                let queued =
                    self.queue.iter().position(|(it, is_own)| *is_own && it.digest() == id);
                let error = match queued.and_then(|at| self.queue.remove(at)) {
                    Some(_) if settings(fx).profile != Some(Profile::Etcd34) => {
                        Error::NeverProposed
                    }
                    _ => Error::TimedOut,
                };
                self.fail(id, error, fx);
            }
            self.arrivals.pop_front();
        }
    }

    fn fail(&mut self, id: u64, error: Error, fx: &mut Fx<'_>) {
        if let Some((session, serial)) = self.waiting.remove(&id) {
            fx.send(session.client, Message::Error { session, serial, error });
        }
    }

    pub(super) fn cancel(&mut self, client: NodeId) {
        self.waiting.retain(|_, (session, _)| session.client != client);
    }

    pub(super) fn cancel_one(&mut self, request: &Request<KeyValue>) {
        self.waiting.remove(&request.digest());
    }

    pub(super) fn is_idle(&self) -> bool {
        self.waiting.is_empty()
    }
}

impl Member {
    /// Appends or forwards the queued proposals, if there is a leader.
    pub(super) fn submit_proposals(&mut self, fx: &mut Fx<'_>) {
        let Some(leader) = self.server.leader() else { return };
        for (request, is_own) in std::mem::take(&mut self.writes.queue) {
            if is_own && !self.writes.waiting.contains_key(&request.digest()) {
                continue;
            }
            if leader != self.me {
                fx.count("proposals_forwarded", 1);
                fx.send(leader, Message::Proposal(request));
            } else if self.server.is_transferring() {
                fx.count("proposals_dropped", 1);
                if is_own {
                    self.writes.fail(request.digest(), Error::ProposalDropped, fx);
                }
            } else {
                let Request { session, serial, operation } = request;
                self.propose(Command::Apply { session, serial, operation }, fx);
            }
        }
    }

    pub(super) fn propose(&mut self, command: Command<KeyValue>, fx: &mut Fx<'_>) {
        self.with_server(fx, |server, fx| server.propose(command, fx));
    }
}
