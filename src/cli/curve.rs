//! `rehearsal curve`: finds a scenario's capacity, and plots latency against throughput.

use std::ops::Range;
use std::path::PathBuf;

use rehearsal_experiments::compare::default_seeds;
use rehearsal_experiments::curve::{self, Curve, Limit, Sample};
use rehearsal_experiments::table::table;
use rehearsal_reports::comparison::{Spread, Unit};
use rehearsal_reports::curve::{Curves, Line, Row};
use rehearsal_scenarios::Variants;
use rehearsal_scenarios::constant_load::ConstantLoad;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::metrics::NO_DATA;
use rehearsal_sim::record::RunVerdict;
use rehearsal_sim::simulation::Digest;
use serde::Serialize;
use serde_json::{Value, json};

use super::export::Export;
use super::open::Open;
use super::print::{self, BOLD, DIM, PLAIN};
use super::results::ResultsDir;
use super::variants::{Page, answer_line, shown};
use super::{Exit, Failure, bin, console, options, progress};

/// The number of seeds for each load if `--seeds` is not given.
const DEFAULT_SEEDS: u64 = 5;

/// Arguments of `curve`.
#[derive(clap::Args, Debug)]
#[command(after_help = "\
Examples:
  rehearsal curve consensus/raft-vs-paxos
  rehearsal curve raft/steady-state --set processor.step=100us --matrix cluster.servers=3,5")]
pub(crate) struct Args {
    #[command(flatten)]
    scenario: options::Scenario,
    /// Seeds for each load, such as `0..20` [default: 5 seeds, starting at the scenario's seed]
    #[arg(long, value_name = "A..B", value_parser = options::seeds, allow_negative_numbers = true)]
    seeds: Option<Range<u64>>,
    /// Number of threads (1 to 1024); does not affect results [default: all cores]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
    /// Print one JSON object instead of text
    #[arg(long)]
    json: bool,
    /// Output folder
    #[arg(long, value_name = "DIR", default_value = "results")]
    out: PathBuf,
    #[command(flatten)]
    export: Export,
    #[command(flatten)]
    open: Open,
}

/// The JSON object that `--json` prints and `curve.json` holds.
#[derive(Serialize)]
struct Output<'a> {
    version: &'a str,
    verdict: RunVerdict,
    scenario: &'a str,
    title: &'a str,
    seeds: [u64; 2],
    unit: &'a str,
    omitted: &'a [String],
    curves: Vec<Value>,
}

pub(crate) fn main(catalog: &[Entry], args: &Args) -> Result<Exit, Failure> {
    let variants = args.scenario.load_all(catalog)?;
    let (loads, first) = (distinct_loads(&variants)?, &variants.points[0]);
    let shelf = ResultsDir::new(&args.out, &first.name)?;
    args.export.probe()?;
    let seeds = args.seeds.clone().unwrap_or_else(|| default_seeds(first.plan.seed, DEFAULT_SEEDS));
    options::warn_unused_seed(&args.scenario.set, seeds.start);
    bin::require_repeatable("curve", first, seeds.start)?;
    let runner = options::runner(args.jobs, args.scenario.check_budget);
    let unit = if loads[0].is_job() { "input records/s" } else { "ops/s" };
    let (mut found, mut lines, mut omitted) = (Vec::new(), Vec::new(), Vec::new());
    for (number, load) in (1..).zip(&loads) {
        let mut indicator = progress::open_ended(format!("curve {number} of {}", loads.len()));
        let curve = curve::measure(load, &seeds, runner, &mut *indicator)?;
        let name = name(load, &loads);
        let answer =
            answer(if name.is_empty() { load.original.entry.name } else { &name }, &curve, unit);
        lines.push(Line { name, answer, rows: curve.samples.iter().map(row).collect() });
        found.push(curve);
        let new = load.omitted.iter().filter(|key| !omitted.contains(*key));
        omitted.extend(Vec::from_iter(new.cloned()));
    }
    let (verdict, exit) = verdict(&found);
    let (version, title) = (env!("CARGO_PKG_VERSION"), variants.title.as_str());
    let output = Output {
        version,
        verdict,
        scenario: &first.plan.scenario,
        title,
        seeds: [seeds.start, seeds.end],
        unit,
        omitted: &omitted,
        curves: found.iter().zip(&lines).map(|(curve, line)| curve_json(curve, line)).collect(),
    };
    let json = serde_json::to_string(&output).expect("the output serializes to JSON");
    let curves = Curves {
        title,
        unit,
        seeds: seeds.end - seeds.start,
        verdict,
        lines,
        notes: notes(&found, &omitted, variants.points.len() > loads.len()),
        command: args.scenario.repeat_command("curve", &seeds),
    };
    let mut key = Digest::default();
    key.text(&json);
    let (html, plots) = curves.render(version);
    let text = (!args.json).then(|| text(&curves, &found, &args.scenario.overrides()));
    let (page, key) = (Page { html, plots, json, text }, &key.to_string()[..8]);
    args.open.page(&page.publish(&shelf, "curve", key, &args.export, &[&variants.remarks])?);
    Ok(exit)
}

