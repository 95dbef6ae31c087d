//! The adapter for `noraft` (<https://github.com/sile/noraft>), formerly `raftbare`.
//!
//! The library replicates only the positions of commands, so the adapter stores and sends the commands
//! beside the entries. It also transfers the snapshots.

use std::collections::BTreeMap;

use rehearsal::replicated_log::{Command, Feature, Io, Library, NodeId, Setting, Snapshot, Status};

use super::noraft::{self, Action, ClusterConfig, Log, LogEntries, LogIndex, LogPosition, Node};

type Commands = Vec<(LogPosition, Command)>;

/// A message between servers.
#[derive(Clone, Debug)]
pub enum Message {
    /// A message of the library, with the commands of its entries.
    Raft(noraft::Message, Commands),
    /// A snapshot for a follower.
    InstallSnapshot(Snapshot, ClusterConfig),
}

/// A record on disk.
#[derive(Clone, Debug)]
pub enum Record {
    /// The current term and vote.
    Vote(noraft::Term, Option<noraft::NodeId>),
    /// Entries that replace the log after their previous position.
    Entries(LogEntries, Commands),
    /// The snapshot at which the log starts.
    Snapshot(Snapshot, ClusterConfig),
}

/// One server's instance of the library.
pub struct Noraft {
    node: Node,
    commands: BTreeMap<LogPosition, Command>,
    snapshot: Snapshot,
    ticks_left: u64,
}

fn their_id(node: NodeId) -> noraft::NodeId {
    noraft::NodeId::new(u64::from(node.0) + 1)
}

fn our_id(node: noraft::NodeId) -> NodeId {
    NodeId(u32::try_from(node.get() - 1).expect("the ID of a server"))
}

fn position(snapshot: &Snapshot) -> LogPosition {
    LogPosition { term: noraft::Term::new(snapshot.term()), index: LogIndex::new(snapshot.index()) }
}

