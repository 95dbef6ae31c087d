//! The adapter for TiKV's raft-rs, from the crate `raft` (<https://github.com/tikv/raft-rs>).
//!
//! It follows the asynchronous `Ready` protocol: a leader replicates entries while it writes them, and
//! a message to the server itself reports that a write is durable. The library draws its election
//! timeouts from a thread-local generator, so the adapter overwrites them.

mod storage;

use std::fmt;

use protobuf::{Message as _, ProtobufEnum as _};
use raft::eraftpb::{self, ConfChange, ConfChangeType, Entry, EntryType, MessageType};
use raft::{RawNode, Ready, SnapshotStatus, StateRole};
use rehearsal::replicated_log::{Command, Feature, Io, Library, NodeId, Setting, Snapshot, Status};

use self::storage::{Record, Store};
use crate::ids::{our_id, their_id};

const ELECTION_TICKS: usize = 10;

/// A message between servers, or from a server to itself.
#[derive(Clone, Debug)]
pub enum Message {
    /// A message of the library.
    Raft(Box<eraftpb::Message>),
    /// The writes of the `Ready` with this number are durable.
    Persisted(u64),
}

/// One server's instance of the library.
pub struct RaftRs(RawNode<Store>);

impl Library for RaftRs {
    const NAME: &'static str = "raft-rs";
    const MESSAGE_KINDS: &'static [&'static str] = &[
        "MsgAppend",
        "MsgAppendResponse",
        "MsgRequestVote",
        "MsgRequestVoteResponse",
        "MsgSnapshot",
        "MsgHeartbeat",
        "MsgHeartbeatResponse",
        "MsgTimeoutNow",
        "MsgReadIndex",
        "MsgReadIndexResp",
        "MsgRequestPreVote",
        "MsgRequestPreVoteResponse",
        "MsgTransferLeader",
        "Persisted",
    ];
    const FEATURES: &'static [Feature] =
        &[Feature::Reads, Feature::Snapshots, Feature::Membership, Feature::Transfers];
    const SETTINGS: &'static [Setting] = &[
        Setting::flag("pre_vote"),
        Setting::flag("check_quorum"),
        Setting::number("max_size_per_msg", &[1 << 20, 0]),
        Setting::number("max_inflight_msgs", &[256, 4]),
    ];
    type Message = Message;
    type Record = Record;

    fn kind(message: &Message) -> &'static str {
        match message {
            Message::Raft(message) => message.msg_type.descriptor().name(),
            Message::Persisted(_) => "Persisted",
        }
    }

    fn start(disk: Vec<Record>, io: &mut Io<Self>) -> Self {
        let mut store = Store::new(io.servers().into_iter().map(their_id).collect());
        for record in &disk {
            store.apply(record);
        }
        io.restore(Snapshot::from_bytes(&store.snapshot.data).unwrap_or_default());
        let config = raft::Config {
            id: their_id(io.me()),
            election_tick: ELECTION_TICKS,
            heartbeat_tick: 2,
            applied: io.applied_index(),
            pre_vote: io.flag("pre_vote"),
            check_quorum: io.flag("check_quorum"),
            max_size_per_msg: io.number("max_size_per_msg"),
            max_inflight_msgs: usize::try_from(io.number("max_inflight_msgs"))
                .unwrap_or(usize::MAX),
            ..raft::Config::default()
        };
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        RaftRs(RawNode::new(&config, store, &logger).expect("raft-rs accepts the settings"))
    }

    fn tick(&mut self, _: &mut Io<Self>) {
        if self.may_campaign() {
            self.0.tick();
        }
    }

    fn receive(&mut self, _: NodeId, message: Message, io: &mut Io<Self>) {
        match message {
            Message::Persisted(ready) => {
                self.0.on_persist_ready(ready);
                // A snapshot counts as applied only once it is durable.
                let log = &self.0.raft.raft_log;
                let applied = io.applied_index().min(log.persisted).max(log.applied);
                self.0.advance_apply_to(applied);
            }
            Message::Raft(message)
                if message.msg_type == MessageType::MsgTimeoutNow && !self.may_campaign() => {}
            // `step` rejects only messages that the library does not need.
            Message::Raft(message) => drop(self.0.step(*message)),
        }
    }

    fn propose(&mut self, command: Command, _: &mut Io<Self>) {
        drop(self.0.propose(Vec::new(), command.to_bytes()));
    }

    fn flush(&mut self, io: &mut Io<Self>) {
        while self.0.has_ready() {
            let ready = self.0.ready();
            self.handle(ready, io);
        }
        let timeout = io.random_timeout(ELECTION_TICKS as u64..2 * ELECTION_TICKS as u64);
        self.0.raft.set_randomized_election_timeout(timeout.try_into().expect("a few ticks"));
    }

    fn status(&self) -> Status {
        let raft = &self.0.raft;
        match raft.state {
            StateRole::Follower => Status::Follower(raft.term, our_id(raft.leader_id)),
            StateRole::Candidate | StateRole::PreCandidate => Status::Candidate(raft.term),
            StateRole::Leader => Status::Leader(raft.term),
        }
    }

    fn commit_index(&self) -> Option<u64> {
        Some(self.0.raft.raft_log.committed)
    }

    fn last_index(&self) -> Option<u64> {
        Some(self.0.raft.raft_log.last_index())
    }

    fn term_at(&self, index: u64) -> Option<u64> {
        self.0.raft.raft_log.term(index).ok().filter(|term| *term > 0)
    }

    fn read(&mut self, command: Command, _: &mut Io<Self>) -> bool {
        self.0.read_index(command.to_bytes());
        true
    }

    fn compact(&mut self, snapshot: Snapshot, io: &mut Io<Self>) {
        if snapshot.index() < self.0.raft.raft_log.first_index() {
            return;
        }
        let voters = self.0.raft.prs().conf().to_conf_state();
        io.rewrite(self.0.mut_store().compact(&snapshot, voters));
    }

    fn voters(&self) -> Vec<NodeId> {
        self.0.raft.prs().conf().voters().ids().iter().filter_map(our_id).collect()
    }

    fn change_voters(&mut self, node: NodeId, is_added: bool, _: &mut Io<Self>) {
        let change_type =
            if is_added { ConfChangeType::AddNode } else { ConfChangeType::RemoveNode };
        let change = ConfChange { change_type, node_id: their_id(node), ..ConfChange::default() };
        drop(self.0.propose_conf_change(Vec::new(), change));
    }

    fn transfer(&mut self, to: NodeId, _: &mut Io<Self>) {
        self.0.transfer_leader(their_id(to));
    }

    fn fmt_message(message: &Message, f: &mut fmt::Formatter) -> fmt::Result {
        let Message::Raft(raft) = message else { return write!(f, "{message:?}") };
        let eraftpb::Message { term, log_term, index, commit, reject, entries, .. } = &**raft;
        write!(f, "{} term={term} at={index}@{log_term} commit={commit}", Self::kind(message))?;
        match Command::from_bytes(&raft.context).or_else(|| read_of(raft)) {
            Some(read) => write!(f, " for {read:?}"),
            None => write!(f, " entries={} reject={reject}", entries.len()),
        }
    }
}

