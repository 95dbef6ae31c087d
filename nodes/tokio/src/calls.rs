//! The operations that the workload asks a client to perform.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{fmt, io};

use rehearsal_sim::history::CallId;
use rehearsal_sim::service::{Outcome, Service};
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

use crate::host::lock;

/// The stream of operations for one client. The simulator records each with its outcome, and checks
/// the history.
pub struct Calls<S: Service> {
    queue: Arc<Queue<S>>,
    timeout: Duration,
}

struct Queue<S: Service> {
    state: Mutex<State<S>>,
    arrival: Notify,
}

struct State<S: Service> {
    waiting: VecDeque<(CallId, S::Operation, Instant)>,
    taken: u64,
    outcomes: Vec<(CallId, Outcome<S::Reply>)>,
}

impl<S: Service> Calls<S> {
    /// Performs operations one at a time, until one fails or times out.
    ///
    /// The outcome of that operation is unknown: it may take effect at any later time. An operation
    /// that has waited in the queue for longer than the timeout fails without being performed.
    ///
    /// # Errors
    /// The error of `perform`, or `TimedOut`. Return it from [`App::client`](crate::App::client),
    /// which then runs again with new connections.
    pub async fn serve(
        &self,
        mut perform: impl AsyncFnMut(S::Operation) -> io::Result<S::Reply>,
    ) -> io::Result<()> {
        loop {
            let call = self.next().await;
            if call.arrived.elapsed() > self.timeout {
                call.reply(Outcome::Failed);
                continue;
            }
            let reply = timeout(self.timeout, perform(call.operation())).await??;
            call.reply(Outcome::Ok(reply));
        }
    }

    /// Sets the time that [`Calls::serve`] allows each operation. The default is one second.
    #[must_use]
    pub fn timeout(self, timeout: Duration) -> Self {
        Calls { timeout, ..self }
    }

    /// Waits for the next operation. Use this to perform operations concurrently, or to report
    /// definite failures. It is cancel safe.
    pub async fn next(&self) -> Call<S> {
        self.wait().await;
        let mut state = lock(&self.queue.state);
        let (id, operation, arrived) = state.waiting.pop_front().expect("a call is waiting");
        state.taken += 1;
        Call { queue: self.queue.clone(), id, operation, arrived, outcome: Outcome::Unknown }
    }

    pub(crate) fn new() -> Self {
        let state = State { waiting: VecDeque::new(), taken: 0, outcomes: Vec::new() };
        let queue = Arc::new(Queue { state: Mutex::new(state), arrival: Notify::new() });
        Calls { queue, timeout: Duration::from_secs(1) }
    }

    /// Waits until the queue holds a call.
    pub(crate) async fn wait(&self) {
        while lock(&self.queue.state).waiting.is_empty() {
            self.queue.arrival.notified().await;
        }
    }

    pub(crate) fn push(&self, id: CallId, operation: S::Operation) {
        lock(&self.queue.state).waiting.push_back((id, operation, Instant::now()));
        self.queue.arrival.notify_waiters();
    }

    /// The number of calls that the program has received.
    pub(crate) fn taken(&self) -> u64 {
        lock(&self.queue.state).taken
    }

    /// Fails the calls that the program has not received.
    pub(crate) fn fail_waiting(&self) {
        let State { waiting, outcomes, .. } = &mut *lock(&self.queue.state);
        outcomes.extend(waiting.drain(..).map(|(id, ..)| (id, Outcome::Failed)));
    }

    pub(crate) fn take_outcomes(&self) -> Vec<(CallId, Outcome<S::Reply>)> {
        std::mem::take(&mut lock(&self.queue.state).outcomes)
    }
}

impl<S: Service> Clone for Calls<S> {
    fn clone(&self) -> Self {
        Calls { queue: self.queue.clone(), timeout: self.timeout }
    }
}

impl<S: Service> fmt::Debug for Calls<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Calls").field("timeout", &self.timeout).finish_non_exhaustive()
    }
}

/// One operation in progress. If it is dropped without a reply, its outcome is unknown.
pub struct Call<S: Service> {
    queue: Arc<Queue<S>>,
    id: CallId,
    operation: S::Operation,
    arrived: Instant,
    outcome: Outcome<S::Reply>,
}

impl<S: Service> Call<S> {
    /// The operation to perform.
    pub fn operation(&self) -> S::Operation {
        self.operation.clone()
    }

    /// Completes the operation. Use [`Outcome::Failed`] only if it has had no effect and never will.
    pub fn reply(mut self, outcome: impl Into<Outcome<S::Reply>>) {
        self.outcome = outcome.into();
    }
}

impl<S: Service> Drop for Call<S> {
    fn drop(&mut self) {
        let outcome = std::mem::replace(&mut self.outcome, Outcome::Unknown);
        lock(&self.queue.state).outcomes.push((self.id, outcome));
    }
}

impl<S: Service> fmt::Debug for Call<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.operation.fmt(f)
    }
}
