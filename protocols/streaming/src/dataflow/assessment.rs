//! Summarises a run for its report: the job's final status, warnings, and the delivery guarantee
//! against which its output was checked.

use rehearsal_sim::assessment::{Assessment, JobStatus};
use rehearsal_sim::record::WarningKind;
use rehearsal_sim::time::Span;

use super::graph::{Action, Graph, Log, Vertex};
use super::job::Sink;
use super::restarts::warn_of_restart_loop;
use super::stream_properties::Determinism;
use super::{Config, Mode};

/// The names of the invariant and the metrics that come from comparing the job's output with a
/// sequential run.
const COMPARED: [&str; 5] =
    ["results_exactly_once", "overcounted", "undercounted", "results_missing", "results_repeated"];

pub(super) fn assess(config: &Config, run: &mut Assessment) {
    run.accepts_any_reply();
    let graph = config.graph(0);
    let status = job_status(run);
    let is_unbounded = status == JobStatus::Unfinished && graph.operators.iter().any(is_endless);
    if !is_unbounded {
        report_job(config, status, run);
    }
    run.output().distinct =
        (run.metric("results") - run.metric("results_replayed")).max(0).unsigned_abs();
    let holds_back = config.has_batches()
        || (0..graph.tasks.len()).any(|task| graph.sink(task) == Some(Sink::Transactional));
    run.output().commit_interval =
        config.checkpoint_interval().filter(|_| holds_back).unwrap_or_default();
    if status != JobStatus::Finished {
        let savepoints = usize::try_from(run.metric("savepoints")).unwrap_or(0);
        run.output().open_partitions = open_partitions(config.graph(savepoints), run.elapsed());
        // Source tasks measure lag only while they run, so add an estimate for the end of the run.
        let unread = unread_age(graph, run.metric("records_read").unsigned_abs(), run.elapsed());
        run.output().unread = unread;
        let lag_ms = unread.0 / 1_000_000;
        run.set_metric("lag_ms_max", lag_ms.max(run.metric("lag_ms_max").unsigned_abs()));
    }
    if run.metric("records_read") == 0 {
        run.warn("no record was read");
        run.unchecked(&["late_records", "tasks_do_not_fail"], "no record was read");
    }
    if run.metric("latency_p99_ns") == 0 {
        run.unchecked(&["latency_p50_ns", "latency_p99_ns"], "no latency was measured");
    }
    warn_of_restart_loop(run);
    report_unfinished(run);
    if status != JobStatus::Finished {
        warn_of_obstacles(run);
    }
    let thrown = run.metric("task_exceptions") - run.metric("poison_records_read");
    if thrown < run.metric("task_exceptions_planned_max") {
        run.warn("a `fail_at` time had no effect, because its task was not running");
    }
    run.scheduled("savepoints", config.savepoints.iter().copied());
    run.warn_metric("late_records", late_warning(graph));
    run.warn_metric("results_missing", "results missing");
    let mut sinks =
        graph.operators.iter().filter(|vertex| matches!(vertex.action, Action::Sink(_)));
    if is_unbounded {
        run.warn_metric(
            "transactions_timed_out",
            "transactions that timed out, losing their results",
        );
        run.output().has_loss = run.metric("transactions_timed_out") > 0;
        run.unchecked(
            &COMPARED,
            "results are checked when the job ends, and a source is unbounded; set its `records`",
        );
    } else if status != JobStatus::Finished {
        run.unchecked(&COMPARED, status.describe());
        run.unchecked(&["rows_as_written"], status.describe());
    } else if run.metric("records_read") == 0 {
        run.unchecked(&COMPARED, "no record was read");
    } else if sinks.all(|sink| sink.tells.certain == Determinism::Nothing || sink.rows.is_some()) {
        run.unchecked(&COMPARED, "every sink lists its rows or depends on the order of records");
    } else if let Some(guarantee) = weaker_guarantee(config, run) {
        run.checked_as(COMPARED[0], guarantee);
        run.warn(&format!("checked for {guarantee}"));
        run.warn_metric("overcounted", "overcounted");
        run.warn_metric("results_repeated", "duplicate results");
    }
}

fn job_status(run: &Assessment) -> JobStatus {
    if run.metric("jobs_judged") > 0 {
        JobStatus::Finished
    } else if run.metric("jobs_failed") > 0 {
        JobStatus::Failed
    } else {
        JobStatus::Unfinished
    }
}

fn is_endless(vertex: &Vertex) -> bool {
    matches!(&vertex.action, Action::Source(log) if log.source.count().is_none())
}

/// Identifies the output of a sink task, also across a rescaling.
pub(super) fn output_partition(graph: &Graph, task: usize) -> u32 {
    let task = &graph.tasks[task];
    u32::try_from(task.part * graph.operators.len() + task.operator).unwrap_or(u32::MAX)
}

