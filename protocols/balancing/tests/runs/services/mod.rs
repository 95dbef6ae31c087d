//! The calls, pools, balancing and deployments of the `services` protocol.

mod calls;
mod envoy;
mod kubernetes;
mod pool;
mod settings;

use rehearsal_protocols_balancing::entries::ALL;
use rehearsal_protocols_testing::scenarios;
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::Record;
use rehearsal_sim::service::Outcome;

/// `settings` may abbreviate `services.graph.` as `@`.
fn scenario(seconds: u64, settings: &str) -> String {
    let settings = settings.replace('@', "services.graph.");
    format!("protocol = 'services'\nduration = '{seconds}s'\nnetwork.latency = '1ms'\n{settings}\n")
}

#[track_caller]
fn run(seconds: u64, settings: &str) -> Record {
    let loaded = scenarios::parse(ALL, &scenario(seconds, settings));
    let loaded = loaded.unwrap_or_else(|error| panic!("{error}"));
    let options = RunOptions { keeps_history: true, is_drawn: true, ..RunOptions::QUIET };
    let record = (loaded.entry.run)(&loaded.plan, 1, &options);
    assert!(
        record.head.violations.iter().all(|one| one.property == "progress"),
        "{:?}",
        record.head.violations
    );
    record
}

/// Runs reads of one key that arrive at these milliseconds.
#[track_caller]
fn reads(arrivals: &[u64], settings: &str) -> Record {
    let times: Vec<String> = arrivals.iter().map(|at| format!("{at}ms")).collect();
    let workload = format!("workload = {{ recorded = {times:?}, keys = 1, mix.read = 1 }}");
    run(arrivals[arrivals.len() - 1] / 1000 + 60, &format!("{workload}\n{settings}"))
}

fn metrics<const N: usize>(record: &Record, names: [&str; N]) -> [i64; N] {
    names.map(|name| record.head.metrics.get(name).copied().unwrap_or(0))
}

/// For each operation, whether it succeeded and the millisecond at which it ended.
fn outcomes(record: &Record) -> Vec<(bool, u64)> {
    let calls = record.told.iter().flat_map(|history| &history.calls);
    calls
        .map(|call| {
            (matches!(call.end, Outcome::Ok(_)), call.ended.map_or(u64::MAX, |at| at.0 / 1_000_000))
        })
        .collect()
}
