//! Disk faults, and the budget that limits damage to durable data.
//!
//! Damage destroys data that a node may have acknowledged. A cluster can be expected to keep its
//! guarantees only while a majority of its disks is intact. Beyond that, it can only be expected to
//! detect the damage. By default, damage is therefore withheld if it would leave no majority of
//! undamaged nodes in the first role. TigerBeetle's `ClusterFaultAtlas` does the same per block,
//! which allows more damage.

use super::InjectedFault;
use crate::plan::{Damage, DiskFault, Target};
use crate::protocol::NodeId;
use crate::random::Stream;
use crate::record::{FaultType, NodeFault};
use crate::simulation::engine::Engine;
use crate::simulation::environment::Tag;

impl<'a> dyn Engine<'a> + '_ {
    pub(super) fn disk_fault(
        &mut self,
        occurrence: usize,
        target: &Target,
        fault: &DiskFault,
    ) -> Option<InjectedFault> {
        let mut rng = self.choices(occurrence);
        let found = self.resolve(target, occurrence, &mut rng);
        match fault {
            DiskFault::BitRot { records } => self.rot_all(found, *records, &mut rng),
            DiskFault::MisdirectedWrite => self.misdirect_all(found, &mut rng),
            DiskFault::Wipe => self.wipe_all(occurrence, found),
            _ => self.begin_disk_fault(occurrence, found, fault, &mut rng),
        }
    }

    /// Begins a disk fault that has a duration: a stall, a slowdown, a full disk or I/O errors.
    fn begin_disk_fault(
        &mut self,
        occurrence: usize,
        nodes: Vec<NodeId>,
        fault: &DiskFault,
        rng: &mut Stream,
    ) -> Option<InjectedFault> {
        if nodes.is_empty() {
            return None;
        }
        for id in &nodes {
            let sampler =
                matches!(fault, DiskFault::Slow(_)).then(|| self.fault_sampler(occurrence));
            let disk = self.node_mut(*id).disk_mut().faults_mut();
            match fault {
                DiskFault::Stall => disk.set_stalled(true),
                DiskFault::Slow(_) => {
                    if let Some(sampler) = sampler {
                        disk.slow_down(occurrence, sampler);
                    }
                }
                DiskFault::Full => disk.set_full(true),
                DiskFault::WriteError => disk.set_write_error(true),
                DiskFault::ReadError => disk.begin_read_error(occurrence, rng.next_u64()),
                DiskFault::BitRot { .. } | DiskFault::MisdirectedWrite | DiskFault::Wipe => {
                    unreachable!("instant faults are handled separately")
                }
            }
        }
        self.faults_mut().disks_hit.insert(occurrence, nodes.clone());
        let (kind, fault_type) = window_kind(fault);
        self.env_mut().count("disk_windows", 1);
        let label = match fault {
            DiskFault::Slow(sampler) => format!("{} {sampler}", self.label(&nodes)),
            _ => self.label(&nodes),
        };
        let (targets, names) = (self.env().names(&nodes), self.label(&nodes));
        Some(InjectedFault::nodes(kind, label, nodes).traced(fault_type, targets, names, None))
    }

    /// Ends a disk fault that has a duration, and completes any sync that it stalled.
    pub(super) fn disk_fault_ends(&mut self, occurrence: usize, fault: &DiskFault) {
        for id in self.faults_mut().disks_hit.remove(&occurrence).unwrap_or_default() {
            let disk = self.node_mut(id).disk_mut().faults_mut();
            match fault {
                DiskFault::Stall => {
                    disk.set_stalled(false);
                    if disk.is_overdue() {
                        self.synced(id);
                    }
                }
                DiskFault::Slow(_) => disk.speed_up(occurrence),
                DiskFault::Full => disk.set_full(false),
                DiskFault::WriteError => disk.set_write_error(false),
                DiskFault::ReadError => disk.end_read_error(occurrence),
                DiskFault::BitRot { .. } | DiskFault::MisdirectedWrite | DiskFault::Wipe => {}
            }
        }
    }

    fn rot_all(
        &mut self,
        mut nodes: Vec<NodeId>,
        records: u64,
        rng: &mut Stream,
    ) -> Option<InjectedFault> {
        nodes.retain(|id| {
            if !self.may_damage(*id) {
                return false;
            }
            let rotten = self.node_mut(*id).disk_mut().rot_some(records, rng);
            if rotten > 0 {
                self.record_bit_rot(*id, rotten);
            }
            rotten > 0
        });
        self.instant_fault("bit-rot", nodes)
    }

    fn misdirect_all(&mut self, mut nodes: Vec<NodeId>, rng: &mut Stream) -> Option<InjectedFault> {
        nodes.retain(|id| {
            self.may_damage(*id) && {
                let draw = rng.next_u64();
                self.node_mut(*id).disk_mut().faults_mut().misdirect(draw);
                let env = self.env_mut();
                env.digest(Tag::Damage, u64::from(id.0), 3, 0);
                env.count("writes_misdirected", 1);
                env.trace_fault(*id, NodeFault::MisdirectedWrite, "");
                true
            }
        });
        self.instant_fault("misdirected-write", nodes)
    }

    /// Erases the targets' disks, after crashing any process that is running.
    fn wipe_all(&mut self, occurrence: usize, mut nodes: Vec<NodeId>) -> Option<InjectedFault> {
        nodes.retain(|id| {
            self.may_damage(*id) && {
                if self.node(*id).is_up() {
                    self.crash(*id);
                }
                self.wipe(*id);
                true
            }
        });
        self.hold(occurrence, &nodes);
        self.injected_on("wipe", nodes)
    }

    fn instant_fault(&self, kind: &'static str, nodes: Vec<NodeId>) -> Option<InjectedFault> {
        let injected = self.injected_on(kind, nodes)?;
        Some(InjectedFault { is_instant: true, ..injected })
    }

    /// Whether the limit on damaged disks allows damage to this node's disk. If not, counts the
    /// skipped damage in the metric `damage_withheld`.
    fn may_damage(&mut self, id: NodeId) -> bool {
        let servers = self.servers();
        let has_damage = |id: &NodeId| self.node(*id).disk().is_damaged();
        if self.plan().disk.damage == Damage::BeyondBudget
            || !servers.contains(&id)
            || has_damage(&id)
        {
            return true;
        }
        let damaged = servers.iter().filter(|id| has_damage(id)).count();
        let allowed = damaged < (servers.len() - 1) / 2;
        if !allowed {
            self.env_mut().count("damage_withheld", 1);
        }
        allowed
    }
}

/// The timeline label and the trace type of a disk fault that has a duration.
fn window_kind(fault: &DiskFault) -> (&'static str, FaultType) {
    match fault {
        DiskFault::Stall => ("disk-stall", FaultType::DiskStall),
        DiskFault::Slow(_) => ("disk-slow", FaultType::DiskSlow),
        DiskFault::Full => ("disk-full", FaultType::DiskFull),
        DiskFault::WriteError => ("write-error", FaultType::WriteErrors),
        DiskFault::ReadError => ("read-error", FaultType::ReadErrors),
        DiskFault::BitRot { .. } | DiskFault::MisdirectedWrite | DiskFault::Wipe => {
            unreachable!("instant faults are handled separately")
        }
    }
}
