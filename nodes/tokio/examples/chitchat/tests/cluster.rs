//! chitchat converges after faults, detects failures and is deterministic.

use chitchat_example::Cluster;
use rehearsal_tokio::prelude::*;

const SWARM: &str = include_str!("../scenarios/swarm.toml");

#[test]
fn the_cluster_converges_after_random_faults() {
    let seeds = std::env::var("SEEDS").map_or(10, |text| text.parse().unwrap());
    check(SWARM, 0..seeds, &[entry::<Cluster>()]);
}

#[test]
fn a_reused_generation_is_found() {
    let text = format!("{SWARM}\n[chitchat]\nreuse_generation = true");
    let violation = (0..20).find_map(|seed| run::<Cluster>(&text, seed).head.violations.pop());
    assert!(violation.unwrap().message.contains("the live servers and their keys"));
}

#[test]
fn an_isolated_server_is_marked_dead_and_returns() {
    let metrics = |faults: &str| {
        let head =
            run::<Cluster>(&format!("protocol = 'chitchat'\nduration = '52s'\n{faults}"), 1).head;
        (head.metrics["departures"], head.metrics["converged"])
    };
    assert_eq!(metrics(""), (0, 5));
    // Four servers lose n2, and n2 loses four.
    assert_eq!(metrics("[[fault]]\nat = '10s'\nfor = '15s'\nisolate = 'n2'"), (8, 5));
}

/// chitchat picks its peers from a `HashSet` with `rand::rng()`.
#[test]
fn a_seed_determines_the_run() {
    let digest = |seed| {
        run::<Cluster>("protocol = 'chitchat'\nduration = '10s'\nnetwork.latency = '1ms'", seed)
            .head
            .digest
    };
    let [first, other, again] = [1, 2, 1].map(digest);
    assert_eq!(first, again);
    assert_ne!(first, other);
}