/// The sink tasks of an unfinished job from which more output is due. That excludes sinks of late
/// records, and sinks whose sources have ended or paused while others go on.
fn open_partitions(graph: &Graph, now: Span) -> Vec<u32> {
    let is_growing = |log: &Log| {
        log.source.count().is_none_or(|all| all.saturating_mul(log.source.every.0) > now.0)
    };
    let is_paused = |log: &Log| {
        let pause = log.source.pause.filter(|_| log.partitions == 1);
        pause.is_some_and(|pause| pause.from <= now && now - pause.from < pause.lasts)
    };
    let any_grows = (0..graph.operators.len()).any(|at| is_fed_by(graph, at, &is_growing));
    let is_active = |log: &Log| (is_growing(log) || !any_grows) && !is_paused(log);
    let sinks = (0..graph.tasks.len()).filter(|task| graph.sink(*task).is_some());
    let open = sinks.filter(|task| is_fed_by(graph, graph.tasks[*task].operator, &is_active));
    open.map(|task| output_partition(graph, task)).collect()
}

/// Whether records of a matching source reach an operator other than as late records.
fn is_fed_by(graph: &Graph, operator: usize, matches: &dyn Fn(&Log) -> bool) -> bool {
    let (mut upstream, mut next) = (vec![operator], 0);
    while let Some(vertex) = upstream.get(next).map(|at| &graph.operators[*at]) {
        if matches!(&vertex.action, Action::Source(log) if matches(log)) {
            return true;
        }
        for (from, is_late) in &vertex.from {
            if !is_late && !upstream.contains(from) {
                upstream.push(*from);
            }
        }
        next += 1;
    }
    false
}

/// Returns a lower bound on the age of the oldest unread record: the time since the logs first held
/// more than `read` records.
fn unread_age(graph: &Graph, read: u64, now: Span) -> Span {
    let written_by = |time| {
        let mut total = 0u64;
        for vertex in &graph.operators {
            let Action::Source(log) = &vertex.action else { continue };
            for partition in 0..log.partitions {
                let limit = log.partition_len(partition).min(read + 1);
                total += first_below(limit, &|number| log.append_time(partition, number).0 > time);
            }
        }
        total
    };
    Span(now.0 - first_below(now.0, &|time| written_by(time) > read))
}

/// Marks the longest restore and checkpoint as lower bounds if they did not finish. Most runs end
/// during some checkpoint, so that one counts only if it is clearly the longest.
fn report_unfinished(run: &mut Assessment) {
    let usual_checkpoint = run.metric("ended_checkpoint_ms_max").saturating_mul(2).max(1000);
    for (metric, usual, reason) in [
        (
            "restore_ms_max",
            run.metric("ended_restore_ms_max"),
            "the longest restore did not finish",
        ),
        ("checkpoint_ms_max", usual_checkpoint, "the longest checkpoint did not finish"),
    ] {
        if run.metric(metric) > usual {
            run.lower_bound(&[metric], reason);
            run.warn_as(WarningKind::Fault, reason);
        }
    }
    if run.metric("checkpoints_expired") > 0 {
        run.lower_bound(&["checkpoint_ms_max"], "a checkpoint expired before it finished");
    }
}

/// Names what may have kept a job from finishing.
fn warn_of_obstacles(run: &mut Assessment) {
    run.warn_metric("slots_missing_max", "task slots were missing");
    if run.metric("checkpoints") == 0 {
        run.warn_fault_metric(
            "messages_overflowed",
            "messages that did not fit in a link's `queue`",
        );
    }
}

/// Reports the job's status, and how to let a job restart that by default does not.
fn report_job(config: &Config, status: JobStatus, run: &mut Assessment) {
    run.job(status);
    let never_restarts = config.restart.is_none() && config.checkpoint_interval().is_none();
    if status == JobStatus::Failed && never_restarts {
        run.warn("it restarts only with `dataflow.checkpointing.interval` or `dataflow.restart`");
    }
}

/// Binary search: returns the first number below `limit` that satisfies a monotonic predicate, or
/// `limit` if there is none.
fn first_below(limit: u64, predicate: &dyn Fn(u64) -> bool) -> u64 {
    let (mut low, mut high) = (0, limit);
    while low < high {
        let middle = low.midpoint(high);
        (low, high) = if predicate(middle) { (low, middle) } else { (middle + 1, high) };
    }
    low
}

fn weaker_guarantee(config: &Config, run: &Assessment) -> Option<&'static str> {
    let any = |names: [&str; 2]| names.iter().any(|name| run.metric(name) > 0);
    let has_loss = run.metric("late_records") > 0 && any(["undercounted", "results_missing"]);
    let has_duplicates = any(["overcounted", "results_repeated"]);
    match (config.checkpointing.mode == Mode::ExactlyOnce, has_duplicates, has_loss) {
        (true, false, false) => None,
        (true, false, true) => Some("exactly-once results for on-time records"),
        (true, true, false) => Some("at-least-once output, exactly-once state"),
        (false, _, false) => Some("at-least-once results"),
        (_, _, true) => Some("at-least-once results for on-time records"),
    }
}

/// Returns the warning text for late records. A window drops them unless an operator reads its side
/// output.
fn late_warning(graph: &Graph) -> &'static str {
    let is_read = |index| graph.operators.iter().any(|vertex| vertex.from.contains(&(index, true)));
    let mut windows = (0..graph.operators.len())
        .filter(|index| matches!(graph.operators[*index].action, Action::Window(_)));
    match (windows.clone().any(is_read), windows.all(is_read)) {
        (false, _) => "records dropped as late",
        (true, false) => "records dropped as late or sent to a side output",
        (true, true) => "late records sent to a side output",
    }
}
