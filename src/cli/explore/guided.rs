//! `rehearsal explore --strategy guided`: coverage-guided search over fault schedules.

use std::path::Path;
use std::time::Duration;

use rehearsal_experiments::explore::{Counterexample, Exploration, Guided};
use rehearsal_scenarios::Loaded;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::record::Measured;
use rehearsal_sim::vocabulary::labelled;
use serde_json::{Map, json};

use super::Args;
use super::progress::Progress;
use crate::cli::console::{self, escape_controls};
use crate::cli::print::{self, BOLD, PLAIN, counted};
use crate::cli::results::{self, ResultsDir};
use crate::cli::{Exit, Failure, bin, options, run};

/// Parses a run limit.
pub(crate) fn runs(text: &str) -> Result<u64, String> {
    let runs = options::number(text).ok().filter(|runs| *runs > 0);
    runs.ok_or_else(|| "expected a positive number of runs, like 500 or 20_000".to_owned())
}

pub(super) fn main(catalog: &[Entry], args: &Args) -> Result<Exit, Failure> {
    let mut loaded = args.scenario.load(catalog)?;
    if bin::is_set() && loaded.swarm.is_none() {
        // Maelstrom programs need not survive crashes or duplicate requests, so inject only
        // partitions.
        let servers = loaded.plan.nodes.iter().filter(|node| node.role == 0).count();
        let mut scenario = args.scenario.clone();
        scenario.set.push(format!("swarm.sizes=[{servers}]"));
        scenario.set.push(r#"swarm.families=["partition", "bridge", "ring"]"#.to_owned());
        loaded = scenario.load_all_quietly(catalog)?.points.remove(0);
    }
    let shelf = ResultsDir::new(&args.out, &loaded.name)?;
    let seed = args.seed.unwrap_or(loaded.plan.seed);
    options::warn_unused_seed(&args.scenario.set, seed);
    bin::require_repeatable("explore", &loaded, seed)?;
    let budget = args.budget.map(|time| Duration::from_nanos(time.0));
    let runs = match budget {
        Some(_) => u64::MAX,
        None if bin::is_set() => bin::EXPLORE_RUNS,
        None => Guided::DEFAULT_RUNS,
    };
    let accepted = Vec::from_iter(args.accept.iter().map(|name| &*name.clone().leak())).leak();
    let mut search = Guided::default()
        .seed(seed)
        .runs(args.runs.unwrap_or(runs))
        .accept(accepted)
        .options(options::runner(args.jobs, args.scenario.check_budget));
    search = budget.into_iter().fold(search, Guided::time_budget);
    if args.keep_going {
        search = search.keep_going();
    }
    let mut progress = Progress::start(budget, args.keep_going);
    let result = search.search_and_watch(&loaded, &mut |result| progress.update(result, &shelf))?;
    // A violation is printed even if its file cannot be written.
    let saved = progress.into_files();
    let files = saved.iter().map(|file| file.as_deref().ok()).collect();
    let output = Output { args, loaded: &loaded, seed, result: &result, files };
    console::out(&if args.json { output.json() } else { output.text() })?;
    saved.into_iter().try_for_each(|file| file.map(drop)).map(|()| run::exit(result.verdict()))
}

struct Output<'a> {
    args: &'a Args,
    loaded: &'a Loaded,
    seed: u64,
    result: &'a Exploration,
    /// The file of each counterexample.
    files: Vec<Option<&'a Path>>,
}

