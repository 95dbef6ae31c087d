//! The network faults that are active, indexed by what they change.

use std::sync::Arc;

use super::message_id::MessageId;
use super::partitions::Cut;
use crate::distribution::Sampler;
use crate::plan::Burst;
use crate::protocol::NodeId;
use crate::random::Probability;

/// The change that a fault makes to the network.
#[derive(Clone, Debug)]
pub(crate) enum Change {
    /// Drops messages with this probability, in addition to the link's own loss.
    Loss(Probability),
    /// Replaces the link's latency.
    Latency(Arc<Sampler>),
    /// Duplicates messages with this probability, in addition to the link's own duplication.
    Duplicate(Probability),
    /// Corrupts messages with this probability, in addition to the link's own corruption.
    Corrupt(Probability),
    /// Drops messages in bursts, in addition to the link's own loss.
    Burst(Burst),
    /// Replaces the link's bandwidth, in bits per second.
    Bandwidth(u64),
    /// Holds messages at their sender until the fault ends.
    Clog,
}

/// A set of nodes, as one flag per node. `None` means all nodes.
pub(crate) type NodeSet = Option<Vec<bool>>;

/// The messages that a fault applies to.
#[derive(Clone, Debug, Default)]
pub(crate) struct Scope {
    /// Pairs of sender and receiver sets. Empty means all links.
    pub(crate) ends: Vec<(NodeSet, NodeSet)>,
    /// One flag per message kind. `None` means all kinds.
    pub(crate) kinds: Option<Vec<bool>>,
    /// The subtypes that are covered even if their kind is not.
    pub(crate) subtypes: Vec<usize>,
}

impl Scope {
    /// Whether the scope covers all links and kinds.
    pub(super) fn is_all(&self) -> bool {
        self.ends.is_empty() && self.kinds.is_none()
    }

    #[inline(always)]
    fn contains(&self, msg_id: MessageId) -> bool {
        self.is_all() || self.selects(msg_id)
    }

    #[inline(never)]
    fn selects(&self, msg_id: MessageId) -> bool {
        self.contains_link(msg_id.from(), msg_id.to())
            && (self.kinds.as_ref().is_none_or(|kinds| kinds[msg_id.kind()])
                || msg_id.subtype().is_some_and(|subtype| self.subtypes.contains(&subtype)))
    }

    pub(super) fn contains_link(&self, from: NodeId, to: NodeId) -> bool {
        let is =
            |flags: &NodeSet, node: NodeId| flags.as_ref().is_none_or(|flags| flags[node.index()]);
        self.ends.is_empty() || self.ends.iter().any(|(a, b)| is(a, from) && is(b, to))
    }
}

/// One active fault.
#[derive(Debug)]
struct Window {
    fault: usize,
    /// The affected node, if the fault affects several nodes one by one.
    part: Option<NodeId>,
    scope: Scope,
}

/// The active faults that change one property of a link, oldest first.
type Windows<T> = Vec<(Window, T)>;

/// All active network faults. Each message looks up every link property, such as loss or latency,
/// so each property has its own list.
#[derive(Debug, Default)]
pub(super) struct ActiveNetworkFaults {
    pub(super) cuts: Vec<Cut>,
    /// The links of the topology that each fault has cut.
    pub(super) cut_edges: Vec<(usize, Vec<usize>)>,
    loss: Windows<Probability>,
    duplicate: Windows<Probability>,
    corrupt: Windows<Probability>,
    latency: Windows<Arc<Sampler>>,
    burst: Windows<Burst>,
    bandwidth: Windows<u64>,
    clogs: Windows<()>,
    /// The total length of the `Windows` lists above.
    windows: usize,
}

impl ActiveNetworkFaults {
    pub(super) fn is_empty(&self) -> bool {
        self.cuts.is_empty() && self.windows == 0 && self.cut_edges.is_empty()
    }

    pub(super) fn duplicates_any(&self) -> bool {
        !self.duplicate.is_empty()
    }

    /// Whether a fault makes any message wait before it leaves.
    pub(super) fn delays_any(&self) -> bool {
        !self.clogs.is_empty() || !self.bandwidth.is_empty()
    }

    pub(super) fn begin(
        &mut self,
        (fault, part): (usize, Option<NodeId>),
        scope: Scope,
        change: Change,
    ) {
        let window = Window { fault, part, scope };
        self.windows += 1;
        match change {
            Change::Loss(probability) => self.loss.push((window, probability)),
            Change::Duplicate(probability) => self.duplicate.push((window, probability)),
            Change::Corrupt(probability) => self.corrupt.push((window, probability)),
            Change::Latency(sampler) => self.latency.push((window, sampler)),
            Change::Burst(burst) => self.burst.push((window, burst)),
            Change::Bandwidth(rate) => self.bandwidth.push((window, rate)),
            Change::Clog => self.clogs.push((window, ())),
        }
    }

