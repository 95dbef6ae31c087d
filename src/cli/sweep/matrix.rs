//! Sweeps each point of a matrix, and writes an overview of the points.

use rehearsal_experiments::sweep::Summary;
use rehearsal_experiments::violations::reasons;
use rehearsal_reports::sweep::MatrixSweep;
use rehearsal_scenarios::{Point, Variants};
use rehearsal_sim::record::RunVerdict;
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::vocabulary::labelled;
use serde::Serialize;

use super::{Args, Job, execute, junit};
use crate::cli::print::{self, BOLD, DIM, PLAIN};
use crate::cli::results::{PAGE, ResultsDir};
use crate::cli::variants::matrix::{
    OutputAxis, OutputPoint, report_axis, report_theory, value_indexes,
};
use crate::cli::variants::{Page, answer_line, points_table, violated_properties};
use crate::cli::{Exit, Failure, console, run};

/// The object that `--json` prints and `matrix.json` holds.
#[derive(Serialize)]
struct Output<'a> {
    scenario: &'a str,
    title: &'a str,
    version: &'a str,
    seeds: [u64; 2],
    verdict: RunVerdict,
    axes: Vec<OutputAxis<'a>>,
    points: Vec<OutputPoint<'a, &'a Summary>>,
}

pub(super) fn main(job: &Job<'_>) -> Result<Exit, Failure> {
    let Job { args, variants, .. } = job;
    let seeds = args.own_seeds();
    if args.output.against.is_some() {
        return Err(Failure::new(
            "--against compares sweeps of a single point, but this scenario has a matrix",
            "select one with --point N",
        ));
    }
    let Variants { title, axes, points, theory, remarks } = variants;
    let shelf = ResultsDir::new(&args.output.out, &points[0].name)?;
    let mut overview = MatrixSweep::new(
        title.clone(),
        args.scenario.repeat_command("sweep", &seeds),
        axes.iter().map(report_axis).collect(),
        theory.iter().cloned().map(report_theory).collect(),
    );
    let (mut summaries, mut suites, mut key) = (Vec::new(), Vec::new(), Digest::default());
    for loaded in points {
        let point = loaded.point.as_ref().expect("a point of a matrix");
        let finished = execute(job, loaded, &shelf, None)?;
        finished.store()?;
        let folder = finished.sweep.folder.file_name().unwrap_or_default().to_string_lossy();
        overview.push(value_indexes(axes, point), format!("../{folder}/{PAGE}"), finished.report);
        let name = format!("{}, point {}: {}", loaded.plan.scenario, point.number, point.label());
        suites.push((name, finished.test_cases));
        key.text(&folder);
        key.text(&finished.summary.digest);
        let is_last = args.fail_fast && finished.summary.verdict() == RunVerdict::Fail;
        summaries.push((point, finished.summary));
        if is_last {
            break;
        }
    }
    let occurs = |verdict: &RunVerdict| summaries.iter().any(|(_, one)| one.verdict() == *verdict);
    let worst = [RunVerdict::Fail, RunVerdict::Inconclusive].into_iter().find(occurs);
    let output = Output {
        scenario: &points[0].plan.scenario,
        title,
        version: &summaries[0].1.facts.version,
        seeds: [seeds.start, seeds.end],
        verdict: worst.unwrap_or(RunVerdict::Pass),
        axes: axes.iter().map(OutputAxis::of).collect(),
        points: summaries.iter().map(|(point, summary)| OutputPoint::of(point, summary)).collect(),
    };
    let page = Page {
        html: overview.page(),
        plots: overview.plots(),
        json: serde_json::to_string(&output).expect("a summary is plain data"),
        text: (!args.output.json)
            .then(|| text(args, &output, &summaries, points.len(), &overview.answer())),
    }
    .introduced(&crate::cli::variants::introduction(points));
    let junit = junit::save(args.output.junit.as_deref(), "sweep", &suites);
    let page =
        page.publish(&shelf, "matrix", &key.to_string()[..8], &args.output.export, &[remarks])?;
    junit?;
    args.output.open.page(&page);
    Ok(run::exit(output.verdict))
}

