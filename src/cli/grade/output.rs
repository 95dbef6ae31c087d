//! Formats grades as text, JSON, CSV, JUnit XML and Gradescope results.

use std::path::{Path, PathBuf};

use rehearsal_experiments::{table, text};
use rehearsal_scenarios::exercise::{Exercise, Kind, Task};
use rehearsal_sim::record::RunVerdict;
use rehearsal_teaching::grade::Grade;
use serde_json::{Value, json};

use crate::cli::junit::{Case, Problem};
use crate::cli::results::{display_path, run_line};
use crate::cli::{Failure, console, overwrite, shrink};
use rehearsal_teaching::class::Submission;

/// One student's grades, in the order of the tasks.
pub(super) struct Sheet<'a> {
    pub(super) exercise: &'a Exercise,
    pub(super) submission: &'a Submission,
    pub(super) grades: Vec<Grade>,
    /// The parent of the student's feedback folder.
    pub(super) out: &'a Path,
}

/// The most severe verdict. Inconclusive ranks above failed, because it needs the teacher's
/// attention.
pub(super) fn worst(verdicts: impl Iterator<Item = RunVerdict>) -> RunVerdict {
    verdicts
        .max_by_key(|verdict| (*verdict == RunVerdict::Inconclusive, *verdict == RunVerdict::Fail))
        .unwrap_or(RunVerdict::Inconclusive)
}

fn verdict_name(verdict: RunVerdict) -> &'static str {
    match verdict {
        RunVerdict::Pass => "pass",
        RunVerdict::Fail => "fail",
        RunVerdict::Inconclusive => "inconclusive",
    }
}

fn score((task, grade): (&Task, &Grade)) -> u64 {
    if grade.verdict == RunVerdict::Pass { task.points.into() } else { 0 }
}

/// The feedback with its counterexample, for readers who have no access to the feedback folder.
fn full_feedback(task: &Task, grade: &Grade) -> String {
    format!(
        "{}\n\n{}",
        grade.feedback_with_hint(task),
        grade.counterexample.as_deref().unwrap_or_default()
    )
    .trim_end()
    .to_owned()
}

impl Sheet<'_> {
    fn tasks(&self) -> impl Iterator<Item = (&Task, &Grade)> {
        self.exercise.tasks.iter().zip(&self.grades)
    }

    pub(super) fn verdict(&self) -> RunVerdict {
        worst(self.grades.iter().map(|grade| grade.verdict))
    }

    /// The score and its maximum.
    fn total(&self) -> [u64; 2] {
        [self.tasks().map(score).sum(), self.tasks().map(|(task, _)| u64::from(task.points)).sum()]
    }

    /// The submission's status in the JSON output: `found`, or the kind of the first problem that
    /// prevents grading.
    fn status(&self) -> &'static str {
        let problem = self.tasks().find_map(|(task, _)| self.submission.problem(task));
        problem.map_or("found", |problem| problem.kind)
    }

    /// Collects the notes for the teacher: ungraded tasks, invalid answers and ignored files.
    fn notes(&self) -> Vec<String> {
        let mut notes: Vec<String> = Vec::new();
        for grade in self.grades.iter().filter(|one| one.verdict == RunVerdict::Inconclusive) {
            let line = grade.feedback.lines().next().unwrap_or_default().to_owned();
            if !notes.contains(&line) {
                notes.push(line);
            }
        }
        let rejected = self.tasks().filter(|(task, grade)| grade.is_rejected(task));
        let rejected: Vec<&str> = rejected.map(|(task, _)| task.id.as_str()).collect();
        if !rejected.is_empty() {
            notes.push(format!("no valid answer to {}", rejected.join(", ")));
        }
        notes.extend(self.submission.notes.iter().cloned());
        notes
    }

    /// Whether no task could be graded, so that there is no score.
    fn is_ungraded(&self) -> bool {
        self.grades.iter().all(|grade| grade.verdict == RunVerdict::Inconclusive)
    }

    fn counterexample(&self, task: &Task) -> PathBuf {
        self.out.join(&self.submission.student).join(format!("{}.toml", task.id))
    }

    /// Writes the student's feedback folder, and removes stale counterexamples from earlier
    /// gradings.
    pub(super) fn save(&self) -> Result<(), Failure> {
        for (task, grade) in self.tasks() {
            let file = self.counterexample(task);
            if let Some(text) = &grade.counterexample {
                shrink::put(&file, text)?;
            } else if overwrite::Kind::Counterexample.may_replace(&file).unwrap_or(false) {
                let _ = std::fs::remove_file(file);
            }
        }
        shrink::put(
            &self.out.join(&self.submission.student).join("results.json"),
            &self.gradescope(),
        )
    }

    pub(super) fn gradescope(&self) -> String {
        let test = |(task, grade): (&Task, &Grade)| {
            let status = if grade.verdict == RunVerdict::Pass { "passed" } else { "failed" };
            // Hide the feedback on a prediction until grades are published, because it contains the
            // answer.
            let is_hidden = matches!(task.kind, Kind::Predict(..))
                && grade.verdict != RunVerdict::Inconclusive
                && !grade.is_rejected(task);
            let visibility = if is_hidden { "after_published" } else { "visible" };
            json!({
                "name": task.id, "score": score((task, grade)), "max_score": task.points, "status": status,
                "output": full_feedback(task, grade), "output_format": "text", "visibility": visibility,
            })
        };
        let tests: Value = self.tasks().map(test).collect();
        let extra = json!({ "grader": "rehearsal", "student": self.submission.student });
        let mut results = json!({ "extra_data": extra, "score": self.total()[0], "tests": tests });
        if let notes @ [_, ..] = &self.notes()[..] {
            results["output"] = notes.join("\n").into();
            results["output_format"] = "text".into();
        }
        format!("{results}\n")
    }

    pub(super) fn junit(&self) -> (String, Vec<Case>) {
        let case = |(task, grade): (&Task, &Grade)| {
            let problem = self.submission.problem(task);
            let detail = (grade.verdict != RunVerdict::Pass).then(|| Problem {
                is_failure: grade.verdict == RunVerdict::Fail,
                kind: problem
                    .map_or(verdict_name(grade.verdict), |problem| problem.kind)
                    .to_owned(),
                message: grade.feedback.lines().next().unwrap_or_default().to_owned(),
                text: full_feedback(task, grade),
            });
            Case { seed: 0, name: task.id.clone(), problem: detail }
        };
        (self.submission.student.clone(), self.tasks().map(case).collect())
    }

    fn text(&self) -> String {
        let mut out = String::new();
        for (task, grade) in self.tasks() {
            out += &format!(
                "{}  {}  {}/{}\n",
                verdict_name(grade.verdict).to_uppercase(),
                task.id,
                score((task, grade)),
                task.points
            );
            out.extend(
                grade
                    .feedback_with_hint(task)
                    .lines()
                    .map(|line| format!("      {}\n", console::escape_controls(line))),
            );
            if grade.counterexample.is_some() {
                let bin = match (&task.kind, &self.submission.program) {
                    (Kind::Program, Some(Ok(path))) => {
                        format!(" --bin {}", text::path_argument(&path.to_string_lossy()))
                    }
                    _ => String::new(),
                };
                out += &format!("      reproduce: {}{bin}\n", run_line(&self.counterexample(task)));
            }
        }
        out.extend(
            self.submission
                .notes
                .iter()
                .map(|note| format!("note: {}\n", console::escape_controls(note))),
        );
        let [score, max] = self.total();
        let total = if self.is_ungraded() {
            "not graded".to_owned()
        } else {
            format!("{score}/{max} points")
        };
        out + &format!("\n{}: {total}\n", console::escape_controls(&self.submission.student))
    }
}

