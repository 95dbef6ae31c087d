//! Runs a generated or saved scenario with its own seed.

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::{Plan, RunOptions};
use rehearsal_sim::record::{Record, RunSummary};

use crate::case::{self, CaseOutcome};
use crate::overtime::{Overtime, continue_stalled, violates_progress};
use crate::property::{self, Source};

pub(super) struct Run {
    pub(super) entry: Entry,
    pub(super) plan: Plan,
    pub(super) record: Record,
    pub(super) case: CaseOutcome,
    /// The continuation of a run that ended in a lasting stall without violating anything yet.
    pub(super) continuation: Option<Box<RunSummary>>,
}

impl Run {
    /// Loads and runs a scenario. If it is invalid, the error contains the diagnostics.
    pub(super) fn of(text: &str, catalog: &[Entry], is_traced: bool) -> Result<Run, String> {
        let (entry, mut plan, seed) = case::load_case(text, catalog)?;
        let trace_rows = if is_traced { RunOptions::TRACED.trace_rows } else { 0 };
        let mut record = (entry.run)(&plan, seed, &RunOptions { trace_rows, ..RunOptions::QUIET });
        // Tracing calls `Protocol::view`, whose panics must not change the verdict.
        if is_traced && !record.head.violations.is_empty() {
            record = (entry.run)(&plan, seed, &RunOptions::QUIET);
        }
        let mut continuation = None;
        match continue_stalled(&entry, &plan, &record.head) {
            Some(Overtime::Recovers(excused)) => {
                plan = *excused;
                record.head = (entry.run)(&plan, seed, &RunOptions::QUIET).head;
            }
            Some(Overtime::Persists(later)) if record.head.violations.is_empty() => {
                continuation = Some(later);
            }
            _ => {}
        }
        let case = CaseOutcome::of(&entry, &plan, &record.head, true);
        Ok(Run { entry, plan, record, case, continuation })
    }

    /// Like [`Run::of`], for a generated scenario. If it is too short for a verdict on a stall that
    /// turns out to last, this raises its duration in `text`.
    pub(super) fn until_decided(
        text: &mut String,
        catalog: &[Entry],
        is_traced: bool,
    ) -> Result<Run, String> {
        let run = Run::of(text, catalog, is_traced)?;
        let Some(later) = &run.continuation else { return Ok(run) };
        let [old, new] = [run.plan.duration.0, later.virtual_ns]
            .map(|nanos| format!("\nduration = \"{}ms\"\n", nanos / 1_000_000));
        let longer = text.replacen(&old, &new, 1);
        if violates_progress(later) && later.legally_stuck.is_none() {
            let decided = Run::of(&longer, catalog, false)?;
            if violates_progress(&decided.record.head) {
                *text = longer;
                return Ok(decided);
            }
        }
        Ok(run)
    }

    /// The failure message, if the run of the scenario `text` is a counterexample.
    pub(super) fn failure(&self, text: &str) -> Option<String> {
        matches!(self.case, CaseOutcome::Violated(..)).then(|| self.describe(text))
    }

    /// The run's violations, and the instructions to repeat it.
    pub(super) fn describe(&self, text: &str) -> String {
        let head = &self.record.head;
        property::failure(&self.entry, &self.plan, head) + &Source::Text(text).reproduce(head, None)
    }
}
