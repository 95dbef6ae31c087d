//! `rehearsal run`: one scenario, one seed; verdict, numbers, report. Of a scenario with a matrix
//! every point, with several seeds.

use std::ops::Range;
use std::path::PathBuf;
use std::time::Instant;

use rehearsal_experiments::determinism;
use rehearsal_experiments::host::Host;
use rehearsal_scenarios::{Drawn, Loaded, Variants};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::Watch;
use rehearsal_sim::record::{Judgement, Record, Violation, ViolationKind};

use super::export::Export;
use super::results::Shelf;
use super::{BeforeRun, Exit, Failure, exec, options, print, progress, results, say, variants};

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
    options::remark(&variants.remarks);
    if !variants.axes.is_empty() && args.scenario.point.is_none() {
        return matrix(args, variants);
    }
    if args.seeds.is_some() {
        return Err(Failure::new(
            "--seeds applies only to a matrix run",
            "use --seed N for one seed, or `sweep` for many seeds",
        ));
    }
    let loaded = variants.points.pop().expect("there is one point");
    let shelf = Shelf::below(&args.out, &loaded.name)?;
    let seed = args.seed.unwrap_or(loaded.plan.seed);
    options::warn_unused_seed(&args.scenario.set, seed);
    if args.jobs.is_some() {
        say::warn("--jobs has no effect on a single run");
    }
    if args.twice {
        super::bin::require_repeatable("--twice", &loaded, seed)?;
    }
    let drawn = exec::drawn(&loaded, seed)?;
    let (record, wall_ns) = simulate(args, &loaded, seed)?;
    report(args, &shelf, &record, drawn.as_ref(), wall_ns)?;
    if args.export.is_requested() {
        args.export.write(&rehearsal_reports::export::run(&record), args.json)?;
    }
    Ok(exit(record.head.verdict))
}

/// Runs every point of a matrix.
fn matrix(args: &Args, variants: Variants) -> Result<Exit, Failure> {
    let for_one = [
        (args.history, "--history writes the operations of one run"),
        (args.twice, "--twice compares two runs of one point"),
    ];
    if let Some((_, what)) = for_one.into_iter().find(|(is_asked, _)| *is_asked) {
        let points = print::counted(variants.points.len() as u64, "point");
        return Err(Failure::new(
            format!("{what}, but this is a matrix of {points}"),
            "select one with --point N",
        ));
    }
    let only = args.seed.map(options::only).transpose().map_err(|why| {
        Failure::new(why, "add --point N for one point of the matrix, or choose another seed")
    })?;
    let asked = variants::matrix::Asked {
        scenario: &args.scenario,
        seeds: args.seeds.clone().or(only),
        jobs: args.jobs,
        json: args.json,
        out: &args.out,
    };
    variants::matrix::run(&asked, variants, &args.export)
}

/// Runs the scenario, twice if asked for; gives back how long the first run took as well.
fn simulate(args: &Args, loaded: &Loaded, seed: u64) -> Result<(Record, u64), Failure> {
    let plan = exec::plan(loaded, seed)?;
    let (_watched, progress) = progress::watched(&plan);
    let budget = args.scenario.check_budget;
    let trace_rows = if args.no_trace { 0 } else { Watch::TRACED.trace_rows };
    let keeps_history = args.history;
    let watch =
        Watch { check_budget: budget, progress, trace_rows, keeps_history, ..Watch::TRACED };
    let begun = Instant::now();
    let mut record = exec::run(&loaded.entry, &plan, seed, &watch)?;
    let wall_ns = u64::try_from(begun.elapsed().as_nanos()).unwrap_or(u64::MAX);
    if args.twice {
        determinism::check(loaded, &mut record, &watch, progress::start)?;
    }
    Ok((record, wall_ns))
}

/// Writes the results and prints what was found. What was found is worth printing even where it can
/// not be written.
fn report(
    args: &Args,
    shelf: &Shelf,
    record: &Record,
    drawn: Option<&Drawn>,
    wall_ns: u64,
) -> Result<(), Failure> {
    let reproduce = args.scenario.reproduce(&record.head);
    let results = results::put_run(shelf, record, drawn, Host::new(wall_ns, 1), &reproduce);
    if args.json {
        return say::out(&format!("{}\n", results?.json));
    }
    let mut text = print::summary(record, wall_ns);
    if let Some(drawn) = drawn {
        text += &print::drawn(drawn);
    }
    let is_same = |v: &Violation| v.kind != ViolationKind::Nondeterminism;
    if args.twice && record.head.violations.iter().all(is_same) {
        text += "twice         deterministic: all events and messages were identical\n";
    }
    let panic = exec::last_panic();
    let code = panic.as_ref().map(|panic| panic.place.as_str());
    text += &print::violations(record, &record.head.violations, code);
    if !record.head.violations.is_empty() {
        text += &format!("\nreproduce:    {reproduce}\n");
        if let Some(minimal) = results.as_ref().ok().and_then(|results| results.minimal.as_ref()) {
            text += &format!("minimal:      {minimal}\n");
        }
    }
    if let Ok(results) = &results {
        text += &format!("report        {}\n", results::shown(&results.report));
        if drawn.is_some() {
            let file = results.report.with_file_name(results::DRAWN);
            text += &format!("scenario      {}\n", results::shown(&file));
        }
    }
    say::out(&text)?;
    results.map(|_| ())
}

/// The exit code of a judgement.
pub(crate) fn exit(verdict: Judgement) -> Exit {
    match verdict {
        Judgement::Pass => Exit::Held,
        Judgement::Fail => Exit::Violated,
        Judgement::Inconclusive => Exit::Inconclusive,
    }
}
