//! Selects the operations that explain a liveness violation.

use std::collections::BTreeMap;

use rehearsal_core::sorted::SortedSet;

use super::{ChainBuilder, Record, Row, RowKind, ViolationKind};
use crate::record::{CallOutcome, Detail, Health};
use crate::view::parse_log;

impl Record {
    /// Describes each running node that has a role at the end of a completely traced run, with the
    /// numbers, the log and the voters in its view. Not a stable API.
    #[doc(hidden)]
    pub fn final_states(&self) -> Vec<String> {
        let mut views = BTreeMap::<_, BTreeMap<_, _>>::new();
        for row in self.trace.rows().filter(|_| self.trace.omitted == 0) {
            match row.kind {
                RowKind::Boot => drop(views.remove(&row.node)),
                RowKind::View => row.for_each_change(&mut |field, value| {
                    views.entry(row.node).or_default().insert(field, value);
                }),
                _ => {}
            }
        }
        let field = |(name, value): (&str, Option<&str>)| match parse_log(value?) {
            Some((last, commit)) => Some(format!(", {name} ends at {last}, committed {commit}")),
            None if name == "voters" => Some(format!(", voters {}", value?)),
            None => Some(format!(", {name} {}", value?.parse::<u64>().ok()?)),
        };
        let node = |(node, view): (Option<u32>, BTreeMap<_, _>)| {
            let status = self.standings.iter().rfind(|it| Some(it.node) == node)?;
            let fields: String = view.into_iter().filter_map(field).collect();
            (status.health == Health::Up && !status.rank.is_empty())
                .then(|| format!("{} {}{fields}", self.node_name(node), status.rank))
        };
        views.into_iter().filter_map(node).collect()
    }
}

impl<'a> ChainBuilder<'a, '_> {
    /// Adds the last successful reply, the first call after it, the oldest pending call, and the
    /// next failed sync on that call's node. All nodes are added to `key_nodes`, because a fault on
    /// any of them may explain a stall.
    pub(super) fn add_stall(&mut self) {
        let reply = self
            .of_kind(RowKind::Reply)
            .rfind(|row| matches!(row.detail(), Detail::Reply { outcome: CallOutcome::Ok, .. }));
        let call = self.of_kind(RowKind::Call).find(|row| reply.is_none_or(|it| it.id < row.id));
        let pending = self.oldest_pending_call();
        let failed_write = pending.and_then(|call| {
            self.of_kind(RowKind::Sync).find(|row| {
                row.id > call.id
                    && row.node == call.node
                    && matches!(row.detail(), Detail::SyncFailed { .. })
            })
        });
        self.add([reply, call, pending, failed_write].into_iter().flatten());
        self.key_nodes.extend((0..).take(self.record.nodes.len()));
    }

    /// Whether to look for a pending call. That needs a complete trace, because an omitted row may
    /// be the call's reply.
    fn shows_pending_call(&self) -> bool {
        self.violation.kind == ViolationKind::Liveness
            && self.violation.property == "progress"
            && self.record.trace.omitted == 0
    }

    fn oldest_pending_call(&self) -> Option<Row<'a>> {
        if !self.shows_pending_call() {
            return None;
        }
        let number = |row: Row<'_>| row.call();
        let completed: SortedSet<_> = self.of_kind(RowKind::Reply).map(number).collect();
        self.of_kind(RowKind::Call).find(|row| !completed.contains(&number(*row)))
    }
}
