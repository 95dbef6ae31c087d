//! Fault injection: scheduling faults, resolving their targets, applying them and ending them.
//!
//! A fault in the plan can occur more than once. Each *occurrence* has an index, which identifies
//! its changes to the network and its `FaultBand`, the interval that the run record shows for it.
//! An occurrence *holds* the nodes that it has crashed or paused, and restarts or resumes them when
//! it ends.

mod budget;
mod clocks;
mod disks;
mod effects;
mod execution;
mod network;
mod partitions;
mod process;
mod rollouts;
mod schedule;
mod signals;
mod targets;

use rehearsal_core::sorted::{SortedMap, SortedSet};

use super::engine::Engine;
use super::environment::Tag;
use super::event::UntypedEvent;
use crate::plan::{DiskFault, Fault, Plan, ProcessFault};
use crate::protocol::NodeId;
use crate::record::{
    self, Detail, FaultAction, FaultBand, FaultScope, FaultType, MessageFilter, RowKind,
};

pub(super) use effects::Ineffective;
use effects::Observations;
use execution::CrashLoops;
use rollouts::Rollout;
pub(crate) use schedule::CompiledFault;
use schedule::{ScheduledFault, Triggers};
use signals::Stopping;

/// The state of fault injection in one run.
#[derive(Debug, Default)]
pub(crate) struct Faults {
    /// All fault occurrences, including those that have not begun, in the order in which they were
    /// scheduled.
    occurrences: Vec<ScheduledFault>,
    /// The faults of the plan that have occurred at least once.
    occurred: SortedSet<usize>,
    /// For each occurrence, the nodes that it keeps down or paused.
    held: SortedMap<usize, Vec<NodeId>>,
    /// The processes that are in a crash loop.
    loops: CrashLoops,
    /// The processes that have received SIGTERM and are still running.
    stopping: SortedMap<NodeId, Stopping>,
    /// The processes that are down on a host that is known to be up.
    killed: SortedSet<NodeId>,
    /// The rolling restarts in progress, by occurrence.
    rollouts: SortedMap<usize, Rollout>,
    /// For each active disk fault occurrence, the nodes that it affects.
    disks_hit: SortedMap<usize, Vec<NodeId>>,
    /// The faults that wait for a trigger.
    pub(crate) triggers: Triggers,
    observed: Observations,
    /// The faults of the plan that were skipped at least once to stay within their budget.
    over_budget: SortedSet<usize>,
    /// Whether a budget check has ever found that the protocol keeps its quorum under a fault.
    has_tolerated_a_fault: bool,
    /// How often each process has exited by itself.
    pub(super) exits: SortedMap<NodeId, u32>,
}

impl Faults {
    /// Whether any temporary fault is active.
    pub(super) fn has_temporary(&self, plan: &Plan) -> bool {
        let mut active = self.occurrences.iter().filter(|occurrence| occurrence.band.is_some());
        active.any(|occurrence| plan.faults[occurrence.fault].lasts.is_some())
    }
}

/// Describes an injected fault for the run record and the trace.
struct InjectedFault {
    /// The kind of fault, such as `crash`, which selects its lane in the timeline.
    kind: &'static str,
    /// The targets as text, such as `n3` or `n1 n2 | n3`.
    label: String,
    /// The affected nodes. Empty if the fault affects the whole network.
    nodes: Vec<NodeId>,
    /// The affected nodes by group, such as the sides of a partition. Empty if there are no groups.
    groups: Vec<Vec<NodeId>>,
    /// The scope and label of the fault's trace rows, or `None` if each node gets its own row.
    traced: Option<(Box<FaultScope>, String)>,
    /// Whether the fault has no duration, and so no interval in the timeline.
    is_instant: bool,
}

impl InjectedFault {
    /// Describes a fault without trace rows of its own, such as a crash, which is traced per node.
    fn nodes(kind: &'static str, label: String, nodes: Vec<NodeId>) -> InjectedFault {
        InjectedFault { kind, label, nodes, groups: Vec::new(), traced: None, is_instant: false }
    }

