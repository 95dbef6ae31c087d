//! Hop-by-hop delivery, for messages that wait in a queue or cross several links.

use std::collections::BTreeSet;

use super::link_config::{LinkConfig, LinkQueueConfig};
use super::link_queue::LinkQueue;
use super::{DeliveryDecision, MessageId, MessageSamples, Network, Scope};
use crate::plan::Order;
use crate::protocol::NodeId;
use crate::random::KeyedPurpose;
use crate::simulation::work::{BusyTimes, Resource};
use crate::time::{SimTime, Span};

/// Identifies a directed link, either between two nodes or between two places of the topology.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct LinkId(u64);

impl LinkId {
    /// The high bits of a link in the topology. They hold a sender ID that no node has.
    const PLACES: u64 = (u32::MAX as u64) << 32;

    pub(super) fn between(msg_id: MessageId) -> LinkId {
        LinkId(msg_id.link)
    }

    pub(super) fn edge(number: usize) -> LinkId {
        LinkId(LinkId::PLACES | number as u64)
    }

    /// The link's index in the topology, or `None` for a link between two nodes.
    fn as_edge(self) -> Option<usize> {
        let number = self.0.checked_sub(LinkId::PLACES)?;
        usize::try_from(number).ok()
    }

    #[allow(clippy::cast_possible_truncation, reason = "the halves of a link")]
    fn nodes(self) -> (NodeId, NodeId) {
        (NodeId((self.0 >> 32) as u32), NodeId(self.0 as u32))
    }
}

/// The next step of a message that is at its sender or at an intermediate place.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NextHop {
    /// A partition blocks the message.
    Cut,
    /// The message waits at its sender until a `clog` fault ends.
    Clogged,
    /// There is no route to the receiver.
    NoRoute,
    /// The message crosses this link.
    Over(LinkId),
}

/// The result of passing a message to a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TransmitResult {
    /// The link has no bandwidth limit, so transmission is immediate.
    Immediate,
    /// The message has entered the link queue with this index.
    Queued(u32),
    /// The link's queue is full.
    QueueFull,
}

impl Network {
    /// Whether a message needs hop-by-hop delivery, because of a clog, a topology or a bandwidth
    /// limit.
    pub(super) fn needs_hops(&self, msg_id: MessageId) -> bool {
        (self.is_faulty && self.faults.clogs(msg_id))
            || self.place(msg_id.from()) != self.place(msg_id.to())
            || self.has_queue(LinkId::between(msg_id), self.config.of(msg_id).queue_config)
    }

    fn has_queue(&self, link: LinkId, link_config: LinkQueueConfig) -> bool {
        self.rate(link, link_config).is_some() || {
            // A queue may still hold messages after its bandwidth limit has been lifted.
            let queue = self.queue_of.get(&link).map(|number| &self.queues[*number as usize].1);
            queue.is_some_and(|queue| !queue.is_idle_and_instant())
        }
    }

    /// The current bandwidth of a link. A fault overrides the configured value.
    #[inline(always)]
    fn rate(&self, link: LinkId, link_config: LinkQueueConfig) -> Option<u64> {
        let matches = |scope: &Scope| match link.as_edge() {
            Some(_) => scope.is_all(),
            None => {
                let (from, to) = link.nodes();
                scope.kinds.is_none() && scope.contains_link(from, to)
            }
        };
        let by_fault = if self.is_faulty { self.faults.bandwidth(matches) } else { None };
        by_fault.or(link_config.bandwidth)
    }

    /// The place of a node in the topology. Without a topology, all nodes are at place 0.
    pub(crate) fn place(&self, node: NodeId) -> usize {
        self.config.topology.as_ref().map_or(0, |topology| topology.place_of(node))
    }

    /// Determines the next step of a message that is at `place` and has crossed `hop` links.
    pub(crate) fn next_hop(&self, msg_id: MessageId, place: usize, hop: u32) -> NextHop {
        if hop == 0 && self.is_cut(msg_id.from(), msg_id.to()) {
            return NextHop::Cut;
        }
        if hop == 0 && self.is_faulty && self.faults.clogs(msg_id) {
            return NextHop::Clogged;
        }
        let to = self.place(msg_id.to());
        if place == to {
            return NextHop::Over(LinkId::between(msg_id));
        }
        self.next(place, to).map_or(NextHop::NoRoute, |edge| NextHop::Over(LinkId::edge(edge)))
    }

