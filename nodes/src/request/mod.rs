//! The requests and replies of all workloads, and the state from which clients build requests.

mod codec;
mod consumer;
mod keys;

use rehearsal_sim::check::log::Batch;
use rehearsal_sim::check::model::{RegisterOp, RegisterReply};
use rehearsal_sim::check::transactions::MicroOp;
use rehearsal_sim::service::Operation;

pub(crate) use self::consumer::{Consumer, FinalPolls, last_offset};
pub(crate) use self::keys::KeyPool;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Request {
    Echo(String),
    Generate,
    Broadcast(u64),
    Insert(u64),
    Add(i64),
    Read,
    Key(u64, RegisterOp),
    Send {
        key: u64,
        value: u64,
    },
    /// Keys with their offsets.
    Poll(Vec<(u64, u64)>),
    Commit(Vec<(u64, u64)>),
    ListCommitted(Vec<u64>),
    Txn(Vec<MicroOp>),
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Reply {
    Done,
    Json(String),
    Elements(Vec<u64>),
    Total(i64),
    Register(RegisterReply),
    Offset(u64),
    /// One batch for each key of the poll, in the same order.
    Records(Vec<Batch>),
    Committed(Vec<(u64, Option<u64>)>),
    Txn(Vec<MicroOp>),
}

impl Operation for Request {
    const KINDS: &'static [&'static str] = &["read", "write", "cas"];

    fn kind(&self) -> usize {
        match self {
            Request::Key(_, RegisterOp::Cas { .. }) => 2,
            Request::Key(_, RegisterOp::Read)
            | Request::Read
            | Request::Poll(_)
            | Request::ListCommitted(_) => 0,
            _ => 1,
        }
    }

    fn object(&self) -> u64 {
        if let Request::Key(key, _) = self { *key } else { 0 }
    }
}

impl Request {
    pub(crate) fn register(&self) -> Option<&RegisterOp> {
        if let Request::Key(_, operation) = self { Some(operation) } else { None }
    }
}
