//! `rehearsal run` for a scenario with a matrix: runs every point with several seeds, and writes
//! one report.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use rehearsal_experiments::compare::{Arrivals, default_seeds};
use rehearsal_experiments::table::table;
use rehearsal_reports::comparison::{Axis, Comparison, Theory, Variant};
use rehearsal_scenarios::validation::Formula;
use rehearsal_scenarios::{Loaded, Point, Variants};
use rehearsal_sim::metrics::places;
use rehearsal_sim::record::RunSummary;
use serde::Serialize;
use serde_json::Value;

use super::{
    Candidate, Page, VariantJson, early_stop_warning, exit, failures, idle_warning, key,
    points_table, run_all, shown_metric, verdict,
};
use crate::cli::export::Export;
use crate::cli::open::Open;
use crate::cli::print::{self, BOLD, DIM, PLAIN};
use crate::cli::results::ResultsDir;
use crate::cli::{Exit, Failure, console, options};

/// The number of seeds for each point if `--seeds` is not given.
const DEFAULT_SEEDS: u64 = 10;
/// The measures that the table keeps when it also has columns for the protocol's highlighted
/// metrics.
const ESSENTIAL_MEASURES: [&str; 5] =
    ["active_ok_per_s", "p99_ns", "output_per_s", "latency_p99_ns", "recovery_ns"];
/// The maximum number of failing or inconclusive runs that `--verbose` describes.
const MAX_FAILURES: usize = 5;
/// The maximum number of places that get a column without `--verbose`.
const MAX_PLACES: usize = 5;
/// The width at which a setting's value is truncated in the table.
const MAX_SETTING_WIDTH: usize = 28;

/// The options of a matrix run.
pub(crate) struct MatrixOptions<'a> {
    pub(crate) scenario: &'a options::Scenario,
    /// The seeds for each point. The default is ten seeds, starting at the scenario's seed.
    pub(crate) seeds: Option<Range<u64>>,
    pub(crate) jobs: Option<u16>,
    pub(crate) json: bool,
    pub(crate) out: &'a Path,
}

/// The JSON object that `--json` prints and `matrix.json` holds.
#[derive(Serialize)]
struct Output<'a> {
    scenario: &'a str,
    title: &'a str,
    version: &'a str,
    seeds: [u64; 2],
    verdict: rehearsal_sim::record::RunVerdict,
    arrivals: &'a Arrivals,
    axes: Vec<OutputAxis<'a>>,
    points: Vec<OutputPoint<'a, VariantJson>>,
    files: [&'static str; 2],
}

#[derive(Serialize)]
pub(crate) struct OutputAxis<'a> {
    key: &'a str,
    values: Vec<&'a Value>,
}

#[derive(Serialize)]
pub(crate) struct OutputPoint<'a, T> {
    point: u32,
    settings: BTreeMap<&'a str, &'a Value>,
    #[serde(flatten)]
    results: T,
}

impl<'a> OutputAxis<'a> {
    pub(crate) fn of(axis: &'a rehearsal_scenarios::Axis) -> Self {
        OutputAxis { key: &axis.key, values: axis.values.iter().map(|one| &one.value).collect() }
    }
}

impl<'a, T> OutputPoint<'a, T> {
    pub(crate) fn of(point: &'a Point, results: T) -> Self {
        let settings = point.settings.iter().map(|one| (one.key.as_str(), &one.value)).collect();
        OutputPoint { point: point.number, settings, results }
    }
}

/// Runs every point, writes the report, and prints the results.
pub(crate) fn run(
    request: &MatrixOptions<'_>,
    variants: Variants,
    export: &Export,
    verbose: bool,
    open: Open,
) -> Result<Exit, Failure> {
    let shelf = ResultsDir::new(request.out, &variants.points[0].name)?;
    let remarks = variants.remarks.clone();
    let introduction = super::introduction(&variants.points);
    let compared = compare(request, variants)?;
    let MatrixResults { comparison, candidates, seeds, .. } = &compared;
    let key = key(candidates, &comparison.variants, seeds);
    let exit = exit(&comparison.variants);
    let text =
        (!request.json).then(|| text(comparison, &request.scenario.overrides(), &key, verbose));
    let json = output(&compared);
    let page = Page::of(compared.comparison, json, text).introduced(&introduction);
    open.page(&page.publish(&shelf, "matrix", &key, export, &[&remarks])?);
    Ok(exit)
}

