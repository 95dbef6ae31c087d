//! `rehearsal search`: varies one setting until a criterion holds.

use std::collections::BTreeMap;
use std::ops::Range;

use rehearsal_experiments::compare::default_seeds;
use rehearsal_experiments::search::{
    self, Answer, Boundary, Criterion, Evaluation, Outcome, Search, Vary,
};
use rehearsal_experiments::table::table;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::RunOptions;
use serde::Serialize;

use super::print::{self, BOLD, DIM, GREEN, PLAIN, RED, YELLOW};
use super::{Exit, Failure, console, exec, idle, options};

/// The number of seeds for each value if `--seeds` is not given.
const DEFAULT_SEEDS: u64 = 20;

/// Arguments of `search`.
#[derive(clap::Args, Debug)]
#[command(after_help = "\
Examples:
  rehearsal search ping/spike --vary cluster.servers=1..20 --until \"p99 < 100ms\"
  rehearsal search ping/quiet --vary network.loss=0..0.5 --until \"throughput < 150/s\"

Criteria: p50, p90, p95, p99, p999, throughput, error_rate, unavailable, recovered, leaders and metric.NAME
with < or > and a bound; or a property such as linearizable. Append `during 5s..10s` to set a window.")]
pub(crate) struct Args {
    #[command(flatten)]
    scenario: options::Scenario,
    /// Setting and values to search: `cluster.servers=1..50`, `workload.rate=100/s..5000/s`, or a list;
    /// a range has at most 1000000 values
    #[arg(long, value_name = "KEY=FROM..TO", value_parser = search::vary)]
    vary: Vary,
    /// Criterion to meet: `"p99 < 100ms"`, `"metric.retries < 10"`, `linearizable`
    #[arg(long, value_name = "CRITERION", value_parser = search::criterion)]
    until: Criterion,
    /// Seeds for each value, such as `0..50`; at most 100000 runs per search step [default: 20 seeds,
    /// starting at the scenario's seed]
    #[arg(long, value_name = "A..B", value_parser = options::seeds, allow_negative_numbers = true)]
    seeds: Option<Range<u64>>,
    /// Number of threads (1 to 1024); does not affect results [default: all cores]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
    /// Print one JSON object instead of text
    #[arg(long)]
    json: bool,
}

#[derive(Serialize)]
struct Output<'a> {
    scenario: &'a str,
    title: &'a str,
    version: &'a str,
    key: &'a str,
    until: &'a str,
    seeds: [u64; 2],
    /// The outcome of the search: `found`, `everywhere`, `nowhere`, `unclear` or `not_monotone`.
    verdict: &'static str,
    /// The value closest to the threshold at which the criterion holds.
    holds_at: Option<&'a str>,
    /// The value closest to the threshold at which the criterion fails with statistical
    /// significance.
    fails_at: Option<&'a str>,
    tried: Vec<&'a Evaluation>,
    broken: Vec<String>,
    reproduce: Option<String>,
}

