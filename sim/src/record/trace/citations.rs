//! Extra trace data for building causal chains: the events that a violation cites, and the steps
//! that changed a node's status.

use serde::{Deserialize, Serialize};

use super::Trace;
use crate::record::Violation;

/// The trace rows involved in one violation. Records of version 0.1.0 have no citations.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Citation {
    pub(crate) property: String,
    /// The id of the violation's own row.
    pub(crate) row: u64,
    /// The ids of the cited events' rows. A bounded trace may omit those rows.
    pub(crate) events: Vec<u64>,
}

/// The step that caused an entry of [`Record::standings`](crate::record::Record::standings).
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct StatusStep {
    /// The index of that status change.
    pub(crate) change: usize,
    /// The ID of the row for the step's input.
    pub(crate) row: u64,
    /// Whether the new role is that of a leader.
    pub(crate) leads: bool,
}

/// A causal chain that was computed before rows were removed from the trace.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct StoredChain {
    pub(crate) property: String,
    pub(crate) at_ns: u64,
    /// The id and the annotation of each row.
    pub(crate) steps: Vec<(u64, String)>,
}

impl Trace {
    /// Copies the data for causal chains, which a [`TraceRow`](super::TraceRow) does not hold.
    pub(crate) fn copy_citations(&mut self, original: &Trace) {
        self.citations.clone_from(&original.citations);
        self.statuses.clone_from(&original.statuses);
        self.chain.clone_from(&original.chain);
        self.narration.glossary = original.narration.glossary.clone();
    }

    pub(crate) fn citation(&self, violation: &Violation) -> Option<&Citation> {
        self.citations.iter().find(|citation| {
            citation.property == violation.property
                && self.row(citation.row).is_some_and(|row| row.at_ns == violation.at_ns)
        })
    }
}
