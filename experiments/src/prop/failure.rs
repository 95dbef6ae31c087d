//! Why a property test did not pass.

use std::fmt;
use std::path::PathBuf;

use rehearsal_sim::record::RunSummary;

use crate::case::inconclusive_error;

/// The ways in which a property test can fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum FailureKind {
    /// A run violates a property. With a planted bug, that run passes without it.
    Violated,
    /// Nothing was violated, but the runs checked too little to count as a pass.
    Inconclusive,
    /// A generated scenario or a regression file does not load.
    Invalid,
}

/// The failure of a property test. `Display` and `Debug` print its full description.
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct TestFailure {
    /// The kind of failure. Most other fields are set only for a violation.
    pub kind: FailureKind,
    /// The violated property.
    pub property: Option<String>,
    /// The number of the generated scenario, from 1. `None` for a regression file.
    pub case: Option<u32>,
    /// The text of the minimized scenario file.
    pub scenario: Option<String>,
    /// The seed in that file.
    pub seed: Option<u64>,
    /// The regression file.
    pub file: Option<PathBuf>,
    /// Boxed, so that a `Result` with this error stays small.
    pub(super) details: Box<Details>,
}

#[derive(Clone, PartialEq, Eq)]
pub(super) struct Details {
    pub(super) message: String,
    others: Vec<TestFailure>,
}

impl TestFailure {
    /// The further distinct failures of a test that [keeps going](crate::authoring::Scenarios::keep_going).
    /// The description includes theirs.
    pub fn others(&self) -> &[TestFailure] {
        &self.details.others
    }

    fn new(kind: FailureKind, message: String) -> TestFailure {
        let (property, case, scenario, seed, file, others) = Default::default();
        TestFailure {
            kind,
            property,
            case,
            scenario,
            seed,
            file,
            details: Box::new(Details { message, others }),
        }
    }

    /// Combines the failures of a test that keeps going, under a summary. `None` if there are none.
    pub(super) fn combine(mut all: Vec<TestFailure>, summary: &str) -> Option<TestFailure> {
        let numbered = (1..).zip(&all).map(|(nth, one)| format!("\n\n== failure {nth}: {one}"));
        let message = format!("{}\n\n{summary}", String::from_iter(numbered).trim_start());
        let first = (!all.is_empty()).then(|| all.remove(0))?;
        Some(TestFailure { details: Box::new(Details { message, others: all }), ..first })
    }

    pub(super) fn violated(
        message: String,
        head: &RunSummary,
        scenario: String,
        file: Option<PathBuf>,
    ) -> TestFailure {
        TestFailure {
            property: head.violations.first().map(|violation| violation.property.clone()),
            scenario: Some(scenario),
            seed: Some(head.seed),
            file,
            ..TestFailure::new(FailureKind::Violated, message)
        }
    }

    /// Creates the failure for a violation that the model checker found. `message` contains the
    /// counterexample as a script.
    pub(super) fn violated_in_model(message: String, property: String) -> TestFailure {
        TestFailure { property: Some(property), ..TestFailure::new(FailureKind::Violated, message) }
    }

    pub(super) fn inconclusive(message: String) -> TestFailure {
        TestFailure::new(FailureKind::Inconclusive, message)
    }

    pub(super) fn invalid(message: String) -> TestFailure {
        TestFailure::new(FailureKind::Invalid, message)
    }

    /// Converts the failure into the error of `try_check`. With a planted bug, only a violation is
    /// returned, and any other failure panics.
    #[track_caller]
    pub(super) fn into_message(self, has_bug: bool) -> String {
        match self.kind {
            FailureKind::Violated => self.details.message,
            _ => inconclusive_error(self.details.message, has_bug),
        }
    }
}

impl fmt::Display for TestFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.details.message)
    }
}

impl fmt::Debug for TestFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.details.message)
    }
}

impl std::error::Error for TestFailure {}
