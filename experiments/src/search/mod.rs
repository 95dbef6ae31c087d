//! Varies one setting to find where a criterion starts or stops holding.
//!
//! Every value runs with the same seeds. The criterion holds at a value if the confidence interval of
//! the proportion of satisfying runs lies above one half, and fails if it lies below.

mod bisect;
mod criterion;
mod values;

use std::collections::BTreeMap;
use std::ops::Range;

use rehearsal_scenarios::{Loaded, Request, load};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::record::{RunSummary, Violation, ViolationKind};
use rehearsal_sim::sort::CompactSort;
use rehearsal_sim::time::Span;
use serde::Serialize;

use crate::compare;
use crate::error::Failure;
use crate::runner::Options;
use crate::statistics::{Z_95, wilson};

pub use bisect::{Answer, Boundary};
pub use criterion::{Criterion, criterion};
pub use values::{Vary, vary};

/// The results of all seeds at one value of the setting.
#[derive(Clone, Debug, Serialize)]
pub struct Evaluation {
    pub value: String,
    /// The number of runs in which the criterion held. `failed` counts the others, including
    /// inconclusive runs.
    pub held: u64,
    pub failed: u64,
    /// The lower end of the 95 % confidence interval for the proportion of runs in which the
    /// criterion holds.
    pub low: f64,
    pub high: f64,
    /// Whether the criterion holds at this value; `None` if the interval contains one half.
    pub holds: Option<bool>,
    /// The median of the measured values.
    pub measured: String,
    #[serde(skip)]
    pub answer: Answer,
}

/// The result of a search. Values are identified by their index in [`Vary::values`].
pub struct Outcome {
    pub found: Boundary,
    pub evaluations: BTreeMap<usize, Evaluation>,
    /// For each value, the first run that violated a property other than the criterion.
    pub violating_runs: Vec<(usize, RunSummary)>,
}

/// A scenario, the setting to vary and the criterion to meet.
pub struct Search<'a> {
    pub catalog: &'a [Entry],
    pub request: Request<'a>,
    pub vary: &'a Vary,
    pub until: &'a Criterion,
}

impl Search<'_> {
    /// The overrides that select a value and replace the expectations with the criterion.
    pub fn overrides(&self, index: usize) -> Vec<String> {
        let value = format!("{}={}", self.vary.key, self.vary.values[index]);
        [self.request.set, &[value, self.until.set.clone()]].concat()
    }

    /// Loads the scenario at one value.
    pub fn load(&self, index: usize) -> Result<Loaded, Failure> {
        Ok(load(&Request { set: &self.overrides(index), ..self.request }, self.catalog)?)
    }

    pub fn run(&self, seeds: &Range<u64>, options: Options) -> Result<Outcome, Failure> {
        let (mut evaluations, mut violating_runs) = (BTreeMap::new(), Vec::new());
        let is_unrelated = |head: &RunSummary, found: &Violation| {
            found.kind != ViolationKind::Expectation
                && !self.until.text.starts_with(&found.property)
                && !self.until.text.starts_with(head.label(&found.property))
        };
        let found = bisect::find::<Failure>(self.vary.values.len(), |indices| {
            let loaded = indices.iter().map(|index| self.load(*index));
            let loaded = loaded.collect::<Result<Vec<_>, _>>()?;
            let runs =
                compare::run(&Vec::from_iter(&loaded), seeds, options, |record| record.head)?;
            for (&index, heads) in indices.iter().zip(runs) {
                evaluations.insert(index, self.evaluate(index, &heads));
                let first = heads
                    .into_iter()
                    .find(|head| head.violations.iter().any(|found| is_unrelated(head, found)));
                violating_runs.extend(first.map(|head| (index, head)));
            }
            Ok(indices.iter().map(|index| evaluations[index].answer).collect())
        })?;
        Ok(Outcome { found, evaluations, violating_runs })
    }

    fn evaluate(&self, index: usize, heads: &[RunSummary]) -> Evaluation {
        let is_negated = self.until.is_negated;
        // The first expectation that does not hold determines the result. Those after the criterion
        // limit the error rate.
        let decides = |head: &RunSummary| {
            let mut all = head.expectations.iter();
            let missed = all.position(|one| one.holds != Some(true)).unwrap_or(0);
            head.expectations.get(missed).map(|one| match missed {
                0 => (one.holds == Some(!is_negated), one.measured.clone()),
                _ => (false, format!("too many errors: {}", one.measured)),
            })
        };
        let expected: Vec<(bool, String)> = heads.iter().filter_map(decides).collect();
        let held = expected.iter().filter(|(holds, _)| *holds).count() as u64;
        let runs = heads.len() as u64;
        let (low, high) = wilson(held, runs, Z_95);
        let answer = match (low > 0.5, high < 0.5) {
            (true, _) => Answer::Holds,
            (_, true) => Answer::Fails,
            _ => Answer::Unclear,
        };
        let mut measured: Vec<&str> =
            expected.iter().map(|(_, measured)| measured.as_str()).collect();
        // Non-numeric results, such as "no operation succeeded", sort last.
        measured.compact_sort_by(|a, b| number(a).total_cmp(&number(b)));
        Evaluation {
            value: self.vary.values[index].clone(),
            held,
            failed: runs - held,
            low,
            high,
            holds: (answer != Answer::Unclear).then_some(answer == Answer::Holds),
            measured: measured.get(measured.len() / 2).copied().unwrap_or("-").to_owned(),
            answer,
        }
    }
}

/// Parses a measurement for sorting; infinite if it is not a number.
fn number(measured: &str) -> f64 {
    #[expect(clippy::cast_precision_loss, reason = "only the order matters")]
    let span = Span::parse(measured).map(|span| span.0 as f64);
    let word = measured.split([' ', '/']).next().unwrap_or_default();
    span.ok().or_else(|| word.parse().ok()).unwrap_or(f64::INFINITY)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn measurements_sort_numerically() {
        let order = ["999us", "1ms", "2.5s", "no operation succeeded"];
        assert!(order.is_sorted_by_key(|text| number(text)));
        assert!(number("42.5/s") < number("100/s") && number("17") > number("3"));
    }
}
