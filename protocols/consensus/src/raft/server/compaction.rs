//! Extension: log compaction and InstallSnapshot (Section 7; thesis, chapter 5).
//!
//! ```text
//!   n1 leader  1 2 3 4 5 6 7   applied up to 5: snapshot 5@2, and the log is 6 7
//!              '--InstallSnapshot 5@2 offset=0--.  .--*--InstallSnapshot offset=100--.
//!   n3 (slow)  1 2 .............................*--'  ...............................*--fsync--.
//!                                                          log: snapshot 5@2, match=5 <--------'
//! ```
//!
//! Each server independently snapshots its applied state. It then atomically rewrites its disk with
//! the snapshot and the later entries, so a crash leaves either the old log or the new one. Synced
//! messages wait for the rewrite like any other write.
//!
//! A server also keeps the last `snapshot_tail` entries that the snapshot covers in memory, because
//! sending a few entries to a lagging follower is much cheaper than sending a snapshot. As in etcd,
//! this tail does not survive a restart.
//!
//! A follower that needs a compacted entry receives the leader's snapshot, one chunk at a time.
//! Heartbeats retransmit a lost chunk, and duplicate or delayed chunks are harmless. The leader
//! finishes sending a snapshot even if it takes a newer one meanwhile. Snapshots with the same last
//! entry are identical on all servers, so a new leader can resume its predecessor's transfer.

use std::sync::Arc;

use rehearsal_protocols_common::events::consensus::{Base, Event};
use rehearsal_protocols_common::state_machine::Machine;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;

use super::{RoleState, Server};
use crate::raft::log::Log;
use crate::raft::settings::Settings;
use crate::raft::snapshot::Snapshot;
use crate::raft::{Bug, Fx, Message, Record, probes};

/// The progress of a snapshot transfer, at the sender or the receiver.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct SnapshotTransfer<M: Machine> {
    snapshot: Arc<Snapshot<M>>,
    /// The number of contiguous bytes received from the start of the snapshot.
    arrived: u64,
}

impl<M: Machine> SnapshotTransfer<M> {
    /// Implements [`Bug::ChunksMixed`]: combines this snapshot's index and term with the contents
    /// of `other`.
    fn continued_by(&self, other: &Snapshot<M>) -> SnapshotTransfer<M> {
        let snapshot = Arc::new(Snapshot { base: self.snapshot.base, ..other.clone() });
        SnapshotTransfer { snapshot, arrived: self.arrived }
    }
}

impl<M: Machine> Server<M> {
    /// Takes a snapshot if `snapshot_after` entries have been applied since the last one.
    pub(super) fn compact_if_due(&mut self, fx: &mut Fx<'_, M>) {
        let Some(after) = fx.config().snapshot_after else { return };
        if self.last_applied - self.snapshot_index() < u64::from(after) {
            return;
        }
        let index = self.last_applied;
        let Some(term) = self.log.term_at(index) else { return };
        let base = Base { index, term, prefix: self.applied_digest };
        self.membership.compact(index);
        // etcd keeps the entries that the receiver of a snapshot needs next (`inflightSnapshots`).
        if self.etcd.is_none() || self.outgoing_snapshots.is_empty() {
            self.log.compact(index.saturating_sub(fx.config().snapshot_tail_len()));
        }
        let without_sessions = || self.replica.without_sessions();
        let replica =
            mutant!(fx, Bug::SessionsNotInSnapshot, self.replica.clone(), without_sessions());
        let configuration = self.membership.base().clone();
        let mut snapshot = Snapshot::of(base, configuration, replica);
        if let Some(size) = fx.config_extension::<Settings>().and_then(|it| it.value_size) {
            snapshot.size += size.0 * self.machine().stored_values();
        }
        self.snapshot = Some(Arc::new(snapshot));
        self.rewrite_disk(fx);
        fx.emit(Event::Snapshotted { base });
        fx.count("snapshots_taken", 1);
    }

    /// Atomically replaces the disk's contents with the term and vote, the snapshot, and all later
    /// entries, including those that are not applied or durable yet.
    fn rewrite_disk(&self, fx: &mut Fx<'_, M>) {
        let voted_for = mutant!(fx, Bug::VoteCompactedAway, self.voted_for, None);
        let head = [Record::Ballot { term: self.current_term, voted_for }];
        let snapshot = self.snapshot.iter().cloned().map(Record::Snapshot);
        let entries = (self.log.base_index() + 1..).zip(self.log.iter());
        let later = entries.skip_while(|(index, _)| *index <= self.snapshot_index());
        let tail = later.map(|(index, entry)| Record::Entry { index, entry: entry.clone() });
        let kept = mutant!(fx, Bug::TailCompactedAway, usize::MAX, 0);
        fx.rewrite(head.into_iter().chain(snapshot).chain(tail.take(kept)).collect());
    }

