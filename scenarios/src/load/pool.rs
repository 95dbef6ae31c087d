//! Merges the diagnostics of the points of a matrix.

use std::collections::BTreeMap;

use crate::matrix::{self, Matrix};
use crate::report::{Finding, Severity};

/// Collects and deduplicates the diagnostics of all matrix points.
#[derive(Default)]
pub(super) struct FindingPool {
    /// The numbers of the points resolved so far. Empty without a matrix.
    pub(super) points: Vec<u32>,
    /// The number of distinct errors.
    pub(super) errors: usize,
    found: Vec<Finding>,
    /// For each diagnostic, how often it occurred and the length of `points` when it first did.
    known: BTreeMap<Finding, (usize, usize)>,
}

impl FindingPool {
    pub(super) fn add(&mut self, findings: Vec<Finding>) {
        for finding in findings {
            if let Some((points, _)) = self.known.get_mut(&finding) {
                *points += 1;
                continue;
            }
            self.errors += usize::from(finding.severity() == Severity::Error);
            self.known.insert(finding.clone(), (1, self.points.len()));
            self.found.push(finding);
        }
    }

    /// Returns the diagnostics to show, in order of discovery. If there are errors, only they are
    /// shown.
    ///
    /// A note must apply to every point, because a table that one point does not use may be used by
    /// another. A diagnostic that applies to only some points names the first of them, unless it
    /// already underlines an axis.
    pub(super) fn into_findings(
        self,
        matrix: Option<&Matrix>,
        conditional: &[String],
    ) -> Vec<Finding> {
        let (errors, all) = (self.errors, self.points.len());
        let mut kept = Vec::new();
        for finding in self.found {
            let (points, first_seen) = self.known[&finding];
            let elsewhere = |matrix: &&Matrix| {
                points < all && !finding.site().is_some_and(|site| matrix.covers(site))
            };
            let is_contradicted = matrix.filter(elsewhere).is_some()
                && conditional.iter().any(|message| message == finding.message());
            let is_shown = match finding.severity() {
                Severity::Error => true,
                Severity::Warning => errors == 0 && !is_contradicted,
                Severity::Note => errors == 0 && (first_seen == 0 || points >= all),
            };
            if !is_shown {
                continue;
            }
            let first =
                first_seen.checked_sub(1).and_then(|first_seen| self.points.get(first_seen));
            kept.push(match matrix.filter(elsewhere).zip(first) {
                Some((matrix, first)) => matrix::at_point(finding, &matrix.point(*first), points),
                None => finding,
            });
        }
        if let Some(matrix) = matrix {
            matrix.explain_ranges(&mut kept);
        }
        kept
    }
}
