//! Property tests that compare random, valid distributions with the reference implementation.

use proptest::prelude::*;

use super::oracle::{cdf, moment, quantile_above, quantile_below};
use super::*;

/// Generates a duration from a microsecond to a second, in nanoseconds.
fn span() -> impl Strategy<Value = u64> {
    (1_000..1_000_000_000_u64, 0..20_u32).prop_map(|(span, halved)| (span >> halved).max(1_000))
}

/// Generates a continuous distribution.
fn continuous() -> impl Strategy<Value = Distribution> {
    prop_oneof![
        (span(), span()).prop_map(|(from, more)| Distribution::Uniform {
            from: Span(from),
            to: Span(from + more)
        }),
        span().prop_map(exponential),
        (span(), 1.01..1000.0).prop_map(|(median, ratio)| {
            #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
            lognormal(median, (median as f64 * ratio) as u64)
        }),
        (span(), 1..=1000_u64).prop_map(|(mean, sd)| normal(mean, mean * sd / 1000)),
        (span(), 0.5..100.0).prop_map(|(shortest, exponent)| pareto(shortest, exponent)),
        (span(), 0.2..100.0).prop_map(|(scale, shape)| weibull(scale, shape)),
    ]
}

fn rows() -> impl Strategy<Value = Distribution> {
    prop::collection::vec((1..1_000_000_u64, span()), 1..20).prop_map(|steps| {
        let total: u64 = steps.iter().map(|(step, _)| step).sum();
        let mut row = (0, 0);
        let rows = steps.iter().map(|(step, more)| {
            row = (row.0 + step, row.1 + more);
            (row.0 as f64 / total as f64, row.1)
        });
        empirical(&rows.collect::<Vec<_>>())
    })
}

fn non_mixture() -> impl Strategy<Value = Distribution> {
    prop_oneof![
        6 => continuous(),
        1 => span().prop_map(|span| Distribution::Constant(Span(span))),
        1 => rows(),
        1 => prop::collection::vec(span(), 1..20).prop_map(|spans| samples(&spans)),
    ]
}

fn any_mixture() -> impl Strategy<Value = Distribution> {
    prop::collection::vec((1..100_u32, non_mixture()), 2..=8).prop_map(|parts| {
        let total: u32 = parts.iter().map(|(weight, _)| weight).sum();
        mixture(
            parts.into_iter().map(|(weight, dist)| (f64::from(weight) / f64::from(total), dist)),
        )
    })
}

fn any_distribution() -> impl Strategy<Value = Distribution> {
    prop_oneof![3 => non_mixture(), 1 => any_mixture()]
}

/// Returns the permitted absolute error of a quantile.
fn tolerance(dist: &Distribution, expected: f64) -> f64 {
    let cut = match dist {
        Distribution::Normal { sd, .. } if expected < 0.01 * sd.0 as f64 => 0.0015 * sd.0 as f64,
        _ => 0.0,
    };
    0.001 * expected + 0.5 + cut
}

fn has_exact_mean(dist: &Distribution) -> bool {
    match dist {
        Distribution::Pareto { exponent, .. } => *exponent >= 1.5,
        Distribution::Mixture(parts) => parts.iter().all(|part| has_exact_mean(&part.law)),
        _ => true,
    }
}

proptest! {
    #[test]
    fn quantiles_match_the_reference(dist in continuous(), depth in 1.0..20.0_f64) {
        prop_assert_eq!(dist.check(), Ok(()));
        let sampler = dist.compile();
        let tail = libm::exp2(-depth);
        let near_the_cap = 0.97 * MAX_SAMPLE.0 as f64;
        let above = quantile_above(&dist, tail);
        if above < near_the_cap {
            let drawn = sampler.draw(!bits(tail));
            let error = (drawn as f64 - above).abs();
            prop_assert!(error <= tolerance(&dist, above) + 0.5, "{dist} at 1-{tail}: {drawn} {above}");
        }
        let below = quantile_below(&dist, tail);
        let drawn = sampler.draw(bits(tail));
        let error = (drawn as f64 - below).abs();
        prop_assert!(error <= tolerance(&dist, below) + 0.5, "{dist} at {tail}: {drawn} {below}");
    }

    /// Compares the empirical distribution of 4096 evenly spaced samples with the reference at a
    /// random point. Unlike the quantile test, this also covers mixtures.
    #[test]
    #[ignore = "full tier"]
    fn empirical_cdf_matches_the_reference(dist in any_distribution(), at in 0..4096_usize) {
        prop_assert_eq!(dist.check(), Ok(()));
        let sampler = dist.compile();
        let mut draws: Vec<u64> = (0..1 << 12).map(|i| sampler.draw(i << 52 | 1 << 51)).collect();
        draws.sort();
        let x = draws[at];
        let count = |up_to: u64| draws.partition_point(|draw| *draw <= up_to) as f64 / 4096.0;
        // Each of up to eight components can miscount by one sample. Values may also be off by 0.1%
        // plus one nanosecond.
        let off = 9.0 / 4096.0;
        let (near, far) = (x as f64 * 0.999 - 1.0, x as f64 * 1.001 + 1.0);
        prop_assert!(count(x) <= cdf(&dist, far) + off, "{dist}: {x} {} {}", count(x), cdf(&dist, far));
        prop_assert!(count(x) >= cdf(&dist, near) - off, "{dist}: {x} {}", count(x));
    }

    #[test]
    #[ignore = "full tier"]
    fn means_match_the_reference(dist in any_distribution().prop_filter("a mean", has_exact_mean)) {
        let drawn = dist.compile().mean_units().unwrap() as f64 / 65_536.0;
        let mean = moment(&dist, 1);
        prop_assert!((drawn / mean - 1.0).abs() < 1e-4 + 1.0 / mean, "{dist}: {drawn}, not {mean}");
    }

    #[test]
    fn sampling_is_monotonic_except_in_mixtures(dist in any_distribution(), a: u64, step: u64, shift in 0..64_u32) {
        let sampler = dist.compile();
        let (a, b) = (a, a.saturating_add(step >> shift));
        let is_rising = sampler.draw(a) <= sampler.draw(b);
        prop_assert!(is_rising || matches!(dist, Distribution::Mixture(_)), "{dist}: {a} {b}");
    }

    #[test]
    #[ignore = "full tier"]
    fn no_sample_exceeds_the_maximum(dist in any_distribution(), bits: u64) {
        let max_sample = dist.max_sample() * 1.000_001 + 1.0;
        let sampler = dist.compile();
        for bits in [bits, 0, u64::MAX] {
            prop_assert!(sampler.draw(bits) as f64 <= max_sample, "{dist}");
        }
    }

    #[test]
    fn serialization_round_trips(dist in any_distribution()) {
        let text = serde_json::to_string(&dist).unwrap();
        prop_assert_eq!(serde_json::from_str::<Distribution>(&text).unwrap(), dist, "{}", text);
    }
}

proptest! {
    #[test]
    fn exponential_samples_do_not_depend_on_the_table(mean in 1..1_u64 << 48, scale in 0..48_u32, bits: u64) {
        let dist = Distribution::Exponential { mean: Span((mean >> scale).max(1)) };
        let (table, direct) = (dist.compile(), dist.compile_for_few_draws());
        let tails = (0..64).flat_map(|shift| [bits >> shift, !(bits >> shift)]);
        for bits in tails.chain([1 << 63, (1 << 63) - 1]) {
            prop_assert_eq!(direct.draw(bits), table.draw(bits));
        }
    }
}
