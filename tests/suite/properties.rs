//! Property tests of Raft over random clusters, networks, workloads and faults.
//!
//! A failing case is shrunk and printed as a scenario. Save it in `tests/found` if it needs a
//! planted bug, or as a regression test once a real bug is fixed.
//!
//! The cases are the same in every run. `REHEARSAL_CASES_SEED=7` generates different ones,
//! `PROPTEST_CASES=10000` generates more, and `REHEARSAL_BUG=ack-before-sync` enables a planted
//! bug:
//!
//! ```text
//! REHEARSAL_BUG=ack-before-sync PROPTEST_CASES=10000 cargo test --release --test main properties::random_faults -- --include-ignored
//! ```

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

use proptest::test_runner::{Config, RngAlgorithm, TestCaseError, TestError, TestRng, TestRunner};
use rehearsal::sim::plan::RunOptions;
use rehearsal::sim::record::{Record, RunVerdict, ViolationKind};

use crate::suite::raft_generator::{Ending, RaftScenario, any_scenario};
use crate::suite::support::{files, from_text, plan_of, untraced};

/// Checks `property` on many random scenarios. On a failure, panics with the `text` of the smallest
/// failing one.
#[track_caller]
fn check(
    property: impl Fn(&RaftScenario) -> Result<(), String>,
    text: impl Fn(&RaftScenario) -> String,
) {
    let number = |name: &str| std::env::var(name).ok().and_then(|text| text.parse::<u64>().ok());
    let cases = u32::try_from(number("PROPTEST_CASES").unwrap_or(512)).expect("fewer than 2^32");
    let config =
        Config { cases, failure_persistence: None, max_shrink_iters: 4096, ..Config::default() };
    let mut seed = [0; 32];
    seed[..8].copy_from_slice(&number("REHEARSAL_CASES_SEED").unwrap_or(0).to_le_bytes());
    let rng = TestRng::from_seed(RngAlgorithm::ChaCha, &seed);
    let ran = Cell::new(0);
    let first_failure = Cell::new(None);
    let outcome = TestRunner::new_with_rng(config, rng).run(&any_scenario(), |scenario| {
        ran.set(ran.get() + 1);
        property(&scenario).map_err(|why| {
            first_failure.set(first_failure.get().or(Some(ran.get())));
            TestCaseError::fail(why)
        })
    });
    match outcome {
        Ok(()) => {}
        Err(TestError::Fail(why, scenario)) => {
            let (why, scenario) = smallest(why.to_string(), scenario, &property);
            let cases = first_failure.get().unwrap_or(ran.get());
            panic!("{why}\nThe scenario, found in case {cases}:\n\n{}", text(&scenario))
        }
        Err(TestError::Abort(why)) => panic!("{why}"),
    }
}

/// Removes faults and links from a failing scenario for as long as it still fails.
///
/// Proptest removes elements only before it shrinks the remaining values, so elements that were
/// needed then may be redundant afterwards.
fn smallest(
    mut why: String,
    mut scenario: RaftScenario,
    property: &impl Fn(&RaftScenario) -> Result<(), String>,
) -> (String, RaftScenario) {
    while let Some((smaller, reason)) =
        scenario.smaller().into_iter().find_map(|one| property(&one).err().map(|why| (one, why)))
    {
        (scenario, why) = (smaller, reason);
    }
    (why, scenario)
}

fn planted_bugs() -> Vec<String> {
    std::env::var("REHEARSAL_BUG").into_iter().collect()
}

/// Fails on a safety violation or a panic. Only these count as detecting a planted bug.
fn is_safe(record: &Record) -> Result<(), String> {
    let unsafe_kinds = [ViolationKind::Safety, ViolationKind::Panic];
    match record.head.violations.iter().find(|v| unsafe_kinds.contains(&v.kind)) {
        Some(v) => Err(format!("{} at {} ns: {}", v.property, v.at_ns, v.message)),
        None => Ok(()),
    }
}

fn run(text: &str, watch: &RunOptions) -> Record {
    let loaded = from_text("random/rehearsal", text);
    (loaded.entry.run)(&plan_of(&loaded, loaded.plan.seed), loaded.plan.seed, watch)
}

/// Checks that all properties and expectations held, and that the message and operation counters
/// are consistent.
fn check_record(record: &Record) -> Result<(), String> {
    let head = &record.head;
    if head.verdict != RunVerdict::Pass && !rehearsal_experiments::evidence::is_unexercised(head) {
        let mut problems: Vec<String> = head
            .violations
            .iter()
            .map(|v| format!("{:?} {} at {} ns: {}", v.kind, v.property, v.at_ns, v.message))
            .collect();
        let unknown = head.expectations.iter().filter(|m| m.holds.is_none());
        problems.extend(unknown.map(|m| format!("{}: {}", m.expect, m.measured)));
        return Err(format!("{:?}: {}", head.verdict, problems.join("; ")));
    }
    let m = &head.messages;
    let (created, accounted_for) =
        (m.sent + m.duplicated, m.delivered + m.dropped.total() + m.in_flight);
    let ops = &head.operations;
    let ended = ops.ok + ops.failed + ops.unknown;
    if created != accounted_for || ops.called != ended || head.latency_ns.count != ops.ok {
        return Err(format!("inconsistent counters: {m:?} {ops:?} {:?}", head.latency_ns));
    }
    Ok(())
}

