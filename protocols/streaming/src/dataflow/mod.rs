//! Dataflow: stateful stream processing with checkpoint recovery, modelled on Apache Flink.
//!
//! A job is a graph of *operators*. Each operator runs as one or more parallel *tasks* on workers,
//! and tasks are connected by FIFO *channels*. *Sources* read replayable logs, and *sinks* write to
//! an external system.
//!
//! **Problem.** Tasks hold state, such as sums, windows and source offsets. A failed worker loses
//! that state, but its earlier output remains. Recovery must neither lose a record nor count it
//! twice, and the stream cannot stop while state is saved.
//!
//! **Idea.** Sources periodically inject a checkpoint *barrier* into the stream. Each task
//! snapshots its state once the barrier has arrived on all of its inputs. Together, the snapshots
//! reflect exactly the records before the barriers. After a failure, tasks restore those snapshots
//! and sources replay from the saved offsets. Sinks keep their output in a transaction until its
//! checkpoint is complete, so replay creates no visible duplicates.
//!
//! ```text
//!   coordinator     source          operator        sink            external system
//!       |--Trigger--->| snapshot      |               |                 |
//!       |             |---barrier---->| align,        |                 |
//!       |             |               | snapshot      |                 |
//!       |             |               |---barrier---->| align, snapshot |
//!       |             |               |               |----barrier----->| pre-commit
//!       |<---Saved----|               |               |<------ack-------|
//!       |<---Saved--------------------|               |                 |
//!       |<---Saved------------------------------------|                 |
//!       | record the checkpoint as complete           |                 |
//!       |----Complete-------------------------------->|-----Commit----->| output is visible
//! ```
//!
//! Each task uploads its snapshot to a *store* before it sends `Saved`. The barriers are the
//! markers of [`chandy_lamport`](crate::chandy_lamport), but alignment in an acyclic graph makes it
//! unnecessary to record channel contents.
//!
//! # From Flink's rules to the code
//!
//! | Step | Rule | File | Functions | Planted bug |
//! |---|---|---|---|---|
//! | Trigger | The coordinator asks all sources to start checkpoint n | `checkpoints.rs` | `trigger_checkpoint` | |
//! | Barrier injection | A source saves its offsets and emits barrier n | `snapshots.rs` | `inject_barrier` | [`Bug::OffsetBeforeState`], planted in `barriers.rs` |
//! | Alignment | A task blocks each input at barrier n until it has arrived on all of them | `barriers.rs` | `align_barrier` | [`Bug::NoAlignment`] |
//! | Snapshot | The task forwards the barrier, copies its state and resumes | `barriers.rs` | `take_snapshot` | [`Bug::TimersNotSaved`], [`Bug::WatermarkNotSaved`] |
//! | Pre-commit | The barrier closes a sink's transaction, whose output stays invisible | `external_sink.rs` | `pre_commit` | |
//! | Upload | The snapshot is stored asynchronously; a sink first flushes its output | `snapshots.rs` | `upload_ready_snapshots`, `start_upload` | [`Bug::SavedBeforeFlushed`] |
//! | Acknowledgement | The worker reports each snapshot once it is durable | `snapshots.rs` | `on_snapshot_stored` | |
//! | Completion | Once all tasks have acknowledged, the coordinator records the checkpoint and notifies the workers | `checkpoints.rs` | `on_acknowledged`, `complete_checkpoint`, `announce_completion` | [`Bug::CompleteWithoutOne`] |
//! | Commit | Sinks commit their pre-committed transactions | `snapshots.rs`, `external_sink.rs` | `on_checkpoint_complete`, `commit` | [`Bug::CommitsAtSnapshot`], [`Bug::TransactionTimesOut`] |
//! | Failover | The coordinator cancels the failed task and all tasks connected to it, and deploys a new *attempt* | `scheduler.rs` | `fail_region`, `deploy` | |
//! | Restore | Tasks load the latest complete checkpoint, and sources replay from its offsets | `restore.rs` | `on_deploy`, `on_snapshot_fetched` | [`Bug::LateAfterRestore`], planted in `worker.rs` |
//! | Sink recovery | Transactions up to the restored checkpoint are committed, and later ones aborted | `external_sink.rs` | `recover` | |
//!
//! # Reading order
//!
//! 1. `record.rs` defines records and barriers, and `Task::process` in `task.rs` handles them.
//! 2. `checkpoints.rs`, `snapshots.rs` and `barriers.rs` take a checkpoint. In each, the first
//!    `impl` block of `Coordinator`, `Worker` or `Task` has the basic algorithm.
//! 3. `Pipe` in `external_sink.rs` implements the two-phase commit.
//! 4. `scheduler.rs` and `restore.rs` recover from a failure.
//! 5. `invariants/consistent_cut.rs` and `invariants/results_exactly_once.rs` state the guarantees.
//!
//! In the code, `mutant!(fx, Bug::X, correct, wrong)` marks a planted bug. It evaluates `correct`
//! unless a scenario enables that [`Bug`], so read only that argument. `fx` is the node's interface
//! to the simulator. Its `*_synced` methods take effect once the node's earlier disk writes are
//! durable. Calls such as `count`, `gauge`, `stage` and `note` only feed metrics, plots and
//! invariant checkers.
//!
//! The rest can be skipped on a first reading:
//!
//! | Topic | Where |
//! |---|---|
//! | Settings and the execution graph | [`config`], [`job`], `graph.rs` |
//! | Operators, windows and watermarks | `operator.rs`, `source.rs`, [`windowing`](crate::windowing) |
//! | Flow control and backpressure | `channel.rs`, `buffers.rs` |
//! | Unaligned and at-least-once checkpoints | `barriers.rs` |
//! | Incremental snapshots | `snapshots.rs`, `store.rs` |
//! | State that is declared by its size | `large_state/` |
//! | Savepoints and rescaling | `checkpoints.rs`, `restore.rs` |
//! | Heartbeats, slots and restart strategies | `registry.rs`, `session.rs`, `slots.rs`, `restarts.rs` |
//! | Coordinator high availability | `leader_election.rs` |
//! | Spark-style batches | code that tests [`Config::has_batches`] |
//! | The expected output | `oracle.rs`, `result_check.rs` |
//!
//! Based on Carbone et al., *Lightweight Asynchronous Snapshots for Distributed Dataflows*, 2015,
//! and the Flink 2.3 documentation. Not modelled: data loss in external sinks.

