//! Tests the accuracy of quantiles and means, and that sampling is monotonic.

use proptest::prelude::*;

use super::oracle::{moment, quantile_above, quantile_below};
use super::*;

/// The distributions under test: typical ones, very short ones, and the widest allowed.
fn distributions() -> Vec<Distribution> {
    let mut distributions: Vec<Distribution> = [100, 5_000_000, 1 << 56].map(exponential).into();
    distributions.extend([
        lognormal(1_000_000, 8_000_000),
        lognormal(200, 900),
        lognormal(50_000, 50_000),
        lognormal(50_000, 51_000),
        lognormal(100_000, 100_000_000),
        lognormal(400_000_000, 400_000_000_000),
        normal(5_000_000, 1_000_000),
        normal(1 << 61, 1 << 58),
        normal(1_000, 1_000),
        normal(50_000, 0),
        weibull(5_000_000, 0.7),
        weibull(5_000_000, 0.2),
        weibull(800, 3.6),
        weibull(5_000_000, 100.0),
        pareto(1_000_000, 1.5),
        pareto(1_000_000, 0.5),
        pareto(300, 2.5),
        pareto(5_000_000, 100.0),
    ]);
    distributions
}

#[track_caller]
fn assert_close(dist: &Distribution, what: &str, drawn: u64, expected: f64) {
    let error = (drawn as f64 - expected).abs();
    let cut = match dist {
        // The normal distribution is less accurate near zero, where it is clamped.
        Distribution::Normal { sd, .. } if expected < 0.01 * sd.0 as f64 => 0.0015 * sd.0 as f64,
        _ => 0.0,
    };
    assert!(error <= 0.001 * expected + 0.5 + cut, "{dist} at {what}: {drawn}, not {expected}");
}

#[test]
#[ignore = "full tier"]
fn quantiles_are_within_a_thousandth() {
    for dist in distributions() {
        if [lognormal(50_000, 50_000), normal(50_000, 0)].contains(&dist) {
            continue; // constant, so tested separately
        }
        let sampler = dist.compile();
        let mut tail = 0.5;
        while tail > 0.9e-6 {
            let above = sampler.draw(!bits(tail));
            assert_close(&dist, &format!("1 - {tail}"), above, quantile_above(&dist, tail));
            let below = sampler.draw(bits(tail));
            assert_close(&dist, &format!("{tail}"), below, quantile_below(&dist, tail));
            tail *= 0.97;
        }
    }
}

#[test]
fn parameter_quantiles_are_exact() {
    let sampler = lognormal(1_000_000, 8_000_000).compile();
    assert_eq!(sampler.draw(1 << 63), 1_000_000);
    assert_eq!(sampler.draw((1 << 63) - 1), 1_000_000);
    assert!(sampler.draw(bits(0.99)).abs_diff(8_000_000) < 800);
    for flat in [lognormal(50_000, 50_000), normal(50_000, 0)] {
        let flat = flat.compile();
        assert!([0, 1, 1 << 40, 1 << 63, u64::MAX].iter().all(|bits| flat.draw(*bits) == 50_000));
    }
    assert_eq!(normal(5_000_000, 1_000_000).compile().draw(1 << 63), 5_000_000);
    assert_eq!(normal(1_000, 1_000).compile().draw(bits(0.15)), 0, "clamped to zero");
    assert_eq!(pareto(1_000_000, 0.5).compile().draw(1 << 63), 4_000_000);
    assert_eq!(pareto(1_000_000, 1.5).compile().draw(0), 1_000_000);
    assert_eq!(weibull(3_000_000, 1.0).compile().draw(1 << 63), 2_079_442, "3 ms times ln 2");
    let scale = weibull(3_000_000, 0.7).compile().draw(bits(1.0 - libm::exp(-1.0)));
    assert!(scale.abs_diff(3_000_000) < 300, "{scale}");
    let uniform = Distribution::Uniform { from: Span(10), to: Span(20) }.compile();
    assert_eq!([0, bits(0.55), u64::MAX].map(|bits| uniform.draw(bits)), [10, 15, 19]);
    assert_eq!(Distribution::Constant(Span(7)).compile().draw(u64::MAX), 7);
}

