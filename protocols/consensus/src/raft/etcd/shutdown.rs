//! SIGTERM (`Etcd.Close`): a member finishes its clients' requests, and a leader then hands over to
//! the voter that has been connected longest. Each phase lasts at most one request timeout.

use rehearsal_sim::protocol::{Input, NodeId};

use super::member::Member;
use super::{Fx, Message, RaftMessage, Timer, request_timeout};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Shutdown {
    Draining,
    HandingOver { to: NodeId },
}

impl Member {
    pub(super) fn stop(&mut self, fx: &mut Fx<'_>) {
        if !self.is_serving {
            return fx.exit("SIGTERM");
        }
        self.clients.iter().for_each(|client| fx.send(*client, Message::GoAway));
        self.shutdown = Some(Shutdown::Draining);
        fx.arm(Timer::Shutdown, request_timeout(fx));
        self.advance(fx);
    }

    pub(super) fn advance_shutdown(&mut self, fx: &mut Fx<'_>) {
        let is_done = match self.shutdown {
            Some(Shutdown::Draining) => {
                self.clients.is_empty() && self.writes.is_idle() && self.reads.is_idle()
            }
            Some(Shutdown::HandingOver { to }) => self.server.leader() == Some(to),
            None => false,
        };
        if is_done {
            self.end_shutdown_phase(fx);
        }
    }

    pub(super) fn end_shutdown_phase(&mut self, fx: &mut Fx<'_>) {
        let hands_over = self.shutdown.take() == Some(Shutdown::Draining) && self.is_leader();
        let voters =
            self.links.active().filter(|(id, _)| self.server.voting_members().contains(*id));
        let Some((to, _)) = voters.min_by_key(|(_, since)| *since).filter(|_| hands_over) else {
            return fx.exit("SIGTERM");
        };
        self.shutdown = Some(Shutdown::HandingOver { to });
        fx.arm(Timer::Shutdown, request_timeout(fx));
        let body = RaftMessage::TransferLeadership { step: 0, to };
        self.step_raft(Input::Message { from: self.me, body }, fx);
    }
}
