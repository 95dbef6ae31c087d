//! The long campaigns: a sweep of generated fault schedules, and guided search for a mistake.

use std::collections::BTreeMap;
use std::ops::Range;
use std::process::ExitCode;

use openraft_example::{Store, search};
use rehearsal_tokio::experiments::violations::reasons;
use rehearsal_tokio::prelude::*;

const USAGE: &str =
    "usage: openraft-example sweep FILE FROM..TO | search FILE MISTAKE|none RUNS SEED";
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
    match command(&Vec::from_iter(args.iter().map(String::as_str))) {
        Ok(has_passed) => ExitCode::from(u8::from(!has_passed)),
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::from(2)
        }
    }
}

fn command(args: &[&str]) -> Result<bool, String> {
    let read = |path| std::fs::read_to_string(path).map_err(|error| format!("{path}: {error}"));
    let number = |text: &str| text.parse().map_err(|_| format!("`{text}` is not a number"));
    match *args {
        ["sweep", path, seeds] => {
            let (from, to) = seeds.split_once("..").ok_or(USAGE)?;
            Ok(sweep(&read(path)?, number(from)?..number(to)?))
        }
        ["search", path, mistake, runs, seed] => {
            let mistake = Some(mistake).filter(|name| *name != "none");
            let result = search(&read(path)?, mistake, number(runs)?, number(seed)?)?;
            println!("# {:?} after {} runs", result.verdict(), result.runs);
            if let Some(found) = &result.counterexample {
                let violation = &found.record.head.violations[0];
                println!("# {}: {:?}\n{}", violation.property, violation.message, found.scenario);
            }
            Ok(result.verdict() == RunVerdict::Pass)
        }
        _ => Err(USAGE.to_owned()),
    }
}

/// Runs each seed once, and prints the seeds that did not pass and the totals. Returns whether some
/// run passed and none failed.
fn sweep(scenario: &str, seeds: Range<u64>) -> bool {
    let mut totals = BTreeMap::<String, u64>::new();
    let mut add = |name: &str, count| *totals.entry(name.to_owned()).or_default() += count;
    for seed in seeds {
        let head = run::<Store>(scenario, seed).head;
        if head.verdict != RunVerdict::Pass {
            println!("seed {seed}: {:?} {:?}", head.verdict, Vec::from_iter(reasons(&head)));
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
    for (name, count) in totals.iter() {
        println!("{count:>8} {name}");
    }
    totals.contains_key("runs: Pass") && !totals.contains_key("runs: Fail")
}
