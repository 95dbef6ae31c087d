//! Runs and formats variants of a scenario, for matrix runs and `compare`. A variant is one matrix
//! point or one side of a comparison.

pub(crate) mod differences;
pub(crate) mod matrix;

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;

use rehearsal_experiments::compare;
use rehearsal_experiments::evidence::Totals;
use rehearsal_experiments::runner::Options;
use rehearsal_experiments::table::table;
use rehearsal_experiments::violations::reasons;
use rehearsal_reports::comparison::{
    self, Comparison, Failure as FailedRun, MEASURES, Spread, TimeSeries, Unit, Variant,
};
use rehearsal_reports::export::ExportedPlot;
use rehearsal_scenarios::{Loaded, Report};
use rehearsal_sim::metrics::{MetricDefinition, NO_DATA};
use rehearsal_sim::record::Narration;
use rehearsal_sim::record::{Record, RunSummary, RunVerdict};
use rehearsal_sim::simulation::Digest;
use serde::Serialize;

use super::export::Export;
use super::results::{self, ResultsDir};
use super::{Exit, Failure, console, idle, options, print, record_file};

/// The maximum number of runs, over all variants, whose time series are kept for plotting.
const MAX_PLOTTED_RUNS: u64 = 2_000;
/// The maximum number of plotted runs per variant. More would not improve the percentile bands.
const MAX_PLOTTED_PER_VARIANT: u64 = 200;
/// The maximum number of failing or inconclusive runs to describe per variant. All are counted.
const MAX_DESCRIBED_FAILURES: usize = 20;
/// The minimum number of lines for the table of points, even if warnings and failures use up the
/// short output's line limit.
const MIN_TABLE_LINES: usize = 6;
/// With fewer seeds than this, a comparison warns that its confidence intervals are unreliable.
pub(crate) const MIN_RELIABLE_SEEDS: u64 = 5;

/// A variant that is loaded and ready to run.
pub(crate) struct Candidate {
    /// The point's number, or `A` or `B` in a comparison.
    pub(crate) label: String,
    /// A one-line description, such as `point 2: network.loss = 0.1`.
    pub(crate) name: String,
    /// The index of the variant's value on each axis of the matrix.
    pub(crate) values: Vec<usize>,
    pub(crate) loaded: Loaded,
    /// The command-line arguments that select this variant.
    pub(crate) scenario: options::Scenario,
}

/// The summary of one run, with its time series if the run is plotted.
struct VariantRun {
    head: RunSummary,
    courses: Vec<TimeSeries>,
}

/// Runs every candidate with every seed.
pub(crate) fn run_all(
    candidates: &[Candidate],
    seeds: &Range<u64>,
    options: Options,
) -> Result<Vec<Variant>, Failure> {
    let plotted = (MAX_PLOTTED_RUNS / candidates.len() as u64).clamp(1, MAX_PLOTTED_PER_VARIANT);
    let extract = |record: Record| {
        let is_whole = record.head.virtual_ns >= record.duration_ns;
        let is_plotted = record.head.seed - seeds.start < plotted && is_whole;
        let courses =
            is_plotted.then(|| [Some(TimeSeries::of(&record)), TimeSeries::of_output(&record)]);
        VariantRun { courses: courses.into_iter().flatten().flatten().collect(), head: record.head }
    };
    let loaded: Vec<&Loaded> = candidates.iter().map(|candidate| &candidate.loaded).collect();
    let runs = compare::run(&loaded, seeds, options, extract)?;
    Ok(candidates.iter().zip(runs).map(|(candidate, own)| variant(candidate, own)).collect())
}

fn variant(candidate: &Candidate, runs: Vec<VariantRun>) -> Variant {
    let (mut heads, mut courses) = (Vec::new(), Vec::new());
    for VariantRun { head, courses: own } in runs {
        heads.push(head);
        courses.extend(own);
    }
    let broken = |head: &RunSummary| failure(head, candidate.scenario.reproduce(head));
    let with = |verdict| heads.iter().filter(move |head| head.verdict == verdict);
    let failures =
        with(RunVerdict::Fail).chain(with(RunVerdict::Inconclusive)).take(MAX_DESCRIBED_FAILURES);
    Variant {
        label: candidate.label.clone(),
        name: candidate.name.clone(),
        values: candidate.values.clone(),
        protocol: candidate.loaded.entry.name.to_owned(),
        reproduce: heads.first().map(|head| candidate.scenario.reproduce(head)).unwrap_or_default(),
        failures: failures.map(broken).collect(),
        heads,
        courses,
    }
}

