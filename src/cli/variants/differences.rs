//! Converts paired statistics into the rows of a comparison report.

use std::collections::BTreeMap;

use rehearsal_experiments::compare;
use rehearsal_experiments::statistics::{Direction, Paired};
use rehearsal_reports::comparison::{
    Comparison, Difference, Interval, MEASURES, Unit, Variant, Verdict,
};
use rehearsal_sim::metrics::{MetricDefinitions, is_span};
use rehearsal_sim::record::RunSummary;

/// The `differences` of the JSON output: the measures of operations, then the metrics as stored.
pub(crate) fn differences(a: &Variant, b: &Variant) -> Vec<Difference> {
    let measures = MEASURES.iter().filter_map(|measure| {
        Some(row(measure.name, measure.unit, &compare::difference(&a.heads, &b.heads, measure.of)?))
    });
    let metrics =
        compare::metric_differences(&a.heads, &b.heads).into_iter().map(|(name, paired)| {
            row(name, if is_span(name) { Unit::Span } else { Unit::Count }, &paired)
        });
    measures.chain(metrics).collect()
}

/// The differences to show, over the seeds in which both candidates have data: the measures of the
/// work and the key figures first, then the rest. Metrics that are always zero are omitted.
pub(crate) fn measured(comparison: &Comparison) -> Vec<Difference> {
    let (a, b) = (&comparison.variants[0].heads, &comparison.variants[1].heads);
    let mut pairs: BTreeMap<&str, Vec<(f64, f64)>> = BTreeMap::new();
    for (a, b) in a.iter().map(RunSummary::values).zip(b.iter().map(RunSummary::values)) {
        for (name, a) in a {
            pairs.entry(name).or_default().extend(b.get(name).map(|b| (a, *b)));
        }
    }
    let (definitions, mut keys) = (comparison.definitions(), comparison.leading());
    keys.extend(MetricDefinitions::measures().map(str::to_owned));
    keys.extend(pairs.keys().map(|key| (*key).to_owned()));
    let difference = |key: &String| {
        let is_standard = MetricDefinitions::measures().any(|measure| measure == key);
        let all = pairs.remove(key.as_str());
        let all = all.filter(|all| is_standard || all.iter().any(|pair| *pair != (0.0, 0.0)))?;
        let metric = definitions.get(key);
        let all: Vec<_> = all.iter().map(|(a, b)| (metric.scaled(*a), metric.scaled(*b))).collect();
        let name = MEASURES.iter().find(|one| one.key == key).map_or(key.as_str(), |one| one.name);
        Some(row(name, Unit::of(&metric), &Paired::of(&all)?))
    };
    keys.iter().filter_map(difference).collect()
}

fn row(name: &str, unit: Unit, paired: &Paired) -> Difference {
    let Paired { pairs, mean_a, mean_b, mean, interval, direction } = *paired;
    let interval = interval.map(|[low, high]| Interval { low, high });
    let verdict = match direction {
        Direction::Same => Verdict::Same,
        Direction::Higher => Verdict::Higher,
        Direction::Lower => Verdict::Lower,
        Direction::NotDistinguishable => Verdict::NotDistinguishable,
        Direction::TooFew => Verdict::TooFew,
    };
    Difference { name: name.to_owned(), unit, pairs, mean_a, mean_b, mean, interval, verdict }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_change_is_relative_to_the_mean_of_a() {
        for (mean_a, change) in [(0.75, Some(1.58 / 0.75)), (0.0, None)] {
            let (mean, direction) = (1.58, Direction::TooFew);
            let paired =
                Paired { pairs: 1, mean_a, mean_b: mean_a + mean, mean, interval: None, direction };
            assert_eq!(row("a test", Unit::Count, &paired).relative(mean), change);
        }
    }
}
