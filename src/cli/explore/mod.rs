//! `rehearsal explore`: searches the executions of a scenario for a violation.

mod exhaustive;
mod guided;
mod progress;
mod save;

use std::path::PathBuf;

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::time::Span;

use super::{Exit, Failure, options};

pub(super) use guided::runs;

#[derive(clap::ValueEnum, Clone, Copy, Debug, PartialEq, Eq)]
enum Strategy {
    /// Mutate the fault schedules that reach rare states
    Guided,
    /// Check every execution within the bounds of the scenario's `exhaustive` table
    Exhaustive,
}

/// Arguments of `explore`.
#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Search strategy
    #[arg(long, value_enum, default_value = "guided")]
    strategy: Strategy,
    /// Random seed of the search [default: the scenario's seed]
    #[arg(long, value_name = "N", value_parser = options::seed, allow_negative_numbers = true)]
    seed: Option<u64>,
    /// Maximum number of runs of a guided search [default: 20000, 200 with --bin, none with --budget]
    #[arg(long, value_name = "N", value_parser = runs, allow_negative_numbers = true)]
    runs: Option<u64>,
    /// Search for this long, such as `3m`, unless --runs ends it sooner
    #[arg(long, value_name = "TIME", value_parser = Span::parse)]
    budget: Option<Span>,
    /// Continue after a violation, and report each distinct one once
    #[arg(long)]
    keep_going: bool,
    /// Accept a known failure: a property, or `PROPERTY: TEXT` with a part of its message
    #[arg(long, value_name = "NAME")]
    accept: Vec<String>,
    #[command(flatten)]
    exhaustive: exhaustive::Args,
    /// Number of threads (1 to 1024); does not affect results [default: all cores]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
    /// Print one JSON object instead of text
    #[arg(long)]
    json: bool,
    /// Output folder for a counterexample
    #[arg(long, value_name = "DIR", default_value = "results", value_hint = clap::ValueHint::DirPath)]
    out: PathBuf,
    #[command(flatten)]
    scenario: options::Scenario,
}

pub(crate) fn main(catalog: &[Entry], args: &Args) -> Result<Exit, Failure> {
    match args.strategy {
        Strategy::Guided if args.exhaustive.is_set() => Err(Failure::new(
            "--max-depth and --max-memory do not apply to guided search",
            "add --strategy exhaustive",
        )),
        Strategy::Exhaustive if args.runs.is_some() => Err(Failure::new(
            "--runs does not apply to exhaustive search",
            "limit the search with --max-depth or --max-memory",
        )),
        Strategy::Exhaustive
            if args.budget.is_some() || args.keep_going || !args.accept.is_empty() =>
        {
            Err(Failure::new(
                "--budget, --keep-going and --accept do not apply to exhaustive search",
                "use guided search, or limit the search with --max-depth or --max-memory",
            ))
        }
        Strategy::Exhaustive if super::bin::is_set() => Err(Failure::new(
            "exhaustive search cannot copy the state of an external program",
            "use guided search with --bin",
        )),
        Strategy::Guided => guided::main(catalog, args),
        Strategy::Exhaustive => exhaustive::main(catalog, args),
    }
}
