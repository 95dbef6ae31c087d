//! Splits a file or folder into one submission per student.

mod files;
mod names;
mod submission;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use rehearsal_scenarios::exercise::{Answers, Exercise};
use rehearsal_sim::sort::CompactSort;

use self::files::{entries, is_generated};
pub use self::names::{ANSWERS, student_of};
use self::names::{Upload, marks_submission};
use self::submission::is_named_program;
pub use self::submission::{Problem, Submission};
use rehearsal_experiments::error::Failure;
use rehearsal_experiments::text::{describe_io_error, display_path, escape_controls};
use rehearsal_store::overwrite::is_same_file;

/// The submissions found at the path to grade.
pub struct Class {
    /// The submissions, sorted by student.
    pub submissions: Vec<Submission>,
    /// The names of the entries that belong to no student.
    pub skipped: Vec<String>,
}

/// Finds the submissions at `path`. `own` lists the grader's input and output paths, which are
/// never treated as submissions.
///
/// # Errors
/// If the path is unreadable, has no submissions, or does not show whose they are.
pub fn find(
    path: &Path,
    student: Option<&str>,
    exercise: &Exercise,
    own: &[&Path],
    warn: &dyn Fn(&str),
) -> Result<Class, Failure> {
    let unreadable = |error| {
        Failure::new(
            format!("cannot read {}: {}", display_path(path), describe_io_error(&error)),
            "",
        )
    };
    if path.metadata().map_err(unreadable)?.is_dir() && student.is_none() {
        let mut inside = entries(path).map_err(unreadable)?;
        if !inside.iter().any(|entry| marks_submission(entry) || entry.ends_with("main.go")) {
            let is_own = |entry: &Path| {
                let mut parents = own.iter().flat_map(|file| file.ancestors());
                own.iter().any(|file| is_same_file(entry, file))
                    || (parents.any(|parent| is_same_file(entry, parent))
                        && !files::holds_work(entry, exercise))
            };
            inside.retain(|entry| !is_own(entry));
            return split(path, inside, exercise);
        }
        inside.retain(|entry| !names::is_hidden(entry) && !names::is_output_folder(entry));
        check_is_one_submission(path, &inside, exercise, warn)?;
    }
    let student = student.map_or_else(|| student_of(path), str::to_owned);
    // The id becomes the name of the student's feedback folder, so it must be a plain file name.
    if Path::new(&student).file_name().is_none_or(|name| *name != *student) {
        return Err(Failure::new(
            format!("invalid student id {student:?}"),
            "use an id that can be a file name",
        ));
    }
    let only = if path.is_file() {
        Submission::of_file(student, path, exercise)
    } else {
        Submission::search(student, &[path.to_owned()], exercise)
    };
    Ok(Class { submissions: vec![only], skipped: Vec::new() })
}

/// Groups the entries of a class folder by student.
fn split(folder: &Path, inside: Vec<PathBuf>, exercise: &Exercise) -> Result<Class, Failure> {
    let (generated, inside): (Vec<_>, Vec<_>) =
        inside.into_iter().partition(|e| is_generated(e, exercise));
    let mut skipped: Vec<String> = generated.iter().map(|entry| names::name(entry)).collect();
    let all: Vec<String> = inside.iter().map(|entry| names::name(entry)).collect();
    let mut groups: BTreeMap<String, Vec<PathBuf>> = BTreeMap::new();
    for (entry, name) in inside.into_iter().zip(&all) {
        let is_unique = |prefix| all.iter().filter(|one| one.starts_with(prefix)).count() == 1;
        let upload = Upload::parse(name).filter(|one| one.unique_prefix.is_none_or(is_unique));
        let student = match upload {
            Some(upload) => upload.student,
            None if entry.is_dir() || submission::may_be_work(&entry, exercise) => {
                without_copy_number(&names::stem(&entry)).to_owned()
            }
            None => {
                skipped.push(name.clone());
                continue;
            }
        };
        groups.entry(student).or_default().push(entry);
    }
    skipped.compact_sort();
    if groups.is_empty() {
        let others = format!("; skipped: {}", escape_controls(&skipped.join(", ")));
        let others = if skipped.is_empty() { "" } else { &others };
        return Err(Failure::new(
            format!("{} contains no submissions{others}", display_path(folder)),
            "give each student a file or folder in it",
        ));
    }
    let submission = |group: &Vec<PathBuf>| {
        let student = id_of(group, exercise);
        match group.iter().find_map(|entry| shared_folder(entry, exercise)) {
            Some(folder) => Submission::ambiguous(student, &folder, exercise),
            None => Submission::search(student, group, exercise),
        }
    };
    let mut submissions: Vec<Submission> = groups.values().map(submission).collect();
    submissions.compact_sort_by(|a, b| a.student.cmp(&b.student));
    Ok(Class { submissions, skipped })
}