/// Describes a run that did not pass.
pub(crate) fn failure(head: &RunSummary, reproduce: String) -> FailedRun {
    let mut reasons = reasons(head);
    let mut what = reasons.next().unwrap_or_default();
    if let more @ 1.. = reasons.count() {
        what += &format!(" (and {more} more)");
    }
    FailedRun { seed: head.seed, verdict: head.verdict, what, reproduce }
}

fn is_idle(variant: &Variant) -> bool {
    variant.heads.iter().all(|head| idle::run(head, !head.expectations.is_empty()))
}

/// A warning that names the idle variants, if there are any.
pub(crate) fn idle_warning(variants: &[Variant]) -> Option<String> {
    let labels: Vec<&str> =
        variants.iter().filter(|one| is_idle(one)).map(|one| &*one.label).collect();
    (!labels.is_empty()).then(|| format!("For {}, {}.", labels.join(", "), idle::REASON))
}

/// The exit code for all runs of all variants. An idle variant is inconclusive.
pub(crate) fn exit(variants: &[Variant]) -> Exit {
    let any = |at: usize| variants.iter().any(|variant| variant.verdicts()[at] > 0);
    match (any(1), any(2) || variants.iter().any(is_idle)) {
        (true, _) => Exit::Violated,
        (_, true) => Exit::Inconclusive,
        _ => Exit::Held,
    }
}

/// The overall verdict for all runs of all variants.
pub(crate) fn verdict(variants: &[Variant]) -> RunVerdict {
    match exit(variants) {
        Exit::Violated => RunVerdict::Fail,
        Exit::Inconclusive => RunVerdict::Inconclusive,
        _ => RunVerdict::Pass,
    }
}

/// Eight hexadecimal digits that identify these results in a folder name. They hash the seeds, the
/// candidates' names and the digest of every run.
pub(crate) fn key(candidates: &[Candidate], variants: &[Variant], seeds: &Range<u64>) -> String {
    let mut digest = Digest::default();
    digest.word(seeds.start);
    digest.word(seeds.end);
    for (candidate, variant) in candidates.iter().zip(variants) {
        digest.text(&candidate.name);
        variant.heads.iter().for_each(|head| digest.text(&head.digest));
    }
    digest.to_string()[..8].to_owned()
}

/// The results of one variant in the JSON output.
#[derive(Serialize)]
pub(crate) struct VariantJson {
    protocol: String,
    verdict: RunVerdict,
    passed: u64,
    failed: u64,
    inconclusive: u64,
    legally_stuck: u64,
    /// Each measure's median and 5th and 95th percentiles over the seeds; `null` if no run has the
    /// measure.
    measures: BTreeMap<&'static str, Option<Percentiles>>,
    /// Each metric's median over the seeds.
    metrics: BTreeMap<String, i64>,
    /// The measures of the work, and each metric for which some run has no data, over the other runs.
    measured: BTreeMap<String, Option<Percentiles>>,
    evidence: Totals,
    failures: Vec<Failed>,
    reproduce: String,
}

#[derive(Serialize)]
struct Percentiles {
    median: f64,
    p5: f64,
    p95: f64,
}

#[derive(Serialize)]
struct Failed {
    seed: u64,
    verdict: RunVerdict,
    what: String,
    reproduce: String,
}

impl VariantJson {
    pub(crate) fn of(variant: &Variant) -> VariantJson {
        let [passed, failed, inconclusive] = variant.verdicts();
        let numbers =
            |spread: Spread| Percentiles { median: spread.median, p5: spread.p5, p95: spread.p95 };
        let measures = MEASURES.iter().map(|one| (one.key, variant.spread(one).map(numbers)));
        let failure = |one: &FailedRun| Failed {
            seed: one.seed,
            verdict: one.verdict,
            what: one.what.clone(),
            reproduce: one.reproduce.clone(),
        };
        let (heads, spreads) = (&variant.heads, variant.spreads());
        let mut measured = BTreeMap::new();
        for head in heads {
            let mut names = head.metrics_without_data();
            names.extend(head.work_measures().iter().map(|(name, _)| *name));
            for name in names {
                measured.insert(name.to_owned(), spreads.get(name).copied().map(numbers));
            }
        }
        VariantJson {
            protocol: variant.protocol.clone(),
            verdict: verdict(std::slice::from_ref(variant)),
            passed,
            failed,
            inconclusive,
            legally_stuck: heads.iter().filter(|head| head.legally_stuck.is_some()).count() as u64,
            measures: measures.collect(),
            metrics: medians(variant),
            measured,
            evidence: Totals::over(heads),
            failures: variant.failures.iter().map(failure).collect(),
            reproduce: variant.reproduce.clone(),
        }
    }
}

