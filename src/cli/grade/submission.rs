//! Finds the submissions in a file or folder.

use std::path::{Path, PathBuf};
use std::{fs, io};

use rehearsal_scenarios::exercise::{self, Exercise};
use rehearsal_scenarios::text;
use rehearsal_sim::sort::CompactSort;
use serde_json::{Map, Value};

use crate::cli::overwrite::is_same_file;
use crate::cli::results::shown;
use crate::cli::{Failure, say};

/// The answer sheet in a submission folder.
pub(crate) const ANSWERS: &str = "answers.toml";
const MAX_ANSWERS_BYTES: u64 = 1 << 20;

/// One student's folder, answer sheet or program.
pub(super) struct Submission {
    pub(super) student: String,
    path: PathBuf,
}

/// The student that a submission is named after.
pub(crate) fn student_of(path: &Path) -> String {
    let path = match path.file_name() {
        Some(_) => std::path::absolute(path),
        None => path.canonicalize(),
    };
    let path = path.unwrap_or_default();
    let name = match path.parent() {
        Some(folder) if is_part(&path) => folder.file_name(),
        _ if path.is_file() => path.file_stem(),
        _ => path.file_name(),
    };
    name.unwrap_or_default().to_string_lossy().into_owned()
}

/// The submissions at `path`, sorted by student. `outputs` are never submissions.
pub(super) fn find(
    path: &Path,
    student: Option<&str>,
    exercise: &Exercise,
    outputs: &[&Path],
) -> Result<Vec<Submission>, Failure> {
    let unreadable =
        |error| Failure::new(format!("cannot read {}: {}", shown(path), say::why(&error)), "");
    let mut paths = vec![path.to_owned()];
    if path.metadata().map_err(unreadable)?.is_dir() && student.is_none() {
        let mut inside = entries(path).map_err(unreadable)?;
        let has_parts =
            |folder: &Path| entries(folder).is_ok_and(|all| all.iter().any(|one| is_part(one)));
        if has_parts(path) && inside.iter().any(|entry| has_parts(entry)) {
            return Err(nested(path));
        }
        if has_parts(path) {
            check_ungraded(
                &Submission { student: student_of(path), path: path.to_owned() },
                exercise,
            )?;
        } else {
            inside.retain(|entry| {
                !outputs
                    .iter()
                    .flat_map(|output| output.ancestors())
                    .any(|output| is_same_file(entry, output))
            });
            paths = inside;
        }
    }
    let named = |path: PathBuf| Submission {
        student: student.map_or_else(|| student_of(&path), str::to_owned),
        path,
    };
    let found: Vec<Submission> = paths.into_iter().map(named).collect();
    for (index, one) in found.iter().enumerate() {
        // The id names the student's feedback folder.
        if Path::new(&one.student).file_name().is_none_or(|name| *name != *one.student) {
            return Err(Failure::new(
                format!("invalid student id {:?}", one.student),
                "use an id that can be a file name",
            ));
        }
        if let Some(other) = found[..index].iter().find(|other| other.student == one.student) {
            let what = format!(
                "{} and {} belong to the same student",
                shown(&other.path),
                shown(&one.path)
            );
            return Err(Failure::new(what, "keep one file or folder per student"));
        }
    }
    if found.is_empty() {
        return Err(Failure::new(
            format!("{} contains no submissions", shown(path)),
            "give each student a file or folder in it",
        ));
    }
    Ok(found)
}

/// Guards against a class of single files in which one has a name that makes the folder a submission.
fn check_ungraded(submission: &Submission, exercise: &Exercise) -> Result<(), Failure> {
    let program = submission.program().ok();
    let mut modules = Vec::new();
    for path in
        entries(&submission.path).unwrap_or_default().into_iter().filter(|one| !is_part(one))
    {
        let other = Submission { student: student_of(&path), path };
        let has_task = |answers: Map<String, Value>| {
            exercise.tasks.iter().any(|task| answers.contains_key(&task.id))
        };
        if other.path.extension().is_some_and(|one| one == "toml")
            && other.answers().is_ok_and(has_task)
        {
            return Err(nested(&submission.path));
        }
        let extension = program.as_ref().and_then(|program| program.extension());
        if extension.is_some() && other.path.extension() == extension {
            modules.push(shown(&other.path));
        }
    }
    if !modules.is_empty() {
        say::warn(&format!(
            "{} is one submission, because it has a program named `node`; not graded separately: {}",
            shown(&submission.path),
            modules.join(", ")
        ));
    }
    Ok(())
}

fn nested(path: &Path) -> Failure {
    Failure::new(
        format!("{} is a submission, but also contains submissions", shown(path)),
        "pass --student ID to grade it as one, or move its answers.toml and node files into a student's folder",
    )
}

/// The sorted entries of a folder, without hidden files and caches such as `__pycache__`.
fn entries(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(folder)? {
        let name = entry?.file_name();
        if !matches!(name.as_encoded_bytes(), [b'.', ..] | [b'_', b'_', ..] | [.., b'~']) {
            paths.push(folder.join(name));
        }
    }
    paths.compact_sort();
    Ok(paths)
}

fn is_program(path: &Path) -> bool {
    path.is_file() && path.file_stem().is_some_and(|stem| stem == "node")
}

/// Whether a file makes its folder a submission.
fn is_part(path: &Path) -> bool {
    is_program(path) || (path.is_file() && path.ends_with(ANSWERS))
}

impl Submission {
    pub(super) fn answers(&self) -> Result<Map<String, Value>, String> {
        let file = if self.path.is_dir() { self.path.join(ANSWERS) } else { self.path.clone() };
        // Opening a named pipe would block.
        if !file.is_file() {
            return Err(format!("the submission has no {ANSWERS}"));
        }
        let text = text::read_file(&file, MAX_ANSWERS_BYTES);
        exercise::answers(
            &text.map_err(|error| format!("cannot read the answers: {}", say::why(&error)))?,
        )
    }

    pub(super) fn program(&self) -> Result<PathBuf, String> {
        if self.path.is_file() {
            return Ok(self.path.clone());
        }
        let mut files = entries(&self.path)
            .map_err(|error| format!("cannot read the submission: {}", say::why(&error)))?;
        files.retain(|path| is_program(path));
        match &files[..] {
            [] => Err("the submission has no program named `node`, such as node.py".to_owned()),
            // An executable may have its source beside it.
            [first, others @ ..] if others.is_empty() || first.extension().is_none() => {
                Ok(first.clone())
            }
            _ => {
                let names = files.iter().filter_map(|file| file.file_name()?.to_str());
                let names = Vec::from_iter(names).join(", ");
                Err(format!(
                    "the submission has several programs named `node`; keep one of {names}"
                ))
            }
        }
    }
}
