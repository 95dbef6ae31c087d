//! Every bundled task that takes an answer file accepts its solutions and rejects plausible wrong
//! answers, whatever the student's id and the secret.
//!
//! A task needs a solution in `tests/cases/answers/EXERCISE.toml`. Wrong answers are derived from
//! the task, and `more.toml` adds others. `REHEARSAL_STUDENTS=200` checks more students.

use std::fs;

use rayon::prelude::*;
use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::exercise::{self, Allowed, Exercise, Kind, Task, quantity};
use rehearsal::sim::record::RunVerdict;
use rehearsal_teaching::grade::grade;
use serde_json::{Map, Value, json};

use crate::cli::grade::{solution, tasks};
use crate::cli::support::{TestDir, repository};

fn exercises() -> Vec<Exercise> {
    let catalog = [CATALOG, &[rehearsal::nodes::ENTRY]].concat();
    let load = |name| {
        let file = repository().join(format!("scenarios/exercises/{name}.toml"));
        Exercise::load(file.to_str().unwrap(), &catalog).unwrap()
    };
    let mut all: Vec<Exercise> = exercise::names().map(load).collect();
    for exercise in &mut all {
        exercise.tasks.retain(|task| !matches!(task.kind, Kind::Program));
    }
    all.retain(|exercise| !exercise.tasks.is_empty());
    all
}

fn wrong_answers(task: &Task, right: &Value) -> Vec<Value> {
    let nodes = task.scenario.plan.nodes.iter().map(|node| node.name.as_str());
    match &task.kind {
        Kind::Predict(measure, _) => wrong_predictions(measure, nodes.collect(), right),
        Kind::Break { faults, .. } => wrong_faults(task, faults, right),
        Kind::Tune(settings) => {
            let examples = task.question.split('"').skip(1).step_by(2);
            let copied =
                examples.flat_map(|text| settings.keys().map(move |key| json!({ key: text })));
            copied.chain(wrong_settings(&Vec::from_iter(settings), right)).collect()
        }
        Kind::Program => unreachable!("programs have their own test"),
    }
}

/// Returns wrong predictions: the handout's placeholder, every other node or verdict, and numbers
/// that are zero, off by a factor of two or missing their unit.
fn wrong_predictions(measure: &str, nodes: Vec<&str>, right: &Value) -> Vec<Value> {
    let mut wrong = vec![json!("..."), json!("")];
    match (measure, quantity(right)) {
        ("leader", _) => {
            assert_ne!(right, nodes[0], "the first node is too easy to guess");
            wrong.extend(nodes.into_iter().chain(["none"]).map(Value::from));
        }
        ("verdict", _) => wrong.extend(["pass", "fail"].map(Value::from)),
        (_, Some(value)) if right.is_string() => {
            wrong.extend([0.0, 0.5, 2.0].map(|factor| json!(format!("{}ns", value * factor))));
            wrong.extend([json!(value), json!(value / 1e6)]);
        }
        (_, value) => wrong.extend([0.0, 0.5, 2.0].map(|factor| json!(value.unwrap() * factor))),
    }
    wrong.retain(|answer| answer != right);
    wrong
}

/// Returns wrong fault lists: an empty one, and each permitted fault on one server or on all of
/// them. Each is tried at time zero and at the time of the solution's last fault.
fn wrong_faults(task: &Task, types: &[String], right: &Value) -> Vec<Value> {
    let nodes = &task.scenario.plan.nodes;
    let servers = Vec::from_iter(nodes.iter().filter(|it| it.role == 0).map(|it| &it.name));
    let targets: Vec<Value> =
        servers.iter().map(|name| json!([name])).chain([json!(servers)]).collect();
    let mut wrong = vec![json!([])];
    for at in [&json!("0s"), &right.as_array().unwrap().last().unwrap()["at"]] {
        for kind in types {
            if kind == "loss" {
                wrong.push(json!([{ "at": at, kind: 1.0 }]));
                continue;
            }
            for target in &targets {
                let value = if kind == "partition" { &json!([target, ["others"]]) } else { target };
                wrong.push(json!([{ "at": at, kind: value }]));
                if ["crash", "power_off", "wipe"].contains(&kind.as_str()) {
                    wrong.push(json!([{ "at": at, kind: value, "restart_after": "10ms" }]));
                }
            }
        }
    }
    let valid = wrong.iter().filter(|answer| task.apply(answer).is_ok()).count();
    assert!(valid > wrong.len() / 2, "{}: most derived faults are invalid", task.id);
    wrong
}