/// Formats the warnings of all runs, followed by an empty line.
pub(crate) fn warnings(variants: &[Variant]) -> String {
    let heads = variants.iter().flat_map(|variant| &variant.heads);
    let text = print::warnings(&Totals::over(heads.clone()), heads.count());
    variants.iter().fold(text, |text, variant| variant.labelled(&text)) + "\n"
}

/// The median of each metric.
fn medians(variant: &Variant) -> BTreeMap<String, i64> {
    let names = compare::metric_names(&variant.heads);
    let median = |name: &str| Some((name.to_owned(), variant.median(name)?));
    let mut medians = BTreeMap::new();
    medians.extend(names.into_iter().filter_map(median));
    medians
}

/// The output of a matrix or a comparison.
pub(crate) struct Page {
    pub(crate) html: String,
    pub(crate) plots: Vec<ExportedPlot>,
    pub(crate) json: String,
    /// The text for the terminal; `None` with `--json`.
    pub(crate) text: Option<String>,
}

/// The description of the first scenario, and the planted bugs that all of them have.
pub(crate) fn introduction<'a>(all: impl IntoIterator<Item = &'a Loaded>) -> Narration {
    let common = all.into_iter().map(Loaded::introduction).reduce(|mut first, other| {
        first.bugs.retain(|bug| other.bugs.contains(bug));
        first
    });
    common.unwrap_or_default()
}

impl Page {
    pub(crate) fn introduced(self, introduction: &Narration) -> Page {
        Page { html: rehearsal_reports::with_introduction(&self.html, introduction), ..self }
    }

    pub(crate) fn of(mut compared: Comparison, json: String, text: Option<String>) -> Page {
        // Mark idle runs as inconclusive, so that the verdict on the page agrees with the exit
        // code.
        let idle = compared.variants.iter_mut().filter(|variant| is_idle(variant));
        for head in idle.flat_map(|variant| &mut variant.heads) {
            if head.verdict == RunVerdict::Pass {
                head.verdict = RunVerdict::Inconclusive;
            }
        }
        Page {
            html: comparison::comparison(&compared),
            plots: comparison::plots(&compared),
            json,
            text,
        }
    }

    /// Stores the results in `<kind>-<key>/`, prints them and exports the plots. Returns the page's path.
    pub(crate) fn publish(
        self,
        shelf: &ResultsDir,
        kind: &str,
        key: &str,
        export: &Export,
        remarks: &[&Report],
    ) -> Result<PathBuf, Failure> {
        let (name, json) = (format!("{kind}.json"), self.json + "\n");
        let files = [
            (name.as_str(), json.clone().into_bytes()),
            (results::PAGE, self.html.into_bytes()),
            (record_file::PLOTS, record_file::encode_plots(&self.plots)),
        ];
        let written = shelf.write_page(&format!("{kind}-{key}"), &files);
        // Print the results even if they could not be stored.
        console::out(self.text.as_deref().unwrap_or_default())?;
        let page = written?;
        console::out(&match self.text {
            Some(_) => format!("report        {}\n", results::display_path(&page)),
            None => options::with_load_warnings(&json, remarks),
        })?;
        export.write(&self.plots, self.text.is_none())?;
        Ok(page)
    }
}

/// Formats the sentence that opens a page for the terminal.
pub(crate) fn answer_line(answer: &str) -> String {
    console::escape_controls(&answer.replace('\u{a0}', " ")) + "\n"
}

/// Formats a metric's stored value for the terminal, or its absence.
pub(crate) fn shown_metric(metric: &MetricDefinition, value: Option<f64>) -> String {
    value.map_or(NO_DATA.to_owned(), |value| shown(Unit::of(metric), metric.scaled(value)))
}

/// Formats a number in its unit for the terminal.
pub(crate) fn shown(unit: Unit, number: f64) -> String {
    let size = number.abs();
    let text = match unit {
        Unit::Span => print::rounded(whole(size)),
        Unit::Rate | Unit::Count if size >= 100.0 => print::grouped(whole(size)),
        Unit::Rate | Unit::Count => {
            let text = format!("{size:.2}");
            text.trim_end_matches('0').trim_end_matches('.').to_owned()
        }
    };
    let is_zero = !text.contains(|digit| ('1'..='9').contains(&digit));
    if number < 0.0 && !is_zero { format!("-{text}") } else { text }
}