#[test]
fn means_are_within_a_hundredth_of_a_percent() {
    let mut distributions = distributions();
    distributions.push(Distribution::Constant(Span(3)));
    distributions.push(Distribution::Uniform { from: Span(1_000), to: Span(9_001) });
    distributions.retain(|dist| ![pareto(1_000_000, 0.5), normal(50_000, 0)].contains(dist));
    distributions.extend([
        empirical(&[(0.5, 1_000), (0.99, 8_000), (1.0, 40_000)]),
        empirical(&[(0.0, 0), (0.5, 1_000), (1.0, 40_000)]),
        empirical(&[(1.0, 7)]),
        samples(&[5, 9, 1_000, 4]),
        mixture([(0.9, exponential(1_000)), (0.1, pareto(40_000, 1.5))]),
        mixture([(0.999_999, samples(&[1_000])), (0.000_001, samples(&[1 << 61]))]),
    ]);
    for dist in distributions {
        let drawn = dist.compile().mean_units().unwrap() as f64 / 65_536.0;
        let mean = moment(&dist, 1);
        let error = (drawn / mean - 1.0).abs();
        assert!(error < 1e-4, "{dist}: {drawn}, not {mean}: {error:e}");
    }
    assert_eq!(normal(50_000, 0).compile().mean(), Some(Span(50_000)));
}

/// A Pareto distribution with an exponent of at most 1 has an infinite mean.
#[test]
fn infinite_means_are_none() {
    let mean = |dist: &Distribution| dist.compile().mean();
    assert_eq!(mean(&pareto(1_000_000, 1.0)), None);
    assert!(mean(&pareto(1_000_000, 1.01)).is_some());
    let with = |dist| mixture([(0.99, samples(&[5])), (0.01, dist)]);
    assert_eq!(mean(&with(pareto(1_000_000, 0.9))), None);
    assert_eq!(mean(&with(samples(&[106]))), Some(Span(6)));
}

/// Compares the integrated mean with the average of a million evenly spaced samples.
#[test]
fn mean_matches_the_sample_average() {
    for dist in [
        exponential(5_000_000),
        lognormal(1_000_000, 8_000_000),
        normal(5_000_000, 4_000_000),
        weibull(5_000_000, 0.7),
        pareto(1_000_000, 8.0),
        empirical(&[(0.5, 1_000_000), (0.99, 8_000_000), (1.0, 40_000_000)]),
        samples(&[2_000, 7_000_000, 9]),
        mixture([(0.3, exponential(1_000_000)), (0.7, samples(&[7_000_000]))]),
    ] {
        let sampler = dist.compile();
        let step = 1_u64 << 44;
        let sum: u128 = (0..1 << 20).map(|i| u128::from(sampler.draw(i * step + step / 2))).sum();
        let swept = sum as f64 / f64::from(1 << 20);
        assert!((swept / sampler.mean().unwrap().0 as f64 - 1.0).abs() < 1e-5, "{dist}: {swept}");
    }
}

proptest! {
    #[test]
    fn sampling_is_monotonic(
        which in 0..21_usize, a: u64, step in prop_oneof![0..1000_u64, any::<u64>()],
    ) {
        let dist = &distributions()[which];
        let sampler = dist.compile();
        let b = a.saturating_add(step);
        prop_assert!(sampler.draw(a) <= sampler.draw(b), "{dist}: {a} {b}");
        prop_assert!(sampler.draw(a >> 40) <= sampler.draw(b >> 40), "{dist}: {a} {b} >> 40");
    }
}

