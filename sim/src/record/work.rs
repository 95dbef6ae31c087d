//! The work that a system exists to do: its clients' operations, or the records that it outputs.
//! Every report takes throughput, latency, outage and recovery from here. Not a stable API.

use std::borrow::Cow;

use serde::Serialize;

use super::{ComponentSeries, Latency, Record, RunSummary, Series};
use crate::metrics::Metrics;

/// The key of a stored figure. [`RunSummary::counters`] omits this prefix.
macro_rules! keys {
    ($($name:literal),*) => { [$(concat!("evidence.work|", $name, "|")),*] };
}

const PERIOD: [&str; 3] = keys!("from", "to", "completed");
const LATENCY: [&str; 7] = keys!("count", "mean", "p50", "p90", "p99", "p999", "max");
const OUTAGE: [&str; 1] = keys!("outage");
const RECOVERY: [&str; 4] = keys!("failed", "detected", "restored", "caught_up");

/// What a [`Work`] counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum WorkUnit {
    /// Successful client operations.
    Operations,
    /// Records that became visible at a sink or consumer.
    Records,
}

/// The measures of a run's work. `None` means that there is no data.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Work {
    /// What is counted.
    pub unit: WorkUnit,
    /// The start of the period in which work was offered.
    pub from_ns: u64,
    /// The end of that period.
    pub to_ns: u64,
    /// The work completed in that period, without duplicates.
    pub completed: u64,
    /// The same per second.
    pub throughput_per_s: f64,
    /// The time from a call to its success, or from a record's creation to its output.
    pub latency_ns: Option<Latency>,
    /// The longest period in which work waited and none was completed.
    pub outage_ns: Option<u64>,
    /// The output's longest recovery from a failure.
    pub recovery: Option<Recovery>,
}

/// The instants of one recovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Recovery {
    /// When the fault began.
    pub failed_ns: u64,
    /// When the job noticed the failure, if it restarted.
    pub detected_ns: Option<u64>,
    /// When all tasks ran again.
    pub restored_ns: Option<u64>,
    /// When the output's latency was back to normal. `None` if the run ended first.
    pub caught_up_ns: Option<u64>,
}

impl Recovery {
    /// The recovery time: from the start of the fault until the output had caught up.
    pub fn total_ns(&self) -> Option<u64> {
        Some(self.caught_up_ns?.saturating_sub(self.failed_ns))
    }

    /// The name and length of each completed phase of a restart.
    pub fn phases(&self) -> Vec<(&'static str, u64)> {
        let times = [Some(self.failed_ns), self.detected_ns, self.restored_ns, self.caught_up_ns];
        let phases = ["detection", "restore", "catching up"].into_iter().zip(times.windows(2));
        phases.filter_map(|(name, at)| Some((name, at[1]?.saturating_sub(at[0]?)))).collect()
    }
}

impl Work {
    /// The name of the series that holds a job's output over time.
    pub const SERIES: &str = "output:work";

    /// The unit of throughput.
    pub fn rate_unit(&self) -> &'static str {
        match self.unit {
            WorkUnit::Operations => "ops/s",
            WorkUnit::Records => "records/s",
        }
    }

    /// Whether a metric would only repeat one of these measures.
    pub fn repeats(&self, metric: &str) -> bool {
        self.unit == WorkUnit::Records && matches!(metric, "latency_p50_ns" | "latency_p99_ns")
    }
}

/// Stores the measures of a run's work among its metrics.
pub(crate) struct WorkWriter<'a>(pub(crate) &'a mut Metrics);

impl WorkWriter<'_> {
    pub(crate) fn period(&mut self, from_ns: u64, to_ns: u64, completed: u64) {
        self.put(&PERIOD, &[from_ns, to_ns, completed].map(Some));
    }

    /// Stores the measures of output records, which then replace those of operations.
    pub(crate) fn output(&mut self, latency: Latency, outage_ns: u64, recovery: Option<Recovery>) {
        let Latency { count, mean, p50, p90, p99, p999, max } = latency;
        self.put(&LATENCY, &[count, mean, p50, p90, p99, p999, max].map(Some));
        self.put(&OUTAGE, &[Some(outage_ns)]);
        if let Some(Recovery { failed_ns, detected_ns, restored_ns, caught_up_ns }) = recovery {
            self.put(&RECOVERY, &[Some(failed_ns), detected_ns, restored_ns, caught_up_ns]);
        }
    }

    /// Stores an outage that is longer than any that clients saw.
    pub(crate) fn outage(&mut self, outage_ns: u64) {
        self.put(&OUTAGE, &[Some(outage_ns)]);
    }

    fn put(&mut self, keys: &[&'static str], values: &[Option<u64>]) {
        for (key, value) in keys.iter().zip(values) {
            let value = value.map(|value| i64::try_from(value).unwrap_or(i64::MAX));
            self.0.extend(value.map(|value| (Cow::Borrowed(*key), value)));
        }
    }
}

