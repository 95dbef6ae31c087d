//! The state of one run, which has a thread of its own.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::thread;

use rehearsal_sim::plan::{DiskFault, Fault, Plan};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::record::{Measured, Record, RunVerdict, ViolationKind};
use tracing_core::Dispatch;

use crate::exits::Exits;
use crate::host::lock;
use crate::tally::Tally;
use crate::{fs, logs, panics};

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
    pub(crate) has_supervisor: bool,
    pub(crate) has_disk_errors: bool,
    pub(crate) subscriber: Dispatch,
    /// For each client that has started, whether its latest process has finished.
    pub(crate) clients: Mutex<BTreeMap<NodeId, bool>>,
    pub(crate) warnings: Mutex<BTreeSet<String>>,
    pub(crate) tally: Mutex<Tally>,
    pub(crate) exits: Mutex<Exits>,
    pub(crate) losses: Mutex<fs::Losses>,
    returns: Mutex<BTreeMap<&'static str, String>>,
}

thread_local! {
    static CURRENT: OnceCell<Arc<Session>> = const { OnceCell::new() };
}

impl Session {
    pub(crate) fn current() -> Arc<Session> {
        CURRENT.with(|current| current.get().cloned()).expect("every run has a session")
    }

    /// Adds a warning to the run's record.
    pub(crate) fn warn(&self, text: &str) {
        lock(&self.warnings).insert(text.to_owned());
    }

    /// Remembers why a server's or a client's function last returned.
    pub(crate) fn note_return(&self, function: &'static str, text: String) {
        lock(&self.returns).insert(function, text);
    }

    /// Makes a run inconclusive if a mistake in its setup left part of the program untested.
    pub(crate) fn check_setup(&self, record: &mut Record) {
        let head = &mut record.head;
        if head.verdict == RunVerdict::Fail {
            return;
        }
        let mut undecided = |expect: &str, measured| {
            head.expectations.push(Measured { expect: expect.to_owned(), measured, holds: None });
            head.verdict = RunVerdict::Inconclusive;
        };
        if record.faults.is_empty() && record.strikes.is_empty() && head.operations.ok > 0 {
            for text in lock(&self.tally).failing_clients() {
                undecided("every client takes part", text);
            }
        }
        let is_healed = record.faults.iter().all(|fault| fault.to_ns.is_some());
        if self.has_supervisor && !self.has_disk_errors && is_healed {
            for (name, server) in lock(&self.exits).looping().filter(|(_, one)| one.is_down) {
                let text = format!("{name} is in a restart loop: {}", server.reason);
                undecided("every server starts", text);
            }
        }
    }

    /// Adds likely causes to a run's violations and undecided expectations, because a failed test
    /// prints only those.
    pub(crate) fn annotate(&self, Record { head, .. }: &mut Record) {
        let (warnings, returns) = (lock(&self.warnings), lock(&self.returns));
        let warnings: String = warnings.iter().map(|text| format!("\nwarning: {text}")).collect();
        let returns: String = returns.values().map(|text| format!("\nnote: {text}")).collect();
        for violation in &mut head.violations {
            violation.message += &warnings;
            violation.message += &lock(&self.losses).notes();
            if violation.kind == ViolationKind::Liveness {
                violation.message += &returns;
            }
        }
        for undecided in head.expectations.iter_mut().filter(|one| one.holds.is_none()) {
            undecided.measured += &[&*warnings, &returns].concat().replace('\n', "; ");
        }
    }
}

/// Runs a simulation on a new thread. std and `rand` keep their seeds in thread-locals, so a thread
/// that has run anything else would give other results.
pub(crate) fn isolate<T: Send>(
    plan: &Plan,
    seed: u64,
    verbosity: Verbosity,
    simulate: impl FnOnce() -> T + Send,
) -> T {
    panics::install_hook();
    let subscriber = logs::subscriber(verbosity);
    let (clients, warnings, tally, exits, losses, returns) = Default::default();
    let session = Arc::new(Session {
        verbosity,
        has_supervisor: plan.supervisor.restart_after.is_some(),
        has_disk_errors: has_disk_errors(plan),
        subscriber,
        clients,
        warnings,
        tally,
        exits,
        losses,
        returns,
    });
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

/// Whether a scenario has a disk that can fail or corrupt data.
fn has_disk_errors(plan: &Plan) -> bool {
    let causes_errors = |fault: &Fault| match fault {
        Fault::Disk { fault, .. } => !matches!(fault, DiskFault::Stall | DiskFault::Slow(_)),
        _ => false,
    };
    plan.disk.capacity.is_some() || plan.faults.iter().any(|planned| causes_errors(&planned.fault))
}