mod assessment;
#[doc(hidden)]
pub mod barriers;
mod buffers;
mod bugs;
#[doc(hidden)]
pub mod channel;
mod checkpoints;
pub mod config;
#[doc(hidden)]
pub mod coordinator;
#[doc(hidden)]
pub mod external_sink;
#[doc(hidden)]
pub mod graph;
mod ignored_settings;
mod invariants;
pub mod job;
#[doc(hidden)]
pub mod keyed;
mod large_state;
#[doc(hidden)]
pub mod leader_election;
#[doc(hidden)]
pub mod message;
#[doc(hidden)]
pub mod operator;
mod options;
#[doc(hidden)]
pub mod oracle;
mod overdue;
mod random_job;
#[doc(hidden)]
pub mod record;
mod region;
mod registry;
#[doc(hidden)]
pub mod restarts;
#[doc(hidden)]
pub mod restore;
#[doc(hidden)]
pub mod result_check;
mod retry;
mod scheduler;
mod service;
mod session;
mod size_limits;
mod slots;
mod snapshots;
#[doc(hidden)]
pub mod source;
#[doc(hidden)]
pub mod store;
#[doc(hidden)]
pub mod stream_properties;
#[doc(hidden)]
pub mod task;
mod text;
mod view;
mod vocabulary;
#[doc(hidden)]
pub mod worker;

use std::collections::BTreeMap;
use std::sync::Arc;

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::history::CallId;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::kinds;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, Input, NodeId, NodeStatus, Probe, Protocol, RoleInfo, explorable,
};
use rehearsal_sim::time::Span;
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::vocabulary::Vocabulary;

