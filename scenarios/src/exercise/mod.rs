//! Exercise files and students' answers. Not a stable API.

mod answer;
mod answer_file;
mod read;

use std::collections::BTreeMap;
use std::ops::Range;

use serde_json::Value;

pub use self::answer::{Allowed, answers, quantity};
pub use self::answer_file::Answers;
use crate::exercise_files::FILES;
pub use crate::exercise_files::names;
use crate::load::Loaded;

/// A list of graded tasks.
pub struct Exercise {
    /// The bundled name, or the file's stem.
    pub name: String,
    /// The heading of the handout.
    pub title: String,
    /// The file name and text of the program that students start from.
    pub starter: Option<(String, String)>,
    /// The tasks, in order.
    pub tasks: Vec<Task>,
}

/// One question about one scenario.
pub struct Task {
    /// The task's ID, which names its answer in an answer file. It is also a valid file name.
    pub id: String,
    /// The text for the student.
    pub question: String,
    /// Shown after a wrong answer.
    pub hint: Option<String>,
    /// The score of a correct answer.
    pub points: u32,
    /// The kind of answer that the student submits.
    pub kind: Kind,
    /// The teacher's scenario.
    pub scenario: Loaded,
    /// The number of seeds to grade on, which are the same for all students. `None` if each student
    /// has one individual seed.
    runs: Option<u32>,
}

/// The kind of answer that a task asks for.
pub enum Kind {
    /// A prediction: the name of the measure to predict, and the relative tolerance.
    Predict(String, f64),
    /// Faults that violate a property.
    Break {
        /// The property's name.
        property: String,
        /// The permitted fault types.
        faults: Vec<String>,
        /// The maximum number of faults.
        max_faults: usize,
    },
    /// Values for these settings that make the scenario pass.
    Tune(BTreeMap<String, Allowed>),
    /// A node program that makes the scenario pass.
    Program,
}

/// The starter program of a bundled lab, in the language with this file extension.
pub fn bundled_starter(lab: &str, extension: &str) -> Option<&'static str> {
    let name = format!("{}_starter.{extension}", lab.strip_suffix("-lab")?);
    FILES.iter().find(|(file, _)| *file == name).map(|(_, text)| *text)
}

/// Whether a measure is in nanoseconds.
pub fn is_duration(measure: &str) -> bool {
    measure.contains("_ns") && !measure.ends_with(".count")
}

impl Task {
    /// Returns the task's scenario as self-contained TOML.
    pub fn text(&self) -> String {
        crate::toml_text::document(self.scenario.whole.as_object().expect("a scenario is a table"))
    }

    /// Whether each student gets a different run, with a seed derived from the student's id.
    pub fn is_individual(&self) -> bool {
        self.runs.is_none()
    }

    /// The seeds on which an answer is graded. Unless the task [is
    /// individual](Task::is_individual), they are the same for all students, so that equal answers
    /// get equal grades.
    pub fn seeds(&self, student: &str, secret: &str) -> Range<u64> {
        let [secret, student] = if self.is_individual() { ["", student] } else { [secret, ""] };
        // Feedback shows students their seeds, so use a one-way hash that does not reveal `secret`.
        let [a, b, c, d, ..] = md5::compute(Value::from([secret, student, &self.id]).to_string()).0;
        let first = u64::from(u32::from_le_bytes([a, b, c, d]));
        first..first + u64::from(self.runs.unwrap_or(1))
    }
}
