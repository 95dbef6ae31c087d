//! `rehearsal explore --strategy exhaustive`: bounded model checking.

use std::io::IsTerminal as _;

use rehearsal_experiments::exhaustive::{Error, Options, Statistics, explore};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::quantity::Decimal;
use rehearsal_sim::record::RunVerdict;
use rehearsal_sim::vocabulary::labelled;
use serde_json::json;

use super::save::save;
use crate::cli::print::{GREEN, PLAIN, RED, YELLOW};
use crate::cli::results::ResultsDir;
use crate::cli::{Exit, Failure, console, options};

#[derive(clap::Args, Debug)]
#[group(id = "exhaustive")]
pub(super) struct Args {
    /// Stop an exhaustive search as inconclusive after executions of this many steps
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    max_depth: Option<u32>,
    /// Stop an exhaustive search as inconclusive at about this much memory [default: 2GiB]
    #[arg(long, value_name = "SIZE", value_parser = size)]
    max_memory: Option<u64>,
}

impl Args {
    pub(super) fn is_set(&self) -> bool {
        self.max_depth.is_some() || self.max_memory.is_some()
    }
}

fn size(text: &str) -> Result<u64, String> {
    let units = [("MB", 1_000_000), ("MiB", 1 << 20), ("GB", 1_000_000_000), ("GiB", 1 << 30)];
    Decimal::split(text)
        .and_then(|(number, unit)| number.times(units.iter().find(|one| one.0 == unit.trim())?.1))
        .filter(|bytes| *bytes > 0)
        .ok_or_else(|| "expected a positive size in MB, MiB, GB or GiB, like 512MiB".to_owned())
}

pub(super) fn main(catalog: &[Entry], args: &super::Args) -> Result<Exit, Failure> {
    let mut scenario = args.scenario.clone();
    scenario.set.extend(args.seed.map(|seed| format!("seed={seed}")));
    let loaded = scenario.load(catalog)?;
    let shelf = ResultsDir::new(&args.out, &loaded.name)?;
    let mut limits = Options::default();
    limits.jobs = args.jobs.map_or(limits.jobs, usize::from);
    limits.max_memory = args.exhaustive.max_memory.unwrap_or(limits.max_memory);
    limits.max_depth = args.exhaustive.max_depth;
    limits.check_budget = args.scenario.check_budget;
    limits.progress = progress;
    crate::cli::debug_build::note();
    let report = explore(&loaded, &limits).map_err(|error| failure(&error, catalog))?;

    let found = report.counterexample.as_ref();
    let saved = found.map(|found| save(&shelf, "exhaustive", "txt", &found.script)).transpose();
    let file = saved.as_ref().ok().and_then(Option::as_ref).map(|file| file.to_string_lossy());
    let reproduce =
        file.as_ref().map(|file| format!("{} script {}", options::program(), options::file(file)));
    let (exit, colour, verdict, summary) = match report.verdict {
        RunVerdict::Pass => {
            (Exit::Held, GREEN, "PASS", "the bounds were exhausted without a violation")
        }
        RunVerdict::Fail => (Exit::Violated, RED, "FAIL", "found a shortest counterexample"),
        RunVerdict::Inconclusive => {
            (Exit::Inconclusive, YELLOW, "INCONCLUSIVE", "the check is incomplete")
        }
    };
    console::out(&if args.json {
        let mut object = json!(report);
        object["version"] = json!(env!("CARGO_PKG_VERSION"));
        object["strategy"] = json!("exhaustive");
        object["scenario"] = json!(loaded.plan.scenario);
        object["protocol"] = json!(loaded.entry.name);
        object["seed"] = json!(loaded.plan.seed);
        object["violations"] = json!(found.map(|found| &found.violation).as_slice());
        if found.is_some() {
            object["counterexample"]["file"] = json!(file);
            object["counterexample"]["reproduce"] = json!(reproduce);
        }
        format!("{object}\n")
    } else {
        let reproduce = reproduce.map_or(String::new(), |line| format!("reproduce      {line}\n"));
        let name = console::escape_controls(&loaded.plan.scenario);
        let report = labelled(loaded.entry.vocabulary().properties, &report.to_string());
        format!("{report}{reproduce}\n{colour}{verdict}{PLAIN}  {name}: {summary}\n")
    })?;
    saved.map(|_| exit)
}

/// Prints the statistics after each search depth, once the search is large and if stderr is a
/// terminal.
fn progress(statistics: &Statistics) {
    if statistics.states > 2_000_000 && std::io::stderr().is_terminal() {
        console::err(&format!("{statistics}\n"));
    }
}

fn failure(error: &Error, catalog: &[Entry]) -> Failure {
    let explorable = catalog.iter().filter(|entry| entry.explorer().is_some());
    let names = Vec::from_iter(explorable.map(|entry| entry.name)).join(", ");
    let help = match error {
        Error::NotReproduced(_) => {
            "check that the protocol is deterministic, and that values that compare equal behave alike".to_owned()
        }
        Error::NotExplorable(_) if !names.is_empty() => {
            format!("use --strategy guided; exhaustive search supports {names}")
        }
        _ => "use --strategy guided".to_owned(),
    };
    Failure::new(error.to_string(), help)
}