fn text(
    args: &Args,
    output: &Output<'_>,
    summaries: &[(&Point, Summary)],
    planned: usize,
    answer: &str,
) -> String {
    let mut rows =
        vec![["point", "settings", "passed", "failed", "inconclusive"].map(String::from).to_vec()];
    let (mut counts, mut details) = ([0; 3], String::new());
    let (mut digest, mut described) = (Digest::default(), 0);
    let limit = if args.output.verbose || args.output.failures.is_some() { usize::MAX } else { 1 };
    let first = |has: fn(&Summary) -> bool| summaries.iter().find(|(_, summary)| has(summary));
    let shown = first(|one| one.failed > 0).or(first(|one| !one.failures.is_empty()));
    let shown = shown.map(|(point, _)| point.number);
    let mut totals = rehearsal_experiments::evidence::Totals::default();
    for (point, summary) in summaries {
        let own = [summary.passed, summary.failed, summary.inconclusive];
        let name = [point.number.to_string(), console::escape_controls(&point.label())];
        rows.push(name.into_iter().chain(own.map(print::grouped)).collect());
        counts = [0, 1, 2].map(|at| counts[at] + own[at]);
        totals.add(&summary.evidence);
        digest.text(&summary.digest);
        details += &problems(point.number, summary, limit > 1 || shown == Some(point.number));
        described += usize::from(!summary.failures.is_empty());
    }
    let [passed, failed, inconclusive] = counts.map(print::grouped);
    let warnings =
        print::warnings(&totals, summaries.iter().map(|(_, one)| one.facts.digests.len()).sum());
    let top = format!(
        "{}  {BOLD}{}{PLAIN}{}\n{}{} of {planned} points · seeds {}..{} · {passed} passed, {failed} failed, \
         {inconclusive} inconclusive\n{DIM}digest over all points {digest}{PLAIN}\n{}\n",
        print::badge(output.verdict),
        console::escape_controls(output.title),
        args.scenario.overrides(),
        answer_line(answer),
        summaries.len(),
        output.seeds[0],
        output.seeds[1],
        summaries.iter().fold(warnings, |text, (_, one)| labelled(one.labels, &text)),
    );
    details += &violated_properties(summaries.iter().flat_map(|(point, summary)| {
        summary.failures.iter().map(|run| (format!("point {}", point.number), &run.head))
    }));
    details.push('\n');
    if described == 0 {
        details += &format!(
            "reproduce:    {}\n",
            args.scenario.repeat_command("sweep", &args.own_seeds())
        );
    }
    // Reserve two lines for the `--verbose` hint and the report's path.
    let room = (!args.output.verbose).then(|| print::room(&[&top, &details], 2));
    let passed: Vec<_> =
        summaries.iter().map(|(_, one)| one.verdict() == RunVerdict::Pass).collect();
    let table = points_table(&[false, true, false, false, false], rows, &passed, room);
    if described > limit || room.is_some_and(|room| summaries.len() >= room) {
        details += &print::verbose_hint("all points and their failures");
    }
    top + &table + &details
}

/// Formats the coverage targets that a point missed. If `describes` is set, also describes its
/// first run that did not pass.
fn problems(point: u32, summary: &Summary, describes: bool) -> String {
    let mut text = String::new();
    if !summary.unreached.is_empty() {
        text += &format!("\npoint {point} did not reach: {}\n", summary.unreached.join(", "));
    }
    if let Some(run) = summary.failures.first().filter(|_| describes) {
        let (badge, seed) = (print::badge(run.head.verdict), run.head.seed);
        let reason = run.head.labelled(&reasons(&run.head).next().unwrap_or_default());
        let reason = print::lines(&reason).join("\n  ");
        text += &format!("\n{badge}  point {point}, seed {seed}\n  {reason}\n");
        text += &format!("  reproduce: {}\n", run.reproduce);
        text.extend(run.minimal.iter().map(|minimal| format!("  minimal:   {minimal}\n")));
    }
    text
}