pub use bugs::Bug;
pub use config::{Config, Execution, Mode};
pub use job::Sink;
pub use service::{Lookup, LookupResult, Results};

use crate::windowing::EventTime;
use coordinator::Coordinator;
use external_sink::{Arrival, ExternalSink};
use leader_election::{Contender, RecoveryMetadata};
use message::{Message, Snapshot};
use record::{Buffer, ChannelCounters};
use rehearsal_protocols_common::disk;
use result_check::ResultComparison;
use store::Store;
use worker::Worker;

/// A node of the `dataflow` protocol.
#[allow(clippy::large_enum_variant)] // A cluster has few nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Dataflow {
    /// A worker, which runs tasks.
    Worker(Worker),
    /// A coordinator that leads without a lease.
    Coordinator(Coordinator),
    /// A coordinator that leads only while it holds the lease, and is otherwise a standby.
    Contender(Contender),
    /// A store, which keeps snapshots and the leader lease.
    Store(Store),
    /// An external system that receives the output of sink tasks.
    Outlet(ExternalSink),
    /// A client that queries results. It holds its unanswered lookups, by serial number.
    Client(BTreeMap<u64, (CallId, Lookup)>),
    /// A node that found its disk damaged at startup. It ignores all input.
    Damaged,
}
const _: () = explorable::<Dataflow>();

/// The role of a node in the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Runs tasks (Flink's task manager).
    Worker,
    /// Schedules tasks and coordinates checkpoints (Flink's job manager).
    Coordinator,
    /// Keeps snapshots durably (Flink's checkpoint storage), and holds the leader lease.
    Store,
    /// An external system, such as a database, that receives the output of sink tasks.
    Outlet,
    /// Queries the results in the external system.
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
pub enum Timer {
    /// Coordinator: request heartbeats. Worker: the coordinator has timed out. Store: the lease
    /// expires.
    Beat,
    /// Worker: retransmit unacknowledged messages. Coordinator: request or renew the lease.
    Resend,
    /// The source task with this index is due to read its log again.
    Read(usize),
    /// The task with this index has finished processing a buffer or copying its state. Store: a
    /// part of a transfer has been served.
    Work(usize),
    /// The task with this index is due to send its partly filled buffers.
    Flush(usize),
    /// A processing-time timer of the window task with this index is due.
    Ring(usize),
    /// The coordinator retransmits unacknowledged requests and deploys waiting regions.
    Repeat,
    /// The next periodic checkpoint is due.
    Checkpoint,
    /// The next savepoint is due.
    Savepoint,
    /// Coordinator: the checkpoint with this number times out. Worker: the task with this index
    /// throws an exception planned with `fail_at`.
    Expire(u64),
    /// A region's restart delay, slot request or deployment reaches its deadline.
    Restart,
    /// The meaning of this timer and its number depends on the role:
    ///
    /// - Client: repeat the lookup with this serial number.
    /// - Worker: the snapshot of the task with this index is ready to upload.
    /// - Store: the write with this number is durable.
    /// - Coordinator: a worker's heartbeat may have timed out.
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

/// An event that a node reports to the invariant checkers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Event {
    /// The coordinator has deployed the tasks of a failover region.
    Deployed {
        /// The number of the new attempt.
        attempt: u64,
        /// The index of the failover region.
        region: usize,
        /// The checkpoint that the tasks restore, if any.
        restore: Option<u64>,
    },
    /// A task has restored its state from a checkpoint.
    Restored {
        /// The attempt that the task belongs to.
        attempt: u64,
        /// The checkpoint that was restored.
        checkpoint: u64,
        /// The index of the task's operator.
        operator: usize,
        /// The operator's parallelism.
        tasks: usize,
        /// A fingerprint of the task's restored state. Summing these over an operator's tasks gives
        /// the fingerprint of the operator's whole state.
        pieces: u64,
        /// The restored watermark.
        watermark: EventTime,
    },
    /// A task's snapshot for a checkpoint has become durable.
    Snapshot {
        /// The checkpoint number.
        checkpoint: u64,
        /// The index of the task's operator.
        operator: usize,
        /// A fingerprint of the task's state when the snapshot was taken.
        pieces: u64,
        /// The operator's watermark when the snapshot was taken.
        watermark: EventTime,
        /// For each input channel, the records that were processed or saved as in-flight data.
        heard: Vec<(usize, ChannelCounters)>,
        /// For each output channel, the records written ahead of the barrier.
        fed: Vec<(usize, ChannelCounters)>,
    },
    /// The coordinator has completed a checkpoint.
    Complete {
        /// The checkpoint number.
        checkpoint: u64,
        /// Whether the job uses exactly-once mode.
        exactly: bool,
        /// The number of tasks in the job.
        tasks: usize,
    },
    /// A task has processed a watermark, an idleness signal or the end of an input.
    Passed {
        /// The task's index.
        task: usize,
        /// The attempt that the task belongs to.
        attempt: u64,
        /// The latest watermark of each input, and whether that input is idle.
        heard: Vec<(EventTime, bool)>,
        /// The task's resulting watermark.
        passed: EventTime,
    },
    /// A window task has rejected records as late.
    Late {
        /// The task's index.
        task: usize,
        /// The lowest watermark at which all of these records count as late.
        until: EventTime,
        /// The task's watermark when it rejected them.
        complete: EventTime,
    },
    /// The coordinator has handled a failure of one or more tasks.
    Failed {
        /// A description of the cause.
        why: &'static str,
        /// Whether a task failed without an injected fault or planned exception to explain it.
        by_itself: bool,
    },
    /// A sink's output was compared with that of a sequential run without failures.
    Judged(ResultComparison),
    /// A sink's final output, together with the rows that the scenario expects.
    Rows {
        /// The name of the sink operator.
        sink: String,
        /// The rows that the sink produced.
        found: Vec<String>,
        /// The rows that the scenario expects.
        expected: Vec<String>,
    },
}
kinds!(Event { Deployed, Restored, Snapshot, Complete, Passed, Late, Failed, Judged, Rows });

