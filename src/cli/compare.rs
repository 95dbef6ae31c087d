//! `rehearsal compare`: runs two candidates with the same seeds, and reports their paired
//! differences with confidence intervals.

use std::ops::Range;
use std::path::PathBuf;

use rehearsal_experiments::compare::{Arrivals, default_seeds};
use rehearsal_experiments::table::table;
use rehearsal_reports::comparison::{Comparison, Difference, Interval, Unit, Variant, Verdict};
use rehearsal_scenarios::{Loaded, Point};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::metrics::{MetricDefinitions, NO_DATA};
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::RunVerdict;
use serde::Serialize;

use super::export::Export;
use super::open::Open;
use super::print::{self, BOLD, DIM, PLAIN};
use super::results::ResultsDir;
use super::variants::differences::{differences, measured};
use super::variants::matrix::{has_operations, verdicts};
use super::variants::{
    Candidate, MIN_RELIABLE_SEEDS, Page, VariantJson, answer_line, early_stop_warning, exit,
    failures, idle_warning, key, run_all, shown, shown_metric, verdict,
};
use super::{Exit, Failure, console, options, replay};

/// The number of seeds to run if `--seeds` is not given.
const DEFAULT_SEEDS: u64 = 20;
/// The maximum number of failing or inconclusive runs to describe.
const MAX_FAILURES: usize = 5;

/// Arguments of `compare`.
#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Candidate A: a bundled scenario or the path of a scenario file
    #[arg(value_name = "A", value_hint = clap::ValueHint::FilePath)]
    a: String,
    /// Candidate B [default: A's scenario with B's overrides]
    #[arg(value_name = "B", value_hint = clap::ValueHint::FilePath)]
    b: Option<String>,
    /// Seeds for both candidates, such as `0..50`; at most 50000 [default: 20 seeds, starting at A's
    /// seed]
    #[arg(long, value_name = "A..B", value_parser = options::seeds, allow_negative_numbers = true)]
    seeds: Option<Range<u64>>,
    /// Number of threads (1 to 1024); does not affect results [default: all cores]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
    /// Print one JSON object instead of text
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    open: Open,
    /// Run each candidate once and write a side-by-side replay that starts at the first difference.
    /// Without --seeds, each uses its own seed: `--set-b seed=2` compares two seeds
    #[arg(long, conflicts_with_all = ["json", "jobs", "export"])]
    replay: bool,
    /// Output folder
    #[arg(long, value_name = "DIR", default_value = "results")]
    out: PathBuf,
    #[command(flatten)]
    export: Export,
    /// Override a setting of both: `--set network.loss=0.05` (repeatable)
    #[arg(long, value_name = "KEY=VALUE")]
    set: Vec<String>,
    /// Override a setting of A
    #[arg(long, value_name = "KEY=VALUE")]
    set_a: Vec<String>,
    /// Override a setting of B
    #[arg(long, value_name = "KEY=VALUE")]
    set_b: Vec<String>,
    /// Enable a planted bug in A, by name or ID (repeatable)
    #[arg(long, value_name = "BUG")]
    bug_a: Vec<String>,
    /// Enable a planted bug in B, by name or ID (repeatable)
    #[arg(long, value_name = "BUG")]
    bug_b: Vec<String>,
    /// Add or replace a matrix axis of both: `--matrix network.loss=0,0.01` (repeatable)
    #[arg(long, value_name = "KEY=A,B")]
    matrix: Vec<String>,
    /// Matrix point of A (1 to 1000)
    #[arg(long, value_name = "N", value_parser = options::point, allow_negative_numbers = true)]
    point_a: Option<u32>,
    /// Matrix point of B (1 to 1000)
    #[arg(long, value_name = "N", value_parser = options::point, allow_negative_numbers = true)]
    point_b: Option<u32>,
    /// Maximum number of configurations that a history checker explores per object before the run is
    /// inconclusive
    #[arg(long, value_name = "N", default_value_t = RunOptions::QUIET.check_budget,
          value_parser = options::number, allow_negative_numbers = true)]
    check_budget: u64,
}

/// The command-line arguments that apply to one candidate.
struct Side<'a> {
    source: &'a str,
    set: &'a [String],
    bug: &'a [String],
    point: Option<u32>,
}

