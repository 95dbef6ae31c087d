//! Grades one answer to one task. All budgets count runs, events or virtual time.

use std::ops::Range;

use rehearsal_scenarios::Loaded;
use rehearsal_scenarios::exercise::{Kind, Task, is_duration, quantity};
use rehearsal_scenarios::shrink::Budget;
use rehearsal_scenarios::validation::measure;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::Watch;
use rehearsal_sim::record::{Head, Health, Judgement, Record};
use rehearsal_sim::time::Span;
use serde_json::{Value, json};

use crate::determinism::is_repeatable;
use crate::error::Failure;
use crate::evidence::is_unexercised;
use crate::runner::Options;
use crate::shrinker::Shrinker;
use crate::{exec, text, violations};

/// The cost of shrinking one failure.
const SHRINK: Budget = Budget { runs: 100, events: 200_000 };

/// The metric that counts the histories on which a protocol's own checker gave up.
const UNDECIDED: &str = "undecided_histories";

pub struct Grade {
    pub verdict: Judgement,
    pub feedback: String,
    /// A scenario file that shows why the answer is wrong.
    pub counterexample: Option<String>,
}

impl Grade {
    pub fn new(verdict: Judgement, feedback: impl Into<String>) -> Grade {
        Grade { verdict, feedback: feedback.into(), counterexample: None }
    }
}

/// Grades an answer. A program has no `answer`: the caller binds it to the current thread.
pub fn grade(
    task: &Task,
    answer: &Value,
    seeds: Range<u64>,
    catalog: &[Entry],
) -> Result<Grade, Failure> {
    let loaded = match task.apply(answer) {
        Ok(loaded) => loaded,
        Err(why) => return Ok(Grade::new(Judgement::Fail, why)),
    };
    let seed = seeds.start;
    let mut grade = match &task.kind {
        Kind::Predict(name, tolerance) => {
            prediction(&run(&loaded, seed)?, name, *tolerance, answer)
        }
        Kind::Break { property, .. } => {
            let violation =
                |head: Head| head.violations.into_iter().find(|one| one.property == *property);
            let head = run(&loaded, seed)?.head;
            let others: String = violations::reasons(&head).map(|why| format!("\n{why}")).collect();
            match (violation(run(&task.scenario, seed)?.head), violation(head)) {
                (Some(_), _) => Grade::new(
                    Judgement::Inconclusive,
                    format!("the task's own scenario already violates {property} with seed {seed}"),
                ),
                (None, Some(found)) => Grade::new(Judgement::Pass, found.message),
                (None, None) => Grade::new(
                    Judgement::Fail,
                    format!("these faults do not violate {property}{others}"),
                ),
            }
        }
        Kind::Tune(_) => {
            let grade = all_seeds(&loaded, seeds, false, catalog)?;
            if grade.verdict == Judgement::Pass && sets_nothing(answer) {
                let why = "the task's own scenario already passes, without an answer";
                return Ok(Grade::new(Judgement::Inconclusive, why));
            }
            return Ok(grade);
        }
        Kind::Program => return all_seeds(&loaded, seeds, true, catalog),
    };
    if grade.verdict == Judgement::Fail {
        grade.counterexample = Some(graded_run(&loaded, seed)?);
    }
    Ok(grade)
}

fn sets_nothing(answer: &Value) -> bool {
    answer.as_object().is_some_and(|table| table.values().all(sets_nothing))
}

fn run(loaded: &Loaded, seed: u64) -> Result<Record, Failure> {
    exec::run(&loaded.entry, &*exec::plan(loaded, seed)?, seed, &Watch::QUIET)
}

fn graded_run(loaded: &Loaded, seed: u64) -> Result<String, Failure> {
    Ok(format!("# The graded run, with seed {seed}.\n{}", loaded.spelled_out(seed)?))
}

fn all_seeds(
    loaded: &Loaded,
    seeds: Range<u64>,
    is_program: bool,
    catalog: &[Entry],
) -> Result<Grade, Failure> {
    let passed = format!("passed with {}", text::counted(seeds.end - seeds.start, "seed"));
    let mut grade = Grade::new(Judgement::Pass, passed);
    for seed in seeds.clone() {
        let head = run(loaded, seed)?.head;
        if is_program
            && seed == seeds.start
            && is_repeatable(&head)
            && run(loaded, seed)?.head.digest != head.digest
        {
            let why = format!("the program is not deterministic: two runs with seed {seed} differ");
            return Ok(Grade {
                counterexample: Some(graded_run(loaded, seed)?),
                ..Grade::new(Judgement::Fail, why)
            });
        }
        match head.verdict {
            Judgement::Pass => {}
            Judgement::Fail => return failure(loaded, &head, catalog),
            // The answer left nothing to check. Generated faults can do that by chance.
            Judgement::Inconclusive
                if is_unexercised(&head)
                    && loaded.swarm.is_none()
                    && head.metrics.get(UNDECIDED).is_none_or(|count| *count == 0) =>
            {
                let counterexample = Some(graded_run(loaded, seed)?);
                return Ok(Grade { counterexample, ..Grade::new(Judgement::Fail, reasons(&head)) });
            }
            Judgement::Inconclusive => grade = Grade::new(head.verdict, reasons(&head)),
        }
    }
    Ok(grade)
}

fn reasons(head: &Head) -> String {
    let explanations = head.violations.iter().filter_map(|one| one.explanation.as_ref());
    let details = explanations.flat_map(|one| one.details.iter().take(25).cloned());
    let lines: Vec<String> = violations::reasons(head).chain(details).collect();
    format!("seed {}: {}", head.seed, lines.join("\n"))
}

fn failure(loaded: &Loaded, head: &Head, catalog: &[Entry]) -> Result<Grade, Failure> {
    let mut counterexample = graded_run(loaded, head.seed)?;
    if is_repeatable(head) {
        let options = Options {
            jobs: None,
            check_budget: Watch::QUIET.check_budget,
            progress: |_| Box::new(()),
        };
        if let Ok(shrunk) =
            Shrinker::new(loaded, options, SHRINK, None).shrink(head.seed, catalog)?
        {
            counterexample = shrunk.text;
        }
    }
    Ok(Grade { counterexample: Some(counterexample), ..Grade::new(Judgement::Fail, reasons(head)) })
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
            let guess =
                answer.as_str().and_then(|text| text.parse().ok()).or_else(|| quantity(answer));
            #[allow(clippy::cast_possible_truncation, reason = "whole nanoseconds")]
            let outcome =
                if is_duration(name) { Span(value as u64).to_string() } else { value.to_string() };
            (guess.is_some_and(|guess| (guess - value).abs() <= tolerance * value.abs()), outcome)
        }
        (_, None) => {
            return Grade::new(Judgement::Inconclusive, format!("the run has no value for {name}"));
        }
    };
    let verdict = if is_correct { Judgement::Pass } else { Judgement::Fail };
    let unit = if is_duration(name) && answer.is_number() { "ns" } else { "" };
    let guess = text::shorten(&answer.to_string(), 80);
    Grade::new(verdict, format!("predicted {guess}{unit}; the run gives {outcome}"))
}

/// The running leader with the highest term at the end of the run.
fn leader(record: &Record) -> &str {
    let mut latest = vec![None; record.nodes.len()];
    record.standings.iter().for_each(|change| latest[change.node as usize] = Some(change));
    let leaders =
        latest.into_iter().flatten().filter(|one| one.health == Health::Up && one.rank == "leader");
    leaders.max_by_key(|one| one.epoch).map_or("none", |one| &record.nodes[one.node as usize].name)
}
