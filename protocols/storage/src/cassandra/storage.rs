//! A server's partitions, their recovery and compaction.

use rehearsal_protocols_common::acceptor::AcceptorState;
use rehearsal_protocols_common::ballot::Ballot;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::view::View;

use super::config::CommitLogSync;
use super::hints::Hint;
use super::key_map::KeyMap;
use super::lifecycle::Mode;
use super::lwt::Proposal;
use super::message::Rows;
use super::ring::{TokenRing, key_token};
use super::row::{Cell, Row};
use super::service::{Key, Table};
use super::{Bug, Event, Fx, Server, Timer};

#[derive(Clone, Debug)]
pub(crate) enum Record {
    Row(Key, Row),
    Paxos(Key, AcceptorState<Cell>),
    Committed(Key, Ballot, Cell),
    Hint(NodeId, Hint),
    /// The replica has acknowledged all hints up to this ID.
    HintsDelivered(NodeId, u64),
    OwnsTokens(bool),
    /// The process with this incarnation number flushed all its writes before it exited.
    Drained(u64),
}

/// A server's state for one key. A server that only coordinates the key has no row for it.
#[derive(Debug, Default)]
pub(super) struct Partition {
    pub(super) token: u64,
    pub(super) replicas: Vec<NodeId>,
    pub(super) row: Row,
    pub(super) paxos: AcceptorState<Cell>,
    pub(super) committed: Proposal,
    /// This process's shard of a counter: the number of increments that it has coordinated.
    pub(super) shard: u64,
}

impl Partition {
    pub(super) fn commit(&mut self, ballot: Ballot, cell: Cell) {
        if self.committed.is_none_or(|(last, _)| last < ballot) {
            self.committed = Some((ballot, cell));
        }
    }
}

#[derive(Debug)]
pub(super) struct Storage {
    pub(super) ring: TokenRing,
    partitions: KeyMap<Partition>,
}

/// Tombstones and hints with lower timestamps are older than `gc_grace_seconds`.
pub(super) fn gc_horizon(fx: &Fx<'_>) -> u64 {
    (fx.wall().0 / 1000).saturating_sub(u64::from(fx.config().gc_grace_seconds) * 1_000_000)
}

/// Returns the row without its tombstones older than `horizon`, or `None` if it has none.
fn purged(row: &Row, horizon: u64) -> Option<Row> {
    let is_expired = |cell: &Cell| cell.is_tombstone() && cell.timestamp < horizon;
    let keep = |cell: Cell| (!is_expired(&cell)).then_some(cell);
    row.cells().iter().any(is_expired).then(|| row.filter_map(&keep))
}

impl Storage {
    pub(super) fn new(ring: TokenRing) -> Storage {
        Storage { ring, partitions: KeyMap::default() }
    }

    pub(super) fn partition(&mut self, key: Key, fx: &mut Fx<'_>) -> &mut Partition {
        let partition = self.partitions.entry(key);
        if partition.replicas.is_empty() {
            let distinct = mutant!(fx, Bug::ReplicasShareNode, true, false);
            partition.token = key_token(key);
            partition.replicas = self.ring.replicas(partition.token, distinct, fx.config());
            fx.emit(Event::Placed { key, replicas: partition.replicas.clone() });
        }
        partition
    }

    /// The partitions that have data.
    pub(super) fn stored(&self) -> impl Iterator<Item = &(Key, Partition)> {
        self.partitions.iter().filter(|(_, partition)| partition.row != Row::Empty)
    }

    pub(super) fn rows(&self, include: &dyn Fn(&Partition) -> bool) -> Rows {
        let included = self.stored().filter(|(_, partition)| include(partition));
        included.map(|(key, partition)| (*key, partition.row.clone())).collect()
    }

    pub(super) fn view(&self, view: &mut View) {
        let describe = |(key, partition): &(Key, Partition)| {
            format!("{key:?}={:?}", key.table().reply(partition.row.value(key.table())))
        };
        view.field("first_rows", Vec::from_iter(self.stored().take(4).map(describe)).join(" "));
        view.values(self.stored().take(3).map(|(key, partition)| {
            (format!("{key:?}"), super::text::value(*key, &partition.row))
        }));
        self.ring.view(view);
    }
}

impl Server {
    /// A replica omits expired tombstones from its response, even before compaction removes them.
    pub(super) fn read(&mut self, key: Key, fx: &mut Fx<'_>) -> Row {
        let (horizon, row) = (gc_horizon(fx), &self.storage.partition(key, fx).row);
        let Some(row) = purged(row, horizon) else { return row.clone() };
        fx.emit(Event::Purged { key, horizon });
        row
    }