/// The points of the matrix, without those that differ from an earlier one only in their load.
fn distinct_loads(variants: &Variants) -> Result<Vec<ConstantLoad<'_>>, Failure> {
    let mut loads: Vec<ConstantLoad<'_>> = Vec::new();
    for point in &variants.points {
        let load = ConstantLoad::of(point).ok_or_else(|| {
            let name = console::escape_controls(&point.plan.scenario);
            let help =
                "add `[workload]` with a `rate`, or give a job a source without fixed `times`";
            Failure::new(format!("{name} has no workload or input rate to vary"), help)
        })?;
        if loads.first().is_some_and(|first| first.is_job() != load.is_job()) {
            let what = "the matrix mixes jobs and services, whose loads have different units";
            return Err(Failure::new(what, "select one with --point"));
        }
        if !loads.iter().any(|other| other.is_same_system(&load)) {
            loads.push(load);
        }
    }
    Ok(loads)
}

/// The settings in which a point differs from the others.
fn name(load: &ConstantLoad<'_>, all: &[ConstantLoad<'_>]) -> String {
    let Some(mut point) = load.original.point.clone() else { return String::new() };
    let others = || all.iter().filter_map(|other| other.original.point.as_ref());
    point.settings.retain(|setting| others().any(|other| !other.settings.contains(setting)));
    point.label()
}

fn row(sample: &Sample) -> Row {
    let latencies = || sample.runs.iter().filter_map(|run| run.latency_ns);
    Row {
        offered: sample.rate,
        throughput: sample.throughput(),
        latency: [0, 1]
            .map(|percentile| Spread::of(latencies().map(|both| both[percentile] as f64))),
        is_overloaded: sample.is_overloaded,
    }
}

fn verdict(curves: &[Curve]) -> (RunVerdict, Exit) {
    if curves.iter().any(|curve| matches!(curve.limit, Limit::Violated(..))) {
        (RunVerdict::Fail, Exit::Violated)
    } else if curves.iter().all(|curve| matches!(curve.limit, Limit::Saturated { .. })) {
        (RunVerdict::Pass, Exit::Held)
    } else {
        (RunVerdict::Inconclusive, Exit::Inconclusive)
    }
}

fn answer(name: &str, curve: &Curve, unit: &str) -> String {
    let rate = |value| format!("{} {unit}", shown(Unit::Rate, value));
    let highest = rate(curve.samples.last().map_or(0.0, |last| last.rate));
    let result = match &curve.limit {
        Limit::Saturated { capacity, bottleneck } => {
            let knee = curve.knee().map(|knee| format!(", with the knee at {}", rate(knee)));
            let cause = bottleneck.as_deref().unwrap_or(
                "no processor, link, disk or task, but a limit of the protocol such as a window, \
                 contention for keys, a lock or admission control",
            );
            let collapse = curve.collapse().map(|beyond| {
                format!(
                    ". At a load of {highest}, the throughput collapses to {}. Look for \
                     retries, or for new requests that delay the protocol's own messages",
                    rate(beyond.throughput())
                )
            });
            let failures = curve.is_limited_by_failures().then(|| {
                ". A higher load still raises the throughput, but more of the work is not \
                 completed, for example because of a timeout"
                    .to_owned()
            });
            format!(
                "the capacity is {}{}. The bottleneck is {cause}{}",
                rate(*capacity),
                knee.unwrap_or_default(),
                collapse.or(failures).unwrap_or_default()
            )
        }
        Limit::NotReached(Some((resource, busy))) => format!(
            "the capacity is above {highest}, the highest load that can be simulated. There, \
             the utilisation of {resource} is {}%",
            busy / 10
        ),
        Limit::NotReached(None) => {
            format!("the capacity is above {highest}, the highest load that can be simulated")
        }
        Limit::NoCost(tried) => format!(
            "no cost saturates up to {}, and no processor, link or task has one. Set one, such as \
             `processor.step` or `network.bandwidth`, or raise the scenario's rate to search further",
            rate(*tried)
        ),
        Limit::NoWork => "nothing was completed at any load; `run` shows why".to_owned(),
        Limit::Violated(head, _) => {
            let violation = &head.violations[0];
            let message = violation.message.trim_end_matches('.');
            format!("seed {} violated {}: {message}", head.seed, head.label(&violation.property))
        }
    };
    let best = curve.samples.iter().map(|it| it.throughput() / it.rate).fold(0.0, f64::max);
    if matches!(curve.limit, Limit::Saturated { .. }) && best < 0.95 {
        let lost = 100.0 * (1.0 - best);
        return format!(
            "{name}: {result}. At every load, at least {lost:.0}% of the work did not succeed."
        );
    }
    format!("{name}: {result}.")
}

