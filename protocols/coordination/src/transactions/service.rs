//! The workload's operations, and the transactions that clients build from them.

use std::fmt;

use rehearsal_sim::check::transactions::MicroOp;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::service::{Operation, OperationParams, Sequential, Service};

use super::{Fx, Role};

/// Every row starts a new list after this many transactions. Reads return whole lists, so this
/// bounds their size.
const TRANSACTIONS_PER_LIST: u32 = 1000;
/// A list's number is `generation * ROWS + row`. Row 702 is key 7 on `n2`.
const ROWS: u64 = 1_000_000_000_000;

/// The row that an access locks.
pub(super) fn row(access: &MicroOp) -> u64 {
    access.key() % ROWS
}

/// The workload's key for a row.
pub(super) fn key_of(row: u64) -> u64 {
    row / 100
}

/// A transaction on one key of each participant. The invariants check its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Request {
    Read(u64),
    Write(u64),
    /// Reads or writes, chosen at random for each participant.
    ReadWrite(u64),
}

impl Operation for Request {
    const KINDS: &'static [&'static str] = &["read", "write", "read_write"];
    fn kind(&self) -> usize {
        match self {
            Request::Read(_) => 0,
            Request::Write(_) => 1,
            Request::ReadWrite(_) => 2,
        }
    }
    fn object(&self) -> u64 {
        let (Request::Read(key) | Request::Write(key) | Request::ReadWrite(key)) = *self;
        key
    }
}

impl Service for Request {
    type Operation = Self;
    type Reply = ();
    type Model = Self;
    const STARTS_CLOSED: bool = true;
    fn compose(ask: &OperationParams) -> Self {
        [Request::Read, Request::Write, Request::ReadWrite][ask.kind](ask.key)
    }
}

impl Sequential for Request {
    type Operation = Self;
    type Reply = ();
    type State = ();
    fn initial() {}
    fn apply((): &(), _: &Self) -> ((), ()) {
        ((), ())
    }
    fn is_read(_: &Self) -> bool {
        true
    }
}

/// A transaction's ID: the number of the workload's call.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct TxnId(pub(super) u32);

impl TxnId {
    /// This transaction's entry in a table that grows on demand.
    pub(super) fn entry<T: Default>(self, table: &mut Vec<T>) -> &mut T {
        let index = self.0 as usize;
        if table.len() <= index {
            table.resize_with(index + 1, T::default);
        }
        &mut table[index]
    }

    /// The last entry of such a table, if it is filled.
    pub(super) fn last_entry<T>(table: &[Option<T>]) -> Option<(TxnId, &T)> {
        let entry = table.last()?.as_ref()?;
        Some((TxnId((table.len() - 1).try_into().ok()?), entry))
    }
}

impl fmt::Debug for TxnId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "txn{}", self.0)
    }
}

pub(crate) struct Txn {
    pub(super) id: TxnId,
    pub(super) client: NodeId,
    pub(super) coordinator: NodeId,
    /// The coordinator's incarnation or Raft term. The transaction cannot start in any other.
    pub(super) epoch: u64,
    /// The participants in ascending order, which is also the order of a saga's steps.
    pub(super) participants: Vec<NodeId>,
    /// One access for each participant. A write appends the transaction's ID to a list.
    pub(super) accesses: Vec<MicroOp>,
}

impl Txn {
    pub(super) fn new(
        id: TxnId,
        request: Request,
        coordinator: NodeId,
        epoch: u64,
        fx: &mut Fx<'_>,
    ) -> Txn {
        let mut participants = Vec::from_iter(fx.all(Role::Participant));
        while fx
            .config()
            .participants_per_transaction
            .is_some_and(|n| participants.len() > n as usize)
        {
            let index = fx.pick(participants.len() as u64);
            participants.remove(index.try_into().expect("an index"));
        }
        let first =
            u64::from(id.0 / TRANSACTIONS_PER_LIST) * ROWS + request.object() % (ROWS / 100) * 100;
        let access = |node: &NodeId| {
            let key = first + u64::from(node.0) + 1;
            match request {
                Request::Read(_) => MicroOp::ReadList { key, values: None },
                Request::ReadWrite(_) if fx.pick(2) == 0 => MicroOp::ReadList { key, values: None },
                _ => MicroOp::Append { key, value: id.0.into() },
            }
        };
        let accesses = participants.iter().map(access).collect();
        Txn { id, client: fx.me(), coordinator, epoch, participants, accesses }
    }

    pub(super) fn position(&self, participant: NodeId) -> usize {
        self.participants.partition_point(|other| *other < participant)
    }

    pub(super) fn access(&self, participant: NodeId) -> &MicroOp {
        &self.accesses[self.position(participant)]
    }

    /// The coordinators that can report the decision.
    pub(super) fn coordinators<'a>(&self, fx: &Fx<'a>) -> impl Iterator<Item = NodeId> + use<'a> {
        let (owner, mode) = (self.coordinator, fx.config().mode);
        fx.all(Role::Coordinator)
            .filter(move |node| *node == owner || mode == super::Mode::Replicated)
    }
}

impl fmt::Debug for Txn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.id.fmt(f)
    }
}
