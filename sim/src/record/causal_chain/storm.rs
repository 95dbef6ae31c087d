//! Finds the cycle of messages that keeps a message storm going.

use rehearsal_core::sort::CompactSort;

use super::{ChainBuilder, Record, Row, RowKind};

/// Of the last thousand sends, every this many is traced back.
const STRIDE: usize = 31;
/// Messages sustain each other if a third of those sends end a sequence of this many messages, each
/// sent in response to the one before. Requests that pile up end much shorter ones.
const MIN_DEPTH: usize = 12;

impl Record {
    /// Describes the cycle in which messages caused further messages at the end of a traced run.
    /// Returns `None` if timers and calls sent most of them. Not a stable API.
    #[doc(hidden)]
    pub fn message_cycle(&self) -> Option<String> {
        let path = self.storm_path()?;
        let hops = deliveries(&path);
        let hop = |row: &Row<'_>| {
            let [from, to] = [row.peer, row.node].map(|node| self.node_name(node));
            format!("{} from {from} to {to}", row.message().0)
        };
        let cycle: Vec<_> = first_cycle(&hops).iter().rev().map(|row| hop(row)).collect();
        let is_copy = |row: &&Row<'_>| row.kind == RowKind::Duplicate;
        let copies = match path.iter().filter(is_copy).count() {
            0 => String::new(),
            count => format!(", and the network duplicated {count} of them"),
        };
        Some(format!(
            "{}, and again. The last message follows {} such messages in a row{copies}",
            cycle.join(" causes "),
            hops.len()
        ))
    }

    /// Whether messages sustained each other for many rounds at the end of a traced run. Not a stable API.
    #[doc(hidden)]
    pub fn has_sustained_storm(&self) -> bool {
        self.storm_path().is_some_and(|path| deliveries(&path).len() >= MIN_DEPTH)
    }

    /// The causes of a typical recent send, newest first, if they are many messages or repeat one.
    fn storm_path(&self) -> Option<Vec<Row<'_>>> {
        let sends: Vec<_> = self.trace.rows().filter(|row| row.kind == RowKind::Send).collect();
        let mut paths: Vec<Vec<_>> = Vec::new();
        for send in sends.iter().rev().take(1_000).step_by(STRIDE) {
            let causes = std::iter::successors(Some(*send), |row| self.trace.row(row.cause?));
            let is_origin = |row: &Row<'_>| matches!(row.kind, RowKind::Timer | RowKind::Call);
            paths.push(causes.take_while(|row| !is_origin(row)).collect());
        }
        paths.compact_sort_by_key(|path| deliveries(path).len());
        let typical = paths.len() * 2 / 3;
        paths.into_iter().nth(typical).filter(|path| {
            let hops = deliveries(path);
            hops.len() >= MIN_DEPTH || first_cycle(&hops).len() < hops.len()
        })
    }
}

fn deliveries<'p, 'a>(path: &'p [Row<'a>]) -> Vec<&'p Row<'a>> {
    path.iter().filter(|row| row.kind == RowKind::Deliver).collect()
}

/// The deliveries between the first two that have the same type and link, or all if none repeats.
fn first_cycle<'h, 'a>(hops: &'h [&'h Row<'a>]) -> &'h [&'h Row<'a>] {
    let key = |row: &Row<'a>| (row.peer, row.node, row.message().0);
    let repeat =
        |end: usize| Some(&hops[hops[..end].iter().position(|it| key(it) == key(hops[end]))?..end]);
    (0..hops.len()).find_map(repeat).unwrap_or(hops)
}

impl ChainBuilder<'_, '_> {
    /// Adds the last two rounds of a storm's cycle, and the latest duplication that fed it. Returns
    /// whether there is a cycle.
    pub(super) fn add_storm(&mut self) -> bool {
        let Some(path) = self.record.storm_path() else { return false };
        self.add_chain(path[0]);
        if let Some(copy) = path.iter().find(|row| row.kind == RowKind::Duplicate) {
            self.add_annotated([(*copy, "both copies continue the cycle".to_owned())]);
        }
        true
    }
}
