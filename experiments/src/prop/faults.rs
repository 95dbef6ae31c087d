//! Fault schedules that target the nodes of any role.

use std::collections::BTreeMap;

use proptest::prelude::*;
use proptest::sample::{Index, select};
use rehearsal_sim::plan::{Change, DiskFault, Fault, Occurrence, PlannedFault, Weather, When};
use rehearsal_sim::sort::CompactSort;

/// A kind of fault that [`Scenarios`](super::scenarios::Scenarios) generates. All are temporary.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum FaultKind {
    /// One, several or all nodes of a role crash at a random time.
    Crash,
    /// A node crashes right after it sends a message of a random kind.
    CrashAfterSend,
    /// A node crashes while its disk syncs.
    CrashDuringSync,
    /// Nodes are paused.
    Pause,
    /// Disks finish no sync.
    DiskStall,
    /// Two groups of nodes cannot communicate.
    Partition,
    /// Messages between two groups are dropped in one direction.
    OneWay,
    /// All links lose more messages.
    Loss,
    /// All links are slow.
    Latency,
}

impl FaultKind {
    pub(super) const ALL: &[Self] = &[
        Self::Crash,
        Self::CrashAfterSend,
        Self::CrashDuringSync,
        Self::Pause,
        Self::DiskStall,
        Self::Partition,
        Self::OneWay,
        Self::Loss,
        Self::Latency,
    ];

    pub(super) fn of(planned: &PlannedFault) -> Option<Self> {
        Some(match (&planned.fault, &planned.when) {
            (Fault::Crash(_), When::On(trigger)) => match trigger.occurrence {
                Occurrence::Sent { .. } => Self::CrashAfterSend,
                Occurrence::SyncBegins { .. } => Self::CrashDuringSync,
                _ => Self::Crash,
            },
            (Fault::Crash(_) | Fault::PowerOff(_) | Fault::CrashLoop { .. }, _) => Self::Crash,
            (Fault::Pause(_), _) => Self::Pause,
            (Fault::Disk { fault: DiskFault::Stall, .. }, _) => Self::DiskStall,
            (Fault::Partition(_), _) => Self::Partition,
            (Fault::OneWay { .. }, _) => Self::OneWay,
            (Fault::Loss(_) | Fault::Weather(Weather { change: Change::Loss(_), .. }), _) => {
                Self::Loss
            }
            (Fault::Latency(_) | Fault::Weather(Weather { change: Change::Latency(_), .. }), _) => {
                Self::Latency
            }
            _ => return None,
        })
    }

    pub(super) fn is_node_fault(self) -> bool {
        !matches!(self, Self::Partition | Self::OneWay | Self::Loss | Self::Latency)
    }
}

/// A generated fault. Its choices are relative, so that it stays valid when the cluster shrinks.
#[derive(Clone, Debug)]
pub(super) struct Generated {
    kind: FaultKind,
    at_ms: u64,
    lasts_ms: u64,
    role: Index,
    node: Index,
    /// A bit mask of further targets in the same role.
    more_nodes: u32,
    /// Selects the message kind, the severity or the sides of a partition.
    detail: u32,
}

/// Generates a fault that starts within `window_ms` and lasts at most as long.
pub(super) fn strategy(kinds: Vec<FaultKind>, window_ms: u64) -> impl Strategy<Value = Generated> {
    // Some protocols do all their work at startup, and quick restarts expose many bugs.
    let at = prop_oneof![1 => Just(0), 1 => 0..window_ms.min(100), 4 => 0..window_ms];
    let lasts = prop_oneof![1..=window_ms.min(150), 1..=window_ms];
    let more_nodes = prop_oneof![2 => Just(0), 1 => any::<u32>(), 1 => Just(u32::MAX)];
    (select(kinds), at, lasts, more_nodes, any::<(Index, Index, u32)>()).prop_map(
        |(kind, at_ms, lasts_ms, more_nodes, (role, node, detail))| Generated {
            kind,
            at_ms,
            lasts_ms,
            role,
            node,
            more_nodes,
            detail,
        },
    )
}

/// What the faults of one scenario can refer to.
pub(super) struct Targets {
    /// The node names of each role that has nodes.
    pub(super) roles: Vec<Vec<String>>,
    /// The nodes that get no node faults.
    pub(super) spared: Vec<String>,
    pub(super) messages: &'static [&'static str],
    pub(super) window_ms: u64,
}