/// The results of running every point of a matrix with the same seeds.
pub(crate) struct MatrixResults {
    /// The data of the HTML report.
    pub(crate) comparison: Comparison,
    candidates: Vec<Candidate>,
    seeds: Range<u64>,
    arrivals: Arrivals,
    axes: Vec<rehearsal_scenarios::Axis>,
}

/// Runs every point with the same seeds, and collects the results.
pub(crate) fn compare(
    request: &MatrixOptions<'_>,
    variants: Variants,
) -> Result<MatrixResults, Failure> {
    let Variants { title, axes, points, theory, .. } = variants;
    let plan = &points[0].plan;
    let scenario = plan.scenario.clone();
    let seeds = request.seeds.clone().unwrap_or_else(|| default_seeds(plan.seed, DEFAULT_SEEDS));
    options::warn_unused_seed(&request.scenario.set, seeds.start);
    let arrivals = Arrivals::of(&points);
    let candidates: Vec<Candidate> =
        points.into_iter().map(|loaded| candidate(request, &axes, loaded)).collect();
    let variants =
        run_all(&candidates, &seeds, options::runner(request.jobs, request.scenario.check_budget))?;
    let warnings = early_stop_warning(&candidates, &variants)
        .into_iter()
        .chain(idle_warning(&variants))
        .collect();
    let notes = has_operations(&variants).then(|| arrivals.sentence("every point"));
    let comparison = Comparison {
        title,
        scenario,
        version: env!("CARGO_PKG_VERSION").to_owned(),
        seeds: [seeds.start, seeds.end],
        axes: axes.iter().map(report_axis).collect(),
        theory: theory.into_iter().map(report_theory).collect(),
        variants,
        notes: Vec::from_iter(notes),
        warnings,
        differences: Vec::new(),
        command: request.scenario.repeat_command("run", &seeds),
    };
    Ok(MatrixResults { comparison, candidates, seeds, arrivals, axes })
}

fn candidate(
    request: &MatrixOptions<'_>,
    axes: &[rehearsal_scenarios::Axis],
    loaded: Loaded,
) -> Candidate {
    let point = loaded.point.as_ref().expect("a point of a matrix");
    Candidate {
        label: point.number.to_string(),
        name: format!("point {}: {}", point.number, point.label()),
        values: value_indexes(axes, point),
        scenario: request.scenario.at(Some(point.number)),
        loaded,
    }
}

/// The index of the point's value on each axis.
pub(crate) fn value_indexes(axes: &[rehearsal_scenarios::Axis], point: &Point) -> Vec<usize> {
    let indexes = axes.iter().zip(&point.settings).map(|(axis, setting)| {
        axis.values.iter().position(|value| value == setting).expect("a value of its axis")
    });
    indexes.collect()
}

pub(crate) fn has_operations(variants: &[Variant]) -> bool {
    variants.iter().flat_map(|variant| &variant.heads).any(|head| head.operations.called > 0)
}

pub(crate) fn report_axis(axis: &rehearsal_scenarios::Axis) -> Axis {
    let values = axis.values.iter().map(rehearsal_scenarios::Setting::label).collect();
    Axis { key: axis.key.clone(), values }
}

