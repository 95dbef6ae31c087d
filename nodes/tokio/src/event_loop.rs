//! One process's tokio runtime, which the simulator drives.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::task::{Context, Waker};
use std::time::Duration;

use rehearsal_tokio_overrides::{Clocks, split_mix};
use tokio::runtime::event_loop::LocalEventLoop;
use tokio::runtime::{Builder, LocalOptions, RngSeed, RuntimeMetrics, TaskMeta, UnhandledPanic};

use crate::blocking::BlockingPool;
use crate::host::Host;
use crate::panics;
use crate::preempt::Preemption;
use crate::session::{FOREIGN_THREAD, Session, Verbosity};
use crate::spin::SpinDetector;

/// The number of polls between two checks of tokio's timers.
const BATCH: usize = 64;
/// After this many polls in one step, `BUSY_TIME` passes. A task that never waits would otherwise
/// stop the clock.
const BUSY_POLLS: usize = 1_000;
const BUSY_TIME: Duration = Duration::from_millis(1);

pub(crate) struct EventLoop {
    /// `None` only during `drop`.
    runtime: Option<LocalEventLoop>,
    metrics: RuntimeMetrics,
    pool: BlockingPool,
    spin: Arc<SpinDetector>,
    host: Host,
    clocks: Clocks,
    is_running: Arc<AtomicBool>,
}

impl EventLoop {
    /// Creates a runtime with `main` as its first task.
    pub(crate) fn new(
        host: &Host,
        clocks: Clocks,
        (mut seed, preempts, spin_limit): (u64, bool, u64),
        main: impl Future<Output = ()> + 'static,
    ) -> EventLoop {
        let session = Session::current();
        let _entered = host.enter(clocks);
        let mut builder = Builder::new_current_thread();
        builder.enable_time().start_paused(true).unhandled_panic(UnhandledPanic::ShutdownRuntime);
        builder.rng_seed(RngSeed::from_bytes(&split_mix(&mut seed).to_le_bytes()));
        let mut pool =
            BlockingPool::new(&mut builder, split_mix(&mut seed), session.subscriber.clone());
        let spin = Arc::new(SpinDetector::new(spin_limit));
        hook_polls(&mut builder, Preemption::new(seed, preempts), spin.clone(), session.verbosity);
        builder.on_task_terminate(reject_real_io);
        let is_running = Arc::new(AtomicBool::new(true));
        builder.on_work_available(warn_of_outside_wakeups(session, host, is_running.clone()));
        let runtime = builder.build_local_event_loop(LocalOptions::default());
        let runtime = runtime.expect("a runtime without I/O needs no resources");
        pool.start(runtime.handle());
        runtime.spawn_local(main);
        let metrics = runtime.handle().metrics();
        EventLoop {
            runtime: Some(runtime),
            metrics,
            pool,
            spin,
            host: host.clone(),
            clocks,
            is_running,
        }
    }

    /// Advances the clocks, calls `deliver`, and polls tasks until none is ready. Returns the time
    /// until the next step is due.
    pub(crate) fn step(&mut self, clocks: Clocks, deliver: &mut dyn FnMut()) -> Option<Duration> {
        let _entered = self.host.enter(clocks);
        let elapsed = Duration::from_nanos(clocks.monotonic - self.clocks.monotonic);
        self.clocks = clocks;
        catch_unwind(AssertUnwindSafe(|| self.poll(elapsed, deliver))).unwrap_or_else(|panic| {
            // The panic hook has recorded a better description, unless the program replaced it.
            self.host.fail("panicked", format!("a task panicked: {}", panics::text(&*panic)));
            None
        })
    }

    fn poll(&mut self, elapsed: Duration, deliver: &mut dyn FnMut()) -> Option<Duration> {
        let runtime = self.runtime.as_mut()?;
        let (mut polls, ()) = runtime.tick_with(BATCH, || {
            if !elapsed.is_zero() {
                // The first poll moves the clock, and the rest of `advance` only yields.
                let mut context = Context::from_waker(Waker::noop());
                _ = pin!(tokio::time::advance(elapsed)).poll(&mut context);
            }
            deliver();
        });
        while !self.host.has_ended() {
            if polls >= BUSY_POLLS {
                return Some(BUSY_TIME);
            }
            if self.pool.has_tasks(&self.metrics) {
                self.pool.run(runtime.handle(), &self.host, self.clocks);
                polls += 1;
                continue;
            }
            match runtime.next_sleep() {
                Some(Duration::ZERO) => polls += runtime.tick(BATCH).max(1),
                sleep => {
                    self.spin.reset();
                    return sleep;
                }
            }
        }
        None
    }
}

impl Drop for EventLoop {
    /// Drops all tasks. What their destructors send, write or report is discarded with the host.
    fn drop(&mut self) {
        self.is_running.store(false, Relaxed);
        let _entered = self.host.enter(self.clocks);
        // This does not wait for the blocking thread, which may be deadlocked.
        self.runtime.take().into_iter().for_each(LocalEventLoop::shutdown_background);
    }
}

fn hook_polls(
    builder: &mut Builder,
    preemption: Preemption,
    spin: Arc<SpinDetector>,
    verbosity: Verbosity,
) {
    let before = Arc::new(preemption);
    let after = before.clone();
    builder.on_before_task_poll(move |task| {
        before.before_poll();
        if verbosity == Verbosity::Polls
            && let Some(host) = Host::try_current()
        {
            host.report(|output| output.logs.push(format!("polls {}", describe(task))));
        }
    });
    builder.on_after_task_poll(move |task| spin.add(after.operations(), task));
}

pub(crate) fn describe(task: &TaskMeta<'_>) -> String {
    match task.spawned_at() {
        location if location.file() == file!() => "the main task".to_owned(),
        location => format!("the task spawned at {location}"),
    }
}

/// Fails the run if a task belonged to `tokio::fs`. Real files survive simulated crashes and are
/// shared by all nodes, so a test that used them by mistake could pass wrongly.
fn reject_real_io(task: &TaskMeta<'_>) {
    let mut folders = task.spawned_at().file().rsplit(['/', '\\']).skip(1);
    let is_tokio = |name: &str| name == "tokio" || name.starts_with("tokio-1.");
    if folders.next() == Some("fs")
        && folders.nth(1).is_some_and(is_tokio)
        && let Some(host) = Host::try_current()
    {
        let message = "a task used the real disk: replace `tokio::fs` with \
                       `rehearsal_tokio::fs`";
        host.fail("unsupported", message.to_owned());
    }
}

/// Returns a callback for wakeups between steps. Only the process's own blocking tasks cause those
/// legitimately.
fn warn_of_outside_wakeups(
    session: Arc<Session>,
    host: &Host,
    is_running: Arc<AtomicBool>,
) -> impl Fn() + Send + Sync + use<> {
    let id = host.id();
    move || match Host::try_current() {
        _ if !is_running.load(Relaxed) => {}
        None => session.warn(FOREIGN_THREAD),
        Some(waker) if waker.id() == id => {}
        Some(_) => session.warn("the program shares memory: a node woke a task of another node"),
    }
}
