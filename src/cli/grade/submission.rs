//! Finds the answers and the program among one student's files.

use std::fs;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use rehearsal_scenarios::exercise::{Answers, Exercise, Kind, Task};
use rehearsal_sim::sort::CompactSort;

use super::names::{self, ANSWERS, has_extension, is_archive, is_copy_of, is_generated};
use crate::cli::results::shown;
use crate::cli::say;

/// The number of folder levels that are searched.
const MAX_DEPTH: usize = 8;

/// One student's work. A part that the exercise does not ask for is `None`.
pub(super) struct Submission {
    pub(super) student: String,
    pub(super) answers: Option<Result<Answers, Problem>>,
    pub(super) program: Option<Result<PathBuf, Problem>>,
    /// What the teacher should know about how the work was found and read.
    pub(super) notes: Vec<String>,
}

/// Why a part of a submission cannot be graded.
pub(super) struct Problem {
    /// `missing`, `unreadable` or `ambiguous`.
    pub(super) kind: &'static str,
    pub(super) message: String,
}

impl Problem {
    fn unreadable(path: &Path, why: &str) -> Problem {
        let message = format!("unreadable submission: {}: {why}", shown(path));
        Problem { kind: "unreadable", message }
    }

    fn ambiguous<'a>(paths: impl Iterator<Item = &'a PathBuf>) -> Problem {
        let message = format!("ambiguous submission: keep one of {}", list(paths));
        Problem { kind: "ambiguous", message }
    }

    /// None of the `files` is the `wanted` one.
    fn missing(wanted: &str, files: &[PathBuf]) -> Problem {
        if let Some(archive) = files.iter().find(|file| is_archive(file)) {
            return Problem::unreadable(archive, "extract this archive first");
        }
        let others = if files.is_empty() { "" } else { " among " };
        let message = format!("no submission found: no {wanted}{others}{}", list(files.iter()));
        Problem { kind: "missing", message }
    }
}

fn list<'a>(paths: impl Iterator<Item = &'a PathBuf>) -> String {
    const MAX_SHOWN: usize = 5;
    let mut names: Vec<String> = paths.map(|path| shown(path)).collect();
    if names.len() > MAX_SHOWN {
        let more = names.split_off(MAX_SHOWN).len();
        names.push(format!("and {more} more"));
    }
    names.join(", ")
}

/// Whether the exercise asks for answers, and whether it asks for a program.
fn needs(exercise: &Exercise) -> [bool; 2] {
    let is_program = |task: &Task| matches!(task.kind, Kind::Program);
    [!exercise.tasks.iter().all(is_program), exercise.tasks.iter().any(is_program)]
}

impl Submission {
    /// A file that is named on the command line is graded whatever its name.
    pub(super) fn of_file(student: String, file: &Path, exercise: &Exercise) -> Submission {
        let [needs_answers, needs_program] = needs(exercise);
        let answers = needs_answers.then(|| read_answers(file, exercise));
        let program = needs_program.then(|| Ok(file.to_owned()));
        Submission { student, answers, program, notes: Vec::new() }.with_ignored_lines()
    }

    /// Searches a student's files and folders.
    pub(super) fn search(student: String, roots: &[PathBuf], exercise: &Exercise) -> Submission {
        let (mut files, mut notes) = (Vec::new(), Vec::new());
        for root in roots {
            collect(root, MAX_DEPTH, &mut files, &mut notes);
        }
        let [needs_answers, needs_program] = needs(exercise);
        let answers = needs_answers.then(|| find_answers(&files, roots, exercise, &mut notes));
        let program = needs_program.then(|| find_program(&files, &mut notes));
        Submission { student, answers, program, notes }.with_ignored_lines()
    }

    fn with_ignored_lines(mut self) -> Submission {
        if let Some(Ok(answers)) = &self.answers
            && let [first, others @ ..] = &answers.ignored_lines[..]
        {
            self.notes.push(match others.len() {
                0 => format!("ignored line {first}, which belongs to no task"),
                more => format!("ignored line {first} and {more} more, which belong to no task"),
            });
        }
        self
    }

    /// Why a task cannot be graded.
    pub(super) fn problem(&self, task: &Task) -> Option<&Problem> {
        match task.kind {
            Kind::Program => self.program.as_ref()?.as_ref().err(),
            _ => self.answers.as_ref()?.as_ref().err(),
        }
    }
}

/// The sorted entries of a folder.
pub(super) fn entries(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let paths = fs::read_dir(folder)?.map(|entry| Ok(folder.join(entry?.file_name())));
    let mut paths = paths.collect::<io::Result<Vec<_>>>()?;
    paths.compact_sort();
    Ok(paths)
}

/// Adds the regular files at `path`. Opening a named pipe would block, and a link to a folder could
/// lead to another student's files.
fn collect(path: &Path, depth: usize, files: &mut Vec<PathBuf>, notes: &mut Vec<String>) {
    if path.is_file() {
        files.push(path.to_owned());
    } else if path.is_dir() && depth > 0 && (depth == MAX_DEPTH || !path.is_symlink()) {
        match entries(path) {
            Ok(inside) => inside
                .iter()
                .filter(|entry| !is_generated(entry))
                .for_each(|entry| collect(entry, depth - 1, files, notes)),
            Err(error) => notes.push(format!("cannot read {}: {}", shown(path), say::why(&error))),
        }
    }
}

