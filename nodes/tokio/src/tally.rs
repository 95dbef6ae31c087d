//! Finds clients and kinds of operation that never succeed, which leave part of a program untested.

use std::collections::BTreeMap;

use rehearsal_sim::history::CallId;
use rehearsal_sim::record::FaultBand;

/// A kind or a client that never succeeds counts only after this many failures.
const MIN_FAILURES: usize = 5;
/// How long a server may take to recover from a fault, as for the property `progress`.
const RECOVERY_NS: u64 = 5_000_000_000;

/// The times at which the calls of each kind or client failed, or `None` once one has succeeded.
type Failures = BTreeMap<usize, Option<Vec<u64>>>;

#[derive(Default)]
pub(crate) struct Tally {
    /// The kind and the client of each call in progress.
    open: BTreeMap<u64, (usize, usize)>,
    kinds: Failures,
    clients: Failures,
    /// The times of the first and the latest success.
    successes: Option<(u64, u64)>,
    /// Why each client's function last returned.
    pub(crate) returns: BTreeMap<usize, String>,
}

impl Tally {
    pub(crate) fn call(&mut self, id: CallId, kind: usize, client: usize) {
        self.open.insert(id.0, (kind, client));
    }

    pub(crate) fn end(&mut self, id: CallId, is_ok: bool, now_ns: u64) {
        let Some((kind, client)) = self.open.remove(&id.0) else { return };
        for (all, index) in [(&mut self.kinds, kind), (&mut self.clients, client)] {
            match all.entry(index).or_insert(Some(Vec::new())) {
                Some(times) if !is_ok => times.push(now_ns),
                failures => *failures = None,
            }
        }
        if is_ok {
            self.successes.get_or_insert((now_ns, now_ns)).1 = now_ns;
        }
    }

    /// Describes each client of which no operation succeeded.
    pub(crate) fn failing_clients(&self) -> impl Iterator<Item = String> {
        let failing = never_succeeded(&self.clients).filter(|(_, all)| all.len() >= MIN_FAILURES);
        failing.map(|(index, _)| self.describe(index))
    }

    /// Describes those whose failures no fault explains.
    pub(crate) fn clients_left_out(&self, faults: &[FaultBand]) -> Vec<String> {
        let clients = never_succeeded(&self.clients);
        let unexplained = clients.filter(|(_, times)| self.is_unexplained(times, faults));
        unexplained.map(|(index, _)| self.describe(index)).collect()
    }

    /// Whether one kind succeeded and another never did, although no fault explains that. Writes
    /// without reads, for example, are always linearizable.
    pub(crate) fn is_one_sided(&self, faults: &[FaultBand]) -> bool {
        self.kinds.values().filter(|failures| failures.is_none()).count() == 1
            && never_succeeded(&self.kinds).any(|(_, times)| self.is_unexplained(times, faults))
    }

    /// Whether calls kept failing while others succeeded, before the faults or long after them.
    fn is_unexplained(&self, times: &[u64], faults: &[FaultBand]) -> bool {
        let Some((first_success, last_success)) = self.successes else { return false };
        let has_failures =
            |from, to| times.iter().filter(|at| (from..to).contains(*at)).count() >= MIN_FAILURES;
        let Some(first_fault) = faults.first() else { return has_failures(0, u64::MAX) };
        let healed = faults.iter().try_fold(0, |end, fault| Some(fault.to_ns?.max(end)));
        has_failures(first_success, first_fault.from_ns)
            || healed.is_some_and(|healed| {
                has_failures(healed, u64::MAX)
                    && last_success >= healed
                    && times.last() >= Some(&(healed + RECOVERY_NS))
            })
    }

    fn describe(&self, client: usize) -> String {
        let cause = self.returns.get(&client).map(|text| format!(": {text}")).unwrap_or_default();
        format!("no operation of client{} succeeded{cause}", client + 1)
    }
}

fn never_succeeded(all: &Failures) -> impl Iterator<Item = (usize, &[u64])> {
    all.iter().filter_map(|(index, times)| Some((*index, times.as_deref()?)))
}
