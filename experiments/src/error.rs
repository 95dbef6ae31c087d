//! The error type of experiments.

use rehearsal_scenarios::Report;

/// Why an experiment could not be completed. A violated property is a result, not a `Failure`.
#[derive(Debug, PartialEq, Eq)]
pub enum Failure {
    /// Rendered diagnostics of an invalid scenario.
    Diagnosed(String),
    /// An error message and a hint for the user.
    Message { what: String, help: String },
    /// A bug in rehearsal itself.
    OwnPanic(String),
}

impl Failure {
    /// An error message and a hint for the user.
    pub fn new(what: impl Into<String>, help: impl Into<String>) -> Failure {
        Failure::Message { what: what.into(), help: help.into() }
    }
}

impl From<Report> for Failure {
    fn from(report: Report) -> Failure {
        Failure::Diagnosed(report.render(true))
    }
}