/// Returns wrong settings: none at all, each combination of extreme values, and the solution with
/// one setting replaced by an extreme or by a copy of its permitted range.
fn wrong_settings(settings: &[(&String, &Allowed)], right: &Value) -> Vec<Value> {
    let extremes = |allowed: &Allowed| match allowed {
        Allowed::OneOf(values) => vec![values[0].clone(), values[values.len() - 1].clone()],
        Allowed::Between([Value::String(min), Value::String(max)]) => {
            vec![json!(min), json!(max), json!(format!("{min}..{max}"))]
        }
        Allowed::Between(bounds) => bounds.to_vec(),
    };
    let with = |table: &Value, key: &str, value: Value| {
        let mut table = table.clone();
        table[key] = value;
        table
    };
    let right = Value::Object(flatten("", right));
    let (mut corners, mut wrong) = (vec![json!({})], vec![json!({})]);
    for (key, allowed) in settings {
        let values = || extremes(allowed).into_iter();
        corners =
            corners.iter().flat_map(|it| values().map(move |one| with(it, key, one))).collect();
        let changed = values().map(|value| with(&right, key, value));
        wrong.extend(changed.filter(|answer| settings.len() > 1 && *answer != right));
        let copied = match allowed {
            Allowed::OneOf(values) => json!(values),
            Allowed::Between([min, max]) => json!({ "min": min, "max": max }),
        };
        wrong.push(with(&right, key, copied));
    }
    [wrong, corners].concat()
}

/// Joins nested keys with dots.
fn flatten(prefix: &str, table: &Value) -> Map<String, Value> {
    let mut flat = Map::new();
    for (key, value) in table.as_object().unwrap() {
        match value {
            Value::Object(_) => flat.extend(flatten(&format!("{prefix}{key}."), value)),
            _ => drop(flat.insert(format!("{prefix}{key}"), value.clone())),
        }
    }
    flat
}

/// Describes the students for whom an answer does not get the `expected` verdict.
fn misgraded(task: &Task, answer: &Value, expected: RunVerdict) -> Option<String> {
    let students = std::env::var("REHEARSAL_STUDENTS").map_or(20, |count| count.parse().unwrap());
    let grade_of = |number: usize| {
        // Vary the secret, because the bundled tasks use the same seeds for every student ID.
        let secret = if number == 0 { String::new() } else { format!("secret{number}") };
        grade(task, answer, task.seeds(&format!("s{number}"), &secret)).unwrap()
    };
    let others: Vec<_> = (0..students).map(grade_of).filter(|it| it.verdict != expected).collect();
    let (first, count) = (others.first()?, others.len());
    let (id, verdict, feedback) = (&task.id, first.verdict, &first.feedback);
    Some(format!("{id} = {answer}: {verdict:?} for {count} of {students} students: {feedback}"))
}

#[test]
#[ignore = "full tier"]
fn right_answers_pass_and_wrong_answers_fail_for_every_student() {
    let more = fs::read_to_string(repository().join("tests/cases/answers/more.toml")).unwrap();
    let more = Value::Object(exercise::answers(&more).unwrap());
    let (exercises, mut cases) = (exercises(), Vec::new());
    for exercise in &exercises {
        let solutions = exercise::answers(&solution(&exercise.name)).unwrap();
        for task in &exercise.tasks {
            let right = &solutions[&task.id];
            let listed = |key| more[&exercise.name][&task.id][key].as_array().into_iter().flatten();
            let passing = listed("right").chain([right]);
            cases.extend(passing.map(|answer| (task, answer.clone(), RunVerdict::Pass)));
            let failing = wrong_answers(task, right).into_iter().chain(listed("wrong").cloned());
            cases.extend(failing.map(|answer| (task, answer, RunVerdict::Fail)));
        }
    }
    let problems: Vec<String> = cases
        .par_iter()
        .filter_map(|(task, answer, expected)| misgraded(task, answer, *expected))
        .collect();
    assert!(problems.is_empty(), "of {} answers:\n{}", cases.len(), problems.join("\n"));
}

#[test]
fn no_bundled_grade_depends_on_the_student() {
    for task in exercises().iter().flat_map(|exercise| &exercise.tasks) {
        assert_eq!(task.seeds("s1", ""), task.seeds("student2", ""), "{}", task.id);
    }
}

#[test]
#[ignore = "full tier"]
fn an_untouched_handout_fails_every_task() {
    let dir = TestDir::new();
    for Exercise { name, .. } in exercises() {
        dir.run_line(&format!("exercise {name}")).exits(0);
        for task in tasks(&dir, &format!("{name} {name}"), 1) {
            let feedback = task["feedback"].as_str().unwrap();
            assert!(task["score"] == 0 && feedback.starts_with("no answer: answers.toml has no"));
        }
        // A student may also uncomment every line and keep the placeholders, which must score zero
        // too.
        let file = format!("{name}/answers.toml");
        dir.write(&file, dir.read(&file).replace("\n# ", "\n"));
        assert!(tasks(&dir, &format!("{name} {name}"), 1).iter().all(|task| task["score"] == 0));
    }
}
