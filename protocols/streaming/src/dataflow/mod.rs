//! Dataflow: stateful stream processing with checkpoints, modelled on Apache Flink.
//!
//! **Problem.** Operators on several workers hold state, such as sums, windows and source offsets.
//! A failed worker loses its state, but its earlier output remains.
//!
//! **Idea.** Sources periodically insert a checkpoint *barrier* into the stream. Each task
//! snapshots its state once it has received the barrier on all inputs. The snapshots form a
//! consistent global state. After a failure, tasks restore it and sources replay from the saved
//! offsets.
//!
//! ```text
//!   lines  a b | c d        a task with two inputs has received the barrier on one of them,
//!                \          and blocks that input until the barrier arrives on the other
//!                 counts --> out
//!                /
//!   lines  e f g h |
//! ```
//!
//! **What breaks without it.** Without barrier alignment, recovery duplicates or loses records
//! ([`Bug::NoAlignment`]). A sink emits duplicates after a failure unless it commits its output
//! with each checkpoint. Without checkpoints, a failure ends the job.
//!
//! [`job`] and [`config`] define the settings, and [`graph`] the execution graph. [`task`]
//! processes records, [`source`] reads logs, [`barriers`] takes checkpoints and [`restore`]
//! recovers from them. [`channel`] implements credit-based flow control, which produces
//! backpressure. The [`coordinator`] triggers checkpoints and restarts, and the [`oracle`] computes
//! the expected output. Based on Carbone et al., *Lightweight Asynchronous Snapshots for
//! Distributed Dataflows*, 2015, and the Flink 2.3 documentation.
//!
//! [`contender`] elects a leader for high availability.
//!
//! Not modelled: data loss in external sinks.

mod assessment;
pub mod barriers;
mod buffers;
mod bugs;
pub mod channel;
mod checkpoints;
pub mod config;
pub mod contender;
pub mod coordinator;
pub mod graph;
mod ignored;
mod invariants;
pub mod job;
pub mod judge;
pub mod keyed;
pub mod message;
pub mod operator;
mod options;
pub mod oracle;
pub mod outlet;
mod picture;
pub mod record;
mod region;
mod registry;
pub mod restarts;
pub mod restore;
mod retry;
mod scheduler;
mod service;
mod session;
mod size;
mod slots;
pub mod source;
pub mod store;
pub mod task;
pub mod tells;
mod vary;
pub mod worker;

use std::collections::BTreeMap;
use std::sync::Arc;

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::history::CallId;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::kinds;
use rehearsal_sim::protocol::{
    self, Boot, Input, NodeId, Probe, Protocol, RoleInfo, Standing, explorable,
};
use rehearsal_sim::time::Span;
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;

pub use bugs::Bug;
pub use config::{Config, Execution, Mode};
pub use job::Sink;
pub use service::{Found, Lookup, Results};

use crate::windowing::EventTime;
use contender::{Contender, Known};
use coordinator::Coordinator;
use judge::Judgement;
use message::{Message, Snapshot};
use outlet::{Arrival, Outlet};
use record::{Books, Buffer};
use rehearsal_protocols_common::disk;
use store::Store;
use worker::Worker;

/// A node.
#[allow(clippy::large_enum_variant)] // there are few nodes
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Dataflow {
    /// Runs tasks.
    Worker(Worker),
    /// Decides.
    Coordinator(Coordinator),
    /// Decides as well, or stands by.
    Contender(Contender),
    /// Keeps snapshots.
    Store(Store),
    /// Takes results.
    Outlet(Outlet),
    /// Looks results up: the questions without an answer.
    Client(BTreeMap<u64, (CallId, Lookup)>),
    /// Has a damaged disk, and takes no part.
    Damaged,
}
const _: () = explorable::<Dataflow>();

/// What a node is started as.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Runs tasks (Flink's task manager).
    Worker,
    /// Decides where they run, and begins checkpoints (Flink's job manager).
    Coordinator,
    /// Keeps snapshots.
    Store,
    /// The world outside: takes results.
    Outlet,
    /// Looks results up.
    Client,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Worker, RoleInfo::new("worker", "workers", 3)),
        (Role::Coordinator, RoleInfo::new("coordinator", "coordinators", 1)),
        (Role::Store, RoleInfo::new("store", "stores", 1)),
        (Role::Outlet, RoleInfo::new("outlet", "outlets", 1)),
        (Role::Client, RoleInfo::new("client", "clients", 1).called()),
    ];
}

