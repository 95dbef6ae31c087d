//! Generates benchmark histories. Closed-loop clients operate on one object, and each operation
//! takes effect at a random point between its invocation and its response.

use std::collections::{BTreeSet, BinaryHeap, VecDeque};

use rehearsal_check::model::{
    Lock, LockOp, LockReply, Queue, QueueOp, QueueReply, Register, RegisterOp, RegisterReply, Set,
    SetOp, SetReply, Stack,
};
use rehearsal_core::history::{Call, CallId};
use rehearsal_core::service::{Outcome, Sequential};
use rehearsal_core::time::SimTime;

/// The SplitMix64 random number generator.
pub(crate) struct Rng(pub(crate) u64);

impl Rng {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut engine_name = self.0;
        engine_name = (engine_name ^ (engine_name >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        engine_name = (engine_name ^ (engine_name >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        engine_name ^ (engine_name >> 31)
    }

    fn below(&mut self, n: u64) -> u64 {
        self.next() % n
    }
}

/// The parameters of a generated history.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HistoryParams {
    pub(crate) operations: u64,
    pub(crate) clients: u32,
    /// The number of distinct values written, or 0 to make every write unique.
    pub(crate) values: u64,
    /// The percentage of register operations that are compare-and-sets.
    pub(crate) cas: u64,
    /// The number of operations per thousand that stay pending because their client crashes.
    pub(crate) crashes: u64,
    /// Whether to corrupt one reply near the end.
    pub(crate) is_corrupted: bool,
}

/// A sequential implementation of a data type, with a generator for its operations.
pub(crate) trait Object: Default {
    type Model: Sequential;
    fn choose(
        &mut self,
        rng: &mut Rng,
        params: &HistoryParams,
        serial: u64,
        client: u32,
    ) -> Operation<Self>;
    fn take_effect(&mut self, operation: &Operation<Self>) -> Reply<Self>;
    /// A reply that is certain to violate linearizability for this operation, if there is one.
    fn invalid_reply(operation: &Operation<Self>) -> Option<Reply<Self>>;
}

pub(crate) type Operation<O> = <<O as Object>::Model as Sequential>::Operation;
pub(crate) type Reply<O> = <<O as Object>::Model as Sequential>::Reply;
pub(crate) type Calls<O> = Vec<Call<Operation<O>, Reply<O>>>;

/// The timing of one operation. `effect` is its linearization point.
struct Span {
    effect: u64,
    client: u32,
    called: u64,
    ended: u64,
    crashes: bool,
}

fn spans(rng: &mut Rng, params: &HistoryParams) -> Vec<Span> {
    let mut free: BinaryHeap<_> =
        (0..params.clients).map(|client| std::cmp::Reverse((rng.below(100), client))).collect();
    let mut next_client = params.clients;
    let mut spans = Vec::new();
    for _ in 0..params.operations {
        let std::cmp::Reverse((called, client)) = free.pop().expect("there are clients");
        let ended = called + 1 + rng.below(100);
        let crashes = rng.below(1000) < params.crashes;
        let next_id = if crashes { next_client } else { client };
        next_client += u32::from(crashes);
        free.push(std::cmp::Reverse((ended + 1 + rng.below(20), next_id)));
        let effect = called + rng.below(ended - called + 1);
        spans.push(Span { effect, client, called, ended, crashes });
    }
    spans.sort_by_key(|span| span.effect);
    spans
}

pub(crate) fn generate<O: Object>(seed: u64, params: &HistoryParams) -> Calls<O> {
    let mut rng = Rng(seed);
    let mut object = O::default();
    let mut calls: Calls<O> = Vec::new();
    for (serial, span) in (1..).zip(spans(&mut rng, params)) {
        let operation = object.choose(&mut rng, params, serial, span.client);
        let happens = !span.crashes || rng.below(2) == 0;
        let reply = happens.then(|| object.take_effect(&operation));
        let outcome = match reply {
            Some(reply) if !span.crashes => Outcome::Ok(reply),
            _ => Outcome::Unknown,
        };
        calls.push(Call {
            id: CallId(0),
            client: span.client,
            operation,
            called: SimTime(span.called),
            ended: (!span.crashes).then_some(SimTime(span.ended)),
            outcome,
        });
    }
    calls.sort_by_key(|call| call.called);
    for (number, call) in (0..).zip(&mut calls) {
        call.id = CallId(number);
    }
    if params.is_corrupted {
        corrupt::<O>(&mut calls);
    }
    calls
}

/// Corrupts one reply in the last tenth of the history.
fn corrupt<O: Object>(calls: &mut Calls<O>) {
    let near_the_end = calls.len() * 9 / 10;
    for call in &mut calls[near_the_end..] {
        if let (Outcome::Ok(_), Some(invalid_reply)) =
            (&call.outcome, O::invalid_reply(&call.operation))
        {
            call.outcome = Outcome::Ok(invalid_reply);
            return;
        }
    }
    panic!("no reply near the end can be corrupted");
}

#[derive(Default)]
pub(crate) struct RegisterObject(Option<u64>);

impl Object for RegisterObject {
    type Model = Register;

    fn choose(&mut self, rng: &mut Rng, params: &HistoryParams, serial: u64, _: u32) -> RegisterOp {
        let value = if params.values == 0 { serial } else { rng.below(params.values) };
        let roll = rng.below(100);
        if roll < params.cas {
            let from = match params.values {
                0 if rng.below(2) == 0 => self.0,
                0 => Some(rng.below(serial)),
                values => Some(rng.below(values)),
            };
            RegisterOp::Cas { from, to: value }
        } else if roll < params.cas + (100 - params.cas) / 2 {
            RegisterOp::Read
        } else {
            RegisterOp::Write(value)
        }
    }

    fn take_effect(&mut self, operation: &RegisterOp) -> RegisterReply {
        let (after, reply) = Register::apply(&self.0, operation);
        self.0 = after;
        reply
    }

    /// A register that has been written cannot be unset again.
    fn invalid_reply(operation: &RegisterOp) -> Option<RegisterReply> {
        (*operation == RegisterOp::Read).then_some(RegisterReply::Value(None))
    }
}

#[derive(Default)]
pub(crate) struct QueueObject(VecDeque<u64>);

impl Object for QueueObject {
    type Model = Queue;

    fn choose(&mut self, rng: &mut Rng, _: &HistoryParams, serial: u64, _: u32) -> QueueOp {
        if rng.below(2) == 0 { QueueOp::Put(serial) } else { QueueOp::Take }
    }

    fn take_effect(&mut self, operation: &QueueOp) -> QueueReply {
        match *operation {
            QueueOp::Put(value) => {
                self.0.push_back(value);
                QueueReply::Done
            }
            QueueOp::Take => QueueReply::Took(self.0.pop_front()),
        }
    }

    /// Values start at 1, so 0 is never enqueued.
    fn invalid_reply(operation: &QueueOp) -> Option<QueueReply> {
        (*operation == QueueOp::Take).then_some(QueueReply::Took(Some(0)))
    }
}

#[derive(Default)]
pub(crate) struct StackObject(Vec<u64>);

impl Object for StackObject {
    type Model = Stack;

    fn choose(&mut self, rng: &mut Rng, _: &HistoryParams, serial: u64, _: u32) -> QueueOp {
        if rng.below(2) == 0 { QueueOp::Put(serial) } else { QueueOp::Take }
    }

    fn take_effect(&mut self, operation: &QueueOp) -> QueueReply {
        match *operation {
            QueueOp::Put(value) => {
                self.0.push(value);
                QueueReply::Done
            }
            QueueOp::Take => QueueReply::Took(self.0.pop()),
        }
    }

    fn invalid_reply(operation: &QueueOp) -> Option<QueueReply> {
        QueueObject::invalid_reply(operation)
    }
}

#[derive(Default)]
pub(crate) struct SetObject(BTreeSet<u64>);

impl Object for SetObject {
    type Model = Set;

    fn choose(&mut self, rng: &mut Rng, _: &HistoryParams, serial: u64, _: u32) -> SetOp {
        let some = rng.below(serial);
        match rng.below(3) {
            0 => SetOp::Add(serial),
            1 => SetOp::Remove(some),
            _ => SetOp::Contains(some),
        }
    }

    fn take_effect(&mut self, operation: &SetOp) -> SetReply {
        SetReply::Was(match operation {
            SetOp::Add(element) => self.0.insert(*element),
            SetOp::Remove(element) => self.0.remove(element),
            SetOp::Contains(element) => self.0.contains(element),
            SetOp::Put(_) | SetOp::Drop(_) | SetOp::Read => false,
        })
    }

    /// Each element is added only once, so an add always finds it absent.
    fn invalid_reply(operation: &SetOp) -> Option<SetReply> {
        matches!(operation, SetOp::Add(_)).then_some(SetReply::Was(false))
    }
}

#[derive(Default)]
pub(crate) struct LockObject(Option<u64>);

impl Object for LockObject {
    type Model = Lock;

    fn choose(&mut self, _: &mut Rng, _: &HistoryParams, _: u64, client: u32) -> LockOp {
        if self.0 == Some(u64::from(client)) {
            LockOp::Release(u64::from(client))
        } else {
            LockOp::Acquire(u64::from(client))
        }
    }

    fn take_effect(&mut self, operation: &LockOp) -> LockReply {
        let granted = match *operation {
            LockOp::Acquire(client) => self.0.is_none() && self.0.replace(client).is_none(),
            LockOp::Release(client) => self.0 == Some(client) && self.0.take().is_some(),
        };
        if granted { LockReply::Granted } else { LockReply::Refused }
    }

    /// Only the holder releases the lock, so a release is always granted.
    fn invalid_reply(operation: &LockOp) -> Option<LockReply> {
        matches!(operation, LockOp::Release(_)).then_some(LockReply::Refused)
    }
}
