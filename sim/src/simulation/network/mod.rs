//! The network model, which decides whether and when each message arrives.
//!
//! Loss, duplication, latency and partitions are decided when a message is sent. The random numbers
//! are keyed by the seed and the [`MessageId`], so dropping one message does not change the numbers
//! of another. Whether the receiver is up is checked on arrival. A duplicate is decided
//! independently of its original.
//!
//! Most networks have only latency and loss, and take a fast path. In others, a message may wait in
//! a link queue or for a `clog` fault to end, or cross several links between the *places* of a
//! topology. Its delivery is then decided hop by hop, as it leaves each link's queue.

mod active_faults;
mod link_config;
mod link_queue;
mod message_id;
mod observed;
mod partitions;
mod routes;
#[cfg(test)]
mod tests;
mod transit;

use std::collections::BTreeMap;
use std::sync::Arc;

pub(crate) use active_faults::{Change, NodeSet, Scope};
pub(crate) use link_config::CompiledNetwork;
pub(crate) use message_id::MessageId;
pub(crate) use partitions::CutShape;
pub(crate) use transit::{NextHop, TransmitResult};

use active_faults::ActiveNetworkFaults;
use link_queue::LinkQueue;
use partitions::Cut;
use routes::Routes;
use transit::LinkId;

use super::CompiledPlan;
use super::link_counters::LinkCounters;
use crate::distribution::Sampler;
use crate::plan::{Burst, Order};
use crate::protocol::NodeId;
use crate::random::{Keyed, KeyedPurpose, Probability};
use crate::time::{SimTime, Span};
use rehearsal_core::hash::Map;

/// The random numbers that decide a message's latency and loss.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct MessageSamples {
    delay: u64,
    loss: u64,
}

/// The network's decision about a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DeliveryDecision {
    Arrives(SimTime),
    Lost,
    Cut,
    /// The message is corrupted, and is dropped when it arrives.
    Corrupt(SimTime),
    /// The message must wait or cross several links, so the decision is made later.
    Undecided,
}

/// The state of the network in one run.
#[derive(Debug)]
pub(crate) struct Network {
    keyed: Keyed,
    /// For each node, the number that selects its random streams; see
    /// [`Plan::stream_keys`](crate::plan::Plan::stream_keys).
    rng_keys: Arc<[u32]>,
    config: Arc<CompiledNetwork>,
    /// Whether the plan's network has only latency and loss, as most do.
    is_plain: bool,
    /// Whether `is_plain` holds and no network fault is active.
    is_fast_path: bool,
    /// Whether the fast path needs no random numbers, because latency is constant and there is no
    /// loss.
    is_deterministic: bool,
    /// `false` while no message can be duplicated.
    may_duplicate: bool,
    /// `false` while no message can wait in a link queue or a clog, or cross several links.
    may_need_hops: bool,
    /// The base latency and loss, copied here for the fast path.
    latency: Arc<Sampler>,
    loss: Probability,
    /// The random numbers for the next message of each link and kind in the dense counter table.
    /// They are computed when the previous message is sent, which takes them off the CPU's critical
    /// path.
    ahead: Vec<MessageSamples>,
    /// The number of messages sent, by link and kind.
    sent: LinkCounters,
    /// The latest scheduled arrival on each FIFO link that has been used.
    latest: Map<LinkId, SimTime>,
    /// Until when a message that a `latency` fault delayed holds up others on a FIFO link.
    pub(crate) blocked_until: SimTime,
    /// Whether any network fault is active.
    is_faulty: bool,
    faults: ActiveNetworkFaults,
    /// Whether a link is in a loss burst, by fault occurrence (`None` for the link's own bursts)
    /// and link.
    bursts: Map<(Option<usize>, LinkId), bool>,
    /// The link queues, in order of first use.
    queues: Vec<(LinkId, LinkQueue)>,
    queue_of: BTreeMap<LinkId, u32>,
    /// While links of the topology are cut, the routes that avoid them.
    detours: Option<Routes>,
    /// The faults passed to `observe` that have not applied to any message yet. They move to `met`
    /// once they do.
    unmet: Vec<usize>,
    met: Vec<usize>,
}

impl Network {
    pub(crate) fn new(keyed: Keyed, compiled: &CompiledPlan, kinds: usize) -> Network {
        let (config, rng_keys) = (compiled.network.clone(), compiled.rng_keys.clone());
        let sent = LinkCounters::new(rng_keys.len(), kinds);
        Network {
            keyed,
            rng_keys,
            is_plain: config.is_plain(),
            is_fast_path: config.is_plain(),
            is_deterministic: config.is_deterministic(),
            may_duplicate: config.duplicates,
            may_need_hops: config.has_queues,
            latency: config.base.latency.clone(),
            loss: config.base.loss,
            config,
            ahead: vec![MessageSamples::default(); sent.cells()],
            sent,
            latest: Map::default(),
            blocked_until: SimTime::ZERO,
            is_faulty: false,
            faults: ActiveNetworkFaults::default(),
            bursts: Map::default(),
            queues: Vec::new(),
            queue_of: BTreeMap::new(),
            detours: None,
            unmet: Vec::new(),
            met: Vec::new(),
        }
    }