/// Checks the inputs around each octave boundary, the median, and both ends of the table.
#[test]
fn sampling_is_monotonic_across_table_boundaries() {
    for dist in distributions() {
        let sampler = dist.compile();
        let mut boundaries: Vec<u64> = (0..64).map(|octave| 1 << octave).collect();
        boundaries.extend((0..64).map(|octave| !(1 << octave)));
        boundaries.extend((0..64).flat_map(|n| [n, !n, (1 << 63) - 32 + n]));
        let mut around: Vec<u64> = boundaries
            .iter()
            .flat_map(|at| [at.saturating_sub(1), *at, at.saturating_add(1)])
            .collect();
        around.sort();
        let drawn: Vec<u64> = around.iter().map(|bits| sampler.draw(*bits)).collect();
        assert!(drawn.is_sorted(), "{dist}");
    }
}

#[test]
fn the_far_tail_saturates() {
    let sampler = exponential(1_000_000).compile();
    let end = 1_000_000.0 * 45.0 * core::f64::consts::LN_2;
    assert_close(&exponential(1_000_000), "the end", sampler.draw(u64::MAX), end);
    assert_eq!(sampler.draw(!((1 << 19) - 1)), sampler.draw(u64::MAX));
    assert_eq!(sampler.draw(0), 0);
}

/// A Pareto distribution does not saturate at 2^-45. It extends to 2^-64, or to the cap of 146
/// years.
#[test]
fn the_pareto_tail_does_not_saturate() {
    for dist in [pareto(1_000_000, 1.5), pareto(300, 2.5), pareto(5_000_000, 100.0)] {
        let Distribution::Pareto { shortest, exponent } = dist else { unreachable!() };
        let sampler = dist.compile();
        for distance in (0..25).flat_map(|octave| [1_u64 << octave, 3 << octave]) {
            let tail = distance as f64 / 18_446_744_073_709_551_616.0;
            let expected = shortest.0 as f64 * libm::pow(tail, -1.0 / exponent);
            let what = format!("2^-64 times {distance}");
            assert_close(&dist, &what, sampler.draw(!distance), expected.min(MAX_SAMPLE.0 as f64));
        }
        assert_eq!(sampler.draw(u64::MAX), sampler.draw(!1));
    }
    assert_eq!(pareto(1_000_000_000, 0.5).compile().draw(u64::MAX), MAX_SAMPLE.0);
}

/// Without the far tail, the mean would be too low by 1/30,000 for exponent 1.5, and by 1/180 for
/// exponent 1.2.
#[test]
fn the_pareto_mean_includes_the_far_tail() {
    let drawn = pareto(1_000, 1.2).compile().mean_units().unwrap() as f64 / 65_536.0;
    let short = 1.0 - drawn / moment(&pareto(1_000, 1.2), 1);
    // The tail beyond 2^-64 cannot be sampled. It contributes at most 2^(-64 / 6) of the mean.
    assert!((0.0..0.0007).contains(&short), "{short}");
}

#[test]
fn median_is_the_middle_quantile() {
    for dist in distributions() {
        let (median, middle) = (dist.median().0, dist.compile().draw(1 << 63));
        assert!(median.abs_diff(middle) <= 1, "{dist}: {median}, not {middle}");
    }
    let uniform = Distribution::Uniform { from: Span(10), to: Span(20) };
    assert_eq!([uniform.median(), Distribution::Constant(Span(7)).median()], [Span(15), Span(7)]);
    assert_eq!(samples(&[9, 1, 5]).median(), Span(5));
    assert_eq!(empirical(&[(0.4, 100), (0.6, 200), (1.0, 900)]).median(), Span(150));
    // Nearly all samples of the first component are below the second, so the median is the first
    // component's quantile at 0.5 / 0.75.
    let two = mixture([(0.75, exponential(1_000)), (0.25, samples(&[1_000_000]))]);
    let expected = quantile_below(&exponential(1_000), 0.5 / 0.75);
    assert!((two.median().0 as f64 / expected - 1.0).abs() < 0.01, "{}", two.median());
    let swapped = mixture([(0.25, samples(&[1_000_000])), (0.75, exponential(1_000))]);
    assert!((swapped.median().0 as f64 / expected - 1.0).abs() < 0.01, "{}", swapped.median());
    assert_eq!(exponential(0).median(), Span::ZERO, "an invalid distribution");
}
