//! Tests of mixed-version clusters, in which a node has its own settings (`[node.n3.raft]`) or
//! planted bugs.

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::protocols::raft::Config;
use rehearsal::scenarios::shrink::Budget;
use rehearsal::scenarios::{Loaded, Request, load};
use rehearsal::sim::plan::{Plan, PlannedNode, RunOptions};
use rehearsal::sim::record::{Record, RunVerdict};

use crate::suite::support::from_text;

fn loaded(source: &str, set: &[&str], bug: &[&str]) -> Loaded {
    let own = |list: &[&str]| list.iter().map(|one| (*one).to_owned()).collect::<Vec<String>>();
    let (set, bug) = (own(set), own(bug));
    let request = Request { set: &set, bug: &bug, ..Request::of(source) };
    load(&request, CATALOG).unwrap_or_else(|report| panic!("{}", report.render(false)))
}

fn run(loaded: &Loaded, plan: &Plan, seed: u64) -> Record {
    (loaded.entry.run)(plan, seed, &RunOptions::QUIET)
}

/// Returns a node's own Raft configuration, or `None` if it uses the cluster's.
fn config(node: &PlannedNode) -> Option<&Config> {
    node.config.as_ref().map(|config| config.0.downcast_ref().expect("it runs Raft"))
}

#[test]
#[ignore = "full tier"]
fn an_override_equal_to_the_cluster_setting_changes_nothing() {
    let same =
        ["node.n2.raft.heartbeat=50ms", "node.client1.raft.pre_vote=false", "node.n3.bug=[]"];
    let (plain, overridden) =
        (loaded("raft/leader-crash", &[], &[]), loaded("raft/leader-crash", &same, &[]));
    assert_eq!(overridden.plan.nodes.iter().filter(|node| node.config.is_some()).count(), 2);
    for seed in 1..=3 {
        let [plain, overridden] = [&plain, &overridden].map(|one| run(one, &one.plan, seed));
        assert_eq!(plain.head.digest, overridden.head.digest, "seed {seed}");
        assert_eq!(plain.head.metrics, overridden.head.metrics, "seed {seed}");
    }
}

/// A node's `bug` list replaces the cluster's list, so an empty one models a single patched server.
#[test]
#[ignore = "full tier"]
fn a_per_node_bug_list_replaces_the_cluster_list() {
    let bug_counts = |set: &[&str], bug: &[&str]| {
        let plan = loaded("raft/leader-crash", set, bug).plan;
        (plan.bugs.len(), plan.nodes[2].bugs.as_ref().map(Vec::len), plan.nodes[3].bugs.clone())
    };
    assert_eq!(bug_counts(&["node.n3.bug=votes-per-reply"], &[]), (0, Some(1), None));
    assert_eq!(bug_counts(&["node.n3.bug=[]"], &["votes-per-reply"]), (1, Some(0), None));
    let on = |set: &str, bug: &[&str]| {
        let loaded = loaded("raft/leader-crash", &[set], bug);
        run(&loaded, &loaded.plan, 1).head.metrics.get("bug_evaluations").copied()
    };
    assert!(on("node.n1.bug=old-leader-obeyed", &[]) > Some(0));
    assert_eq!(on("node.n1.bug=[]", &[]), None);
    let (all, but_one) =
        (on("seed=1", &["old-leader-obeyed"]), on("node.n1.bug=[]", &["old-leader-obeyed"]));
    assert!(all > but_one && but_one > Some(0), "{all:?} {but_one:?}");
}

/// A swarm varies the cluster size and the timeouts. It keeps each per-node override that still
/// applies to the generated scenario.
#[test]
#[ignore = "full tier"]
fn a_swarm_keeps_per_node_overrides() {
    let own = ["node.n3.raft.noop_at_term_start=false", "node.n3.raft.heartbeat=149ms"];
    let clock = "node.n5.clock.drift=100ppm";
    let swarm = loaded("raft/swarm", &[own[0], own[1], clock], &[]);
    let (mut with, mut without) = (0, 0);
    for seed in 0..40 {
        let drawn =
            swarm.swarm_scenario(seed).expect("a swarm").unwrap_or_else(|r| panic!("{seed}: {r}"));
        let plan = &drawn.plan;
        let has_fifth = plan.nodes.iter().any(|node| node.name == "n5");
        assert_eq!(plan.nodes.iter().any(|node| node.clock.is_some()), has_fifth);
        let Some(own) = plan.nodes.iter().find_map(config) else {
            without += 1;
            continue;
        };
        with += 1;
        let all: &Config = plan.config.0.downcast_ref().expect("it runs Raft");
        // All other settings are generated once for the whole cluster, so they stay compatible.
        assert_eq!(*own, Config { noop_at_term_start: false, ..all.clone() }, "{}", drawn.text);
        if seed < 8 {
            let kept = from_text("drawn.toml", &drawn.text);
            let [first, again] = [plan, &kept.plan].map(|plan| run(&kept, plan, seed).head.digest);
            assert_eq!(first, again, "{}", drawn.text);
        }
    }
    assert!(with > 10 && without > 5, "{with} scenarios with n3, {without} without");
}

/// Shrinking keeps the per-node override that causes the failure, and removes the irrelevant one.
#[test]
#[ignore = "full tier"]
fn shrinking_keeps_only_the_relevant_per_node_override() {
    let set = ["node.n5.bug=old-pre-vote-ignored", "node.n3.raft.conflict_hints=true"];
    let mixed = loaded("raft/rolling-upgrade", &set, &[]);
    let small =
        rehearsal::shrink_loaded(&mixed, 1, CATALOG, Budget { runs: 400, ..Budget::default() });
    let small = small.unwrap_or_else(|why| panic!("{why:?}"));
    assert!(small.text.contains("old-pre-vote-ignored"), "{}", small.text);
    assert!(!small.text.contains("conflict_hints"), "{}", small.text);
    let again = from_text("small.toml", &small.text);
    assert_eq!(
        run(&again, &again.plan, small.seed).head.verdict,
        RunVerdict::Fail,
        "{}",
        small.text
    );
}