/// Identifies one of a node's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[allow(missing_docs)]
pub enum Timer {
    Beat,
    Resend,
    Read(usize),
    Work(usize),
    Flush(usize),
    Ring(usize),
    Repeat,
    Checkpoint,
    Savepoint,
    Expire(u64),
    Restart,
    Again(u64),
}
kinds!(Timer {
    Beat,
    Resend,
    Read,
    Work,
    Flush,
    Ring,
    Repeat,
    Checkpoint,
    Savepoint,
    Expire,
    Restart,
    Again,
});

/// What observers may know.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Event {
    /// The tasks of a region are given to workers.
    Deployed {
        /// The attempt.
        attempt: u64,
        /// The region.
        region: usize,
        /// The checkpoint that they continue with.
        restore: Option<u64>,
    },
    /// A task continues with what was saved.
    Restored {
        /// The attempt.
        attempt: u64,
        /// The checkpoint.
        checkpoint: u64,
        /// The operator whose work it does, and how many others do.
        operator: usize,
        /// See `operator`.
        tasks: usize,
        /// What its state has in it: the numbers of all its tasks add up to that of the whole.
        pieces: u64,
        /// How far its stream is complete.
        watermark: EventTime,
    },
    /// A task takes its part of a checkpoint.
    Snapshot {
        /// Which checkpoint.
        checkpoint: u64,
        /// The operator whose work it does.
        operator: usize,
        /// What its state has in it.
        pieces: u64,
        /// How far its stream is complete.
        watermark: EventTime,
        /// What was heard, by channel.
        heard: Vec<(usize, Books)>,
        /// What was fed, by channel.
        fed: Vec<(usize, Books)>,
    },
    /// A checkpoint is complete.
    Complete {
        /// Which.
        checkpoint: u64,
        /// Whether every record has to count once.
        exactly: bool,
        /// How many tasks the job has.
        tasks: usize,
    },
    /// A task has heard how complete an input is.
    Passed {
        /// The task.
        task: usize,
        /// Its attempt.
        attempt: u64,
        /// What each input said last, and whether it is idle.
        heard: Vec<(EventTime, bool)>,
        /// How complete the task takes its stream for.
        passed: EventTime,
    },
    /// A task dropped records as late.
    Late {
        /// The task.
        task: usize,
        /// Until when the last of them would have had time.
        until: EventTime,
        /// How far the task's stream was complete.
        complete: EventTime,
    },
    /// Tasks have failed.
    Failed {
        /// Why.
        why: &'static str,
        /// Whether nothing outside was to blame.
        by_itself: bool,
    },
    /// The results of a sink were compared with the oracle's.
    Judged(Judgement),
    /// What a sink has given in the end, beside what the scenario asks for.
    Rows {
        /// The sink.
        sink: String,
        /// Its rows.
        found: Vec<String>,
        /// Those of the scenario.
        expected: Vec<String>,
    },
}
kinds!(Event { Deployed, Restored, Snapshot, Complete, Passed, Late, Failed, Judged, Rows });

/// What nodes keep on disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Kept {
    /// A coordinator: the job began; this makes its logs other than those of other seeds.
    /// A worker: a signal ended the process with this ID.
    Begun(u64),
    /// A coordinator: this checkpoint is complete.
    Complete {
        /// Which.
        checkpoint: u64,
        /// How many savepoints were behind the job.
        savepoints: usize,
        /// Whether it is one.
        is_savepoint: bool,
    },
    /// A store: a task's part of a checkpoint.
    Snapshot {
        /// Which checkpoint.
        checkpoint: u64,
        /// The task.
        task: usize,
        /// The checkpoint that it builds on; none is needed for the whole.
        base: Option<u64>,
        /// What it was, or what has changed.
        snapshot: Arc<Snapshot>,
    },
    /// A store: who leads, and what is known.
    Lease {
        /// The node.
        holder: NodeId,
        /// The number of the lease.
        epoch: u64,
        /// What the next one has to know.
        known: Known,
    },
    /// An outlet: a buffer came.
    Taken(Arrival, Buffer),
    /// An outlet: everything that came before.
    Results(Arc<Outlet>),
}

type Fx<'a> = Effects<'a, Dataflow>;

/// How long a client waits before it asks again.
const PATIENCE: Span = Span::millis(500);

