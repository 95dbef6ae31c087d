//! Runs the points of validation checks and collects the measures that their expectations need.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use rehearsal_scenarios::validation::{
    self, Check, CheckFile, Expect, Formula, LATENCIES, Outcome, Point, PreparedTrial,
    RERUN_DIFFERS, Rule, Subject, measure,
};
use rehearsal_scenarios::{Loaded, Request};
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::{Record, RunSummary, RunVerdict};

use super::{Config, Method};
use crate::determinism::rerun;
use crate::error::Failure;
use crate::progress::Indicator;
use crate::violations::reasons;
use crate::{exec, runner};

/// The samples of one point.
#[derive(Default)]
pub(super) struct PointSamples {
    pub(super) runs: u64,
    /// Whether the point was only evaluated as formulas, and nothing ran.
    pub(super) is_formula: bool,
    pub(super) events: u64,
    /// Numerator and denominator of each run, by measure.
    pub(super) numbers: BTreeMap<String, Vec<Option<(f64, f64)>>>,
    /// Text output of each run, by name.
    pub(super) words: BTreeMap<String, Vec<Option<String>>>,
    /// Latency histogram of all runs, if an expectation needs it.
    pub(super) latencies: BTreeMap<u64, u64>,
    /// The number of runs that violated a property or an expectation of their scenario.
    pub(super) failed: u64,
    /// The first failure and the command that reproduces it.
    pub(super) failure: Option<(String, String)>,
}

/// The measures of one run.
#[derive(Default)]
struct Sample {
    numbers: Vec<Option<(f64, f64)>>,
    words: BTreeMap<String, Option<String>>,
    latencies: Vec<(u64, u64)>,
    events: u64,
    failure: Option<(String, String)>,
}

/// A point and the expectations that need its samples.
struct Job<'c> {
    check: &'c Check,
    point: &'c Point,
    expectations: Vec<&'c Expect>,
    is_formula: bool,
    /// The indices of this point's runs in the combined sequence of runs of all checks.
    runs: Range<u64>,
    config: &'c Config,
}

/// Runs all points of all checks in parallel. `report` receives the samples of each check, in order, as
/// soon as they are complete.
pub(super) fn each(
    checks: &[CheckFile],
    config: &Config,
    mut report: impl FnMut(&CheckFile, &[PointSamples]) -> Result<(), Failure>,
) -> Result<(), Failure> {
    // Runs are numbered consecutively across points and checks.
    let mut jobs = Vec::new();
    let mut unreported = VecDeque::new();
    let mut total = 0u64;
    for file in checks {
        let check = &file.check;
        let first = jobs.len();
        for point in &check.points {
            let end = total.saturating_add(config.runs.unwrap_or(point.runs));
            let expectations = expectations(check, point);
            // Only a trial can skip its runs. A scenario always runs, because a violation of its
            // own properties fails the check.
            let is_formula = matches!(point.subject, Subject::Trial(_))
                && expectations.iter().all(|expect| Method::of(point, expect) == Method::Formula);
            jobs.push(Job { check, point, expectations, is_formula, runs: total..end, config });
            total = end;
        }
        unreported.push_back((file, first..jobs.len(), total));
    }
    let job_of = |run: u64| jobs.partition_point(|job| job.runs.end <= run);
    let work = |run| {
        let job = &jobs[job_of(run)];
        job.run(config.first_seed.wrapping_add(run - job.runs.start))
    };
    let mut report_complete = |done: u64, found: &mut [PointSamples], indicator: &dyn Indicator| {
        while let Some((check, points, _)) = unreported.front().filter(|(.., end)| *end <= done) {
            let found = &mut found[points.clone()];
            let mut result = Ok(());
            indicator.suspend(&mut || result = report(check, found));
            result?;
            found.fill_with(PointSamples::default);
            unreported.pop_front();
        }
        Ok(())
    };
    let mut found: Vec<PointSamples> = jobs.iter().map(|_| PointSamples::default()).collect();
    // A check without runs is complete from the start.
    report_complete(0, &mut found, &())?;
    runner::for_each(total, config.options, work, |run, sample, indicator| {
        let job = job_of(run);
        jobs[job].add(&mut found[job], sample);
        report_complete(run + 1, &mut found, indicator)
    })
}

/// The expectations that need a point's samples: its own, and the `same_as` expectations of other
/// points that refer to it.
fn expectations<'c>(check: &'c Check, point: &'c Point) -> Vec<&'c Expect> {
    let all = check.points.iter().flat_map(|other| &other.expects);
    let compared =
        all.filter(|expect| matches!(&expect.rule, Rule::SameAs(name) if *name == point.name));
    point.expects.iter().chain(compared).collect()
}

