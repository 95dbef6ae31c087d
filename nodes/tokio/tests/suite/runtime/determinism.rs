//! The same seed gives the same run, and a program for which it does not is reported.
#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{SystemTime, UNIX_EPOCH};

use rehearsal_tokio::experiments::guided::Guided;
use rehearsal_tokio::prelude::*;
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::sleep;

use super::{Any, Request, load_text, millis, scenario, traced};

const FAULTS: &str = "duration = '3s'\ncluster.servers = 3\n\
    [[fault]]\nevery = '700ms'\ncrash = 'any'\nrestart_after = '100ms'";

/// A program whose timing depends on every source of randomness that is controlled.
fn noisy() -> String {
    fn noise() -> u64 {
        let first = HashSet::<u64>::from_iter(0..50).into_iter().next().unwrap();
        let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().subsec_micros();
        (first + rand::random_range(0..50) + u64::from(wall)) % 47
    }
    scenario(FAULTS, |_| async {
        loop {
            let mut tasks = JoinSet::new();
            for _ in 0..3 {
                tasks.spawn(async {
                    tokio::select! {
                        () = async {} => noise(),
                        blocking = spawn_blocking(noise) => blocking.unwrap(),
                    }
                });
            }
            let delay = tasks.join_next().await.unwrap()?;
            tracing::info!(delay);
            sleep(millis(delay + 1)).await;
        }
    })
}

fn digests(scenario: &str, seeds: impl Iterator<Item = u64>) -> BTreeMap<u64, String> {
    seeds.map(|seed| (seed, run::<Any>(scenario, seed).head.digest.to_string())).collect()
}

#[test]
#[ignore = "the child process of another test"]
fn print_digests_in_reverse_order() {
    println!("{:?}", digests(&noisy(), (0..12).rev()));
}

#[test]
fn digests_are_the_same_across_processes_threads_and_seed_orders() {
    let scenario = noisy();
    let expected = digests(&scenario, 0..12);
    assert_eq!(BTreeSet::from_iter(expected.values()).len(), 12);

    let on_four_threads = std::thread::scope(|scope| {
        let scenario = &scenario;
        let threads =
            [0, 1, 2, 3].map(|n| scope.spawn(move || digests(scenario, (n..12).step_by(4))));
        BTreeMap::from_iter(threads.into_iter().flat_map(|thread| thread.join().unwrap()))
    });
    assert_eq!(on_four_threads, expected);

    let mut child = Command::new(std::env::current_exe().unwrap());
    let child = child.args(["print_digests_in_reverse_order", "--ignored", "--nocapture"]);
    let output = String::from_utf8(child.output().unwrap().stdout).unwrap();
    assert!(output.contains(&format!("{expected:?}")), "{output}");

    assert_eq!(traced(&scenario, 5).head.digest.to_string(), expected[&5]);
    check(&scenario, 0..20, &[entry::<Any>()]);
}

fn with_static_counter() -> String {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    scenario("duration = '10s'", |_| async {
        tokio::spawn(async { sleep(millis(1 + NEXT.fetch_add(1, Relaxed) % 997)).await }).await?;
        std::future::pending().await
    })
}

#[track_caller]
fn assert_names(failure: &str, source: &str) {
    assert!(failure.contains("violated: deterministic"), "{failure}");
    assert!(failure.contains(&format!("The likely source is {source}")), "{failure}");
}

#[test]
fn every_kind_of_campaign_reports_a_static_counter() {
    let (scenario, catalog) = (with_static_counter(), [entry::<Any>()]);
    for seeds in [Vec::from_iter(0..2), vec![2; 20]] {
        let failure = try_check(&scenario, seeds, &catalog).unwrap_err();
        assert_names(&failure, "state outside the simulation: a static counter");
        assert!(failure.contains(&format!("polls the task spawned at {}", file!())), "{failure}");
    }

    let settings = scenario.lines().nth(1).unwrap().replace("any.", "[any]\n");
    let failure = Scenarios::new(catalog[0]).tables(&settings).regressions(None).run().unwrap_err();
    assert_names(&failure.to_string(), "state outside the simulation");

    let loaded = load_text(scenario.as_bytes(), &Request::of("test"), &catalog).unwrap();
    let found = Guided::default().runs(500).search(&loaded).unwrap().counterexample.unwrap();
    assert_eq!(found.record.head.violations[0].property, "deterministic");
}

#[test]
fn lazy_initialization_is_named() {
    static IS_INITIALIZED: AtomicU64 = AtomicU64::new(0);
    let scenario = scenario("duration = '1s'", |_| async {
        sleep(millis(1 + IS_INITIALIZED.swap(1, Relaxed))).await;
        Ok(())
    });
    assert_names(
        &try_check(&scenario, [1], &[entry::<Any>()]).unwrap_err(),
        "a static that the first",
    );
}

#[test]
fn a_thread_is_named() {
    let scenario = scenario("duration = '1s'", |_| async {
        let delay = std::thread::spawn(|| rand::random_range(1..900)).join().unwrap();
        sleep(millis(delay)).await;
        Ok(())
    });
    assert_names(&try_check(&scenario, [1, 17], &[entry::<Any>()]).unwrap_err(), "a thread that");
}

#[test]
fn a_violation_mentions_memory_that_nodes_share() {
    static SHARED: tokio::sync::Notify = tokio::sync::Notify::const_new();
    let scenario = scenario("duration = '1s'\ncluster.servers = 2", |node| async move {
        if node.index() == 0 {
            SHARED.notified().await;
        }
        sleep(millis(5)).await;
        SHARED.notify_waiters();
        panic!("stop")
    });
    let message = &run::<Any>(&scenario, 1).head.violations[0].message;
    assert!(message.contains("warning: the program shares memory"), "{message}");
}