impl Library for Noraft {
    const NAME: &'static str = "noraft";
    const MESSAGE_KINDS: &'static [&'static str] = &[
        "RequestVoteCall",
        "RequestVoteReply",
        "AppendEntriesCall",
        "AppendEntriesReply",
        "InstallSnapshot",
    ];
    const FEATURES: &'static [Feature] = &[Feature::Snapshots, Feature::Membership];
    // The documentation permits the sender to truncate the entries of a message.
    const SETTINGS: &'static [Setting] = &[Setting::number("max_entries", &[1 << 20, 1 << 20, 4])];
    type Message = Message;
    type Record = Record;

    fn kind(message: &Message) -> &'static str {
        match message {
            Message::Raft(noraft::Message::RequestVoteCall { .. }, _) => "RequestVoteCall",
            Message::Raft(noraft::Message::RequestVoteReply { .. }, _) => "RequestVoteReply",
            Message::Raft(noraft::Message::AppendEntriesCall { .. }, _) => "AppendEntriesCall",
            Message::Raft(noraft::Message::AppendEntriesReply { .. }, _) => "AppendEntriesReply",
            Message::InstallSnapshot(..) => "InstallSnapshot",
        }
    }

    fn start(disk: Vec<Record>, io: &mut Io<Self>) -> Self {
        let (mut config, mut snapshot) = (ClusterConfig::new(), Snapshot::default());
        config.voters.extend(io.servers().into_iter().map(their_id));
        let (mut term, mut vote) = (noraft::Term::ZERO, None);
        let (mut log, mut commands) = (LogEntries::new(LogPosition::ZERO), BTreeMap::new());
        for record in disk {
            match record {
                Record::Vote(new_term, new_vote) => (term, vote) = (new_term, new_vote),
                Record::Entries(entries, new) => {
                    let kept = entries.prev_position().index.get() - snapshot.index();
                    log.truncate(usize::try_from(kept).expect("a log in memory"));
                    entries.iter().for_each(|entry| log.push(entry));
                    commands.extend(new);
                }
                Record::Snapshot(new, its_config) => {
                    (log, snapshot, config) = (LogEntries::new(position(&new)), new, its_config);
                }
            }
        }
        io.restore(snapshot.clone());
        let node = Node::restart(
            their_id(io.me()),
            #[cfg(not(feature = "no-generation"))]
            io.incarnation().into(),
            term,
            vote,
            Log::new(config, log),
        );
        Noraft { node, commands, snapshot, ticks_left: 0 }
    }

    fn tick(&mut self, _: &mut Io<Self>) {
        self.ticks_left = self.ticks_left.saturating_sub(1);
        if self.ticks_left == 0 {
            self.node.handle_election_timeout();
        }
    }

    fn receive(&mut self, _: NodeId, message: Message, io: &mut Io<Self>) {
        match message {
            // The documentation advises to drop the vote requests of removed servers.
            Message::Raft(message, _) if self.is_disruptive(&message) => {}
            Message::Raft(message, commands) => {
                self.commands.extend(commands);
                #[cfg(not(feature = "owned-messages"))]
                let message = &message;
                // From 0.6.0 on, this returns an error only if a committed entry conflicts.
                let result = format!("{:?}", self.node.handle_message(message));
                assert!(!result.starts_with("Err"), "`handle_message` returned {result}");
            }
            Message::InstallSnapshot(snapshot, config) => {
                if snapshot.index() > io.applied_index() && self.install(&snapshot, config, io) {
                    io.restore(snapshot);
                }
            }
        }
    }

    fn propose(&mut self, command: Command, _: &mut Io<Self>) {
        self.commands.insert(self.node.propose_command(), command);
    }

    fn flush(&mut self, io: &mut Io<Self>) {
        while let Some(action) = self.node.actions_mut().next() {
            match action {
                Action::SetElectionTimeout if self.node.role().is_leader() => self.ticks_left = 3,
                Action::SetElectionTimeout => self.ticks_left = io.random_timeout(10..20),
                Action::SaveCurrentTerm | Action::SaveVotedFor => io.write(self.vote()),
                Action::AppendLogEntries(entries) => io.write(self.record(entries)),
                Action::BroadcastMessage(message) => {
                    let message = self.wrap(message, io);
                    self.node.peers().for_each(|to| io.send(our_id(to), message.clone()));
                }
                Action::SendMessage(to, message) => io.send(our_id(to), self.wrap(message, io)),
                Action::InstallSnapshot(to) => {
                    let config = self.node.log().snapshot_config().clone();
                    io.send(our_id(to), Message::InstallSnapshot(self.snapshot.clone(), config));
                }
            }
        }
        for index in io.applied_index() + 1..=self.node.commit_index().get() {
            let term = self.term_at(index).expect("a committed entry is in the log");
            let at = LogPosition { term: noraft::Term::new(term), index: LogIndex::new(index) };
            io.apply(index, term, self.commands.get(&at).copied());
        }
    }

    fn status(&self) -> Status {
        let term = self.node.current_term().get();
        match self.node.role() {
            noraft::Role::Follower => Status::Follower(term, self.node.voted_for().map(our_id)),
            noraft::Role::Candidate => Status::Candidate(term),
            noraft::Role::Leader => Status::Leader(term),
        }
    }

    fn commit_index(&self) -> Option<u64> {
        Some(self.node.commit_index().get())
    }

    fn last_index(&self) -> Option<u64> {
        Some(self.node.log().last_position().index.get())
    }

    fn term_at(&self, index: u64) -> Option<u64> {
        Some(self.node.log().entries().get_term(LogIndex::new(index))?.get())
    }

    fn compact(&mut self, snapshot: Snapshot, io: &mut Io<Self>) {
        let index = LogIndex::new(snapshot.index());
        let (_, config) = self.node.log().get_position_and_config(index).expect("it was applied");
        self.install(&snapshot, config.clone(), io);
    }

    fn voters(&self) -> Vec<NodeId> {
        self.node.config().voters.iter().copied().map(our_id).collect()
    }

    fn change_voters(&mut self, node: NodeId, is_added: bool, _: &mut Io<Self>) {
        let (node, none) = (&[their_id(node)][..], &[][..]);
        let (added, removed) = if is_added { (node, none) } else { (none, node) };
        self.node.propose_config(self.node.config().to_joint_consensus(added, removed));
    }

    fn fmt_message(message: &Message, f: &mut std::fmt::Formatter) -> std::fmt::Result {
        let Message::Raft(raft, _) = message else { return write!(f, "{message:?}") };
        let at = |at: LogPosition| format!("{}@{}", at.index.get(), at.term.get());
        write!(f, "{} term={} ", Self::kind(message), raft.term().get())?;
        match raft {
            noraft::Message::RequestVoteReply { vote_granted, .. } => {
                write!(f, "granted={vote_granted}")
            }
            noraft::Message::RequestVoteCall { last_position, .. }
            | noraft::Message::AppendEntriesReply { last_position, .. } => {
                write!(f, "last={}", at(*last_position))
            }
            noraft::Message::AppendEntriesCall { entries, commit_index, .. } => {
                let (prev, last) = (at(entries.prev_position()), at(entries.last_position()));
                write!(f, "prev={prev} last={last} commit={}", commit_index.get())
            }
        }
    }
}

impl Noraft {
    fn vote(&self) -> Record {
        Record::Vote(self.node.current_term(), self.node.voted_for())
    }

    fn is_disruptive(&self, message: &noraft::Message) -> bool {
        let config = self.node.config();
        matches!(message, noraft::Message::RequestVoteCall { .. })
            && config.contains(self.node.id())
            && !config.contains(message.from())
            && self.node.role() != noraft::Role::Candidate
    }

    fn commands_of(&self, entries: &LogEntries) -> Commands {
        let positions = entries.iter_with_positions();
        positions.filter_map(|(at, _)| Some((at, *self.commands.get(&at)?))).collect()
    }

    fn record(&self, entries: LogEntries) -> Record {
        let commands = self.commands_of(&entries);
        Record::Entries(entries, commands)
    }

    fn wrap(&self, mut message: noraft::Message, io: &Io<Self>) -> Message {
        let mut commands = Vec::new();
        if let noraft::Message::AppendEntriesCall { entries, .. } = &mut message {
            entries.truncate(usize::try_from(io.number("max_entries")).unwrap_or(usize::MAX));
            commands = self.commands_of(entries);
        }
        Message::Raft(message, commands)
    }

    /// Makes a snapshot the start of the log. Returns whether the library accepted it.
    fn install(&mut self, snapshot: &Snapshot, config: ClusterConfig, io: &mut Io<Self>) -> bool {
        let is_accepted = self.node.handle_snapshot_installed(position(snapshot), config.clone());
        if is_accepted {
            self.snapshot = snapshot.clone();
            let rest = self.record(self.node.log().entries().clone());
            io.rewrite(vec![self.vote(), Record::Snapshot(snapshot.clone(), config), rest]);
        }
        is_accepted
    }
}
