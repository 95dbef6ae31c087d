//! Chooses the shortest model that reproduces the median latency of the traces.
//!
//! Every candidate is estimated from the spans alone. The simulation only selects among them, and
//! adjusts no value.

use rehearsal_experiments::error::Failure;
use rehearsal_scenarios::{Request, load_text};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::Latency;

use crate::distribution::quantile;
use crate::model::{self, Detail, GroupBy};
use crate::scenario::Source;
use crate::warnings::Warnings;

/// The error of the median at which the search ends.
const GOOD: f64 = 0.05;
/// The error of the median above which the user is warned.
const POOR: f64 = 0.1;
/// The factor by which p99 may differ without a warning, and the traces needed to compare it.
const POOR_TAIL: f64 = 1.5;
const TAIL_TRACES: usize = 500;

/// The protocol's limit.
const MAX_OPERATIONS: usize = 5000;

/// A larger graph is grouped by service.
const MAX_NAMED_OPERATIONS: usize = 300;

const CANDIDATES: [Detail; 10] = [
    Detail { by: GroupBy::Operation, bands: 1, keeps_rare: false },
    Detail { by: GroupBy::Path, bands: 1, keeps_rare: false },
    Detail { by: GroupBy::Path, bands: 3, keeps_rare: false },
    Detail { by: GroupBy::Operation, bands: 1, keeps_rare: true },
    Detail { by: GroupBy::Operation, bands: 3, keeps_rare: true },
    Detail { by: GroupBy::Path, bands: 9, keeps_rare: true },
    Detail { by: GroupBy::Service, bands: 1, keeps_rare: false },
    Detail { by: GroupBy::Service, bands: 3, keeps_rare: false },
    Detail { by: GroupBy::Service, bands: 1, keeps_rare: true },
    Detail { by: GroupBy::Service, bands: 9, keeps_rare: false },
];

pub(crate) struct Fit {
    pub(crate) scenario: String,
    pub(crate) simulated: Latency,
    pub(crate) warnings: Vec<String>,
    error: f64,
}

pub(crate) fn best(source: &Source<'_>, catalog: &[Entry]) -> Result<Fit, Failure> {
    let median = quantile(&source.latencies, 0.5) as f64;
    let (mut best, mut keeps_names): (Option<Fit>, bool) = (None, false);
    for detail in CANDIDATES {
        let by_service = detail.by == GroupBy::Service;
        if by_service && keeps_names && best.as_ref().is_some_and(|fit| fit.error <= POOR) {
            break;
        }
        let limit = if by_service { MAX_OPERATIONS } else { MAX_NAMED_OPERATIONS };
        let mut warnings = Warnings::default();
        let Some(model) = model::build(source.traces, detail, limit, &mut warnings) else {
            continue;
        };
        if model.iter().map(|operation| operation.variants.len()).sum::<usize>() > MAX_OPERATIONS {
            continue;
        }
        keeps_names |= !by_service;
        let scenario = source.write(&model);
        let loaded = load_text(scenario.as_bytes(), &Request::of("imported scenario"), catalog)?;
        let simulated = (loaded.entry.run)(&loaded.plan, 1, &RunOptions::QUIET).head.latency_ns;
        let error = (simulated.p50 as f64 - median).abs() / median.max(1.0);
        // A longer scenario must be clearly better.
        if best.as_ref().is_none_or(|best| error < 0.7 * best.error) {
            best = Some(Fit { scenario, simulated, warnings: warnings.lines(), error });
        }
        if error <= GOOD {
            break;
        }
    }
    let mut best = best.ok_or_else(|| {
        let what = format!("the call graph exceeds the limit of {MAX_OPERATIONS} operations");
        Failure::new(what, "export the traces of fewer entry points")
    })?;
    if best.error > POOR {
        best.warnings.push(poor_fit(&source.latencies, &best));
    }
    best.warnings.extend(poor_tail(&source.latencies, best.simulated.p99));
    Ok(best)
}

fn poor_tail(latencies: &[u64], simulated_p99: u64) -> Option<String> {
    let ratio = simulated_p99 as f64 / quantile(latencies, 0.99).max(1) as f64;
    let is_poor = latencies.len() >= TAIL_TRACES && !(1.0 / POOR_TAIL..=POOR_TAIL).contains(&ratio);
    is_poor.then(|| {
        format!("the simulated p99 is {ratio:.2} times the observed one: do not rely on the tail")
    })
}

fn poor_fit(latencies: &[u64], fit: &Fit) -> String {
    let margin = 0.02_f64.max(0.5 / latencies.len() as f64);
    let [below, above] = [0.5 - margin, 0.5 + margin].map(|rank| quantile(latencies, rank) as f64);
    let cause = if (0.95 * below..1.05 * above).contains(&(fit.simulated.p50 as f64)) {
        "it lies in a gap between fast and slow traces, so compare other percentiles"
    } else {
        "check the scenario's calls and times against a typical trace"
    };
    format!("the simulated median is {:.0} % from the observed one: {cause}", 100.0 * fit.error)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrong_tail_is_reported_if_there_are_enough_traces() {
        let latencies = Vec::from_iter(1..=1_000);
        assert_eq!(poor_tail(&latencies, 1_100), None);
        assert!(poor_tail(&latencies, 495).unwrap().contains("0.50 times"));
        assert!(poor_tail(&latencies, 2_000).is_some());
        assert_eq!(poor_tail(&latencies[..100], 2_000), None);
    }
}
