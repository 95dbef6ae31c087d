//! Finds the scripted faults that had no effect on a run. Nothing here changes the run.

use rehearsal_core::sorted::SortedSet;

use crate::assessment::Assessment;
use crate::plan::{Change, DiskFault, Expect, Fault, NetworkChange, OnMiss, Target};
use crate::protocol::NodeId;
use crate::random::Probability;
use crate::simulation::disk::Activity;
use crate::simulation::engine::Engine;
use crate::uses::{Feature, Uses};

/// The evidence collected so far on whether the plan's faults had an effect.
#[derive(Debug, Default)]
pub(super) struct Observations {
    /// The faults that hit a node at least once, by index in the plan.
    hit: SortedSet<usize>,
    /// The faults that are known to have had an effect.
    effective: SortedSet<usize>,
    /// The partitions that missed because no server was left for `others`.
    without_others: SortedSet<usize>,
    disks: Vec<FaultyDisk>,
    /// The active clock and processor faults, each with a target that was down when the fault
    /// began.
    down: Vec<(usize, NodeId)>,
}

/// One disk during one occurrence of a fault.
#[derive(Debug)]
struct FaultyDisk {
    occurrence: usize,
    node: NodeId,
    at_start: Activity,
    /// `None` while the fault lasts.
    at_end: Option<Activity>,
    /// Whether the node started and found an unreadable record.
    was_misread: bool,
}

/// A scripted fault that had no effect on the run.
pub(in crate::simulation) struct Ineffective {
    /// The fault's index in the plan.
    pub(in crate::simulation) fault: usize,
    pub(in crate::simulation) reason: String,
    /// Whether the fault could have an effect with another seed.
    pub(in crate::simulation) is_by_chance: bool,
}

