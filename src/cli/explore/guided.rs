//! `rehearsal explore --strategy guided`: coverage-guided search over fault schedules.

use std::path::Path;

use rehearsal_experiments::explore::{Counterexample, Exploration, Guided};
use rehearsal_scenarios::Loaded;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::record::Measured;
use rehearsal_sim::vocabulary::labelled;
use serde_json::json;

use super::Args;
use super::save::save;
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
    let runs = if bin::is_set() { bin::EXPLORE_RUNS } else { Guided::DEFAULT_RUNS };
    let result = Guided::default()
        .seed(seed)
        .runs(args.runs.unwrap_or(runs))
        .options(options::runner(args.jobs, args.scenario.check_budget))
        .search(&loaded)?;
    // The violation is printed even if its file cannot be written.
    let found = result.counterexample.as_ref();
    let saved = found.map(|found| save(&shelf, "guided", "toml", &found.scenario)).transpose();
    let file = saved.as_ref().ok().and_then(Option::as_deref);
    let output = Output { args, loaded: &loaded, seed, result: &result, file };
    console::out(&if args.json { output.json() } else { output.text() })?;
    saved.map(|_| run::exit(result.verdict()))
}

struct Output<'a> {
    args: &'a Args,
    loaded: &'a Loaded,
    seed: u64,
    result: &'a Exploration,
    file: Option<&'a Path>,
}

impl Output<'_> {
    /// The command line that applies `subcommand` to the saved counterexample.
    fn command(&self, subcommand: &str) -> Option<String> {
        let saved = options::Scenario {
            source: self.file?.display().to_string(),
            set: Vec::new(),
            bug: Vec::new(),
            matrix: Vec::new(),
            ..self.args.scenario.at(None)
        };
        Some(saved.words(subcommand).join(" "))
    }

    fn json(&self) -> String {
        let Output { loaded, seed, result, .. } = self;
        let head = result.counterexample.as_ref().map(|found| &found.record.head);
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
            "counterexample": head.map(|head| json!({
                "file": self.file.map(Path::to_string_lossy),
                "seed": head.seed,
                "digest": head.digest,
                "reproduce": self.command("run"),
                "shrink": self.command("shrink"),
            })),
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
        let Some(Counterexample { record, .. }) = &result.counterexample else {
            return text + &labelled(loaded.entry.vocabulary().properties, &self.checks());
        };
        text += &print::violations(record, &record.head.violations, None);
        if let (Some(file), Some(run), Some(shrink)) =
            (self.file, self.command("run"), self.command("shrink"))
        {
            let file = results::display_path(file);
            text +=
                &format!("\nscenario:     {file}\nreproduce:    {run}\nminimize:     {shrink}\n");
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
