//! Counts the operations of each kind and client, to recognize a history that proves nothing.

use std::collections::BTreeMap;

use rehearsal_sim::history::CallId;

/// A kind or a client that never succeeds counts only after this many calls.
const MIN_CALLS: u64 = 5;

#[derive(Default)]
pub(crate) struct Tally {
    /// The kind and the client of each call in progress.
    open: BTreeMap<u64, (usize, usize)>,
    /// The calls and the successes of each kind.
    kinds: BTreeMap<usize, (u64, u64)>,
    /// The same for each client, by index.
    clients: BTreeMap<usize, (u64, u64)>,
    /// Why each client's function last returned.
    pub(crate) returns: BTreeMap<usize, String>,
}

impl Tally {
    pub(crate) fn call(&mut self, id: CallId, kind: usize, client: usize) {
        self.open.insert(id.0, (kind, client));
        self.kinds.entry(kind).or_default().0 += 1;
        self.clients.entry(client).or_default().0 += 1;
    }

    pub(crate) fn end(&mut self, id: CallId, is_ok: bool) {
        if let Some((kind, client)) = self.open.remove(&id.0) {
            self.kinds.entry(kind).or_default().1 += u64::from(is_ok);
            self.clients.entry(client).or_default().1 += u64::from(is_ok);
        }
    }

    /// Describes each client of which no operation succeeded.
    pub(crate) fn failing_clients(&self) -> impl Iterator<Item = String> {
        let failing = self.clients.iter().filter(|(_, counts)| never_succeeds(counts));
        failing.map(|(index, _)| {
            let cause = self.returns.get(index).map(|text| format!(": {text}")).unwrap_or_default();
            format!("no operation of client{} succeeded{cause}", index + 1)
        })
    }

    /// Whether one kind succeeded and another never did. Writes without reads, for example, are
    /// always linearizable.
    pub(crate) fn is_one_sided(&self) -> bool {
        self.kinds.values().filter(|(_, ok)| *ok > 0).count() == 1
            && self.kinds.values().any(never_succeeds)
    }
}

fn never_succeeds((calls, ok): &(u64, u64)) -> bool {
    *calls >= MIN_CALLS && *ok == 0
}
