//! Counts the operations of each kind and client, to recognize a history that proves nothing.

use std::collections::BTreeMap;

use rehearsal_sim::history::CallId;

/// A kind or a client that never succeeds counts only after this many calls.
const MIN_CALLS: u64 = 5;

#[derive(Default)]
pub(crate) struct Tally {
    /// The kind, the client and the start of each call in progress.
    open: BTreeMap<u64, (usize, usize, u64)>,
    /// The calls and the successes of each kind.
    kinds: BTreeMap<usize, (u64, u64)>,
    /// The starts of each client's calls, by index, or `None` once one has succeeded.
    clients: BTreeMap<usize, Option<Vec<u64>>>,
    /// The latest start of a call that succeeded.
    last_success_ns: Option<u64>,
    /// Why each client's function last returned.
    pub(crate) returns: BTreeMap<usize, String>,
}

impl Tally {
    pub(crate) fn call(&mut self, id: CallId, kind: usize, client: usize, now_ns: u64) {
        self.open.insert(id.0, (kind, client, now_ns));
        self.kinds.entry(kind).or_default().0 += 1;
        if let Some(starts) = self.clients.entry(client).or_insert(Some(Vec::new())) {
            starts.push(now_ns);
        }
    }

    pub(crate) fn end(&mut self, id: CallId, is_ok: bool) {
        if let Some((kind, client, start_ns)) = self.open.remove(&id.0).filter(|_| is_ok) {
            self.kinds.entry(kind).or_default().1 += 1;
            self.clients.insert(client, None);
            self.last_success_ns = self.last_success_ns.max(Some(start_ns));
        }
    }

    /// Describes each client of which no operation succeeded.
    pub(crate) fn failing_clients(&self) -> impl Iterator<Item = String> {
        self.failing(0, 0)
    }

    /// Describes those that kept failing from `from_ns` to `until_ns`, while another was served.
    pub(crate) fn clients_left_out(
        &self,
        from_ns: u64,
        until_ns: u64,
    ) -> impl Iterator<Item = String> {
        self.failing(from_ns, until_ns).filter(move |_| self.last_success_ns >= Some(from_ns))
    }

    fn failing(&self, from_ns: u64, until_ns: u64) -> impl Iterator<Item = String> {
        let failing = self.clients.iter().filter(move |(_, starts)| {
            let starts = starts.as_deref().unwrap_or_default();
            let calls = starts.iter().filter(|start| **start >= from_ns).count() as u64;
            calls >= MIN_CALLS && starts.last() >= Some(&until_ns)
        });
        failing.map(|(index, _)| {
            let cause = self.returns.get(index).map(|text| format!(": {text}")).unwrap_or_default();
            format!("no operation of client{} succeeded{cause}", index + 1)
        })
    }

    /// Whether one kind succeeded and another never did. Writes without reads, for example, are
    /// always linearizable.
    pub(crate) fn is_one_sided(&self) -> bool {
        self.kinds.values().filter(|(_, ok)| *ok > 0).count() == 1
            && self.kinds.values().any(|(calls, ok)| *calls >= MIN_CALLS && *ok == 0)
    }
}
