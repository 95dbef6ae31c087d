//! Lets a stalled run of a property test continue, to distinguish a slow recovery from none.
//!
//! Runs are deterministic, so a run with a longer duration continues the original one.

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::{Expect, Expectation, Plan, RunOptions};
use rehearsal_sim::record::{RunSummary, ViolationKind};
use rehearsal_sim::time::{SimTime, Span};

/// How much longer a stalled run gets in each attempt. The last outlasts a wait of one minute.
const EXTENSIONS: [Span; 2] = [Span::secs(10), Span::secs(70)];
/// A storm can make a continuation take hours. So after this many events beyond three times those of
/// its run, it ends if more than `MAX_LATE_IN_FLIGHT` messages are in flight.
const FREE_EVENTS: u64 = 500_000;
const MAX_LATE_IN_FLIGHT: u64 = 200;

/// What happens to a stall after the end of its run.
pub(crate) enum Overtime {
    /// It ends. This is the original plan, in which the stall no longer counts.
    Recovers(Box<Plan>),
    /// It persists. This is the shortest of the longer runs that violates `progress`, or else the last.
    #[cfg_attr(not(feature = "prop"), allow(dead_code, reason = "only generated tests read it"))]
    Persists(Box<RunSummary>),
}

pub(crate) fn violates_progress(head: &RunSummary) -> bool {
    head.violations.iter().any(|violation| violation.property == "progress")
}

fn is_stalled_at(end: SimTime, head: &RunSummary) -> bool {
    head.stalled_since().is_some_and(|since| since < end)
}

/// Whether a run reached its end in an unexplained stall, on which its verdict depends.
pub(crate) fn may_recover(plan: &Plan, head: &RunSummary) -> bool {
    is_stalled_at(SimTime(plan.duration.0), head)
        && head.virtual_ns >= plan.duration.0
        && head.legally_stuck.is_none()
        && head.violations.iter().all(|violation| violation.kind == ViolationKind::Liveness)
        && !plan.expectations.iter().any(|one| matches!(one.expect, Expect::Violates(_)))
}

/// Continues a run that [may recover](may_recover).
pub(crate) fn continue_stalled(entry: &Entry, plan: &Plan, head: &RunSummary) -> Option<Overtime> {
    if !may_recover(plan, head) {
        return None;
    }
    let end = SimTime(plan.duration.0);
    let mut longer = plan.clone();
    // A further fault, such as a restart, could end the stall.
    longer.heal = Some(plan.heal.map_or(end, |heal| heal.min(end)));
    let text = "progress = true".to_owned();
    longer.expectations = vec![Expectation { text, expect: Expect::Progress, during: None }];
    // Without a pending operation, only new ones can show a recovery.
    if let (Some(workload), None) = (&mut longer.workload, head.longest_pending()) {
        workload.stop = None;
    }
    longer.settings_mut().later_in_flight_limit =
        Some((3 * head.events + FREE_EVENTS, MAX_LATE_IN_FLIGHT));
    let run = |plan: &Plan| (entry.run)(plan, head.seed, &RunOptions::QUIET).head;
    let mut kept: Option<RunSummary> = None;
    for extension in EXTENSIONS {
        longer.duration = Span(end.after(extension).0);
        // Retries of ever more operations cost quadratic time. A stall that outlasts the retries
        // of the first ones alone needs no further load.
        if kept.as_ref().is_some_and(|later| is_retry_storm(head, later)) {
            let mut unloaded = longer.clone();
            if let Some(workload) = unloaded.workload.as_mut() {
                workload.stop = Some(workload.stop.map_or(end, |stop| stop.min(end)));
            }
            let later = run(&unloaded);
            if later.operations.ok == head.operations.ok
                && later.longest_pending() > Some(extension)
            {
                break;
            }
        }
        let later = run(&longer);
        if later.virtual_ns < longer.duration.0 && !later.violations.is_empty() {
            break;
        }
        if !is_stalled_at(end, &later) {
            let mut plan = plan.clone();
            plan.settings_mut().recovers_later = true;
            return Some(Overtime::Recovers(plan.into()));
        }
        kept = kept.filter(violates_progress).or(Some(later));
    }
    kept.map(|later| Overtime::Persists(later.into()))
}

/// Whether clients never give up in the continuation `later`, and double the rate of events.
fn is_retry_storm(head: &RunSummary, later: &RunSummary) -> bool {
    let extension = later.virtual_ns - head.virtual_ns;
    let added = u128::from(later.events.saturating_sub(head.events));
    violates_progress(later)
        && later.longest_pending() > Some(Span(extension))
        && added * u128::from(head.virtual_ns) > 2 * u128::from(head.events) * u128::from(extension)
}
