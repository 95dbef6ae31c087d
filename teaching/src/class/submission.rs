//! Finds the answers and the program among one student's files.

use std::fs;
use std::path::{Path, PathBuf};

use rehearsal_scenarios::exercise::{Answers, Exercise, Kind, Task};

use super::files::{self, imports, is_go, is_program, is_starter};
use super::names::{
    self, ANSWERS, has_extension, is_archive, is_attachment, is_copy_of, is_source,
};
use rehearsal_experiments::text::{describe_io_error, display_path};

/// One student's work. A part that the exercise does not ask for is `None`.
pub struct Submission {
    /// The student's ID.
    pub student: String,
    /// The answers to the questions.
    pub answers: Option<Result<Answers, Problem>>,
    /// The node program.
    pub program: Option<Result<PathBuf, Problem>>,
    /// If the program lies in a class folder, the files beside it that belong to this student.
    pub uploads: Option<Vec<PathBuf>>,
    /// Notes for the teacher, such as which files were graded or ignored.
    pub notes: Vec<String>,
}

/// Why a part of a submission cannot be graded.
pub struct Problem {
    /// The category of the problem: `missing`, `unreadable` or `ambiguous`.
    pub kind: &'static str,
    /// The explanation for the teacher.
    pub message: String,
}

impl Problem {
    fn unreadable(path: &Path, why: &str) -> Problem {
        let message = format!("unreadable submission: {}: {why}", display_path(path));
        Problem { kind: "unreadable", message }
    }

    fn ambiguous<'a>(paths: impl Iterator<Item = &'a PathBuf>) -> Problem {
        let message = format!("ambiguous submission: keep one of {}", list(paths));
        Problem { kind: "ambiguous", message }
    }

    /// Reports a file that may hold the work, but in a format that cannot be graded.
    fn unsupported(file: &Path) -> Problem {
        let why = if is_archive(file) {
            "extract this archive first"
        } else {
            "this type of file cannot be graded"
        };
        Problem::unreadable(file, why)
    }

    /// Reports that `wanted` is not among `files`, or points to an unsupported file that may
    /// contain it.
    fn missing(wanted: &str, files: &[PathBuf], roots: &[PathBuf]) -> Problem {
        let is_upload = |file| roots.contains(file) && (is_attachment(file) || is_source(file));
        if let Some(file) = files.iter().find(|file| is_archive(file) || is_upload(*file)) {
            return Problem::unsupported(file);
        }
        let others = if files.is_empty() { "" } else { " among " };
        let message = format!("no submission found: no {wanted}{others}{}", list(files.iter()));
        Problem { kind: "missing", message }
    }
}

fn list<'a>(paths: impl Iterator<Item = &'a PathBuf>) -> String {
    const MAX_SHOWN: usize = 5;
    let mut names: Vec<String> = paths.map(|path| display_path(path)).collect();
    if names.len() > MAX_SHOWN {
        let more = names.split_off(MAX_SHOWN).len();
        names.push(format!("and {more} more"));
    }
    names.join(", ")
}

/// Whether the exercise asks for answers, and whether it asks for a program.
pub(super) fn needs(exercise: &Exercise) -> [bool; 2] {
    let is_program = |task: &Task| matches!(task.kind, Kind::Program);
    [!exercise.tasks.iter().all(is_program), exercise.tasks.iter().any(is_program)]
}

impl Submission {
    /// Treats a single file from the command line as the submission, whatever its name.
    pub(super) fn of_file(student: String, file: &Path, exercise: &Exercise) -> Submission {
        let [needs_answers, needs_program] = needs(exercise);
        let answers = needs_answers.then(|| read_answers(file, exercise));
        let program = needs_program.then(|| read_program(file));
        Submission { student, answers, program, uploads: None, notes: Vec::new() }
            .with_ignored_lines()
    }