    /// Resets the log and the state machine to a snapshot that was read from disk.
    pub(super) fn restore_snapshot(&mut self, snapshot: &Arc<Snapshot<M>>) {
        let Base { index, term, .. } = snapshot.base;
        self.log = Log::after_snapshot(index, term);
        self.membership.install(index, snapshot.configuration.clone());
        (self.replica, self.applied_digest) = (snapshot.replica.clone(), snapshot.applied);
        (self.commit_index, self.last_applied) = (index, index);
        self.snapshot = Some(snapshot.clone());
    }

    /// Returns the snapshot's last included index, or 0 if there is no snapshot.
    pub(super) fn snapshot_index(&self) -> u64 {
        self.snapshot.as_ref().map_or(0, |snapshot| snapshot.base.index)
    }

    /// Returns the snapshot's last index and term, with the digest of the applied entries. Only
    /// meaningful directly after the snapshot was loaded.
    pub(super) fn base(&self) -> Base {
        let base = self.snapshot.as_ref().map(|snapshot| snapshot.base).unwrap_or_default();
        Base { prefix: self.applied_digest, ..base }
    }

    /// Sends the snapshot to a follower whose next entry was compacted. The snapshot counts as the
    /// only batch in flight, so no entries are sent until it is acknowledged.
    pub(super) fn send_snapshot(&mut self, to: NodeId, fx: &mut Fx<'_, M>) {
        let last_included = self.send_chunk(to, fx);
        if let RoleState::Leader(leader) = &mut self.role {
            leader.in_flight[to.index()] = last_included.into_iter().collect();
        }
    }

    /// Sends the first unacknowledged chunk to a follower, starting a transfer if none is in
    /// progress. etcd streams all remaining chunks. Returns the snapshot's last included index.
    fn send_chunk(&mut self, to: NodeId, fx: &mut Fx<'_, M>) -> Option<u64> {
        let latest = self.snapshot.as_ref()?;
        let transfer = self.outgoing_snapshots.entry(to).or_insert_with(|| {
            fx.count("snapshots_sent", 1);
            SnapshotTransfer { snapshot: latest.clone(), arrived: 0 }
        });
        let (term, size, mut offset) =
            (self.current_term, transfer.snapshot.size, transfer.arrived);
        loop {
            let length = u64::from(fx.config().snapshot_chunk).min(size.saturating_sub(offset));
            let length = u32::try_from(length).expect("the chunk size is a u32");
            let snapshot = transfer.snapshot.clone();
            fx.send(to, Message::InstallSnapshot { term, offset, length, snapshot });
            offset += u64::from(length);
            if self.etcd.is_none() || offset >= size {
                return Some(transfer.snapshot.base.index);
            }
        }
    }

    /// Records a follower's progress, and sends the next chunk if it has advanced.
    ///
    /// A duplicate reply must not trigger a send, or it would duplicate all later chunks too. A
    /// lower offset means that the follower restarted or the reply is stale. The next heartbeat
    /// then resumes from that offset.
    pub(super) fn handle_chunk_reply(
        &mut self,
        from: NodeId,
        term: u64,
        index: u64,
        arrived: u64,
        fx: &mut Fx<'_, M>,
    ) {
        if self.leader_in(term).is_none() {
            return;
        }
        let Some(transfer) = self.outgoing_snapshots.get_mut(&from) else { return };
        if transfer.snapshot.base.index != index {
            return;
        }
        let has_advanced = arrived > transfer.arrived;
        if arrived < transfer.arrived {
            fx.count(probes::CHUNKS_LOST.name, 1);
        }
        transfer.arrived = arrived;
        if has_advanced && self.etcd.is_none() {
            self.send_chunk(from, fx);
        }
    }

    /// Ends the snapshot transfer to a follower once its match index has reached the snapshot.
    pub(super) fn finish_snapshot_transfer(&mut self, to: NodeId, matched: u64) {
        if self
            .outgoing_snapshots
            .get(&to)
            .is_some_and(|transfer| transfer.snapshot.base.index <= matched)
        {
            self.outgoing_snapshots.remove(&to);
        }
    }

