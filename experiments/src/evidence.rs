//! Sums over many runs how many items each check examined (its evidence), and which warnings
//! occurred.

use std::collections::BTreeMap;

use rehearsal_sim::assessment::JobStatus;
use rehearsal_sim::record::{Check, CheckStatus, RunSummary, RunVerdict, WarningKind};
use serde::{Deserialize, Serialize};

use crate::text::escape_controls;

/// A test prints at most this many warnings. Those that quote errors can all differ.
const MAX_WARNINGS: usize = 10;

/// Whether a run is inconclusive only because expectations had nothing to examine. Generated faults
/// cause that by chance, so it is enough that some run exercises each expectation. Returns `false`
/// if an expected violation is missing or a job did not complete, because every run must meet those
/// expectations.
pub fn is_unexercised(head: &RunSummary) -> bool {
    let is_empty = |index, check: &Check| {
        check.evidence.as_ref().is_some_and(|evidence| evidence.count == 0)
            && head.property_to_violate(index).is_none()
    };
    let incomplete = [JobStatus::Failed, JobStatus::Unfinished].map(JobStatus::describe);
    head.verdict == RunVerdict::Inconclusive
        && head
            .expectation_checks()
            .iter()
            .enumerate()
            .all(|(index, check)| check.status == CheckStatus::Holds || is_empty(index, check))
        && !head.expectations.iter().any(|one| incomplete.contains(&one.measured.as_str()))
}

/// Whether a run ended in a stall that its faults explain, or had operations of which none succeeded.
pub(crate) fn is_wasted(head: &RunSummary) -> bool {
    head.legally_stuck.is_some() || (head.operations.called > 0 && head.operations.ok == 0)
}

/// Whether a run did useful work: operations succeeded under its faults, and none was stalled at the
/// end.
pub(crate) fn is_useful(head: &RunSummary) -> bool {
    let is_stalled = head.stalled_since().is_some_and(|since| since.0 < head.virtual_ns);
    !(is_wasted(head) || is_stalled || head.was_idle_under_faults())
}

/// The evidence and the warnings of a set of runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Totals {
    /// The evidence for each property, by name.
    pub properties: BTreeMap<String, Total>,
    /// The evidence for each expectation, by its text in the scenario.
    pub expectations: BTreeMap<String, Total>,
    /// The number of runs with each warning.
    pub warnings: BTreeMap<String, u64>,
    /// The kind of each warning about coverage or the program.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    warning_kinds: BTreeMap<String, WarningKind>,
}

/// The amount of evidence for one property or expectation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Total {
    /// The number of runs in which the check examined at least one item.
    pub runs: u64,
    /// The total number of items examined.
    pub examined: u64,
    /// The kind of item, such as `states`.
    pub unit: String,
}

impl Totals {
    /// The totals of one run.
    pub fn of(head: &RunSummary) -> Totals {
        let totals = |checks: Vec<Check>| {
            let mut all = BTreeMap::new();
            all.extend(checks.into_iter().filter_map(|check| {
                let evidence = check.evidence?;
                let (examined, unit) = (evidence.count, evidence.unit.into_owned());
                Some((check.name, Total { runs: examined.min(1), examined, unit }))
            }));
            all
        };
        let warnings = head.warnings();
        let kinds = warnings.iter().map(|warning| (warning.text.clone(), warning.kind()));
        let kinds =
            kinds.filter(|(_, kind)| matches!(kind, WarningKind::Coverage | WarningKind::Program));
        Totals {
            warning_kinds: kinds.collect(),
            properties: totals(head.property_checks()),
            expectations: totals(head.expectation_checks()),
            warnings: warnings.into_iter().map(|warning| (warning.text, 1)).collect(),
        }
    }

    /// The totals of several runs.
    pub fn over<'a>(heads: impl IntoIterator<Item = &'a RunSummary>) -> Totals {
        let mut totals = Totals::default();
        heads.into_iter().for_each(|head| totals.add(&Totals::of(head)));
        totals
    }

    /// Adds the totals of further runs.
    pub fn add(&mut self, other: &Totals) {
        for (all, more) in [
            (&mut self.properties, &other.properties),
            (&mut self.expectations, &other.expectations),
        ] {
            for (name, more) in more {
                let total = all.entry(name.clone()).or_default();
                if total.runs == 0 {
                    total.unit.clone_from(&more.unit);
                }
                total.runs += more.runs;
                total.examined += more.examined;
            }
        }
        self.warning_kinds.extend(other.warning_kinds.clone());
        for (text, runs) in &other.warnings {
            *self.warnings.entry(text.clone()).or_default() += runs;
        }
    }

    /// Returns the first expectation that no run exercised, if there is one.
    pub fn unexercised(&self) -> Option<&str> {
        self.expectations.iter().find(|(_, total)| total.runs == 0).map(|(name, _)| name.as_str())
    }

    /// Formats each warning with its frequency. `runs` is the total number of runs.
    pub fn warning_lines(&self, runs: u64) -> impl Iterator<Item = String> {
        self.warnings.iter().map(move |(text, count)| format!("{text} (in {count} of {runs} runs)"))
    }

    /// The warnings that a test of a harness prints, each after a line break.
    ///
    /// Generated faults cause most warnings by chance. With them, a warning counts only if it is about
    /// the program, or reports a gap in coverage in more than a quarter of the runs.
    pub(crate) fn test_warnings(&self, runs: u64, is_generated: bool) -> String {
        let is_shown = |text: &str, count: u64| match self.warning_kinds.get(text) {
            Some(WarningKind::Program) => true,
            Some(WarningKind::Coverage) if count * 4 > runs => true,
            _ => !is_generated,
        };
        let all = self.warning_lines(runs).zip(&self.warnings);
        all.filter(|(_, (text, count))| is_shown(text, **count))
            .take(MAX_WARNINGS)
            .flat_map(|(line, _)| ["\n  warning: ".to_owned(), escape_controls(&line)])
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kind_of_a_warning_decides_whether_a_test_shows_it() {
        for (text, kind, count, is_shown) in [
            ("a thread was started", WarningKind::Program, 1, true),
            ("every read failed", WarningKind::Coverage, 3, true),
            ("no read succeeded", WarningKind::Coverage, 2, false),
            ("nodes were lagging", WarningKind::Outcome, 8, false),
            ("the program was slow", WarningKind::Outcome, 8, false),
        ] {
            let mut totals = Totals::default();
            totals.add(&Totals {
                warnings: [(text.to_owned(), count)].into(),
                warning_kinds: [(text.to_owned(), kind)].into(),
                ..Totals::default()
            });
            assert_eq!(totals.test_warnings(8, true).contains(text), is_shown, "{text}");
            assert!(totals.test_warnings(8, false).contains(text));
        }
    }
}
