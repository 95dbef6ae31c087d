//! Converts the summary of a sweep into the data of its page.

use rehearsal_experiments::sweep::{Distribution, Outcome, Summary, Unit};
use rehearsal_reports::sweep::{Sample, SweepReport};
use rehearsal_scenarios::Loaded;
use rehearsal_sim::vocabulary::labelled;

use crate::cli::variants;

/// Builds the data of the HTML report. It moves the plot data out of `summary`.
pub(super) fn report(loaded: &Loaded, summary: &mut Summary, command: String) -> SweepReport {
    let data = std::mem::take(&mut summary.plot_data);
    let (facts, evidence) = (&summary.facts, &summary.evidence);
    let label = |text: &String| labelled(summary.labels, text);
    let mut report = SweepReport::default();
    report.title.clone_from(&loaded.plan.title);
    report.scenario.clone_from(&facts.scenario);
    report.protocol.clone_from(&facts.protocol);
    report.seeds = facts.seeds;
    report.failed_seeds.clone_from(&facts.failed_seeds);
    report.inconclusive_seeds.clone_from(&facts.inconclusive_seeds);
    report.command = command;
    report.has_faults = loaded.swarm.is_some() || !loaded.plan.faults.is_empty();
    report.steady_state = data.steady_state;
    report.violated = data.violated.iter().map(label).collect();
    report.key_figures = data.key_figures;
    report.definitions.clone_from(&summary.definitions);
    report.samples = data.distributions.into_iter().map(sample).collect();
    let failure = |run: &Outcome| {
        let mut failure = variants::failure(&run.head, run.reproduce.clone());
        failure.what = label(&failure.what);
        (failure, run.minimal.clone())
    };
    report.failures = summary.failures.iter().map(failure).collect();
    let outcomes = &mut report.outcomes;
    outcomes.verdicts = [summary.passed, summary.failed, summary.inconclusive];
    outcomes.unexercised = summary.unexercised_seeds.len() as u64;
    outcomes.warnings.extend(evidence.warnings.iter().map(|(text, runs)| (label(text), *runs)));
    let unreached = |name| format!("No seed reached the coverage target {name}.");
    outcomes.errors = summary.unreached.iter().map(unreached).collect();
    for (check, total) in evidence.properties.iter().chain(&evidence.expectations) {
        outcomes.add_evidence(&label(check), total.runs, total.examined, &total.unit);
    }
    report
}

fn sample(Distribution { band, counts }: Distribution) -> Sample {
    let divisor = if band.unit == Unit::MilliPerS { 1e3 } else { 1.0 };
    let counts = counts.into_iter().map(|(value, runs)| (value as f64 / divisor, runs));
    Sample::new(&band.name, counts.collect(), band.most_seed)
}
