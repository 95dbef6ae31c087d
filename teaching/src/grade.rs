//! Grades a student's answer to one task of an exercise. Budgets count runs, events or virtual
//! time, so a grade does not depend on the machine's speed.

use std::ops::Range;

use rehearsal_scenarios::Loaded;
use rehearsal_scenarios::exercise::{Kind, Task, is_duration, quantity};
use rehearsal_scenarios::validation::measure;
use rehearsal_sim::plan::{Expect, RunOptions};
use rehearsal_sim::record::{CheckStatus, Health, Record, RunSummary, RunVerdict};
use rehearsal_sim::time::Span;
use serde_json::{Value, json};

use rehearsal_experiments::determinism::is_repeatable;
use rehearsal_experiments::error::Failure;
use rehearsal_experiments::evidence::{Totals, is_unexercised};
use rehearsal_experiments::{exec, text, violations};

/// The metric that counts the histories on which a protocol's own checker gave up.
const UNDECIDED: &str = "undecided_histories";

/// The result of one task.
pub struct Grade {
    /// A pass earns the task's points.
    pub verdict: RunVerdict,
    /// The explanation for the student.
    pub feedback: String,
    /// The run that failed, as a scenario file with the answer and all of the task's conditions.
    pub counterexample: Option<String>,
}

impl Grade {
    /// A grade without a counterexample.
    pub fn new(verdict: RunVerdict, feedback: impl Into<String>) -> Grade {
        Grade { verdict, feedback: feedback.into(), counterexample: None }
    }

    /// Whether an answer was missing or invalid, so that nothing ran.
    pub fn is_rejected(&self, task: &Task) -> bool {
        self.verdict == RunVerdict::Fail
            && self.counterexample.is_none()
            && !matches!(task.kind, Kind::Program)
    }

    /// The text for the student. It ends with the task's hint if a valid answer is wrong.
    pub fn feedback_with_hint(&self, task: &Task) -> String {
        let text = self.feedback.trim_end();
        match (&task.hint, self.verdict) {
            (Some(hint), RunVerdict::Fail) if !self.is_rejected(task) => {
                format!("{text}\nhint: {hint}")
            }
            (_, RunVerdict::Inconclusive) => format!("could not be graded: {text}"),
            _ => text.to_owned(),
        }
    }
}

/// Grades an answer. For a programming task, `answer` is unused: the caller binds the student's
/// program to the current thread instead.
pub fn grade(task: &Task, answer: &Value, seeds: Range<u64>) -> Result<Grade, Failure> {
    let loaded = match task.apply(answer) {
        Ok(loaded) => loaded,
        Err(why) => return Ok(Grade::new(RunVerdict::Fail, why)),
    };
    match &task.kind {
        Kind::Predict(name, tolerance) => {
            every_seed(&loaded, seeds, |record| Ok(prediction(&record, name, *tolerance, answer)))
        }
        Kind::Break { property, .. } => every_seed(&loaded, seeds.clone(), |record| {
            violation(task, property, &record.head, &seeds)
        }),
        Kind::Tune(_) => {
            let grade = expectations(&loaded, seeds, false)?;
            if grade.verdict == RunVerdict::Pass && sets_nothing(answer) {
                let why = "the task's own scenario already passes, without an answer";
                return Ok(Grade::new(RunVerdict::Inconclusive, why));
            }
            Ok(grade)
        }
        Kind::Program => expectations(&loaded, seeds, true),
    }
}

fn sets_nothing(answer: &Value) -> bool {
    answer.as_object().is_some_and(|table| table.values().all(sets_nothing))
}

fn run(loaded: &Loaded, seed: u64) -> Result<Record, Failure> {
    exec::run(&loaded.entry, &*exec::plan(loaded, seed)?, seed, &RunOptions::QUIET)
}

fn graded_run(loaded: &Loaded, seed: u64) -> Result<String, Failure> {
    Ok(format!("# The graded run, with seed {seed}.\n{}", loaded.standalone_text(seed)?))
}

/// Grades the run of each seed with `check`. Returns the first failure, or else an inconclusive
/// grade, or else the first pass.
fn every_seed(
    loaded: &Loaded,
    seeds: Range<u64>,
    mut check: impl FnMut(Record) -> Result<Grade, Failure>,
) -> Result<Grade, Failure> {
    let mut worst = None;
    for seed in seeds {
        let grade = check(run(loaded, seed)?)?;
        match grade.verdict {
            RunVerdict::Fail => {
                return Ok(Grade { counterexample: Some(graded_run(loaded, seed)?), ..grade });
            }
            RunVerdict::Inconclusive => worst = Some(grade),
            RunVerdict::Pass => worst = worst.or(Some(grade)),
        }
    }
    Ok(worst.expect("a task has at least one seed"))
}

/// Checks that the student's faults caused a violation of `property` in one run.
fn violation(
    task: &Task,
    property: &str,
    head: &RunSummary,
    seeds: &Range<u64>,
) -> Result<Grade, Failure> {
    let find =
        |head: &RunSummary| head.violations.iter().find(|one| one.property == property).cloned();
    let seed = head.seed;
    let Some(found) = find(head) else {
        let mut why = format!("these faults do not violate {property} with seed {seed}");
        if seed > seeds.start {
            why += "; they do with another seed, but must work with all";
        }
        why.extend(violations::reasons(head).map(|reason| format!("\n{reason}")));
        return Ok(Grade::new(RunVerdict::Fail, why));
    };
    if find(&run(&task.scenario, seed)?.head).is_some() {
        let why = format!("the task's own scenario already violates {property} with seed {seed}");
        return Ok(Grade::new(RunVerdict::Inconclusive, why));
    }
    Ok(Grade::new(RunVerdict::Pass, found.message))
}

