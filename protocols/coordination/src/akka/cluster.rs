//! One member's view of its cluster: gossip, reachability, convergence and the leader's actions.

use rehearsal_protocols_common::gossiper::{self, Gossiper};
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::{LocalTime, Span};

use super::bugs::Bug;
use super::downing::{Reachability, Resolver};
use super::heartbeats::Heartbeats;
use super::membership::{Entry, Membership, Status, decode};
use super::{Event, Fx, Message, Timer};

#[derive(Debug)]
pub(super) struct Cluster {
    pub(super) membership: Membership,
    pub(super) heartbeats: Heartbeats,
    pub(super) reachability: Reachability,
    /// Until then, a removed member may still be running the singleton.
    pub(super) margin_ends: LocalTime,
    gossiper: Gossiper,
    resolver: Resolver,
    /// Whether each node is known to have the same table.
    seen: Vec<bool>,
}

impl Cluster {
    pub(super) fn new(membership: Membership, fx: &Fx<'_>) -> Cluster {
        let count = u32::try_from(membership.0.len()).expect("node IDs have 32 bits");
        let mut cluster = Cluster {
            seen: vec![false; membership.0.len()],
            membership,
            heartbeats: Heartbeats::default(),
            reachability: Reachability::default(),
            margin_ends: fx.now(),
            gossiper: Gossiper::new(fx.me(), count, fx.incarnation()),
            resolver: Resolver::new(fx.now()),
        };
        cluster.publish(fx);
        cluster
    }

    pub(super) fn tick(&mut self, fx: &mut Fx<'_>) {
        self.heartbeats.poll(fx);
        self.publish(fx);
        let is_leader = self.is_leader(fx.me());
        let downed = self.resolver.decide(&self.membership, &self.reachability, is_leader, fx);
        if !downed.is_empty() {
            fx.note(Event::DowningDecision);
            for node in &downed {
                self.merge(*node, Entry { status: Status::Down, ..self.membership.get(*node) }, fx);
            }
            self.publish(fx);
            for peer in self.peers(fx.me()).into_iter().filter(|peer| downed.contains(peer)) {
                self.send(peer, self.gossiper.syn(), fx);
            }
        } else if is_leader && self.has_converged() {
            self.lead(fx);
        }
        self.gossip(fx);
    }

    /// The leader is not elected: it is the reachable member with the lowest address.
    pub(super) fn is_leader(&self, me: NodeId) -> bool {
        let members = self.membership.through(Status::Up);
        let reachable =
            members.filter(|(node, _)| *node == me || !self.reachability.is_unreachable(*node));
        reachable
            .min_by_key(|(_, entry)| entry.status != Status::Up)
            .is_some_and(|(node, _)| node == me)
    }

    fn has_converged(&self) -> bool {
        let mut members = self.membership.through(Status::Up);
        members.all(|(node, _)| self.seen[node.index()] && !self.reachability.is_unreachable(node))
    }

    fn lead(&mut self, fx: &mut Fx<'_>) {
        let mut up_number =
            self.membership.0.iter().map(|entry| entry.up_number).max().unwrap_or(0);
        for (node, entry) in self.membership.clone().through(Status::Down) {
            if entry.status == Status::Joining {
                up_number += 1;
                self.merge(node, Entry { status: Status::Up, up_number, ..entry }, fx);
                fx.count("members_joined", 1);
            } else if entry.status == Status::Down && self.reachability.is_unreachable(node) {
                self.merge(node, Entry { status: Status::Removed, ..entry }, fx);
            }
        }
        self.publish(fx);
    }

    /// A new incarnation proves that the old one has stopped. It can join once that is removed.
    pub(super) fn admit(&mut self, node: NodeId, uid: u64, fx: &mut Fx<'_>) {
        let known = self.membership.get(node);
        if uid > known.uid {
            let entry = match known.status {
                Status::Removed => Entry { uid, status: Status::Joining, up_number: 0 },
                _ => Entry { status: Status::Down, ..known },
            };
            self.merge(node, entry, fx);
            self.publish(fx);
        }
        if uid <= self.membership.get(node).uid {
            fx.send(node, Message::Welcome { to_uid: uid, membership: self.membership.clone() });
        }
    }

