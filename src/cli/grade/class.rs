//! Splits a file or folder into one submission per student.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use rehearsal_scenarios::exercise::{Answers, Exercise};
use rehearsal_sim::sort::CompactSort;

use super::names::{self, Upload, is_generated, is_part, student_of};
use super::submission::{self, Submission, entries};
use crate::cli::overwrite::is_same_file;
use crate::cli::results::shown;
use crate::cli::{Failure, say};

/// The contents of the path to grade.
pub(super) struct Class {
    /// Sorted by student.
    pub(super) submissions: Vec<Submission>,
    /// The names of the entries that belong to no student.
    pub(super) skipped: Vec<String>,
}

/// Finds the submissions at `path`. The grader's `own` files are never submissions.
pub(super) fn find(
    path: &Path,
    student: Option<&str>,
    exercise: &Exercise,
    own: &[&Path],
) -> Result<Class, Failure> {
    let unreadable =
        |error| Failure::new(format!("cannot read {}: {}", shown(path), say::why(&error)), "");
    if path.metadata().map_err(unreadable)?.is_dir() && student.is_none() {
        let mut inside = entries(path).map_err(unreadable)?;
        if !inside.iter().any(|entry| is_part(entry)) {
            let own = || own.iter().flat_map(|file| file.ancestors());
            inside.retain(|entry| !own().any(|file| is_same_file(entry, file)));
            return split(path, inside, exercise);
        }
        inside.retain(|entry| !is_generated(entry));
        check_is_one_submission(path, &inside, exercise)?;
    }
    let student = student.map_or_else(|| student_of(path), str::to_owned);
    // The id names the student's feedback folder.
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
    let (generated, inside): (Vec<_>, Vec<_>) = inside.into_iter().partition(|e| is_generated(e));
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
        let others = format!("; skipped: {}", say::clean(&skipped.join(", ")));
        let others = if skipped.is_empty() { "" } else { &others };
        return Err(Failure::new(
            format!("{} contains no submissions{others}", shown(folder)),
            "give each student a file or folder in it",
        ));
    }
    let submission = |group: &Vec<PathBuf>| {
        let shortest = group.iter().map(|entry| names::stem(entry)).min_by_key(String::len);
        Submission::search(shortest.expect("a group has an entry"), group, exercise)
    };
    let mut submissions: Vec<Submission> = groups.values().map(submission).collect();
    submissions.compact_sort_by(|a, b| a.student.cmp(&b.student));
    Ok(Class { submissions, skipped })
}

/// Turns a second download, `s1 (2)`, into `s1`. A longer number may be a student's id.
fn without_copy_number(stem: &str) -> &str {
    match stem.strip_suffix(')').and_then(|rest| rest.rsplit_once(" (")) {
        Some((name, number)) if number.len() == 1 && number.parse::<u8>().is_ok() => name,
        _ => stem,
    }
}

/// Rejects a class in which the name of one file makes the whole folder look like a submission.
fn check_is_one_submission(
    folder: &Path,
    inside: &[PathBuf],
    exercise: &Exercise,
) -> Result<(), Failure> {
    let (parts, others): (Vec<&PathBuf>, Vec<_>) = inside.iter().partition(|one| is_part(one));
    let is_submission = |path: &&PathBuf| {
        entries(path).is_ok_and(|all| all.iter().any(|one| is_part(one)))
            || (path.is_file()
                && names::has_extension(path, &["toml"])
                && Answers::read(path, exercise).is_ok_and(|answers| !answers.is_blank()))
    };
    if others.iter().any(is_submission) {
        return Err(Failure::new(
            format!("{} is a submission, but also contains submissions", shown(folder)),
            "pass --student ID to grade it as one, or move its answers.toml and node files into a student's folder",
        ));
    }
    let programs = || parts.iter().filter(|part| names::is_copy_of("node", &names::name(part)));
    let modules: Vec<String> = others
        .into_iter()
        .filter(|path| path.extension().is_some())
        .filter(|path| programs().any(|program| program.extension() == path.extension()))
        .map(|path| shown(path))
        .collect();
    if !modules.is_empty() {
        say::warn(&format!(
            "{} is one submission, because it has a program named `node`; not graded separately: {}",
            shown(folder),
            modules.join(", ")
        ));
    }
    Ok(())
}
