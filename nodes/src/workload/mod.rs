//! Generates and checks the requests of all workloads. They share one `Service`, so the engine is compiled once.

mod availability;
mod check;
pub(crate) mod figures;
mod kafka;
mod transactions;

use rehearsal_sim::check::model::{Register, RegisterOp, RegisterReply};
use rehearsal_sim::check::transactions::MicroOp;
use rehearsal_sim::service::{
    Accepts, HistoryOp, HistoryValue, Operation, OperationParams, Sequential, Service,
};

pub(crate) use self::availability::{AVAILABLE, Availability, PARTIAL_OUTAGE};
pub(crate) use self::check::{Checker, VALID_HISTORY};
use crate::config::Workload;
use crate::request::{KeyPool, Request};
use crate::session::Session;

const MAX_POLLED_KEYS: u64 = 3;
/// 2^64 divided by the golden ratio, the multiplier of Fibonacci hashing.
const STIR: u64 = 0x9e37_79b9_7f4a_7c15;

/// The service of all workloads. The engine checks lin-kv as a set of registers. For the other
/// workloads, the engine sees each reply as `Done`, and [`Checker`] gets the real reply through
/// events.
#[derive(Debug)]
pub(crate) struct Api;

impl Service for Api {
    type Operation = Request;
    type Reply = RegisterReply;
    type Model = Api;

    fn compose(ask: &OperationParams) -> Request {
        let OperationParams { key, serial, draw, .. } = *ask;
        let session = Session::current();
        let (keys, length) = (&mut *session.keys.borrow_mut(), session.config.max_txn_length);
        match (session.workload, Request::KINDS[ask.kind]) {
            (Workload::Echo, _) => Request::Echo(format!("Please echo {serial}")),
            (Workload::UniqueIds, _) => Request::Generate,
            (Workload::TxnRwRegister, _) => transaction(ask, false, length, keys),
            (Workload::TxnListAppend, _) => transaction(ask, true, length, keys),
            (Workload::LinKv, "read") => Request::Key(key, RegisterOp::Read),
            (Workload::LinKv, "write") => Request::Key(key, RegisterOp::Write(serial)),
            (Workload::LinKv, _) => Request::Key(
                key,
                RegisterOp::Cas { from: ask.last_written.or(Some(0)), to: serial },
            ),
            (Workload::Kafka, "read") => consumer_request(ask, keys),
            (Workload::Kafka, _) => Request::Send { key: keys.write(key), value: serial },
            (_, "read") => Request::Read,
            (Workload::Broadcast, _) => Request::Broadcast(serial),
            (Workload::GSet, _) => Request::Insert(serial),
            (Workload::GCounter, _) => Request::Add((1 + draw % 5).cast_signed()),
            (Workload::PnCounter, _) => Request::Add((draw % 11).cast_signed() - 5),
        }
    }

    fn tell(request: &Request, reply: Option<&RegisterReply>) -> HistoryOp {
        let value = match (request.register(), reply) {
            (None, _) => HistoryValue::Text(request.encode().to_string()),
            (_, Some(RegisterReply::Value(value))) => (*value).into(),
            (Some(RegisterOp::Read), _) => HistoryValue::Nothing,
            (Some(&RegisterOp::Write(value)), _) => value.into(),
            (Some(&RegisterOp::Cas { from, to }), _) => {
                HistoryValue::List(vec![from.into(), to.into()])
            }
        };
        let refused = (reply == Some(&RegisterReply::Mismatch)).then_some("mismatch");
        HistoryOp {
            f: request.name(),
            key: request.register().map(|_| request.object()),
            value,
            refused,
        }
    }
}

/// A request for the chosen key and up to two before it. The client fills in the offsets.
fn consumer_request(
    &OperationParams { key, draw, .. }: &OperationParams,
    pool: &KeyPool,
) -> Request {
    let keys = (key.saturating_sub(draw / 8 % MAX_POLLED_KEYS)..=key).map(|slot| pool.read(slot));
    match draw % 8 {
        // A key may be replaced before its commits are old enough to check, so list the first too.
        0 => Request::ListCommitted(keys.chain((pool.read(key) != key).then_some(key)).collect()),
        1 | 2 => Request::Commit(keys.map(|key| (key, 0)).collect()),
        _ => Request::Poll(keys.map(|key| (key, 0)).collect()),
    }
}

/// Reads and writes of the chosen key and the two before it. Written values are unique.
fn transaction(
    ask: &OperationParams,
    on_lists: bool,
    max_length: u64,
    keys: &mut KeyPool,
) -> Request {
    let micro = |index: u64| {
        // Each operation takes another byte of the random number, which is stirred when none is left.
        let bits = ask.draw.wrapping_mul(STIR.wrapping_mul(index / 7) | 1) >> (8 * (index % 7 + 1));
        let (slot, value) = (ask.key.saturating_sub(bits / 2 % 3), ask.serial * max_length + index);
        let is_read = bits.is_multiple_of(2);
        let key = if is_read { keys.read(slot) } else { keys.write(slot) };
        match (is_read, on_lists) {
            (true, true) => MicroOp::ReadList { key, values: None },
            (true, false) => MicroOp::Read { key, value: None },
            (false, true) => MicroOp::Append { key, value },
            (false, false) => MicroOp::Write { key, value },
        }
    };
    Request::Txn((0..=ask.draw % max_length).map(micro).collect())
}

impl Sequential for Api {
    type Operation = Request;
    type Reply = RegisterReply;
    type State = Option<u64>;

    fn initial() -> Option<u64> {
        None
    }

    fn apply(state: &Option<u64>, request: &Request) -> (Option<u64>, RegisterReply) {
        request.register().map_or((*state, RegisterReply::Done), |op| Register::apply(state, op))
    }

    fn is_read(request: &Request) -> bool {
        request.register().is_none_or(Register::is_read)
    }

    fn is_blind_write(request: &Request) -> bool {
        request.register().is_some_and(Register::is_blind_write)
    }

    fn accepts(request: &Request, reply: &RegisterReply) -> Accepts<Option<u64>> {
        request.register().map_or(Accepts::Everywhere, |op| Register::accepts(op, reply))
    }

    fn origins(request: &Request, after: &Option<u64>) -> Option<Vec<Option<u64>>> {
        Register::origins(request.register()?, after)
    }

    fn swaps(request: &Request) -> Option<(Option<u64>, Option<u64>)> {
        Register::swaps(request.register()?)
    }
}
