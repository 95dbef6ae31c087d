//! Compares long runs of a station with the closed-form results of queueing theory. Times are in
//! units of the mean service time.

use rehearsal_protocols_common::station::{
    CompletedJob, Discipline, Station, StationConfig, StationStats,
};
use rehearsal_sim::distribution::{Distribution, Part, Sampler};
use rehearsal_sim::random::{Probability, Purpose, Seed, Stream};
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_test_support::statistics::{REPLICATIONS, within};

/// The unit of time, in nanoseconds.
pub(crate) const UNIT: u64 = 1_000_000;

/// Converts nanoseconds to units.
pub(crate) fn units(nanos: u64) -> f64 {
    nanos as f64 / UNIT as f64
}

fn span(units: f64) -> Span {
    Span((units * UNIT as f64).round() as u64)
}

pub(crate) fn exponential(mean: f64) -> Distribution {
    Distribution::Exponential { mean: span(mean) }
}

fn mixture(parts: [(f64, Distribution); 2]) -> Distribution {
    let part = |(share, law)| Part { share: Probability::from_f64(share).unwrap(), law };
    Distribution::Mixture(parts.map(part).into())
}

/// A two-phase hyperexponential distribution with balanced means. Its mean is 1, and its squared
/// coefficient of variation is `scv`.
fn hyperexponential(scv: f64) -> Distribution {
    let p = (1.0 + ((scv - 1.0) / (scv + 1.0)).sqrt()) / 2.0;
    mixture([(p, exponential(0.5 / p)), (1.0 - p, exponential(0.5 / (1.0 - p)))])
}

/// A job's sequence number, and whether it has low priority.
type Job = (u64, bool);

/// The parameters of a run with one station.
struct Run {
    config: StationConfig,
    gap: Sampler,
    service: Sampler,
    jobs: u64,
}

impl Run {
    /// Uses Poisson arrivals with an offered load of `load` per server.
    fn new(config: StationConfig, load: f64, service: &Distribution, jobs: u64) -> Run {
        let gap = exponential(1.0 / (load * f64::from(config.servers)));
        Run { config, gap: gap.compile(), service: service.compile(), jobs }
    }

    /// Runs the station and passes each completed job to `show`. Half of the jobs have low
    /// priority. Returns the statistics at the last arrival, and the time of that arrival.
    fn drive(&self, seed: u64, mut show: impl FnMut(&CompletedJob<Job>)) -> (StationStats, u64) {
        let stream = |purpose| Stream::new(Seed(seed), purpose, 0);
        let (mut gaps, mut services) = (stream(Purpose::Arrival), stream(Purpose::Processor));
        let mut classes = stream(Purpose::Mix);
        let mut station = Station::new(&self.config);
        let mut now = 0;
        for number in 0..self.jobs {
            now += self.gap.draw(gaps.next_u64());
            let demand = Span(self.service.draw(services.next_u64()));
            station.finish(LocalTime(now)).for_each(|ended| show(&ended));
            // The statistics count rejected jobs, so the result of `arrive` can be ignored.
            let is_low_priority = classes.below(2) == 1;
            let _ = station.arrive(
                LocalTime(now),
                (number, is_low_priority),
                demand,
                u8::from(is_low_priority),
            );
        }
        (station.stats(LocalTime(now)).clone(), now)
    }

    fn mean(&self, seed: u64, of: impl Fn(&CompletedJob<Job>) -> Option<f64>) -> f64 {
        let (mut sum, mut count) = (0.0, 0);
        self.drive(seed, |ended| {
            if let Some(value) = of(ended) {
                (sum, count) = (sum + value, count + 1);
            }
        });
        sum / f64::from(count)
    }
}

/// The time from a job's arrival to the start of its service.
fn wait(ended: &CompletedJob<Job>) -> f64 {
    units(ended.began.0 - ended.came.0)
}

/// The time from a job's arrival to its completion.
fn sojourn(ended: &CompletedJob<Job>) -> f64 {
    units(ended.ended.0 - ended.came.0)
}

#[track_caller]
fn check(what: &str, expected: f64, d: f64, measure: impl Fn(u64) -> f64) {
    let samples: Vec<f64> = (0..REPLICATIONS).map(measure).collect();
    if let Err(why) = within(&samples, expected, d) {
        panic!("{what}: {why}");
    }
}

