//! Gossip, failure detection and node replacement.
//!
//! A position on the ring is named after its first owner. A replacement moves the last server's
//! position to n1. The old owner stops serving before it sends its state, so to every quorum the two
//! are one replica.

use std::sync::Arc;

use rehearsal_protocols_common::detector::Detector;
use rehearsal_protocols_common::gossiper::{self, Gossiper};
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::LocalTime;
use rehearsal_sim::view::View;

use super::storage::Record;
use super::{Bug, Event, Fx, Message, Server, Timer};

const REPLACEMENT: NodeId = NodeId(0);
/// The gossip payload of a server that owns tokens.
const OWNS_TOKENS: &[u64] = &[1];

#[derive(Clone, Debug)]
struct Peer {
    detector: Detector,
    last_heartbeat: LocalTime,
    down_since: Option<LocalTime>,
}

#[derive(Debug)]
pub(super) struct Membership {
    gossiper: Gossiper,
    peers: Vec<Peer>,
    /// The server that n1 replaces, before and after the handover.
    replaced: Option<NodeId>,
    pub(super) is_replica: bool,
}

impl Membership {
    pub(super) fn new(servers: u32, fx: &Fx<'_>) -> Membership {
        let (config, now) = (fx.config(), fx.now());
        let threshold = config.phi_convict_threshold.into();
        let detector = Detector::exponential(threshold, config.gossip_interval, now);
        Membership {
            gossiper: Gossiper::new(fx.me(), servers, fx.incarnation()),
            peers: vec![Peer { detector, last_heartbeat: now, down_since: None }; servers as usize],
            replaced: config.replace_after.map(|_| NodeId(servers - 1)),
            is_replica: fx.me().0 >= config.coordinator_only_nodes,
        }
    }

    pub(super) fn set_replica(&mut self, is_replica: bool) {
        self.is_replica = is_replica;
        self.gossiper.set(if is_replica { OWNS_TOKENS } else { &[] });
    }

    /// The ring position for which a server responds.
    pub(super) fn position(&self, server: NodeId) -> NodeId {
        self.replaced.filter(|_| server == REPLACEMENT).unwrap_or(server)
    }

    /// The server at a ring position, according to gossip.
    pub(super) fn address(&self, position: NodeId) -> NodeId {
        let has_moved = self.replaced == Some(position)
            && self.gossiper.get(REPLACEMENT).is_some_and(|entry| *entry.value == *OWNS_TOKENS);
        if has_moved { REPLACEMENT } else { position }
    }

    pub(super) fn down_since(&self, position: NodeId) -> Option<LocalTime> {
        self.peers[self.address(position).index()].down_since
    }

    pub(super) fn is_up(&self, position: NodeId) -> bool {
        self.down_since(position).is_none()
    }

    pub(super) fn gossip(&mut self, name: &Arc<str>, fx: &mut Fx<'_>) {
        fx.arm(Timer::Gossip, fx.config().gossip_interval);
        self.gossiper.beat();
        let is_live = |node: NodeId| self.peers[node.index()].down_since.is_none();
        for target in self.gossiper.targets(&is_live, &mut |n| fx.pick(n)) {
            fx.send(target, Message::Gossip(self.gossiper.syn()));
        }
        let now = fx.now();
        for (node, peer) in (0..).map(NodeId).zip(&mut self.peers) {
            if node != fx.me() && peer.down_since.is_none() && !peer.detector.is_available(now) {
                peer.down_since = Some(now);
                fx.note(Event::MarkedDown);
                fx.count("marked_down", 1);
                fx.gauge(
                    "detection_ms",
                    (now.since(peer.last_heartbeat).0 / 1_000_000).cast_signed(),
                );
            }
        }
        fx.max_level_of(name, "Peers marked down (nodes)", self.marked_down().count() as u64);
    }

    pub(super) fn on_gossip(&mut self, from: NodeId, message: gossiper::Message, fx: &mut Fx<'_>) {
        let (reply, advanced) = self.gossiper.receive(message);
        if let Some(reply) = reply {
            fx.send(from, Message::Gossip(reply));
        }
        for node in advanced {
            let peer = &mut self.peers[node.index()];
            peer.detector.heartbeat(fx.now());
            (peer.last_heartbeat, peer.down_since) = (fx.now(), None);
        }
    }

    pub(super) fn request_handover(&self, fx: &mut Fx<'_>) {
        if let Some(owner) = self.replaced.filter(|_| fx.me() == REPLACEMENT && !self.is_replica) {
            fx.send(owner, Message::Replace);
            fx.arm(Timer::Replace, fx.config().gossip_interval);
        }
    }

    fn marked_down(&self) -> impl Iterator<Item = NodeId> {
        (0..).zip(&self.peers).filter_map(|(id, peer)| peer.down_since.map(|_| NodeId(id)))
    }

    pub(super) fn view(&self, view: &mut View) {
        view.field("down", format_args!("{:?}", Vec::from_iter(self.marked_down())));
    }
}

impl Server {
    pub(super) fn hand_over(&mut self, to: NodeId, fx: &mut Fx<'_>) {
        self.membership.set_replica(false);
        self.rewrite_log(fx);
        let mut records = self.storage.snapshot();
        let is_row = |record: &Record| matches!(record, Record::Row(..));
        mutant!(fx, Bug::PaxosStateNotStreamed, (), records.retain(is_row));
        fx.send_synced(to, Message::Handover(records));
    }

    pub(super) fn take_over(&mut self, records: &[Record], fx: &mut Fx<'_>) {
        if !self.membership.is_replica {
            self.membership.set_replica(true);
            self.replay(&Vec::from_iter(records), fx);
            self.rewrite_log(fx);
            fx.count("node_replaced", 1);
        }
    }
}
