//! The trait that connects a library to the simulator.

use std::fmt::{self, Debug};

use rehearsal_sim::protocol::NodeId;

use super::{Command, Io, Setting, Snapshot};

/// A server's current role and term. In Paxos, the term is a number that orders the ballots and
/// differs between any two of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Status {
    /// The term, and its leader if the server knows it.
    Follower(u64, Option<NodeId>),
    /// The server is trying to become the leader of this term, or is in a pre-vote.
    Candidate(u64),
    /// The server is the leader of this term.
    Leader(u64),
}

/// An optional part of a library, which is tested if [`Library::FEATURES`] lists it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Feature {
    /// Linearizable reads that bypass the log: [`Library::read`].
    Reads,
    /// Log compaction: [`Library::compact`].
    Snapshots,
    /// Adding and removing voters: [`Library::voters`] and [`Library::change_voters`].
    Membership,
    /// Leadership transfer: [`Library::transfer`].
    Transfers,
}

/// One server's instance of a library. A crash drops it, and [`Library::start`] creates the next.
///
/// The methods act only through [`Io`]. The library must use no clock, thread, file or unseeded
/// random number.
pub trait Library: Sized + 'static {
    /// The name of the protocol and of its table in scenario files, in kebab-case.
    const NAME: &'static str;
    /// The names that [`Library::kind`] returns, at most 62. Faults select messages by these.
    const MESSAGE_KINDS: &'static [&'static str];
    /// The optional parts that the adapter implements.
    const FEATURES: &'static [Feature] = &[];
    /// The library's options. A property test varies them, and [`Io::flag`] and [`Io::number`]
    /// return their values.
    const SETTINGS: &'static [Setting] = &[];

    /// A message between servers.
    type Message: Clone + Debug + 'static;
    /// A record on disk, which is written atomically.
    type Record: Clone + Debug + 'static;

    /// Returns a message's name in [`Library::MESSAGE_KINDS`].
    fn kind(message: &Self::Message) -> &'static str;

    /// Starts the library from the records on disk, oldest first. The state machine is empty, so
    /// the adapter restores its snapshot, if it has one, and applies all later entries again.
    fn start(disk: Vec<Self::Record>, io: &mut Io<'_, '_, Self>) -> Self;

    /// Advances the library's clock. Use a heartbeat of 1 to 3 ticks and an election timeout of 10
    /// to 20.
    fn tick(&mut self, io: &mut Io<'_, '_, Self>);

    /// Handles a message.
    fn receive(&mut self, from: NodeId, message: Self::Message, io: &mut Io<'_, '_, Self>);

    /// Proposes a command on the leader. It may be dropped, because the client retries.
    fn propose(&mut self, command: Command, io: &mut Io<'_, '_, Self>);

    /// Performs the library's pending writes and sends, and applies its committed entries. It is
    /// called after the other methods.
    fn flush(&mut self, io: &mut Io<'_, '_, Self>);

    /// The server's role and term.
    fn status(&self) -> Status;

    /// The commit index, for the check `monotonic_commit`.
    fn commit_index(&self) -> Option<u64> {
        None
    }

    /// The index of the last entry in the log, for the log view and `leader_completeness`.
    fn last_index(&self) -> Option<u64> {
        None
    }

    /// The term of an entry that is in the log, for the log view and `leader_completeness`.
    fn term_at(&self, _index: u64) -> Option<u64> {
        None
    }

    /// Starts a read, and calls [`Io::read_ready`] once the library has confirmed it. Returns
    /// `false` if this server cannot, in which case the leader gets it. A retry has an equal command.
    fn read(&mut self, _command: Command, _io: &mut Io<'_, '_, Self>) -> bool {
        missing(Feature::Reads, "read")
    }

    /// Stores a snapshot of all entries applied so far, and discards those from the log.
    fn compact(&mut self, _snapshot: Snapshot, _io: &mut Io<'_, '_, Self>) {
        missing(Feature::Snapshots, "compact")
    }

    /// The voters in this server's latest configuration. Initially, all servers are voters.
    fn voters(&self) -> Vec<NodeId> {
        missing(Feature::Membership, "voters")
    }

    /// Proposes on the leader to add or remove one voter. The change may be dropped.
    fn change_voters(&mut self, _node: NodeId, _is_added: bool, _io: &mut Io<'_, '_, Self>) {
        missing(Feature::Membership, "change_voters")
    }

    /// Asks the leader to hand over to another server.
    fn transfer(&mut self, _to: NodeId, _io: &mut Io<'_, '_, Self>) {
        missing(Feature::Transfers, "transfer")
    }

    /// Formats a message for traces and causal chains. Keep it to one short line.
    ///
    /// # Errors
    /// If the formatter fails.
    fn fmt_message(message: &Self::Message, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        message.fmt(f)
    }
}

fn missing(feature: Feature, method: &str) -> ! {
    panic!("`Library::FEATURES` lists `{feature:?}`, but `Library::{method}` is not implemented")
}