    /// Searches one student's files and folders for the answers and the program.
    pub(super) fn search(student: String, roots: &[PathBuf], exercise: &Exercise) -> Submission {
        let (mut files, mut notes) = (Vec::new(), Vec::new());
        for root in roots {
            files.extend(files::collect(root, exercise, &mut notes));
        }
        let [needs_answers, needs_program] = needs(exercise);
        let answers = needs_answers.then(|| find_answers(&files, roots, exercise, &mut notes));
        let program = needs_program.then(|| find_program(&files, roots, exercise, &mut notes));
        let is_graded =
            matches!(answers, None | Some(Ok(_))) && matches!(program, None | Some(Ok(_)));
        let archives = list(files.iter().filter(|file| is_archive(file)));
        if is_graded && !archives.is_empty() {
            notes.push(format!("did not open {archives}"));
        }
        let is_upload = matches!(&program, Some(Ok(file)) if roots.contains(file));
        let uploads = is_upload.then(|| roots.to_vec());
        Submission { student, answers, program, uploads, notes }.with_ignored_lines()
    }

    /// Marks every part as ambiguous, because `folder` may hold the work of several students.
    pub(super) fn ambiguous(student: String, folder: &Path, exercise: &Exercise) -> Submission {
        let inside = files::entries(folder).unwrap_or_default();
        let inside = inside.iter().filter(|entry| !files::is_generated(entry, exercise));
        let message = format!(
            "ambiguous submission: {} holds several submissions ({}); grade it as a class, or keep one",
            display_path(folder),
            Vec::from_iter(inside.map(|entry| names::name(entry))).join(", ")
        );
        let problem = || Problem { kind: "ambiguous", message: message.clone() };
        let [needs_answers, needs_program] = needs(exercise);
        let answers = needs_answers.then(|| Err(problem()));
        let program = needs_program.then(|| Err(problem()));
        Submission { student, answers, program, uploads: None, notes: Vec::new() }
    }