impl<'a> dyn Engine<'a> + '_ {
    fn observes_faults(&self) -> bool {
        self.plan().fault_check().on_miss != OnMiss::Ignore && self.env().uses.is_some()
    }

    /// Starts to track whether a fault occurrence has an effect, once its targets are resolved.
    pub(super) fn observe(&mut self, occurrence: usize, nodes: &[NodeId]) {
        let (plan, index) = (self.plan(), self.faults().occurrences[occurrence].fault);
        self.faults_mut().observed.hit.insert(index);
        let Some(uses) = self.env().uses.filter(|_| self.observes_faults()) else { return };
        let fault = &plan.faults[index].fault;
        let feature = Feature::needed_by(fault);
        if feature == Some(Feature::Disk) {
            for node in nodes.iter().copied() {
                let at_start = self.activity(node);
                let disk =
                    FaultyDisk { occurrence, node, at_start, at_end: None, was_misread: false };
                self.faults_mut().observed.disks.push(disk);
            }
        } else if is_in_network(fault) {
            self.observe_network(occurrence, fault);
        } else if feature.is_some()
            || matches!(fault, Fault::Slow { .. } | Fault::ClockDrift { .. })
        {
            let role = |id: NodeId| plan.nodes[id.index()].role;
            for id in nodes
                .iter()
                .copied()
                .filter(|id| feature.is_none_or(|it| uses.has_on(it, role(*id))))
            {
                if self.node(id).is_up() {
                    self.observe_effect(occurrence);
                } else {
                    self.faults_mut().observed.down.push((occurrence, id));
                }
            }
        } else if !matches!(fault, Fault::CrashLoop { .. }) {
            self.observe_effect(occurrence);
        }
    }

    /// Records that an occurrence of a fault had an effect.
    pub(super) fn observe_effect(&mut self, occurrence: usize) {
        let faults = self.faults_mut();
        faults.observed.effective.insert(faults.occurrences[occurrence].fault);
    }

    /// Records that the named groups of a partition left no server for `others`.
    pub(super) fn observe_no_others(&mut self, occurrence: usize) {
        let faults = self.faults_mut();
        faults.observed.without_others.insert(faults.occurrences[occurrence].fault);
    }

    /// Warns of the faults whose time or trigger never came. Among generated faults, whose misses
    /// are not reported, it warns only of scripted ones, and also if they never hit a node.
    pub(in crate::simulation) fn warn_of_faults_not_injected(&self, run: &mut Assessment) {
        let (all, check) = (self.plan().faults.len(), self.plan().fault_check());
        let written = if check.is_generated { check.scripted.min(all) } else { all };
        let (mut never, mut missed) = (0, 0);
        for (index, planned) in self.plan().faults[..written].iter().enumerate() {
            if check.is_generated && self.may_miss(index, &planned.fault) {
                continue;
            }
            if !self.faults().occurred.contains(&index) {
                never += 1;
            } else if check.is_generated && !self.faults().observed.hit.contains(&index) {
                missed += u64::from(self.why_missed(index, &planned.fault).is_some());
            }
        }
        run.warn_count("faults never injected", never);
        run.warn_count("scripted faults that hit no node", missed);
    }

    fn observe_network(&mut self, occurrence: usize, fault: &Fault) {
        self.env_mut().network.observe(occurrence);
        let is_bandwidth =
            matches!(fault, Fault::Weather(NetworkChange { change: Change::Bandwidth(_), .. }));
        // Bandwidth limits and cuts with `drop_in_flight` also affect messages that were sent
        // earlier.
        if is_bandwidth || (self.plan().settings().drop_in_flight && is_cut(fault)) {
            let mut in_flight = self.env().held_messages.ids();
            in_flight.extend(self.scheduled_arrivals().iter().map(|(_, msg_id, _)| *msg_id));
            for msg_id in in_flight {
                self.env_mut().network.observe_message(msg_id);
            }
        }
    }

    /// Records the state of the disks when an occurrence of a fault ends.
    pub(super) fn observe_end(&mut self, occurrence: usize) {
        self.faults_mut().observed.down.retain(|(of, _)| *of != occurrence);
        let mut disks = std::mem::take(&mut self.faults_mut().observed.disks);
        for disk in disks.iter_mut().rev().skip_while(|disk| disk.occurrence != occurrence) {
            if disk.occurrence != occurrence {
                break;
            }
            disk.at_end = Some(self.activity(disk.node));
        }
        self.faults_mut().observed.disks = disks;
    }

    /// Records the faults that affect a node when it boots.
    pub(super) fn observe_boot(&mut self, id: NodeId) {
        for (occurrence, _) in
            self.faults().observed.down.clone().into_iter().filter(|(_, node)| *node == id)
        {
            self.observe_effect(occurrence);
        }
        if self.faults().observed.disks.is_empty() || !self.node(id).disk().has_unreadable() {
            return;
        }
        let disks = self.faults_mut().observed.disks.iter_mut();
        // Only faults that have not ended can have caused the unreadable record. Those are active
        // read errors, and permanent damage, which never ends.
        for disk in disks.filter(|disk| disk.node == id && disk.at_end.is_none()) {
            disk.was_misread = true;
        }
    }

    fn activity(&self, id: NodeId) -> Activity {
        self.node(id).disk().activity()
    }

    /// Whether a fault is already reported among those that hit no node or were never injected.
    pub(in crate::simulation) fn is_counted_as_missed(&self, fault: usize) -> bool {
        self.observes_faults() && !self.faults().observed.hit.contains(&fault)
    }

    /// The scripted faults that had no effect, in the order of the plan.
    pub(in crate::simulation) fn ineffective_faults(&self) -> Vec<Ineffective> {
        let plan = self.plan();
        let Some(uses) = self.env().uses else { return Vec::new() };
        let check = |(index, fault): (usize, &Fault)| {
            if let Some(feature) = uses.missing_for(fault, plan) {
                let subject =
                    if uses.has(feature) { "its target" } else { self.env().metadata.protocol };
                let reason =
                    format!("{subject} {}; {}", Uses::problem(feature), uses.help(feature));
                return Some(Ineffective { fault: index, reason, is_by_chance: false });
            }
            let reason = self.observes_faults().then(|| self.why_ineffective(index, fault))??;
            Some(Ineffective { fault: index, reason: reason.to_owned(), is_by_chance: true })
        };
        let faults =
            plan.faults.iter().take(plan.fault_check().scripted).map(|planned| &planned.fault);
        faults.enumerate().filter_map(check).collect()
    }

    fn may_miss(&self, index: usize, fault: &Fault) -> bool {
        // A restart may be scheduled only as a precaution after other faults, so it need not have
        // an effect.
        let is_precaution =
            fault.repairs() && self.plan().faults.iter().any(|other| !other.fault.repairs());
        is_precaution || self.plan().fault_check().optional.contains(&index)
    }

    fn why_ineffective(&self, index: usize, fault: &Fault) -> Option<&'static str> {
        let faults = self.faults();
        if self.may_miss(index, fault) {
            return None;
        }
        if is_zero(fault) {
            return Some("its magnitude is zero; for a control run, set `optional = true`");
        }
        if faults.observed.effective.contains(&index) {
            return None;
        }
        if !faults.occurred.contains(&index) {
            return Some(
                "its time or trigger never came; if that is intended, set `optional = true`",
            );
        }
        if !faults.observed.hit.contains(&index) {
            let why = self.why_missed(index, fault)?;
            let is_skipped = faults.over_budget.contains(&index);
            return Some(if is_skipped { "it would have exceeded its `budget`" } else { why });
        }
        let is_its = |occurrence: usize| faults.occurrences[occurrence].fault == index;
        match fault {
            Fault::Disk { fault, .. } => {
                let mut disks = faults.observed.disks.iter().filter(|disk| is_its(disk.occurrence));
                (!disks.any(|disk| self.affected(disk, fault))).then_some(unaffected_disk(fault))
            }
            Fault::CrashLoop { .. } if self.plan().process_fault(index).is_some() => {
                Some("it restarted no process, because its targets were never all healthy")
            }
            Fault::CrashLoop { .. } => Some("it crashed no process; make `up` shorter than `for`"),
            Fault::Slow { .. } | Fault::ClockDrift { .. } => Some("its target was down"),
            _ if !is_in_network(fault) => {
                Some("its target was down, or does not read the wall clock")
            }
            _ if self.env().network.met().iter().any(|occurrence| is_its(*occurrence)) => None,
            Fault::Partition(_) | Fault::Bridge(_) | Fault::Ring => Some(
                "no message was sent across it; to cut a node off from clients or other roles, name \
                 them in a `partition`",
            ),
            _ => Some("no message that it applies to was sent while it lasted"),
        }
    }

    /// Explains why a fault hit no node. Returns `None` if the scenario expects that, by bounding
    /// the number of missed faults.
    fn why_missed(&self, index: usize, fault: &Fault) -> Option<&'static str> {
        let is_bounded = |metric: &str| {
            let mut all = self.plan().expectations.iter();
            all.any(|one| matches!(&one.expect, Expect::Metric { name, .. } if name == metric))
        };
        let is_withheld = matches!(fault, Fault::Disk { fault, .. } if fault.is_instant())
            && self.env().metrics.get("damage_withheld").is_some();
        if is_bounded("faults_missed") || (is_withheld && is_bounded("damage_withheld")) {
            None
        } else if is_withheld {
            Some("the damage budget withheld it; set `disk.damage = \"beyond_budget\"`")
        } else if self.faults().observed.without_others.contains(&index) {
            Some(
                "no server was left for \"others\": a role such as \"follower\" selects every node \
                 that has it; write \"any\" for one more server",
            )
        } else if fault.targets().contains(&&Target::Leader) {
            Some("it hit no node; to wait for a leader, inject it later or with `on`")
        } else {
            Some("it hit no node")
        }
    }

    fn affected(&self, disk: &FaultyDisk, fault: &DiskFault) -> bool {
        let (start, now) = (disk.at_start, self.activity(disk.node));
        let end = disk.at_end.unwrap_or(now);
        match fault {
            DiskFault::Stall | DiskFault::Slow(_) => {
                start.is_awaited
                    || end.waits > start.waits
                    || now.lossy_crashes > start.lossy_crashes
            }
            DiskFault::Full | DiskFault::WriteError => end.failed_syncs > start.failed_syncs,
            _ => disk.was_misread,
        }
    }
}

