//! Goodness-of-fit tests that use the same kind of random stream as a simulation. The seeds are
//! fixed, so the results are deterministic.

use super::oracle::{cdf, moment};
use super::*;
use crate::random::{Purpose, Seed, Stream};

const DRAWS: u32 = 100_000;

/// The z-score that a correct sampler exceeds with a probability of 10^-5 (two-sided).
const MAX_Z_SCORE: f64 = 4.42;

/// Distributions of each kind, with parameters typical of scenarios.
fn distributions() -> Vec<Distribution> {
    vec![
        exponential(5_000_000),
        lognormal(1_000_000, 8_000_000),
        lognormal(100_000, 100_000_000),
        Distribution::Uniform { from: Span::millis(1), to: Span::millis(10) },
        normal(5_000_000, 1_000_000),
        normal(5_000_000, 4_000_000),
        pareto(1_000_000, 1.5),
        pareto(1_000_000, 0.8),
        weibull(5_000_000, 0.7),
        weibull(5_000_000, 3.6),
        mixture([(0.9, exponential(1_000_000)), (0.1, normal(40_000_000, 5_000_000))]),
        mixture([
            (0.2, samples(&[7_000_000])),
            (0.5, lognormal(1_000_000, 8_000_000)),
            (0.3, pareto(2_000_000, 2.0)),
        ]),
        empirical(&[(0.5, 1_000_000), (0.99, 8_000_000), (1.0, 40_000_000)]),
        empirical(&[(0.0, 0), (0.25, 3_000_000), (0.5, 3_000_000), (1.0, 5_000_000)]),
        samples(&[3_000_000, 1_000_000, 1_200_000, 1_000_000]),
    ]
}

fn draws(dist: &Distribution, owner: usize) -> Vec<u64> {
    let sampler = dist.compile();
    let mut stream = Stream::new(Seed(42), Purpose::Arrival, u32::try_from(owner).unwrap());
    (0..DRAWS).map(|_| sampler.draw(stream.next_u64())).collect()
}

/// Returns the Kolmogorov-Smirnov statistic: the largest difference between the empirical and the
/// true cumulative distribution function. Samples are whole nanoseconds and can repeat, so the
/// functions are compared half a nanosecond on either side of each value.
fn distance(mut draws: Vec<u64>, cdf: impl Fn(f64) -> f64) -> f64 {
    draws.sort();
    let count = draws.len() as f64;
    let mut below = 0;
    let mut farthest = 0.0_f64;
    for same in draws.chunk_by(|a, b| a == b) {
        let (x, up_to) = (same[0] as f64, below + same.len());
        let left = (cdf(x - 0.5) - below as f64 / count).abs();
        let right = (cdf(x + 0.5) - up_to as f64 / count).abs();
        farthest = farthest.max(left).max(right);
        below = up_to;
    }
    farthest
}

/// 1.63 / sqrt(n) is the critical value of the Kolmogorov-Smirnov test at the 1% level.
#[test]
#[ignore = "full tier"]
fn samples_pass_the_kolmogorov_smirnov_test() {
    for (owner, dist) in distributions().into_iter().enumerate() {
        let farthest = distance(draws(&dist, owner), |x| cdf(&dist, x));
        assert!(farthest < 1.63 / f64::from(DRAWS).sqrt(), "{dist}: {farthest}");
    }
}

/// Shows that the Kolmogorov-Smirnov test has enough power to distinguish similar parameters, such
/// as exponents 1.5 and 1.45.
#[test]
#[ignore = "full tier"]
fn samples_fail_the_test_for_a_similar_distribution() {
    for (dist, neighbour) in [
        (pareto(1_000_000, 1.5), pareto(1_000_000, 1.45)),
        (weibull(5_000_000, 0.7), weibull(5_000_000, 0.74)),
        (normal(5_000_000, 1_000_000), normal(5_000_000, 1_050_000)),
        (
            mixture([(0.9, exponential(1_000_000)), (0.1, exponential(9_000_000))]),
            mixture([(0.88, exponential(1_000_000)), (0.12, exponential(9_000_000))]),
        ),
    ] {
        let farthest = distance(draws(&dist, 0), |x| cdf(&neighbour, x));
        assert!(farthest > 2.47 / f64::from(DRAWS).sqrt(), "{dist} as {neighbour}: {farthest}");
    }
}

