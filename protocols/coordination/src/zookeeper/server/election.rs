//! Fast leader election: each server repeats the best vote that it has received in the round.
//!
//! The result is only a candidate. Safety comes from the discovery phase that follows.

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::Span;

use crate::zookeeper::channel::Frame;
use crate::zookeeper::message::{Message, Notification, Vote};
use crate::zookeeper::{Fx, Role, Timer};

/// How long a server waits for a better vote once a quorum agrees: `finalizeWait`.
const FINALIZE_WAIT: Span = Span::millis(200);

#[derive(Debug)]
pub(super) struct Election {
    own_vote: Vote,
    current: Notification,
    /// The latest notification from each other server.
    received: Vec<Option<Notification>>,
    resend_after: Span,
    is_finalizing: bool,
}

impl Election {
    pub(super) fn start(round: u64, vote: Vote, fx: &mut Fx<'_>) -> Election {
        let mut election = Election {
            own_vote: vote,
            current: Notification { round, vote, is_looking: true },
            received: fx.all(Role::Server).map(|_| None).collect(),
            resend_after: FINALIZE_WAIT,
            is_finalizing: false,
        };
        election.broadcast(fx);
        election.count_votes(fx);
        election
    }

    pub(super) fn round(&self) -> u64 {
        self.current.round
    }

    pub(super) fn winner(&self) -> Option<NodeId> {
        (!self.current.is_looking).then_some(self.current.vote.leader)
    }

    pub(super) fn on_timer(&mut self, timer: Timer, fx: &mut Fx<'_>) {
        match timer {
            Timer::FinalizeVote if self.is_finalizing => self.current.is_looking = false,
            Timer::ResendVote if !self.is_finalizing => {
                let longest = fx.config().tick().max(FINALIZE_WAIT);
                self.resend_after = (self.resend_after * 2).min(longest);
                self.broadcast(fx);
            }
            _ => {}
        }
    }

    pub(super) fn receive(&mut self, from: NodeId, theirs: Notification, fx: &mut Fx<'_>) {
        let ours = self.current;
        if theirs.is_looking && (!ours.is_looking || theirs.round < ours.round) {
            fx.send(from, Frame::datagram(Message::Notification(ours)));
        }
        if !ours.is_looking {
            return;
        }
        self.received[from.index()] = Some(theirs);
        if theirs.is_looking && (theirs.round, theirs.vote) > (ours.round, ours.vote) {
            self.current = Notification { vote: theirs.vote.max(self.own_vote), ..theirs };
            self.is_finalizing = false;
            self.broadcast(fx);
        }
        // Join an existing quorum only if its leader confirms that it leads.
        let leader = self.received[theirs.vote.leader.index()];
        match leader.filter(|leader| !leader.is_looking && leader.vote == theirs.vote) {
            Some(leader) if self.has_quorum(leader) => self.current = leader,
            _ => self.count_votes(fx),
        }
    }

    /// Whether this server and those that agree with `proposal` are a majority.
    fn has_quorum(&self, proposal: Notification) -> bool {
        let agrees =
            |other: &&Notification| (other.round, other.vote) == (proposal.round, proposal.vote);
        1 + self.received.iter().flatten().filter(agrees).count() > self.received.len() / 2
    }

    fn count_votes(&mut self, fx: &mut Fx<'_>) {
        if !self.is_finalizing && self.has_quorum(self.current) {
            self.is_finalizing = true;
            fx.arm(Timer::FinalizeVote, FINALIZE_WAIT);
        }
    }

    fn broadcast(&self, fx: &mut Fx<'_>) {
        let me = fx.me();
        for peer in fx.all(Role::Server).filter(|peer| *peer != me) {
            fx.send(peer, Frame::datagram(Message::Notification(self.current)));
        }
        fx.arm(Timer::ResendVote, self.resend_after);
    }
}
