//! Connection setup, for edges with a `connect_timeout`. A caller has one multiplexed connection to
//! each replica, as with HTTP/2. Attempts are *pending* until it is open.

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::Span;

use super::Caller;
use crate::services::message::{Message, Status, Timer};
use crate::services::timing::Timing;
use crate::services::upstream::Link;
use crate::services::{Fx, after};

/// The interval at which an unanswered connection request is repeated, like TCP's SYN.
const RETRANSMIT: Span = Span::secs(1);

impl Caller {
    /// Returns whether an attempt's connection is open. If not, the attempt is now pending.
    pub(super) fn connect(&mut self, id: u64, edge: usize, replica: u32, fx: &mut Fx<'_>) -> bool {
        let Some(timeout) = self.config(edge, fx).connect_timeout else { return true };
        let links = &mut self.upstreams[edge].links;
        match links.get_mut(&replica) {
            Some(Link::Open) => return true,
            Some(Link::Opening { attempts, pending, .. }) => {
                attempts.push(id);
                *pending += 1;
            }
            None => {
                let until = after(fx.now(), timeout);
                links.insert(replica, Link::Opening { until, attempts: vec![id], pending: 1 });
                self.on_connect_timer(edge, replica, fx);
            }
        }
        false
    }

    pub(super) fn on_connect_timer(&mut self, edge: usize, replica: u32, fx: &mut Fx<'_>) {
        let upstream = &self.upstreams[edge];
        let Some(Link::Opening { until, .. }) = upstream.links.get(&replica) else { return };
        if fx.now() < *until {
            fx.send(upstream.node(replica), Message::Connect);
            let delay = until.since(fx.now()).min(RETRANSMIT);
            return fx.arm(Timer::Connect(edge as u32, replica), delay);
        }
        fx.count("connect_timeouts", 1);
        self.close(edge, replica, fx);
    }

    /// Sends the attempts that were waiting for a connection to this peer.
    pub(super) fn on_accept(&mut self, peer: NodeId, fx: &mut Fx<'_>) {
        for edge in 0..self.upstreams.len() {
            let upstream = &mut self.upstreams[edge];
            let link =
                upstream.replica_at(peer).and_then(|replica| upstream.links.get_mut(&replica));
            let previous = link.map(|link| std::mem::replace(link, Link::Open));
            if let Some(Link::Opening { attempts, .. }) = previous {
                for id in attempts {
                    self.depart(id, fx);
                }
            }
        }
    }

    /// Forgets the connections to a peer, and fails the attempts that were waiting for them.
    pub(super) fn close_all(&mut self, peer: NodeId, fx: &mut Fx<'_>) {
        for edge in 0..self.upstreams.len() {
            if let Some(replica) = self.upstreams[edge].replica_at(peer) {
                self.close(edge, replica, fx);
            }
        }
    }

    fn close(&mut self, edge: usize, replica: u32, fx: &mut Fx<'_>) {
        let link = self.upstreams[edge].links.remove(&replica);
        let Some(Link::Opening { attempts, .. }) = link else { return };
        // Ending one attempt can open a new connection, whose count the others must not change.
        for id in &attempts {
            self.attempts.get_mut(*id).into_iter().for_each(|attempt| attempt.is_pending = false);
        }
        for id in attempts {
            self.end_attempt(id, Status::Error, Timing::default(), fx);
        }
    }
}
