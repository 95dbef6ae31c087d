//! `rehearsal hunt`: reports which property catches each planted bug, and after how many seeds.

mod canary;
mod guided;
mod table;

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use rehearsal_experiments::hunt::{self, Config, Outcome};
use rehearsal_experiments::runner::lock;
use rehearsal_protocols::canary::PROPERTY;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::RunOptions;

use self::table::Table;
use super::overwrite::Kind;
use super::{Exit, Failure, console, explore, interrupt, options, results};

#[derive(clap::ValueEnum, Clone, Copy, Debug, PartialEq, Eq)]
enum Strategy {
    /// Run independent seeds of each bug's scenario
    Random,
    /// Run a guided search of PROTOCOL/explore until the first detection
    Guided,
}

const DEFAULT_SEEDS: Range<u64> = 0..2000;

/// Arguments of `hunt`.
#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Bug names or IDs (see `list bugs`) [default: all]
    #[arg(value_name = "BUG")]
    bugs: Vec<String>,
    /// Search strategy
    #[arg(long, value_enum, default_value = "random")]
    strategy: Strategy,
    /// Random seed of a guided search [default: 1]
    #[arg(long, value_name = "N", value_parser = options::seed, allow_negative_numbers = true)]
    seed: Option<u64>,
    /// Maximum number of guided runs per bug [default: 20000]
    #[arg(long, value_name = "N", value_parser = explore::runs, allow_negative_numbers = true)]
    runs: Option<u64>,
    /// Compare a guided search with up to this many independent seeds of the same scenario
    #[arg(long, value_name = "N", value_parser = explore::runs, allow_negative_numbers = true)]
    swarm_runs: Option<u64>,
    /// Seed range, such as `0..2000` (end exclusive), or one seed; at most 100000000 seeds without
    /// --until-found
    #[arg(long, value_name = "A..B", value_parser = options::seeds, default_value = "0..2000",
          allow_negative_numbers = true)]
    seeds: Range<u64>,
    /// Use this scenario instead of each bug's default
    #[arg(long, value_name = "SCENARIO")]
    scenario: Option<String>,
    /// If --seeds does not detect a bug, continue to the first detection or to this seed
    #[arg(long, value_name = "B", value_parser = options::number, allow_negative_numbers = true)]
    rare: Option<u64>,
    /// Stop at the lowest seed that detects each bug; detection rates are then biased
    #[arg(long)]
    until_found: bool,
    /// Do not shrink the first failure
    #[arg(long)]
    no_shrink: bool,
    /// Number of threads (1 to 1024); does not affect results [default: all cores]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
    /// Maximum number of configurations that a history checker explores per object before the run is
    /// inconclusive
    #[arg(long, value_name = "N", default_value_t = RunOptions::QUIET.check_budget,
          value_parser = options::number, allow_negative_numbers = true)]
    check_budget: u64,
    /// Print one JSON object instead of text
    #[arg(long)]
    json: bool,
    /// Write `planted-bugs.md` and `planted-bugs.json`, or `guided-search.md`, into this folder
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    out: Option<PathBuf>,
}

