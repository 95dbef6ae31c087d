//! The state of one run, which has a thread of its own.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::thread;

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::record::Violation;
use tracing_core::Dispatch;

use crate::host::lock;
use crate::{logs, panics};

/// Large enough for the futures of an unoptimized build.
const STACK_BYTES: usize = 16 << 20;

pub(crate) const FOREIGN_THREAD: &str = "the program uses a thread, which is not simulated";

/// What a run adds to its trace.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Verbosity {
    Quiet,
    Logs,
    /// Logs, and a row for each poll of a task.
    Polls,
}

pub(crate) struct Session {
    pub(crate) verbosity: Verbosity,
    pub(crate) subscriber: Dispatch,
    /// For each client that has started, whether its latest process has finished.
    pub(crate) clients: Mutex<BTreeMap<NodeId, bool>>,
    pub(crate) warnings: Mutex<BTreeSet<&'static str>>,
}

thread_local! {
    static CURRENT: OnceCell<Arc<Session>> = const { OnceCell::new() };
}

impl Session {
    pub(crate) fn current() -> Arc<Session> {
        CURRENT.with(|current| current.get().cloned()).expect("every run has a session")
    }

    /// Adds a warning to the run's record.
    pub(crate) fn warn(&self, text: &'static str) {
        lock(&self.warnings).insert(text);
    }

    /// Adds the warnings to each violation, because a failed test prints only those.
    pub(crate) fn annotate(&self, violations: &mut [Violation]) {
        for text in lock(&self.warnings).iter() {
            violations.iter_mut().for_each(|it| it.message += &format!("\nwarning: {text}"));
        }
    }
}

/// Runs a simulation on a new thread. std and `rand` keep their seeds in thread-locals, so a thread
/// that has run anything else would give other results.
pub(crate) fn isolate<T: Send>(
    seed: u64,
    verbosity: Verbosity,
    simulate: impl FnOnce() -> T + Send,
) -> T {
    panics::install_hook();
    let subscriber = logs::subscriber(verbosity);
    let (clients, warnings) = Default::default();
    let session = Arc::new(Session { verbosity, subscriber, clients, warnings });
    let body = || {
        rehearsal_tokio_overrides::seed_entropy(seed);
        CURRENT.with(|current| _ = current.set(session.clone()));
        tracing_core::dispatcher::with_default(&session.subscriber, simulate)
    };
    let result = thread::scope(|scope| {
        let builder = thread::Builder::new().name("simulation".to_owned()).stack_size(STACK_BYTES);
        builder.spawn_scoped(scope, body).expect("cannot spawn a thread").join()
    });
    // The engine catches the program's panics. This one is its own, and the caller's panic hook
    // must see it on the caller's thread.
    result.unwrap_or_else(|panic| panic!("{}", panics::text(&*panic)))
}
