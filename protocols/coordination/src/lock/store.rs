//! The store that the locks protect. Each cell rejects requests with a stale fencing token.

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::view::View;

use super::{Bug, Event, Fx, Message, Record};

/// A counter value and its fencing state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Cell {
    value: i64,
    /// The highest token of any read or write so far. Lower tokens are rejected.
    fence: u64,
    /// The token of the last write.
    written_by: u64,
}

/// The state of a store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Store {
    cells: SortedMap<u64, Cell>,
}

impl Store {
    pub(super) fn boot(records: &[&Record]) -> Store {
        let cell = |record: &&Record| match **record {
            Record::Cell { name, cell } => Some((name, cell)),
            _ => None,
        };
        Store { cells: records.iter().filter_map(cell).collect() }
    }

    pub(super) fn on_message(&mut self, from: NodeId, body: Message, fx: &mut Fx<'_>) {
        match body {
            Message::Fetch { number, cell, token } => self.on_fetch(from, number, cell, token, fx),
            Message::Write { number, cell, token, value } => {
                let old = self.cells.get(&cell).copied().unwrap_or_default();
                let is_stale = token < old.fence;
                if mutant!(fx, Bug::TokenNotChecked, is_stale, false) {
                    fx.count("fenced_write", 1);
                    fx.send_synced(from, Message::Refused { number, token });
                    return;
                }
                // Each token is used for one write, so a repeated token marks a duplicate.
                if old.written_by != token {
                    let fence = token.max(old.fence);
                    self.persist(cell, Cell { value, fence, written_by: token }, fx);
                }
                fx.emit_synced(Event::Wrote { cell, token });
                fx.send_synced(from, Message::Written { number, token });
            }
            // Only servers and clients handle these messages.
            Message::Acquire { .. }
            | Message::Granted { .. }
            | Message::Release { .. }
            | Message::Fetched { .. }
            | Message::Written { .. }
            | Message::Refused { .. } => {}
        }
    }

    /// Serves a read and raises the cell's fence to `token`. Otherwise a previous holder could
    /// still write between this read and the write that follows, and one update would be lost.
    /// Token 0 marks a read without the lock.
    fn on_fetch(&mut self, from: NodeId, number: u64, name: u64, token: u64, fx: &mut Fx<'_>) {
        let cell = self.cells.get(&name).copied().unwrap_or_default();
        if token > 0 && token < cell.fence {
            fx.count("fenced_fetch", 1);
            fx.send_synced(from, Message::Refused { number, token });
            return;
        }
        if token > cell.fence {
            self.persist(name, Cell { fence: token, ..cell }, fx);
        }
        fx.send_synced(from, Message::Fetched { number, token, value: cell.value });
    }

    fn persist(&mut self, name: u64, cell: Cell, fx: &mut Fx<'_>) {
        self.cells.insert(name, cell);
        fx.append(Record::Cell { name, cell });
    }

    pub(super) fn view(&self, view: &mut View) {
        view.joined("cells", "; ", self.cells.iter(), |out, (name, cell)| {
            write!(out, "{name}: {} (token {})", cell.value, cell.written_by)
        });
    }
}
