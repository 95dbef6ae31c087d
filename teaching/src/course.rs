//! Parses course files, which arrange narrated scenarios into lessons.

use std::collections::BTreeSet;
use std::path::Path;

use serde::Deserialize;

macro_rules! bundled {
    ($($name:literal),*) => { concat!($(include_str!(concat!("../course/", $name, ".toml"))),*) };
}

/// The TOML text of the bundled course.
pub const BUILT_IN: &str = bundled![
    "course",
    "rpc",
    "clocks",
    "failure-detection",
    "replication",
    "paxos",
    "raft-elections",
    "raft-logs",
    "transactions",
    "load-balancing",
    "overload",
    "kafka",
    "checkpoints"
];

/// Lessons in order.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Course {
    /// The heading of the front page.
    pub title: String,
    /// An introduction of a few sentences.
    pub about: String,
    /// The lessons.
    #[serde(rename = "lesson")]
    pub lessons: Vec<Lesson>,
}

/// A failure and its fix, with a task and an exercise.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Lesson {
    /// A unique identifier of letters, digits and `-`. The lesson's page is named after it.
    pub id: String,
    /// A short title.
    pub title: String,
    /// The question that the lesson answers.
    pub question: String,
    /// Why the fix works, in a sentence or two.
    pub takeaway: String,
    /// A task for the student.
    #[serde(rename = "try")]
    pub task: Option<Task>,
    /// A bundled exercise, or the path of an exercise file.
    pub exercise: Option<String>,
    /// The narrated runs.
    #[serde(rename = "part")]
    pub parts: Vec<Part>,
}

/// A change to make to a scenario.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Task {
    /// The instructions.
    pub text: String,
    /// The scenario to start from.
    pub scenario: String,
    /// Overrides in `--set` syntax that carry out the task on the command line.
    #[serde(default)]
    pub set: Vec<String>,
}

/// One narrated run of a lesson.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Part {
    /// A short title.
    pub title: String,
    /// The name of a bundled scenario, or a file path.
    pub scenario: String,
    /// What went wrong, if this part is the lesson's failure.
    pub failure: Option<String>,
    /// What happened instead, if this part is the lesson's fix.
    pub fix: Option<String>,
    /// The step that the summary shows, counted from 1. Defaults to the last.
    pub summary_step: Option<usize>,
}

impl Course {
    /// Parses and validates a course file. Paths in it are relative to `folder`.
    ///
    /// # Errors
    /// Returns a message that describes the problem and its location.
    pub fn read(text: &str, folder: &Path) -> Result<Course, String> {
        let mut course: Course =
            toml::from_str(text).map_err(|error| error.to_string().trim_end().to_owned())?;
        let mut ids = BTreeSet::new();
        for lesson in &mut course.lessons {
            let id = &lesson.id;
            if id.is_empty() || !id.chars().all(|c| c.is_ascii_alphanumeric() || c == '-') {
                return Err(format!("invalid id {id:?}: use only letters, digits and -"));
            }
            // Ids become file names, and some file systems are case-insensitive.
            if !ids.insert(id.to_lowercase()) {
                return Err(format!("{id} is taken: lesson ids must be unique"));
            }
            if lesson.parts.is_empty() {
                return Err(format!("{id} has no [[lesson.part]]"));
            }
            if lesson.parts.iter().any(|part| part.failure.is_some() && part.fix.is_some()) {
                return Err(format!("a part of {id} has both `failure` and `fix`"));
            }
            let sources = (lesson.parts.iter_mut().map(|part| &mut part.scenario))
                .chain(lesson.task.iter_mut().map(|task| &mut task.scenario))
                .chain(&mut lesson.exercise);
            for source in sources.filter(|source| source.ends_with(".toml")) {
                *source = folder.join(&source).display().to_string();
            }
        }
        Ok(course)
    }
}
