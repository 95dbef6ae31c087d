//! Compares each operation with the writes acknowledged before it began, to measure staleness in
//! versions and in time (Bailis et al., *Probabilistically Bounded Staleness*, VLDB 2012).

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::invariant::{EventRef, Evidence, InvariantViolation, Monitor, ObservedEvent};
use rehearsal_sim::time::{SimTime, Span};

use super::{CallId, Cell, Event, Key, KeyMap, NodeId, Row, Rows, violation};
use crate::cassandra::service::Table;

/// Metrics that count the reads that missed at least this many versions.
const BEHIND: [(usize, &str); 6] = [
    (0, "reads"),
    (1, "stale_reads"),
    (2, "reads_2_behind"),
    (3, "reads_3_behind"),
    (5, "reads_5_behind"),
    (10, "reads_10_behind"),
];

const LOST: &str = "reads missed writes that a restart lost from a periodic commit log";
const PURGED: &str = "reads missed writes to a key whose tombstones had expired";

#[derive(Default)]
struct History {
    /// For each column in order, its acknowledged versions. Both times and timestamps increase.
    columns: Vec<(u64, Vec<Version>)>,
    /// The event number of the last acknowledged write, or `None` once a read has followed it.
    unread: Option<u64>,
    /// Some replica has purged the tombstones below this timestamp.
    purged_before: u64,
    /// The latest row of each replica.
    stored: Vec<(NodeId, Row)>,
    /// The cells that replicas have lost from periodic commit logs.
    lost: Row,
}

struct Version {
    /// The event number and time of the acknowledgement.
    event: EventRef,
    at: SimTime,
    cell: Cell,
}

/// The versions acknowledged before an event.
fn before(versions: &[Version], nth: u64) -> &[Version] {
    &versions[..versions
        .iter()
        .rposition(|version| version.event.nth() < nth)
        .map_or(0, |last| last + 1)]
}

#[derive(Default)]
pub(super) struct Visibility {
    keys: KeyMap<History>,
    /// The event number and time at which each call began.
    starts: Vec<(u64, SimTime)>,
    /// The server that is recovering from a periodic commit log.
    recovering: Option<NodeId>,
    /// Why a stale read did not violate the invariant.
    excuse: Option<&'static str>,
    has_disjoint_quorums: bool,
    writes: u64,
    has_deleted: bool,
    behind: [u64; BEHIND.len()],
    first_reads: u64,
    stale_first_reads: u64,
    longest_staleness: Span,
    resurrected_reads: u64,
    shadowed_writes: u64,
    cited: EventRef,
}

impl Visibility {
    fn start(&mut self, call: CallId) -> &mut (u64, SimTime) {
        let index = usize::try_from(call.0).expect("calls fit in memory");
        if index >= self.starts.len() {
            self.starts.resize(index + 64, (0, SimTime::ZERO));
        }
        &mut self.starts[index]
    }

    fn on_write(&mut self, call: CallId, key: Key, cell: Cell, note: &ObservedEvent<'_, Event>) {
        self.writes += 1;
        self.has_deleted |= cell.is_tombstone();
        let (started, _) = *self.start(call);
        let History { columns, unread, .. } = self.keys.entry(key);
        *unread = Some(note.nth);
        let index = columns.partition_point(|(column, _)| *column < cell.column);
        if columns.get(index).is_none_or(|(column, _)| *column != cell.column) {
            columns.insert(index, (cell.column, Vec::new()));
        }
        let versions = &mut columns[index].1;
        if versions.last().is_none_or(|last| cell.supersedes(&last.cell)) {
            versions.push(Version { event: note.reference(), at: note.at, cell });
        } else if let Some(earlier) = before(versions, started).last() {
            let is_shadowed = key.table() == Table::Registers && earlier.cell.supersedes(&cell);
            self.shadowed_writes += u64::from(is_shadowed);
        }
    }

    fn on_stored(&mut self, replica: NodeId, key: Key, row: &Row) {
        let stored = &mut self.keys.entry(key).stored;
        match stored.iter_mut().find(|(node, _)| *node == replica) {
            Some((_, own)) => *own = row.clone(),
            None => stored.push((replica, row.clone())),
        }
    }

    fn find_losses(&mut self, replica: NodeId, rows: &Rows) {
        let mut recovered = KeyMap::<Row>::default();
        for (key, row) in rows {
            *recovered.entry(*key) = row.clone();
        }
        for (key, History { stored, lost, .. }) in self.keys.iter_mut() {
            if let Some((_, before)) = stored.iter().find(|(node, _)| *node == replica) {
                let after = &*recovered.entry(key);
                lost.merge(&before.filter_map(&|cell| (!after.covers(&cell)).then_some(cell)));
            }
        }
    }

