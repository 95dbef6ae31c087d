//! Varies the order of a node's tasks by seed.
//!
//! tokio polls ready tasks in FIFO order. But each poll has a budget of operations, and a task that
//! has used it up yields at its next channel, lock, timer or socket, even if that is ready. Using up
//! most of the budget just before a poll therefore lets other tasks run in between, as they could
//! on a multi-threaded runtime.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::task::{Context, Poll, Waker};

use rehearsal_tokio_overrides::split_mix;
use tokio::task::coop::{has_budget_remaining, poll_proceed};

/// tokio's budget for one poll.
const BUDGET: u64 = 128;
/// A preempted task completes fewer operations than this before it yields.
const MAX_OPERATIONS: u64 = 4;
/// Each process preempts one of these shares of its polls, in 256ths.
const RATES: [u64; 4] = [0, 4, 16, 64];

pub(crate) struct Preemption {
    rate: u64,
    rng: AtomicU64,
    /// The budget that the current poll started with.
    budget: AtomicU64,
}

impl Preemption {
    pub(crate) fn new(mut seed: u64, is_enabled: bool) -> Preemption {
        let rate = RATES[usize::from(split_mix(&mut seed).to_le_bytes()[0]) % RATES.len()];
        let rate = if is_enabled { rate } else { 0 };
        Preemption { rate, rng: AtomicU64::new(seed), budget: AtomicU64::new(BUDGET) }
    }

    pub(crate) fn before_poll(&self) {
        let mut state = self.rng.load(Relaxed);
        let random = split_mix(&mut state);
        self.rng.store(state, Relaxed);
        let budget = if random % 256 < self.rate { (random >> 8) % MAX_OPERATIONS } else { BUDGET };
        self.budget.store(budget, Relaxed);
        let mut context = Context::from_waker(Waker::noop());
        for _ in budget..BUDGET {
            if let Poll::Ready(operation) = poll_proceed(&mut context) {
                operation.made_progress();
            }
        }
    }

    /// A lower bound on the work of the poll that has just ended. tokio reveals only whether the
    /// budget ran out.
    pub(crate) fn operations(&self) -> u64 {
        if has_budget_remaining() { 1 } else { 1 + self.budget.load(Relaxed) }
    }
}
