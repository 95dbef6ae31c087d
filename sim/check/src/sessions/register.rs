//! Checks the session guarantees on one register, using vector clocks to order its writes.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Debug;

use rehearsal_core::service::Outcome;

use super::{AccessCall, Guarantee, RegisterAccess, SessionViolation};
use crate::Verdict;
use crate::cycle::cycles;
use crate::messages::{blame, text};

/// Maps each session to the number of its accesses that happen before some point.
type VectorClock = BTreeMap<u32, u32>;

/// A written value and its causal history.
struct Version {
    /// The index of the access that wrote it.
    write: usize,
    /// The write's timestamp: a vector clock includes the write if its entry for `session` is at
    /// least `position`.
    session: u32,
    position: u32,
    /// The accesses that causally precede the write.
    past: VectorClock,
}

/// A read that returned a value older than one that its client had already read or written.
struct StaleRead {
    read: usize,
    /// The client's earlier access to the newer value.
    earlier: usize,
    /// The write whose value the stale read returned.
    write: usize,
}

/// The state of one client's session.
#[derive(Default)]
struct Session {
    /// The number of accesses so far.
    count: u32,
    /// The accesses that causally precede the client's next write.
    past: VectorClock,
    /// The accesses that strictly precede a version that the client has seen. Reading one of those
    /// writes is stale.
    older: VectorClock,
    /// The indices of the client's accesses in program order, excluding stale reads.
    seen: Vec<usize>,
    last_write: Option<usize>,
}

/// The checker for one register.
pub(super) struct RegisterChecker<'h, O, R> {
    key: u64,
    accesses: &'h [AccessCall<'h, O, R>],
    /// The index of the access that wrote each value.
    writers: BTreeMap<u64, usize>,
    versions: BTreeMap<usize, Version>,
    sessions: BTreeMap<u32, Session>,
    stale_reads: Vec<StaleRead>,
    /// Pairs of a client's previous access and its pending write.
    pending_writes: Vec<(usize, usize)>,
    violations: Vec<SessionViolation>,
}

