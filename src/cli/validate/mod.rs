//! `rehearsal validate`: compares simulated results with theory, papers and real products.
//!
//! Each verdict is printed as soon as it is known, so an interrupt loses only unfinished checks.

mod page;
mod recordings;
mod table;

use std::path::PathBuf;

use rehearsal_experiments::validate::{self, Config, Verdict};
use rehearsal_scenarios::Request;
use rehearsal_scenarios::validation::MAX_RUNS;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::RunSummary;

use super::{Exit, Failure, console, options};

/// Arguments of `validate`.
#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Topics (`raft`), check ids (`R2`, `raft/R2`) or check files (`my.expect.toml`) [default: the
    /// quick checks of every topic]. `recordings` compares with real clusters instead, optionally
    /// followed by a product (`kafka`) or by scenario files that you have recorded
    #[arg(value_name = "TOPIC", value_hint = clap::ValueHint::FilePath)]
    topics: Vec<String>,
    /// Include the slow checks; a named topic always includes them
    #[arg(long)]
    all: bool,
    /// Override the number of runs per point; a check fails with too few
    #[arg(long, value_name = "N", value_parser = run_count, allow_negative_numbers = true)]
    runs: Option<u64>,
    /// Override a setting at every point: `--set load-balancing.demand=10ms` (repeatable)
    #[arg(long, value_name = "KEY=VALUE")]
    set: Vec<String>,
    /// Run each check with a deliberately wrong setting, and succeed if every check rejects it
    #[arg(long, conflicts_with_all = ["set", "out"])]
    wrong: bool,
    /// First seed
    #[arg(long, value_name = "N", value_parser = options::seed, allow_negative_numbers = true,
          default_value_t = 0)]
    seed: u64,
    /// Number of threads (1 to 1024); does not affect results [default: all cores]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
    /// Print one JSON object instead of a table
    #[arg(long)]
    json: bool,
    /// Write the tables and plots to `validation.md` in this folder. For recordings, the file is
    /// `recordings.html`, and the default folder is `results`
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    out: Option<PathBuf>,
}

fn run_count(text: &str) -> Result<u64, String> {
    match options::number(text)? {
        0 => Err("nothing would be checked; write at least 1".to_owned()),
        runs if runs > MAX_RUNS => Err(format!("the limit is {MAX_RUNS} runs")),
        runs => Ok(runs),
    }
}

/// Runs the selected checks.
pub(super) fn main(catalog: &[Entry], args: &Args) -> Result<Exit, Failure> {
    if args.topics.is_empty() {
        super::debug_build::note(); // even loading every check is slow
    }
    let options = options::runner(args.jobs, RunOptions::QUIET.check_budget);
    let config = Config { runs: args.runs, first_seed: args.seed, reproduce, options };
    match args.topics.iter().position(|topic| topic == validate::recordings::TOPIC) {
        Some(0) => return recordings::main(catalog, args, &config),
        Some(_) => {
            let message = "`recordings` cannot be combined with other topics";
            return Err(Failure::new(message, "run `validate recordings` separately"));
        }
        None => {}
    }
    let mut checks = validate::load(&args.topics, &args.set, catalog, crate::trials::ALL)?;
    checks.retain(|file| args.all || !args.topics.is_empty() || file.check.is_in_suite);
    if args.wrong {
        checks.iter_mut().try_for_each(validate::apply_wrong_setting)?;
    }
    let mut verdicts: Vec<Verdict> = Vec::new();
    validate::run(&checks, &config, &mut |check, mut verdict| {
        if args.wrong {
            verdict.holds = verdict.rejected;
        }
        if !args.json {
            console::out(&table::text(&verdict, args.wrong))?;
        }
        if let Some(folder) = &args.out {
            page::write(folder, check, &verdict)?;
        }
        verdicts.push(verdict);
        Ok(())
    })?;
    console::out(&if args.json {
        table::json(&verdicts)
    } else {
        table::summary(&verdicts, args.wrong)
    })?;
    let all_hold = verdicts.iter().all(|verdict| verdict.holds);
    Ok(if all_hold { Exit::Held } else { Exit::Violated })
}

fn reproduce(request: &Request<'_>, head: &RunSummary) -> String {
    let scenario = options::Scenario {
        source: request.source.to_owned(),
        set: request.set.to_vec(),
        bug: request.bug.to_vec(),
        matrix: request.matrix.to_vec(),
        point: request.point,
        check_budget: RunOptions::QUIET.check_budget,
    };
    scenario.reproduce(head)
}