fn notes(curves: &[Curve], omitted: &[String], has_merged_points: bool) -> Vec<String> {
    let mut notes = Vec::new();
    if curves.iter().any(|curve| curve.knee().is_some()) {
        notes.push("The knee is the highest throughput before the p50 latency doubles.".to_owned());
    }
    if curves.iter().any(|curve| !curve.samples.is_sorted_by_key(|it| it.is_overloaded)) {
        notes.push("A lower load fell short where a higher one did not, so the capacity is uncertain. Add `--seeds`.".to_owned());
    }
    if !omitted.is_empty() {
        let keys = omitted.join(", ");
        notes
            .push(format!("Measured under a constant open-loop load, without these keys: {keys}."));
    }
    if has_merged_points {
        notes.push(
            "Points that differ only in their load or in omitted keys share a curve.".to_owned(),
        );
    }
    notes
}

fn curve_json(curve: &Curve, line: &Line) -> Value {
    let sample = |row: &Row| {
        let [p50, p99] = row.latency.map(|spread| {
            spread.map(|one| json!({ "p5": one.p5, "median": one.median, "p95": one.p95 }))
        });
        json!({
            "offered_per_s": row.offered, "throughput_per_s": row.throughput,
            "p50_ns": p50, "p99_ns": p99, "sustained": !row.is_overloaded,
        })
    };
    let (mut capacity, mut bottleneck, mut violation) = (None, None, None);
    match &curve.limit {
        Limit::Saturated { capacity: own, bottleneck: cause } => {
            (capacity, bottleneck) = (Some(own), cause.as_ref());
        }
        Limit::Violated(head, text) => {
            let property = &head.violations[0].property;
            violation = Some(json!({ "property": property, "seed": head.seed, "scenario": text }));
        }
        Limit::NotReached(_) | Limit::NoCost(_) | Limit::NoWork => {}
    }
    json!({
        "name": line.name, "answer": line.answer, "capacity_per_s": capacity,
        "knee_per_s": curve.knee(), "bottleneck": bottleneck, "violation": violation,
        "collapses": curve.collapse().is_some(),
        "samples": Vec::from_iter(line.rows.iter().map(sample)),
    })
}

fn text(curves: &Curves<'_>, found: &[Curve], overrides: &str) -> String {
    let (badge, title) = (print::badge(curves.verdict), console::escape_controls(curves.title));
    let mut text = format!("{badge}  {BOLD}{title}{PLAIN}{overrides}\n");
    text.extend(curves.lines.iter().map(|line| answer_line(&line.answer)));
    if let [only] = &curves.lines[..]
        && !only.rows.is_empty()
    {
        let mut rows = vec![["offered", "achieved", "p50", "p99", ""].map(str::to_owned).to_vec()];
        rows.extend(only.rows.iter().map(|row| {
            let rates = [row.offered, row.throughput].map(|rate| shown(Unit::Rate, rate) + "/s");
            let latencies =
                row.latency.map(|it| it.map_or(NO_DATA.into(), |it| shown(Unit::Span, it.median)));
            let remark = if row.is_overloaded { "overloaded" } else { "" };
            [&rates[..], &latencies, &[remark.to_owned()]].concat()
        }));
        text += &format!("\n{}", table(&[false, false, false, false, true], &rows));
    }
    for curve in found {
        if let Limit::Violated(head, scenario) = &curve.limit {
            text += &format!(
                "\nTo reproduce it, save this and `run` it with --seed {}:\n\n",
                head.seed
            );
            text.extend(scenario.lines().map(|line| console::escape_controls(line) + "\n"));
        }
    }
    text.extend(
        curves.notes.iter().map(|note| format!("{DIM}{}{PLAIN}\n", console::escape_controls(note))),
    );
    text + &format!("\nreproduce:    {}\n", curves.command)
}
