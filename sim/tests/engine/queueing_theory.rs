//! Compares the network model with queueing theory. A link without a bandwidth limit is an
//! infinite-server queue whose service time is the latency.

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::{Record, RowKind};
use rehearsal_sim::time::Span;
use rehearsal_test_support::statistics::{REPLICATIONS, chi_square_tail, within};

use crate::beacon::{BEACON, Config, beacon};
use crate::plans::MS;

/// Runs the beacon protocol once per seed, and returns the value of `measure` for each run.
fn replicate(
    config: Config,
    latency: &Distribution,
    messages: u64,
    run_options: &RunOptions,
    measure: impl Fn(Record) -> f64,
) -> Vec<f64> {
    let duration = Span(config.gap.0 * messages);
    let plan = beacon(config, latency.clone(), duration);
    (0..REPLICATIONS).map(|seed| measure((BEACON.run)(&plan, seed, run_options))).collect()
}

fn ratio(name: &'static str) -> impl Fn(Record) -> f64 {
    move |record: Record| {
        let of = |name: &str| record.head.metrics[name] as f64;
        of(name) / of("heard")
    }
}

/// A link with a latency of `1ms..10ms` has a mean latency of 5.5 ms.
#[test]
#[ignore = "full tier"]
fn a_uniform_link_has_the_expected_mean_latency() {
    let latency = Distribution::Uniform { from: Span::millis(1), to: Span::millis(10) };
    let config = Config { gap: Span::millis(1), poisson: false };
    let means =
        |messages| replicate(config, &latency, messages, &RunOptions::QUIET, ratio("latency_ns"));
    let expected = 5.5 * MS as f64;
    within(&means(9_000), expected, 0.01).unwrap();
    // With a hundredth of the messages, the estimate is too imprecise to pass.
    assert!(within(&means(90), expected, 0.01).is_err());
}

/// If two messages are sent a gap g apart, the second overtakes the first with probability e^-g / 2
/// for exponential latency (g in units of the mean), and (1 - g)^2 / 2 for uniform latency (g in
/// units of the range's width).
#[test]
#[ignore = "full tier"]
fn the_reordering_probability_matches_theory() {
    let exponential = Distribution::Exponential { mean: Span::millis(2) };
    let uniform = Distribution::Uniform { from: Span::millis(1), to: Span::millis(3) };
    for (latency, gap, messages, expected) in [
        (&exponential, 1_000, 16_000, libm::exp(-0.5) / 2.0),
        (&exponential, 400, 16_000, libm::exp(-0.2) / 2.0),
        (&uniform, 1_000, 30_000, 0.125),
        (&uniform, 400, 16_000, 0.32),
    ] {
        let config = Config { gap: Span::micros(gap), poisson: false };
        let found = replicate(config, latency, messages, &RunOptions::QUIET, ratio("overtaken"));
        within(&found, expected, 0.02).unwrap_or_else(|why| panic!("{latency:?}, {gap} us: {why}"));
    }
}

/// Messages are never reordered if the gap between them is at least the width of the latency range.
#[test]
fn widely_spaced_messages_are_not_reordered() {
    let uniform = Distribution::Uniform { from: Span::millis(1), to: Span::millis(3) };
    let config = Config { gap: Span::millis(2), poisson: false };
    let found = replicate(config, &uniform, 500, &RunOptions::QUIET, ratio("overtaken"));
    assert_eq!(found, vec![0.0; found.len()]);
}

/// Samples the number of messages in flight from the trace, every 5 ms.
fn in_flight(record: &Record) -> Vec<u64> {
    let (mut counts, mut now, mut next) = (Vec::new(), 0u64, 20 * MS);
    for row in record.trace.rows() {
        while next <= row.at_ns {
            counts.push(now);
            next += 5 * MS;
        }
        match row.kind {
            RowKind::Send => now += 1,
            RowKind::Deliver => now -= 1,
            _ => {}
        }
    }
    assert_eq!(now, record.head.messages.in_flight, "the remaining messages count as in flight");
    counts
}

/// In an M/G/infinity queue with arrival rate lambda, the number of messages in flight is Poisson
/// with mean lambda * E(D), for any distribution of the latency D. Here that mean is 1.
#[test]
#[ignore = "full tier"]
fn messages_in_flight_are_poisson_for_any_latency() {
    let mean = Span::millis(1);
    let config = Config { gap: mean, poisson: true };
    // The mean of a Pareto distribution is `shortest * exponent / (exponent - 1)`, which is 1 ms
    // here.
    let pareto = Distribution::Pareto { shortest: Span(2 * MS / 3), exponent: 3.0 };
    for latency in [Distribution::Constant(mean), Distribution::Exponential { mean }, pareto] {
        let plan = beacon(config, latency.clone(), Span::secs(15));
        let (mut means, mut variances, mut empty) = (Vec::new(), Vec::new(), Vec::new());
        let mut histogram = [0u64; 7]; // The counts of 0 to 5, and of larger values.
        for seed in 0..REPLICATIONS {
            let counts = in_flight(&(BEACON.run)(&plan, seed, &RunOptions::TRACED));
            let n = counts.len() as f64;
            assert!(n > 2_900.0);
            let mean = counts.iter().sum::<u64>() as f64 / n;
            let squares =
                counts.iter().map(|count| (*count as f64 - mean) * (*count as f64 - mean));
            variances.push(squares.sum::<f64>() / (n - 1.0));
            means.push(mean);
            empty.push(counts.iter().filter(|count| **count == 0).count() as f64 / n);
            for count in counts {
                histogram[usize::try_from(count).unwrap().min(6)] += 1;
            }
        }
        let why = |what: &str| format!("{what} of {latency:?}");
        within(&means, 1.0, 0.04).map_err(|e| why("mean") + ": " + &e).unwrap();
        within(&variances, 1.0, 0.06).map_err(|e| why("variance") + ": " + &e).unwrap();
        within(&empty, libm::exp(-1.0), 0.05).map_err(|e| why("P(0)") + ": " + &e).unwrap();
        let all = histogram.iter().sum::<u64>() as f64;
        let tail = chi_square_tail(&histogram, &poisson(all));
        assert!(tail > 1e-5, "{}: {histogram:?}, {tail:e}", why("counts"));
    }
}

/// The expected counts of the values 0 to 5, and of larger values, in `all` samples from a Poisson
/// distribution with mean 1.
fn poisson(all: f64) -> [f64; 7] {
    let mut expected = [0.0; 7];
    let (mut p, mut rest) = (libm::exp(-1.0), 1.0);
    for (count, expected) in expected.iter_mut().take(6).enumerate() {
        *expected = p * all;
        rest -= p;
        p /= (count + 1) as f64;
    }
    expected[6] = rest * all;
    expected
}

/// A negative control: with evenly spaced sends at the same rate, the chi-square test rejects the
/// Poisson distribution.
#[test]
#[ignore = "full tier"]
fn evenly_spaced_messages_in_flight_are_not_poisson() {
    let mean = Span::millis(1);
    let config = Config { gap: Span(mean.0 - 1), poisson: false };
    let plan = beacon(config, Distribution::Exponential { mean }, Span::secs(15));
    let mut histogram = [0u64; 7];
    for seed in 0..REPLICATIONS {
        for count in in_flight(&(BEACON.run)(&plan, seed, &RunOptions::TRACED)) {
            histogram[usize::try_from(count).unwrap().min(6)] += 1;
        }
    }
    let all = histogram.iter().sum::<u64>() as f64;
    assert!(chi_square_tail(&histogram, &poisson(all)) < 1e-5, "{histogram:?}");
}