#[track_caller]
fn assert_moments(what: &str, draws: &[f64], moment: impl Fn(u32) -> f64) {
    for k in [1, 2] {
        let sum: f64 = draws.iter().map(|draw| libm::pow(*draw, f64::from(k))).sum();
        let drawn = sum / draws.len() as f64;
        let variance = moment(2 * k) - moment(k) * moment(k);
        let errors = (drawn - moment(k)) / (variance / draws.len() as f64).sqrt();
        assert!(errors.abs() < MAX_Z_SCORE, "{what}, moment {k}: {drawn}, {errors} errors off");
    }
}

/// The standard error of the second moment depends on the fourth, so this excludes the Pareto
/// distributions whose fourth moment is infinite.
#[test]
#[ignore = "full tier"]
fn the_first_two_moments_match() {
    let mut distributions = distributions();
    distributions.retain(|dist| !dist.to_string().contains("pareto"));
    distributions.push(pareto(1_000_000, 8.0));
    for (owner, dist) in distributions.into_iter().enumerate() {
        let drawn: Vec<f64> = draws(&dist, owner).into_iter().map(|draw| draw as f64).collect();
        assert_moments(&dist.to_string(), &drawn, |k| moment(&dist, k));
    }
}

/// With 100 keys and exponent 1, the first key has probability 0.19278.
#[test]
fn zipf_keys_fit_their_distribution() {
    let sampler = KeyDistribution::Zipf { count: 100, exponent: 1.0 }.compile();
    let mut stream = Stream::new(Seed(42), Purpose::Key, 0);
    let draws: Vec<u64> = (0..DRAWS).map(|_| sampler.draw(stream.next_u64())).collect();
    let total: f64 = (1..=100).map(|rank| 1.0 / f64::from(rank)).sum();
    assert!((1.0 / total - 0.19278).abs() < 5e-6);
    let first = draws.iter().filter(|key| **key == 0).count() as f64 / f64::from(DRAWS);
    assert!((first - 0.19278).abs() < MAX_Z_SCORE * (0.19278 * 0.80722 / f64::from(DRAWS)).sqrt());
    let cdf = |x: f64| {
        let ranks = (1..=100).filter(|rank| f64::from(*rank) - 1.0 <= x);
        ranks.map(|rank| 1.0 / f64::from(rank)).sum::<f64>() / total
    };
    let farthest = distance(draws.clone(), cdf);
    assert!(farthest < 1.63 / f64::from(DRAWS).sqrt(), "{farthest}");
    let ranks: Vec<f64> = draws.iter().map(|key| *key as f64 + 1.0).collect();
    let moment = |k| (1..=100).map(|rank| libm::pow(f64::from(rank), f64::from(k) - 1.0)).sum();
    let moment = |k: u32| -> f64 {
        let sum: f64 = moment(k);
        sum / total
    };
    assert_moments("zipf", &ranks, moment);
}

#[test]
fn bernoulli_trials_match_their_probability() {
    for (owner, p) in [0.001, 0.1, 1.0 / 3.0, 0.5, 0.999].into_iter().enumerate() {
        let mut stream = Stream::new(Seed(42), Purpose::Arrival, u32::try_from(owner).unwrap());
        let hits: Vec<f64> =
            (0..DRAWS).map(|_| f64::from(probability(p).hits(stream.next_u64()))).collect();
        assert_moments(&format!("{p}"), &hits, |_| p);
    }
}