fn unaffected_disk(fault: &DiskFault) -> &'static str {
    match fault {
        DiskFault::Stall | DiskFault::Slow(_) => {
            "its target did not wait for the disk, so the fault could not delay it; use a `slow` or \
             `pause` fault, or a setting that syncs writes"
        }
        DiskFault::Full | DiskFault::WriteError => "its target synced no write that could fail",
        _ => {
            "its target never read the damage: nodes read their disks only when they start; add a \
             `crash` with `restart_after`"
        }
    }
}

fn is_zero(fault: &Fault) -> bool {
    match fault {
        Fault::Loss(probability) => *probability == Probability::NEVER,
        Fault::Weather(NetworkChange { change, .. }) => match change {
            Change::Loss(probability)
            | Change::Duplicate(probability)
            | Change::Corrupt(probability) => *probability == Probability::NEVER,
            Change::Burst(burst) => {
                burst.begins == Probability::NEVER || burst.loss == Probability::NEVER
            }
            _ => false,
        },
        Fault::ClockJump { by, .. } | Fault::ClockOffset { by, .. } => by.0 == 0,
        Fault::ClockDrift { by, .. } => by.0 == 0,
        _ => false,
    }
}

fn is_cut(fault: &Fault) -> bool {
    matches!(
        fault,
        Fault::Partition(_)
            | Fault::OneWay { .. }
            | Fault::Bridge(_)
            | Fault::Ring
            | Fault::CutLinks(_)
    )
}

fn is_in_network(fault: &Fault) -> bool {
    is_cut(fault)
        || matches!(
            fault,
            Fault::Loss(_) | Fault::Latency(_) | Fault::Weather(_) | Fault::Swizzle(_)
        )
}
