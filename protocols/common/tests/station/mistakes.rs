//! Plants classic measurement errors into a simulation of M/M/1 at utilisation 0.8.
//!
//! Each error produces a characteristic result. `docs/systems/queueing.md` lists them for
//! diagnosis.

use rehearsal_protocols_common::station::{CompletedJob, Station, StationConfig};
use rehearsal_sim::distribution::{Distribution, Sampler};
use rehearsal_sim::random::{Purpose, Seed, Stream};
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_test_support::statistics::{REPLICATIONS, within};

use crate::theory::{UNIT, exponential, units};

/// The true mean waiting time, in units of the mean service time.
const WAIT: f64 = 4.0;
const LOAD: f64 = 0.8;
/// The relative tolerance within which a correct measurement passes.
const TOLERANCE: f64 = 0.1;

/// Maps two uniform random numbers to a job's gap until the next arrival, and to its service time.
/// The next job's wait depends on the service time minus the gap, so any correlation between the
/// two changes the result.
type Draw<'a> = &'a dyn Fn(u64, u64) -> (u64, u64);

/// The results of a run: the jobs in order of completion, and the occupancy that each arrival saw.
struct Measured {
    ended: Vec<CompletedJob<usize>>,
    found: Vec<usize>,
    /// The time average of the number of jobs in the station.
    inside: f64,
}

fn run(seed: u64, jobs: usize, draw: Draw) -> Measured {
    let stream = |purpose| Stream::new(Seed(seed), purpose, 0);
    let (mut gaps, mut services) = (stream(Purpose::Arrival), stream(Purpose::Processor));
    let mut station = Station::new(&StationConfig::default());
    let (mut now, mut ended, mut found) = (0, Vec::new(), Vec::new());
    for job in 0..jobs {
        let (gap, service) = draw(gaps.next_u64(), services.next_u64());
        ended.extend(station.finish(LocalTime(now)));
        found.push(station.inside());
        station.arrive(LocalTime(now), job, Span(service), 0).unwrap();
        now += gap;
    }
    let inside = station.stats(LocalTime(now)).inside as f64 / now as f64;
    Measured { ended, found, inside }
}

fn mean(values: impl Iterator<Item = f64>) -> f64 {
    let (sum, count) = values.fold((0.0, 0), |(sum, count), value| (sum + value, count + 1));
    sum / f64::from(count)
}

fn wait(ended: &CompletedJob<usize>) -> f64 {
    units(ended.began.0 - ended.came.0)
}

fn sojourn(ended: &CompletedJob<usize>) -> f64 {
    units(ended.ended.0 - ended.came.0)
}

/// Returns a function that measures the mean waiting time of a long run for a seed.
fn long_run(draw: impl Fn(u64, u64) -> (u64, u64)) -> impl Fn(u64) -> f64 {
    move |seed| mean(run(seed, 40_000, &draw).ended.iter().map(wait))
}

/// The interarrival and service time distributions of M/M/1.
fn distributions() -> (Sampler, Sampler) {
    (exponential(1.0 / LOAD).compile(), exponential(1.0).compile())
}

/// Asserts that a faulty measurement fails the check against `truth`, and is close to its
/// characteristic value `reported`.
#[track_caller]
fn check(mistake: &str, truth: f64, reported: f64, measure: impl Fn(u64) -> f64) {
    let samples: Vec<f64> = (0..REPLICATIONS).map(measure).collect();
    let found = mean(samples.iter().copied());
    assert!(within(&samples, truth, TOLERANCE).is_err(), "{mistake}: {found} passes the check");
    let off = (found - reported).abs() / reported.max(0.1);
    assert!(off < 0.07, "{mistake}: expected {reported}, got {found}");
}

#[test]
#[ignore = "full tier"]
fn a_correct_measurement_passes() {
    let (gap, service) = distributions();
    let measure = long_run(|g, s| (gap.draw(g), service.draw(s)));
    let samples: Vec<f64> = (0..REPLICATIONS).map(measure).collect();
    assert_eq!(within(&samples, WAIT, TOLERANCE), Ok(()));
}