impl Targets {
    /// Writes `[[fault]]` tables in order of time, omitting faults that have no target.
    pub(super) fn tables(&self, mut faults: Vec<Generated>) -> String {
        faults.compact_sort_by_key(|fault| fault.at_ms);
        let mut busy_until = BTreeMap::new();
        let table = |fault: &Generated| {
            let Generated { kind, at_ms, lasts_ms, .. } = *fault;
            let mut nodes = self.nodes(fault)?;
            // The loader rejects a timed crash or pause of a node that is already down.
            if matches!(kind, FaultKind::Crash | FaultKind::Pause) {
                nodes.retain(|node| busy_until.get(node).is_none_or(|until| *until < at_ms));
                busy_until.extend(nodes.iter().map(|node| (*node, at_ms + lasts_ms)));
            }
            let (action, end) = self.action(fault, &nodes).filter(|_| !nodes.is_empty())?;
            Some(format!("\n[[fault]]\nat = \"{at_ms}ms\"\n{action}\n{end} = \"{lasts_ms}ms\"\n"))
        };
        faults.iter().filter_map(table).collect()
    }

    /// Picks a role first, so that a single coordinator is targeted as often as a large group.
    fn nodes(&self, fault: &Generated) -> Option<Vec<&String>> {
        let is_allowed =
            |role: &&Vec<String>| !fault.kind.is_node_fault() || !self.spared.contains(&role[0]);
        let roles: Vec<_> = self.roles.iter().filter(is_allowed).collect();
        let role = *pick(&roles, fault.role)?;
        let first = fault.node.index(role.len());
        let chosen = (0..role.len()).filter(|at| *at == first || has_bit(fault.more_nodes, *at));
        Some(chosen.map(|at| &role[at]).collect())
    }

    /// Returns the keys that describe a fault, and the key for its duration.
    fn action(&self, fault: &Generated, nodes: &[&String]) -> Option<(String, &'static str)> {
        let crash_on = |trigger: String| {
            let until = self.window_ms;
            (
                format!("on = {{ {trigger} }}\nuntil = \"{until}ms\"\ncrash = \"it\""),
                "restart_after",
            )
        };
        Some(match fault.kind {
            FaultKind::Crash => (format!("crash = {nodes:?}"), "restart_after"),
            FaultKind::CrashAfterSend => {
                let kind =
                    self.messages[(fault.detail as usize).checked_rem(self.messages.len())?];
                // Any role may be the one that sends this kind.
                let all = self.roles.iter().flatten();
                let from: Vec<_> = all.filter(|node| !self.spared.contains(node)).collect();
                crash_on(format!("message = {kind:?}, from = {from:?}"))
            }
            FaultKind::CrashDuringSync => {
                crash_on(format!("sync = true, node = {nodes:?}, nth = {}", 1 + fault.detail % 3))
            }
            FaultKind::Pause => (format!("pause = {nodes:?}"), "for"),
            FaultKind::DiskStall => (format!("disk_stall = {nodes:?}"), "for"),
            FaultKind::Partition => (format!("partition = {:?}", self.sides(fault, nodes)?), "for"),
            FaultKind::OneWay => {
                let [from, to] = self.sides(fault, nodes)?;
                (format!("one_way = {{ from = {from:?}, to = {to:?} }}"), "for")
            }
            FaultKind::Loss => (format!("loss = 0.{:02}", 5 + fault.detail % 90), "for"),
            FaultKind::Latency => (format!("latency = \"{}ms\"", 20 + fault.detail % 480), "for"),
        })
    }

    /// Separates `nodes` from the rest. Half of the time, random other nodes reach both sides.
    fn sides<'a>(
        &'a self,
        fault: &Generated,
        nodes: &[&'a String],
    ) -> Option<[Vec<&'a String>; 2]> {
        let bit = |at| has_bit(fault.detail, at);
        let rest = self.roles.iter().flatten().filter(|node| !nodes.contains(node)).zip(2..);
        let rest: Vec<_> =
            rest.filter(|(_, at)| !(bit(0) && bit(*at))).map(|(node, _)| node).collect();
        (!rest.is_empty())
            .then(|| if bit(1) { [rest, nodes.to_vec()] } else { [nodes.to_vec(), rest] })
    }
}

fn pick<T>(items: &[T], index: Index) -> Option<&T> {
    (!items.is_empty()).then(|| index.get(items))
}

fn has_bit(mask: u32, at: usize) -> bool {
    mask >> (at % 32) & 1 == 1
}