#[doc(hidden)]
impl RunSummary {
    /// The measures of the run's work, or `None` if it had neither operations nor output.
    pub fn work(&self) -> Option<Work> {
        let get = |key: &str| self.metrics.get(key).map(|value| value.unsigned_abs());
        let (unit, latency) = if get(LATENCY[0]).is_some() {
            let [count, mean, p50, p90, p99, p999, max] = LATENCY.map(|key| get(key).unwrap_or(0));
            (WorkUnit::Records, Latency { count, mean, p50, p90, p99, p999, max })
        } else if self.operations.called > 0 {
            (WorkUnit::Operations, self.latency_ns)
        } else {
            return None;
        };
        let (from_ns, to_ns, completed, throughput_per_s) = match PERIOD.map(get) {
            [Some(from), Some(to), Some(count)] => {
                (from, to, count, count as f64 * 1e9 / to.saturating_sub(from).max(1) as f64)
            }
            _ => (0, self.virtual_ns, self.operations.ok, self.throughput_per_s),
        };
        let [failed, detected_ns, restored_ns, caught_up_ns] = RECOVERY.map(get);
        Some(Work {
            unit,
            from_ns,
            to_ns,
            completed,
            throughput_per_s,
            latency_ns: (latency.count > 0).then_some(latency),
            outage_ns: get(OUTAGE[0]).or(get("unavailable_ns")),
            recovery: failed.map(|failed_ns| Recovery {
                failed_ns,
                detected_ns,
                restored_ns,
                caught_up_ns,
            }),
        })
    }
}

impl ComponentSeries {
    const GAPS: &str = ":gaps";

    /// The output in each bucket, from which [`Record::output_series`] is read.
    pub(crate) fn of_output(bucket_ns: u64, buckets: &[Latency]) -> ComponentSeries {
        let lane = |name: &str, of: fn(&Latency) -> u64| {
            (name.to_owned(), buckets.iter().map(of).collect())
        };
        let lanes = vec![
            lane("records", |one| one.count),
            lane("p50_ns", |one| one.p50),
            lane("p99_ns", |one| one.p99),
            lane("max_ns", |one| one.max),
        ];
        ComponentSeries { name: Work::SERIES.into(), bucket_ns, lanes, ..Self::default() }
    }

    /// The name of the series that holds 1 for each bucket in which the series `name` has no data.
    #[doc(hidden)]
    pub fn gaps_of(name: &str) -> String {
        [name, Self::GAPS].concat()
    }

    /// Whether the series only adds data to another plot.
    #[doc(hidden)]
    pub fn is_auxiliary(&self) -> bool {
        self.name == Work::SERIES || self.name.ends_with(Self::GAPS)
    }
}

#[doc(hidden)]
impl Record {
    /// The longest outage, unless it is only the ordinary wait for a reply.
    pub fn notable_outage(&self, work: &Work) -> Option<u64> {
        let is_single = work.unit == WorkUnit::Operations && self.head.operations.called == 1;
        work.outage_ns.filter(|ns| !is_single && (!self.faults.is_empty() || *ns >= 1_000_000_000))
    }

    /// A job's output over time, in a run with plots. `called` and `failed` are empty.
    pub fn output_series(&self) -> Option<Series> {
        let stored = self.courses.iter().find(|series| series.name == Work::SERIES)?;
        let [(_, ok), p50, p99, max] = stored.lanes.as_slice() else { return None };
        let [p50_ns, p99_ns, max_ns] = [p50, p99, max].map(|(_, values)| {
            values.iter().zip(ok).map(|(value, count)| (*count > 0).then_some(*value)).collect()
        });
        let (bucket_ns, ok) = (stored.bucket_ns, ok.clone());
        Some(Series { bucket_ns, ok, p50_ns, p99_ns, max_ns, ..Series::default() })
    }
}
