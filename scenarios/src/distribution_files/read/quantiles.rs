//! Builds inline distributions from samples and from points of a cumulative distribution.

use rehearsal_sim::distribution::{Distribution, Quantile};
use rehearsal_sim::random::Probability;
use rehearsal_sim::time::Span;

/// More samples than this are reduced to quantiles, which keeps derived scenarios small.
const MAX_EXACT_SAMPLES: usize = 1000;
/// Probabilities are rounded to twelve decimals.
const STEPS: f64 = 1e12;

/// Rounds nanoseconds to a duration.
#[expect(clippy::cast_possible_truncation, reason = "`as` saturates")]
pub(super) fn span(nanos: f64) -> Span {
    Span(nanos.round() as u64)
}

/// Returns the distribution of one or more samples. Every quantile is accurate to 1 %.
pub(super) fn of_samples(mut samples: Vec<u64>) -> Distribution {
    samples.sort_unstable();
    if samples.len() <= MAX_EXACT_SAMPLES {
        return Distribution::Samples(samples.into_iter().map(Span).collect());
    }
    let share = |count: usize| count as f64 / samples.len() as f64;
    let reach = |value: u64| value.saturating_add(value / 100);
    let (mut points, mut from, mut count) = (vec![(0.0, Span(samples[0]))], samples[0], 0);
    while let Some(&next) = samples.get(count) {
        // Jump over a gap. Interpolation would produce values that were never measured.
        if next > reach(from) {
            from = next;
            points.push((share(count), Span(from)));
        }
        count = samples.partition_point(|sample| *sample <= reach(from));
        from = samples[count - 1];
        points.push((share(count), Span(from)));
    }
    of_points(&points)
}

/// Interpolates between points, each a cumulative probability and a duration, in ascending order. The
/// last probability is 1, and two points with the same probability are a jump.
pub(super) fn of_points(points: &[(f64, Span)]) -> Distribution {
    let mut rows: Vec<(f64, Span)> = Vec::new();
    for &(probability, span) in points {
        let step = (probability * STEPS).round();
        if matches!(rows[..], [.., (_, a), (_, b)] if a == span && b == span) {
            rows.pop();
        }
        // The probabilities of an inline distribution must increase, so a jump takes one step.
        match rows.last() {
            Some(&(previous, same)) if step <= previous && same == span => {}
            Some(&(previous, _)) => rows.push((step.max(previous + 1.0), span)),
            None => rows.push((step, span)),
        }
    }
    let mut limit = STEPS;
    for (step, _) in rows.iter_mut().rev() {
        *step = step.min(limit);
        limit = *step - 1.0;
    }
    let quantile = |(step, span): (f64, Span)| Quantile {
        up_to: Probability::from_f64(step / STEPS).unwrap_or(Probability::NEVER),
        span,
    };
    Distribution::Empirical(rows.into_iter().map(quantile).collect())
}