    fn next(&self, place: usize, to: usize) -> Option<usize> {
        let topology = self.config.topology.as_ref()?;
        self.detours.as_ref().unwrap_or(&topology.routes).next(place, to)
    }

    /// Passes a message to a link for transmission.
    pub(crate) fn transmit(
        &mut self,
        now: SimTime,
        (msg_id, link): (MessageId, LinkId),
        held: u32,
        bytes: u32,
    ) -> TransmitResult {
        let link_config = self.link_config(msg_id, link).queue_config;
        if !self.has_queue(link, link_config) {
            return TransmitResult::Immediate;
        }
        let rate = self.rate(link, link_config);
        let next = u32::try_from(self.queues.len()).expect("fewer than 2^32 link queues");
        let number = *self.queue_of.entry(link).or_insert(next);
        if number == next {
            self.queues.push((link, LinkQueue::new(link_config, rate)));
        }
        let (_, queue) = &mut self.queues[number as usize];
        if queue.enqueue(now, held, bytes) {
            TransmitResult::Queued(number)
        } else {
            TransmitResult::QueueFull
        }
    }

    fn link_config(&self, msg_id: MessageId, link: LinkId) -> &LinkConfig {
        match (link.as_edge(), &self.config.topology) {
            (Some(edge), Some(topology)) => &topology.edges[edge].link_config,
            _ => self.config.of(msg_id),
        }
    }

    pub(crate) fn link_queue(&mut self, number: u32) -> &mut LinkQueue {
        &mut self.queues[number as usize].1
    }

    /// Applies a link's loss, latency and corruption to a message that has crossed `hop` links
    /// before. Also returns the place from which to forward it, or `None` if this is its last link.
    pub(crate) fn propagate(
        &mut self,
        now: SimTime,
        msg_id: MessageId,
        link: LinkId,
        hop: u32,
    ) -> (DeliveryDecision, Option<usize>) {
        let Some(edge) = link.as_edge() else {
            return (self.over_link(now, msg_id, self.samples(msg_id)), None);
        };
        if self.faults.cut_edges.iter().any(|(_, edges)| edges.contains(&edge)) {
            return (DeliveryDecision::Cut, None);
        }
        let config = self.config.clone();
        let edge = &config.topology.as_ref().expect("an edge implies a topology").edges[edge];
        let on_hop = msg_id.on_hop(hop);
        let samples: MessageSamples = self.samples(on_hop);
        let by_fault = hop == 0 && self.lost_by_fault(msg_id);
        let in_burst = self.burst_loses(edge.link_config.burst, msg_id, on_hop, link);
        if edge.link_config.loss.hits(samples.loss) || by_fault || in_burst {
            return (DeliveryDecision::Lost, None);
        }
        let latency =
            self.faults.latency(msg_id).unwrap_or(&edge.link_config.latency).draw(samples.delay);
        let arrival = self.in_order(edge.link_config.order, link, msg_id, now.after(Span(latency)));
        let by_fault = hop == 0 && self.corrupted_by_fault(msg_id);
        if self.corrupts(edge.link_config.corrupt, on_hop) || by_fault {
            return (DeliveryDecision::Corrupt(arrival), None);
        }
        (
            DeliveryDecision::Arrives(arrival),
            (edge.to != self.place(msg_id.to())).then_some(edge.to),
        )
    }

    /// Cuts links of the topology until the fault ends.
    pub(crate) fn cut_edges(&mut self, fault: usize, edges: Vec<usize>) {
        self.faults.cut_edges.push((fault, edges));
        self.refresh_flags();
    }

    pub(super) fn find_detours(&mut self) {
        let cut: BTreeSet<usize> =
            self.faults.cut_edges.iter().flat_map(|(_, edges)| edges.iter().copied()).collect();
        self.detours = match &self.config.topology {
            Some(topology) if !cut.is_empty() => Some(topology.routes_without(&cut)),
            _ => None,
        };
    }