impl<'h, O: Debug, R: Debug> RegisterChecker<'h, O, R> {
    /// Matches reads to writes. Returns a failure if a read precedes its write or has none, and an
    /// inconclusive verdict if a value is written twice.
    pub(super) fn new(
        key: u64,
        accesses: &'h [AccessCall<'h, O, R>],
    ) -> Result<RegisterChecker<'h, O, R>, Verdict> {
        let mut writers = BTreeMap::new();
        for (number, (access, _)) in accesses.iter().enumerate() {
            if let RegisterAccess::Write(value) = access
                && writers.insert(*value, number).is_some()
            {
                return Err(Verdict::Inconclusive(format!(
                    "{value} was written to k{key} twice; session guarantees need unique values"
                )));
            }
        }
        for (access, call) in accesses {
            let RegisterAccess::Read(Some(value)) = access else { continue };
            let writer = writers.get(value).map(|writer| accesses[*writer].1);
            let why = match writer {
                None => "that value was never written".to_owned(),
                Some(writer) if call.ended.is_some_and(|ended| ended < writer.called) => {
                    format!("client{} wrote that value after the read completed", writer.client)
                }
                Some(_) => continue,
            };
            let shown: Vec<_> = [*call].into_iter().chain(writer).collect();
            return Err(Verdict::Fail(blame(
                format!("client{}'s {} on k{key}: {why}", call.client, text(call)),
                "a previously written value".to_owned(),
                &shown,
            )));
        }
        Ok(RegisterChecker {
            key,
            accesses,
            writers,
            versions: BTreeMap::new(),
            sessions: BTreeMap::new(),
            stale_reads: Vec::new(),
            pending_writes: Vec::new(),
            violations: Vec::new(),
        })
    }

    /// Returns all violations on this register.
    pub(super) fn check(mut self) -> Vec<SessionViolation> {
        for access in self.order() {
            let session = self.accesses[access].1.client;
            match self.accesses[access].0 {
                RegisterAccess::Write(_) => self.write(access, session),
                RegisterAccess::Read(None) => self.read_unset(access, session),
                RegisterAccess::Read(Some(value)) => {
                    self.read(access, session, self.writers[&value]);
                }
                RegisterAccess::Nothing => {}
            }
        }
        for stale in std::mem::take(&mut self.stale_reads) {
            self.report_stale_read(&stale);
        }
        self.report_conflicting_orders();
        self.violations
    }

    /// Sorts the accesses topologically by program order and reads-from. A read that closes a cycle
    /// is reported as a violation and omitted.
    fn order(&mut self) -> Vec<usize> {
        let mut queues: BTreeMap<u32, VecDeque<usize>> = BTreeMap::new();
        for (number, (_, call)) in self.accesses.iter().enumerate() {
            queues.entry(call.client).or_default().push_back(number);
        }
        let mut order = Vec::with_capacity(self.accesses.len());
        let mut is_done = vec![false; self.accesses.len()];
        // The clients whose next read is blocked on each unprocessed write.
        let mut waiting: BTreeMap<usize, Vec<u32>> = BTreeMap::new();
        let mut ready: Vec<u32> = queues.keys().rev().copied().collect();
        loop {
            while let Some(client) = ready.pop() {
                let Some(queue) = queues.get_mut(&client) else { continue };
                while let Some(&access) = queue.front() {
                    let writer = self.writer_of(access);
                    if let Some(writer) = writer.filter(|writer| !is_done[*writer]) {
                        waiting.entry(writer).or_default().push(client);
                        break;
                    }
                    queue.pop_front();
                    is_done[access] = true;
                    order.push(access);
                    ready.extend(waiting.remove(&access).into_iter().flatten());
                }
            }
            let Some((read, write)) = self.read_on_cycle(&queues) else { return order };
            let client = self.accesses[read].1.client;
            let sentence = format!(
                "client{client} read a value that is, or causally depends on, its own later write"
            );
            self.record(Guarantee::WritesFollowReads, read, write, sentence);
            queues.entry(client).or_default().pop_front();
            waiting.entry(write).or_default().retain(|other| *other != client);
            ready.push(client);
        }
    }

    /// Given that all remaining clients are blocked on each other's writes, returns a read on the
    /// cycle and the write that it waits for.
    fn read_on_cycle(&self, queues: &BTreeMap<u32, VecDeque<usize>>) -> Option<(usize, usize)> {
        let head = |client: u32| queues.get(&client)?.front().copied();
        let mut client = *queues.iter().find(|(_, queue)| !queue.is_empty())?.0;
        // After as many hops as there are clients, the walk must be on the cycle.
        for _ in queues {
            client = self.accesses[self.writer_of(head(client)?)?].1.client;
        }
        let read = head(client)?;
        Some((read, self.writer_of(read)?))
    }

    /// The write whose value this access read, if any.
    fn writer_of(&self, access: usize) -> Option<usize> {
        match self.accesses[access].0 {
            RegisterAccess::Read(Some(value)) => self.writers.get(&value).copied(),
            _ => None,
        }
    }

    fn write(&mut self, access: usize, session: u32) {
        let number = u32::try_from(access).unwrap_or(u32::MAX);
        let client = self.sessions.entry(session).or_default();
        let past = client.past.clone();
        if matches!(self.accesses[access].1.outcome, Outcome::Ok(_)) {
            client.count += 1;
            join(&mut client.older, &past);
            client.past.insert(session, client.count);
            client.seen.push(access);
            client.last_write = Some(access);
            let position = client.count;
            self.versions.insert(access, Version { write: access, session, position, past });
        } else {
            // A pending write may take effect at any later time, so the client's later accesses do
            // not depend on it. Give it a session of its own.
            self.pending_writes.extend(client.seen.last().map(|last| (*last, access)));
            let session = u32::MAX - number;
            self.versions.insert(access, Version { write: access, session, position: 1, past });
        }
    }

    fn read_unset(&mut self, access: usize, session: u32) {
        let client = self.sessions.entry(session).or_default();
        let (guarantee, earlier) = match (client.last_write, client.seen.last()) {
            (Some(write), _) => (Guarantee::ReadYourWrites, write),
            (None, Some(read)) => (Guarantee::MonotonicReads, *read),
            (None, None) => return,
        };
        let before = text(self.accesses[earlier].1);
        let sentence =
            format!("client{session} read no value from k{} after its own {before}", self.key);
        self.record(guarantee, earlier, access, sentence);
    }

    fn read(&mut self, access: usize, session: u32, write: usize) {
        let Some(found) = self.versions.get(&write) else { return };
        let client = self.sessions.entry(session).or_default();
        if is_in(&client.older, found) {
            let client = &self.sessions[&session];
            let is_newer = |seen: &&usize| {
                self.version_of(**seen).is_some_and(|version| is_in(&version.past, found))
            };
            let own = client.last_write.iter().find(is_newer);
            let earlier = own.or_else(|| client.seen.iter().rev().find(is_newer));
            self.stale_reads.extend(earlier.map(|&earlier| StaleRead {
                read: access,
                earlier,
                write,
            }));
            return;
        }
        client.count += 1;
        join(&mut client.older, &found.past);
        join(&mut client.past, &found.past);
        let own = client.past.entry(found.session).or_default();
        *own = found.position.max(*own);
        client.past.insert(session, client.count);
        client.seen.push(access);
    }

    /// Determines which guarantee a stale read violates, and records the violation.
    fn report_stale_read(&mut self, stale: &StaleRead) {
        let StaleRead { read: access, earlier, write } = *stale;
        let session = self.accesses[access].1.client;
        let (key, call) = (self.key, self.accesses[access].1);
        let (old, before) = (text(self.accesses[write].1), text(self.accesses[earlier].1));
        let Some(newer) = self.version_of(earlier) else { return };
        let is_own = matches!(self.accesses[earlier].0, RegisterAccess::Write(_));
        let source = self.accesses[newer.write].1;
        if is_own || !self.is_never_read_again(call.ended.unwrap_or(call.called), newer) {
            let guarantee =
                if is_own { Guarantee::ReadYourWrites } else { Guarantee::MonotonicReads };
            let sentence = format!(
                "client{session}'s {} on k{key} is older than its own {before}: client{} called \
                 {} after observing {old}",
                text(call),
                source.client,
                text(source)
            );
            self.record(guarantee, earlier, access, sentence);
            return;
        }
        let old_client = self.accesses[write].1.client;
        let guarantee = if old_client == source.client {
            Guarantee::MonotonicWrites
        } else {
            Guarantee::WritesFollowReads
        };
        let sentence = format!(
            "client{} called {} on k{key} after {old} of client{old_client}, but client{session} \
             observed them in reverse order, and the newer value was never read again",
            source.client,
            text(source)
        );
        let later = newer.write;
        self.record(guarantee, write, later, sentence);
    }

    /// Whether no read invoked after `since` returns `newer` or a later version.
    fn is_never_read_again(&self, since: rehearsal_core::time::SimTime, newer: &Version) -> bool {
        !self.accesses.iter().any(|(access, call)| {
            let RegisterAccess::Read(Some(value)) = access else { return false };
            let Some(version) = self.versions.get(&self.writers[value]) else { return true };
            call.called > since && (version.write == newer.write || is_in(&version.past, newer))
        })
    }

    /// Reports cycles in the version order, which arise when clients observe writes in conflicting
    /// orders.
    fn report_conflicting_orders(&mut self) {
        let mut edges: BTreeMap<usize, Vec<(usize, usize, usize)>> = BTreeMap::new();
        let seen = self.sessions.values().flat_map(|client| client.seen.windows(2));
        let pairs = seen.map(|pair| (pair[0], pair[1])).chain(self.pending_writes.iter().copied());
        for (earlier, later) in pairs {
            let ends = (self.version_of(earlier), self.version_of(later));
            let (Some(older), Some(newer)) = ends else { continue };
            if older.write != newer.write {
                edges.entry(older.write).or_default().push((newer.write, earlier, later));
            }
        }
        for cycle in cycles(&edges) {
            // Attribute the violation to the read in the cycle that completed last.
            let is_read =
                |access: &usize| matches!(self.accesses[*access].0, RegisterAccess::Read(_));
            let Some(&(earlier, later)) = cycle
                .iter()
                .filter(|(_, later)| is_read(later))
                .max_by_key(|(_, later)| self.accesses[*later].1.ended)
            else {
                continue;
            };
            let guarantee = match self.accesses[earlier].0 {
                RegisterAccess::Write(_) => Guarantee::ReadYourWrites,
                _ => Guarantee::MonotonicReads,
            };
            let observations: Vec<String> = cycle
                .iter()
                .map(|(earlier, later)| {
                    let (earlier, later) = (self.accesses[*earlier].1, self.accesses[*later].1);
                    format!(
                        "client{} had {} and then {}",
                        earlier.client,
                        text(earlier),
                        text(later)
                    )
                })
                .collect();
            let sentence = format!(
                "clients saw the writes of k{} in conflicting orders: {}",
                self.key,
                observations.join("; ")
            );
            self.record(guarantee, earlier, later, sentence);
        }
    }

    /// The version that an access wrote or read.
    fn version_of(&self, access: usize) -> Option<&Version> {
        match self.accesses[access].0 {
            RegisterAccess::Read(Some(value)) => self.versions.get(self.writers.get(&value)?),
            _ => self.versions.get(&access),
        }
    }

    fn record(&mut self, guarantee: Guarantee, earlier: usize, later: usize, sentence: String) {
        let id = |access: usize| self.accesses[access].1.id;
        let (earlier, later) = (id(earlier), id(later));
        let key = self.key;
        self.violations.push(SessionViolation { guarantee, key, earlier, later, sentence });
    }
}

/// Whether the vector clock `past` includes the write of `version`.
fn is_in(past: &VectorClock, version: &Version) -> bool {
    past.get(&version.session).is_some_and(|count| *count >= version.position)
}

/// Merges vector clocks by taking the maximum of each entry.
fn join(into: &mut VectorClock, past: &VectorClock) {
    for (&session, &count) in past {
        let known = into.entry(session).or_default();
        *known = count.max(*known);
    }
}
