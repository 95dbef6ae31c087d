//! Measures the engine's cost per event: `cargo bench --bench kernel`.
//!
//! Each row is a workload. The engine runs it with its digest, fault handling and counters, and a
//! minimal event loop runs it without them (`baseline.rs`). Times are CPU times and include set-up;
//! the ratio is engine to baseline. Instruction counts cover only the engine, exclude set-up, and
//! need Valgrind.
//!
//! `cargo bench --bench kernel -- --help` lists the options. Under `cargo test`, each workload only
//! gets a smoke test.

mod baseline;
mod callgrind;
mod invariants;
mod measure;
mod memory;
mod protocols;
mod timings;
mod workloads;

use clap::Parser;
use rehearsal_test_support::bench::print_line;
use serde::Serialize;

use measure::{Effort, cost};
use memory::Pending;
use workloads::{Benchmark, Workload};

/// Measures the engine's cost per event, compared with a minimal event loop.
#[derive(Debug, Parser)]
#[command(bin_name = "cargo bench --bench kernel --", disable_version_flag = true)]
struct Options {
    /// Measure only the rows whose name contains one of these strings.
    #[arg(value_name = "ROW", value_parser = filter)]
    rows: Vec<String>,
    /// Do not count instructions.
    #[arg(long)]
    no_instructions: bool,
    /// Take fewer and shorter measurements.
    #[arg(long)]
    quick: bool,
    /// Print one JSON object at the end instead of the table.
    #[arg(long)]
    json: bool,
    /// Passed by `cargo bench`.
    #[arg(long, hide = true)]
    bench: bool,
    /// Run a row's workload once with N nodes and about UNITS units of work, and print the exact
    /// number of units.
    #[arg(long, hide = true, num_args = 3, value_names = ["ROW", "N", "UNITS"])]
    run: Option<Vec<String>>,
    /// Run SEEDS seeds of a scenario "with" or "without" its invariants, and print the number of
    /// events.
    #[arg(long, hide = true, num_args = 3, value_names = ["SCENARIO", "JUDGED", "SEEDS"])]
    judge: Option<Vec<String>>,
    /// Run with DEPTH pending messages or timers per node, and print the peak resident memory in
    /// bytes.
    #[arg(long, hide = true, num_args = 2, value_names = ["WHAT", "DEPTH"])]
    resident: Option<Vec<String>>,
}

/// The name of the memory rows, in filters and in the output.
const MEMORY: &str = "memory";
/// The name of the invariant rows, in filters and in the output.
const INVARIANTS: &str = "invariants";

fn names() -> Vec<&'static str> {
    Workload::ALL.iter().map(|workload| workload.name()).chain([INVARIANTS, MEMORY]).collect()
}

fn filter(text: &str) -> Result<String, String> {
    if names().iter().any(|name| name.contains(text)) {
        Ok(text.to_owned())
    } else {
        Err(format!("no row has that in its name; there are {}", names().join(", ")))
    }
}

impl Options {
    fn wants(&self, name: &str) -> bool {
        self.rows.is_empty() || self.rows.iter().any(|row| name.contains(row))
    }
}

/// One line of the table.
#[derive(Debug, Serialize)]
struct Row {
    workload: &'static str,
    n: u32,
    ns_per_event: f64,
    baseline_ns: Option<f64>,
    ratio: Option<f64>,
    instructions_per_event: Option<f64>,
}

/// The results that `--json` prints.
#[derive(Debug, Default, Serialize)]
struct Outcome {
    rows: Vec<Row>,
    seeds_per_core_second: Option<f64>,
    invariants: Vec<invariants::Overhead>,
    bytes_per_pending_message: Option<f64>,
    bytes_per_pending_timer: Option<f64>,
}

fn main() {
    // `cargo test` runs this without `--bench`, and passes test harness arguments that clap would
    // reject.
    if !std::env::args_os().any(|argument| argument == "--bench") {
        return smoke();
    }
    let options = Options::parse();
    match (&options.run, &options.judge, &options.resident) {
        (Some(arguments), ..) => print_result(run_workload(arguments)),
        (_, Some(arguments), _) => print_result(run_scenario(arguments)),
        (.., Some(arguments)) => print_result(resident(arguments)),
        _ => bench(&options),
    }
}

/// Handles `--run ROW N UNITS`. The workloads need at least two nodes.
fn run_workload(arguments: &[String]) -> Option<u64> {
    let [name, n, units] = arguments else { return None };
    let n = n.parse().ok().filter(|n| *n >= 2)?;
    Some(callgrind::count(Workload::named(name)?, n, units.parse().ok()?))
}

/// Handles `--judge SCENARIO JUDGED SEEDS`.
fn run_scenario(arguments: &[String]) -> Option<u64> {
    let [scenario, mode, seeds] = arguments else { return None };
    invariants::run(scenario, mode, seeds.parse().ok()?)
}

/// Handles `--resident WHAT DEPTH`.
fn resident(arguments: &[String]) -> Option<u64> {
    let [name, depth] = arguments else { return None };
    Some(Pending::named(name)?.resident(depth.parse().ok()?))
}