#[test]
#[ignore = "full tier"]
fn sampling_errors_are_detected() {
    let (gap, service) = distributions();
    let mean_gap = (UNIT as f64 / LOAD) as u64;
    check("equal services", WAIT, 2.0, long_run(|g, _| (gap.draw(g), UNIT)));
    check("equal gaps", WAIT, 1.7, long_run(|_, s| (mean_gap, service.draw(s))));
    check(
        "one number for gap and service",
        WAIT,
        0.0,
        long_run(|g, _| (gap.draw(g), service.draw(g))),
    );
    check("u and 1 - u", WAIT, 7.02, long_run(|g, _| (gap.draw(g), service.draw(!g))));
    let uniform = Distribution::Uniform { from: Span(0), to: Span(2 * UNIT) }.compile();
    check("uniform services", WAIT, 2.66, long_run(|g, s| (gap.draw(g), uniform.draw(s))));
}

#[test]
#[ignore = "full tier"]
fn averaging_errors_are_detected() {
    let (gap, service) = distributions();
    let draw = |g, s| (gap.draw(g), service.draw(s));
    let long = |seed| run(seed, 40_000, &draw).ended;
    check("the service counts as waiting", WAIT, 5.0, |seed| mean(long(seed).iter().map(sojourn)));
    check("a hundred jobs from empty", WAIT, 3.12, |seed| {
        mean((0..200).map(|n| mean(run(seed * 200 + n, 100, &draw).ended.iter().map(wait))))
    });
    check("jobs across a window of 50 are dropped", WAIT, 3.46, |seed| {
        let ended = long(seed);
        let window = |time: LocalTime| time.0 / (50 * UNIT);
        mean(ended.iter().filter(|job| window(job.came) == window(job.ended)).map(wait))
    });
    check("p99 as the mean of batches", 23.0259, 19.06, |seed| {
        let ended = long(seed);
        mean(ended.chunks_exact(1_000).map(|batch| {
            let mut sojourns: Vec<u64> = batch.iter().map(|job| job.ended.0 - job.came.0).collect();
            sojourns.sort();
            units(sojourns[989])
        }))
    });
}

#[test]
#[ignore = "full tier"]
fn arrival_averages_differ_from_time_averages() {
    let (_, service) = distributions();
    let draw = |_, s| ((UNIT as f64 / LOAD) as u64, service.draw(s));
    let samples: Vec<f64> = (0..REPLICATIONS).map(|seed| run(seed, 20_000, &draw).inside).collect();
    assert_eq!(within(&samples, 2.15418, TOLERANCE), Ok(()));
    check("D/M/1: the mean of what arrivals see", 2.15418, 1.70, |seed| {
        mean(run(seed, 20_000, &draw).found.iter().map(|found| *found as f64))
    });
}

/// The Kolmogorov-Smirnov distance between a sample and the exponential distribution.
fn distance(mut spans: Vec<u64>, mean: f64) -> f64 {
    spans.sort();
    let n = spans.len() as f64;
    let at = |(index, span): (usize, &u64)| {
        let p = 1.0 - libm::exp(-units(*span) / mean);
        (p - index as f64 / n).abs().max((p - (index + 1) as f64 / n).abs())
    };
    spans.iter().enumerate().map(at).fold(0.0, f64::max)
}

#[test]
fn a_coarse_clock_distorts_the_interarrival_distribution() {
    // Rounding the gaps as below gives mean waits of 3.93 and 3.97 instead of 4, which a test of
    // the mean would accept. Compare the distributions instead.
    let (gap, _) = distributions();
    let mut rng = Stream::new(Seed(1), Purpose::Arrival, 0);
    let gaps: Vec<u64> = (0..10_000).map(|_| gap.draw(rng.next_u64())).collect();
    let limit = 2.47 / 100.0; // The critical value for 10,000 samples at p = 0.00001.
    let coarse = |to: u64, up: u64| gaps.iter().map(|gap| (gap + up) / to * to).collect();
    assert!(distance(gaps.clone(), 1.0 / LOAD) < limit);
    assert!(distance(coarse(UNIT, UNIT - 1), 1.0 / LOAD) > limit, "rounded up to whole units");
    assert!(distance(coarse(UNIT / 10, 0), 1.0 / LOAD) > limit, "rounded down to tenths");
}
