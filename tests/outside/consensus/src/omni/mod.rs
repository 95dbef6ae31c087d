//! The adapter for OmniPaxos (<https://omnipaxos.com>; Ng, Haridi & Carbone, *Omni-Paxos: Breaking the
//! Barriers of Partial Connectivity*, EuroSys 2023).
//!
//! The library assumes FIFO links, so a test must disable reordering and duplication. It expects a call
//! of `reconnected` when a broken connection is restored. The adapter uses no connections, and the
//! library then detects a lost message by its sequence number or by a timeout.

mod storage;

use std::fmt;

use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::messages::Message;
use omnipaxos::messages::ballot_leader_election::HeartbeatMsg;
use omnipaxos::messages::sequence_paxos::PaxosMsg;
use omnipaxos::storage::{Entry, NoSnapshot};
use omnipaxos::util::LogEntry;
use omnipaxos::{ClusterConfig, OmniPaxos, ServerConfig};
use rehearsal::replicated_log::{Command, Io, Library, NodeId, Setting, Status};

pub use self::storage::Store;
use self::storage::Write;
use crate::ids::{our_id, their_id};

/// The value of one log slot.
#[derive(Clone, Debug)]
pub struct Proposal(pub Command);

impl Entry for Proposal {
    type Snapshot = NoSnapshot;
}

/// One server's instance of the library.
pub struct Omni {
    node: OmniPaxos<Proposal, Store>,
    store: Store,
    me: NodeId,
}

/// A number that orders ballots, in place of a term.
fn term(ballot: Ballot) -> u64 {
    u64::from(ballot.n) * 100 + ballot.pid
}

impl Library for Omni {
    const NAME: &'static str = "omnipaxos";
    const MESSAGE_KINDS: &'static [&'static str] = &[
        "HeartbeatRequest",
        "HeartbeatReply",
        "PrepareReq",
        "Prepare",
        "Promise",
        "AcceptSync",
        "AcceptDecide",
        "Accepted",
        "NotAccepted",
        "Decide",
        "ProposalForward",
    ];
    const SETTINGS: &'static [Setting] =
        &[Setting::number("resend_message_tick_timeout", &[10, 25])];
    type Message = Message<Proposal>;
    type Record = Vec<Write>;

    fn kind(message: &Message<Proposal>) -> &'static str {
        match message {
            Message::BLE(message) => match message.msg {
                HeartbeatMsg::Request(_) => "HeartbeatRequest",
                HeartbeatMsg::Reply(_) => "HeartbeatReply",
            },
            Message::SequencePaxos(message) => match message.msg {
                PaxosMsg::PrepareReq(_) => "PrepareReq",
                PaxosMsg::Prepare(_) => "Prepare",
                PaxosMsg::Promise(_) => "Promise",
                PaxosMsg::AcceptSync(_) => "AcceptSync",
                PaxosMsg::AcceptDecide(_) => "AcceptDecide",
                PaxosMsg::Accepted(_) => "Accepted",
                PaxosMsg::NotAccepted(_) => "NotAccepted",
                PaxosMsg::Decide(_) => "Decide",
                PaxosMsg::ProposalForward(_) => "ProposalForward",
                _ => unreachable!("the adapter neither compacts nor reconfigures"),
            },
        }
    }

    fn start(disk: Vec<Vec<Write>>, io: &mut Io<Self>) -> Self {
        let (store, nodes) = (Store::of(disk), io.servers().into_iter().map(their_id).collect());
        let cluster = ClusterConfig { configuration_id: 1, nodes, ..ClusterConfig::default() };
        let server = ServerConfig {
            pid: their_id(io.me()),
            election_tick_timeout: 10,
            resend_message_tick_timeout: io.number("resend_message_tick_timeout"),
            buffer_size: 16, // only the initial capacity
            ..ServerConfig::default()
        };
        let node = cluster.build_for_server(server, store.clone());
        Omni { node: node.expect("OmniPaxos accepts the settings"), store, me: io.me() }
    }

    fn tick(&mut self, _: &mut Io<Self>) {
        self.node.tick();
    }

    fn receive(&mut self, _: NodeId, message: Message<Proposal>, _: &mut Io<Self>) {
        self.node.handle_incoming(message);
    }

    fn propose(&mut self, command: Command, _: &mut Io<Self>) {
        self.node.append(Proposal(command)).expect("no reconfiguration is pending");
    }

    fn flush(&mut self, io: &mut Io<Self>) {
        self.store.take_unwritten().into_iter().for_each(|record| io.write(record));
        let mut messages = Vec::new();
        self.node.take_outgoing_messages(&mut messages);
        for message in messages {
            if let Some(to) = our_id(message.get_receiver()) {
                io.send(to, message.clone());
            }
        }
        let applied = usize::try_from(io.applied_index()).expect("a log in memory");
        for entry in self.node.read_decided_suffix(applied).unwrap_or_default() {
            let LogEntry::Decided(Proposal(command)) = entry else {
                panic!("{entry:?} is decided")
            };
            io.apply(io.applied_index() + 1, 0, Some(command));
        }
    }

    fn status(&self) -> Status {
        let term = term(self.node.get_promise());
        match self
            .node
            .get_current_leader()
            .and_then(|(pid, is_ready)| Some((our_id(pid)?, is_ready)))
        {
            Some((leader, true)) if leader == self.me => Status::Leader(term),
            Some((leader, false)) if leader == self.me => Status::Candidate(term),
            other => Status::Follower(term, other.map(|(leader, _)| leader)),
        }
    }

    fn commit_index(&self) -> Option<u64> {
        Some(self.node.get_decided_idx() as u64)
    }

    fn fmt_message(message: &Message<Proposal>, f: &mut fmt::Formatter) -> fmt::Result {
        f.write_str(Self::kind(message))?;
        let Message::SequencePaxos(message) = message else { return Ok(()) };
        let (ballot, name, index) = match &message.msg {
            PaxosMsg::Prepare(it) => (it.n, "decided", it.decided_idx),
            PaxosMsg::Promise(it) => (it.n, "decided", it.decided_idx),
            PaxosMsg::AcceptSync(it) => (it.n, "sync", it.log_sync.sync_idx),
            PaxosMsg::AcceptDecide(it) => (it.n, "decided", it.decided_idx),
            PaxosMsg::Accepted(it) => (it.n, "accepted", it.accepted_idx),
            PaxosMsg::Decide(it) => (it.n, "decided", it.decided_idx),
            _ => return Ok(()),
        };
        write!(f, " ballot={} {name}={index}", term(ballot))
    }
}