impl Side<'_> {
    fn scenario(&self, args: &Args) -> options::Scenario {
        options::Scenario {
            source: self.source.to_owned(),
            set: args.set.iter().chain(self.set).cloned().collect(),
            bug: self.bug.to_vec(),
            matrix: args.matrix.clone(),
            point: self.point,
            check_budget: args.check_budget,
        }
    }

    /// The candidate's display name, such as `raft/steady-state with raft.heartbeat=20ms`.
    fn name(&self, loaded: &Loaded) -> String {
        let bugs = self.bug.iter().map(|bug| format!("bug {bug}"));
        let point =
            loaded.point.iter().map(|point| format!("point {}: {}", point.number, point.label()));
        let changes: Vec<String> = self.set.iter().cloned().chain(bugs).chain(point).collect();
        if changes.is_empty() {
            return loaded.plan.scenario.clone();
        }
        format!("{} with {}", loaded.plan.scenario, changes.join(", "))
    }

    fn candidate(&self, label: &str, args: &Args, catalog: &[Entry]) -> Result<Candidate, Failure> {
        let scenario = self.scenario(args);
        let mut variants = scenario.load_all(catalog)?;
        if !variants.axes.is_empty() && self.point.is_none() {
            let (points, flag) = (variants.points.len(), label.to_lowercase());
            let first = variants.points[0].point.as_ref().map(Point::label).unwrap_or_default();
            return Err(Failure::new(
                format!(
                    "{} has a matrix of {points} points, but {label} must be a single point",
                    self.source
                ),
                format!("choose one with --point-{flag} N; point 1 is {first}, and so on"),
            ));
        }
        let loaded = variants.points.pop().expect("a scenario has a point");
        let name = self.name(&loaded);
        Ok(Candidate { label: label.to_owned(), name, values: Vec::new(), loaded, scenario })
    }
}

/// The JSON object that `--json` prints and `compare.json` holds.
#[derive(Serialize)]
struct Output<'a> {
    version: &'a str,
    seeds: [u64; 2],
    verdict: RunVerdict,
    arrivals: &'a Arrivals,
    a: OutputSide<'a>,
    b: OutputSide<'a>,
    differences: Vec<OutputDifference<'a>>,
    /// The differences that the report shows, which leave out runs without data.
    measured_differences: Vec<OutputDifference<'a>>,
    files: [&'static str; 2],
}

#[derive(Serialize)]
struct OutputSide<'a> {
    name: &'a str,
    scenario: &'a str,
    title: &'a str,
    #[serde(flatten)]
    results: VariantJson,
}

/// The paired difference B - A of one measure. Durations are in nanoseconds, and `change` is a
/// fraction of A's mean.
#[derive(Serialize)]
struct OutputDifference<'a> {
    measure: &'a str,
    pairs: u64,
    mean_a: f64,
    mean_b: f64,
    mean: f64,
    low: Option<f64>,
    high: Option<f64>,
    change: Option<f64>,
    b_is: &'static str,
}