#[allow(
    clippy::cast_sign_loss,
    clippy::cast_possible_truncation,
    reason = "a size of at most some years in nanoseconds"
)]
fn whole(size: f64) -> u64 {
    size.round() as u64
}

/// A warning that some runs stopped early at a violation, so that their measurements are not
/// comparable.
pub(crate) fn early_stop_warning(candidates: &[Candidate], variants: &[Variant]) -> Option<String> {
    let runs = candidates.iter().zip(variants).flat_map(|(candidate, variant)| {
        let planned = candidate.loaded.plan.duration.0;
        variant.heads.iter().map(move |head| head.virtual_ns < planned)
    });
    let count = runs.filter(|is_short| *is_short).count() as u64;
    let what = match count {
        0 => return None,
        1 => "1 run stopped at a violation. Its measurements".to_owned(),
        _ => format!("{} runs stopped at violations. Their measurements", print::grouped(count)),
    };
    Some(format!("{what} cover less time and are not comparable with complete runs."))
}

/// Describes one failing or inconclusive run per variant, with the command that reproduces it.
/// Failures come first, and at most `limit` runs are described.
pub(crate) fn failures(variants: &[Variant], limit: usize) -> String {
    let mut text = String::new();
    let all: u64 = variants.iter().map(|one| one.verdicts()[1] + one.verdicts()[2]).sum();
    let listed = variants.iter().filter_map(|one| Some((one, one.failures.first()?)));
    let with = |verdict| listed.clone().filter(move |(_, run)| run.verdict == verdict);
    let mut shown = 0;
    for (variant, run) in with(RunVerdict::Fail).chain(with(RunVerdict::Inconclusive)).take(limit) {
        shown += 1;
        let (badge, what) =
            (print::badge(run.verdict), print::lines(&variant.labelled(&run.what)).join("\n  "));
        text += &format!(
            "\n{badge}  {}, seed {}\n  {what}\n",
            console::escape_controls(&variant.name),
            run.seed
        );
        text += &format!("  reproduce: {}\n", run.reproduce);
    }
    match all - shown {
        0 => {}
        1 => text += "\n1 more run did not pass\n",
        more => text += &format!("\n{more} more runs did not pass\n"),
    }
    if all > shown {
        let runs =
            variants.iter().flat_map(|one| one.heads.iter().map(|head| (one.name.clone(), head)));
        text += &violated_properties(runs);
    }
    text
}

/// If several different properties were violated, names each with the first run that violated it.
/// Otherwise returns an empty string.
pub(crate) fn violated_properties<'a>(
    runs: impl Iterator<Item = (String, &'a RunSummary)>,
) -> String {
    let (mut seen, mut parts) = (Vec::new(), Vec::new());
    for (place, head) in runs {
        for violation in &head.violations {
            if !seen.contains(&&violation.property) {
                seen.push(&violation.property);
                let property = head.label(&violation.property);
                parts.push(format!("{property} ({place}, seed {})", head.seed));
            }
        }
    }
    if parts.len() < 2 {
        String::new()
    } else {
        format!("violated: {}\n", console::escape_controls(&parts.join(", ")))
    }
}

/// Formats a table of points, whose first row is the header. With `room`, it keeps the points that did
/// not pass, and as many others as fit into that many lines.
pub(crate) fn points_table(
    left: &[bool],
    mut rows: Vec<Vec<String>>,
    passed: &[bool],
    room: Option<usize>,
) -> String {
    let all = rows.len();
    if let Some(room) = room.map(|room| room.max(MIN_TABLE_LINES)).filter(|room| all > *room) {
        let mut spare = (room - 2).saturating_sub(passed.iter().filter(|passed| !**passed).count());
        let mut passed = [&false].into_iter().chain(passed);
        rows.retain(|_| {
            passed.next() != Some(&true) || spare.checked_sub(1).map(|rest| spare = rest).is_some()
        });
    }
    match all - rows.len() {
        0 => table(left, &rows),
        omitted => table(left, &rows) + &format!("  ... and {omitted} more that passed\n"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_rounded_and_grouped() {
        assert_eq!(shown(Unit::Span, -1_234_567.0), "-1.23ms");
        assert_eq!(shown(Unit::Rate, 49.5), "49.5");
        assert_eq!(shown(Unit::Rate, 499.98), "500");
        assert_eq!(shown(Unit::Count, 12_345.0), "12 345");
        assert_eq!(shown(Unit::Count, 0.0), "0");
        assert_eq!(shown(Unit::Count, -0.001), "0");
    }
}