fn servers(servers: u32) -> StationConfig {
    StationConfig { servers, ..StationConfig::default() }
}

fn discipline(discipline: Discipline) -> StationConfig {
    StationConfig { discipline, ..StationConfig::default() }
}

#[test]
#[ignore = "full tier"]
fn mm1_matches_theory() {
    let run = Run::new(servers(1), 0.5, &exponential(1.0), 40_000);
    check("M/M/1 .5: W", 2.0, 0.03, |seed| run.mean(seed, |ended| Some(sojourn(ended))));
    let inside = |run: &Run, seed| {
        let (stats, time) = run.drive(seed, |_| {});
        stats.inside as f64 / time as f64
    };
    check("M/M/1 .5: L", 1.0, 0.03, |seed| inside(&run, seed));
    // The sojourn time is exponential with mean 1 / (1 - load), so its p99 is 9.21034.
    let long = |ended: &CompletedJob<Job>| Some(f64::from(u8::from(sojourn(ended) > 9.21034)));
    check("M/M/1 .5: P(T > p99)", 0.01, 0.2, |seed| run.mean(seed, long));
    let run = Run::new(servers(1), 0.8, &exponential(1.0), 120_000);
    check("M/M/1 .8: Wq", 4.0, 0.05, |seed| run.mean(seed, |ended| Some(wait(ended))));
}

#[test]
#[ignore = "full tier"]
fn constant_service_times_halve_the_wait() {
    let run = |load, jobs| Run::new(servers(1), load, &Distribution::Constant(span(1.0)), jobs);
    for (load, expected, jobs) in [(0.5, 0.5, 20_000), (0.8, 2.0, 60_000)] {
        let run = run(load, jobs);
        check("M/D/1: Wq", expected, 0.05, |seed| run.mean(seed, |ended| Some(wait(ended))));
    }
    let run = run(0.3, 40_000);
    let short = |ended: &CompletedJob<Job>| Some(f64::from(u8::from(wait(ended) <= 1.0)));
    check("M/D/1 .3: P(W <= 1)", 0.944901, 0.005, |seed| run.mean(seed, short));
}

#[test]
#[ignore = "full tier"]
fn mg1_waits_match_pollaczek_khinchine() {
    // The Pollaczek-Khinchine formula gives a mean wait of load (1 + scv) / (2 (1 - load)).
    let lognormal = Distribution::Lognormal { median: span(0.606_531), p99: span(6.210_7) };
    let uniform = Distribution::Uniform { from: Span(0), to: span(2.0) };
    for (what, law, expected, jobs) in [
        ("M/U(0,2)/1", uniform, 1.55556, 30_000),
        ("M/LogNormal(1)/1", lognormal, 3.17133, 100_000),
        ("M/H2/1, scv 4", hyperexponential(4.0), 5.83333, 100_000),
    ] {
        let run = Run::new(servers(1), 0.7, &law, jobs);
        check(what, expected, 0.07, |seed| run.mean(seed, |ended| Some(wait(ended))));
    }
}

#[test]
#[ignore = "full tier"]
fn mmc_waits_match_erlang_c() {
    for (count, load, p_wait, expected) in
        [(2, 0.8, 0.711111, 1.77778), (4, 0.7, 0.428654, 0.357212)]
    {
        let run = Run::new(servers(count), load, &exponential(1.0), 40_000);
        check("M/M/c: Wq", expected, 0.06, |seed| run.mean(seed, |ended| Some(wait(ended))));
        let waits = |ended: &CompletedJob<Job>| Some(f64::from(u8::from(ended.began > ended.came)));
        check("M/M/c: P(wait)", p_wait, 0.03, |seed| run.mean(seed, waits));
    }
}

/// The fraction of jobs that were rejected.
fn loss(run: &Run, seed: u64) -> f64 {
    let (stats, _) = run.drive(seed, |_| {});
    stats.refused as f64 / run.jobs as f64
}

