//! Runs `spawn_blocking` tasks while the simulation waits, so that one thread runs at a time.
//!
//! The runtime's blocking pool has one thread, which waits at a gate. To run the queued tasks, the
//! simulation queues a new gate behind them, opens the current one and waits for the thread to
//! arrive at the new one.
//!
//! The pool therefore always has an unfinished task. That also stops tokio from advancing its
//! paused clock by itself, and makes it report the time of its next timer.

use std::cell::RefCell;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rehearsal_tokio_overrides::{Clocks, seed_entropy, set_clocks};
use tokio::runtime::{Builder, Handle, RuntimeMetrics};
use tracing_core::dispatcher::{DefaultGuard, Dispatch, set_default};

use crate::host::{Host, leave, lock};

/// The real time after which blocking tasks are considered deadlocked.
const PATIENCE: Duration = Duration::from_secs(10);

type Gate = Arc<Mutex<Receiver<(Host, Clocks)>>>;

thread_local! {
    static SUBSCRIBER: RefCell<Option<DefaultGuard>> = const { RefCell::new(None) };
}

/// Waits until the gate opens or the process ends.
fn wait_at(gate: &Gate) {
    leave();
    if let Ok((host, clocks)) = lock(gate).recv() {
        // The thread stays in the process until its next gate.
        std::mem::forget(host.enter(clocks));
    }
}

pub(crate) struct BlockingPool {
    gate: Gate,
    open: Sender<(Host, Clocks)>,
    /// The number of queued tasks that are not the program's.
    own_tasks: usize,
}

impl BlockingPool {
    /// Configures a runtime's pool. Call [`BlockingPool::start`] once the runtime is built.
    pub(crate) fn new(builder: &mut Builder, seed: u64, subscriber: Dispatch) -> BlockingPool {
        let (open, gate) = channel();
        let gate = Arc::new(Mutex::new(gate));
        let first = gate.clone();
        builder.max_blocking_threads(1).on_thread_start(move || {
            seed_entropy(seed);
            SUBSCRIBER.set(Some(set_default(&subscriber)));
            wait_at(&first);
        });
        builder.on_thread_stop(|| SUBSCRIBER.set(None));
        BlockingPool { gate, open, own_tasks: 0 }
    }

    /// Starts the thread. Its first gate precedes the queue, so nothing needs to wait for it.
    pub(crate) fn start(&mut self, runtime: &Handle) {
        // With the real clocks, this does not count as a thread that the program started.
        let clocks = set_clocks(None);
        runtime.spawn_blocking(|| {});
        set_clocks(clocks);
        self.own_tasks = 1;
    }

    pub(crate) fn has_tasks(&self, metrics: &RuntimeMetrics) -> bool {
        metrics.blocking_queue_depth() > self.own_tasks
    }

    /// Runs the queued tasks to completion.
    pub(crate) fn run(&mut self, runtime: &Handle, host: &Host, clocks: Clocks) {
        let (gate, (arrive, arrived)) = (self.gate.clone(), channel());
        runtime.spawn_blocking(move || {
            _ = arrive.send(());
            wait_at(&gate);
        });
        self.own_tasks = 0;
        _ = self.open.send((host.clone(), clocks));
        set_clocks(None);
        if arrived.recv_timeout(PATIENCE).is_err() {
            host.fail(
                "unsupported",
                format!(
                    "a `spawn_blocking` task ran for {PATIENCE:?} of real time. The simulation is \
                 paused while it runs, so it must not wait for tasks, timers, sockets or files"
                ),
            );
        }
        set_clocks(Some(clocks));
    }
}
