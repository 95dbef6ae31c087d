//! Selects the crashes, restarts, pauses and data loss of the nodes on a causal chain.

use super::{ChainBuilder, Row, RowKind, ViolationKind};
use crate::record::{Detail, NodeFault, UnsyncedWrites};
use crate::time::SimTime;

impl<'a> ChainBuilder<'a, '_> {
    pub(super) fn add_outages(&mut self) {
        let nodes = self.involved_nodes();
        let found: Vec<_> = nodes.into_iter().flat_map(|node| self.outages(node)).collect();
        self.add_annotated(found);
    }

    /// Returns the fault rows to show for one node, each with its annotation.
    fn outages(&self, node: u32) -> Vec<(Row<'a>, String)> {
        let is_own = |row: &&Row<'a>| row.node == Some(node);
        let own: Vec<_> = self.past.iter().filter(is_own).copied().filter(Row::is_fault).collect();
        let ends = |row: &Row<'_>| {
            row.kind == RowKind::Boot
                || matches!(row.detail(), Detail::NodeFault(NodeFault::Resume | NodeFault::Unclog))
        };
        let outages: Vec<_> = own.split_inclusive(ends).collect();
        let last_step = |outage: &[Row<'_>]| {
            self.selected.range(..outage[0].id).map(|(_, row)| row).rfind(is_own).map(|row| row.id)
        };
        let mut found = Vec::new();
        for gap in outages.chunk_by(|one, next| last_step(one) == last_step(next)) {
            found.extend(self.select_outages(gap, last_step(gap[0]).is_some()));
        }
        let is_in_chain =
            |outage: &&[Row<'_>]| outage.iter().any(|it| self.selected.contains_key(&it.id));
        found.extend(outages.into_iter().filter(is_in_chain).flat_map(unannotated));
        found
    }

    /// Selects from the outages between two consecutive selected steps of a node. For a node that
    /// the violation is about, it keeps the first and last outage, and the first and last that lost
    /// data. For any other node, it keeps the first that lost data, and the last restart if the
    /// chain of a safety violation has steps of that node on both sides of it.
    ///
    /// `follows_step` is false for the outages before the node's first selected step.
    fn select_outages(&self, gap: &[&[Row<'a>]], follows_step: bool) -> Vec<(Row<'a>, String)> {
        let (first, last) = (gap[0], gap[gap.len() - 1]);
        let (node, end) = (first[0].node, last[last.len() - 1]);
        let lossy: Vec<_> = gap.iter().copied().filter(|it| it.iter().any(loses_data)).collect();
        let is_key_node = self.is_key_node(node);
        let is_blamed =
            self.violation.nodes.first().is_none_or(|it| it == self.record.node_name(node));
        // An outage that ended before the chain's oldest row is shown only if it lost data. That
        // rule is waived for the first node that the violation names, if the chain has no pair of
        // conflicting events.
        let is_recent = end.id >= self.start() || (is_blamed && self.anchors.len() < 2);
        let is_between_steps = follows_step
            && end.kind == RowKind::Boot
            && self.violation.kind == ViolationKind::Safety
            && self.selected.range(end.id..).any(|(_, row)| row.node == node);
        let selected = [
            lossy.first().filter(|_| follows_step),
            lossy.last().filter(|_| is_key_node),
            gap.last().filter(|_| if is_key_node { is_recent } else { is_between_steps }),
        ];
        let mut found: Vec<_> =
            selected.into_iter().flatten().copied().flat_map(unannotated).collect();
        if !is_key_node || !follows_step {
            return found;
        }
        if gap.len() <= 2 {
            found.extend(unannotated(first));
            return found;
        }
        // If all outages are of the same kind, show only the start of the first and the end of the
        // last.
        if gap.iter().all(|outage| outage[0].detail() == first[0].detail()) {
            found = vec![(end, String::new())];
        }
        let until = SimTime(last[0].at_ns);
        found.push((first[0], format!("first of {} outages, the last at {until}", gap.len())));
        found
    }
}

fn unannotated<'a>(rows: &[Row<'a>]) -> Vec<(Row<'a>, String)> {
    rows.iter().map(|row| (*row, String::new())).collect()
}

/// Whether the row is a fault that damaged the disk, or a crash or exit with unsynced writes.
pub(super) fn loses_data(row: &Row<'_>) -> bool {
    use NodeFault::{BitRot, Crash, Exit, MisdirectedWrite, ReadError, Wipe};
    match row.detail() {
        Detail::NodeFault(Crash(writes) | Exit(writes)) => *writes != UnsyncedWrites::default(),
        Detail::NodeFault(BitRot(_) | Wipe(_) | MisdirectedWrite | ReadError(_)) => true,
        _ => false,
    }
}
