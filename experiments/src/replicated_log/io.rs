//! An adapter's access to the network, the disk and the state machine.

use std::collections::BTreeSet;
use std::ops::Range;

use rehearsal_sim::authoring::kv::Reply;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::log_facts::{Fact, LogEntry};
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;

use super::client::Client;
use super::message::Message;
use super::server::{Bug, Server};
use super::{Command, Library, ReplicatedLog, Snapshot};

/// The number of ticks for which [`Io::random_timeout`] keeps its value.
const TICKS_PER_TIMEOUT: u64 = 32;

/// What a server keeps in memory beside the library.
pub(super) struct Memory<R> {
    pub(super) state: Snapshot,
    /// The index of the last snapshot that was taken or restored.
    pub(super) snapshot_index: u64,
    pub(super) client: Client,
    /// The commands that this server has proposed for other servers' clients.
    pub(super) proposed: BTreeSet<Command>,
    /// The reads that wait for the state machine to reach an index.
    reads: Vec<(Command, u64)>,
    unsynced: Vec<R>,
    pub(super) is_starting: bool,
}

impl<R> Memory<R> {
    pub(super) fn new() -> Memory<R> {
        let (state, client, proposed, reads, unsynced) = Default::default();
        Memory { state, snapshot_index: 0, client, proposed, reads, unsynced, is_starting: true }
    }
}

/// An adapter's access to the network, the disk and the state machine.
///
/// A write behaves as if it blocked until it is durable: later messages and replies wait for it, and
/// a crash discards them.
pub struct Io<'a, 'fx, L: Library> {
    pub(super) fx: &'a mut Effects<'fx, ReplicatedLog<L>>,
    pub(super) memory: &'a mut Memory<L::Record>,
}

impl<L: Library> Io<'_, '_, L> {
    /// This server. IDs count from 0, and reports name them `n1`, `n2` and so on.
    pub fn me(&self) -> NodeId {
        self.fx.me()
    }

    /// All servers, including this one.
    pub fn servers(&self) -> Vec<NodeId> {
        self.fx.all(Server).collect()
    }

    /// The number of times that this server has started before.
    pub fn incarnation(&self) -> u64 {
        self.fx.incarnation()
    }

    /// The value of a [`Setting::flag`](super::Setting::flag). Panics if there is no such setting.
    #[track_caller]
    pub fn flag(&self, name: &str) -> bool {
        self.number(name) != 0
    }

    /// The value of a [`Setting::number`](super::Setting::number). Panics if there is no such setting.
    #[track_caller]
    pub fn number(&self, name: &str) -> u64 {
        self.fx.config().get(name)
    }

    /// A random number of ticks for an election timeout. Panics if the range is empty.
    ///
    /// It depends only on the seed, the server and the approximate time, so that removing a fault
    /// from a counterexample leaves the other elections as they were.
    pub fn random_timeout(&self, ticks: Range<u64>) -> u64 {
        assert!(!ticks.is_empty(), "the range {ticks:?} is empty");
        ticks.start + self.draw(0, self.ticks() / TICKS_PER_TIMEOUT, ticks.end - ticks.start)
    }

    /// The number of ticks since the start of the run.
    pub(super) fn ticks(&self) -> u64 {
        self.fx.now().0 / self.fx.config().tick().0
    }

    /// A number below `limit` that depends only on the seed, the server, a purpose below 4 and `nth`.
    pub(super) fn draw(&self, purpose: u32, nth: u64, limit: u64) -> u64 {
        let nth = u32::try_from(nth % (1 << 30)).expect("30 bits");
        self.fx.pick_by_key(nth << 2 | purpose, limit)
    }

    /// Sends a message. One to this server itself arrives as soon as the earlier writes are durable,
    /// which suits a library that wants to be notified of that.
    pub fn send(&mut self, to: NodeId, message: L::Message) {
        let message = Message::of(message);
        mutant!(
            self.fx,
            Bug::SendBeforeSync,
            self.fx.send_synced(to, message),
            self.fx.send(to, message)
        );
    }

    /// Sends a message without waiting for earlier writes, where the library permits that.
    pub fn send_unsynced(&mut self, to: NodeId, message: L::Message) {
        self.fx.send(to, Message::of(message));
    }

    /// Appends a record to the disk, and syncs it.
    pub fn write(&mut self, record: L::Record) {
        self.memory.unsynced.drain(..).chain([record]).for_each(|record| self.fx.append(record));
    }

    /// Appends a record without syncing it, where the library permits that. A crash loses it unless
    /// a [`Io::write`] follows.
    pub fn write_unsynced(&mut self, record: L::Record) {
        self.memory.unsynced.push(record);
    }

    /// Replaces all records on the disk atomically.
    pub fn rewrite(&mut self, records: Vec<L::Record>) {
        self.memory.unsynced.clear();
        self.fx.rewrite(records);
    }

    /// Applies a committed entry. `term` is 0 if entries have none, and `command` is `None` for an
    /// entry that the library added, such as a no-op or a configuration. Panics if `index` is 0.
    #[track_caller]
    pub fn apply(&mut self, index: u64, term: u64, command: Option<Command>) {
        assert!(index > 0, "`Io::apply` needs an index of at least 1");
        self.fx
            .emit_synced(Fact::Applied(index, LogEntry::new((term > 0).then_some(term), command)));
        (self.memory.state.index, self.memory.state.term) = (index, term);
        if let Some(command) = command
            && let Some(reply) = self.memory.state.execute(command)
            && (self.memory.proposed.remove(&command) || command.origin() == self.me())
        {
            self.respond(command, reply);
        }
    }

    /// The index of the last entry that was applied or restored, or 0.
    pub fn applied_index(&self) -> u64 {
        self.memory.state.index
    }

    /// The state machine at [`Io::applied_index`], for a library that needs a snapshot at once.
    pub fn snapshot(&self) -> Snapshot {
        self.memory.state.clone()
    }

    /// Replaces the state machine with a snapshot from the disk or from another server.
    pub fn restore(&mut self, snapshot: Snapshot) {
        self.fx.emit_synced(Fact::Restored(snapshot.index));
        self.fx.count("snapshots_installed", (!self.memory.is_starting).into());
        (self.memory.snapshot_index, self.memory.state) = (snapshot.index, snapshot);
    }

    /// Lets a read proceed once the entry at `index` has been applied.
    pub fn read_ready(&mut self, command: Command, index: u64) {
        assert!(command.is_read(), "`read_ready` needs a command that `Library::read` received");
        self.memory.reads.push((command, index));
    }

    pub(super) fn serve_reads(&mut self) {
        let applied = self.applied_index();
        let ready = Vec::from_iter(self.memory.reads.extract_if(.., |read| read.1 <= applied));
        for (command, _) in ready {
            self.fx.count("reads_without_log", 1);
            let reply = self.memory.state.execute(command).expect("a read has a reply");
            self.respond(command, reply);
        }
    }

    pub(super) fn respond(&mut self, command: Command, reply: Reply) {
        if command.origin() != self.me() {
            self.fx.send_synced(command.origin(), Message::Response(command, reply));
        } else if let Some(call) = self.memory.client.complete(command) {
            self.fx.reply_synced(call, reply);
        }
    }
}