/// Derives a student's id from the shortest name among their files and folders. Among the uploads
/// to a learning platform, the answers or the program come first, so that adding an attachment does
/// not change the id.
fn id_of(group: &[PathBuf], exercise: &Exercise) -> String {
    let rank = |entry: &&PathBuf| {
        // Blackboard adds a `.txt` receipt whose name has only the assignment, student and attempt.
        // It does not count as an upload, so it ranks first and determines the id.
        let is_upload = entry.is_file()
            && Upload::parse(&names::name(entry)).is_some_and(|upload| upload.file != ".txt");
        let is_main = is_named_program(entry) || files::has_answers(entry, exercise);
        let order =
            [!is_main, names::is_attachment(entry), !submission::may_be_work(entry, exercise)];
        (is_upload.then_some(order), names::stem(entry).len())
    };
    names::stem(group.iter().min_by_key(rank).expect("a group has an entry"))
}

/// Finds a folder at or below `root` that holds several submissions, such as that of a course
/// section. Identical submissions still count separately, because correct answers often agree.
fn shared_folder(root: &Path, exercise: &Exercise) -> Option<PathBuf> {
    let all = files::collect(root, exercise, &mut Vec::new());
    let select = |test: &dyn Fn(&Path) -> bool| {
        Vec::from_iter(all.iter().map(PathBuf::as_path).filter(|file| test(file)))
    };
    let [needs_answers, needs_program] = submission::needs(exercise);
    let mut work = select(&|file| needs_answers && files::has_answers(file, exercise));
    if work.is_empty() {
        let is_own = |file: &Path| {
            needs_program && files::is_program(file) && !files::is_starter(file, exercise)
        };
        work = select(&|file| is_named_program(file) && is_own(file));
        if work.is_empty() {
            // Programs in subfolders are taken to be modules of the outermost programs.
            work = select(&is_own);
            let depth = work.iter().map(|file| file.components().count()).min();
            work.retain(|file| Some(file.components().count()) == depth);
        }
    }
    if work.is_empty() {
        work = select(&marks_submission);
    }
    common_folder(&work).or_else(|| {
        // An untouched handout also counts as a submission, so that its student gets a row in the
        // grades.
        work.retain(|file| file.parent() != Some(root) || marks_submission(file));
        work.extend(select(&|file| {
            if needs_answers {
                marks_submission(file) && !is_named_program(file)
            } else {
                files::is_starter(file, exercise)
            }
        }));
        common_folder(&work)
    })
}

/// The folder in which the paths of `work` diverge, unless that folder is itself a submission.
fn common_folder(work: &[&Path]) -> Option<PathBuf> {
    let mut parents = work.first()?.ancestors().skip(1);
    let folder = parents.find(|folder| work.iter().all(|file| file.starts_with(folder)))?;
    if work.iter().any(|file| file.parent() == Some(folder) && marks_submission(file)) {
        return None;
    }
    let holders =
        work.iter().filter_map(|it| it.ancestors().find(|it| it.parent() == Some(folder)));
    let holders: BTreeSet<String> =
        holders.map(|entry| without_copy_number(&names::stem(entry)).to_owned()).collect();
    (holders.len() > 1).then(|| folder.to_owned())
}

/// Strips the suffix of a repeated download: `s1 (2)` becomes `s1`. A number with several digits is
/// kept, because it may be a student's id.
fn without_copy_number(stem: &str) -> &str {
    match stem.strip_suffix(')').and_then(|rest| rest.rsplit_once(" (")) {
        Some((name, number)) if number.len() == 1 && number.parse::<u8>().is_ok() => name,
        _ => stem,
    }
}

/// Rejects a folder that has an answer file or program of its own and also contains other
/// submissions. A stray file would otherwise cause a whole class to be graded as one student.
fn check_is_one_submission(
    folder: &Path,
    inside: &[PathBuf],
    exercise: &Exercise,
    warn: &dyn Fn(&str),
) -> Result<(), Failure> {
    let (parts, others): (Vec<&PathBuf>, Vec<_>) =
        inside.iter().partition(|one| marks_submission(one));
    let is_submission = |path: &&PathBuf| {
        entries(path).is_ok_and(|all| all.iter().any(|one| marks_submission(one)))
            || (path.is_file()
                && names::has_extension(path, &["toml"])
                && Answers::read(path, exercise).is_ok_and(|answers| !answers.is_blank()))
    };
    if others.iter().any(is_submission) {
        return Err(Failure::new(
            format!("{} is a submission, but also contains submissions", display_path(folder)),
            "pass --student ID to grade it as one, or move its answers.toml and node files into a student's folder",
        ));
    }
    let programs = || parts.iter().filter(|part| names::is_copy_of("node", &names::name(part)));
    let modules: Vec<String> = others
        .into_iter()
        .filter(|path| {
            path.extension().is_some() && (!files::is_go(path) || files::is_program(path))
        })
        .filter(|path| programs().any(|program| program.extension() == path.extension()))
        .map(|path| display_path(path))
        .collect();
    if !modules.is_empty() {
        warn(&format!(
            "{} is one submission, because it has a program named `node`; not graded separately: {}",
            display_path(folder),
            modules.join(", ")
        ));
    }
    Ok(())
}
