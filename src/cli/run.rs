//! `rehearsal run`: runs a scenario with one seed, prints a summary and writes a report. For a
//! scenario with a matrix, it runs every point with several seeds.

use std::ops::Range;
use std::path::PathBuf;
use std::time::Instant;

use rehearsal_experiments::determinism;
use rehearsal_experiments::host::Host;
use rehearsal_nodes::{NodeLogs, capture_stderr};
use rehearsal_scenarios::{Loaded, SwarmScenario, Variants};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::{Record, RunVerdict, Violation, ViolationKind};

use super::export::Export;
use super::open::Open;
use super::results::{Results, ResultsDir};
use super::{
    BeforeRun, Exit, Failure, console, exec, options, print, progress, results, variants, versions,
};

/// Arguments of `run`.
#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Random seed [default: the scenario's seed]
    #[arg(long, value_name = "N", value_parser = options::seed, allow_negative_numbers = true)]
    seed: Option<u64>,
    /// Seeds for each matrix point, such as `0..50`; at most 100000 runs in total [default: 10 seeds,
    /// starting at the scenario's seed]
    #[arg(long, value_name = "A..B", value_parser = options::seeds, conflicts_with = "seed",
          allow_negative_numbers = true)]
    seeds: Option<Range<u64>>,
    /// Number of threads for a matrix run (1 to 1024); does not affect results [default: all cores]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
    /// Print one JSON object instead of text
    #[arg(long)]
    json: bool,
    /// Print every check, causal chain and matrix point, and more faults
    #[arg(long, short)]
    verbose: bool,
    #[command(flatten)]
    open: Open,
    /// Check determinism: repeat the run twice in lockstep and show the first event that differs
    #[arg(long)]
    twice: bool,
    /// Do not record a trace. Long runs are much faster; violations are still detected, but are shown
    /// without their causal chain
    #[arg(long)]
    no_trace: bool,
    /// Also export the operation history: `history.edn` (Jepsen), `history.json` (elle-cli) and
    /// `history.jsonl`
    #[arg(long)]
    history: bool,
    /// Output folder
    #[arg(long, value_name = "DIR", default_value = "results", value_hint = clap::ValueHint::DirPath)]
    out: PathBuf,
    #[command(flatten)]
    export: Export,
    #[command(flatten)]
    scenario: options::Scenario,
}

pub(crate) fn main(catalog: &[Entry], args: &Args, before_run: BeforeRun) -> Result<Exit, Failure> {
    args.export.probe()?;
    let mut variants = args.scenario.load_all_quietly(catalog)?;
    if let [only] = &variants.points[..] {
        before_run(&args.scenario.source, only.plan.nodes.len());
    }
    options::print_diagnostics(&variants.remarks);
    if !variants.axes.is_empty() && args.scenario.point.is_none() {
        return matrix(args, variants);
    }
    if args.seeds.is_some() {
        return Err(Failure::new(
            "--seeds applies only to a matrix run",
            "use --seed N for one seed, or `sweep` for many seeds",
        ));
    }
    let loaded = variants.points.pop().expect("a scenario has a point");
    let shelf = ResultsDir::new(&args.out, &loaded.name)?;
    let seed = args.seed.unwrap_or(loaded.plan.seed);
    options::warn_unused_seed(&args.scenario.set, seed);
    if args.jobs.is_some() {
        console::warn("--jobs has no effect on a single run");
    }
    if args.twice {
        super::bin::require_repeatable("--twice", &loaded, seed)?;
    }
    let drawn = exec::swarm_scenario(&loaded, seed)?;
    let (mut record, wall_ns, logs) = simulate(args, &loaded, seed)?;
    let has_logs = logs.iter().any(|(_, text)| !text.is_empty());
    let shelf = shelf.with_node_logs(logs);
    loaded.narrate(&mut record).iter().for_each(|warning| console::warn(warning));
    super::idle::suggest_workload(&loaded, &record.head);
    let reproduce = args.scenario.reproduce(&record.head);
    versions::warn_if_changed(shelf.folder(), &loaded, &record.head, &reproduce);
    let results =
        results::put_run(&shelf, &record, drawn.as_ref(), Host::new(wall_ns, 1), &reproduce);
    if !args.json {
        // Print the results even if they could not be stored.
        let stored = results.as_ref().ok();
        console::out(&text(args, &mut record, drawn.as_ref(), wall_ns, stored, has_logs))?;
    }
    let results = results?;
    if args.json {
        console::out(&(options::with_load_warnings(&results.json, &[&variants.remarks]) + "\n"))?;
    }
    if args.export.is_requested() {
        args.export.write(&rehearsal_reports::export::run(&record), args.json)?;
    }
    args.open.page(&results.report);
    Ok(exit(record.head.verdict))
}