    /// Flags a program that would run outside the WASI sandbox.
    pub fn require_isolation(&mut self) {
        if let Some(Ok(file)) = &self.program
            && !files::is_isolated(file)
        {
            let why = "--isolated runs only Go source and WASI modules";
            self.program = Some(Err(Problem::unreadable(file, why)));
        }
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

    /// The problem that prevents grading `task`, if there is one.
    pub fn problem(&self, task: &Task) -> Option<&Problem> {
        match task.kind {
            Kind::Program => self.program.as_ref()?.as_ref().err(),
            _ => self.answers.as_ref()?.as_ref().err(),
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
        && (is_attachment(file)
            || (needs_answers && is_answers())
            || (needs_program && (is_program(file) || is_source(file))))
}

fn is_named_answers(file: &Path) -> bool {
    let name = names::name(file).to_lowercase();
    name.contains("answer") || name.contains(".toml.")
}

pub(super) fn is_named_program(file: &Path) -> bool {
    is_copy_of("node", &names::original_name(file))
}

fn read_program(file: &Path) -> Result<PathBuf, Problem> {
    if is_archive(file) {
        return Err(Problem::unsupported(file));
    }
    files::why_not_a_program(file)
        .map_or_else(|| Ok(file.to_owned()), |why| Err(Problem::unreadable(file, &why)))
}

fn read_answers(file: &Path, exercise: &Exercise) -> Result<Answers, Problem> {
    if is_archive(file) {
        return Err(Problem::unsupported(file));
    }
    Answers::read(file, exercise)
        .map_err(|error| Problem::unreadable(file, &describe_io_error(&error)))
}

/// Selects the answer file. It prefers files named like an answer file to other text files, and a
/// completed file to a blank handout.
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
    let mut handouts = Vec::new();
    for file in named {
        match read_answers(file, exercise) {
            Ok(answers) if answers.is_blank() => {
                handouts.push(file);
                blank = blank.or(Some(answers));
            }
            Ok(answers) => filled.push((file, answers)),
            Err(problem) => unreadable = unreadable.or(Some(problem)),
        }
    }
    if filled.is_empty() {
        let read = |file: &PathBuf| read_answers(file, exercise).ok().filter(|it| !it.is_blank());
        let is_text =
            |file: &&PathBuf| roots.contains(file) || has_extension(file, &["toml", "txt", "md"]);
        filled.extend(others.into_iter().filter(is_text).filter_map(|it| Some((it, read(it)?))));
    }
    if filled.iter().any(|(_, answers)| !answers.agrees_with(&filled[0].1)) {
        return Err(Problem::ambiguous(filled.iter().map(|(file, _)| *file)));
    }
    let Some((file, answers)) = filled.into_iter().next() else {
        // A blank handout scores zero only if there is no unreadable file or attachment that could
        // hold the answers.
        let attachment = files.iter().find(|file| blank.is_some() && is_attachment(file));
        return unreadable
            .or(attachment.map(|file| Problem::unsupported(file)))
            .map(Err)
            .or(blank.map(Ok))
            .unwrap_or_else(|| Err(Problem::missing(ANSWERS, files, roots)));
    };
    if !roots.iter().any(|root| *file == *root || *file == root.join(ANSWERS)) {
        handouts.retain(|handout| handout.parent() != file.parent());
        let not = if handouts.is_empty() { "" } else { ", not the blank " };
        notes.push(format!("graded {}{not}{}", display_path(file), list(handouts.into_iter())));
    }
    notes.extend(unreadable.map(|problem| format!("ignored an {}", problem.message)));
    Ok(answers)
}

/// Selects the program to grade. It prefers the student's own programs to the untouched starter,
/// those named `node` to others, and the outermost folder to its subfolders.
fn find_program(
    files: &[PathBuf],
    roots: &[PathBuf],
    exercise: &Exercise,
    notes: &mut Vec<String>,
) -> Result<PathBuf, Problem> {
    // Beside a Go program, `node.go` without a `main` function is only a part of it.
    let has_go = files.iter().any(|file| is_go(file) && is_program(file));
    let is_named = |file: &Path| is_named_program(file) && !(has_go && is_go(file));
    let all = files.iter().filter(|file| is_named(file) || is_program(file));
    let (starters, mut own): (Vec<_>, Vec<_>) = all.partition(|file| is_starter(file, exercise));
    own.retain(|file| is_named_program(file) || !starters.iter().any(|it| imports(it, file)));
    let is_other_work =
        |file: &&PathBuf| (is_attachment(file) || is_source(file)) && !starters.contains(file);
    if own.is_empty() && !starters.is_empty() {
        if let Some(file) = files.iter().find(is_other_work) {
            return Err(Problem::unsupported(file));
        }
        own = starters;
    }
    // The lowest rank wins. A compiled program is preferred to its source file in the same folder.
    let rank = |file: &PathBuf| {
        let is_named = is_named_program(file);
        let is_executable = is_named && file.extension().is_none();
        (!is_named, file.components().count(), !is_program(file), !is_executable, is_go(file))
    };
    let Some(best) = own.iter().map(|file| rank(file)).min() else {
        return Err(Problem::missing("program such as node.py", files, roots));
    };
    let (found, mut others): (Vec<_>, Vec<_>) = own.into_iter().partition(|it| rank(it) == best);
    let graded = found[0];
    if found[1..].iter().any(|file| fs::read(file).ok() != fs::read(graded).ok()) {
        return Err(Problem::ambiguous(found.into_iter()));
    }
    let program = read_program(graded)?;
    others.retain(|file| {
        if is_named_program(file) { rank(file).1 > best.1 } else { !imports(graded, file) }
    });
    if !others.is_empty() {
        notes.push(format!("graded {}, not {}", display_path(graded), list(others.into_iter())));
    } else if files.len() > 1 && !is_named_program(graded) {
        notes.push(format!("graded {}", display_path(graded)));
    }
    Ok(program)
}