    /// Assigns the next ID for a link and message kind, and returns it with the message's random
    /// numbers.
    #[inline(always)]
    pub(crate) fn assign_id(
        &mut self,
        from: NodeId,
        to: NodeId,
        kind: usize,
    ) -> (MessageId, MessageSamples) {
        let kind = u16::try_from(kind).expect("a protocol has few kinds of messages");
        let (nth, cell) = self.sent.increment(from.0, to.0, kind);
        let msg_id = MessageId::new(from, to, kind, nth);
        if self.is_deterministic {
            return (
                msg_id,
                if self.is_fast_path { MessageSamples::default() } else { self.samples(msg_id) },
            );
        }
        let Some(cell) = cell else { return (msg_id, self.samples(msg_id)) };
        let samples = if nth == 1 { self.samples(msg_id) } else { self.ahead[cell] };
        self.ahead[cell] = self.samples(msg_id.next_in_sequence());
        (msg_id, samples)
    }

    /// Computes the random numbers for a message's latency and loss.
    #[inline(always)]
    pub(crate) fn samples(&self, msg_id: MessageId) -> MessageSamples {
        let [delay, loss] = self.draw(KeyedPurpose::Delay, msg_id);
        MessageSamples { delay, loss }
    }

    /// Whether a partition blocks messages from `from` to `to`.
    #[inline(always)]
    pub(crate) fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        !self.faults.cuts.is_empty()
            && self.faults.cuts.iter().any(|cut| cut.shape.severs(from, to))
    }

    /// Whether the network duplicates a message.
    #[inline(always)]
    pub(crate) fn duplicates(&self, msg_id: MessageId) -> bool {
        self.may_duplicate && self.duplicates_slow(msg_id)
    }

    #[inline(never)]
    fn duplicates_slow(&self, msg_id: MessageId) -> bool {
        let probability = self.config.of(msg_id).duplicate;
        let by_fault = self.faults.duplicate(msg_id);
        if probability == Probability::NEVER && by_fault == Probability::NEVER {
            return false;
        }
        let [own, fault] = self.draw(KeyedPurpose::Duplicate, msg_id);
        probability.hits(own) || by_fault.hits(fault)
    }

    /// Decides whether and when a message that is sent at `now` arrives.
    #[inline(always)]
    pub(crate) fn decide(
        &mut self,
        now: SimTime,
        msg_id: MessageId,
        samples: MessageSamples,
    ) -> DeliveryDecision {
        if !self.is_fast_path {
            return self.decide_slow(now, msg_id, samples);
        }
        if self.loss != Probability::NEVER && self.loss.hits(samples.loss) {
            return DeliveryDecision::Lost;
        }
        DeliveryDecision::Arrives(now.after(Span(self.latency.draw(samples.delay))))
    }

    /// The slow path of `decide`, for networks with active faults or more than latency and loss.
    #[inline(never)]
    fn decide_slow(
        &mut self,
        now: SimTime,
        msg_id: MessageId,
        samples: MessageSamples,
    ) -> DeliveryDecision {
        self.observe_message(msg_id);
        if self.is_cut(msg_id.from(), msg_id.to()) {
            return DeliveryDecision::Cut;
        }
        if self.may_need_hops && self.needs_hops(msg_id) {
            return DeliveryDecision::Undecided;
        }
        self.over_link(now, msg_id, samples)
    }

    /// Applies loss, latency, ordering and corruption to a message on a direct link between two
    /// nodes.
    #[inline(always)]
    fn over_link(
        &mut self,
        now: SimTime,
        msg_id: MessageId,
        samples: MessageSamples,
    ) -> DeliveryDecision {
        let link_config = self.config.of(msg_id);
        let &link_config::LinkConfig { burst, loss, order, corrupt, .. } = link_config;
        let latency =
            self.faults.latency(msg_id).unwrap_or(&link_config.latency).draw(samples.delay);
        let link = LinkId::between(msg_id);
        let bursts = self.burst_loses(burst, msg_id, msg_id, link);
        if loss.hits(samples.loss) || self.lost_by_fault(msg_id) || bursts {
            return DeliveryDecision::Lost;
        }
        let arrival = self.in_order(order, link, msg_id, now.after(Span(latency)));
        if self.corrupts(corrupt, msg_id) || self.corrupted_by_fault(msg_id) {
            return DeliveryDecision::Corrupt(arrival);
        }
        DeliveryDecision::Arrives(arrival)
    }

    /// On a FIFO link, delays an arrival so that it does not overtake an earlier message.
    #[inline(always)]
    fn in_order(
        &mut self,
        order: Order,
        link: LinkId,
        msg_id: MessageId,
        arrival: SimTime,
    ) -> SimTime {
        if order == Order::Reordering {
            return arrival;
        }
        if self.is_faulty && arrival > self.blocked_until && self.faults.latency(msg_id).is_some() {
            self.blocked_until = arrival;
        }
        let latest = self.latest.entry(link).or_insert(arrival);
        *latest = arrival.max(*latest);
        *latest
    }

    /// Whether a `loss` fault drops a message. Of overlapping faults, the highest probability
    /// applies.
    #[inline(always)]
    fn lost_by_fault(&self, msg_id: MessageId) -> bool {
        let worst = self.faults.loss(msg_id);
        worst != Probability::NEVER && worst.hits(self.draw(KeyedPurpose::Loss, msg_id)[0])
    }

    fn corrupts(&self, probability: Probability, msg_id: MessageId) -> bool {
        probability != Probability::NEVER
            && probability.hits(self.draw(KeyedPurpose::Corrupt, msg_id)[0])
    }

    #[inline(always)]
    fn corrupted_by_fault(&self, msg_id: MessageId) -> bool {
        let worst = self.faults.corrupt(msg_id);
        worst != Probability::NEVER && worst.hits(self.draw(KeyedPurpose::Corrupt, msg_id)[1])
    }

    /// Whether a message is lost in a burst of the link or of a fault. Advances both
    /// Gilbert-Elliott chains.
    #[inline(always)]
    fn burst_loses(
        &mut self,
        own: Option<Burst>,
        msg_id: MessageId,
        on_hop: MessageId,
        link: LinkId,
    ) -> bool {
        let by_fault = self.faults.burst(msg_id);
        if own.is_none() && by_fault.is_none() {
            return false;
        }
        let own =
            own.is_some_and(|burst| self.burst(KeyedPurpose::Burst, None, burst, on_hop, link));
        let fault = by_fault.is_some_and(|(fault, burst)| {
            self.burst(KeyedPurpose::FaultBurst, Some(fault), burst, on_hop, link)
        });
        own || fault
    }

    fn burst(
        &mut self,
        purpose: KeyedPurpose,
        fault: Option<usize>,
        burst: Burst,
        msg_id: MessageId,
        link: LinkId,
    ) -> bool {
        let [changes, loses] = self.draw(purpose, msg_id);
        let within = self.bursts.entry((fault, link)).or_insert(false);
        *within = if *within { !burst.ends.hits(changes) } else { burst.begins.hits(changes) };
        *within && burst.loss.hits(loses)
    }

    pub(crate) fn cut(&mut self, fault: usize, shape: CutShape) {
        self.faults.cuts.push(Cut { fault, shape });
        self.refresh_flags();
    }

    /// Applies a change to the messages in `scope` until the fault ends.
    pub(crate) fn change(&mut self, fault: usize, mut scope: Scope, change: Change) {
        // A connection's control packets use an extra kind, numbered after the protocol's message
        // kinds. A filter by kind never matches them.
        scope.kinds.iter_mut().for_each(|kinds| kinds.push(false));
        self.faults.begin((fault, None), scope, change);
        self.refresh_flags();
    }

    /// Like `change`, for one node of a fault that affects its nodes separately.
    pub(crate) fn change_part(&mut self, fault: usize, node: NodeId, scope: Scope, change: Change) {
        self.faults.begin((fault, Some(node)), scope, change);
        self.refresh_flags();
    }

    /// Ends a fault's change for one node.
    pub(crate) fn heal_part(&mut self, fault: usize, node: NodeId) {
        self.faults.end_part(fault, node);
        self.refresh_flags();
    }

    /// Ends all changes and partitions of a fault.
    pub(crate) fn heal(&mut self, fault: usize) {
        self.faults.end(fault);
        self.unmet.retain(|other| *other != fault);
        self.bursts.retain(|(of, _), _| *of != Some(fault));
        self.refresh_flags();
    }

    fn refresh_flags(&mut self) {
        self.is_faulty = !self.faults.is_empty();
        self.is_fast_path = self.is_plain && !self.is_faulty;
        self.may_duplicate = self.config.duplicates || self.faults.duplicates_any();
        self.may_need_hops =
            self.config.has_queues || self.faults.delays_any() || !self.queues.is_empty();
        self.find_detours();
    }

    #[inline(always)]
    fn draw(&self, purpose: KeyedPurpose, msg_id: MessageId) -> [u64; 2] {
        let [from, to] =
            [msg_id.from(), msg_id.to()].map(|node| u64::from(self.rng_keys[node.index()]));
        self.keyed.pair_packed(purpose, from << 32 | to, msg_id.key())
    }
}
