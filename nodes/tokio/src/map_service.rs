//! The service of a key-value store that has only `get` and `put`.

use std::fmt;

use rehearsal_sim::authoring::{ReadWrite, RegisterReply, RegisterService};
use rehearsal_sim::service::{Accepts, HistoryOp, Operation, OperationParams, Sequential, Service};
use rehearsal_sim::simulation::Digest;

/// `get` and `put` on a map that is initially empty. Each key must be a linearizable register.
#[derive(Clone, Copy, Debug)]
pub enum MapService {}

/// An operation of [`MapService`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum MapOp {
    /// Reads a key. Reply with [`RegisterReply::Value`].
    Get(u64),
    /// Sets a key to a value, which is unique within the run. Reply with [`RegisterReply::Done`].
    Put(u64, u64),
}

impl MapOp {
    fn on_register(self) -> ReadWrite {
        match self {
            MapOp::Get(_) => ReadWrite::Read,
            MapOp::Put(_, value) => ReadWrite::Write(value),
        }
    }
}

impl fmt::Debug for MapOp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            MapOp::Get(key) => write!(f, "get(k{key})"),
            MapOp::Put(key, value) => write!(f, "put(k{key}, {value})"),
        }
    }
}

impl Operation for MapOp {
    const KINDS: &'static [&'static str] = &["get", "put"];

    fn kind(&self) -> usize {
        self.on_register().kind()
    }

    fn object(&self) -> u64 {
        let (MapOp::Get(key) | MapOp::Put(key, _)) = self;
        *key
    }
}

impl Service for MapService {
    type Operation = MapOp;
    type Reply = RegisterReply;
    type Model = Self;
    const TOLD_AS: Option<&'static str> = Some("kv");

    fn compose(params: &OperationParams) -> MapOp {
        match RegisterService::compose(params) {
            ReadWrite::Read => MapOp::Get(params.key),
            ReadWrite::Write(value) => MapOp::Put(params.key, value),
        }
    }

    fn tell(operation: &MapOp, reply: Option<&RegisterReply>) -> HistoryOp {
        let key = Some(operation.object());
        HistoryOp { key, ..RegisterService::tell(&operation.on_register(), reply) }
    }

    fn digest(reply: &RegisterReply, digest: &mut Digest) {
        RegisterService::digest(reply, digest);
    }
}

impl Sequential for MapService {
    type Operation = MapOp;
    type Reply = RegisterReply;
    type State = Option<u64>;

    fn initial() -> Option<u64> {
        None
    }

    fn apply(state: &Option<u64>, operation: &MapOp) -> (Option<u64>, RegisterReply) {
        RegisterService::apply(state, &operation.on_register())
    }

    fn is_read(operation: &MapOp) -> bool {
        matches!(operation, MapOp::Get(_))
    }

    fn is_blind_write(operation: &MapOp) -> bool {
        matches!(operation, MapOp::Put(..))
    }

    fn accepts(operation: &MapOp, reply: &RegisterReply) -> Accepts<Option<u64>> {
        RegisterService::accepts(&operation.on_register(), reply)
    }
}
