//! Detects idle experiments, in which no run had client operations or messages. Their verdict is
//! inconclusive.

use rehearsal_experiments::sweep::Summary;
use rehearsal_scenarios::Loaded;
use rehearsal_sim::plan::Expect;
use rehearsal_sim::record::{RunSummary, RunVerdict};

/// Why an idle experiment is inconclusive.
pub(super) const REASON: &str = "nothing was measured: no run called an operation or exchanged a message; \
                                 add a workload or increase the duration";

/// Whether a run was idle. Local events, such as timers, count as activity only if the scenario has
/// expectations.
pub(super) fn run(head: &RunSummary, has_expectations: bool) -> bool {
    let has_traffic = head.operations.called > 0 || head.messages.sent > 0;
    head.events == 0 || !(has_traffic || has_expectations)
}

/// Whether all runs of a sweep were [idle](run).
pub(super) fn sweep(summary: &Summary, has_expectations: bool) -> bool {
    let any = |name| summary.facts.measures.iter().any(|band| band.name == name && band.most > 0);
    !any("events") || !(any("operations_called") || any("messages_sent") || has_expectations)
}

/// Suggests a workload if a run without one had nothing to examine.
pub(super) fn suggest_workload(loaded: &Loaded, head: &RunSummary) {
    let Loaded { plan, entry, .. } = loaded;
    if plan.workload.is_some()
        || head.work().is_some_and(|work| work.completed > 0)
        || head.operations.called > 0
        || entry.operations.is_empty()
    {
        return;
    }
    let mut checks = plan.expectations.iter().zip(head.expectation_checks());
    let lacks_operations = checks.any(|(expectation, check)| {
        let needs_none = matches!(
            expectation.expect,
            Expect::Holds(_)
                | Expect::Violates(_)
                | Expect::Metric { .. }
                | Expect::LeadersAtMost(_)
        );
        !needs_none && check.evidence.is_some_and(|evidence| evidence.count == 0)
    });
    if head.verdict != RunVerdict::Fail && (lacks_operations || head.events == 0) {
        super::console::warn("no operation was called: add `[workload]` with `rate = \"50/s\"`");
    }
}