/// A record on a node's disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum DiskRecord {
    /// On a coordinator: the job has started, and the number is the seed of its source logs. On a
    /// worker: `kill` or `stop` ended a process, and the number is its process ID.
    Begun(u64),
    /// On a coordinator or store: a checkpoint is complete, or the job has ended.
    Complete {
        /// The checkpoint number, or a reserved value for a job that has finished or failed.
        checkpoint: u64,
        /// The number of savepoints that preceded the checkpoint.
        savepoints: usize,
        /// Whether the checkpoint is itself a savepoint.
        is_savepoint: bool,
    },
    /// On a store: a task's snapshot for a checkpoint.
    Snapshot {
        /// The checkpoint number.
        checkpoint: u64,
        /// The task's index.
        task: usize,
        /// For an incremental snapshot, the checkpoint that it builds on.
        base: Option<u64>,
        /// The full snapshot, or the changes since `base`.
        snapshot: Arc<Snapshot>,
    },
    /// On a store: the leader lease and the job's recovery metadata.
    Lease {
        /// The coordinator that holds the lease.
        holder: NodeId,
        /// The lease's epoch, which increases with every grant.
        epoch: u64,
        /// The metadata that the next leader needs to recover the job.
        known: RecoveryMetadata,
    },
    /// On an external sink: a log entry for one received buffer.
    Taken(Arrival, Buffer),
    /// On an external sink: its full state, which replaces all earlier log entries.
    Results(Arc<ExternalSink>),
}

type Fx<'a> = Effects<'a, Dataflow>;

/// The time after which a client repeats an unanswered lookup.
const LOOKUP_RETRY: Span = Span::millis(500);

