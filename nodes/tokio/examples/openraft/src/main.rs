//! The long campaigns: a sweep of generated fault schedules, and guided search for a mistake.

use std::collections::BTreeMap;
use std::process::ExitCode;

use openraft_example::{SWARM, Store, search};
use rehearsal_tokio::prelude::*;

const USAGE: &str = "usage: openraft-example sweep SEEDS | search MISTAKE|none RUNS SEED";
const METRICS: [&str; 8] = [
    "snapshots_built",
    "snapshots_installed",
    "crashes",
    "partitions",
    "pauses",
    "writes_torn",
    "writes_failed",
    "records_damaged",
];

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let words: Vec<&str> = args.iter().map(String::as_str).collect();
    let numbers: Vec<u64> = words.iter().filter_map(|word| word.parse().ok()).collect();
    match (&words[..], &numbers[..]) {
        (["sweep", _], &[seeds @ 1..=u64::MAX]) => sweep(seeds),
        (["search", mistake, _, _], &[runs, seed]) => report_search(mistake, runs, seed),
        _ => {
            eprintln!("{USAGE}");
            ExitCode::from(2)
        }
    }
}

/// Runs each seed once, and prints the seeds that did not pass and the totals.
fn sweep(seeds: u64) -> ExitCode {
    let mut totals = BTreeMap::<String, u64>::new();
    let mut add = |name: &str, count| *totals.entry(name.to_owned()).or_default() += count;
    for seed in 0..seeds {
        let head = run::<Store>(SWARM, seed).head;
        if head.verdict != RunVerdict::Pass {
            let reasons =
                Vec::from_iter(head.violations.iter().map(|one| (&one.property, &one.message)));
            println!("seed {seed}: {:?} {reasons:?}", head.verdict);
        }
        add(&format!("runs: {:?}", head.verdict), 1);
        add("runs with a successful operation", (head.operations.ok > 0).into());
        add("runs with an installed snapshot", (head.metrics["snapshots_installed"] > 0).into());
        add("operations called", head.operations.called);
        add("operations succeeded", head.operations.ok);
        for name in METRICS {
            add(name, head.metrics.get(name).map_or(0, |count| count.unsigned_abs()));
        }
    }
    totals.iter().for_each(|(name, count)| println!("{count:>8} {name}"));
    ExitCode::from(u8::from(totals.contains_key("runs: Fail")))
}

fn report_search(mistake: &str, runs: u64, seed: u64) -> ExitCode {
    match search(Some(mistake).filter(|name| *name != "none"), runs, seed) {
        Ok(result) => {
            println!("# {:?} after {} runs", result.verdict(), result.runs);
            let Some(found) = result.counterexample else { return ExitCode::SUCCESS };
            let violation = &found.record.head.violations[0];
            println!("# {}: {:?}\n{}", violation.property, violation.message, found.scenario);
            ExitCode::FAILURE
        }
        Err(error) => {
            eprintln!("{error}");
            ExitCode::from(2)
        }
    }
}
