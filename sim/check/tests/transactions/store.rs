//! Simulated stores that run random transactions at different isolation levels.

use rehearsal_check::transactions::{MicroOp, Transaction, Transactions};
use rehearsal_core::service::Outcome;
use rehearsal_core::time::SimTime;

use crate::transactions::history::{Rng, add, invocation};
use crate::transactions::oracle::State;

/// The isolation that a simulated store provides.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StoreKind {
    /// Each transaction executes atomically at its commit.
    Serializable,
    /// Each transaction reads from a snapshot and commits atomically, without checking for write
    /// conflicts.
    Snapshot,
    /// Like `Snapshot`, but a transaction aborts on a write conflict (first committer wins).
    SnapshotIsolation,
    /// Each micro-operation takes effect immediately and is not rolled back on abort.
    Uncommitted,
}

/// The parameters of a generated history.
#[derive(Clone, Copy)]
pub(crate) struct Shape {
    pub(crate) clients: u64,
    pub(crate) transactions: u64,
    pub(crate) keys: u64,
    pub(crate) steps: u64,
    pub(crate) is_list: bool,
    /// The percentage of transactions with an unknown outcome, and also the percentage of the
    /// others that abort.
    pub(crate) unknown_percent: u64,
}

struct Draft {
    client: u32,
    called: u64,
    ended: u64,
    /// The time at which each micro-operation takes effect, followed by the commit time.
    instants: Vec<u64>,
    steps: Transaction,
    is_unknown: bool,
    has_failed: bool,
    snapshot: State,
    writes: Vec<(u64, u64)>,
}

fn draft(rng: &mut Rng, shape: Shape, serial: &mut u64, clocks: &mut [u64]) -> Draft {
    let client = rng.below(shape.clients);
    let clock = &mut clocks[usize::try_from(client).unwrap()];
    let called = *clock + rng.below(3);
    let ended = called + 1 + rng.below(12);
    *clock = ended + 1;
    let count = 1 + rng.below(shape.steps);
    let mut steps = Vec::new();
    for _ in 0..count {
        let key = rng.below(shape.keys);
        *serial += 1;
        steps.push(match (rng.chance(50), shape.is_list) {
            (true, true) => MicroOp::Append { key, value: *serial },
            (true, false) => MicroOp::Write { key, value: *serial },
            (false, true) => MicroOp::ReadList { key, values: None },
            (false, false) => MicroOp::Read { key, value: None },
        });
    }
    let mut instants: Vec<u64> =
        (0..=count).map(|_| called + rng.below(ended - called + 1)).collect();
    instants.sort_unstable();
    let is_unknown = rng.chance(shape.unknown_percent);
    Draft {
        client: u32::try_from(client).unwrap(),
        called,
        ended,
        instants,
        steps,
        is_unknown,
        has_failed: rng.chance(if is_unknown { 50 } else { shape.unknown_percent }),
        snapshot: State::new(),
        writes: Vec::new(),
    }
}

fn read(state: &State, micro: &mut MicroOp) {
    match micro {
        MicroOp::ReadList { key, values } => *values = state.get(key).cloned(),
        MicroOp::Read { key, value } => {
            *value = state.get(key).and_then(|list| list.last()).copied();
        }
        _ => {}
    }
}

fn write(state: &mut State, micro: &MicroOp) {
    match *micro {
        MicroOp::Append { key, value } => state.entry(key).or_default().push(value),
        MicroOp::Write { key, value } => {
            state.insert(key, vec![value]);
        }
        _ => {}
    }
}

/// Runs random transactions on a store.
pub(crate) fn run(rng: &mut Rng, kind: StoreKind, shape: Shape) -> (Transactions, State) {
    let mut clocks = vec![0; usize::try_from(shape.clients).unwrap()];
    let mut serial = 0;
    let mut drafts: Vec<Draft> =
        (0..shape.transactions).map(|_| draft(rng, shape, &mut serial, &mut clocks)).collect();
    drafts.sort_by_key(|draft| draft.called);
    let mut events: Vec<(u64, u64, usize, usize)> = Vec::new();
    for (number, draft) in drafts.iter().enumerate() {
        for (step, at) in draft.instants.iter().enumerate() {
            events.push((*at, rng.next() >> 8, number, step));
        }
    }
    // Sorting only picks which transaction runs next. `next` keeps each transaction's steps in
    // order.
    events.sort();
    let mut next = vec![0; drafts.len()];
    let mut state = State::new();
    for (.., number, _) in events {
        let step = next[number];
        next[number] += 1;
        advance(&mut state, &mut drafts[number], step, kind);
    }
    let mut log = Transactions::default();
    for draft in drafts {
        let (outcome, ended) = match (draft.is_unknown, draft.has_failed) {
            (true, _) => (Outcome::Unknown, None),
            (_, true) => (Outcome::Failed, Some(draft.ended)),
            _ => (Outcome::Ok(draft.steps.clone()), Some(draft.ended)),
        };
        add(&mut log, draft.client, (draft.called, ended), invocation(&draft.steps), outcome);
    }
    (log, state)
}

/// Executes one micro-operation of a transaction, or its commit if `step` is past the last one.
fn advance(state: &mut State, draft: &mut Draft, step: usize, kind: StoreKind) {
    let is_commit = step == draft.steps.len();
    match kind {
        StoreKind::Uncommitted if !is_commit => {
            read(state, &mut draft.steps[step]);
            write(state, &draft.steps[step]);
        }
        StoreKind::Serializable if is_commit => {
            let mut after = state.clone();
            for micro in &mut draft.steps {
                read(&after, micro);
                write(&mut after, micro);
            }
            if !draft.has_failed {
                *state = after;
            }
        }
        StoreKind::Snapshot | StoreKind::SnapshotIsolation if !is_commit => {
            if step == 0 {
                draft.snapshot = state.clone();
                draft.writes = state.iter().map(|(key, list)| (*key, last(list))).collect();
            }
            read(&draft.snapshot, &mut draft.steps[step]);
            write(&mut draft.snapshot, &draft.steps[step]);
        }
        StoreKind::Snapshot | StoreKind::SnapshotIsolation => {
            let before = |key: u64| draft.writes.iter().find(|entry| entry.0 == key).map(|e| e.1);
            let is_stale = draft.steps.iter().any(|micro| {
                let now = state.get(&micro.key()).map(|list| last(list));
                micro.written().is_some() && now != before(micro.key())
            });
            draft.has_failed |= is_stale && kind == StoreKind::SnapshotIsolation;
            if !draft.has_failed {
                draft.steps.iter().for_each(|micro| write(state, micro));
            }
        }
        _ => {}
    }
}

fn last(list: &[u64]) -> u64 {
    list.last().copied().unwrap_or(0)
}

/// Appends a final transaction that reads every key from `state`.
pub(crate) fn read_all(log: &mut Transactions, state: &State, shape: Shape) {
    // A pending transaction has no response time, so assume 20 ns, which exceeds any generated
    // duration.
    let end = log.calls.iter().map(|call| call.ended.unwrap_or(SimTime(call.called.0 + 20)).0);
    let end = end.max().unwrap_or(0);
    let mut steps: Transaction = (0..shape.keys)
        .map(|key| {
            if shape.is_list {
                MicroOp::ReadList { key, values: None }
            } else {
                MicroOp::Read { key, value: None }
            }
        })
        .collect();
    for step in &mut steps {
        read(state, step);
    }
    add(log, 99, (end + 1, Some(end + 2)), invocation(&steps), Outcome::Ok(steps));
}