/// Runs every point of a matrix.
fn matrix(args: &Args, variants: Variants) -> Result<Exit, Failure> {
    let single_run_flags = [
        (args.history, "--history writes the operations of one run"),
        (args.twice, "--twice compares two runs of one point"),
    ];
    if let Some((_, what)) = single_run_flags.into_iter().find(|(is_set, _)| *is_set) {
        let points = print::counted(variants.points.len() as u64, "point");
        return Err(Failure::new(
            format!("{what}, but this is a matrix of {points}"),
            "select one with --point N",
        ));
    }
    let only = args.seed.map(options::single_seed).transpose().map_err(|why| {
        Failure::new(why, "add --point N for one point of the matrix, or choose another seed")
    })?;
    let request = variants::matrix::MatrixOptions {
        scenario: &args.scenario,
        seeds: args.seeds.clone().or(only),
        jobs: args.jobs,
        json: args.json,
        out: &args.out,
    };
    variants::matrix::run(&request, variants, &args.export, args.verbose, args.open)
}

/// Runs the scenario, and checks determinism if `--twice` is given. Returns the record, the
/// wall-clock time of the first run in nanoseconds, and the stderr of its external programs.
fn simulate(args: &Args, loaded: &Loaded, seed: u64) -> Result<(Record, u64, NodeLogs), Failure> {
    let plan = exec::plan(loaded, seed)?;
    let (_progress_guard, progress) = progress::for_run(&plan);
    let budget = args.scenario.check_budget;
    let trace_rows = if args.no_trace { 0 } else { RunOptions::TRACED.trace_rows };
    let keeps_history = args.history;
    let watch = RunOptions {
        check_budget: budget,
        progress,
        trace_rows,
        keeps_history,
        ..RunOptions::TRACED
    };
    let started = Instant::now();
    let (record, logs) = capture_stderr(|| exec::run(&loaded.entry, &plan, seed, &watch));
    let mut record = record?;
    let wall_ns = u64::try_from(started.elapsed().as_nanos()).unwrap_or(u64::MAX);
    if args.twice {
        determinism::check(loaded, &mut record, &watch, progress::start)?;
    }
    Ok((record, wall_ns, logs))
}

/// The terminal output of a single run.
fn text(
    args: &Args,
    record: &mut Record,
    drawn: Option<&SwarmScenario>,
    wall_ns: u64,
    results: Option<&Results>,
    has_logs: bool,
) -> String {
    let mut text = drawn.map(print::drawn).unwrap_or_default();
    let found = record.head.violations.clone();
    let is_same = |v: &Violation| v.kind != ViolationKind::Nondeterminism;
    if args.twice && found.iter().all(is_same) {
        text += "twice         deterministic: all events and messages were identical\n";
    }
    let panic = exec::take_last_panic();
    let code = panic.as_ref().map(|panic| panic.location.as_str());
    text += &if args.verbose {
        print::violations(record, &found, code)
    } else {
        print::short_violations(record, &found, code)
    };
    text += &format!("\nreproduce:    {}\n", args.scenario.reproduce(&record.head));
    let minimal = results.and_then(|results| results.minimal.as_ref());
    if let Some(minimal) = minimal.filter(|_| !found.is_empty()) {
        text += &format!("minimal:      {minimal}\n");
    }
    if !args.verbose {
        let has_chain = !args.no_trace && found.iter().any(|one| one.kind == ViolationKind::Safety);
        let chain = if has_chain { "the causal chain, " } else { "" };
        text += &print::verbose_hint(&format!("{chain}all checks and message counts"));
    }
    if let Some(results) = results {
        text += &format!("report        {}\n", results::display_path(&results.report));
        if has_logs {
            let folder = results.report.with_file_name(results::NODE_LOGS);
            text += &format!("stderr        {}\n", results::display_path(&folder));
        }
        if drawn.is_some() {
            let file = results.report.with_file_name(results::GENERATED);
            text += &format!("scenario      {}\n", results::display_path(&file));
        }
    }
    let room = (!args.verbose).then(|| print::room(&[&text], 0));
    print::summary(record, wall_ns, &args.scenario.overrides(), room) + &text
}

/// Maps a verdict to its exit code.
pub(crate) fn exit(verdict: RunVerdict) -> Exit {
    match verdict {
        RunVerdict::Pass => Exit::Held,
        RunVerdict::Fail => Exit::Violated,
        RunVerdict::Inconclusive => Exit::Inconclusive,
    }
}
