//! Measures the work that a system exists to do: its clients' operations, or its output.

mod limits;
mod output;
mod output_log;
mod recovery;
mod steady_state;

pub(super) use output::MeasuredOutput;
pub(super) use output_log::OutputLog;
pub(super) use steady_state::{BusyTimes, Resource};

use super::engine::Engine;
use super::expectations::Results;
use super::operation_log::{ALL_TIME, bucket};
use crate::assessment::Assessment;
use crate::plan::Load;
use crate::record::{Health, WorkWriter};
use crate::time::{SimTime, Span};

type Period = (SimTime, SimTime);

/// The mean number of samples that a bucket of a time series should hold.
const BUCKET_SAMPLES: u64 = 15;
/// Buckets are widened only while a period keeps this many.
const MIN_BUCKETS: u64 = 8;

/// The bucket width for `samples` values within `period`, in a run that ends at `end`.
pub(super) fn bucket_for(samples: u64, period: Period, end: SimTime) -> u64 {
    let length = length(period).0;
    let (mut width, needed) =
        (bucket(end), (length / samples.max(1)).saturating_mul(BUCKET_SAMPLES));
    loop {
        let wider = bucket(SimTime(width.saturating_mul(101)));
        if width >= needed || wider == width || length / wider < MIN_BUCKETS {
            return width;
        }
        width = wider;
    }
}

fn length((from, to): Period) -> Span {
    Span(to.0.saturating_sub(from.0))
}

/// The longest of `periods`, counting only the part of each that lies in `window`.
fn longest(periods: &[Period], window: Period) -> Span {
    let clipped = periods.iter().map(|(from, to)| length((window.0.max(*from), window.1.min(*to))));
    clipped.max().unwrap_or_default()
}

impl<'a> dyn Engine<'a> + '_ {
    /// The period in which the workload offered operations.
    pub(super) fn active_period(&self) -> Period {
        let (plan, log, now) = (self.plan(), &self.env().operation_log, self.now());
        let is_steady = plan.settings().requests.is_empty();
        let Some(workload) = plan.workload.as_ref().filter(|one| is_steady && one.start < now)
        else {
            return (SimTime::ZERO, now);
        };
        let mut stop = workload.stop.unwrap_or(now).min(now);
        if let Load::Recorded(arrivals) = &workload.load {
            stop = stop.min(arrivals.last().map_or(stop, |last| workload.start.after(*last)));
        }
        // A burst is mostly served after its last call, so it lasts until it has been served.
        if stop < now && 2 * self.completed((workload.start, stop)) < log.counts().ok {
            stop = log.last_successes().0.after(Span(1));
        }
        (workload.start, stop)
    }

    /// The successes in a period that begins with the workload.
    fn completed(&self, period: Period) -> u64 {
        let log = &self.env().operation_log;
        if period.1 >= self.now() { log.counts().ok } else { log.successes(period).count() as u64 }
    }

    /// The periods in which all nodes of a [needed role](Assessment::needs_role) were down or
    /// paused.
    fn role_outages(&self, run: &Assessment) -> Vec<Period> {
        let (env, mut outages) = (self.env(), Vec::new());
        for role in &run.needed_roles {
            let nodes = &env.compiled.infos;
            let mut is_up: Vec<bool> = nodes.iter().map(|node| node.role == *role).collect();
            let mut since = None;
            for change in env.status_changes.iter().filter(|c| nodes[c.node as usize].role == *role)
            {
                is_up[change.node as usize] = change.health == Health::Up;
                if change.health == Health::Up {
                    outages.extend(since.take().map(|from| (from, SimTime(change.at_ns))));
                } else if !is_up.contains(&true) {
                    since.get_or_insert(SimTime(change.at_ns));
                }
            }
            outages.extend(since.map(|from| (from, env.now)));
        }
        outages
    }

    /// The outages that client operations do not show.
    fn hidden_outages(&self, results: &Results) -> Vec<Period> {
        let mut outages = self.role_outages(&results.assessment);
        // Consumers take seconds to join their group, which is no outage.
        if let Some((output, fault)) = results.output.as_ref().zip(self.env().bands.first()) {
            outages.extend(output.stalls.iter().map(|s| (s.0.max(SimTime(fault.from_ns)), s.1)));
        }
        outages
    }

    /// Stores the figures that [`RunSummary::work`](crate::record::RunSummary::work) returns.
    pub(super) fn store_work(&self, results: &mut Results) {
        if let Some(output) = results.output.as_ref().filter(|output| output.is_main) {
            let log = &self.env().output_log;
            let latency = log.latency(ALL_TIME, &output.undelivered);
            let recovery = output.longest_recovery(log, &self.env().bands);
            let mut writer = WorkWriter(&mut results.assessment.metrics);
            writer.period(output.period.0.0, output.period.1.0, output.distinct);
            return writer.output(latency, longest(&output.stalls, ALL_TIME).0, recovery);
        }
        let (period, hidden) =
            (self.active_period(), longest(&self.hidden_outages(results), ALL_TIME));
        let is_longer = hidden.0 > results.assessment.metric("unavailable_ns").unsigned_abs();
        let mut writer = WorkWriter(&mut results.assessment.metrics);
        if period != (SimTime::ZERO, self.now()) {
            writer.period(period.0.0, period.1.0, self.completed(period));
        }
        if is_longer {
            writer.outage(hidden.0);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn buckets_widen_until_they_hold_enough_samples_or_are_few() {
        let end = SimTime(Span::secs(20).0);
        let width = |samples| bucket_for(samples, (SimTime::ZERO, end), end) / 1_000_000;
        assert_eq!([10_000, 1000, 400, 3].map(width), [200, 500, 1000, 2000]);
    }
}