pub(crate) fn main(catalog: &[Entry], args: &Args) -> Result<Exit, Failure> {
    if args.vary.key == "seed" {
        return Err(Failure::new(
            "cannot vary the seed: every value runs with the same seeds",
            "use `sweep` to find failing seeds",
        ));
    }
    for (key, flag) in [(args.vary.key.as_str(), "--vary"), ("expect", "--until")] {
        if options::setting(&args.scenario.set, key).is_some() {
            console::warn(&format!(
                "--set {} has no effect: {flag} replaces it",
                console::escape_controls(key)
            ));
        }
    }
    let search =
        Search { catalog, request: args.scenario.request(), vary: &args.vary, until: &args.until };
    // Load both ends of the range, to report invalid input before anything runs.
    let mut first = search.load(0)?;
    search.load(args.vary.values.len() - 1)?;
    super::bin::attach(std::slice::from_mut(&mut first))?;
    options::print_diagnostics(&first.remarks);
    let plan = &first.plan;
    let seeds = args.seeds.clone().unwrap_or_else(|| default_seeds(plan.seed, DEFAULT_SEEDS));
    options::warn_unused_seed(&args.scenario.set, seeds.start);
    let Outcome { mut found, evaluations: tried, violating_runs: broken } =
        search.run(&seeds, options::runner(args.jobs, args.scenario.check_budget))?;
    let is_idle = match found {
        Boundary::From { holds, .. } | Boundary::UpTo { holds, .. } => {
            is_idle(&search, holds, &seeds)?
        }
        Boundary::Everywhere | Boundary::Nowhere => {
            is_idle(&search, 0, &seeds)? && is_idle(&search, args.vary.values.len() - 1, &seeds)?
        }
        _ => false,
    };
    if is_idle {
        console::warn(idle::REASON);
        found = Boundary::Unclear;
    }
    let broken = broken.iter().map(|(index, head)| {
        let scenario = options::Scenario { set: search.overrides(*index), ..args.scenario.clone() };
        let property = &head.violations[0].property;
        let name = if args.json { property } else { head.label(property) };
        format!("{name}: {}", scenario.reproduce(head))
    });
    let report = Report { is_idle, args, seeds, tried, broken: broken.collect() };
    let (title, scenario) = (plan.title.clone(), plan.scenario.clone());
    let text = if args.json {
        format!("{}\n", report.output(found, &title, &scenario))
    } else {
        report.text(found, &title, &scenario)
    };
    console::out(&text)?;
    Ok(match found {
        _ if !report.broken.is_empty() => Exit::Violated,
        Boundary::From { .. } | Boundary::UpTo { .. } | Boundary::Everywhere => Exit::Held,
        Boundary::Nowhere => Exit::Violated,
        Boundary::Unclear | Boundary::NotMonotone(_) => Exit::Inconclusive,
    })
}

/// Whether the runs at value `index` are idle with every seed. It stops at the first active run,
/// which is usually the first run.
fn is_idle(search: &Search<'_>, index: usize, seeds: &Range<u64>) -> Result<bool, Failure> {
    let loaded = search.load(index)?;
    let watch = RunOptions { check_budget: 1, ..RunOptions::QUIET };
    for seed in seeds.clone() {
        let head = exec::run(&loaded.entry, &*exec::plan(&loaded, seed)?, seed, &watch)?.head;
        if !idle::run(&head, search.until.text.starts_with("metric.")) {
            return Ok(false);
        }
    }
    Ok(true)
}

struct Report<'a> {
    is_idle: bool,
    args: &'a Args,
    seeds: Range<u64>,
    tried: BTreeMap<usize, Evaluation>,
    /// Runs that ended with a violation unrelated to the criterion, each as its property and the
    /// command that reproduces it.
    broken: Vec<String>,
}