/// Checks that the scenario passes with every seed. An answer that leaves a check undecided fails,
/// unless the checker ran out of budget.
fn expectations(loaded: &Loaded, seeds: Range<u64>, is_program: bool) -> Result<Grade, Failure> {
    let passed = format!("passed with {}", text::counted(seeds.end - seeds.start, "seed"));
    let (first, mut totals) = (seeds.start, Totals::default());
    let grade = every_seed(loaded, seeds, |Record { head, .. }| {
        if is_program
            && head.seed == first
            && is_repeatable(&head)
            && run(loaded, first)?.head.digest != head.digest
        {
            let why =
                format!("the program is not deterministic: two runs with seed {first} differ");
            return Ok(Grade::new(RunVerdict::Fail, why));
        }
        totals.add(&Totals::of(&head));
        Ok(match head.verdict {
            RunVerdict::Pass => Grade::new(RunVerdict::Pass, &passed),
            RunVerdict::Inconclusive if checker_gave_up(loaded, &head, is_program) => {
                Grade::new(RunVerdict::Inconclusive, reasons(&head))
            }
            // Generated faults can leave nothing to check in some runs.
            RunVerdict::Inconclusive if loaded.swarm.is_some() && is_unexercised(&head) => {
                Grade::new(RunVerdict::Pass, &passed)
            }
            RunVerdict::Inconclusive | RunVerdict::Fail => {
                Grade::new(RunVerdict::Fail, reasons(&head))
            }
        })
    })?;
    match totals.unexercised() {
        Some(name) if grade.verdict == RunVerdict::Pass && loaded.swarm.is_some() => Ok(Grade {
            counterexample: Some(graded_run(loaded, first)?),
            ..Grade::new(RunVerdict::Fail, format!("{name}: no run had anything to check"))
        }),
        _ => Ok(grade),
    }
}

/// Whether a run is inconclusive because a history checker exhausted its budget. If a student's
/// program also left one of the protocol's invariants unexercised, its replies are considered the
/// cause instead.
fn checker_gave_up(loaded: &Loaded, head: &RunSummary, is_program: bool) -> bool {
    let mut checks = loaded.plan.expectations.iter().zip(head.expectation_checks());
    let is_undecided = checks.any(|(expectation, check)| {
        expectation.expect == Expect::Linearizable
            && check.status == CheckStatus::Inconclusive
            && check.evidence.is_some_and(|evidence| evidence.count > 0)
    });
    let lacks_evidence = is_program
        && head.property_checks().iter().any(|check| check.status == CheckStatus::NotExercised);
    head.metrics.get(UNDECIDED).is_some_and(|count| *count > 0) || (is_undecided && !lacks_evidence)
}

fn reasons(head: &RunSummary) -> String {
    let explanations = head.violations.iter().filter_map(|one| one.explanation.as_ref());
    let details = explanations.flat_map(|one| one.details.iter().take(25).cloned());
    let lines: Vec<String> = violations::reasons(head).chain(details).collect();
    format!("seed {}: {}", head.seed, lines.join("\n"))
}

fn prediction(record: &Record, name: &str, tolerance: f64, answer: &Value) -> Grade {
    let (is_correct, outcome) = match (name, measure(record, name)) {
        ("leader" | "verdict", _) => {
            let outcome =
                if name == "leader" { json!(leader(record)) } else { json!(record.head.verdict) };
            (
                answer.as_str().is_some_and(|text| outcome == text.trim().to_lowercase()),
                outcome.to_string(),
            )
        }
        (_, Some(value)) => {
            let guess = answer
                .as_str()
                .and_then(|text| text.trim().parse().ok())
                .or_else(|| quantity(answer));
            #[allow(clippy::cast_possible_truncation, reason = "whole nanoseconds")]
            let outcome =
                if is_duration(name) { Span(value as u64).to_string() } else { value.to_string() };
            (guess.is_some_and(|guess| (guess - value).abs() <= tolerance * value.abs()), outcome)
        }
        (_, None) => {
            return Grade::new(
                RunVerdict::Inconclusive,
                format!("the run has no value for {name}"),
            );
        }
    };
    let verdict = if is_correct { RunVerdict::Pass } else { RunVerdict::Fail };
    let guess = text::shorten(&answer.to_string(), 80);
    Grade::new(verdict, format!("predicted {guess}; the run gives {outcome}"))
}

/// The running leader with the highest term at the end of the run.
fn leader(record: &Record) -> &str {
    let mut latest = vec![None; record.nodes.len()];
    record.standings.iter().for_each(|change| latest[change.node as usize] = Some(change));
    let leaders =
        latest.into_iter().flatten().filter(|one| one.health == Health::Up && one.rank == "leader");
    leaders.max_by_key(|one| one.epoch).map_or("none", |one| &record.nodes[one.node as usize].name)
}