/// Prints a child process's result for the parent. `None` means that the arguments were invalid.
fn print_result(number: Option<u64>) {
    let Some(number) = number else {
        eprintln!("error: no such workload: write --run heartbeat 5 1000 or --resident timers 10");
        std::process::exit(2);
    };
    print_line(&number.to_string());
}

/// Runs every small workload briefly, to check that it works and that the engine and the baseline
/// process about the same number of events.
fn smoke() {
    for workload in Workload::ALL {
        for n in workload.sizes().iter().filter(|n| **n <= 100) {
            let benchmark = Benchmark::new(workload, *n, units(workload, *n, Effort::SMOKE.events));
            let cost = cost(&benchmark, &Effort::SMOKE);
            assert!(cost.engine > 0.0, "{} {n} took no time", workload.name());
        }
    }
}

/// The units of work in one run of a workload with `n` nodes.
fn units(workload: Workload, n: u32, events: u64) -> u64 {
    match workload {
        Workload::Seeds => events / 100,
        // Large clusters take longer to build, so they get more events to amortize the set-up.
        _ => events.max(events / 10 * (u64::from(n) / 500)),
    }
}

fn bench(options: &Options) {
    let effort = if options.quick { Effort::QUICK } else { Effort::FULL };
    let mut instructions = !options.no_instructions;
    let mut outcome = Outcome::default();
    if !options.json {
        print_line(HEADER);
    }
    for workload in Workload::ALL.into_iter().filter(|workload| options.wants(workload.name())) {
        for n in workload.sizes() {
            let row = row(workload, *n, &effort, &mut instructions, options.quick);
            if workload == Workload::Seeds {
                outcome.seeds_per_core_second = Some(1e9 / row.ns_per_event);
            }
            if !options.json {
                print_line(&row.line());
            }
            outcome.rows.push(row);
        }
    }
    if instructions && options.wants(INVARIANTS) {
        let overheads =
            invariants::SCENARIOS.into_iter().map(|(name, n)| invariants::overhead(name, n));
        outcome.invariants = overheads.map_while(ok_or_note).collect();
    }
    if options.wants(MEMORY) {
        outcome.bytes_per_pending_message = ok_or_note(Pending::Messages.bytes());
        outcome.bytes_per_pending_timer = ok_or_note(Pending::Timers.bytes());
    }
    if options.json {
        print_line(&serde_json::to_string(&outcome).expect("the results serialize to JSON"));
    } else {
        outcome.notes();
    }
}

/// Converts a result to an option, and prints an error as a note on stderr.
fn ok_or_note<T>(value: Result<T, String>) -> Option<T> {
    value.inspect_err(|why| eprintln!("note: {why}")).ok()
}

/// Measures one row. If instructions cannot be counted, clears `instructions` so that later rows do
/// not try.
fn row(workload: Workload, n: u32, effort: &Effort, instructions: &mut bool, quick: bool) -> Row {
    let benchmark = Benchmark::new(workload, n, units(workload, n, effort.events));
    let cost = cost(&benchmark, effort);
    let counted = instructions.then(|| ok_or_note(callgrind::instructions(workload, n, quick)));
    *instructions &= !matches!(counted, Some(None));
    Row {
        workload: workload.name(),
        n,
        ns_per_event: cost.engine,
        baseline_ns: cost.baseline,
        ratio: cost.baseline.map(|baseline| cost.engine / baseline),
        instructions_per_event: counted.flatten(),
    }
}

const HEADER: &str =
    "workload          n   ns_per_event    baseline_ns   ratio   instructions_per_event";

impl Row {
    fn line(&self) -> String {
        let number = |value: Option<f64>, digits: usize| {
            value.map_or("-".to_owned(), |value| format!("{value:.digits$}"))
        };
        format!(
            "{:<12} {:>6} {:>14} {:>14} {:>7} {:>24}",
            self.workload,
            self.n,
            number(Some(self.ns_per_event), 1),
            number(self.baseline_ns, 1),
            number(self.ratio, 2),
            number(self.instructions_per_event, 0),
        )
    }
}

impl Outcome {
    /// Prints the results and remarks that do not fit into the table.
    fn notes(&self) {
        if let Some(seeds) = self.seeds_per_core_second {
            print_line(&format!("seeds        {seeds:.0} seeds per core-second"));
        }
        for overhead in &self.invariants {
            print_line(&format!(
                "{INVARIANTS}   {}: {:.1} % more, {:.0} on top of {:.0} instructions an event",
                overhead.scenario,
                overhead.percent(),
                overhead.added,
                overhead.without
            ));
        }
        let messages = (Pending::Messages, self.bytes_per_pending_message);
        let timers = (Pending::Timers, self.bytes_per_pending_timer);
        for (pending, bytes) in [messages, timers] {
            if let Some(bytes) = bytes {
                print_line(&format!(
                    "{MEMORY}       {} {}: {bytes:.0} bytes per pending event beyond the message",
                    pending.name(),
                    memory::TOTAL_PENDING,
                ));
            }
        }
        let workloads = Workload::ALL.into_iter().filter(|workload| {
            !workload.remark().is_empty()
                && self.rows.iter().any(|row| row.workload == workload.name())
        });
        for workload in workloads {
            print_line(&format!("note: {}: {}", workload.name(), workload.remark()));
        }
    }
}
