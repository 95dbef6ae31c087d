//! The state of one run, which has a thread of its own.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::thread;

use rehearsal_sim::plan::{DiskFault, Fault, Plan};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::record::{Measured, Record, RunVerdict, ViolationKind};
use tracing_core::Dispatch;

use crate::exits::{Exits, Server};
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
    /// Whether a fault erases or overwrites data without marking a record as defective.
    erases_data: bool,
    pub(crate) subscriber: Dispatch,
    /// For each client that has started, whether its latest process has finished.
    pub(crate) clients: Mutex<BTreeMap<NodeId, bool>>,
    pub(crate) warnings: Mutex<BTreeSet<String>>,
    /// The loopback address of each listener that has one, by node and port.
    pub(crate) local_listeners: Mutex<BTreeMap<(NodeId, u16), SocketAddr>>,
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
        Session::try_current().expect("every run has a session")
    }

    /// Returns `None` on other threads, such as those of `spawn_blocking`.
    pub(crate) fn try_current() -> Option<Arc<Session>> {
        CURRENT.with(|current| current.get().cloned())
    }

    /// Adds a warning to the run's record.
    pub(crate) fn warn(&self, text: &str) {
        lock(&self.warnings).insert(text.to_owned());
    }

    /// Whether a server's disk may be the reason for its exit.
    pub(crate) fn has_bad_disk(&self, server: &Server) -> bool {
        self.erases_data || server.has_disk_error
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
        if !lock(&self.exits).is_any_down() {
            let tally = lock(&self.tally);
            for text in tally.clients_left_out(&record.faults) {
                undecided("every client takes part", text);
            }
            if tally.is_one_sided(&record.faults) {
                let cause = lock(&self.returns).get("client").map(|text| format!("; note: {text}"));
                let text = format!(
                    "only one kind of operation ever succeeded{}",
                    cause.unwrap_or_default()
                );
                undecided("the history can show a violation", text);
            }
        }
        if self.has_supervisor && record.faults.iter().all(|fault| fault.to_ns.is_some()) {
            let is_stuck = |server: &Server| server.is_down && !self.has_bad_disk(server);
            for (name, server) in lock(&self.exits).looping().filter(|(_, one)| is_stuck(one)) {
                let text = format!("{name} is in a restart loop: {}", server.reason);
                undecided("every server starts", text);
            }
        }
    }

    /// Adds likely causes to a run's violations and undecided expectations, because a failed test
    /// prints only those.
    pub(crate) fn annotate(&self, Record { head, standings, .. }: &mut Record) {
        let (warnings, returns) = (lock(&self.warnings), lock(&self.returns));
        let warnings: String = warnings.iter().map(|text| format!("\nwarning: {text}")).collect();
        let returns: String = returns.values().map(|text| format!("\nnote: {text}")).collect();
        for violation in &mut head.violations {
            violation.message += &warnings;
            violation.message += &lock(&self.losses).notes(standings, violation.at_ns);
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
    let (clients, warnings, local_listeners, tally, exits, losses, returns) = Default::default();
    let session = Arc::new(Session {
        verbosity,
        has_supervisor: plan.supervisor.restart_after.is_some(),
        erases_data: erases_data(plan),
        subscriber,
        clients,
        warnings,
        local_listeners,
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

fn erases_data(plan: &Plan) -> bool {
    use DiskFault::{MisdirectedWrite, Wipe};
    plan.faults
        .iter()
        .any(|one| matches!(one.fault, Fault::Disk { fault: MisdirectedWrite | Wipe, .. }))
}
