//! Runs variants of a scenario with the same seeds: the points of a matrix, or two candidates.

mod arrivals;

use std::collections::BTreeSet;
use std::ops::Range;

use rehearsal_scenarios::Loaded;
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::{Record, RunSummary};

use crate::error::Failure;
use crate::exec;
use crate::runner::{self, Options};
use crate::statistics::Paired;

pub use arrivals::Arrivals;

/// The limit on runs. More would not fit in one report, or in memory.
const MAX_RUNS: u64 = 100_000;
/// The number of seeds for which a stream job records its output over time.
const OUTPUT_SERIES_SEEDS: u64 = 20;

/// `count` seeds from `first`, shifted down if the range would overflow.
pub fn default_seeds(first: u64, count: u64) -> Range<u64> {
    let first = first.min(u64::MAX - count);
    first..first + count
}

/// Runs every candidate with every seed. Returns what `extract` keeps of each run, by candidate and
/// then in seed order.
pub fn run<T: Send + 'static>(
    candidates: &[&Loaded],
    seeds: &Range<u64>,
    options: Options,
    extract: impl Fn(Record) -> T + Sync,
) -> Result<Vec<Vec<T>>, Failure> {
    let count = seeds.end - seeds.start;
    let runs = count.checked_mul(candidates.len() as u64).filter(|runs| *runs <= MAX_RUNS);
    let Some(runs) = runs else {
        return Err(Failure::new(
            format!(
                "{count} seeds of {} variants are too many for one page; the limit is \
                 {MAX_RUNS} runs",
                candidates.len()
            ),
            "use fewer seeds, or `sweep` one variant at a time",
        ));
    };
    let candidate =
        |run: u64| usize::try_from(run / count).expect("a candidate index fits in usize");
    let work = |run| {
        let (loaded, seed) = (candidates[candidate(run)], seeds.start + run % count);
        let plan = exec::plan(loaded, seed)?;
        let has_output = loaded.entry.metrics.contains(&"latency_p99_ns");
        let is_drawn = has_output && run % count < OUTPUT_SERIES_SEEDS;
        let run_options = RunOptions { is_drawn, ..options.run_options() };
        exec::run(&loaded.entry, &plan, seed, &run_options).map(|mut record| {
            if let Some(rate) = record.active_throughput(&plan) {
                record.head.metrics.insert(Record::ACTIVE_THROUGHPUT.into(), rate);
            }
            extract(record)
        })
    };
    let mut results: Vec<Vec<T>> = candidates.iter().map(|_| Vec::new()).collect();
    runner::for_each(runs, options, work, |run, result, _| {
        results[candidate(run)].push(result);
        Ok(())
    })?;
    Ok(results)
}

/// The paired difference in a measure, over the seeds for which both candidates have a value.
pub fn difference(
    a: &[RunSummary],
    b: &[RunSummary],
    measure: fn(&RunSummary) -> Option<f64>,
) -> Option<Paired> {
    Paired::of(&pairs(a, b, &measure))
}

/// The difference in each shared metric, except those that are always zero or are standard measures.
pub fn metric_differences<'a>(a: &'a [RunSummary], b: &[RunSummary]) -> Vec<(&'a str, Paired)> {
    let difference = |name: &'a str| {
        let pairs = pairs(a, b, &|head| head.metrics.get(name).map(|value| *value as f64));
        let is_used = pairs.iter().any(|pair| *pair != (0.0, 0.0));
        Some((name, Paired::of(&pairs).filter(|_| is_used)?))
    };
    let names = metric_names(a).into_iter();
    names
        .filter(|name| !["unavailable_ns", "messages_sent"].contains(name))
        .filter_map(difference)
        .collect()
}

/// The metrics that occur in any of the runs.
pub fn metric_names(heads: &[RunSummary]) -> BTreeSet<&str> {
    let mut names = BTreeSet::new();
    for head in heads {
        names.extend(head.counters().map(|(name, _)| name));
    }
    names
}

fn pairs(
    a: &[RunSummary],
    b: &[RunSummary],
    measure: &dyn Fn(&RunSummary) -> Option<f64>,
) -> Vec<(f64, f64)> {
    a.iter().zip(b).filter_map(|(a, b)| measure(a).zip(measure(b))).collect()
}
