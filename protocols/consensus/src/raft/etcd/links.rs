//! The connections between members, and since when each has worked (`rafthttp`).

use rehearsal_protocols_common::configuration::Members;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{LocalTime, Span};

use super::{Fx, Message, Timer};

/// The silence after which a connection is closed (`ConnReadTimeout`).
pub(super) const READ_TIMEOUT: Span = Span::secs(5);
const HEARTBEAT: Span = Span(READ_TIMEOUT.0 / 3);
/// `DialRetryFrequency`.
const DIAL_RETRY: Span = Span::millis(100);

#[derive(Clone, Copy, Debug)]
enum Link {
    Closed,
    Dialing,
    Active { since: LocalTime, last_message: LocalTime },
}

#[derive(Debug, Default)]
pub(super) struct Links(SortedMap<NodeId, Link>);

impl Links {
    /// Dials the new members, and forgets the former ones.
    pub(super) fn set_members(&mut self, members: &Members, fx: &mut Fx<'_>) {
        self.0.retain(|peer, _| members.contains(*peer));
        for peer in members.clone().except(fx.me()) {
            if !self.0.contains_key(&peer) {
                self.dial(peer, fx);
            }
        }
    }

    fn dial(&mut self, peer: NodeId, fx: &mut Fx<'_>) {
        self.0.insert(peer, Link::Dialing);
        fx.send(peer, Message::LinkHeartbeat);
        // `PeerDialTimeout`
        fx.arm(
            Timer::Link(peer),
            Span(fx.config().election_timeout.lo.0.saturating_add(Span::secs(1).0)),
        );
    }

    pub(super) fn on_message(&mut self, peer: NodeId, fx: &mut Fx<'_>) {
        match self.0.get_mut(&peer) {
            Some(Link::Active { last_message, .. }) => *last_message = fx.now(),
            Some(link) => {
                *link = Link::Active { since: fx.now(), last_message: fx.now() };
                self.on_timer(peer, fx);
            }
            None => {}
        }
    }

    pub(super) fn on_timer(&mut self, peer: NodeId, fx: &mut Fx<'_>) {
        match self.0.get(&peer) {
            Some(Link::Active { last_message, .. })
                if fx.now().since(*last_message) < READ_TIMEOUT =>
            {
                fx.send(peer, Message::LinkHeartbeat);
                let left = READ_TIMEOUT - fx.now().since(*last_message);
                fx.arm(Timer::Link(peer), HEARTBEAT.min(left));
            }
            Some(Link::Active { .. } | Link::Dialing) => {
                fx.close(peer);
                self.dial(peer, fx);
            }
            Some(Link::Closed) => self.dial(peer, fx),
            None => {}
        }
    }

    pub(super) fn on_disconnect(&mut self, peer: NodeId, fx: &mut Fx<'_>) {
        if let Some(link @ (Link::Dialing | Link::Active { .. })) = self.0.get_mut(&peer) {
            *link = Link::Closed;
            fx.arm(Timer::Link(peer), DIAL_RETRY);
        }
    }

    /// Returns the connected peers, each with the time of its connection (`ActiveSince`).
    pub(super) fn active(&self) -> impl Iterator<Item = (NodeId, LocalTime)> {
        self.0.iter().filter_map(|(peer, link)| match link {
            Link::Active { since, .. } => Some((*peer, *since)),
            Link::Closed | Link::Dialing => None,
        })
    }
}
