//! Recounts lag, loss and stalls from the traces of the Kafka and pipeline swarms, and compares them
//! with the reported metrics. It shares no code with the protocols' accounting.
//!
//! Where a trace does not determine a value, the recount is a range. `REHEARSAL_RECOUNT_SEEDS=500`
//! runs more seeds of each variant.

mod kafka;
mod logs;
mod pipeline;

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use rehearsal::sim::plan::{Plan, RunOptions};
use rehearsal::sim::record::Record;

use crate::suite::support::{bundled, plan_of};

/// For each metric, the range of values that is consistent with the trace.
type Recount = Vec<(&'static str, RangeInclusive<u64>)>;

/// The time that a record waits to be delivered. `until` is a range if the trace does not show
/// exactly when the wait ended.
#[derive(Clone)]
struct Wait {
    from: u64,
    until: RangeInclusive<u64>,
    is_delivered: bool,
}

/// The longest stall of one partition, found by stepping through all instants at which a wait starts
/// or ends.
fn longest_stall(waits: &[Wait]) -> RangeInclusive<u64> {
    let longest = |until: fn(&Wait) -> u64| {
        let mut instants = Vec::from_iter(waits.iter().flat_map(|wait| [wait.from, until(wait)]));
        instants.sort_unstable();
        instants.dedup();
        let (mut stall, mut longest) = (0, 0);
        for pair in instants.windows(2) {
            let is_waiting =
                waits.iter().any(|wait| wait.from <= pair[0] && pair[1] <= until(wait));
            stall = if is_waiting { stall + pair[1] - pair[0] } else { 0 };
            longest = longest.max(stall);
            if waits.iter().any(|wait| wait.is_delivered && until(wait) == pair[1]) {
                stall = 0;
            }
        }
        longest
    };
    longest(|wait| *wait.until.start())..=longest(|wait| *wait.until.end())
}

fn largest(ranges: impl Iterator<Item = RangeInclusive<u64>>) -> RangeInclusive<u64> {
    ranges.fold(0..=0, |a, b| *a.start().max(b.start())..=*a.end().max(b.end()))
}

/// Compares reported and recomputed metrics for every variant of a swarm.
///
/// Each of `witnesses` is a metric, a threshold and a percentage. In at least that percentage of
/// the runs, the metric must be recomputed exactly and exceed the threshold.
fn compare(
    swarm: &str,
    variants: &[&[&str]],
    recount: fn(usize, &Plan, &Record) -> Recount,
    witnesses: &[(&str, u64, u64)],
) {
    let seeds = std::env::var("REHEARSAL_RECOUNT_SEEDS").map_or(12, |text| text.parse().unwrap());
    let (mut wrong, mut exact) = (Vec::new(), BTreeMap::<_, Vec<u64>>::new());
    for (variant, settings) in variants.iter().enumerate() {
        let loaded = &bundled(swarm, &Vec::from_iter(settings.iter().map(ToString::to_string)))[0];
        for seed in 0..seeds {
            let plan = plan_of(loaded, seed);
            let record = (loaded.entry.run)(&plan, seed, &RunOptions::TRACED);
            assert_eq!(record.trace.omitted, 0);
            for (name, range) in recount(variant, &plan, &record) {
                let value = record.head.metrics[name].unsigned_abs();
                if !range.contains(&value) {
                    wrong.push(format!(
                        "variant {variant}, seed {seed}: {name} = {value}, not {range:?}"
                    ));
                }
                exact
                    .entry(name)
                    .or_default()
                    .extend((range.start() == range.end()).then_some(value));
            }
        }
    }
    assert!(wrong.is_empty(), "{swarm}: {wrong:#?}");
    for (name, threshold, percent) in witnesses {
        let count = exact[name].iter().filter(|value| *value > threshold).count() as u64;
        let runs = seeds * variants.len() as u64;
        println!("{swarm}: {name} is exact and above {threshold} in {count} of {runs} runs");
        assert!(100 * count >= percent * runs, "{name}: {count} of {runs} runs");
    }
}

#[test]
#[ignore = "full tier"]
fn kafka_reports_the_lag_loss_and_stalls_in_its_trace() {
    let variants: [&[&str]; 5] = [
        &[],
        &["fault=[{ at = '3s', crash = 'consumers' }, { at = '4s', crash = 'leader' }]"],
        &["fault=[{ at = '5s', crash = 'controllers' }, { at = '6s', crash = 'leader' }]"],
        &[
            "fault=[{ at = '2s', crash = 'consumers', restart_after = '5s' }]",
            "kafka.broker.log.retention.ms=2000",
        ],
        &[
            "kafka.topic=[{ grow = { at = '3s', partitions = 4 } }]",
            "kafka.producer.metadata.max.age.ms=500",
        ],
    ];
    let witnesses =
        [("consumer_lag_max", 20, 10), ("records_lost", 0, 5), ("stall_ns", 2_000_000_000, 10)];
    compare("kafka/swarm", &variants, |_, plan, run| kafka::recount(plan, run), &witnesses);
}

#[test]
#[ignore = "full tier"]
fn the_pipeline_reports_the_lag_loss_and_stalls_in_its_trace() {
    // In the first three variants, the pipeline drains before the run ends.
    let variants: [&[&str]; 5] = [
        &[],
        &[
            "fault=[{ at = '4s', crash = 'workers', restart_after = '6s' }]",
            "pipeline.input.records=60",
            "pipeline.broker.log.roll.ms=200",
            "pipeline.broker.log.retention.ms=2000",
            "pipeline.broker.log.retention.check.interval.ms=500",
        ],
        &[
            "fault=[{ on = { event = 'JobCommitted', nth = 3 }, crash = 'workers', restart_after = '6s' }]",
            "pipeline.engine=flink",
            "pipeline.input.records=8",
            "pipeline.flink.transaction.timeout.ms=2000",
        ],
        &["fault=[{ at = '5s', crash = 'workers' }]"],
        &["fault=[{ at = '5s', crash = 'consumers' }]"],
    ];
    let witnesses = [
        ("input_lag_max", 10, 10),
        ("output_lag_max", 10, 10),
        ("lost", 0, 5),
        ("output_stall_ns", 2_000_000_000, 10),
    ];
    let recount = |variant, _: &Plan, run: &Record| pipeline::recount(variant < 3, run);
    compare("pipeline/swarm", &variants, recount, &witnesses);
}

#[test]
fn the_recount_of_a_stall_spans_overlapping_waits() {
    let wait = |from, until, is_delivered| Wait { from, until, is_delivered };
    assert_eq!(longest_stall(&[wait(1, 4..=4, true), wait(2, 9..=9, true)]), 5..=5);
    assert_eq!(longest_stall(&[wait(1, 2..=6, false), wait(5, 9..=9, true)]), 4..=8);
}