/// Metrics summed over all cases, to check that the random scenarios really exercise faults.
#[derive(Default)]
struct Coverage(RefCell<BTreeMap<String, u64>>);

impl Coverage {
    fn add(&self, record: &Record) {
        let mut sums = self.0.borrow_mut();
        let mut add = |name: &str, value: i64| {
            *sums.entry(name.to_owned()).or_default() += u64::try_from(value).unwrap_or(0);
        };
        for (name, value) in &record.head.metrics {
            add(name, *value);
        }
        let head = &record.head;
        add("ok", i64::try_from(head.operations.ok).unwrap_or(0));
        add("legally stuck", i64::from(head.legally_stuck.is_some()));
        add("several elections", i64::from(head.metrics.get("elections").is_some_and(|n| *n > 1)));
        add("runs", 1);
    }

    #[track_caller]
    fn assert_at_least(&self, per_hundred_runs: &[(&str, u64)]) {
        let sums = self.0.borrow();
        for (name, least) in per_hundred_runs {
            let (found, runs) = (sums.get(*name).copied().unwrap_or(0), sums["runs"]);
            assert!(found * 100 >= least * runs, "only {found} {name} in {runs} runs: {sums:?}");
        }
    }
}

#[test]
#[ignore = "full tier"]
fn random_faults_violate_no_property() {
    let bugs = planted_bugs();
    let text = |scenario: &RaftScenario| scenario.toml(Ending::Open, &bugs);
    let coverage = Coverage::default();
    check(
        |scenario| {
            let record = run(&text(scenario), &RunOptions::QUIET);
            coverage.add(&record);
            if bugs.is_empty() { check_record(&record) } else { is_safe(&record) }
        },
        text,
    );
    coverage.assert_at_least(&[
        ("ok", 10_000),
        ("crashes", 100),
        ("restarts", 50),
        ("pauses", 30),
        ("partitions", 30),
        ("loss_windows", 10),
        ("latency_windows", 10),
        ("messages_lost", 1_000),
        ("messages_duplicated", 1_000),
        ("append_rejections", 10),
        ("several elections", 40),
        ("legally stuck", 5),
    ]);
}

#[test]
#[ignore = "full tier"]
fn random_faults_are_followed_by_full_recovery() {
    let bugs = planted_bugs();
    let text = |scenario: &RaftScenario| scenario.toml(Ending::Healed, &bugs);
    let coverage = Coverage::default();
    check(
        |scenario| {
            let record = run(&text(scenario), &RunOptions::QUIET);
            coverage.add(&record);
            check_record(&record)?;
            match &record.head.legally_stuck {
                Some(why) => Err(format!("stalled although all servers are up: {why}")),
                None => Ok(()),
            }
        },
        text,
    );
    coverage.assert_at_least(&[("ok", 20_000), ("restarts", 100), ("several elections", 40)]);
}

#[test]
#[ignore = "full tier"]
fn a_seed_gives_the_same_run_with_and_without_a_trace() {
    let bugs = planted_bugs();
    let text = |scenario: &RaftScenario| scenario.toml(Ending::Open, &bugs);
    check(
        |scenario| {
            let text = text(scenario);
            let (quiet, traced) = (run(&text, &RunOptions::QUIET), run(&text, &RunOptions::TRACED));
            if traced.trace.is_empty() || !quiet.trace.is_empty() {
                return Err("only the traced run has a trace".to_owned());
            }
            let digests = (quiet.head.digest.clone(), traced.head.digest.clone());
            if digests.0 != digests.1 {
                return Err(format!("the digests differ: {digests:?}"));
            }
            let (quiet, traced) = (untraced(quiet), untraced(traced));
            if quiet != traced {
                return Err(format!("the records differ:\n{quiet:?}\n{traced:?}"));
            }
            Ok(())
        },
        text,
    );
}

/// Each scenario in `tests/found` must violate the property named in its header, and pass without
/// its planted bug.
#[test]
fn saved_counterexamples_still_detect_their_bugs() {
    let found = files("tests/found");
    for file in &found {
        let (name, text) = (file.display(), std::fs::read_to_string(file).unwrap());
        let header = text.lines().find_map(|line| line.strip_prefix("# Violates: "));
        let property = header.unwrap_or_else(|| panic!("{name} lacks \"# Violates: ...\""));
        let mut loaded = from_text("tests/found", &text);
        assert!(!loaded.plan.bugs.is_empty(), "{name} plants no bug");
        let run = |plan| (loaded.entry.run)(plan, loaded.plan.seed, &RunOptions::QUIET);
        let violations = run(&loaded.plan).head.violations;
        let is_it = violations.first().is_some_and(|violation| {
            violation.property == property && violation.kind == ViolationKind::Safety
        });
        assert!(is_it, "{name} must violate {property} first, but has {violations:#?}");
        let plan = {
            loaded.plan.bugs.clear();
            &loaded.plan
        };
        let healthy = (loaded.entry.run)(plan, plan.seed, &RunOptions::QUIET);
        check_record(&healthy).unwrap_or_else(|why| panic!("{name} without its bug: {why}"));
    }
    assert!(found.len() >= 2, "one file for each of Raft's planted bugs");
}