    /// Whether messages can currently get from one node to another.
    pub(crate) fn reaches(&self, from: NodeId, to: NodeId) -> bool {
        !self.is_partitioned(from, to) && !self.faults.clogs_all(from, to)
    }

    /// Whether a cut or the lack of a route separates two nodes.
    pub(crate) fn is_partitioned(&self, from: NodeId, to: NodeId) -> bool {
        let (here, there) = (self.place(from), self.place(to));
        self.is_cut(from, to) || (here != there && self.next(here, there).is_none())
    }

    /// Whether a link delivers any of the protocol's `kinds` of messages in order.
    pub(crate) fn is_fifo(&self, from: NodeId, to: NodeId, kinds: usize) -> bool {
        let order = |kind| self.config.of(MessageId::new(from, to, kind, 0)).order;
        (0..).take(kinds).any(|kind| order(kind) == Order::Fifo)
    }

    /// Updates the bandwidths of the link queues after a fault begins or ends. Returns those that
    /// changed.
    pub(crate) fn update_bandwidths(&mut self, now: SimTime) -> Vec<u32> {
        let rates: Vec<Option<u64>> = self
            .queues
            .iter()
            .map(|(link, _)| self.rate(*link, self.queue_config(*link)))
            .collect();
        let mut changed = Vec::new();
        for (number, ((_, queue), rate)) in (0u32..).zip(self.queues.iter_mut().zip(rates)) {
            if queue.rate() != rate {
                queue.set_rate(now, rate);
                changed.push(number);
            }
        }
        changed
    }

    /// The configured bandwidth and queue of a link, which are the same for all message kinds.
    fn queue_config(&self, link: LinkId) -> LinkQueueConfig {
        let (from, to) = link.nodes();
        match link.as_edge() {
            Some(_) => {
                self.link_config(MessageId::new(NodeId(0), NodeId(0), 0, 0), link).queue_config
            }
            None => self.config.of(MessageId::new(from, to, 0, 0)).queue_config,
        }
    }

    /// Whether a running host refuses messages for a process that is down.
    pub(crate) fn refuses(&self) -> bool {
        self.config.refuse
    }

    /// The time at which a refusal reaches a message's sender, or `None` if the sender is
    /// unreachable. A refusal takes the latency of the return route, and is neither queued nor lost
    /// at random.
    pub(crate) fn refusal(&self, now: SimTime, msg_id: MessageId) -> Option<SimTime> {
        let back = MessageId::new(msg_id.to(), msg_id.from(), msg_id.kind_number(), msg_id.nth());
        if !self.reaches(back.from(), back.to()) {
            return None;
        }
        let (mut place, to) = (self.place(back.from()), self.place(back.to()));
        let (mut arrival, mut hop) = (now, 0);
        loop {
            let link = if place == to {
                LinkId::between(back)
            } else {
                LinkId::edge(self.next(place, to)?)
            };
            let link_config = self.link_config(back, link);
            let draw = self.draw(KeyedPurpose::Refusal, msg_id.on_hop(hop))[0];
            arrival = arrival
                .after(Span(self.faults.latency(back).unwrap_or(&link_config.latency).draw(draw)));
            let edges = self.config.topology.as_ref().map(|topology| &topology.edges);
            match (link.as_edge(), edges) {
                (Some(edge), Some(edges)) if edges[edge].to != to => place = edges[edge].to,
                _ => return Some(arrival),
            }
            hop += 1;
        }
    }

    /// Asserts the accounting identities of every link queue at the end of the run.
    pub(crate) fn close_link_queues(&mut self, now: SimTime, times: &mut Option<BusyTimes>) {
        for (link, queue) in self.queues.drain(..) {
            let what = match link.as_edge() {
                Some(edge) => format!("the wire of place link {edge}"),
                None => format!("the wire {}->{}", link.nodes().0.0, link.nodes().1.0),
            };
            let (busy, (from, to)) = (queue.close(&what, now), link.nodes());
            if let Some(times) = times {
                times.0.push((
                    link.as_edge().map_or(Resource::Link(from, to), Resource::PlaceLink),
                    busy,
                ));
            }
        }
    }
}