impl Protocol for Dataflow {
    const NAME: &'static str = "dataflow";
    const INPUT_TABLES: &'static [&'static str] = &["operators", "*", "source"];
    const VOCABULARY: Vocabulary = vocabulary::VOCABULARY;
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
        "ended_checkpoint_ms_max",
        "checkpoint_bytes_max",
        "incremental_bytes_max",
        "incremental_ms_max",
        "restore_ms_max",
        "ended_restore_ms_max",
        "state_uploaded_bytes",
        "state_downloaded_bytes",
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
        "results_replayed",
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
        ("checkpoint_ms_max", "longest checkpoint"),
        ("checkpoint_bytes_max", "largest checkpoint"),
        ("incremental_ms_max", "longest incremental checkpoint"),
        ("incremental_bytes_max", "largest incremental checkpoint"),
        ("restore_ms_max", "longest restore"),
        ("failures", "failures"),
        ("lag_ms_max", "maximum source lag"),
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
    type Record = DiskRecord;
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
            Role::Outlet => Dataflow::Outlet(ExternalSink::boot(&records, fx.config())),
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
                send_lookup(operation, fx);
            }
            (Dataflow::Client(open), Input::Timer(Timer::Again(call))) => {
                if let Some((_, lookup)) = open.get(&call) {
                    send_lookup(*lookup, fx);
                }
            }
            (
                Dataflow::Client(open),
                Input::Message { body: Message::Answer { call, value }, .. },
            ) => {
                if let Some((id, _)) = open.remove(&call) {
                    fx.disarm(Timer::Again(call));
                    fx.reply(id, LookupResult(value));
                }
            }
            // The remaining combinations of role and input cannot occur or need no action.
            _ => {}
        }
    }

    fn stop(&mut self, fx: &mut Fx<'_>) {
        match self {
            Dataflow::Worker(_) => {
                worker::send_to_coordinators(&Message::Cancel(Message::EVERYTHING), fx);
            }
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
            Dataflow::Contender(contender) => contender.leader.iter().all(Coordinator::is_healthy),
            Dataflow::Damaged => false,
            _ => true,
        }
    }

    fn page_cache(&self) -> Vec<DiskRecord> {
        match self {
            Dataflow::Worker(worker) => vec![worker.session.exit_record()],
            _ => Vec::new(),
        }
    }

    fn standing(&self) -> NodeStatus {
        match self {
            Dataflow::Coordinator(coordinator) => coordinator.standing(),
            Dataflow::Contender(contender) => contender.standing(),
            Dataflow::Worker(worker) => worker.standing(),
            Dataflow::Damaged => disk::DAMAGED_STATUS,
            _ => NodeStatus::NONE,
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
                contender.leader.iter().for_each(|leader| leader.view(view));
            }
            Dataflow::Store(store) => store.view(view),
            Dataflow::Outlet(outlet) => outlet.view(view),
            Dataflow::Client(open) => view.field("open", open.len()),
            Dataflow::Damaged => {}
        }
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}

/// Whether this coordinator must hold the lease in order to lead. The first coordinator needs none
/// if high availability is off or there is no store. It then keeps the job's metadata on its own
/// disk.
fn needs_lease(fx: &Fx<'_>) -> bool {
    let has_store = fx.all(Role::Store).next().is_some();
    let is_first = fx.all(Role::Coordinator).next() == Some(fx.me());
    !is_first || has_store && options::Options::is_highly_available(fx)
}

fn send_lookup(lookup: Lookup, fx: &mut Fx<'_>) {
    let outlet: Option<NodeId> = fx.all(Role::Outlet).next();
    if let Some(outlet) = outlet {
        fx.send(outlet, Message::Ask { call: lookup.serial, lookup });
        fx.arm(Timer::Again(lookup.serial), LOOKUP_RETRY);
    }
}

// Names from earlier releases.
#[doc(hidden)]
pub use DiskRecord as Kept;
#[doc(hidden)]
pub use LookupResult as Found;
#[doc(hidden)]
pub use external_sink as outlet;
#[doc(hidden)]
pub use leader_election as contender;
#[doc(hidden)]
pub use result_check as judge;
#[doc(hidden)]
pub use stream_properties as tells;