pub(crate) fn main(catalog: &[Entry], args: &Args) -> Result<Exit, Failure> {
    let is_guided = args.strategy == Strategy::Guided;
    check_flags(args)?;
    if !args.until_found {
        options::limit_seeds(&args.seeds, "--until-found")?;
    }
    if args.rare.is_some_and(|rare| rare <= args.seeds.end) {
        console::warn("--rare has no effect unless it exceeds the end of --seeds");
    }
    let mut targets = hunt::targets(catalog, &args.bugs, args.scenario.as_deref())?;
    if is_guided && args.scenario.is_none() {
        targets.iter_mut().for_each(hunt::Target::use_explore_scenario);
    }
    super::debug_build::note();
    let loaded = targets.iter().map(|one| one.load(catalog)).collect::<Result<Vec<_>, _>>()?;
    if let Some(folder) = &args.out {
        // Ignore an error here: the checks below report that the files cannot be written.
        let _ = std::fs::create_dir_all(folder);
        if is_guided {
            results::probe_output(&folder.join(guided::PAGE), Kind::HuntTable)?;
        }
        for name in [PAGE, DATA] {
            results::probe_file(&folder.join(name), &[])?;
        }
    }
    let config = Config {
        seeds: args.seeds.clone(),
        rare: args.rare,
        until_found: args.until_found,
        shrink: !args.no_shrink,
        options: options::runner(args.jobs, args.check_budget),
    };
    hunt::check_canary(&canary::scenario()?, PROPERTY, config.options)?;
    let done: Arc<Mutex<Vec<&'static str>>> = Arc::default();
    let completed = Arc::clone(&done);
    let _interrupt_guard = interrupt::on_interrupt(move || {
        let completed = lock(&completed);
        format!("interrupted; bugs completed ({}): {}\n", completed.len(), completed.join(", "))
    });
    if is_guided {
        return guided::main(&targets, &loaded, args, |bug| lock(&done).push(bug));
    }
    let mut rows = Vec::new();
    for (one, loaded) in targets.iter().zip(&loaded) {
        let row = one.hunt(loaded, catalog, &config)?;
        lock(&done).push(row.bug);
        rows.push(row);
    }
    let table = Table {
        version: env!("CARGO_PKG_VERSION"),
        seeds: [args.seeds.start, args.seeds.end],
        until_found: args.until_found,
        rare: args.rare.filter(|rare| *rare > args.seeds.end),
        rows,
    };
    let written = args.out.as_deref().map_or(Ok(()), |folder| write(folder, &table));
    console::out(&if args.json { table.json() } else { table.text() })?;
    written?;
    Ok(verdict(&table))
}

/// Rejects flags that do not apply to the selected strategy.
fn check_flags(args: &Args) -> Result<(), Failure> {
    match args.strategy {
        Strategy::Random if args.seed.or(args.runs).or(args.swarm_runs).is_some() => {
            Err(Failure::new(
                "--seed, --runs and --swarm-runs apply only to a guided search",
                "add --strategy guided, or use --seeds A..B",
            ))
        }
        Strategy::Guided if args.seeds != DEFAULT_SEEDS || args.rare.is_some() => {
            Err(Failure::new(
                "--seeds and --rare do not apply to a guided search",
                "use --seed N and --runs N",
            ))
        }
        _ => Ok(()),
    }
}

pub(super) const PAGE: &str = "planted-bugs.md";
pub(super) const DATA: &str = "planted-bugs.json";

fn write(folder: &Path, table: &Table) -> Result<(), Failure> {
    results::put_file(&folder.join(PAGE), table.markdown())?;
    results::put_file(&folder.join(DATA), table.pretty())
}

/// Reports the undetected bugs on stderr, and returns the exit code.
fn verdict(table: &Table) -> Exit {
    let of = |outcome: Outcome| {
        let rows = table.rows.iter().filter(move |row| row.outcome == outcome);
        rows.map(|row| row.bug).collect::<Vec<_>>().join(", ")
    };
    let (missed, unreached) = (of(Outcome::NotFound), of(Outcome::NeverReached));
    let [from, to] = [table.seeds[0], table.rare.unwrap_or(table.seeds[1])];
    if !missed.is_empty() {
        console::err(&format!("not found with the seeds {from}..{to}: {missed}\n"));
    }
    if !unreached.is_empty() {
        console::err(&format!(
            "never reached with the seeds {from}..{to}, so the result is inconclusive: {unreached}\n"
        ));
    }
    for row in table.rows.iter().filter(|row| row.unrelated_failures > 0) {
        console::warn(&format!(
            "{}: {} of {} seeds also fail without the bug and do not count; sweep the scenario \
             without it",
            row.bug, row.unrelated_failures, row.seeds
        ));
    }
    if !missed.is_empty() {
        Exit::Violated
    } else if table.rows.iter().all(|row| row.outcome == Outcome::Found) {
        Exit::Held
    } else {
        Exit::Inconclusive
    }
}
