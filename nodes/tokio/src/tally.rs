//! Counts the operations of each kind, to recognize a history that proves nothing.

use std::collections::BTreeMap;

use rehearsal_sim::history::CallId;

/// A kind that never succeeds counts only after this many calls.
const MIN_CALLS: u64 = 5;

#[derive(Default)]
pub(crate) struct Tally {
    open: BTreeMap<u64, usize>,
    /// The calls and the successes of each kind.
    kinds: BTreeMap<usize, (u64, u64)>,
}

impl Tally {
    pub(crate) fn call(&mut self, id: CallId, kind: usize) {
        self.open.insert(id.0, kind);
        self.kinds.entry(kind).or_default().0 += 1;
    }

    pub(crate) fn end(&mut self, id: CallId, is_ok: bool) {
        if let Some(kind) = self.open.remove(&id.0) {
            self.kinds.entry(kind).or_default().1 += u64::from(is_ok);
        }
    }

    /// Whether one kind succeeded and another never did. Writes without reads, for example, are
    /// always linearizable.
    pub(crate) fn is_one_sided(&self) -> bool {
        self.kinds.values().filter(|(_, ok)| *ok > 0).count() == 1
            && self.kinds.values().any(|(calls, ok)| *calls >= MIN_CALLS && *ok == 0)
    }
}