pub(crate) fn report_theory((key, formula): (&'static str, Formula)) -> Theory {
    Theory { key, of: Arc::new(move |x| formula.value(&|_| Some(x))) }
}

fn output(compared: &MatrixResults) -> String {
    let MatrixResults { comparison, candidates, seeds, arrivals, axes } = compared;
    let variants = &comparison.variants;
    let points = candidates.iter().zip(variants).map(|(candidate, variant)| {
        let point = candidate.loaded.point.as_ref().expect("a point of a matrix");
        OutputPoint::of(point, VariantJson::of(variant))
    });
    let output = Output {
        scenario: &comparison.scenario,
        title: &comparison.title,
        version: env!("CARGO_PKG_VERSION"),
        seeds: [seeds.start, seeds.end],
        verdict: verdict(variants),
        arrivals,
        axes: axes.iter().map(OutputAxis::of).collect(),
        points: points.collect(),
        files: ["matrix.json", "report.html"],
    };
    serde_json::to_string(&output).expect("the output serializes to JSON")
}

fn text(comparison: &Comparison, overrides: &str, digest: &str, verbose: bool) -> String {
    let variants = &comparison.variants;
    let [first, end] = comparison.seeds;
    let (badge, title) =
        (print::badge(verdict(variants)), console::escape_controls(&comparison.title));
    let mut top = format!("{badge}  {BOLD}{title}{PLAIN}{overrides}\n");
    top += &super::answer_line(&comparison.answer());
    let runs: usize = variants.iter().map(|variant| variant.heads.len()).sum();
    top += &format!(
        "{DIM}{} · {} · seeds {first}..{end} · {} · digest {digest}{PLAIN}\n",
        console::escape_controls(&comparison.scenario),
        print::counted(variants.len() as u64, "point"),
        print::counted(runs as u64, "run"),
    );
    top += &super::warnings(variants);
    let mut bottom = format!("{DIM}medians over the seeds{PLAIN}\n");
    for note in comparison.notes.iter().chain(&comparison.warnings) {
        bottom += &format!("{note}\n");
    }
    let failures = failures(variants, if verbose { MAX_FAILURES } else { 1 });
    bottom += &match failures.as_str() {
        "" => format!("\nreproduce:    {}\n", comparison.command),
        failures => format!("{failures}\n"),
    };
    let all = tables(comparison, None);
    if verbose {
        return top + &all + &bottom;
    }
    // Reserve two lines for the `--verbose` hint and the report's path.
    let room = print::room(&[&top, &bottom], 2);
    let fitted = tables(comparison, Some(room));
    if fitted != all || !failures.is_empty() {
        bottom += &print::verbose_hint("all points and columns, and more failing runs");
    }
    top + &fitted + &bottom
}

/// Formats the table of points and the table of key figures. They are merged if `room` has too few
/// lines for both.
fn tables(comparison: &Comparison, room: Option<usize>) -> String {
    let variants = &comparison.variants;
    let (definitions, leading) = (comparison.definitions(), comparison.leading());
    let spreads: Vec<_> = variants.iter().map(Variant::spreads).collect();
    let medians = |key: &str| Vec::from_iter(spreads.iter().map(|all| Some(all.get(key)?.median)));
    let add_columns = |rows: &mut [Vec<String>], keys: &[&str]| {
        for metric in keys.iter().map(|key| definitions.get(key)) {
            rows[0].push(console::escape_controls(&metric.heading()));
            for (row, median) in rows[1..].iter_mut().zip(medians(&metric.name)) {
                row.push(shown_metric(&metric, median));
            }
        }
    };
    let figures = comparison.key_figures();
    let is_figure = |key: &&str| {
        !key.starts_with("latency_p") && figures.iter().any(|(metric, _)| metric == key)
    };
    let (mut separate, mut measures): (Vec<_>, Vec<_>) =
        leading.iter().map(String::as_str).partition(is_figure);
    if measures.is_empty() {
        measures.append(&mut separate);
    } else {
        let throughput = measures[0];
        if let Some(p99) = measures.iter().position(|key| *key == "p99_ns") {
            measures.insert(p99 + 1, "p999_ns");
        }
        measures.extend(measures.contains(&"failed").then_some("unknown"));
        measures
            .retain(|key| *key == throughput || medians(key).iter().any(|one| *one != Some(0.0)));
        separate.retain(|key| medians(key).windows(2).any(|pair| pair[0] != pair[1]));
    }
    let by_place = place_columns(variants, room.is_none());
    separate.splice(..0, by_place.iter().map(String::as_str));
    if !separate.is_empty() && room.is_some_and(|room| 2 * variants.len() + 3 > room) {
        measures.retain(|key| ESSENTIAL_MEASURES.contains(key));
        measures.append(&mut separate);
    }
    let mut rows = vec![heading(comparison)];
    rows.extend(variants.iter().map(|variant| row(comparison, variant)));
    add_columns(&mut rows, &measures);
    let mut left = vec![false];
    left.extend(comparison.axes.iter().map(|_| true));
    left.push(true);
    left.resize(rows[0].len(), false);
    let passed: Vec<bool> = variants.chunks(1).map(|one| exit(one) == Exit::Held).collect();
    let text = points_table(&left, rows, &passed, room);
    if separate.is_empty() {
        return text;
    }
    let mut rows = vec![vec!["point".to_owned()]];
    rows.extend(variants.iter().map(|variant| vec![variant.label.clone()]));
    add_columns(&mut rows, &separate);
    text + "\n" + &table(&vec![false; rows[0].len()], &rows)
}

/// The metrics of latency by the place of the client.
fn place_columns(variants: &[Variant], verbose: bool) -> Vec<String> {
    let heads = variants.iter().flat_map(|variant| &variant.heads);
    let names: BTreeSet<&str> =
        heads.flat_map(RunSummary::client_places).map(|(name, _)| name).collect();
    let columns = |prefix: &'static str| names.iter().map(move |name| [prefix, name].concat());
    if verbose {
        columns(places::P50).chain(columns(places::P99)).collect()
    } else {
        columns(places::P50).take(MAX_PLACES).collect()
    }
}

fn heading(comparison: &Comparison) -> Vec<String> {
    let mut row = vec!["point".to_owned()];
    row.extend(comparison.axes.iter().map(|axis| console::escape_controls(&axis.key)));
    row.push("runs".to_owned());
    row
}

fn row(comparison: &Comparison, variant: &Variant) -> Vec<String> {
    let mut row = vec![variant.label.clone()];
    let settings = comparison.axes.iter().zip(&variant.values);
    row.extend(settings.map(|(axis, at)| setting(axis, *at)));
    row.push(verdicts(variant));
    row
}

/// Formats value `at` of an axis. A long value is truncated, unless it would then look like another
/// value of the axis.
fn setting(axis: &Axis, at: usize) -> String {
    let short =
        |value: &String| print::shorten(&console::escape_controls(value), MAX_SETTING_WIDTH);
    let mine = short(&axis.values[at]);
    let is_like = |(other, value): (usize, &String)| other != at && short(value) == mine;
    let is_mistakable = axis.values.iter().enumerate().any(is_like);
    if is_mistakable { console::escape_controls(&axis.values[at]) } else { mine }
}

/// Counts a variant's verdicts: `8 passed, 2 failed`, or `10 passed (violates linearizable)` if the
/// scenario expects that violation.
pub(crate) fn verdicts(variant: &Variant) -> String {
    let words = variant.verdicts().into_iter().zip(["passed", "failed", "inconclusive"]);
    let some = words.filter(|(count, _)| *count > 0);
    let counts = some.map(|(count, word)| format!("{count} {word}")).collect::<Vec<_>>().join(", ");
    let expected: BTreeSet<&str> =
        variant.heads.iter().flat_map(RunSummary::expected_violations).collect();
    match Vec::from_iter(expected).join(", ").as_str() {
        "" => counts,
        properties => format!("{counts} (violates {})", console::escape_controls(properties)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_settings_are_truncated_only_if_they_stay_distinct() {
        let long = |p99: u8| format!("{{ lognormal = {{ median = \"1ms\", p99 = \"{p99}ms\" }} }}");
        let mut axis = Axis { key: "network.latency".to_owned(), values: vec![long(8), long(9)] };
        assert_eq!([setting(&axis, 0), setting(&axis, 1)], [long(8), long(9)]);
        axis.values[1] = "{ constant = \"1ms\" }".to_owned();
        assert_eq!(setting(&axis, 0).chars().count(), MAX_SETTING_WIDTH);
        assert_eq!(setting(&axis, 1), axis.values[1]);
    }
}