    fn merge(&mut self, node: NodeId, entry: Entry, fx: &mut Fx<'_>) {
        let (known, own) = (self.membership.get(node), self.membership.get(fx.me()));
        if entry <= known {
            return;
        }
        self.membership.0[node.index()] = entry;
        let may_be_older = own.up_number == 0 || known.up_number <= own.up_number;
        if may_be_older
            && known.status != Status::Removed
            && self.membership.has_removed(node, known.uid)
        {
            let margin =
                mutant!(fx, Bug::RemovalMarginSkipped, fx.config().removal_margin(), Span::ZERO);
            self.margin_ends = fx.now() + margin;
            fx.arm(Timer::RemovalMargin, margin);
        }
    }

    /// Updates this member's gossip entry, and everything that is derived from all entries.
    fn publish(&mut self, fx: &Fx<'_>) {
        let table = &self.membership;
        let own = table.encode(|node| self.heartbeats.is_unreachable(node, table.get(node).uid));
        if self.gossiper.get(fx.me()).is_none_or(|entry| *entry.value != *own) {
            self.gossiper.set(&own);
        }
        let mut records = Vec::new();
        for (observer, member) in table.through(Status::Down) {
            let gossip = self.gossiper.get(observer).filter(|entry| entry.generation == member.uid);
            let mut has_seen = gossip.is_some();
            for (subject, entry, is_unreachable) in decode(gossip.map_or(&[], |entry| &entry.value))
            {
                has_seen &= entry == table.get(subject);
                if is_unreachable
                    && member.status != Status::Down
                    && table.contains(subject, entry.uid)
                {
                    records.push((observer, subject));
                }
            }
            self.seen[observer.index()] = has_seen;
        }
        self.reachability = Reachability::new(records, table.0.len());
        self.resolver.observe(table, &self.reachability, fx.now());
    }

    fn peers(&self, me: NodeId) -> Vec<NodeId> {
        let others = self.membership.through(Status::Down).filter(|(node, _)| *node != me);
        let reachable =
            others.filter(|(node, entry)| !self.heartbeats.is_unreachable(*node, entry.uid));
        reachable.map(|(node, _)| node).collect()
    }

    /// The reachable members that may not have this member's table.
    pub(super) fn outdated_peers(&self, me: NodeId) -> Vec<NodeId> {
        self.peers(me).into_iter().filter(|peer| !self.seen[peer.index()]).collect()
    }

    /// Prefers an outdated peer 80% of the time. Gossip is three times as frequent while most are
    /// outdated or a member is down.
    pub(super) fn gossip(&self, fx: &mut Fx<'_>) {
        let (all, outdated) = (self.peers(fx.me()), self.outdated_peers(fx.me()));
        let has_down = self.membership.0.iter().any(|entry| entry.status == Status::Down);
        if has_down || outdated.len() * 2 > all.len() + 1 {
            fx.arm(Timer::GossipSpeedup, Span(fx.config().gossip_interval.0 / 3 + 1));
        }
        let peers = if !outdated.is_empty() && fx.pick(5) < 4 { outdated } else { all };
        if !peers.is_empty() {
            self.send(
                peers[usize::try_from(fx.pick(peers.len() as u64)).expect("an index")],
                self.gossiper.syn(),
                fx,
            );
        }
    }

    fn send(&self, to: NodeId, body: gossiper::Message, fx: &mut Fx<'_>) {
        let (from_uid, to_uid) = (fx.incarnation(), self.membership.get(to).uid);
        fx.send(to, Message::Gossip { from_uid, to_uid, body });
    }

    pub(super) fn receive(
        &mut self,
        from: NodeId,
        uid: u64,
        body: gossiper::Message,
        fx: &mut Fx<'_>,
    ) {
        if !self.membership.contains(from, uid) || self.heartbeats.is_unreachable(from, uid) {
            return;
        }
        let (reply, advanced) = self.gossiper.receive(body);
        if let Some(reply) = reply {
            self.send(from, reply, fx);
        }
        if advanced.is_empty() {
            return;
        }
        // The sender has already merged the tables that it relays.
        let payload = self.gossiper.get(from).map(|entry| entry.value.clone()).unwrap_or_default();
        for (node, entry, _) in decode(&payload) {
            self.merge(node, entry, fx);
        }
        self.publish(fx);
        // As in Akka, a member that has learned something returns its new state at once.
        if advanced.contains(&from) {
            self.send(from, self.gossiper.syn(), fx);
        }
    }
}