/// Whether a file in a class folder can be a student's work, even if it is unreadable.
pub(super) fn may_be_work(file: &Path, exercise: &Exercise) -> bool {
    let [needs_answers, needs_program] = needs(exercise);
    let is_answers = || {
        has_extension(file, &["toml"])
            || is_named_answers(file)
            || read_answers(file, exercise).is_ok_and(|answers| !answers.is_blank())
    };
    file.is_file()
        && (is_archive(file)
            || (needs_answers && is_answers())
            || (needs_program && is_program(file)))
}

fn is_named_answers(file: &Path) -> bool {
    let name = names::name(file).to_lowercase();
    name.contains("answer") || name.contains(".toml.")
}

fn read_answers(file: &Path, exercise: &Exercise) -> Result<Answers, Problem> {
    if is_archive(file) {
        return Err(Problem::unreadable(file, "extract this archive first"));
    }
    Answers::read(file, exercise).map_err(|error| Problem::unreadable(file, &say::why(&error)))
}

/// Prefers files that are named like an answer file to other text files, and answers to a blank handout.
fn find_answers(
    files: &[PathBuf],
    roots: &[PathBuf],
    exercise: &Exercise,
    notes: &mut Vec<String>,
) -> Result<Answers, Problem> {
    let (named, others): (Vec<&PathBuf>, Vec<_>) = files.iter().partition(|file| {
        is_named_answers(file) || (roots.contains(file) && has_extension(file, &["toml"]))
    });
    let (mut filled, mut blank, mut unreadable) = (Vec::new(), None, None);
    for file in named {
        match read_answers(file, exercise) {
            Ok(answers) if answers.is_blank() => blank = blank.or(Some(answers)),
            Ok(answers) => filled.push((file, answers)),
            Err(problem) => unreadable = unreadable.or(Some(problem)),
        }
    }
    if filled.is_empty() {
        let read = |file: &PathBuf| read_answers(file, exercise).ok().filter(|it| !it.is_blank());
        let is_text =
            |file: &&PathBuf| roots.contains(file) || has_extension(file, &["toml", "txt"]);
        filled.extend(others.into_iter().filter(is_text).filter_map(|it| Some((it, read(it)?))));
    }
    if filled.iter().any(|(_, answers)| !answers.agrees_with(&filled[0].1)) {
        return Err(Problem::ambiguous(filled.iter().map(|(file, _)| *file)));
    }
    let Some((file, answers)) = filled.into_iter().next() else {
        return unreadable
            .map(Err)
            .or(blank.map(Ok))
            .unwrap_or_else(|| Err(Problem::missing(ANSWERS, files)));
    };
    if !roots.iter().any(|root| *file == *root || *file == root.join(ANSWERS)) {
        notes.push(format!("graded {}", shown(file)));
    }
    notes.extend(unreadable.map(|problem| format!("ignored an {}", problem.message)));
    Ok(answers)
}

/// Whether a file is a script or a compiled program. Permissions are no guide, because downloads
/// lose them and some file systems make every file executable.
fn is_program(file: &Path) -> bool {
    let mut start = Vec::new();
    let is_read = fs::File::open(file).and_then(|file| file.take(16).read_to_end(&mut start));
    has_extension(file, &["py", "js", "mjs", "cjs", "exe"])
        || (is_read.is_ok() && start.starts_with(b"#!"))
        || start.starts_with(b"\x7fELF")
        || (file.extension().is_none() && start.contains(&0))
}

/// Prefers programs named `node` to others, and the outermost folder to its subfolders.
fn find_program(files: &[PathBuf], notes: &mut Vec<String>) -> Result<PathBuf, Problem> {
    let is_named = |file: &PathBuf| is_copy_of("node", &names::original_name(file));
    let mut found: Vec<&PathBuf> =
        files.iter().filter(|file| is_named(file) || is_program(file)).collect();
    // An executable may have its source beside it.
    let rank = |file: &PathBuf| {
        let is_executable = is_named(file) && file.extension().is_none();
        (!is_named(file), file.components().count(), !is_program(file), !is_executable)
    };
    let Some(best) = found.iter().map(|file| rank(file)).min() else {
        return Err(Problem::missing("program such as node.py", files));
    };
    let passed_over = found.iter().copied().filter(|file| is_named(file) && rank(file).1 > best.1);
    let passed_over = list(passed_over);
    found.retain(|file| rank(file) == best);
    if found[1..].iter().any(|file| fs::read(file).ok() != fs::read(found[0]).ok()) {
        return Err(Problem::ambiguous(found.into_iter()));
    }
    if !passed_over.is_empty() {
        notes.push(format!("graded {}, not {passed_over}", shown(found[0])));
    } else if files.len() > 1 && !is_named(found[0]) {
        notes.push(format!("graded {}", shown(found[0])));
    }
    Ok(found[0].clone())
}
