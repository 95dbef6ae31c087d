//! `rehearsal grade`: grades one submission or a whole class.

mod output;

use std::ops::Range;
use std::path::{Path, PathBuf};

use rehearsal_experiments::{exec, runner};
use rehearsal_nodes::{NOT_REPEATABLE, Program};
use rehearsal_scenarios::exercise::{Exercise, Kind, Task};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::record::RunVerdict;
use rehearsal_teaching::grade::{Grade, grade};
use serde_json::Value;

use self::output::Sheet;
use super::results::{display_path, probe_folder, put_file};
use super::{Exit, Failure, console, junit, options};
use rehearsal_teaching::class::{self, Submission};

/// Arguments of `grade`.
#[derive(clap::Args, Debug)]
#[command(
    after_help = "Only Go and WASI programs are sandboxed. Other programs run with your permissions."
)]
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
    /// Derive the seeds that the class shares from this text, to hide them from students
    #[arg(long, value_name = "TEXT")]
    secret: Option<String>,
    /// Run only Go and WASI programs, which are sandboxed, and flag all others
    #[arg(long)]
    isolated: bool,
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
        let why = console::describe_io_error(&error);
        let what = format!("cannot write to {}: {why}", display_path(&out));
        Failure::new(what, "choose another folder with --out DIR")
    })?;
    let files =
        [&args.csv, &args.junit, &args.gradescope].into_iter().flatten().map(PathBuf::as_path);
    let own: Vec<&Path> = files.chain([&*out]).collect();
    let not_submissions = [&own[..], &[Path::new(&args.exercise)]].concat();
    let (path, student) = (&args.submissions, args.student.as_deref());
    let class::Class { submissions: mut class, skipped } =
        class::find(path, student, &exercise, &not_submissions, &console::warn)?;
    if args.gradescope.is_some() && class.len() > 1 {
        return Err(Failure::new(
            format!("--gradescope takes one submission, but there are {}", class.len()),
            "omit it: each student's feedback folder gets a results.json",
        ));
    }
    if args.isolated {
        class.iter_mut().for_each(Submission::require_isolation);
    }
    let is_named = args.student.is_some();
    let ids: Vec<String> =
        class.iter_mut().map(|one| handout_id(one, is_named, &exercise)).collect();
    let place = |index: u64| usize::try_from(index).expect("an index of the class");
    let submission = |index: u64| &class[place(index)];
    let secret = args.secret.as_deref().unwrap_or_default();
    let mut sheets = Vec::new();
    runner::for_each(
        class.len() as u64,
        options::runner(args.jobs, 0),
        |index| {
            let seeds = |task: &Task| task.seeds(&ids[place(index)], secret);
            let tasks = exercise.tasks.iter();
            tasks.map(|task| grade_task(task, submission(index), seeds(task))).collect()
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
        let print = if args.json { output::json } else { output::text };
        console::out(&print(&sheets, &skipped))?;
    } else if let Some(line) = output::skipped_line(&skipped) {
        console::warn(&line);
    }
    Ok(match output::worst(sheets.iter().map(Sheet::verdict)) {
        RunVerdict::Pass => Exit::Held,
        RunVerdict::Fail => Exit::Violated,
        RunVerdict::Inconclusive => Exit::Inconclusive,
    })
}

/// Loads an exercise, and checks that a task's scenario uses an external program if and only if it
/// is a programming task. Otherwise a programming task would pass any submission.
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

/// Returns the student id that seeds the individual tasks: the value of `--student`, or else the id
/// in the answer file, so that renaming a submission does not change its grade. If that id differs
/// from the submission's name, the submission gets a note.
fn handout_id(submission: &mut Submission, is_named: bool, exercise: &Exercise) -> String {
    let name = submission.student.clone();
    let Some(Ok(answers)) = &submission.answers else { return name };
    let id = answers.student.clone().filter(|_| !is_named).unwrap_or_else(|| name.clone());
    let individual = exercise.tasks.iter().filter(|task| task.is_individual());
    let tasks = Vec::from_iter(individual.map(|task| task.id.as_str())).join(", ");
    let mismatch = match &answers.student {
        Some(written) if *written != name => Some(format!("the handout was written for {written}")),
        None if !is_named => Some("the answers have no `# Student:` line".to_owned()),
        _ => None,
    };
    if let Some(mismatch) = mismatch.filter(|_| !tasks.is_empty()) {
        submission.notes.push(format!("{mismatch}; graded {tasks} with the seed of {id}"));
    }
    id
}

/// Grades one task. Unreadable work and panics become a grade and not an error, so that one
/// submission cannot stop the grading of the others.
fn grade_task(task: &Task, submission: &Submission, seeds: Range<u64>) -> Result<Grade, Failure> {
    if let Some(problem) = submission.problem(task) {
        return Ok(Grade::new(RunVerdict::Inconclusive, &problem.message));
    }
    let graded = |answer: &Value| exec::catch_panic(|| grade(task, answer, seeds.clone()));
    let result = match (&task.kind, &submission.program, &submission.answers) {
        (Kind::Program, Some(Ok(path)), _) => {
            Ok(match Program::among(path, submission.uploads.as_deref()) {
                Ok(program) => match program.build_failure() {
                    None => program.repeatable_only().bind(|| graded(&Value::Null)),
                    Some((why, is_compile_error)) => {
                        let verdict = if is_compile_error {
                            RunVerdict::Fail
                        } else {
                            RunVerdict::Inconclusive
                        };
                        Ok(Grade::new(verdict, format!("cannot run {}: {why}", display_path(path))))
                    }
                },
                // A missing interpreter is not the student's fault.
                Err(why) => Ok(Grade::new(RunVerdict::Inconclusive, why)),
            })
        }
        (_, _, Some(Ok(answers))) => answers.get(task).map(graded),
        _ => unreachable!("a task's part of a submission is present, or has a problem"),
    };
    match result {
        Err(why) => Ok(Grade::new(RunVerdict::Fail, why)),
        Ok(Err(Failure::OwnPanic(why))) => {
            Ok(Grade::new(RunVerdict::Inconclusive, format!("a bug in rehearsal: {why}")))
        }
        // The program is not repeatable on the simulated clock, so omit the counterexample: `run`
        // would fall back to the real clock and not reproduce the failure.
        Ok(Ok(grade)) if grade.feedback.contains(NOT_REPEATABLE) => {
            Ok(Grade { counterexample: None, ..grade })
        }
        Ok(result) => result,
    }
}
