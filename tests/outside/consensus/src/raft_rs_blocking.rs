//! The simplest adapter for raft-rs: blocking writes and no optional feature. It also compiles with
//! release 0.4, which has no asynchronous `Ready` protocol.

use raft::eraftpb::{Entry, HardState, Message, MessageType};
use raft::storage::MemStorage;
use raft::{Config, RawNode, StateRole};
use rehearsal::replicated_log::{Command, Io, Library, NodeId, Setting, Status};

use crate::ids::{our_id, their_id};

type Record = (Vec<Entry>, Option<HardState>);

/// One server's instance of the library, and its storage.
pub struct RaftRsBlocking(RawNode<MemStorage>, MemStorage);

fn store((entries, state): &Record, storage: &MemStorage) {
    storage.wl().append(entries).expect("the entries follow the log");
    if let Some(state) = state {
        storage.wl().set_hardstate(state.clone());
    }
}

impl Library for RaftRsBlocking {
    const NAME: &'static str = "raft-rs-blocking";
    const MESSAGE_KINDS: &'static [&'static str] =
        &["Append", "Appended", "Vote", "Voted", "Heartbeat", "HeartbeatResponse"];
    const SETTINGS: &'static [Setting] =
        &[Setting::flag("pre_vote"), Setting::flag("check_quorum")];
    type Message = Message;
    type Record = Record;

    fn kind(message: &Message) -> &'static str {
        match message.get_msg_type() {
            MessageType::MsgAppend => "Append",
            MessageType::MsgAppendResponse => "Appended",
            MessageType::MsgRequestVote | MessageType::MsgRequestPreVote => "Vote",
            MessageType::MsgHeartbeat => "Heartbeat",
            MessageType::MsgHeartbeatResponse => "HeartbeatResponse",
            _ => "Voted",
        }
    }

    fn start(disk: Vec<Record>, io: &mut Io<Self>) -> Self {
        let voters: Vec<_> = io.servers().into_iter().map(their_id).collect();
        let config = Config {
            id: their_id(io.me()),
            election_tick: 10,
            heartbeat_tick: 2,
            max_size_per_msg: 1 << 20,
            pre_vote: io.flag("pre_vote"),
            check_quorum: io.flag("check_quorum"),
            ..Config::default()
        };
        #[cfg(feature = "raft-0-4")]
        let (storage, config, last) =
            (MemStorage::new(), Config { peers: voters, ..config }, vec![]);
        #[cfg(not(feature = "raft-0-4"))]
        let (storage, last) = (
            MemStorage::new_with_conf_state((voters, Vec::new())),
            &slog::Logger::root(slog::Discard, slog::o!()),
        );
        for record in &disk {
            store(record, &storage);
        }
        let node = RawNode::new(&config, storage.clone(), last);
        RaftRsBlocking(node.expect("raft-rs accepts the settings"), storage)
    }

    fn tick(&mut self, _: &mut Io<Self>) {
        self.0.tick();
    }

    fn receive(&mut self, _: NodeId, message: Message, _: &mut Io<Self>) {
        drop(self.0.step(message));
    }

    fn propose(&mut self, command: Command, _: &mut Io<Self>) {
        drop(self.0.propose(Vec::new(), command.to_bytes()));
    }

    fn flush(&mut self, io: &mut Io<Self>) {
        while self.0.has_ready() {
            let mut ready = self.0.ready();
            #[cfg(feature = "raft-0-4")]
            let (record, must_sync) = ((ready.entries.clone(), ready.hs.clone()), ready.must_sync);
            #[cfg(not(feature = "raft-0-4"))]
            let (record, must_sync) =
                ((ready.take_entries(), ready.hs().cloned()), ready.must_sync());
            store(&record, &self.1);
            if must_sync {
                io.write(record);
            } else {
                io.write_unsynced(record);
            }
            let (messages, committed) = self.advance(ready);
            for message in messages {
                io.send(our_id(message.to).expect("a server"), message);
            }
            for entry in committed {
                io.apply(entry.index, entry.term, Command::from_bytes(&entry.data));
            }
        }
        let timeout = io.random_timeout(10..20).try_into().expect("a few ticks");
        self.0.raft.set_randomized_election_timeout(timeout);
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
        self.0.raft.raft_log.term(index).ok()
    }
}

impl RaftRsBlocking {
    /// Ends a `Ready` whose writes are done. Returns the messages to send and the entries to apply.
    #[cfg(feature = "raft-0-4")]
    fn advance(&mut self, mut ready: raft::Ready) -> (Vec<Message>, Vec<Entry>) {
        let output =
            (ready.messages.split_off(0), ready.committed_entries.take().unwrap_or_default());
        self.0.advance(ready);
        output
    }

    /// Ends a `Ready` whose writes are done. Returns the messages to send and the entries to apply.
    #[cfg(not(feature = "raft-0-4"))]
    fn advance(&mut self, mut ready: raft::Ready) -> (Vec<Message>, Vec<Entry>) {
        let messages = [ready.take_messages(), ready.take_persisted_messages()].concat();
        let committed = ready.take_committed_entries();
        let mut rest = self.0.advance(ready);
        self.0.advance_apply();
        (
            [messages, rest.take_messages()].concat(),
            [committed, rest.take_committed_entries()].concat(),
        )
    }
}
