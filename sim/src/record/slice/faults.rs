//! Selects the faults that affected the steps of a slice.

use rehearsal_core::sorted::{SortedMap, SortedSet};

use super::terms::tokens;
use super::{Row, RowKind, Slice, is_about_connection};

/// A word in the text of a fault, and a word in the text of the drops that it causes.
const DROP_REASONS: [(&str, &str); 4] =
    [("cut", "cut"), ("loss", "lost"), ("burst", "lost"), ("corrupt", "corrupt")];

impl Row<'_> {
    /// Whether the row is the start or end of a fault that had a target, or a restart.
    pub fn is_fault(&self) -> bool {
        match self.kind {
            RowKind::Fault => self.text() != "a fault finds nobody to hit",
            RowKind::Boot => self.text().starts_with("boots again"),
            _ => false,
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
            row.kind == RowKind::Boot || ["goes on", "is clogged no more"].contains(&&*row.text())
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

    /// The row with its receiver, if it is a dropped message or a dropped packet of a connection.
    fn as_drop(&self, mut row: Row<'a>) -> Option<Row<'a>> {
        let text = row.text();
        if is_about_connection(&row) && text.contains(" dropped ") {
            let peer = text.rsplit_once("(peer ")?.1.split_once(')')?.0;
            row.peer = self.record.nodes.iter().position(|node| node.name == peer)?.try_into().ok();
            return Some(row);
        }
        (row.kind == RowKind::Drop).then_some(row)
    }

    /// The effect of the fault that lasts from `start` to the row `end`.
    fn effect(&self, start: &Row<'a>, end: u64, lost: &[Row<'a>]) -> Option<Effect<'a>> {
        let text = start.text();
        let has = |word: &str| tokens(&text).any(|token| token == word);
        let is_global = self.record.nodes.iter().all(|node| !has(&node.name));
        let is_target = |node| is_global || has(self.record.node_name(node));
        let since = Some(start.id.max(*self.rows.keys().next()?)).filter(|since| *since < end)?;
        let steps = self.rows.range(since..end).map(|(_, row)| *row);
        let mut steps = steps.filter(|row| is_target(row.node));
        let Some((_, reason)) = DROP_REASONS.into_iter().find(|(word, _)| has(word)) else {
            let step = steps.find(|row| match row.kind {
                kind if has("duplicate") => kind == RowKind::Duplicate,
                kind if has("network") => kind == RowKind::Send,
                kind if has("disks") => kind == RowKind::Sync,
                // The crashes of a crash loop have rows of their own.
                _ => self.is_key(row.node) && !has("crashes"),
            });
            let hits_key_node = self.key_nodes.iter().any(|node| is_target(Some(*node)));
            let damages = has("disks") && has("write") && hits_key_node;
            return step
                .map(Effect::DuringStep)
                .or(damages.then_some(Effect::BetweenSteps(*start)));
        };
        let mut drops =
            self.between(since, end).filter_map(|row| self.as_drop(row)).filter(|row| {
                row.text().contains(reason) && is_target(row.node) && is_target(row.peer)
            });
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

fn loses_data(row: &Row<'_>) -> bool {
    let is_about_data =
        |word: &str| ["write", "record", "disk"].contains(&word.trim_end_matches('s'));
    row.kind == RowKind::Fault && tokens(&row.text()).any(is_about_data)
}
