//! Measures a run under constant load, for capacity curves.

use std::sync::Arc;

use super::{Period, length};
use crate::protocol::NodeId;
use crate::record::{EvidenceWriter, ResourceKind, ResourceUsage, SteadyState};
use crate::simulation::engine::Engine;
use crate::simulation::expectations::Results;
use crate::simulation::operation_log::{ALL_TIME, nearest_rank};
use crate::time::{SimTime, Span};

/// Something that does work at a limited rate.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Resource {
    Processor(NodeId),
    Disk(NodeId),
    Link(NodeId, NodeId),
    /// A link of the topology, by its index.
    PlaceLink(usize),
    /// A part of a node that reports its own [busy time](crate::effects::Effects::busy).
    Task(NodeId, Arc<str>),
}

/// The time for which each resource was busy.
#[derive(Debug, Default)]
pub(crate) struct BusyTimes(pub(crate) Vec<(Resource, Span)>);

impl BusyTimes {
    #[inline(never)]
    pub(crate) fn add_task(&mut self, node: NodeId, name: &Arc<str>, busy: Span) {
        self.add(Resource::Task(node, name.clone()), busy);
    }

    fn add(&mut self, resource: Resource, busy: Span) {
        match self.0.iter_mut().find(|(known, _)| *known == resource) {
            Some((_, total)) => total.0 = total.0.saturating_add(busy.0),
            None => self.0.push((resource, busy)),
        }
    }
}

impl<'a> dyn Engine<'a> + '_ {
    /// Counts a sync that begins now as busy time. Returns when it ends, which is normally at `end`.
    #[cold]
    pub(in crate::simulation) fn measure_sync(&mut self, node: NodeId, end: SimTime) -> SimTime {
        let now = self.now();
        let end = if self.plan().settings().has_instant_disks { now } else { end };
        if let Some(times) = &mut self.env_mut().busy_times {
            times.add(Resource::Disk(node), end.since(now));
        }
        end
    }

    pub(in crate::simulation) fn store_steady_state(&self, results: &mut Results) {
        let (env, end) = (self.env(), self.now());
        let Some(times) = env.busy_times.as_ref().filter(|_| !self.is_cut_short()) else { return };
        let output = results.output.as_ref().filter(|output| output.is_main);
        let start = output.map_or_else(|| self.active_period(), |output| output.period).0;
        let stop = self.plan().workload.as_ref().and_then(|workload| workload.stop);
        let stop = stop.filter(|_| output.is_none()).unwrap_or(ALL_TIME.1);
        let loaded = length((start, stop.min(end))).0.max(1);
        let window = (start.after(Span(loaded / 4)), stop);
        let mut state = SteadyState::default();
        if let Some(output) = output {
            // Output need not be proportional to input, so count by how much the lag grew. The
            // highest latency does not depend on the phase of windows and commits.
            let (log, half) = (&env.output_log, loaded / 8 * 3);
            let middle = window.0.after(Span(half));
            let growth = |latency: &dyn Fn(Period) -> Span| {
                let later =
                    latency((middle, end.after(Span(1)))).max(output.backlog.unwrap_or_default());
                later.0.saturating_sub(latency((window.0, middle)).0)
            };
            let growth = growth(&|period| log.highest_latency(period))
                .min(growth(&|period| log.lasting_latency(period)));
            let latency = log.latency(window, &[]);
            state.latency_ns = (latency.count > 0).then_some([latency.p50, latency.p99]);
            state.offered = half;
            state.completed = state.latency_ns.map_or(0, |_| half.saturating_sub(growth));
        } else {
            let mut latencies = env.operation_log.latencies(window);
            latencies.sort_unstable();
            let [p50, p99] = [2, 100].map(|one_in| nearest_rank(&latencies, one_in));
            state.latency_ns = p50.zip(p99).map(Into::into);
            state.offered = env.operation_log.called(window).0;
            state.completed = latencies.len() as u64;
        }
        for (resource, busy) in times.0.iter().filter(|(_, busy)| busy.0 > 0) {
            let (kind, name) = self.describe_resource(resource);
            let load = (busy.0 / loaded.div_ceil(1000)).min(1000);
            state.resources.push(ResourceUsage { kind, name, load });
        }
        for node in &self.plan().nodes {
            let metric = format!("waiting_{}_mean_milli", node.name);
            if let load @ 1.. = results.assessment.metric(&metric).unsigned_abs() {
                let (kind, name) = (ResourceKind::Workers, node.name.clone());
                state.resources.push(ResourceUsage { kind, name, load });
            }
        }
        EvidenceWriter(&mut results.assessment.metrics).steady_state(&state);
    }

    fn describe_resource(&self, resource: &Resource) -> (ResourceKind, String) {
        let env = self.env();
        let node = |id: &NodeId| {
            let status = env.status_changes.iter().rfind(|change| change.node == id.0);
            if status.is_some_and(|change| env.leads(change)) {
                "the leader"
            } else {
                env.name(*id)
            }
        };
        match resource {
            Resource::Processor(id) => (ResourceKind::Processor, node(id).to_owned()),
            Resource::Disk(id) => (ResourceKind::Disk, node(id).to_owned()),
            Resource::Link(from, to) => {
                (ResourceKind::Link, format!("{} to {}", node(from), node(to)))
            }
            Resource::PlaceLink(index) => {
                let topology = self.plan().network.topology.as_ref().expect("it has a link");
                let link = &topology.links[*index];
                let [from, to] = [link.from, link.to].map(|place| &topology.places[place].name);
                (ResourceKind::Link, format!("{from} to {to}"))
            }
            Resource::Task(id, name) => {
                (ResourceKind::Task, format!("`{name}` on {}", env.name(*id)))
            }
        }
    }
}
