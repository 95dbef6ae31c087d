//! Runs the scenario of one gallery page, and renders its report and its entry in the index.

use std::path::Path;

use rehearsal_experiments::compare::default_seeds;
use rehearsal_experiments::violations::reasons;
use rehearsal_reports::comparison::comparison;
use rehearsal_reports::gallery::{DemoOutcome, DemoRun, Measurement, Value, diagram};
use rehearsal_reports::{Reproduce, report, with_introduction};
use rehearsal_scenarios::{Loaded, Variants};
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::{RunSummary, RunVerdict};

use super::work::{Finished, Page, Runs};
use crate::cli::variants::introduction;
use crate::cli::variants::matrix::{MatrixOptions, compare};
use crate::cli::{Failure, exec, print, trace};

/// The number of seeds for each point of a matrix.
const SEEDS: u64 = 20;

/// Runs a page's scenario and renders the result.
pub(super) fn page(page: &Page, jobs: Option<u16>) -> Result<Finished, Failure> {
    match &page.runs {
        Runs::One(loaded) => one(page, loaded),
        Runs::Matrix(variants) => matrix(page, variants, jobs),
    }
}

fn one(page: &Page, loaded: &Loaded) -> Result<Finished, Failure> {
    let seed = loaded.plan.seed;
    let mut record =
        exec::run(&loaded.entry, &*exec::plan(loaded, seed)?, seed, &RunOptions::TRACED)?;
    // The page marks the steps that did not occur.
    loaded.narrate(&mut record);
    let command = page.scenario.reproduce(&record.head);
    let replay = trace::with_subcommand(&command, "replay");
    let lines = Reproduce { run: command.clone(), minimal: None, replay };
    let heads = std::slice::from_ref(&record.head);
    let picture = if page.bars.is_none() { diagram(&record) } else { None };
    let all = [(page.spec.says.as_str(), heads)];
    Ok(Finished {
        show: DemoRun {
            says: page.spec.says.clone(),
            link: page.file.clone(),
            picture: picture.unwrap_or_default(),
            ended: ended(page, heads),
            numbers: [warnings(&record.head), numbers(page, &[("", heads)])?].concat(),
            command,
        },
        bars: bars(page, &all)?,
        text: report(&record, &lines),
    })
}

fn matrix(page: &Page, variants: &Variants, jobs: Option<u16>) -> Result<Finished, Failure> {
    let seeds = default_seeds(variants.points[0].plan.seed, SEEDS);
    let request = MatrixOptions {
        scenario: &page.scenario,
        seeds: Some(seeds),
        jobs,
        json: false,
        out: Path::new(""),
    };
    let mut compared = compare(&request, variants.clone())?.comparison;
    let axes = || compared.axes.iter().enumerate().filter(|(_, axis)| axis.values.len() > 1);
    let names = compared.variants.iter().map(|variant| {
        let value = |(at, axis): (usize, &rehearsal_reports::comparison::Axis)| {
            let value = &axis.values[variant.values[at]];
            if value.starts_with(char::is_alphabetic) && value.parse::<bool>().is_err() {
                value.clone()
            } else {
                format!("{} = {value}", setting_name(&axis.key))
            }
        };
        axes().map(value).collect::<Vec<_>>().join(", ")
    });
    let names: Vec<String> = names.collect();
    let all: Vec<(&str, &[RunSummary])> = (names.iter().map(String::as_str))
        .zip(compared.variants.iter().map(|variant| variant.heads.as_slice()))
        .collect();
    let heads: Vec<RunSummary> = all.iter().flat_map(|(_, heads)| heads.iter().cloned()).collect();
    let (numbers, bars) = (numbers(page, &all)?, bars(page, &all)?);
    // Named values are drawn as bars. A line between two settings would suggest unmeasured values.
    if let ([axis], 2, true) = (&mut compared.axes[..], names.len(), compared.theory.is_empty()) {
        axis.values = names;
    }
    Ok(Finished {
        show: DemoRun {
            says: page.spec.says.clone(),
            link: page.file.clone(),
            picture: String::new(),
            ended: ended(page, &heads),
            numbers,
            command: compared.command.clone(),
        },
        bars,
        text: with_introduction(&comparison(&compared), &introduction(&variants.points)),
    })
}

/// The end of a setting's key, which labels a value such as `true` or `3`. A last part such as
/// `enable` or `ms` says nothing alone, so it keeps the three parts before it.
fn setting_name(key: &str) -> String {
    let parts: Vec<&str> = key.split('.').collect();
    let is_suffix = matches!(parts[parts.len() - 1], "enable" | "enabled" | "ms" | "size");
    parts[parts.len().saturating_sub(if is_suffix { 4 } else { 1 })..].join(".")
}

/// Compares the runs' outcome with what the gallery and the scenario expect.
fn ended(page: &Page, heads: &[RunSummary]) -> DemoOutcome {
    let of = |verdict| heads.iter().filter(move |head| head.verdict == verdict);
    if let Some(breaks) = &page.spec.breaks {
        let is_broken = |head: &RunSummary| {
            head.violations.iter().any(|one| one.property == *breaks)
                || head.expected_violations().any(|property| property == breaks)
        };
        return if heads.iter().all(is_broken) {
            DemoOutcome::Broke(breaks.clone())
        } else {
            DemoOutcome::Otherwise(format!("expected a violation of {breaks}, but found none"))
        };
    }
    let why = |head: &RunSummary| {
        let among = match heads.len() {
            1 => String::new(),
            all => format!(" (seed {}, one of {})", head.seed, print::counted(all as u64, "run")),
        };
        reasons(head).next().unwrap_or_default() + &among
    };
    let failed = of(RunVerdict::Fail).next().map(|head| DemoOutcome::Otherwise(why(head)));
    let open = of(RunVerdict::Inconclusive).next().map(|head| DemoOutcome::Unjudged(why(head)));
    let expected = heads.iter().flat_map(RunSummary::expected_violations).next();
    failed
        .or(open)
        .or(expected.map(|property| DemoOutcome::Broke(property.to_owned())))
        .unwrap_or_default()
}

/// Converts the warnings of a passing run into notes for the index.
fn warnings(head: &RunSummary) -> Vec<Measurement> {
    if head.verdict != RunVerdict::Pass || head.expected_violations().next().is_some() {
        return Vec::new();
    }
    let notes = head.warnings().into_iter();
    notes.map(|warning| Measurement { name: warning.to_string(), values: Vec::new() }).collect()
}

fn numbers(page: &Page, all: &[(&str, &[RunSummary])]) -> Result<Vec<Measurement>, Failure> {
    page.spec.numbers.iter().map(|number| measured(number, all)).collect()
}

fn bars(page: &Page, all: &[(&str, &[RunSummary])]) -> Result<Option<Measurement>, Failure> {
    page.bars.as_ref().map(|number| measured(number, all)).transpose()
}

fn measured(
    (key, name): &(String, String),
    all: &[(&str, &[RunSummary])],
) -> Result<Measurement, Failure> {
    let value = |(of, heads): &(&str, &[RunSummary])| {
        Value::of(of, key, heads).ok_or_else(|| {
            Failure::new(
                format!("the gallery refers to the unknown metric {key:?}"),
                "use a metric from the run's report, or a measure such as `p99_ns`",
            )
        })
    };
    let values = all.iter().map(value).collect::<Result<Vec<_>, _>>()?;
    // The values carry their own unit, so drop one that ends the gallery's label.
    let mut definitions = MetricDefinitions::default();
    definitions.set_label(key, name);
    Ok(Measurement { name: definitions.get(key).label, values })
}