impl Output<'_> {
    /// The command line that applies `subcommand` to a saved counterexample.
    fn command(&self, subcommand: &str, file: &Path) -> String {
        let saved = options::Scenario {
            source: file.display().to_string(),
            set: Vec::new(),
            bug: Vec::new(),
            matrix: Vec::new(),
            ..self.args.scenario.at(None)
        };
        saved.words(subcommand).join(" ")
    }

    fn json(&self) -> String {
        let Output { loaded, seed, result, .. } = self;
        let head = result.counterexample.as_ref().map(|found| &found.record.head);
        let describe = |(found, file): (&Counterexample, &Option<&Path>)| {
            json!({
                "file": file.map(Path::to_string_lossy),
                "seed": found.record.head.seed,
                "digest": found.record.head.digest,
                "violations": found.record.head.violations,
                "reproduce": file.map(|file| self.command("run", file)),
                "shrink": file.map(|file| self.command("shrink", file)),
            })
        };
        let all = Vec::from_iter(result.counterexamples().zip(&self.files).map(describe));
        let accepted = result.accepted.iter().map(|(name, runs)| (name.clone(), json!(runs)));
        let object = json!({
            "version": env!("CARGO_PKG_VERSION"),
            "strategy": "guided",
            "scenario": loaded.plan.scenario,
            "protocol": loaded.entry.name,
            "seed": seed,
            "verdict": result.verdict(),
            "reason": result.why_inconclusive(),
            "runs": result.runs,
            "useful_runs": result.useful_runs,
            "undecided_runs": result.undecided_runs,
            "states": result.states,
            "evidence": result.evidence,
            "skipped_expectations": result.skipped_expectations,
            "violations": head.map_or(&[][..], |head| &head.violations),
            "counterexample": all.first(),
            "counterexamples": all,
            "accepted": Map::from_iter(accepted),
        });
        format!("{object}\n")
    }

    fn text(&self) -> String {
        let Output { loaded, seed, result, .. } = self;
        let mut text = format!(
            "{}  {BOLD}{}{PLAIN}\n{} · guided search with seed {seed} · {} · {}\n",
            print::badge(result.verdict()),
            escape_controls(&loaded.plan.title),
            escape_controls(&loaded.plan.scenario),
            counted(result.runs, "run"),
            counted(result.states, "abstract state"),
        );
        for (name, runs) in &result.accepted {
            let ended = format!("ended {}", counted(*runs, "run"));
            let outcome = if *runs == 0 { "never occurred" } else { &ended };
            text += &format!("accepted      {}, which {outcome}\n", escape_controls(name));
        }
        if result.counterexample.is_none() {
            return text + &labelled(loaded.entry.vocabulary().properties, &self.checks());
        }
        for (found, file) in result.counterexamples().zip(&self.files) {
            let Counterexample { record, panic_location, .. } = found;
            text += &print::violations(record, &record.head.violations, panic_location.as_deref());
            if let Some(file) = file {
                let [run, shrink] = ["run", "shrink"].map(|name| self.command(name, file));
                let file = results::display_path(file);
                text += &format!(
                    "\nscenario:     {file}\nreproduce:    {run}\nminimize:     {shrink}\n"
                );
            }
        }
        text
    }

    /// Summarizes the checks that a search exercised without finding a violation.
    fn checks(&self) -> String {
        let Exploration { evidence, skipped_expectations, .. } = self.result;
        let expectations = evidence.expectations.iter().filter(|(name, _)| {
            Measured::required_property(name).is_none_or(|it| !evidence.properties.contains_key(it))
        });
        let share = (100 * self.result.useful_runs).checked_div(self.result.runs).unwrap_or(0);
        let mut text = format!("\nuseful        {share} % of the runs did useful work\n");
        if self.result.undecided_runs > 0 {
            let runs = print::counted(self.result.undecided_runs, "run");
            text += &format!(
                "undecided     a check in {runs}; a higher --check-budget may decide it\n"
            );
        }
        for (name, total) in evidence.properties.iter().chain(expectations) {
            let (name, examined) = (escape_controls(name), print::grouped(total.examined));
            text += &match total.runs {
                0 => format!("not exercised {name}\n"),
                runs => format!(
                    "checked       {name}: {examined} {} in {}\n",
                    total.unit,
                    counted(runs, "run")
                ),
            };
        }
        for name in skipped_expectations {
            text += &format!(
                "skipped       {}: depends on the fault schedule\n",
                escape_controls(name)
            );
        }
        for line in evidence.warning_lines(self.result.runs) {
            text += &format!("warning       {}\n", escape_controls(&line));
        }
        text + &match self.result.why_inconclusive() {
            Some(reason) => format!("\ninconclusive: {}\n", escape_controls(&reason)),
            None => "\nNo violation found. More --runs or another --seed may still find one.\n"
                .to_owned(),
        }
    }
}