    /// Merges a row into this replica. Returns whether the replica changed.
    pub(super) fn apply(&mut self, key: Key, row: &Row, fx: &mut Fx<'_>) -> bool {
        self.observe(row, fx);
        let partition = self.storage.partition(key, fx);
        let add_stored = |cell: Cell| {
            let stored = partition.row.get(cell.column).map_or(0, |stored| stored.value);
            Some(Cell { value: cell.value.saturating_add(stored), ..cell })
        };
        let row = match key.table() {
            Table::Counters => {
                mutant!(fx, Bug::CounterMergeAdds, row.clone(), row.filter_map(&add_stored))
            }
            _ => row.clone(),
        };
        if !partition.row.merge(&row) {
            return false;
        }
        fx.emit(Event::Stored { key, row: partition.row.clone() });
        if key.table() == Table::Counters {
            fx.gauge("counter", partition.row.value(Table::Counters).cast_signed());
        }
        true
    }

    /// Loads the log after a restart, or the state that a replaced server has handed over.
    pub(super) fn replay(&mut self, records: &[&Record], fx: &mut Fx<'_>) {
        let mut may_have_lost_writes =
            fx.incarnation() > 0 && fx.config().commitlog_sync == CommitLogSync::Periodic;
        for record in records {
            match record {
                Record::Row(key, row) => {
                    self.observe(row, fx);
                    self.storage.partition(*key, fx).row.merge(row);
                }
                Record::Paxos(key, state) => self.storage.partition(*key, fx).paxos = *state,
                Record::Committed(key, ballot, cell) => {
                    self.storage.partition(*key, fx).commit(*ballot, *cell);
                }
                Record::Hint(replica, hint) => self.hints.restore(*replica, hint),
                Record::HintsDelivered(replica, id) => _ = self.hints.remove_up_to(*replica, *id),
                Record::OwnsTokens(owns) => self.membership.set_replica(*owns),
                Record::Drained(last) => may_have_lost_writes &= last + 1 != fx.incarnation(),
            }
        }
        let quorums_intersect = fx.config().quorums_intersect();
        if may_have_lost_writes || !quorums_intersect {
            fx.emit(Event::StaleReadsAllowed { quorums_intersect, may_have_lost_writes });
        }
        if self.membership.is_replica {
            let position = self.membership.position(fx.me());
            fx.emit(Event::Recovered { position, rows: self.storage.rows(&|_| true) });
        }
    }

    /// Purges tombstones older than `gc_grace_seconds` and rewrites the log. If a replica missed a
    /// deletion and is not repaired by then, it can resurrect the data.
    pub(super) fn compact(&mut self, fx: &mut Fx<'_>) {
        fx.arm(Timer::Compaction, fx.config().compaction_interval);
        let horizon = gc_horizon(fx);
        for (key, partition) in self.storage.partitions.iter_mut() {
            if mutant!(fx, Bug::PaxosStateExpires, false, true) {
                (partition.paxos, partition.committed) = (AcceptorState::default(), None);
            }
            if let Some(row) =
                purged(&partition.row, horizon).filter(|_| self.membership.is_replica)
            {
                let count = partition.row.cells().len() - row.cells().len();
                partition.row = row;
                fx.count("tombstones_purged", count as u64);
                fx.emit(Event::Purged { key, horizon });
                fx.emit(Event::Stored { key, row: partition.row.clone() });
            }
        }
        self.rewrite_log(fx);
    }

    /// The rows and Paxos state, including the writes that wait for the commit log.
    pub(super) fn snapshot(&self) -> Vec<Record> {
        let mut records = Vec::new();
        for (key, Partition { row, paxos, committed, .. }) in self.storage.partitions.iter() {
            if *row != Row::Empty {
                records.push(Record::Row(*key, row.clone()));
            }
            if *paxos != AcceptorState::default() {
                records.push(Record::Paxos(*key, *paxos));
            }
            records.extend(committed.map(|(ballot, cell)| Record::Committed(*key, ballot, cell)));
        }
        self.stage.snapshot(&mut records);
        records
    }

    pub(super) fn rewrite_log(&mut self, fx: &mut Fx<'_>) {
        self.log.discard();
        let mut records = self.snapshot();
        self.hints.snapshot(&mut records);
        records.push(Record::OwnsTokens(self.membership.is_replica));
        if self.mode == Mode::Flushed {
            records.push(Record::Drained(fx.incarnation()));
        }
        fx.rewrite(records);
    }
}