/// Builds the grade table: a header, then one row per student. An inconclusive task has no score.
/// The `notes` column is present only if some student has a note.
fn rows(sheets: &[Sheet<'_>]) -> Vec<Vec<String>> {
    let ids = sheets[0].tasks().map(|(task, _)| task.id.as_str());
    let has_notes = sheets.iter().any(|sheet| !sheet.notes().is_empty());
    let mut rows = vec![
        ["student"]
            .into_iter()
            .chain(ids)
            .chain(["score", "max_score", "verdict"])
            .chain(has_notes.then_some("notes"))
            .map(String::from)
            .collect(),
    ];
    for sheet in sheets {
        let mut row = vec![console::escape_controls(&sheet.submission.student)];
        row.extend(sheet.tasks().map(|one| {
            if one.1.verdict == RunVerdict::Inconclusive {
                String::new()
            } else {
                score(one).to_string()
            }
        }));
        let [score, max] = sheet.total().map(|points| points.to_string());
        row.extend([if sheet.is_ungraded() { String::new() } else { score }, max]);
        row.push(verdict_name(sheet.verdict()).to_owned());
        row.extend(has_notes.then(|| console::escape_controls(&sheet.notes().join("; "))));
        rows.push(row);
    }
    rows
}

pub(super) fn csv(sheets: &[Sheet<'_>]) -> String {
    let mut rows = rows(sheets);
    let headings = rows.remove(0);
    rehearsal_reports::export::csv(&headings.iter().map(String::as_str).collect::<Vec<_>>(), rows)
}

pub(super) fn skipped_line(skipped: &[String]) -> Option<String> {
    let names = console::escape_controls(&skipped.join(", "));
    (!skipped.is_empty()).then(|| format!("skipped, not submissions: {names}"))
}

pub(super) fn text(sheets: &[Sheet<'_>], skipped: &[String]) -> String {
    let skipped = skipped_line(skipped).map_or_else(String::new, |line| line + "\n");
    if let [only] = sheets {
        return only.text() + &skipped;
    }
    let rows = rows(sheets);
    let notes = sheets[0].grades.len() + 4;
    let left: Vec<bool> = (0..rows[0].len()).map(|column| [0, notes].contains(&column)).collect();
    format!(
        "{}\n{skipped}feedback and counterexamples: {}\n",
        table::table(&left, &rows),
        display_path(sheets[0].out)
    )
}

pub(super) fn json(sheets: &[Sheet<'_>], skipped: &[String]) -> String {
    let student = |sheet: &Sheet<'_>| {
        let task = |(task, grade): (&Task, &Grade)| {
            let file = grade
                .counterexample
                .as_ref()
                .map(|_| sheet.counterexample(task).display().to_string());
            json!({
                "id": task.id, "verdict": grade.verdict, "score": score((task, grade)), "max_score": task.points,
                "feedback": grade.feedback_with_hint(task), "counterexample": file,
            })
        };
        let ([score, max], tasks) = (sheet.total(), sheet.tasks().map(task).collect::<Value>());
        json!({
            "student": sheet.submission.student, "verdict": sheet.verdict(), "score": score, "max_score": max,
            "tasks": tasks, "submission": sheet.status(), "notes": sheet.notes(),
        })
    };
    let students: Value = sheets.iter().map(student).collect();
    let exercise = &sheets[0].exercise.name;
    format!("{}\n", json!({ "exercise": exercise, "students": students, "skipped": skipped }))
}