/// The read that a follower forwards, or that the leader confirms to it.
fn read_of(message: &eraftpb::Message) -> Option<Command> {
    let entry = message.entries.first().filter(|_| message.msg_type != MessageType::MsgAppend)?;
    Command::from_bytes(&entry.data)
}

impl RaftRs {
    /// A campaign reads the unapplied entries, so it must wait until a snapshot counts as applied.
    fn may_campaign(&self) -> bool {
        let log = &self.0.raft.raft_log;
        log.applied + 1 >= log.first_index()
    }

    /// Processes one `Ready`, in the order that the library requires.
    fn handle(&mut self, mut ready: Ready, io: &mut Io<Self>) {
        let mut snapshots_sent = Vec::new();
        for message in ready.take_messages() {
            snapshots_sent
                .extend((message.msg_type == MessageType::MsgSnapshot).then_some(message.to));
            io.send_unsynced(our_id(message.to).expect("a server"), Message::Raft(message.into()));
        }
        let (committed, must_sync) = (ready.take_committed_entries(), ready.must_sync());
        let snapshot = Some(ready.snapshot().clone()).filter(|snapshot| !snapshot.is_empty());
        let restored = snapshot.as_ref().and_then(|snapshot| Snapshot::from_bytes(&snapshot.data));
        let record = Record { snapshot, entries: ready.take_entries(), state: ready.hs().cloned() };
        self.0.mut_store().apply(&record);
        // The commit index must be durable before a membership change takes effect.
        let changes_voters =
            committed.iter().any(|entry| entry.entry_type != EntryType::EntryNormal);
        if must_sync || changes_voters {
            io.write(record);
        } else if record.state.is_some() {
            io.write_unsynced(record);
        }
        if let Some(snapshot) = restored {
            io.restore(snapshot);
        }
        for message in ready.take_persisted_messages() {
            io.send(our_id(message.to).expect("a server"), Message::Raft(message.into()));
        }
        io.send(io.me(), Message::Persisted(ready.number()));
        for state in ready.take_read_states() {
            io.read_ready(Command::from_bytes(&state.request_ctx).expect("a read"), state.index);
        }
        self.0.advance_append_async(ready);
        for entry in &committed {
            self.apply(entry, io);
        }
        committed.last().into_iter().for_each(|last| self.0.advance_apply_to(last.index));
        // A new voter rejects a snapshot that does not list it.
        if changes_voters && !self.0.store().snapshot.is_empty() {
            self.compact(io.snapshot(), io);
        }
        for to in snapshots_sent {
            self.0.report_snapshot(to, SnapshotStatus::Finish);
        }
    }

    fn apply(&mut self, entry: &Entry, io: &mut Io<Self>) {
        if entry.entry_type == EntryType::EntryConfChange {
            let change = ConfChange::parse_from_bytes(&entry.data).expect("a membership change");
            // The library refuses to remove the last voter, on every server alike.
            drop(self.0.apply_conf_change(&change));
            // The library leaves it to the application to stop a leader that has been removed.
            if let (Status::Leader(term), false) = (self.status(), self.voters().contains(&io.me()))
            {
                self.0.raft.become_follower(term, raft::INVALID_ID);
            }
        }
        io.apply(entry.index, entry.term, Command::from_bytes(&entry.data));
    }
}