    /// InstallSnapshot RPC, receiver implementation (Figure 13).
    pub(super) fn handle_install_snapshot(
        &mut self,
        from: NodeId,
        term: u64,
        (offset, length): (u64, u32),
        snapshot: &Arc<Snapshot<M>>,
        fx: &mut Fx<'_, M>,
    ) {
        let index = snapshot.base.index;
        if term != self.current_term {
            fx.count(probes::OLD_LEADER_REFUSED.name, 1);
            let term = self.current_term;
            fx.send_synced(from, Message::ChunkReply { term, index, arrived: 0 });
            return;
        }
        self.on_leader_contact(from, fx);
        if index <= self.commit_index {
            self.acknowledge_snapshot(from, index, fx); // The log already covers the snapshot.
            return;
        }
        let arrived = self.receive_chunk(snapshot, offset, length, fx);
        let whole =
            self.incoming_snapshot.take_if(|transfer| transfer.arrived >= transfer.snapshot.size);
        if let Some(SnapshotTransfer { snapshot, .. }) = whole {
            self.install(&snapshot, fx);
            self.acknowledge_snapshot(from, index, fx);
        } else {
            fx.send_synced(from, Message::ChunkReply { term, index, arrived });
        }
    }

    /// Adds a chunk to the incoming snapshot, discarding any incomplete different snapshot. Returns
    /// the number of contiguous bytes received.
    fn receive_chunk(
        &mut self,
        snapshot: &Arc<Snapshot<M>>,
        offset: u64,
        length: u32,
        fx: &mut Fx<'_, M>,
    ) -> u64 {
        let before = self.incoming_snapshot.take();
        let mut transfer = match before {
            Some(same) if same.snapshot.base == snapshot.base => same,
            other => {
                if other.is_some() {
                    fx.count(probes::TRANSFER_OVERTAKEN.name, 1);
                }
                let fresh = SnapshotTransfer { snapshot: snapshot.clone(), arrived: 0 };
                let mixed = || other.as_ref().map(|old| old.continued_by(snapshot));
                mutant!(fx, Bug::ChunksMixed, None, mixed()).unwrap_or(fresh)
            }
        };
        if offset <= transfer.arrived {
            let end = offset.saturating_add(length.into());
            transfer.arrived = transfer.arrived.max(end);
        }
        self.incoming_snapshot.insert(transfer).arrived
    }

    /// Installs a complete snapshot (Figure 13, steps 6 to 8). The entries after it are kept if the
    /// log contains the snapshot's last entry. Otherwise the whole log is discarded.
    fn install(&mut self, snapshot: &Arc<Snapshot<M>>, fx: &mut Fx<'_, M>) {
        let base = snapshot.base;
        let matches_log = self.log.term_at(base.index) == Some(base.term);
        let matches_log = mutant!(fx, Bug::MatchingTailDropped, matches_log, false);
        let has_index = self.log.term_at(base.index).is_some();
        if mutant!(fx, Bug::ConflictingTailKept, matches_log, has_index) {
            if self.log.last_index() > base.index {
                fx.count(probes::TAIL_KEPT.name, 1);
            }
            self.log.compact(base.index);
            self.membership.rebase(base.index, snapshot.configuration.clone());
        } else {
            self.log = Log::after_snapshot(base.index, base.term);
            self.membership.install(base.index, snapshot.configuration.clone());
        }
        self.current_term = mutant!(fx, Bug::TermOfSnapshot, self.current_term, base.term);
        (self.replica, self.applied_digest) = (snapshot.replica.clone(), snapshot.applied);
        (self.commit_index, self.last_applied) = (base.index, base.index);
        self.snapshot = Some(snapshot.clone());
        self.rewrite_disk(fx);
        let (term, last_index) = (self.current_term, self.log.last_index());
        fx.emit(Event::Installed { term, base: self.base(), last_index });
        fx.emit_synced(Event::Stored { index: base.index, term });
        fx.count("snapshots_installed", 1);
        self.reconfigure(fx);
    }

    /// Acknowledges a snapshot with the same `AppendReply` as for entries up to `index`.
    fn acknowledge_snapshot(&self, leader: NodeId, index: u64, fx: &mut Fx<'_, M>) {
        fx.send_synced(leader, self.append_success(index, index, 0));
    }
}
