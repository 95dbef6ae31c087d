//! The links from violations to the events that their invariants cited.

use serde::{Deserialize, Serialize};

use super::Trace;
use crate::record::Violation;

/// The rows behind one violation. Records of version 0.1.0 have no citations.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Citation {
    pub(crate) property: String,
    /// The id of the violation's own row.
    pub(crate) row: u64,
    /// The ids of the cited events' rows. A bounded trace may omit those rows.
    pub(crate) events: Vec<u64>,
}

impl Trace {
    /// Copies the events that invariants cited, which a [`TraceRow`](super::TraceRow) does not hold.
    /// A trace that was collected from the rows of `original` needs them to give the same
    /// [causal chains](crate::record::Record::causal_chain).
    pub(crate) fn copy_citations(&mut self, original: &Trace) {
        self.citations.clone_from(&original.citations);
    }

    pub(crate) fn citation(&self, violation: &Violation) -> Option<&Citation> {
        self.citations.iter().find(|citation| {
            citation.property == violation.property
                && self.row(citation.row).is_some_and(|row| row.at_ns == violation.at_ns)
        })
    }
}