impl<'a> OutputSide<'a> {
    fn of(candidate: &'a Candidate, variant: &Variant) -> OutputSide<'a> {
        OutputSide {
            name: &candidate.name,
            scenario: &candidate.loaded.plan.scenario,
            title: &candidate.loaded.plan.title,
            results: VariantJson::of(variant),
        }
    }
}

impl<'a> OutputDifference<'a> {
    fn of(one: &'a Difference) -> OutputDifference<'a> {
        OutputDifference {
            measure: &one.name,
            pairs: one.pairs,
            mean_a: one.mean_a,
            mean_b: one.mean_b,
            mean: one.mean,
            low: one.interval.map(|at| at.low),
            high: one.interval.map(|at| at.high),
            change: one.relative(one.mean),
            b_is: one.verdict.label(),
        }
    }
}

pub(crate) fn main(catalog: &[Entry], args: &Args) -> Result<Exit, Failure> {
    let a = Side { source: &args.a, set: &args.set_a, bug: &args.bug_a, point: args.point_a };
    let source = args.b.as_ref().unwrap_or(&args.a);
    let b = Side { source, set: &args.set_b, bug: &args.bug_b, point: args.point_b };
    let lacks_points = !args.matrix.is_empty() && a.point.is_none();
    let are_same = (a.set, a.bug, a.point) == (b.set, b.bug, b.point);
    if args.b.is_none() && are_same && !lacks_points {
        return Err(Failure::new(
            "there is nothing to compare with: both candidates are the same",
            "pass a second scenario, or change one side with --set-b KEY=VALUE, --bug-b BUG, or \
             --point-b N of a matrix",
        ));
    }
    let have_common_seeds = !args.replay || args.seeds.is_some();
    if have_common_seeds && [a.set, b.set].iter().any(|set| options::setting(set, "seed").is_some())
    {
        return Err(Failure::new(
            "cannot set a seed for one candidate: both run with the same seeds",
            "select them with --seeds 0..50; --replay without --seeds compares one run of each",
        ));
    }
    args.export.probe()?;
    let candidates = [a.candidate("A", args, catalog)?, b.candidate("B", args, catalog)?];
    let [first, second] = &candidates;
    let shelf = ResultsDir::new(&args.out, &results_name(&first.loaded.name, &second.loaded.name))?;
    let seeds = args.seeds.clone();
    if let Some(seeds) = &seeds {
        options::warn_unused_seed(&args.set, seeds.start);
        if args.replay && seeds.end - seeds.start > 1 {
            console::warn("--replay uses only the first seed of --seeds");
        }
    }
    if args.replay {
        return replay::pair::write(&shelf, &candidates, seeds.map(|it| it.start), args.open);
    }
    let seeds = seeds.unwrap_or_else(|| default_seeds(first.loaded.plan.seed, DEFAULT_SEEDS));
    let arrivals = Arrivals::of([&first.loaded, &second.loaded]);
    let variants = run_all(&candidates, &seeds, options::runner(args.jobs, args.check_budget))?;
    let key = key(&candidates, &variants, &seeds);
    let exit = exit(&variants);
    let mut warnings = warnings(&arrivals, &seeds);
    warnings.extend(early_stop_warning(&candidates, &variants));
    warnings.extend(idle_warning(&variants));
    let mut comparison = Comparison {
        title: title(&first.loaded, &second.loaded),
        scenario: scenario_names(&first.loaded.plan.scenario, &second.loaded.plan.scenario),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        seeds: [seeds.start, seeds.end],
        axes: Vec::new(),
        theory: Vec::new(),
        variants,
        notes: arrivals.same.then(|| arrivals.sentence("both")).into_iter().collect(),
        warnings,
        differences: Vec::new(),
        command: args.repeat_command(&seeds),
    };
    if !has_operations(&comparison.variants) {
        comparison.notes.clear();
    }
    comparison.differences = measured(&comparison);
    let output = output(&candidates, &comparison, &arrivals);
    let text = (!args.json).then(|| text(&comparison) + "\n");
    let remarks = [&first.loaded.remarks, &second.loaded.remarks];
    let introduction = super::variants::introduction([&first.loaded, &second.loaded]);
    let page = Page::of(comparison, output, text).introduced(&introduction);
    args.open.page(&page.publish(&shelf, "compare", &key, &args.export, &remarks)?);
    Ok(exit)
}

fn scenario_names(first: &str, second: &str) -> String {
    if first == second { first.to_owned() } else { format!("{first} and {second}") }
}

impl Args {
    /// The command line that repeats this comparison with `seeds`.
    fn repeat_command(&self, seeds: &Range<u64>) -> String {
        let mut words = vec![options::program().to_owned(), "compare".to_owned()];
        words.push(options::file(&self.a));
        words.extend(self.b.iter().map(|b| options::file(b)));
        words.push(format!("--seeds {}..{}", seeds.start, seeds.end));
        for (name, values) in [
            ("--set", &self.set),
            ("--set-a", &self.set_a),
            ("--set-b", &self.set_b),
            ("--bug-a", &self.bug_a),
            ("--bug-b", &self.bug_b),
            ("--matrix", &self.matrix),
        ] {
            words.extend(values.iter().map(|value| options::option(name, value)));
        }
        words.extend(self.point_a.map(|point| format!("--point-a {point}")));
        words.extend(self.point_b.map(|point| format!("--point-b {point}")));
        if self.check_budget != RunOptions::QUIET.check_budget {
            words.push(format!("--check-budget {}", self.check_budget));
        }
        words.join(" ")
    }
}

fn results_name(a: &str, b: &str) -> String {
    if a == b { a.to_owned() } else { format!("{a}-vs-{b}") }
}

fn title(a: &Loaded, b: &Loaded) -> String {
    let (a, b) = (&a.plan.title, &b.plan.title);
    if a == b { a.clone() } else { format!("{a} vs. {b}") }
}

fn warnings(arrivals: &Arrivals, seeds: &Range<u64>) -> Vec<String> {
    let mut warnings = Vec::new();
    if !arrivals.same {
        warnings.push(arrivals.sentence("both"));
    }
    if seeds.end - seeds.start < MIN_RELIABLE_SEEDS {
        warnings.push(format!(
            "Fewer than {MIN_RELIABLE_SEEDS} seeds: confidence intervals need more, such as --seeds 0..50."
        ));
    }
    warnings
}

fn output([a, b]: &[Candidate; 2], comparison: &Comparison, arrivals: &Arrivals) -> String {
    let variants = &comparison.variants;
    let differences = differences(&variants[0], &variants[1]);
    let measured = comparison
        .differences
        .iter()
        .map(|one| OutputDifference { measure: one.key(), ..OutputDifference::of(one) });
    let output = Output {
        version: env!("CARGO_PKG_VERSION"),
        seeds: comparison.seeds,
        verdict: verdict(variants),
        arrivals,
        a: OutputSide::of(a, &variants[0]),
        b: OutputSide::of(b, &variants[1]),
        differences: differences.iter().map(OutputDifference::of).collect(),
        measured_differences: measured.collect(),
        files: ["compare.json", "report.html"],
    };
    serde_json::to_string(&output).expect("the output serializes to JSON")
}

fn text(comparison: &Comparison) -> String {
    let variants = &comparison.variants;
    let [first, end] = comparison.seeds;
    let (badge, title) =
        (print::badge(verdict(variants)), console::escape_controls(&comparison.title));
    let answer = answer_line(&comparison.answer());
    let mut text =
        format!("{badge}  {BOLD}{title}{PLAIN}\n{answer}{DIM}seeds {first}..{end}{PLAIN}\n");
    text += &super::variants::warnings(variants);
    for variant in variants {
        let (label, name) = (&variant.label, console::escape_controls(&variant.name));
        text += &format!("{label}  {name}: {}\n", verdicts(variant));
    }
    text.push('\n');
    let words = ["measure", "mean of A", "mean of B", "B - A", "99 % interval", "change", "B is"];
    let mut rows = vec![words.map(str::to_owned).to_vec()];
    let definitions = comparison.definitions();
    rows.extend(comparison.differences.iter().map(|one| row(one, &definitions, end - first)));
    rows.extend(unpaired_rows(comparison, &definitions));
    text += &table(&[true, false, false, false, false, false, true], &rows);
    text.push('\n');
    for note in comparison.notes.iter().chain(&comparison.warnings) {
        text += &format!("{note}\n");
    }
    text + &failures(variants, MAX_FAILURES)
}

/// The rows of the main measures for which only one candidate has data.
fn unpaired_rows(comparison: &Comparison, definitions: &MetricDefinitions) -> Vec<Vec<String>> {
    let spreads = [0, 1].map(|side| comparison.variants[side].spreads());
    let mut keys = comparison.leading();
    keys.retain(|key| spreads.iter().any(|all| !all.contains_key(key.as_str())));
    let row = |key: &String| {
        let metric = definitions.get(key);
        let mut cells = vec![console::escape_controls(&metric.heading())];
        for variant in &comparison.variants {
            let all = variant.heads.iter().filter_map(|head| head.values().remove(key.as_str()));
            let (sum, count) = all.fold((0.0, 0.0), |(sum, count), one| (sum + one, count + 1.0));
            cells.push(shown_metric(&metric, (count > 0.0).then(|| sum / count)));
        }
        cells.extend(["-"; 4].map(str::to_owned));
        cells
    };
    keys.iter().map(row).collect()
}

fn row(one: &Difference, definitions: &MetricDefinitions, seeds: u64) -> Vec<String> {
    let number = |number: f64| shown(one.unit, number);
    let interval = one.interval.map(|Interval { low, high }| match one.verdict {
        Verdict::Same => "-".to_owned(),
        _ => format!("{} .. {}", number(low), number(high)),
    });
    let change = one.relative(one.mean).map(|share| match share.abs() * 100.0 {
        ..0.05 => "0 %".to_owned(),
        percent if percent < 1000.0 => format!("{:+.1} %", share * 100.0),
        percent => {
            format!("{}{} %", if share < 0.0 { '-' } else { '+' }, shown(Unit::Rate, percent))
        }
    });
    vec![
        console::escape_controls(&definitions.get(one.key()).heading()),
        number(one.mean_a),
        number(one.mean_b),
        number(one.mean),
        interval.unwrap_or_else(|| "-".to_owned()),
        change.unwrap_or_else(|| "-".to_owned()),
        match seeds - one.pairs {
            0 => one.verdict.label().to_owned(),
            rest => {
                format!("{} ({NO_DATA} in {})", one.verdict.label(), print::counted(rest, "seed"))
            }
        },
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_of_two_scenarios_have_both_names() {
        assert_eq!(results_name("raft/a", "raft/b"), "raft/a-vs-raft/b");
        assert_eq!(results_name("raft/a", "raft/a"), "raft/a");
    }
}
