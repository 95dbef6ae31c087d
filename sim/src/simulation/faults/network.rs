//! Faults that degrade the network: loss, latency, duplication, corruption, bandwidth limits and
//! clogs. A *clog* holds messages at their sender until it ends.

use std::sync::Arc;

use rehearsal_core::sort::CompactSort;

use super::InjectedFault;
use crate::distribution::{Distribution, Sampler};
use crate::plan::{self, LinkSelector, NetworkChange, Target};
use crate::protocol::NodeId;
use crate::random::{Probability, Stream};
use crate::record::{FaultType, NodeFault};
use crate::simulation::engine::Engine;
use crate::simulation::environment::Tag;
use crate::simulation::event::UntypedEvent;
use crate::simulation::network::{Change, NodeSet, Scope};
use crate::time::Span;

impl<'a> dyn Engine<'a> + '_ {
    /// Adds message loss to every link.
    pub(super) fn add_loss(
        &mut self,
        occurrence: usize,
        probability: Probability,
    ) -> InjectedFault {
        self.begin_network_fault(occurrence, Scope::default(), Change::Loss(probability));
        self.env_mut().count("loss_windows", 1);
        self.network_fault(
            ("loss", FaultType::Loss),
            format!("{} %", percent(probability)),
            Vec::new(),
        )
    }

    /// Overrides the latency of every link.
    pub(super) fn override_latency(
        &mut self,
        occurrence: usize,
        distribution: &Distribution,
    ) -> InjectedFault {
        let sampler = self.fault_sampler(occurrence);
        self.begin_network_fault(occurrence, Scope::default(), Change::Latency(sampler));
        self.env_mut().count("latency_windows", 1);
        self.network_fault(("latency", FaultType::Latency), distribution.to_string(), Vec::new())
    }

    /// Begins a network fault that applies to selected links and message kinds.
    pub(super) fn degrade_network(
        &mut self,
        occurrence: usize,
        fault: &NetworkChange,
    ) -> Option<InjectedFault> {
        let NetworkChange { change, scope } = fault;
        let mut rng = self.choices(occurrence);
        let Endpoints { ends, label, groups } =
            self.endpoints(occurrence, &scope.ends, &mut rng)?;
        let names = self.env().metadata.messages;
        let kinds = match scope.messages.as_slice() {
            [] => None,
            some => Some((0..names.len()).map(|kind| some.contains(&kind)).collect()),
        };
        let (changed, metric, what) = self.describe_change(occurrence, change);
        let subtypes = scope.messages.iter().filter_map(|kind| kind.checked_sub(names.len()));
        let subtypes = subtypes.collect();
        self.begin_network_fault(occurrence, Scope { ends, kinds, subtypes }, changed);
        self.env_mut().count(metric, 1);
        let name = |kind: &usize| match names.get(*kind) {
            Some(name) => *name,
            None => &self.env().subtypes[kind - names.len()],
        };
        let messages: Vec<&str> = scope.messages.iter().map(name).collect();
        let parts = [what, label, messages.join(" ")];
        let parts: Vec<String> = parts.into_iter().filter(|part| !part.is_empty()).collect();
        let kind = (change.kind(), fault_type(change));
        let injected = self.network_fault(kind, parts.join(", "), groups.concat());
        let links: Vec<[&[NodeId]; 2]> = match (&groups[..], &scope.ends) {
            ([from, to], LinkSelector::Directed { .. }) => vec![[from, to]],
            ([one, other], _) => vec![[one, other], [other, one]],
            ([at], _) => vec![[at, &[]], [&[], at]],
            _ => Vec::new(),
        };
        let injected = injected.filtered(&links, &messages);
        Some(InjectedFault { groups, ..injected })
    }

    /// Describes a network fault that has the same label in the timeline and in the trace.
    pub(super) fn network_fault(
        &self,
        (kind, fault_type): (&'static str, FaultType),
        label: String,
        nodes: Vec<NodeId>,
    ) -> InjectedFault {
        let targets = self.env().names(&nodes);
        InjectedFault::nodes(kind, label.clone(), nodes).traced(fault_type, targets, label, None)
    }

    /// The sampler for the first distribution, such as a latency, among the parameters of an
    /// occurrence's fault.
    pub(super) fn fault_sampler(&self, occurrence: usize) -> Arc<Sampler> {
        let env = self.env();
        Arc::clone(&env.compiled.faults[env.faults.occurrences[occurrence].fault].samplers[0])
    }

    /// Returns the change to apply to the network, the metric that counts it, and its description.
    fn describe_change(
        &self,
        occurrence: usize,
        change: &plan::Change,
    ) -> (Change, &'static str, String) {
        let share = |probability: Probability| format!("{} %", percent(probability));
        match change {
            plan::Change::Loss(probability) => {
                (Change::Loss(*probability), "loss_windows", share(*probability))
            }
            plan::Change::Latency(distribution) => (
                Change::Latency(self.fault_sampler(occurrence)),
                "latency_windows",
                distribution.to_string(),
            ),
            plan::Change::Duplicate(probability) => {
                (Change::Duplicate(*probability), "duplicate_windows", share(*probability))
            }
            plan::Change::Corrupt(probability) => {
                (Change::Corrupt(*probability), "corrupt_windows", share(*probability))
            }
            plan::Change::Burst(burst) => {
                let plan::Burst { begins, ends, loss } = burst;
                let [begins, ends, loss] =
                    [begins, ends, loss].map(|probability| share(*probability));
                let text = format!("{loss} lost, begins {begins}, ends {ends}");
                (Change::Burst(*burst), "burst_windows", text)
            }
            plan::Change::Bandwidth(rate) => {
                (Change::Bandwidth((*rate).max(1)), "bandwidth_windows", format!("{rate} bit/s"))
            }
            plan::Change::Clog => (Change::Clog, "clogs", String::new()),
        }
    }

    /// Resolves the senders and receivers of a network fault. Returns `None` if a named side has no
    /// nodes.
    fn endpoints(
        &self,
        occurrence: usize,
        ends: &LinkSelector,
        rng: &mut Stream,
    ) -> Option<Endpoints> {
        let mut resolved = self.resolve_together(&ends.targets(), occurrence, rng).into_iter();
        let mut all = |targets: &[Target]| {
            let found = resolved.by_ref().take(targets.len()).flatten();
            let mut found: Vec<NodeId> = found.collect();
            found.compact_sort();
            found.dedup();
            found
        };
        let flags = |ids: &[NodeId]| self.node_flags(ids);
        let is_all = |targets: &[Target]| targets.is_empty();
        match ends {
            LinkSelector::All => Some(Endpoints::default()),
            LinkSelector::Directed { from, to } => {
                let (a, b) = (all(from), all(to));
                let is_empty = (a.is_empty() && !is_all(from)) || (b.is_empty() && !is_all(to));
                let side = |ids: &[NodeId]| if ids.is_empty() { None } else { Some(flags(ids)) };
                let name = |ids: &[NodeId]| {
                    if ids.is_empty() { "all".to_owned() } else { self.label(ids) }
                };
                let label = format!("{} -> {}", name(&a), name(&b));
                let ends = vec![(side(&a), side(&b))];
                (!is_empty).then(|| Endpoints { ends, label, groups: vec![a, b] })
            }
            LinkSelector::Between(a, b) => {
                let (a, b) = (all(a), all(b));
                let label = format!("{} <-> {}", self.label(&a), self.label(&b));
                let ends =
                    vec![(Some(flags(&a)), Some(flags(&b))), (Some(flags(&b)), Some(flags(&a)))];
                let is_empty = a.is_empty() || b.is_empty();
                (!is_empty).then(|| Endpoints { ends, label, groups: vec![a, b] })
            }
            LinkSelector::At(targets) => {
                let at = all(targets);
                let ends = vec![(Some(flags(&at)), None), (None, Some(flags(&at)))];
                let label = self.label(&at);
                (!at.is_empty()).then(|| Endpoints { ends, label, groups: vec![at] })
            }
        }
    }

    /// Converts a list of nodes to one flag per node.
    pub(super) fn node_flags(&self, ids: &[NodeId]) -> Vec<bool> {
        let mut flags = vec![false; self.plan().nodes.len()];
        for id in ids {
            flags[id.index()] = true;
        }
        flags
    }

    fn begin_network_fault(&mut self, occurrence: usize, scope: Scope, change: Change) {
        self.env_mut().network.change(occurrence, scope, change);
        self.on_network_change();
    }

    /// Ends a network fault or a partition.
    pub(super) fn end_network_fault(&mut self, occurrence: usize) {
        self.env_mut().network.heal(occurrence);
        self.on_network_change();
    }

    /// Clogs each target separately, from a random time in the first half of the fault to a random
    /// time in the second. This is FoundationDB's swizzle-clogging
    /// (`fdbserver/workloads/RandomClogging.cpp`).
    pub(super) fn swizzle(
        &mut self,
        occurrence: usize,
        targets: &[Target],
    ) -> Option<InjectedFault> {
        let mut rng = self.choices(occurrence);
        let targets: Vec<&Target> = targets.iter().collect();
        let mut nodes = self.resolve_together(&targets, occurrence, &mut rng).concat();
        nodes.compact_sort();
        nodes.dedup();
        if nodes.is_empty() {
            return None;
        }
        let left = self.env().end.since(self.now());
        let fault = self.faults().occurrences[occurrence].fault;
        let lasts = self.plan().faults[fault].lasts.unwrap_or(left).min(left);
        let half = lasts.0 / 2;
        let number = u32::try_from(occurrence).expect("fewer than 2^32 fault occurrences");
        for node in &nodes {
            let begins = Span(rng.below(half.max(1)));
            let ends = Span(half.saturating_add(rng.below((lasts.0 - half).max(1))));
            for (wait, clogs) in [(begins, true), (ends, false)] {
                let at = self.now().after(wait);
                self.schedule(at, UntypedEvent::Swizzle { occurrence: number, node: *node, clogs });
            }
        }
        self.env_mut().count("clogs", nodes.len() as u64);
        Some(self.network_fault(("swizzle", FaultType::Swizzle), self.label(&nodes), nodes))
    }

    /// Clogs or unclogs one node of a `swizzle` fault, unless the fault has ended.
    pub(in crate::simulation) fn step_swizzle(
        &mut self,
        occurrence: usize,
        node: NodeId,
        clogs: bool,
    ) {
        if self.faults().occurrences[occurrence].band.is_none() {
            return;
        }
        self.env_mut().digest(Tag::Swizzle, u64::from(node.0), occurrence as u64, u64::from(clogs));
        self.record_action(occurrence, node, clogs);
        if clogs {
            let flags = self.node_flags(&[node]);
            let ends = vec![(Some(flags.clone()), None), (None, Some(flags))];
            let scope = Scope { ends, ..Scope::default() };
            self.env_mut().network.change_part(occurrence, node, scope, Change::Clog);
        } else {
            self.env_mut().network.heal_part(occurrence, node);
        }
        self.env_mut().causes(|causes| causes.on_fault_action(occurrence));
        let fault = if clogs { NodeFault::Clog } else { NodeFault::Unclog };
        self.env_mut().trace_fault(node, fault, "");
        self.on_network_change();
    }
}

/// The resolved senders and receivers of a network fault.
#[derive(Default)]
struct Endpoints {
    /// Pairs of sender and receiver sets.
    ends: Vec<(NodeSet, NodeSet)>,
    /// The endpoints as text, such as `n1 -> n2`.
    label: String,
    /// The nodes on each side.
    groups: Vec<Vec<NodeId>>,
}

fn fault_type(change: &plan::Change) -> FaultType {
    match change {
        plan::Change::Loss(_) => FaultType::Loss,
        plan::Change::Latency(_) => FaultType::Latency,
        plan::Change::Duplicate(_) => FaultType::Duplication,
        plan::Change::Corrupt(_) => FaultType::Corruption,
        plan::Change::Burst(_) => FaultType::BurstLoss,
        plan::Change::Bandwidth(_) => FaultType::Bandwidth,
        plan::Change::Clog => FaultType::Clog,
    }
}

/// A percentage with at most four decimals and no trailing zeros.
fn percent(probability: Probability) -> String {
    let text = format!("{:.4}", probability.to_f64() * 100.0);
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}