#[test]
#[ignore = "full tier"]
fn loss_without_a_queue_matches_erlang_b() {
    for (count, expected) in [(1, 0.5), (5, 0.284868), (10, 0.214582)] {
        let config = StationConfig { room: Some(count), ..servers(count) };
        for law in [exponential(1.0), Distribution::Constant(span(1.0))] {
            let run = Run::new(config.clone(), 1.0, &law, 20_000);
            check("M/G/c/c: loss", expected, 0.02, |seed| loss(&run, seed));
        }
    }
}

#[test]
#[ignore = "full tier"]
fn loss_with_a_finite_queue_matches_mm1k() {
    for (load, room, expected) in
        [(0.8, 5, 0.0888195), (1.0, 10, 0.0909091), (1.2, 10, 0.192586), (2.0, 5, 0.507937)]
    {
        let config = StationConfig { room: Some(room), ..servers(1) };
        let run = Run::new(config, load, &exponential(1.0), 40_000);
        check("M/M/1/K: loss", expected, 0.05, |seed| loss(&run, seed));
    }
}

#[test]
#[ignore = "full tier"]
fn processor_sharing_slowdown_depends_only_on_the_load() {
    // One job in ten is eleven times as long as the others.
    let law = mixture([
        (0.9, Distribution::Constant(span(0.5))),
        (0.1, Distribution::Constant(span(5.5))),
    ]);
    let run = Run::new(discipline(Discipline::ProcessorSharing), 0.7, &law, 40_000);
    check("M/G/1-PS: W", 1.0 / 0.3, 0.05, |seed| run.mean(seed, |ended| Some(sojourn(ended))));
    // A job of size x takes x / (1 - load). Replay the random stream to recover the sizes.
    let sojourn_of_long = |seed| {
        let mut services = Stream::new(Seed(seed), Purpose::Processor, 0);
        let sizes: Vec<u64> =
            (0..run.jobs).map(|_| run.service.draw(services.next_u64())).collect();
        run.mean(seed, |ended| (sizes[ended.job.0 as usize] > UNIT).then(|| sojourn(ended)))
    };
    check("M/G/1-PS: W of size 5.5", 5.5 / 0.3, 0.05, sojourn_of_long);
}

/// Distributes jobs round robin over `n` stations, and returns the mean sojourn time.
fn round_robin(seed: u64, n: usize, load: f64, jobs: usize) -> f64 {
    let (gap, service) =
        (exponential(1.0 / (load * n as f64)).compile(), exponential(1.0).compile());
    let stream = |purpose| Stream::new(Seed(seed), purpose, 0);
    let (mut gaps, mut services) = (stream(Purpose::Arrival), stream(Purpose::Processor));
    let mut stations = vec![Station::new(&servers(1)); n];
    let (mut now, mut sum, mut count) = (0, 0.0, 0);
    for job in 0..jobs {
        now += gap.draw(gaps.next_u64());
        let station = &mut stations[job % n];
        for ended in station.finish(LocalTime(now)) {
            (sum, count) = (sum + sojourn(&ended), count + 1);
        }
        let demand = Span(service.draw(services.next_u64()));
        station.arrive(LocalTime(now), (job as u64, false), demand, 0).unwrap();
    }
    sum / f64::from(count)
}

#[test]
#[ignore = "full tier"]
fn round_robin_matches_erlang_arrivals() {
    for (n, expected) in [(2, 3.84398), (10, 2.92227)] {
        check("E_n/M/1 .8: W", expected, 0.05, |seed| round_robin(seed, n, 0.8, 50_000));
    }
}

#[test]
#[ignore = "full tier"]
fn priority_waits_match_cobham() {
    let run = Run::new(discipline(Discipline::Priority), 0.7, &exponential(1.0), 60_000);
    for (is_low_priority, expected) in [(false, 1.07692), (true, 3.58974)] {
        let wait_of_class =
            |ended: &CompletedJob<Job>| (ended.job.1 == is_low_priority).then(|| wait(ended));
        check("Cobham .7: Wq", expected, 0.06, |seed| run.mean(seed, wait_of_class));
    }
    // The mean wait is the same under every non-preemptive discipline that ignores job sizes.
    let run = Run::new(discipline(Discipline::Lifo), 0.7, &exponential(1.0), 60_000);
    check("M/M/1-LIFO .7: Wq", 2.33333, 0.05, |seed| run.mean(seed, |ended| Some(wait(ended))));
}
