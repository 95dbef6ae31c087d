//! Tests of key distributions.

use proptest::prelude::*;

use super::*;
use crate::random::{Purpose, Seed, Stream};

fn zipf(count: u64, exponent: f64) -> KeyDistribution {
    KeyDistribution::Zipf { count, exponent }
}

/// Returns the chi-square statistic of 200,000 samples against the given weights.
fn chi_square(dist: &KeyDistribution, weight: impl Fn(u64) -> f64) -> f64 {
    let n = 200_000;
    let sampler = dist.compile();
    let mut stream = Stream::new(Seed(42), Purpose::Key, 0);
    let mut seen = vec![0_u32; usize::try_from(dist.count()).unwrap()];
    for _ in 0..n {
        seen[usize::try_from(sampler.draw(stream.next_u64())).unwrap()] += 1;
    }
    let total: f64 = (0..dist.count()).map(&weight).sum();
    let expected = (0..dist.count()).map(|key| weight(key) / total * f64::from(n));
    seen.iter()
        .zip(expected)
        .map(|(seen, expected)| (f64::from(*seen) - expected, expected))
        .map(|(off, expected)| off * off / expected)
        .sum()
}

/// 148.2 is the critical chi-square value for 99 degrees of freedom at the 0.1% level.
#[test]
#[ignore = "full tier"]
fn key_frequencies_pass_the_chi_square_test() {
    let even = chi_square(&KeyDistribution::Uniform { count: 100 }, |_| 1.0);
    assert!(even < 148.2, "{even}");
    for exponent in [0.0, 0.5, 0.99, 1.5] {
        let power = |key| libm::exp(-exponent * libm::log((key + 1) as f64));
        let unlike = chi_square(&zipf(100, exponent), power);
        assert!(unlike < 148.2, "{exponent}: {unlike}");
    }
    let wrong_exponent = chi_square(&zipf(100, 0.99), |key| 1.0 / (key + 1) as f64);
    assert!(
        wrong_exponent > 148.2,
        "exponents 1 and 0.99 must be distinguishable: {wrong_exponent}"
    );
}

proptest! {
    #[test]
    fn keys_are_in_range_and_monotonic(
        count in 1..5_000_u64, exponent in 0.0..10.0, a: u64, b: u64,
    ) {
        for dist in [zipf(count, exponent), KeyDistribution::Uniform { count }] {
            let sampler = dist.compile();
            let (a, b) = (a.min(b), a.max(b));
            prop_assert!(sampler.draw(a) <= sampler.draw(b));
            prop_assert!(sampler.draw(b) < count);
            prop_assert_eq!(sampler.draw(0), 0);
        }
    }
}

#[test]
fn two_equal_keys_share_the_draws_exactly() {
    let sampler = zipf(2, 0.0).compile();
    assert_eq!([(1 << 63) - 1, 1 << 63].map(|bits| sampler.draw(bits)), [0, 1]);
}

/// Checks both ends of each key's probability interval, with fewer and with more keys than the
/// guide table has slots.
#[test]
fn key_intervals_match_the_cumulative_probabilities() {
    for (count, exponent) in [(1, 1.0), (2, 1.0), (3, 0.0), (17, 2.0), (200_000, 0.8)] {
        let sampler = zipf(count, exponent).compile();
        let weights = (1..=count).map(|rank| libm::exp(-exponent * libm::log(rank as f64)));
        let total: f64 = weights.clone().sum();
        let mut before = 0.0;
        for (key, weight) in (0..).zip(weights) {
            let at = |share: f64| bits((before + share * weight) / total);
            if key < 50 || key % 997 == 0 {
                assert_eq!(sampler.draw(at(0.001)), key, "begin of {key} of {count}");
                assert_eq!(sampler.draw(at(0.999)), key, "end of {key} of {count}");
            }
            before += weight;
        }
        assert_eq!(sampler.draw(u64::MAX), count - 1);
    }
}

#[test]
fn invalid_parameters_are_rejected() {
    for (dist, message) in [
        (
            KeyDistribution::Uniform { count: 0 },
            "the number of keys must be from 1 to 10 million, not 0",
        ),
        (zipf(10_000_001, 1.0), "the number of keys must be from 1 to 10 million, not 10000001"),
        (
            zipf(10, -1.0),
            "the `exponent` of a Zipf distribution must be from 0 (uniform) to 10, not -1: use \
             a typical value, like 0.99",
        ),
    ] {
        assert_eq!(dist.check().unwrap_err(), message);
    }
    assert!(zipf(10, f64::NAN).check().is_err());
    assert!(zipf(10, 10.1).check().is_err());
    assert_eq!(zipf(10_000_000, 10.0).check(), Ok(()));
}

#[test]
#[should_panic(expected = "invalid key distribution: the number of keys must be")]
fn compiling_an_invalid_distribution_panics() {
    KeyDistribution::Uniform { count: 0 }.compile();
}