    /// Ends a fault for one node.
    pub(super) fn end_part(&mut self, fault: usize, node: NodeId) {
        self.retain(&|window| window.fault != fault || window.part != Some(node));
    }

    /// Ends a fault.
    pub(super) fn end(&mut self, fault: usize) {
        self.cuts.retain(|cut| cut.fault != fault);
        self.retain(&|window| window.fault != fault);
        self.cut_edges.retain(|(of, _)| *of != fault);
    }

    fn retain(&mut self, keep: &dyn Fn(&Window) -> bool) {
        fn kept<T>(windows: &mut Windows<T>, keep: &dyn Fn(&Window) -> bool) -> usize {
            windows.retain(|(window, _)| keep(window));
            windows.len()
        }
        self.windows = kept(&mut self.loss, keep)
            + kept(&mut self.duplicate, keep)
            + kept(&mut self.corrupt, keep)
            + kept(&mut self.latency, keep)
            + kept(&mut self.burst, keep)
            + kept(&mut self.bandwidth, keep)
            + kept(&mut self.clogs, keep);
    }

    /// Whether this fault's partition or change of network conditions applies to a message.
    pub(super) fn applies(&self, fault: usize, msg_id: MessageId) -> bool {
        fn covers<T>(windows: &Windows<T>, fault: usize, msg_id: MessageId) -> bool {
            windows.iter().any(|(window, _)| window.fault == fault && window.scope.contains(msg_id))
        }
        self.cuts
            .iter()
            .any(|cut| cut.fault == fault && cut.shape.severs(msg_id.from(), msg_id.to()))
            || [&self.loss, &self.duplicate, &self.corrupt]
                .iter()
                .any(|all| covers(all, fault, msg_id))
            || covers(&self.latency, fault, msg_id)
            || covers(&self.burst, fault, msg_id)
            || covers(&self.bandwidth, fault, msg_id)
            || covers(&self.clogs, fault, msg_id)
    }

    pub(super) fn loss(&self, msg_id: MessageId) -> Probability {
        highest(&self.loss, msg_id)
    }

    pub(super) fn duplicate(&self, msg_id: MessageId) -> Probability {
        highest(&self.duplicate, msg_id)
    }

    pub(super) fn corrupt(&self, msg_id: MessageId) -> Probability {
        highest(&self.corrupt, msg_id)
    }

    pub(super) fn latency(&self, msg_id: MessageId) -> Option<&Sampler> {
        latest(&self.latency, msg_id).map(|(_, sampler)| &**sampler)
    }

    /// The burst loss that applies to a message, and the fault that causes it.
    pub(super) fn burst(&self, msg_id: MessageId) -> Option<(usize, Burst)> {
        latest(&self.burst, msg_id).map(|(window, burst)| (window.fault, *burst))
    }

    /// Whether a message is held at its sender.
    pub(super) fn clogs(&self, msg_id: MessageId) -> bool {
        latest(&self.clogs, msg_id).is_some()
    }

    /// Whether every message between two nodes is held.
    pub(super) fn clogs_all(&self, from: NodeId, to: NodeId) -> bool {
        self.clogs.iter().any(|(Window { scope, .. }, ())| {
            scope.kinds.is_none() && scope.contains_link(from, to)
        })
    }

    /// The bandwidth set by the latest fault whose scope matches.
    pub(super) fn bandwidth(&self, matches: impl Fn(&Scope) -> bool) -> Option<u64> {
        self.bandwidth.iter().rfind(|(window, _)| matches(&window.scope)).map(|(_, rate)| *rate)
    }
}

/// The highest probability among the faults that apply to a message.
#[inline(always)]
fn highest(windows: &Windows<Probability>, msg_id: MessageId) -> Probability {
    let mut highest = Probability::NEVER;
    for (window, probability) in windows {
        if *probability > highest && window.scope.contains(msg_id) {
            highest = *probability;
        }
    }
    highest
}

/// The latest fault that applies to a message.
#[inline(always)]
fn latest<T>(windows: &Windows<T>, msg_id: MessageId) -> Option<&(Window, T)> {
    windows.iter().rfind(|(window, _)| window.scope.contains(msg_id))
}