    /// Checks a read, and returns a write that it missed despite being guaranteed to see it.
    fn on_read(&mut self, call: CallId, key: Key, row: &Row) -> Option<Cell> {
        let (started, started_at) = *self.start(call);
        let history = self.keys.entry(key);
        let (mut behind, mut missed, mut is_resurrected) = (0, None, false);
        for (_, versions) in &history.columns {
            let versions = before(versions, started);
            let Some(last) = versions.last().filter(|last| row.lacks(&last.cell)) else { continue };
            let seen = versions.partition_point(|version| row.covers(&version.cell));
            behind += versions.len() - seen;
            if history.lost.covers(&last.cell) {
                self.excuse = Some(LOST);
            } else if history.purged_before > 0 {
                self.excuse = self.excuse.or(Some(PURGED));
            } else {
                (missed, self.cited) = (Some(last.cell), last.event);
            }
            is_resurrected |= last.cell.is_tombstone()
                && last.cell.timestamp < history.purged_before
                && row.get(last.cell.column).is_some_and(|cell| !cell.is_tombstone());
            self.longest_staleness =
                self.longest_staleness.max(started_at.since(versions[seen].at));
        }
        for (count, (versions, _)) in self.behind.iter_mut().zip(BEHIND) {
            *count += u64::from(behind >= versions);
        }
        if history.unread.take_if(|nth| *nth < started).is_some() {
            self.first_reads += 1;
            self.stale_first_reads += u64::from(behind > 0);
        }
        self.resurrected_reads += u64::from(is_resurrected);
        missed.filter(|_| !self.has_disjoint_quorums)
    }
}

impl Monitor<Event> for Visibility {
    fn kinds(&self) -> &'static [&'static str] {
        &["Started", "Read", "Acknowledged", "Stored", "Purged", "StaleReadsAllowed", "Recovered"]
    }

    fn read(&mut self, note: &ObservedEvent<'_, Event>) -> Result<(), InvariantViolation> {
        match *note.event {
            Event::Started { call, .. } => *self.start(call) = (note.nth, note.at),
            Event::Acknowledged { call, key, ref row } => {
                row.cells().iter().for_each(|cell| self.on_write(call, key, *cell, note));
            }
            Event::Read { call, key, ref row } => {
                if let Some(cell) = self.on_read(call, key, row) {
                    let message =
                        format!("a read of {key:?} missed the acknowledged write {cell:?}");
                    return violation(note.node, message);
                }
            }
            Event::Purged { key, horizon } => {
                let history = self.keys.entry(key);
                history.purged_before = history.purged_before.max(horizon);
            }
            Event::Stored { key, ref row } if !self.has_disjoint_quorums => {
                self.on_stored(note.node, key, row);
            }
            Event::StaleReadsAllowed { quorums_intersect, may_have_lost_writes } => {
                self.recovering = may_have_lost_writes.then_some(note.node);
                self.has_disjoint_quorums |= !quorums_intersect;
            }
            Event::Recovered { ref rows, .. } => {
                if self.recovering.take() == Some(note.node) {
                    self.find_losses(note.node, rows);
                }
                for (key, row) in rows {
                    self.on_stored(note.node, *key, row);
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn examined(&self) -> Option<Evidence> {
        Some(Evidence::new(self.behind[0], "reads"))
    }

    fn finish(&mut self, run: &mut Assessment) -> Result<(), InvariantViolation> {
        for ((_, name), count) in BEHIND.into_iter().zip(self.behind) {
            run.set_metric(name, count);
        }
        run.set_metric("first_reads", self.first_reads);
        run.set_metric("stale_first_reads", self.stale_first_reads);
        run.set_metric("longest_staleness_ns", self.longest_staleness.0);
        run.set_metric("resurrected_reads", self.resurrected_reads);
        run.set_metric("shadowed_writes", self.shadowed_writes);
        if self.has_disjoint_quorums {
            run.unchecked(&["quorum_visibility"], "the read and write quorums need not intersect");
        } else if let Some(reason) = self.excuse {
            run.unchecked(&["quorum_visibility"], reason);
            if reason == LOST {
                run.warn_metric(
                    "stale_reads",
                    "stale reads after a restart with a periodic commit log",
                );
            }
        }
        if !self.has_deleted {
            run.unchecked(&["resurrected_reads"], "no deletion was acknowledged");
        }
        if self.writes == 0 {
            run.unchecked(&["shadowed_writes"], "no write was acknowledged");
        }
        if self.behind[0] == 0 {
            let reason = "no read was measured";
            run.unchecked(&BEHIND.map(|(_, name)| name)[1..], reason);
            run.unchecked(
                &["stale_first_reads", "longest_staleness_ns", "resurrected_reads"],
                reason,
            );
        }
        Ok(())
    }

    fn cited_events(&self) -> Vec<EventRef> {
        vec![self.cited]
    }
}
