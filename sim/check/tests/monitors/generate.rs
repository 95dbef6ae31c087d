//! Generates and corrupts random histories of any model.

use std::mem::discriminant;

use rehearsal_core::history::{Call, CallId, History};
use rehearsal_core::service::{Outcome, Sequential};
use rehearsal_core::time::SimTime;

/// The SplitMix64 random number generator.
pub(crate) struct Rng(pub(crate) u64);

impl Rng {
    pub(crate) fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }
    pub(crate) fn below(&mut self, end: u64) -> u64 {
        self.next() % end
    }
    pub(crate) fn chance(&mut self, percent: u64) -> bool {
        self.below(100) < percent
    }
    pub(crate) fn index(&mut self, len: usize) -> usize {
        usize::try_from(self.next() % len as u64).unwrap()
    }
}

pub(crate) type Log<M> = History<<M as Sequential>::Operation, <M as Sequential>::Reply>;

/// The parameters of a generated history.
pub(crate) struct Shape {
    pub(crate) clients: u64,
    pub(crate) count: u64,
    /// The exclusive upper bound on an operation's duration.
    pub(crate) width: u64,
    /// The percentage of operations that stay pending.
    pub(crate) pending_percent: u64,
    /// Whether a client always pauses between a response and its next invocation. Without a pause,
    /// the two operations count as concurrent.
    pub(crate) pauses: bool,
}

/// Generates a linearizable history by choosing a linearization point for each operation. The
/// `operation` callback receives a unique serial number and the client's ID.
pub(crate) fn linearizable_history<M: Sequential>(
    rng: &mut Rng,
    shape: &Shape,
    mut operation: impl FnMut(&mut Rng, u64, u64) -> M::Operation,
) -> Log<M> {
    let mut clocks = vec![(0, 0); usize::try_from(shape.clients).unwrap()];
    let pause = if shape.pauses { 1 } else { rng.below(2) };
    let mut drafts = Vec::new();
    for serial in 1..=shape.count {
        let place = rng.index(clocks.len());
        let (clock, incarnation) = clocks[place];
        let client = place as u64 + incarnation * shape.clients;
        let called = clock + rng.below(3);
        let ended = called + rng.below(shape.width);
        let is_pending = rng.chance(shape.pending_percent);
        let effect = if is_pending {
            called + rng.below(3 * shape.width)
        } else {
            called + rng.below(ended - called + 1)
        };
        // As in Jepsen, a client with a pending operation continues under a new ID.
        clocks[place] = (ended + pause.max(rng.below(2)), incarnation + u64::from(is_pending));
        let operation = operation(rng, serial, client);
        drafts.push((effect, rng.next(), client, operation, called, ended, is_pending));
    }
    drafts.sort();
    let mut log = Log::<M>::default();
    let mut state = M::initial();
    for (_, roll, client, operation, called, ended, is_pending) in drafts {
        let (after, reply) = M::apply(&state, &operation);
        let (took, outcome) = match (is_pending, roll % 16) {
            (true, _) => (roll % 3 > 0, Outcome::Unknown),
            (false, 0) => (false, Outcome::Failed),
            (false, _) => (true, Outcome::Ok(reply)),
        };
        if took {
            state = after;
        }
        log.calls.push(Call {
            id: CallId(0),
            client: u32::try_from(client).unwrap(),
            operation,
            called: SimTime(called),
            ended: (!is_pending).then_some(SimTime(ended)),
            outcome,
        });
    }
    sort_and_renumber::<M>(&mut log);
    log
}

/// Makes up to `changes` random changes: swaps replies of similar operations, moves intervals, or
/// marks pending operations as failed.
pub(crate) fn corrupt<M: Sequential>(rng: &mut Rng, log: &mut Log<M>, changes: u64) {
    for _ in 0..changes {
        let (one, other) = (rng.index(log.calls.len()), rng.index(log.calls.len()));
        let kind = |operation| (discriminant(operation), M::is_always_legal(operation));
        let is_alike = kind(&log.calls[one].operation) == kind(&log.calls[other].operation);
        let reply = log.calls[other].outcome.clone();
        let call = &mut log.calls[one];
        match (rng.below(5), &call.outcome, &reply) {
            (0..3, Outcome::Ok(_), Outcome::Ok(_)) if is_alike => {
                let former = std::mem::replace(&mut call.outcome, reply);
                if rng.chance(80) {
                    log.calls[other].outcome = former;
                }
            }
            (3, Outcome::Ok(_), _) => call.ended = Some(call.called),
            (4, Outcome::Unknown, _) if rng.chance(30) => call.outcome = Outcome::Failed,
            (4, Outcome::Ok(_), _) => {
                let later = SimTime(call.called.0 + rng.below(8));
                call.called = later;
                call.ended = call.ended.max(Some(later));
            }
            _ => {}
        }
    }
    sort_and_renumber::<M>(log);
}

/// Sorts the calls by invocation time and renumbers them.
pub(crate) fn sort_and_renumber<M: Sequential>(log: &mut Log<M>) {
    log.calls.sort_by_key(|call| call.called);
    for (id, call) in log.calls.iter_mut().enumerate() {
        call.id = CallId(id as u64);
    }
}

/// An operation, its reply (`None` if pending), and its invocation and response times in
/// microseconds.
pub(crate) type Line<M> =
    (<M as Sequential>::Operation, Option<<M as Sequential>::Reply>, u64, u64);

/// Builds a history in which each operation has its own client.
pub(crate) fn log<M: Sequential>(lines: &[Line<M>]) -> Log<M> {
    let mut log = Log::<M>::default();
    for (client, (operation, reply, called, ended)) in (0..).zip(lines) {
        log.calls.push(Call {
            id: CallId(0),
            client,
            operation: operation.clone(),
            called: SimTime(*called * 1000),
            ended: reply.is_some().then_some(SimTime(*ended * 1000)),
            outcome: reply.clone().map_or(Outcome::Unknown, Outcome::Ok),
        });
    }
    sort_and_renumber::<M>(&mut log);
    log
}