impl Protocol for Dataflow {
    const NAME: &'static str = "dataflow";
    const SUMMARY: &'static str =
        "stateful stream processing with checkpoints, modelled on Apache Flink";
    const INVARIANTS: &'static [Invariant<Event>] = &[
        invariants::consistent_cut::INVARIANT,
        invariants::restored_as_saved::INVARIANT,
        invariants::watermark_is_the_least::INVARIANT,
        invariants::only_late_records_are_dropped::INVARIANT,
        invariants::tasks_do_not_fail::INVARIANT,
        invariants::results_exactly_once::INVARIANT,
        invariants::rows_as_written::INVARIANT,
    ];
    const METRICS: &'static [&'static str] = &[
        "attempts",
        "failures",
        "consecutive_restarts_max",
        "restart_loop",
        "jobs_failed",
        "jobs_finished",
        "jobs_judged",
        "checkpoints",
        "checkpoints_expired",
        "checkpoints_declined",
        "checkpoint_triggers_failed",
        "checkpoint_ms_max",
        "task_exceptions",
        "poison_records_read",
        "slots_missing_max",
        "savepoints",
        "records_read",
        "late_records",
        "lag_ms_max",
        "in_flight_records_max",
        "state_entries_max",
        "results",
        "results_repeated",
        "results_missing",
        "transactions_timed_out",
        "overcounted",
        "undercounted",
        "latency_p50_ns",
        "latency_p99_ns",
    ];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[
        ("latency_p50_ns", "p50 end-to-end latency"),
        ("latency_p99_ns", "p99 end-to-end latency"),
        ("records_read", "records read"),
        ("results", "results"),
        ("checkpoints", "checkpoints"),
        ("checkpoint_ms_max", "longest checkpoint (ms)"),
        ("failures", "failures"),
        ("lag_ms_max", "maximum lag (ms)"),
        ("late_records", "late records"),
        ("results_repeated", "duplicate results"),
    ];
    const PROBES: &'static [Probe] = &[];
    const RANKS: &'static [&'static str] = &[
        "gathering",
        "deploying",
        "running",
        "backing-off",
        "finished",
        "failed",
        "idle",
        "restoring",
        "catching-up",
        "working",
        disk::DAMAGED,
    ];
    type Bug = Bug;
    type Config = Config;
    type Role = Role;
    type Service = Results;
    type Message = Message;
    type Timer = Timer;
    type Record = Kept;
    type Event = Event;

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(
            Uses::default()
                .on(Feature::Disk, &[Role::Coordinator, Role::Store, Role::Outlet])
                .with(Feature::Keys)
                .leader(&[
                    "gathering",
                    "deploying",
                    "running",
                    "backing-off",
                    "finished",
                    "failed",
                ]),
        )
    }

    fn boot(boot: Boot<'_, Dataflow>, fx: &mut Fx<'_>) -> Dataflow {
        let Some(records) = disk::restore(boot.disk, fx) else { return Dataflow::Damaged };
        match boot.role {
            Role::Worker => Dataflow::Worker(Worker::boot(&records, fx)),
            Role::Coordinator if needs_lease(fx) => Dataflow::Contender(Contender::boot(fx)),
            Role::Coordinator => Dataflow::Coordinator(Coordinator::boot(&records, fx)),
            Role::Store => Dataflow::Store(Store::boot(&records)),
            Role::Outlet => Dataflow::Outlet(Outlet::boot(&records, fx.config())),
            Role::Client => Dataflow::Client(BTreeMap::new()),
        }
    }

    fn step(&mut self, input: Input<Dataflow>, fx: &mut Fx<'_>) {
        match (self, input) {
            (Dataflow::Damaged, _) => {}
            (Dataflow::Store(store), Input::WriteFailed { .. }) => store.on_write_failed(fx),
            (Dataflow::Store(store), Input::Timer(timer)) => store.on_timer(timer, fx),
            (_, Input::WriteFailed { .. }) => fx.exit("the disk refused a write"),
            (Dataflow::Worker(worker), Input::Message { from, body }) => {
                worker.on_message(from, body, fx);
            }
            (Dataflow::Worker(worker), Input::Timer(timer)) => worker.on_timer(timer, fx),
            (Dataflow::Worker(worker), Input::Refused { kind, quote, .. }) => {
                worker.on_refused(kind, quote, fx);
            }
            (Dataflow::Coordinator(coordinator), Input::Message { from, body }) => {
                coordinator.on_message(from, &body, fx);
            }
            (Dataflow::Coordinator(coordinator), Input::Timer(timer)) => {
                coordinator.on_timer(timer, fx);
            }
            (Dataflow::Coordinator(coordinator), Input::Refused { to, kind, quote }) => {
                coordinator.on_refused(to, kind, quote, fx);
            }
            (Dataflow::Contender(contender), Input::Message { from, body }) => {
                contender.on_message(from, &body, fx);
            }
            (Dataflow::Contender(contender), Input::Timer(timer)) => {
                contender.on_timer(timer, fx);
            }
            (Dataflow::Contender(contender), Input::Refused { to, kind, quote }) => {
                contender.on_refused(to, kind, quote, fx);
            }
            (Dataflow::Store(store), Input::Message { from, body }) => {
                store.on_message(from, body, fx);
            }
            (Dataflow::Outlet(outlet), Input::Message { from, body }) => {
                outlet.on_message(from, body, fx);
            }
            (Dataflow::Client(open), Input::Call { id, operation }) => {
                open.insert(operation.serial, (id, operation));
                ask(operation, fx);
            }
            (Dataflow::Client(open), Input::Timer(Timer::Again(call))) => {
                if let Some((_, lookup)) = open.get(&call) {
                    ask(*lookup, fx);
                }
            }
            (
                Dataflow::Client(open),
                Input::Message { body: Message::Answer { call, value }, .. },
            ) => {
                if let Some((id, _)) = open.remove(&call) {
                    fx.disarm(Timer::Again(call));
                    fx.reply(id, Found(value));
                }
            }
            // Nobody else is called, sets timers, or cares who is down.
            _ => {}
        }
    }

    fn stop(&mut self, fx: &mut Fx<'_>) {
        match self {
            Dataflow::Worker(_) => worker::tell(&Message::Cancel(Message::EVERYTHING), fx),
            Dataflow::Coordinator(coordinator) => coordinator.stop(fx),
            Dataflow::Contender(contender) => contender.stop(fx),
            _ => {}
        }
        fx.exit("SIGTERM");
    }

    fn is_healthy(&self) -> bool {
        match self {
            Dataflow::Worker(worker) => worker.is_healthy(),
            Dataflow::Coordinator(coordinator) => coordinator.is_healthy(),
            Dataflow::Contender(contender) => contender.leads.iter().all(Coordinator::is_healthy),
            Dataflow::Damaged => false,
            _ => true,
        }
    }

    fn page_cache(&self) -> Vec<Kept> {
        match self {
            Dataflow::Worker(worker) => vec![worker.session.exit_record()],
            _ => Vec::new(),
        }
    }

    fn standing(&self) -> Standing {
        match self {
            Dataflow::Coordinator(coordinator) => coordinator.standing(),
            Dataflow::Contender(contender) => contender.standing(),
            Dataflow::Worker(worker) => worker.standing(),
            Dataflow::Damaged => disk::STANDING_ASIDE,
            _ => Standing::NONE,
        }
    }

    fn assess(config: &Config, run: &mut Assessment) {
        assessment::assess(config, run);
    }

    fn view(&self, view: &mut View) {
        match self {
            Dataflow::Worker(worker) => worker.view(view),
            Dataflow::Coordinator(coordinator) => coordinator.view(view),
            Dataflow::Contender(contender) => {
                contender.leads.iter().for_each(|leads| leads.view(view));
            }
            Dataflow::Store(store) => store.view(view),
            Dataflow::Outlet(outlet) => outlet.view(view),
            Dataflow::Client(open) => view.field("open", open.len()),
            Dataflow::Damaged => {}
        }
    }
}

/// Whether a coordinator leads only with a lease. A highly available coordinator without a store
/// recovers from its own disk instead.
fn needs_lease(fx: &Fx<'_>) -> bool {
    let has_store = fx.all(Role::Store).next().is_some();
    let is_first = fx.all(Role::Coordinator).next() == Some(fx.me());
    !is_first || has_store && options::Options::is_highly_available(fx)
}

fn ask(lookup: Lookup, fx: &mut Fx<'_>) {
    let outlet: Option<NodeId> = fx.all(Role::Outlet).next();
    if let Some(outlet) = outlet {
        fx.send(outlet, Message::Ask { call: lookup.serial, lookup });
        fx.arm(Timer::Again(lookup.serial), PATIENCE);
    }
}
