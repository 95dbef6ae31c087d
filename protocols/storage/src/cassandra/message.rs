//! Messages between clients, coordinators and replicas.

use std::fmt;

use rehearsal_protocols_common::ballot::Ballot;
use rehearsal_protocols_common::gossiper;
use rehearsal_sim::history::CallId;
use rehearsal_sim::kinds;
use rehearsal_sim::protocol::{self, NodeId};
use rehearsal_sim::service::Outcome;

use super::links::Expiry;
use super::lwt::Proposal;
use super::repair::MerkleTree;
use super::row::{Cell, Row};
use super::service::{Key, Operation, Reply};
use super::storage::Record;

pub(super) type Rows = Vec<(Key, Row)>;

/// The reason that a coordinator rejected a query without executing it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Refusal {
    Unavailable,
    Overloaded,
}

/// A response repeats the `id` of its request. If `replica` is not the receiver, the receiver
/// substitutes for that replica in a sloppy quorum.
#[derive(Clone, Debug)]
pub(crate) enum Message {
    Gossip(gossiper::Message),
    Echo,
    EchoAck {
        generation: u64,
    },
    Shutdown {
        generation: u64,
    },
    /// A client's first message on a connection, or its heartbeat.
    Connect,
    /// The CQL port is closed.
    Closed,
    NodeUp(NodeId),
    Ready {
        generation: u64,
    },
    /// `generation` identifies the server process that the client is connected to.
    Query {
        call: CallId,
        generation: u64,
        operation: Operation,
        timestamp: Option<u64>,
    },
    Result {
        call: CallId,
        outcome: Outcome<Reply>,
    },
    Refused {
        call: CallId,
        cause: Refusal,
    },
    /// `commit` is set if the write commits a lightweight transaction, and holds its ballot.
    Write {
        id: u64,
        replica: NodeId,
        key: Key,
        row: Row,
        commit: Option<Ballot>,
        expiry: Expiry,
    },
    WriteAck {
        id: u64,
    },
    Read {
        id: u64,
        replica: NodeId,
        key: Key,
        expiry: Expiry,
    },
    ReadResponse {
        id: u64,
        row: Row,
    },
    Prepare {
        id: u64,
        key: Key,
        ballot: Ballot,
        expiry: Expiry,
    },
    Promise {
        id: u64,
        accepted: Proposal,
        committed: Proposal,
    },
    Propose {
        id: u64,
        key: Key,
        ballot: Ballot,
        cell: Cell,
        expiry: Expiry,
    },
    Accepted {
        id: u64,
    },
    Reject {
        id: u64,
        promised: Ballot,
    },
    /// A batch of hints. `id` is the ID of the last one.
    Hints {
        id: u64,
        rows: Rows,
        expiry: Expiry,
    },
    HintsAck {
        id: u64,
    },
    RepairTree {
        id: u64,
        tree: MerkleTree,
    },
    /// The sender's rows in the leaves that differ, and a request for the receiver's.
    RepairSync {
        id: u64,
        depth: u32,
        leaves: Vec<usize>,
        rows: Rows,
    },
    RepairRows {
        id: u64,
        rows: Rows,
    },
    Replace,
    Handover(Vec<Record>),
}
kinds!(Message {
    Gossip,
    Connect,
    Ready,
    Query,
    Result,
    Write,
    WriteAck,
    Read,
    ReadResponse,
    Prepare,
    Promise,
    Propose,
    Accepted,
    Reject,
    Hints,
    HintsAck,
    RepairTree,
    RepairSync,
    RepairRows,
    Replace,
    Handover,
    Echo,
    EchoAck,
    Shutdown,
    Closed,
    NodeUp,
    Refused,
});

impl Message {
    pub(super) fn expiry(&self) -> Option<Expiry> {
        match *self {
            Message::Write { expiry, .. }
            | Message::Read { expiry, .. }
            | Message::Prepare { expiry, .. }
            | Message::Propose { expiry, .. }
            | Message::Hints { expiry, .. } => Some(expiry),
            _ => None,
        }
    }
}

impl protocol::Message for Message {
    fn size(&self) -> u32 {
        let payload = match self {
            Message::Gossip(message) => return message.size(),
            Message::Write { row, .. } | Message::ReadResponse { row, .. } => row.size(),
            Message::Hints { rows, .. }
            | Message::RepairSync { rows, .. }
            | Message::RepairRows { rows, .. } => rows.iter().map(|(_, row)| row.size()).sum(),
            Message::RepairTree { tree, .. } => 16 << tree.depth(),
            Message::Handover(records) => 64 * records.len() as u64,
            _ => 0,
        };
        u32::try_from(64 + payload).unwrap_or(u32::MAX)
    }

    fn quote(&self) -> u64 {
        if let Message::Query { call, .. } = self { call.0 } else { u64::MAX }
    }

    fn fmt_message(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        super::text::write_message(self, f)
    }
}
