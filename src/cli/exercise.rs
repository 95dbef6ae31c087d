//! `rehearsal exercise`: lists the bundled exercises, or writes one student's handout.

use std::path::PathBuf;

use rehearsal_experiments::{table, text};
use rehearsal_scenarios::exercise::{self, Exercise, Kind, Task};
use rehearsal_sim::catalog::Entry;

use super::grade::load;
use super::results::{display_path, probe_output};
use super::{Exit, Failure, console, options, overwrite, shrink};
use rehearsal_teaching::class::{ANSWERS, student_of};

/// Arguments of `exercise`.
#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// A bundled exercise or an exercise file [default: list the bundled exercises]
    #[arg(value_hint = clap::ValueHint::FilePath)]
    exercise: Option<String>,
    /// The student's id, which selects the runs of individual tasks [default: the name of the output folder]
    #[arg(long, value_name = "ID", requires = "exercise")]
    student: Option<String>,
    /// Output folder; never overwrites a file [default: the student's id, or the exercise's name]
    #[arg(long, value_name = "DIR", requires = "exercise")]
    out: Option<PathBuf>,
    /// The language of a bundled lab's starter program [default: python]
    #[arg(long, requires = "exercise", value_parser = LANGUAGES.map(|language| language.0))]
    language: Option<String>,
}

/// The languages of the bundled starters, with their file extensions.
const LANGUAGES: [(&str, &str); 3] = [("python", "py"), ("go", "go"), ("javascript", "js")];

pub(crate) fn main(catalog: &[Entry], args: &Args) -> Result<Exit, Failure> {
    let Some(source) = &args.exercise else {
        let runnable = exercise::names().filter_map(|name| Exercise::load(name, catalog).ok());
        let mut rows = vec![vec!["exercise".to_owned(), "title".to_owned()]];
        rows.extend(runnable.map(|one| vec![one.name, one.title]));
        console::out(&table::table(&[true, true], &rows))?;
        return Ok(Exit::Held);
    };
    let exercise = load(source, catalog)?;
    let folder =
        args.out.clone().unwrap_or_else(|| args.student.as_ref().unwrap_or(&exercise.name).into());
    let student = args.student.clone().unwrap_or_else(|| student_of(&folder));
    let mut sheet = comment(&format!("{}\nStudent: {student}", exercise.title));
    if exercise.tasks.iter().any(|task| !matches!(task.kind, Kind::Program)) {
        sheet +=
            &comment("Write each answer on a line without `#`. Text and durations need quotes.");
    }
    let mut files = match &args.language {
        Some(language) => starter_files(source, language)?,
        None => Vec::from_iter(exercise.starter.clone()),
    };
    for task in &exercise.tasks {
        sheet += &format!("\n{}", question(task));
        let scenario = match task.scenario.swarm {
            // For a programming task, hand out the swarm itself and not one generated scenario,
            // because a single fault schedule is too weak a test.
            Some(_) if matches!(task.kind, Kind::Program) => task.text(),
            _ => task.scenario.standalone_text(task.seeds(&student, "").start)?,
        };
        files.push((format!("scenarios/{}.toml", task.id), scenario));
    }
    files.push((ANSWERS.to_owned(), sheet));
    for (name, _) in files.iter().filter(|(name, _)| folder.join(name).exists()) {
        probe_output(&folder.join(name), overwrite::Kind::Starter)?;
    }
    files.iter().try_for_each(|(name, text)| shrink::put(&folder.join(name), text))?;
    let mut command = format!(
        "{} grade {} {}",
        options::program(),
        text::quote(source),
        text::path_argument(&folder.to_string_lossy())
    );
    if student != student_of(&folder) {
        command += &format!(" --student={}", text::quote(&student));
    }
    console::out(&format!(
        "the tasks are in {}\ncheck your work with: {command}\n",
        display_path(&folder.join(ANSWERS))
    ))?;
    Ok(Exit::Held)
}

/// The names and texts of a bundled lab's starter files.
fn starter_files(lab: &str, language: &str) -> Result<Vec<(String, String)>, Failure> {
    let extension = LANGUAGES.iter().find(|one| one.0 == language).map_or("", |one| one.1);
    let text = exercise::bundled_starter(lab, extension).ok_or_else(|| {
        Failure::new(
            format!("{} has no starter in {language}", console::escape_controls(lab)),
            "--language applies to broadcast-lab, register-lab and raft-lab",
        )
    })?;
    let mut files = vec![(format!("node.{extension}"), text.to_owned())];
    if extension == "go" {
        files.push(("go.mod".to_owned(), "module node\n\ngo 1.22\n".to_owned()));
    }
    Ok(files)
}

/// Formats a task's section of the answer sheet.
fn question(task: &Task) -> String {
    let id = &task.id;
    let form = match &task.kind {
        Kind::Predict(measure, tolerance) => {
            let (what, blank) = match measure.as_str() {
                "leader" => ("a node's name, or \"none\"", "\"...\""),
                "verdict" => ("\"pass\" or \"fail\"", "\"...\""),
                name if exercise::is_duration(name) => ("a duration", "\"...ms\""),
                _ => ("a number", "..."),
            };
            let within = if *tolerance > 0.0 {
                format!(", within {}%", (tolerance * 1e6).round() / 1e4)
            } else {
                String::new()
            };
            format!("Before you run the scenario, answer with {what}{within}:\n{id} = {blank}")
        }
        Kind::Break { property, faults, max_faults } => format!(
            "Violate `{property}`{} with at most {} ({}):\n{id} = [{{ at = \"...ms\", {} = ... }}]",
            if task.is_individual() { "" } else { " on every seed" },
            text::counted(*max_faults as u64, "fault"),
            faults.join(", "),
            faults[0]
        ),
        Kind::Tune(settings) => {
            let lines: String = settings
                .iter()
                .map(|(key, allowed)| format!("\n{id}.{key:?} = ...   # {allowed}"))
                .collect();
            format!("Make the expectations hold on every seed:{lines}")
        }
        Kind::Program => {
            "Your answer is the program `node` in this folder, with any extension.".to_owned()
        }
    };
    let points = text::counted(task.points.into(), "point");
    comment(&format!("--- {id} ({points}): scenarios/{id}.toml\n{}\n{form}", task.question.trim()))
}

fn comment(text: &str) -> String {
    text.lines().map(|line| format!("# {}\n", console::escape_controls(line))).collect()
}
