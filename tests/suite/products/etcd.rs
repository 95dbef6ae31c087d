//! Failover under the etcd profile, compared with 100 leader crashes of etcd 3.4.23.

use rehearsal::sim::record::RunVerdict;

use crate::suite::support::{bundled, from_text, run, run_expecting};

const SCENARIO: &str = include_str!("../../cases/products/etcd-failover.toml");
const MEASURED: &str = include_str!("../../products/etcd-failover.txt");
const SEEDS: usize = 1000;

/// The sorted failover times in milliseconds, and how many failovers needed a second term.
fn failovers(text: &str) -> (Vec<i64>, usize) {
    let whole = from_text("etcd", text);
    let (healthy, _) = text.split_once("[[fault]]").unwrap();
    let until_crash = from_text("etcd", &healthy.replace("12s", "6s"));
    let (mut times, mut second_terms) = (Vec::new(), 0);
    for seed in 0..SEEDS as u64 {
        let [after, before] = [&whole, &until_crash].map(|loaded| run(loaded, seed).head.metrics);
        times.push(after["failover_ns"] / 1_000_000);
        second_terms +=
            usize::from(after["epochs_without_leader"] > before["epochs_without_leader"]);
    }
    times.sort_unstable();
    (times, second_terms)
}

/// The exact 95% confidence interval for the 8 of 100 measured failovers that needed a second term,
/// scaled to 1000 seeds.
const SECOND_TERMS: std::ops::RangeInclusive<usize> = 35..=152;

#[test]
#[ignore = "full tier"]
fn failover_matches_etcd() {
    let parse = |time: &str| time.trim_end_matches('*').parse().unwrap();
    let measured: Vec<i64> = MEASURED.split_whitespace().map(parse).collect();
    assert_eq!((measured.len(), MEASURED.matches('*').count()), (100, 8));
    let (times, second_terms) = failovers(SCENARIO);
    let cdf = |all: &[i64], at| all.iter().filter(|time| **time <= at).count() * 1000 / all.len();
    let gaps =
        times.iter().chain(&measured).map(|at| cdf(&times, *at).abs_diff(cdf(&measured, *at)));
    let distance = gaps.max().unwrap();
    let percentiles = [10, 50, 90].map(|percent| times[SEEDS * percent / 100]);
    println!("p10, p50, p90: {percentiles:?}, second terms: {second_terms}, distance: {distance}");
    assert!(SECOND_TERMS.contains(&second_terms));
    // The Kolmogorov-Smirnov test at the 5% level: 1.36 * sqrt(1/100 + 1/1000), in thousandths.
    assert!(distance < 143);
}

#[test]
#[ignore = "full tier"]
fn exact_timers_lack_the_second_terms() {
    let exact = "raft = { heartbeat = '100ms', election_timeout = '1s..2s', \
                 check_quorum = true, leader_stickiness = true }";
    let (times, second_terms) = failovers(&SCENARIO.replace("raft.profile = \"etcd-3.4\"", exact));
    let percentiles = [10, 50, 90].map(|percent| times[SEEDS * percent / 100]);
    println!("p10, p50, p90: {percentiles:?}, second terms: {second_terms}");
    assert!(second_terms < *SECOND_TERMS.start());
}

#[test]
#[ignore = "full tier"]
fn a_swarm_passes_with_ticks() {
    let ticks = bundled("raft/swarm", &["raft.profile=etcd-3.4".to_owned()]);
    for seed in 0..10 {
        run_expecting(RunVerdict::Pass, &ticks[0], seed, "with ticks");
    }
}