/// The key of a measure in `PointSamples::numbers`.
pub(super) fn key(expect: &Expect) -> String {
    let per = expect.per.as_ref().map_or("", Formula::text);
    format!("{} per {per}", expect.measure.text())
}

impl<'c> Job<'c> {
    fn run(&self, seed: u64) -> Result<Sample, Failure> {
        match &self.point.subject {
            Subject::Scenario(loaded) => self.simulate(loaded, seed),
            Subject::Trial(attempt) => Ok(self.attempt(attempt, seed)),
        }
    }

    fn attempt(&self, attempt: &PreparedTrial, seed: u64) -> Sample {
        let outcome = if self.is_formula { Outcome::default() } else { attempt.run(seed) };
        let of = |formula: &Formula| {
            let known = |name: &str| self.point.with.get(name).or(outcome.numbers.get(name));
            formula.value(&|name| known(name).copied())
        };
        let text = self.expectations.iter().filter(|expect| matches!(expect.rule, Rule::Says(_)));
        let words = text.map(|expect| {
            let name = expect.measure.text();
            (name.to_owned(), outcome.words.get(name).cloned())
        });
        Sample { numbers: self.numbers(&of), words: words.collect(), ..Sample::default() }
    }

    /// Evaluates every requested measure. A division by zero gives no sample.
    fn numbers(&self, of: &dyn Fn(&Formula) -> Option<f64>) -> Vec<Option<(f64, f64)>> {
        let number = |expect: &&Expect| {
            let denominator = expect.per.as_ref().map_or(Some(1.0), of);
            of(&expect.measure).zip(denominator).filter(|(a, b)| a.is_finite() && b.is_finite())
        };
        self.expectations.iter().map(number).collect()
    }

    fn simulate(&self, loaded: &Loaded, seed: u64) -> Result<Sample, Failure> {
        let plan = exec::plan(loaded, seed)?;
        let both = |expect: &&'c Expect| [Some(&expect.measure), expect.per.as_ref()];
        let formulas: Vec<&Formula> = self.expectations.iter().flat_map(both).flatten().collect();
        let is_repeated = formulas.iter().any(|formula| formula.names().contains(&RERUN_DIFFERS));
        let record = exec::run(&loaded.entry, &plan, seed, &validation::run_options(&formulas))?;
        let differs_again = if is_repeated {
            Some(
                rerun(&loaded.entry, &plan, seed, &RunOptions::TRACED)?.head.digest
                    != record.head.digest,
            )
        } else {
            None
        };
        let of = |formula: &Formula| {
            formula.value(&|name| match self.point.with.get(name) {
                Some(number) => Some(*number),
                None if name == RERUN_DIFFERS => {
                    differs_again.map(|differs| f64::from(u8::from(differs)))
                }
                None => measure(&record, name),
            })
        };
        let wants_latencies =
            self.expectations.iter().any(|expect| expect.measure.text() == LATENCIES);
        let Record { head, latencies, .. } = &record;
        Ok(Sample {
            numbers: self.numbers(&of),
            words: BTreeMap::new(),
            latencies: latencies.recorded().filter(|_| wants_latencies).collect(),
            events: head.events,
            failure: fails_check(loaded, head).then(|| self.failure(loaded, head)),
        })
    }

    fn failure(&self, loaded: &Loaded, head: &RunSummary) -> (String, String) {
        let point = loaded.point.as_ref().map(|point| point.number);
        let request = Request { set: &self.point.set, point, ..Request::of(&self.check.scenario) };
        (reasons(head).next().unwrap_or_default(), (self.config.reproduce)(&request, head))
    }

    fn add(&self, found: &mut PointSamples, run: Sample) {
        found.runs += 1;
        found.is_formula = self.is_formula;
        found.events += run.events;
        for (expect, number) in self.expectations.iter().zip(run.numbers) {
            let samples = found.numbers.entry(key(expect)).or_default();
            // Several expectations may share a measure, which has one sample per run.
            if (samples.len() as u64) < found.runs {
                samples.push(number);
            }
        }
        for (name, text) in run.words {
            found.words.entry(name).or_default().push(text);
        }
        for (latency, count) in run.latencies {
            *found.latencies.entry(latency).or_default() += count;
        }
        found.failed += u64::from(run.failure.is_some());
        found.failure = found.failure.take().or(run.failure);
    }
}

/// Whether a run makes its check fail. An inconclusive run is accepted if the scenario has no
/// expectations or planted bugs, because a check may deliberately measure a streaming job that
/// fails.
fn fails_check(loaded: &Loaded, head: &RunSummary) -> bool {
    match head.verdict {
        RunVerdict::Pass => false,
        RunVerdict::Fail => true,
        RunVerdict::Inconclusive => {
            !loaded.plan.expectations.is_empty() || !loaded.plan.bugs.is_empty()
        }
    }
}