impl Report<'_> {
    fn value(&self, index: usize) -> &str {
        &self.args.vary.values[index]
    }

    fn reproduce(&self, index: usize) -> String {
        let mut scenario = self.args.scenario.clone();
        scenario.set.push(format!("{}={}", self.args.vary.key, self.value(index)));
        scenario.words("run").join(" ")
    }

    fn output(&self, found: Boundary, title: &str, scenario: &str) -> String {
        let (verdict, holds, fails) = match found {
            Boundary::From { holds, fails } | Boundary::UpTo { holds, fails } => {
                ("found", Some(holds), fails)
            }
            Boundary::Everywhere => ("everywhere", None, None),
            Boundary::Nowhere => ("nowhere", None, None),
            Boundary::Unclear => ("unclear", None, None),
            Boundary::NotMonotone(_) => ("not_monotone", None, None),
        };
        let output = Output {
            scenario,
            title,
            version: env!("CARGO_PKG_VERSION"),
            key: &self.args.vary.key,
            until: &self.args.until.text,
            seeds: [self.seeds.start, self.seeds.end],
            verdict,
            holds_at: holds.map(|index| self.value(index)),
            fails_at: fails.map(|index| self.value(index)),
            tried: self.tried.values().collect(),
            broken: self.broken.clone(),
            reproduce: holds.map(|index| self.reproduce(index)),
        };
        serde_json::to_string(&output).expect("the output serializes to JSON")
    }

    /// Returns the coloured label and the one-sentence result of the search.
    fn answer(&self, found: Boundary) -> (String, String) {
        let (key, until) = (
            console::escape_controls(&self.args.vary.key),
            console::escape_controls(&self.args.until.text),
        );
        let at = |index: usize| format!("{key} = {}", console::escape_controls(self.value(index)));
        let badge = |colour: &str, word: &str| format!("{colour}{word}{PLAIN}");
        let (first, last) = (at(0), at(self.args.vary.values.len() - 1));
        match found {
            Boundary::From { holds, .. } => {
                (badge(GREEN, "FOUND"), format!("{until} from {} on", at(holds)))
            }
            Boundary::UpTo { holds, .. } => {
                (badge(GREEN, "FOUND"), format!("{until} up to {}", at(holds)))
            }
            Boundary::Everywhere => {
                (badge(GREEN, "HOLDS"), format!("{until} everywhere from {first} to {last}"))
            }
            Boundary::Nowhere => {
                (badge(RED, "NOWHERE"), format!("{until} nowhere from {first} to {last}"))
            }
            Boundary::Unclear if self.is_unmeasured() => {
                (badge(YELLOW, "INCONCLUSIVE"), format!("{until} was not measured"))
            }
            Boundary::Unclear => (
                badge(YELLOW, "INCONCLUSIVE"),
                format!("{until} is not statistically significant with these seeds"),
            ),
            Boundary::NotMonotone([a, b, c]) => (
                badge(YELLOW, "INCONCLUSIVE"),
                format!(
                    "{until} is not monotone: it changes between {}, {} and {}",
                    at(a),
                    at(b),
                    at(c)
                ),
            ),
        }
    }

    fn is_unmeasured(&self) -> bool {
        self.is_idle || self.tried.values().all(|tried| tried.held + tried.failed == 0)
    }

    fn text(&self, found: Boundary, title: &str, scenario: &str) -> String {
        let (badge, answer) = self.answer(found);
        let (tried, all) = (self.tried.len() as u64, self.args.vary.values.len() as u64);
        let mut text = format!("{badge}  {BOLD}{answer}{PLAIN}\n");
        text += &format!(
            "{DIM}{} · {} · seeds {}..{} · {} of {} tried{PLAIN}\n\n",
            console::escape_controls(title),
            console::escape_controls(scenario),
            self.seeds.start,
            self.seeds.end,
            print::grouped(tried),
            print::counted(all, "value"),
        );
        let words = [self.args.vary.key.as_str(), "held in", "95 % interval", "measured", "holds"];
        let mut rows = vec![words.map(console::escape_controls).to_vec()];
        rows.extend(self.tried.values().map(row));
        text += &table(&[false, false, false, false, true], &rows);
        text.push('\n');
        for note in self.notes(found) {
            text += &format!("{note}\n");
        }
        text
    }

    fn notes(&self, found: Boundary) -> Vec<String> {
        let mut notes = Vec::new();
        let more = default_seeds(self.seeds.start, 5 * self.count());
        let more = format!("--seeds {}..{}", more.start, more.end);
        match found {
            Boundary::From { holds, fails } | Boundary::UpTo { holds, fails } => {
                let is_sharp = fails.is_some_and(|fails| fails.abs_diff(holds) == 1);
                if !is_sharp {
                    notes.push(format!(
                        "Results near the threshold are not significant. Use more seeds, such as {more}"
                    ));
                }
                notes.push(format!("reproduce: {}", self.reproduce(holds)));
            }
            Boundary::Nowhere => notes.push("Widen the range or relax the criterion.".to_owned()),
            Boundary::Unclear if self.is_unmeasured() => {}
            Boundary::Unclear => notes.push(format!("Use more seeds, such as {more}")),
            Boundary::NotMonotone(_) => notes.push(
                "Search a narrower range, or run every value with `run --matrix`.".to_owned(),
            ),
            Boundary::Everywhere => {}
        }
        for broken in self.broken.iter().take(3) {
            notes.push(format!("{RED}violated{PLAIN}: {}", console::escape_controls(broken)));
        }
        notes
    }

    fn count(&self) -> u64 {
        self.seeds.end - self.seeds.start
    }
}

fn row(tried: &Evaluation) -> Vec<String> {
    let percent = |share: f64| format!("{:.0}", share * 100.0);
    vec![
        console::escape_controls(&tried.value),
        format!("{} of {}", tried.held, tried.held + tried.failed),
        format!("{} .. {} %", percent(tried.low), percent(tried.high)),
        print::shorten(&console::escape_controls(&tried.measured), 40),
        match tried.answer {
            Answer::Holds => "yes".to_owned(),
            Answer::Fails => "no".to_owned(),
            Answer::Unclear => "inconclusive".to_owned(),
        },
    ]
}
