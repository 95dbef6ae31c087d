//! Checks, runs and shrinks a student's program for the browser labs.
//! `playground/src/lab/messages.ts` describes the messages.

#[path = "../../engine/src/host.rs"]
mod host;
#[cfg(target_family = "wasm")]
mod process;
mod shrink;

use rehearsal_nodes::{ENTRY, Program};
use rehearsal_reports::{Reproduce, report};
use rehearsal_scenarios::exercise::{self, Exercise, Task};
use rehearsal_scenarios::{self as scenarios, Loaded, Report};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::{Plan, RunOptions};
use rehearsal_sim::record::Record;
use rehearsal_teaching::grade::grade;
use serde::Deserialize;
use serde_json::{Value, json};

#[derive(Deserialize)]
#[serde(tag = "command", rename_all = "lowercase")]
enum Request {
    List,
    Check { lab: String },
    Scenario { lab: String, task: String, seed: String },
    Run { name: String, text: String, file: String },
    Shrink { name: String, text: String },
}

fn main() {
    // On WebAssembly a panic aborts, and the trap that the host catches has no message.
    std::panic::set_hook(Box::new(|panic| host::send(&failed(&format!("The grader {panic}.")))));
    let request = serde_json::from_slice(&host::request()).expect("a valid request");
    let reply = program().bind(|| serve(request));
    host::send(&reply.unwrap_or_else(|report| failed(&report.render(false))));
}

#[cfg(target_family = "wasm")]
fn program() -> Program {
    Program::hosted(process::spawn)
}

/// A native build runs the program that its argument names.
#[cfg(not(target_family = "wasm"))]
fn program() -> Program {
    let path = std::env::args().nth(1).expect("the argument names a program");
    Program::new(path).expect("the program can run").repeatable_only()
}

fn failed(message: &str) -> Value {
    json!({ "type": "failed", "message": message })
}

fn serve(request: Request) -> Result<Value, Report> {
    Ok(match request {
        Request::List => {
            let labs = exercise::names().filter(|name| name.ends_with("-lab"));
            json!({ "type": "labs", "labs": Value::from_iter(labs.map(describe)) })
        }
        Request::Check { lab } => check(&load_lab(&lab)),
        Request::Scenario { lab, task, seed } => {
            let task = load_lab(&lab).tasks.into_iter().find(|one| one.id == task);
            let scenario = task.expect("the page names a task of the lab").scenario;
            let text = scenario.standalone_text(seed.parse().expect("the page checks the seed"))?;
            json!({ "type": "scenario", "text": text })
        }
        Request::Run { name, text, file } => run(&load(&name, &text)?, &name, &file)?,
        Request::Shrink { name, text } => shrink::shrink(&load(&name, &text)?)?,
    })
}

fn catalog() -> [Entry; 1] {
    [Entry { run: run_and_report, ..ENTRY }]
}

fn run_and_report(plan: &Plan, seed: u64, options: &RunOptions) -> Record {
    host::send(&json!({ "type": "running", "seed": seed.to_string() }));
    (ENTRY.run)(plan, seed, options)
}

fn load_lab(name: &str) -> Exercise {
    Exercise::load(name, &catalog()).expect("bundled labs are valid")
}

fn load(name: &str, text: &str) -> Result<Loaded, Report> {
    scenarios::load_text(text.as_bytes(), &scenarios::Request::of(name), &catalog())
}

fn describe(name: &str) -> Value {
    let lab = load_lab(name);
    let task = |task: &Task| {
        let seeds = Value::from_iter(task.seeds("", "").map(|seed| seed.to_string()));
        json!({ "id": task.id, "question": task.question, "points": task.points, "seeds": seeds })
    };
    let [python, javascript] =
        ["py", "js"].map(|extension| exercise::bundled_starter(name, extension));
    json!({
        "name": name,
        "title": lab.title,
        "tasks": Value::from_iter(lab.tasks.iter().map(task)),
        "starters": { "python": python, "javascript": javascript },
    })
}

/// Grades each task as `rehearsal grade` does without `--secret`.
fn check(lab: &Exercise) -> Value {
    for task in &lab.tasks {
        host::send(&json!({ "type": "checking", "task": task.id }));
        let Ok(grade) = grade(task, &Value::Null, task.seeds("", "")) else {
            unreachable!("a lab generates no scenarios, and a panic aborts")
        };
        host::send(&json!({
            "type": "graded",
            "task": task.id,
            "verdict": grade.verdict,
            "feedback": grade.feedback_with_hint(task),
            "counterexample": grade.counterexample,
        }));
    }
    json!({ "type": "checked" })
}

fn run(loaded: &Loaded, name: &str, file: &str) -> Result<Value, Report> {
    let seed = loaded.plan.seed;
    let record = (loaded.entry.run)(&*loaded.plan_for(seed)?, seed, &RunOptions::TRACED);
    let run = format!("rehearsal run {name}.toml --bin {file}");
    Ok(json!({
        "type": "ran",
        "verdict": record.head.verdict,
        "digest": record.head.digest,
        "html": report(&record, &Reproduce { run, ..Reproduce::default() }),
    }))
}
