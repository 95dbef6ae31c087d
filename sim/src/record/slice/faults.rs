//! Selects the faults that affected the steps of a slice.

use rehearsal_core::sorted::{SortedMap, SortedSet};

use super::{Row, RowKind, Slice};
use crate::record::{ConnectionChange, Detail, DropReason, FaultType, NodeFault, UnsyncedWrites};

impl Row<'_> {
    /// Whether the row is the start or end of a fault that had a target, or a restart.
    pub fn is_fault(&self) -> bool {
        match self.detail() {
            Detail::Restart { .. } => true,
            Detail::NoTarget => false,
            _ => self.kind == RowKind::Fault,
        }
    }
}

/// A row that shows how a network, disk or clock fault affected the slice.
enum Effect<'a> {
    DuringStep(Row<'a>),
    /// Only the latest network fault and the latest disk fault of this kind are shown.
    BetweenSteps(Row<'a>),
}

impl<'a> Slice<'a, '_> {
    pub(super) fn add_faults(&mut self) {
        let mut nodes = self.key_nodes.clone();
        nodes.extend(self.rows.values().filter_map(|row| row.node));
        let faults: Vec<_> = self.past.iter().copied().filter(Row::is_fault).collect();
        let lost = self.lost_messages();
        let mut found = lost.clone();
        for node in nodes {
            found.extend(self.outages(node, &faults));
        }
        let intervals = || faults.iter().filter(|row| row.node.is_none());
        let is_end = |row: &Row<'_>| self.cause(row).is_some_and(|start| start.node.is_none());
        let (mut during_steps, mut between_steps) = (SortedMap::new(), SortedMap::new());
        for start in intervals().filter(|row| !is_end(row)) {
            let end = intervals().find(|row| row.cause == Some(start.id));
            let rows = |effect| [Some(*start), Some(effect), end.copied()];
            match self.effect(start, end.map_or(u64::MAX, |end| end.id), &lost) {
                Some(Effect::DuringStep(row)) => {
                    during_steps.insert((start.text(), row.id), rows(row))
                }
                Some(Effect::BetweenSteps(row)) => between_steps.insert(row.kind, rows(row)),
                None => None,
            };
        }
        self.add(found);
        self.add(during_steps.into_values().chain(between_steps.into_values()).flatten().flatten());
    }

    pub(super) fn is_key(&self, node: Option<u32>) -> bool {
        node.is_some_and(|node| self.key_nodes.contains(&node))
    }

    /// On each link to a key node, the first lost message that a step of the slice sent.
    fn lost_messages(&self) -> Vec<Row<'a>> {
        let mut links = SortedSet::new();
        let is_relevant = |row: &Row<'a>| {
            let step = self.cause(row).and_then(|send| send.cause);
            step.is_some_and(|step| self.rows.contains_key(&step))
                && self.is_key(row.peer)
                && links.insert((row.node, row.peer))
        };
        self.of_kind(RowKind::Drop).filter(is_relevant).collect()
    }

    /// The faults of one node. Between two of its steps, these are the first and last outage and the
    /// first and last loss of data. For other than key nodes, only the first loss of data counts.
    fn outages(&self, node: u32, faults: &[Row<'a>]) -> Vec<Row<'a>> {
        let is_own = |row: &&Row<'a>| row.node == Some(node);
        let own: Vec<_> = faults.iter().filter(is_own).copied().collect();
        let ends = |row: &Row<'_>| {
            row.kind == RowKind::Boot
                || matches!(row.detail(), Detail::NodeFault(NodeFault::Resume | NodeFault::Unclog))
        };
        let outages: Vec<_> = own.split_inclusive(ends).collect();
        let last_step = |outage: &[Row<'_>]| {
            self.rows.range(..outage[0].id).map(|(_, row)| row).rfind(is_own).map(|row| row.id)
        };
        let mut found = Vec::new();
        for gap in outages.chunk_by(|one, next| last_step(one) == last_step(next)) {
            let lossy: Vec<_> =
                gap.iter().copied().filter(|it| it.iter().any(loses_data)).collect();
            let follows_step = last_step(gap[0]).is_some();
            let is_key = self.is_key(Some(node));
            let is_recent = gap[gap.len() - 1].last().map(|row| &row.id) >= self.rows.keys().next();
            let is_blamed = self
                .violation
                .nodes
                .first()
                .is_none_or(|name| name == self.record.node_name(Some(node)));
            let selected = [
                lossy.first().filter(|_| follows_step),
                lossy.last().filter(|_| is_key),
                gap.first().filter(|_| is_key && follows_step),
                gap.last().filter(|_| is_key && (is_recent || is_blamed)),
            ];
            found.extend(selected.into_iter().flatten().copied().flatten());
        }
        let is_in_chain =
            |outage: &&[Row<'_>]| outage.iter().any(|it| self.rows.contains_key(&it.id));
        found.extend(outages.into_iter().filter(is_in_chain).flatten());
        found
    }

    /// For a dropped message or packet, the row with its receiver, and the reason.
    fn as_drop(&self, row: Row<'a>) -> Option<(Row<'a>, DropReason)> {
        match row.detail() {
            Detail::Drop { reason, .. } => Some((row, *reason)),
            Detail::Connection { peer, change: ConnectionChange::Dropped(reason), .. } => {
                let mut row = row;
                row.peer =
                    self.record.nodes.iter().position(|node| node.name == *peer)?.try_into().ok();
                Some((row, *reason))
            }
            _ => None,
        }
    }

    /// The effect of the fault that lasts from `start` to the row `end`.
    fn effect(&self, start: &Row<'a>, end: u64, lost: &[Row<'a>]) -> Option<Effect<'a>> {
        let Detail::FaultBegins(fault) = start.detail() else { return None };
        let has = |name: &str| fault.targets.iter().any(|target| target == name);
        let is_global = self.record.nodes.iter().all(|node| !has(&node.name));
        let is_target = |node| is_global || has(self.record.node_name(node));
        let since = Some(start.id.max(*self.rows.keys().next()?)).filter(|since| *since < end)?;
        let steps = self.rows.range(since..end).map(|(_, row)| *row);
        let mut steps = steps.filter(|row| is_target(row.node));
        let reasons = drop_reasons(fault.kind);
        if reasons.is_empty() {
            use FaultType::{
                Bandwidth, Clog, DiskFull, DiskSlow, DiskStall, Latency, ReadErrors, Swizzle,
                WriteErrors,
            };
            let step = steps.find(|row| match fault.kind {
                FaultType::Duplication => row.kind == RowKind::Duplicate,
                Latency | Bandwidth | Clog | Swizzle => row.kind == RowKind::Send,
                DiskStall | DiskSlow | DiskFull | WriteErrors | ReadErrors => {
                    row.kind == RowKind::Sync
                }
                // The crashes of a crash loop have rows of their own.
                FaultType::CrashLoop | FaultType::RollingRestart => false,
                _ => self.is_key(row.node),
            });
            let hits_key_node = self.key_nodes.iter().any(|node| is_target(Some(*node)));
            let damages = fault.kind == WriteErrors && hits_key_node;
            return step
                .map(Effect::DuringStep)
                .or(damages.then_some(Effect::BetweenSteps(*start)));
        }
        let drops = self.between(since, end).filter_map(|row| self.as_drop(row));
        let mut drops = drops
            .filter_map(|(row, reason)| reasons.contains(&reason).then_some(row))
            .filter(|row| is_target(row.node) && is_target(row.peer));
        if is_global {
            drops
                .find(|row| lost.contains(row) || self.rows.contains_key(&row.id))
                .map(Effect::DuringStep)
        } else if steps.next().is_some() {
            let is_relevant = |row: &Row<'_>| self.is_key(row.node) || self.is_key(row.peer);
            drops.find(is_relevant).map(Effect::DuringStep)
        } else {
            drops
                .find(|row| self.is_key(row.node) && self.is_key(row.peer))
                .map(Effect::BetweenSteps)
        }
    }
}

/// The reasons with which a fault drops messages.
fn drop_reasons(fault: FaultType) -> &'static [DropReason] {
    match fault {
        FaultType::Partition => &[DropReason::Partition, DropReason::Severed, DropReason::LinkCut],
        FaultType::Loss | FaultType::BurstLoss => &[DropReason::Lost],
        FaultType::Corruption => &[DropReason::Corrupt],
        _ => &[],
    }
}

fn loses_data(row: &Row<'_>) -> bool {
    use NodeFault::{BitRot, Crash, Exit, MisdirectedWrite, ReadError, Wipe};
    match row.detail() {
        Detail::NodeFault(Crash(writes) | Exit(writes)) => *writes != UnsyncedWrites::default(),
        Detail::NodeFault(BitRot(_) | Wipe(_) | MisdirectedWrite | ReadError(_)) => true,
        _ => false,
    }
}
