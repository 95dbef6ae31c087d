//! Checks that the traces of the bundled protocols show no Rust `Debug` notation to users.

use std::collections::BTreeSet;

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::library;
use rehearsal::sim::plan::RunOptions;
use rehearsal::sim::record::{Detail, Record, RowKind, Trace};
use rehearsal::sim::time::Span;
use rehearsal_reports::trace::sentence;
use rehearsal_test_support::debug_notation;

use crate::suite::support::{bundled, plan_of};

/// A short traced run of each protocol's swarm, or else of its first scenario.
fn runs() -> Vec<Record> {
    let mut names: Vec<&str> = library::ALL.iter().map(|scenario| scenario.name).collect();
    names.sort_by_key(|name| !name.ends_with("/swarm"));
    let (mut seen, mut records) = (BTreeSet::new(), Vec::new());
    for loaded in names.into_iter().map(|name| bundled(name, &[]).swap_remove(0)) {
        if seen.insert(loaded.entry.name) {
            let mut plan = plan_of(&loaded, 1).into_owned();
            plan.duration = plan.duration.min(Span::secs(5));
            let watch = RunOptions { trace_rows: 20_000, ..RunOptions::QUIET };
            records.push((loaded.entry.run)(&plan, 1, &watch));
        }
    }
    // The nodes of `maelstrom` are programs, so `tests/cli/nodes.rs` checks it.
    let missing = CATALOG.iter().filter(|entry| !seen.contains(entry.name));
    assert!(
        missing.clone().all(|entry| entry.name == "maelstrom"),
        "{:?}",
        missing.map(|entry| entry.name).collect::<Vec<_>>()
    );
    records
}

#[test]
#[ignore = "full tier"]
fn rows_are_typed_and_shown_without_debug_notation() {
    use RowKind::{Deliver, Note, SelfMessage, Send, View};
    let mut rewritten = 0;
    for record in runs() {
        for row in record.trace.rows() {
            let is_from_protocol = [Send, Deliver, SelfMessage, Note, View].contains(&row.kind);
            assert!(is_from_protocol || *row.detail() != Detail::Plain, "{row:?}");
            for shown in [sentence(&record, &row), record.describe(&row).1] {
                assert_eq!(debug_notation(&shown), None, "{}: {shown}", record.head.scenario);
            }
            rewritten += usize::from(debug_notation(&row.text()).is_some());
        }
        // Rebuilding a trace from its text rows restores their typed details.
        let copy: Trace = record.trace.to_rows().into_iter().collect();
        for (row, copy) in record.trace.rows().zip(copy.rows()) {
            assert_eq!(
                std::mem::discriminant(row.detail()),
                std::mem::discriminant(copy.detail()),
                "{row:?}"
            );
            assert_eq!(row, copy);
        }
    }
    assert!(rewritten > 1_000, "only {rewritten} rows had debug notation to begin with");
}
