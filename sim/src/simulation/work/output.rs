//! Finds the stalls and the final backlog of a run's output.

use rehearsal_core::sorted::SortedMap;

use super::output_log::{Batch, OutputLog};
use super::{Period, length};
use crate::assessment::{Assessment, JobStatus, Output};
use crate::simulation::engine::Engine;
use crate::simulation::operation_log::ALL_TIME;
use crate::time::{SimTime, Span};

/// Records that have waited less than this at the end of a run are never a backlog.
const IN_TRANSIT: Span = Span::secs(1);

/// What a run's output shows, given what the protocol says was due.
#[derive(Debug)]
pub(crate) struct MeasuredOutput {
    /// Whether the output is the run's work, in place of client operations.
    pub(crate) is_main: bool,
    /// From the creation of the first record to the end of the run, or to the last output if none
    /// was due after it.
    pub(crate) period: Period,
    /// The periods in which records waited for a partition, and it output none.
    pub(super) stalls: Vec<Period>,
    /// The age of each record that is known to be missing, with a count of 1.
    pub(super) undelivered: Vec<(u64, u64)>,
    /// The highest latency that counts as normal: twice the median before the first fault.
    pub(super) normal: Span,
    /// The time between commits, if output becomes visible only then. Otherwise zero.
    pub(super) commit_interval: Span,
    /// How far the output was behind at the end, if that is more than usual.
    pub(super) backlog: Option<Span>,
    /// The number of records, without duplicates.
    pub(super) distinct: u64,
    pub(super) has_loss: bool,
    pub(super) job: Option<JobStatus>,
}

/// The output of one partition so far.
#[derive(Default)]
struct Partition {
    last: SimTime,
    /// The lowest latency of its last output.
    latency: Span,
    /// The longest time for which nothing waited, such as the length of a window.
    idle: Span,
}

/// Follows each partition, and returns the stalls that ended with an output.
fn follow(log: &OutputLog) -> (SortedMap<u32, Partition>, Vec<Period>) {
    let (mut partitions, mut stalls) = (SortedMap::<u32, Partition>::new(), Vec::new());
    for batch in &log.batches {
        let partition = partitions.entry(batch.partition).or_default();
        if batch.at > partition.last {
            stalls.push((partition.last.max(batch.created()), batch.at));
            partition.idle = partition.idle.max(length((partition.last, batch.created())));
            (partition.last, partition.latency) = (batch.at, batch.least);
        }
        partition.latency = partition.latency.min(batch.least);
    }
    (partitions, stalls)
}

fn twice_the_median(batches: &[Batch]) -> Span {
    let mut latencies: Vec<u64> = batches.iter().map(|batch| batch.most.0).collect();
    latencies.sort_unstable();
    Span(latencies.get(latencies.len() / 2).map_or(0, |median| median.saturating_mul(2)))
}

/// Whether the highest latency grew throughout a period, which then has no normal latency.
fn is_falling_behind(log: &OutputLog, period: Period, commit_interval: Span) -> bool {
    let quarter = length(period).0 / 4;
    let at = |number: u64| period.0.after(Span(quarter * number));
    let highest = [0, 1, 2, 3].map(|number| log.highest_latency((at(number), at(number + 1))).0);
    highest.is_sorted_by(|earlier, later| earlier.saturating_add(quarter / 50) < *later)
        && highest[3] - highest[1] > commit_interval.max(IN_TRANSIT).0
}

impl<'a> dyn Engine<'a> + '_ {
    /// Measures the output, if the protocol has declared one.
    pub(crate) fn measure_output(&self, run: &mut Assessment) -> Option<MeasuredOutput> {
        let (env, end) = (self.env(), self.now());
        let Output {
            reader,
            stalls,
            undelivered,
            open_partitions,
            unread,
            distinct,
            has_loss,
            commit_interval,
        } = run.output.take()?;
        if reader.is_some_and(|role| env.compiled.infos.iter().all(|node| node.role != role)) {
            return None;
        }
        let log = &env.output_log;
        let (partitions, mut followed) = follow(log);
        let mut lag = unread;
        for partition in open_partitions.iter().filter_map(|id| partitions.get(id)) {
            let due = partition.last.after(partition.idle);
            followed.extend((due.after(partition.idle) < end).then_some((due, end)));
            lag = lag.max(partition.latency);
        }
        if partitions.is_empty() && !open_partitions.is_empty() {
            followed.push((SimTime::ZERO, end));
        }
        // A window's results are younger than their input, which starts with the run.
        let first = stalls.iter().flatten().map(|stall| stall.0).min().unwrap_or(SimTime::ZERO);
        let stalls = stalls.unwrap_or(followed);
        let open = stalls.iter().filter(|stall| stall.1 == end).map(|stall| length(*stall)).max();
        let first_fault = env.bands.first().map_or(end, |band| SimTime(band.from_ns));
        let normal = match log.within((SimTime::ZERO, first_fault)) {
            [] => twice_the_median(log.within(ALL_TIME)),
            before => twice_the_median(before),
        };
        let usual = normal.max(commit_interval).0.saturating_add(IN_TRANSIT.0);
        let backlog = Some(lag.max(open.unwrap_or_default())).filter(|age| age.0 > usual);
        if reader.is_none() && run.job.is_none() {
            if backlog.is_some() {
                run.warn("the output was behind its input at the end");
            } else if is_falling_behind(log, (first, end), commit_interval) {
                run.warn("overloaded; the output fell further and further behind its input");
            }
        }
        let is_drained = open.is_none() && open_partitions.is_empty() && undelivered.is_empty();
        let last = log
            .batches
            .last()
            .filter(|_| run.job.map_or(is_drained, |job| job == JobStatus::Finished));
        Some(MeasuredOutput {
            is_main: reader.is_none() || env.operation_log.counts().called == 0,
            period: (first, last.map_or(end, |last| last.at.after(Span(1)))),
            stalls,
            undelivered: undelivered.iter().map(|age| (age.0, 1)).collect(),
            normal,
            commit_interval,
            backlog,
            has_loss,
            job: run.job,
            distinct,
        })
    }
}