    /// Gives the fault a trace row when it begins, and one when it ends.
    fn traced(
        self,
        kind: FaultType,
        targets: Vec<String>,
        label: String,
        amount: Option<String>,
    ) -> InjectedFault {
        InjectedFault { traced: Some((FaultScope::new(kind, targets, amount), label)), ..self }
    }

    /// Records the senders, receivers and message types that a network fault applies to.
    fn filtered(mut self, links: &[[&[NodeId]; 2]], types: &[&str]) -> InjectedFault {
        if let Some((scope, _)) = &mut self.traced {
            let numbers = |ids: &[NodeId]| ids.iter().map(|id| id.0).collect();
            scope.filter = Some(MessageFilter {
                links: links.iter().map(|link| link.map(numbers)).collect(),
                types: types.iter().map(|name| (*name).to_owned()).collect(),
            });
        }
        self
    }
}

impl<'a> dyn Engine<'a> + '_ {
    /// Begins a fault occurrence, and schedules its end and the fault's next occurrence.
    pub(in crate::simulation) fn fault_begins(&mut self, occurrence: usize) {
        let plan = self.plan();
        let fault = self.faults().occurrences[occurrence].fault;
        let planned = &plan.faults[fault];
        self.env_mut().digest(Tag::FaultBegins, occurrence as u64, 0, 0);
        let nth = self.faults().occurrences[occurrence].nth;
        self.faults_mut().occurred.insert(fault);
        self.schedule_next(fault, nth);
        let injected = self.admit(occurrence).then(|| self.inject(occurrence, &planned.fault));
        let Some(injected) = injected.flatten() else {
            self.env_mut().count("faults_missed", 1);
            self.env_mut().trace(RowKind::Fault, None, Detail::NoTarget, "");
            return;
        };
        self.update_last_fault_end();
        self.record_occurrence(occurrence, &injected);
        self.observe(occurrence, &injected.nodes);
        let InjectedFault { kind, label, nodes, mut traced, is_instant, .. } = injected;
        if let Some((scope, label)) = &mut traced {
            let uses = self.env().uses;
            scope.is_inert = uses.is_some_and(|it| it.missing_for(&planned.fault, plan).is_some());
            self.env_mut().trace(RowKind::Fault, None, Detail::FaultBegins(scope.clone()), label);
        }
        if plan.settings().drop_in_flight {
            self.drop_partitioned();
        }
        if is_instant {
            return;
        }
        self.faults_mut().occurrences[occurrence].traced = traced;
        self.open_band(occurrence, kind, label, &nodes);
        // After a `stop`, or a `kill` with an exit time, each process restarts on its own schedule.
        let is_stop = matches!(self.process_fault(occurrence), Some(ProcessFault::Stop { .. }))
            || (self.is_kill(occurrence) && self.has_exit_times());
        let lasts_until = planned.lasts.filter(|_| !is_stop).map(|lasts| self.now().after(lasts));
        let healed = plan.heal.filter(|_| planned.fault.ends_at_heal());
        if let Some(at) = lasts_until.into_iter().chain(healed).min() {
            let number = u32::try_from(occurrence).expect("fewer than 2^32 fault occurrences");
            self.schedule(at, UntypedEvent::FaultEnds(number));
        }
    }

    /// Applies a fault. Returns `None` if it finds no target.
    fn inject(&mut self, occurrence: usize, fault: &Fault) -> Option<InjectedFault> {
        let refinement = self.process_fault(occurrence);
        match fault {
            Fault::Crash(target) => match refinement {
                Some(ProcessFault::Kill) => self.kill_all(occurrence, target),
                Some(ProcessFault::Stop { grace }) => self.stop_all(occurrence, target, grace),
                _ => self.crash_all(occurrence, target, "crash"),
            },
            Fault::CrashLoop { nodes, .. } if refinement.is_some() => {
                self.begin_rollout(occurrence, nodes)
            }
            Fault::PowerOff(target) => self.crash_all(occurrence, target, "power-off"),
            Fault::Restart(target) => self.restart_all(occurrence, target),
            Fault::Pause(target) => self.pause_all(occurrence, target),
            Fault::Partition(groups) => self.partition(occurrence, groups),
            Fault::OneWay { from, to } => self.one_way(occurrence, from, to),
            Fault::Loss(probability) => Some(self.add_loss(occurrence, *probability)),
            Fault::Latency(distribution) => Some(self.override_latency(occurrence, distribution)),
            Fault::Weather(change) => self.degrade_network(occurrence, change),
            Fault::Swizzle(targets) => self.swizzle(occurrence, targets),
            Fault::Bridge(target) => self.bridge(occurrence, target),
            Fault::Ring => self.majorities_ring(occurrence),
            Fault::CutLinks(links) => Some(self.cut_links(occurrence, links)),
            Fault::Slow { nodes, .. } => self.slow_down(occurrence, nodes),
            Fault::CrashLoop { nodes, .. } => self.begin_loop(occurrence, nodes),
            Fault::ClockJump { nodes, by } => self.jump(occurrence, nodes, *by),
            Fault::ClockDrift { nodes, by } => self.drift(occurrence, nodes, *by),
            Fault::ClockOffset { nodes, by } => self.offset_clocks(occurrence, nodes, *by),
            Fault::ClockFreeze(nodes) => self.freeze(occurrence, nodes),
            Fault::Fire { nodes, timer } => self.fire_all(occurrence, nodes, *timer),
            Fault::Disk { target, fault } => self.disk_fault(occurrence, target, fault),
        }
    }

    /// Ends a fault occurrence. Only the nodes that it still keeps down or paused are restarted or
    /// resumed, because another fault may have taken over the rest.
    pub(in crate::simulation) fn fault_ends(&mut self, occurrence: usize) {
        self.env_mut().digest(Tag::FaultEnds, occurrence as u64, 0, 0);
        if self.faults().occurrences[occurrence].band.is_none() {
            return;
        }
        self.update_last_fault_end();
        self.record_end(occurrence);
        self.observe_end(occurrence);
        self.close_band(occurrence);
        let held = self.faults_mut().held.remove(&occurrence).unwrap_or_default();
        let plan = self.plan();
        match &plan.faults[self.faults().occurrences[occurrence].fault].fault {
            Fault::Crash(_) | Fault::PowerOff(_) | Fault::Disk { fault: DiskFault::Wipe, .. } => {
                self.restart_held(held);
            }
            Fault::Pause(_) => self.resume_held(held),
            Fault::Disk { fault, .. } => self.disk_fault_ends(occurrence, fault),
            Fault::Restart(_) | Fault::ClockJump { .. } | Fault::Fire { .. } => {}
            Fault::Partition(_)
            | Fault::OneWay { .. }
            | Fault::Loss(_)
            | Fault::Latency(_)
            | Fault::Weather(_)
            | Fault::Swizzle(_)
            | Fault::Bridge(_)
            | Fault::Ring
            | Fault::CutLinks(_) => self.end_network_fault(occurrence),
            Fault::Slow { .. } => self.speed_up(occurrence),
            Fault::CrashLoop { .. } if self.process_fault(occurrence).is_some() => {
                self.end_rollout(occurrence, held);
            }
            Fault::CrashLoop { .. } => self.end_loop(occurrence),
            Fault::ClockDrift { by, .. } => self.end_drift(occurrence, *by),
            Fault::ClockOffset { by, .. } => self.end_offset(occurrence, *by),
            Fault::ClockFreeze(_) => self.unfreeze_clocks(occurrence),
        }
        if let Some((scope, label)) = self.faults_mut().occurrences[occurrence].traced.take() {
            self.env_mut().trace(RowKind::Fault, None, Detail::FaultEnds(scope), &label);
        }
    }

    fn process_fault(&self, occurrence: usize) -> Option<ProcessFault> {
        self.plan().process_fault(self.faults().occurrences[occurrence].fault)
    }

    /// Moves `last_fault_end` to the present. Progress and recovery are measured from that time.
    fn update_last_fault_end(&mut self) {
        let env = self.env_mut();
        env.last_fault_end = env.now;
    }

    /// Adds an occurrence and its targets to the run record.
    fn record_occurrence(&mut self, occurrence: usize, injected: &InjectedFault) {
        let numbers = |ids: &[NodeId]| ids.iter().map(|id| id.0).collect::<Vec<u32>>();
        let mut groups: Vec<Vec<u32>> = injected.groups.iter().map(|ids| numbers(ids)).collect();
        if groups.is_empty() && !injected.nodes.is_empty() {
            groups.push(numbers(&injected.nodes));
        }
        let env = self.env_mut();
        let occurrence = &mut env.faults.occurrences[occurrence];
        occurrence.record_index = Some(env.fault_log.len());
        env.fault_log.push(record::FaultOccurrence {
            fault: occurrence.fault,
            from_ns: env.now.0,
            groups,
            ..record::FaultOccurrence::default()
        });
    }

    /// Records the end time of an occurrence that was not superseded by another fault.
    fn record_end(&mut self, occurrence: usize) {
        let env = self.env_mut();
        if let Some(record_index) = env.faults.occurrences[occurrence].record_index {
            env.fault_log[record_index].to_ns = Some(env.now.0);
        }
    }

    /// Records that an occurrence starts or stops affecting one node, as in a crash loop.
    fn record_action(&mut self, occurrence: usize, node: NodeId, begins: bool) {
        let env = self.env_mut();
        if let Some(record_index) = env.faults.occurrences[occurrence].record_index {
            let turn = FaultAction { at_ns: env.now.0, node: node.0, begins };
            env.fault_log[record_index].turns.push(turn);
        }
    }

    /// Removes a node that crashes or restarts from all fault occurrences that keep it down or
    /// paused. An occurrence with no remaining nodes ends.
    fn release_node(&mut self, id: NodeId) {
        let mut over = Vec::new();
        self.faults_mut().held.retain(|occurrence, held| {
            let before = held.len();
            held.retain(|node| *node != id);
            let is_over = held.is_empty() && before > 0;
            over.extend(is_over.then_some(*occurrence));
            !held.is_empty()
        });
        over.extend(self.faults_mut().stopping.remove(&id).map(|stopping| stopping.occurrence));
        for occurrence in over {
            let Faults { held, stopping, rollouts, .. } = self.faults();
            let continues = held.contains_key(&occurrence)
                || rollouts.contains_key(&occurrence)
                || stopping.values().any(|stopping| stopping.occurrence == occurrence);
            if !continues {
                self.close_band(occurrence);
            }
        }
    }

    /// Records the nodes that an occurrence keeps down or paused.
    fn hold(&mut self, occurrence: usize, nodes: &[NodeId]) {
        if !nodes.is_empty() {
            self.faults_mut().held.insert(occurrence, nodes.to_vec());
        }
    }

    fn open_band(&mut self, occurrence: usize, kind: &str, label: String, nodes: &[NodeId]) {
        let env = self.env_mut();
        env.faults.occurrences[occurrence].band = Some(env.bands.len());
        env.bands.push(FaultBand {
            kind: kind.to_owned(),
            label,
            from_ns: env.now.0,
            to_ns: None,
            nodes: env.names(nodes),
        });
    }

    fn close_band(&mut self, occurrence: usize) {
        let env = self.env_mut();
        if let Some(band) = env.faults.occurrences[occurrence].band.take() {
            env.bands[band].to_ns.get_or_insert(env.now.0);
        }
    }

    /// Joins the names of nodes with spaces.
    fn label(&self, nodes: &[NodeId]) -> String {
        self.env().names(nodes).join(" ")
    }
}
