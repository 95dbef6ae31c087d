//! Checks that Raft behaves the same when embedded in the controller as when it runs alone.

use rehearsal_protocols_testing::plan;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::{Fault, Plan, PlannedFault, RunOptions, Target};
use rehearsal_sim::record::{Record, RunVerdict};
use rehearsal_sim::time::{SimTime, Span};

fn raft() -> &'static Entry {
    &rehearsal_protocols_consensus::entries::RAFT
}
fn controller() -> &'static Entry {
    &rehearsal_protocols_coordination::entries::CONTROLLER
}

/// A plan in which the leader crashes twice under load.
fn leader_faults(entry: &Entry, counts: &[u32]) -> Plan {
    let crash = |at: u64| {
        let at = SimTime::ZERO + Span::secs(at);
        PlannedFault::once(at, Some(Span::millis(800)), Fault::Crash(Target::Leader))
    };
    plan(entry, counts, vec![crash(4), crash(8)])
}

fn run(entry: &Entry, counts: &[u32], seed: u64) -> Record {
    (entry.run)(&leader_faults(entry, counts), seed, &RunOptions::QUIET)
}

/// Equal digests mean that both runs have the same events at the same times.
#[test]
#[ignore = "full tier"]
fn embedding_raft_does_not_change_its_digest() {
    for seed in 0..20 {
        let (alone, embedded) = (run(raft(), &[5, 4], seed), run(controller(), &[5, 4, 0], seed));
        assert_eq!(alone.head.digest, embedded.head.digest, "seed {seed}");
        assert_eq!(alone.head.operations, embedded.head.operations, "seed {seed}");
    }
}

/// The commands to brokers are extra traffic, which must not affect Raft's elections or log.
#[test]
#[ignore = "full tier"]
fn broker_commands_do_not_affect_elections() {
    for seed in 0..20 {
        let (alone, embedded) = (run(raft(), &[5, 4], seed), run(controller(), &[5, 4, 3], seed));
        assert_eq!(embedded.head.verdict, RunVerdict::Pass, "{:?}", embedded.head.violations);
        let metric = |record: &Record, name: &str| record.head.metrics[name];
        for name in ["elections", "elections_started", "entries_appended"] {
            assert_eq!(metric(&alone, name), metric(&embedded, name), "seed {seed}: {name}");
        }
        assert_eq!(alone.head.operations, embedded.head.operations, "seed {seed}");
        assert!(metric(&embedded, "orders_obeyed") > 100, "seed {seed}");
    }
}
