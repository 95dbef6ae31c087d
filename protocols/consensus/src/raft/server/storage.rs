//! Persistent state: writing the term, the vote and the log to disk, and recovering them.
//!
//! Figure 2 requires this state to be "updated on stable storage before responding to RPCs". The
//! functions here only start a write. Handlers reply with `fx.send_synced`, which holds the message
//! until all earlier writes are durable.

use rehearsal_protocols_common::digest;
use rehearsal_protocols_common::disk::damage;
use rehearsal_protocols_common::events::consensus::{Event, Logged};
use rehearsal_protocols_common::session::Replica;
use rehearsal_protocols_common::state_machine::Machine;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::RecoveredRecord;
use rehearsal_sim::sorted::SortedMap;

use super::membership::Membership;
use super::{RoleState, Server, planted};
use crate::raft::admin_plan::ServerName;
use crate::raft::log::{Command, Entry, Log};
use crate::raft::ticker::Ticker;
use crate::raft::{Bug, Fx, Record, probes};

impl<M: Machine> Server<M> {
    /// Writes `current_term` and `voted_for` to disk.
    pub(super) fn persist_hard_state(&mut self, fx: &mut Fx<'_, M>) {
        let voted_for = mutant!(fx, Bug::VoteNotPersisted, self.voted_for, None);
        let term = mutant!(fx, Bug::TermNotPersisted, self.current_term, 0);
        fx.append(Record::Ballot { term, voted_for });
    }

    /// Appends an entry to the log, writes it to disk, and returns its index. The server uses the
    /// entry immediately, but must not acknowledge it before the write is durable.
    pub(super) fn append_entry(&mut self, entry: Entry<M>, fx: &mut Fx<'_, M>) -> u64 {
        let index = self.log.push(entry.clone());
        let (term, command) = (entry.term, entry.command.digest());
        fx.emit(Event::Appended { index, term, command });
        // Extension: a new configuration takes effect when it is appended.
        if let Command::Configure(configuration) = &entry.command {
            self.membership.append(index, configuration.clone());
            self.reconfigure(fx);
        }
        fx.append(Record::Entry { index, entry });
        index
    }

    /// Deletes the entry at `from` and all later entries. This needs no write: on recovery, the
    /// record of the entry that replaces them truncates the log again.
    pub(super) fn truncate_log(&mut self, from: u64, fx: &mut Fx<'_, M>) {
        self.log.truncate(from);
        fx.emit(Event::Truncated { from });
        self.membership.truncate(from, fx); // Extension: discard the deleted configurations.
        self.reconfigure(fx); // Extension: revert to the latest remaining one.
    }

    /// Starts a server as a follower, with the persistent state from `disk`. The commit index is
    /// volatile, so the server learns it again from the leader and reapplies its log.
    pub(in crate::raft) fn boot(
        mut self,
        disk: &[RecoveredRecord<Record<M>>],
        fx: &mut Fx<'_, M>,
    ) -> Server<M> {
        if mutant!(fx, Bug::DamageIgnored, damage(disk) > 0, false) {
            self.mark_disk_damaged(damage(disk), fx);
            return self;
        }
        self.recover(disk, fx);
        self.configure_at_start(fx); // Extension: membership changes
        self.fixed_timeout = planted::fixed_timeout(fx);
        self.reset_election_timer(fx);
        // Extension: treat the restart as contact from a leader. That leader's lease may depend on
        // a heartbeat that this server acknowledged just before it crashed.
        self.record_leader_contact(fx);
        planted::resume_leadership(&mut self, fx);
        self
    }

    /// Returns the state of a server on its first boot (Figure 2).
    pub(in crate::raft) fn new(fx: &mut Fx<'_, M>) -> Server<M> {
        Server {
            current_term: 0,
            voted_for: None,
            log: Log::default(),
            commit_index: 0,
            last_applied: 0,
            role: RoleState::Follower { leader: None },
            replica: Replica::default(),
            applied_digest: digest::EMPTY,
            membership: Membership::initial(fx),
            last_leader_contact: None,
            pending_reads: Vec::new(),
            snapshot: None,
            incoming_snapshot: None,
            outgoing_snapshots: SortedMap::new(),
            fixed_timeout: None,
            ticker: Ticker::start(fx),
            etcd: None,
        }
    }

    /// Replays the records on disk, up to a torn write.
    fn recover(&mut self, disk: &[RecoveredRecord<Record<M>>], fx: &mut Fx<'_, M>) {
        let mut intact = 0;
        for recovered in disk {
            let RecoveredRecord::Intact(record) = recovered else { break };
            self.replay(record, fx);
            intact += 1;
        }
        if intact < disk.len() {
            // A torn final record was never acknowledged. Remove it, or new records would follow
            // it and the next recovery would take it for corruption.
            fx.truncate(intact);
            fx.count(probes::TORN_TAIL_DROPPED.name, 1);
        }
        if disk.is_empty() {
            self.load_initial_log(fx); // Extension: `initial_logs`
        }
        let logged =
            |entry: &Entry<M>| Logged { term: entry.term, command: entry.command.digest() };
        let entries = self.log.iter().map(logged).collect();
        fx.emit(Event::Restored { term: self.current_term, base: self.base(), entries });
    }

    /// Applies one disk record. The disk is append-only, so an entry replaces any earlier entries
    /// from its index on.
    fn replay(&mut self, record: &Record<M>, fx: &Fx<'_, M>) {
        match record {
            Record::Ballot { term, voted_for } => {
                self.current_term = *term;
                self.voted_for = *voted_for;
            }
            Record::Entry { index, entry } => {
                self.log.truncate(*index);
                self.membership.truncate(*index, fx); // Extension: membership changes
                self.log.push(entry.clone());
                // Extension: membership changes
                if let Command::Configure(configuration) = &entry.command {
                    self.membership.append(*index, configuration.clone());
                }
            }
            Record::Snapshot(snapshot) => self.restore_snapshot(snapshot), // Extension: snapshots
        }
    }

    /// Loads and persists this server's log from the `initial_logs` setting, if it has one.
    fn load_initial_log(&mut self, fx: &mut Fx<'_, M>) {
        let Some(terms) = fx.config().initial_logs.get(&ServerName::of(fx.me())) else { return };
        let ballot = Record::Ballot { term: terms.last().copied().unwrap_or(0), voted_for: None };
        let entry = |(index, term): (u64, &u64)| Record::Entry {
            index,
            entry: Entry { term: *term, command: Command::Noop },
        };
        for record in std::iter::once(ballot).chain((1..).zip(terms).map(entry)) {
            self.replay(&record, fx);
            fx.append(record);
        }
    }

    /// Stops participating because durable records are corrupt.
    ///
    /// The records may have held a vote or acknowledged entries. Without them, the server could
    /// vote twice in a term, or elect a leader that lacks a committed entry. It leaves the disk
    /// unchanged for an administrator, whose repair is not simulated.
    ///
    /// Alagappan et al. (FAST 2018) call this approach *Crash* or *MarkNonVoting*. Their own
    /// protocol repairs the log from the other servers.
    fn mark_disk_damaged(&mut self, records: u64, fx: &mut Fx<'_, M>) {
        self.role = RoleState::Damaged;
        fx.emit(Event::FoundDamage { records });
        fx.count(probes::SERVER_DAMAGED.name, 1);
    }
}
