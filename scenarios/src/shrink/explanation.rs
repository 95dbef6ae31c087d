//! Explains a minimized run in sentences.

use std::collections::BTreeMap;

use rehearsal_sim::record::{Record, Row, RowKind, Violation};
use rehearsal_sim::time::Span;

use crate::control::Control;

/// A run with more fault rows than this is far from minimal, so only those on the chain are listed.
const MAX_FAULTS: usize = 40;

/// One sentence for each instant of the causal chain, then the violation. Faults outside the chain are
/// included, because the shrinker could not remove them.
pub(super) fn sentences(record: &Record, violation: &Violation) -> Vec<String> {
    let past = record.trace.rows().take_while(|row| row.at_ns <= violation.at_ns);
    let mut faults: Vec<_> = past.filter(Row::is_fault).collect();
    if faults.len() > MAX_FAULTS {
        faults.clear();
    }
    let mut rows = BTreeMap::new();
    rows.extend(record.causal_chain(violation).into_iter().chain(faults).map(|row| (row.id, row)));
    let rows: Vec<_> = rows.into_values().filter(|row| row.kind != RowKind::Violation).collect();
    let sentence = |step: &[Row<'_>]| {
        let actions: Vec<_> = step.iter().map(|row| record.describe(row).1).collect();
        let text = format!("{} {}", record.describe(&step[0]).0, actions.join("; "));
        format!("At {} {}.", Span(step[0].at_ns), text.trim_start())
    };
    let steps = rows.chunk_by(|one, next| (one.at_ns, one.node) == (next.at_ns, next.node));
    let message = violation.message.trim_end_matches('.');
    let last =
        format!("At {} {} is violated: {message}.", Span(violation.at_ns), violation.property);
    steps.map(sentence).chain([last]).collect()
}

/// A sentence for a failure that is no evidence of the planted bug.
pub(super) fn control(control: Control) -> Option<&'static str> {
    match control {
        Control::FailsAlike => Some("The same violation occurs without the planted bug."),
        Control::FailsDifferently | Control::MissesExpectation => {
            Some("Without the planted bug, this scenario fails in another way.")
        }
        Control::Passes | Control::Inconclusive => None,
    }
}
