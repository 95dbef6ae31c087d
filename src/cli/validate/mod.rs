//! `rehearsal validate`: compares simulated results with theory, papers and real products.
//!
//! Each verdict is printed as soon as it is known, so an interrupt loses only unfinished checks.

mod page;
mod table;

use std::path::PathBuf;

use rehearsal_experiments::validate::{self, Config, Verdict};
use rehearsal_scenarios::Request;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::Watch;
use rehearsal_sim::record::Head;

use super::{Exit, Failure, options, say};

/// What `validate` takes.
#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Topics (`raft`), numbers of checks (`R2`), or files of expectations (`my.expect.toml`)
    /// [default: the cheap checks of every topic]
    #[arg(value_name = "TOPIC", value_hint = clap::ValueHint::FilePath)]
    topics: Vec<String>,
    /// Every check, not only the cheap ones; topics that are named have all of theirs anyway
    #[arg(long)]
    all: bool,
    /// So many runs of every point, instead of what the files demand; with too few a check fails
    #[arg(long, value_name = "N", value_parser = some, allow_negative_numbers = true)]
    runs: Option<u64>,
    /// Change a setting at every point, to see whether a check notices: `--set load-balancing.demand=10ms`
    /// (repeatable)
    #[arg(long, value_name = "KEY=VALUE")]
    set: Vec<String>,
    /// The first seed; other seeds should say the same
    #[arg(long, value_name = "N", value_parser = options::seed, allow_negative_numbers = true,
          default_value_t = 0)]
    seed: u64,
    /// Threads; the results do not depend on them [default: all cores]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
    /// Print one JSON object instead of a table
    #[arg(long)]
    json: bool,
    /// Write the tables of these topics, with pictures, into `validation.md` of this folder
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    out: Option<PathBuf>,
}

/// Reads a number of runs; none would check nothing.
fn some(text: &str) -> Result<u64, String> {
    match options::number(text)? {
        0 => Err("nothing would be checked; write at least 1".to_owned()),
        runs => Ok(runs),
    }
}

/// Runs the checks that are asked for.
pub(super) fn main(catalog: &[Entry], args: &Args) -> Result<Exit, Failure> {
    let mut checks = validate::load(&args.topics, &args.set, catalog, crate::trials::ALL)?;
    checks.retain(|check| args.all || !args.topics.is_empty() || check.is_in_suite);
    let options = options::runner(args.jobs, Watch::QUIET.check_budget);
    let config = Config { runs: args.runs, first_seed: args.seed, reproduce, options };
    let mut verdicts: Vec<Verdict> = Vec::new();
    validate::run(&checks, &config, &mut |check, verdict| {
        if !args.json {
            say::out(&table::text(&verdict))?;
        }
        if let Some(folder) = &args.out {
            page::write(folder, check, &verdict)?;
        }
        verdicts.push(verdict);
        Ok(())
    })?;
    say::out(&if args.json { table::json(&verdicts) } else { table::summary(&verdicts) })?;
    let all_hold = verdicts.iter().all(|verdict| verdict.holds);
    Ok(if all_hold { Exit::Held } else { Exit::Violated })
}

fn reproduce(request: &Request<'_>, head: &Head) -> String {
    let scenario = options::Scenario {
        source: request.source.to_owned(),
        set: request.set.to_vec(),
        bug: request.bug.to_vec(),
        matrix: request.matrix.to_vec(),
        point: request.point,
        check_budget: Watch::QUIET.check_budget,
    };
    scenario.reproduce(head)
}
