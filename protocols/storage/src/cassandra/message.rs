//! Messages between clients, coordinators and replicas.

use rehearsal_protocols_common::ballot::Ballot;
use rehearsal_protocols_common::gossiper;
use rehearsal_sim::history::CallId;
use rehearsal_sim::kinds;
use rehearsal_sim::protocol::{self, NodeId};
use rehearsal_sim::service::Outcome;

use super::repair::MerkleTree;
use super::row::{Cell, Row};
use super::service::{Key, Operation, Reply};
use super::storage::Record;

pub(super) type Rows = Vec<(Key, Row)>;

/// A response repeats the `id` of its request. If `replica` is not the receiver, the receiver
/// substitutes for that replica in a sloppy quorum.
#[derive(Clone, Debug)]
pub(crate) enum Message {
    Gossip(gossiper::Message),
    Connect,
    Ready {
        generation: u64,
    },
    /// `generation` identifies the server process that the client is connected to.
    Query {
        call: CallId,
        generation: u64,
        operation: Operation,
    },
    Result {
        call: CallId,
        outcome: Outcome<Reply>,
    },
    Write {
        id: u64,
        replica: NodeId,
        key: Key,
        row: Row,
    },
    WriteAck {
        id: u64,
    },
    Read {
        id: u64,
        replica: NodeId,
        key: Key,
    },
    ReadResponse {
        id: u64,
        row: Row,
    },
    Prepare {
        id: u64,
        key: Key,
        ballot: Ballot,
    },
    Promise {
        id: u64,
        accepted: Option<(Ballot, Cell)>,
    },
    Propose {
        id: u64,
        key: Key,
        ballot: Ballot,
        cell: Cell,
    },
    Accepted {
        id: u64,
    },
    Reject {
        id: u64,
        promised: Ballot,
    },
    /// `id` is that of the last hint in the batch.
    Hints {
        id: u64,
        rows: Rows,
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
});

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
}
