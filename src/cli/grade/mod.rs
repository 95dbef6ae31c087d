//! `rehearsal grade`: grades one submission or a whole class.

mod output;
mod submissions;

use std::path::{Path, PathBuf};

use rehearsal_experiments::grade::{Grade, grade};
use rehearsal_experiments::{exec, runner};
use rehearsal_nodes::{NOT_REPEATABLE, Program};
use rehearsal_scenarios::exercise::{Exercise, Kind, Task};
use rehearsal_scenarios::nearest;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::record::Judgement;
use serde_json::Value;

use self::output::Sheet;
use self::submissions::Submission;
pub(super) use self::submissions::{ANSWERS, student_of};
use super::results::{probe_folder, put_file, shown};
use super::{Exit, Failure, junit, options, say};

/// Arguments of `grade`.
#[derive(clap::Args, Debug)]
#[command(after_help = "Submitted programs are not sandboxed: they run with your permissions.")]
pub(crate) struct Args {
    /// A bundled exercise (see `exercise`) or an exercise file
    #[arg(value_hint = clap::ValueHint::FilePath)]
    exercise: String,
    /// One submission, or a folder with a file or folder for each student
    #[arg(value_name = "PATH")]
    submissions: PathBuf,
    /// Grade PATH as this student's submission [default: the name of the file or folder]
    #[arg(long, value_name = "ID")]
    student: Option<String>,
    /// Derive the seeds of tuning and programming tasks from this text, to hide them from students
    #[arg(long, value_name = "TEXT")]
    secret: Option<String>,
    /// Write the scores as CSV
    #[arg(long, value_name = "FILE")]
    csv: Option<PathBuf>,
    /// Write JUnit XML with a test suite for each student
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Write Gradescope's `results.json` for one submission
    #[arg(long, value_name = "FILE")]
    gradescope: Option<PathBuf>,
    /// Folder for each student's feedback and counterexamples [default: results/grade-EXERCISE]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Submissions graded at once; the grades do not depend on it [default: all cores]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
    /// Print one JSON object instead of text
    #[arg(long)]
    json: bool,
}

pub(crate) fn main(catalog: &[Entry], args: &Args) -> Result<Exit, Failure> {
    let exercise = load(&args.exercise, catalog)?;
    let out = args
        .out
        .clone()
        .unwrap_or_else(|| Path::new("results").join(format!("grade-{}", exercise.name)));
    probe_folder(&out).map_err(|error| {
        Failure::new(
            format!("cannot write to {}: {}", shown(&out), say::why(&error)),
            "choose another folder with --out DIR",
        )
    })?;
    let files =
        [&args.csv, &args.junit, &args.gradescope].into_iter().flatten().map(PathBuf::as_path);
    let own: Vec<&Path> = files.chain([&*out]).collect();
    let class = submissions::find(&args.submissions, args.student.as_deref(), &exercise, &own)?;
    if args.gradescope.is_some() && class.len() > 1 {
        return Err(Failure::new(
            format!("--gradescope takes one submission, but there are {}", class.len()),
            "omit it: each student's feedback folder gets a results.json",
        ));
    }
    let submission = |index: u64| &class[usize::try_from(index).expect("an index of the class")];
    let secret = args.secret.as_deref().unwrap_or_default();
    let mut sheets = Vec::new();
    runner::for_each(
        class.len() as u64,
        options::runner(args.jobs, 0),
        |index| {
            exercise
                .tasks
                .iter()
                .map(|task| grade_task(task, submission(index), secret, catalog))
                .collect()
        },
        |index, grades, _| {
            let sheet =
                Sheet { exercise: &exercise, submission: submission(index), grades, out: &out };
            sheet.save()?;
            sheets.push(sheet);
            Ok(())
        },
    )?;
    args.csv.iter().try_for_each(|file| put_file(file, output::csv(&sheets)))?;
    args.gradescope.iter().try_for_each(|file| put_file(file, sheets[0].gradescope()))?;
    junit::save(
        args.junit.as_deref(),
        "grade",
        &sheets.iter().map(Sheet::junit).collect::<Vec<_>>(),
    )?;
    if !own.iter().any(|file| super::results::is_stdout(file)) {
        say::out(&if args.json { output::json(&sheets) } else { output::text(&sheets) })?;
    }
    Ok(match output::worst(sheets.iter().map(Sheet::verdict)) {
        Judgement::Pass => Exit::Held,
        Judgement::Fail => Exit::Violated,
        Judgement::Inconclusive => Exit::Inconclusive,
    })
}

/// Loads an exercise. A programming task whose scenario runs no program would pass any submission.
pub(super) fn load(source: &str, catalog: &[Entry]) -> Result<Exercise, Failure> {
    let exercise = Exercise::load(source, catalog).map_err(Failure::Diagnosed)?;
    let protocol = rehearsal_nodes::ENTRY.name;
    for task in &exercise.tasks {
        if matches!(task.kind, Kind::Program) != (task.scenario.entry.name == protocol) {
            let what = format!(
                "task `{}` must have both `program = true` and a `{protocol}` scenario, or neither",
                task.id
            );
            return Err(Failure::new(what, ""));
        }
    }
    Ok(exercise)
}

/// Nothing in one submission stops the grading of the others.
fn grade_task(
    task: &Task,
    submission: &Submission,
    secret: &str,
    catalog: &[Entry],
) -> Result<Grade, Failure> {
    let graded = |answer: &Value| {
        exec::catch_panic(|| grade(task, answer, task.seeds(&submission.student, secret), catalog))
    };
    let result = match task.kind {
        Kind::Program => submission.program().map(|path| match Program::new(&path) {
            Ok(program) => program.repeatable_only().bind(|| graded(&Value::Null)),
            // A missing interpreter is not the student's fault.
            Err(why) => Ok(Grade::new(Judgement::Inconclusive, why)),
        }),
        _ => submission.answers().and_then(|answers| {
            answers.get(&task.id).map(graded).ok_or_else(|| {
                let similar = nearest(&task.id, answers.keys().map(String::as_str));
                let hint =
                    similar.map_or_else(String::new, |key| format!("; is `{key}` misspelled?"));
                format!("no answer: the key `{}` is missing{hint}", task.id)
            })
        }),
    };
    match result {
        Err(why) => Ok(Grade::new(Judgement::Fail, why)),
        Ok(Err(Failure::OwnPanic(why))) => {
            Ok(Grade::new(Judgement::Inconclusive, format!("a bug in rehearsal: {why}")))
        }
        // `run` would fall back to the real clock, and so not reproduce the failure.
        Ok(Ok(grade)) if grade.feedback.contains(NOT_REPEATABLE) => {
            Ok(Grade { counterexample: None, ..grade })
        }
        Ok(result) => result,
    }
}
