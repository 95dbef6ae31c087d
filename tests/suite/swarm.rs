//! Tests of swarms, which generate a scenario with random settings and faults for each seed.

use std::collections::BTreeMap;

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::{Loaded, Request, load, load_text};
use rehearsal::sim::plan::{Plan, RunOptions};
use rehearsal::sim::record::{Record, RowKind, RunVerdict};

fn swarm(set: &[&str], bug: &[&str]) -> Loaded {
    let own = |list: &[&str]| list.iter().map(|one| (*one).to_owned()).collect::<Vec<String>>();
    let (set, bug) = (own(set), own(bug));
    let request = Request { set: &set, bug: &bug, ..Request::of("raft/swarm") };
    load(&request, CATALOG).expect("the bundled swarm loads")
}

fn run(loaded: &Loaded, plan: &Plan, seed: u64, watch: &RunOptions) -> Record {
    (loaded.entry.run)(plan, seed, watch)
}

#[test]
#[ignore = "full tier"]
fn a_saved_generated_scenario_replays_with_the_same_digest() {
    let loaded = swarm(&[], &[]);
    for seed in 0..12 {
        let drawn =
            loaded.swarm_scenario(seed).expect("a swarm").expect("the generated scenario is valid");
        let request = Request::of("results/drawn.toml");
        let saved = load_text(drawn.text.as_bytes(), &request, CATALOG)
            .unwrap_or_else(|report| panic!("seed {seed}:\n{report}\n{}", drawn.text));
        assert_eq!(saved.plan.seed, seed, "the saved scenario keeps its seed");
        let first = run(&loaded, &drawn.plan, seed, &RunOptions::QUIET);
        let again = run(&saved, &saved.plan, saved.plan.seed, &RunOptions::TRACED);
        assert_eq!(first.head.digest, again.head.digest, "seed {seed}:\n{}", drawn.text);
    }
}

/// Maps each delivered message's ID to its delay. For a duplicated message, the first copy counts.
fn delays(record: &Record) -> BTreeMap<String, u64> {
    let mut sent = BTreeMap::new();
    let mut delays = BTreeMap::new();
    for row in record.trace.rows() {
        match row.kind {
            RowKind::Send => {
                sent.insert(row.address().to_string(), row.at_ns);
            }
            RowKind::Deliver => {
                let address = row.address().to_string();
                if let Some(at) = sent.get(&address) {
                    delays.entry(address).or_insert(row.at_ns - at);
                }
            }
            _ => {}
        }
    }
    delays
}

/// Random draws are keyed by message, so removing one fault must leave at least 90% of the delays
/// unchanged among the messages that both runs send. Faults that alter delays are not generated
/// here.
#[test]
#[ignore = "full tier"]
fn deleting_a_fault_changes_few_message_delays() {
    let families = "swarm.families=[\"crash\", \"pause\", \"partition\", \"one-way\", \"loss\"]";
    let loaded = swarm(&[families, "swarm.profiles={ everything = 1 }", "swarm.sizes=[5]"], &[]);
    let mut compared = 0;
    for seed in 0..4 {
        let drawn =
            loaded.swarm_scenario(seed).expect("a swarm").expect("the generated scenario is valid");
        let whole = delays(&run(&loaded, &drawn.plan, seed, &RunOptions::TRACED));
        for left_out in 0..drawn.plan.faults.len() - 1 {
            let mut fewer = drawn.plan.clone();
            fewer.faults.remove(left_out);
            let part = delays(&run(&loaded, &fewer, seed, &RunOptions::TRACED));
            let both: Vec<(u64, u64)> =
                whole.iter().filter_map(|(at, one)| Some((*one, *part.get(at)?))).collect();
            let same = both.iter().filter(|(one, other)| one == other).count();
            assert!(both.len() > 500, "seed {seed}: {} messages are in both", both.len());
            assert!(
                same * 10 >= both.len() * 9,
                "seed {seed} without fault {left_out}: {same} of {} delays are the same",
                both.len()
            );
            compared += 1;
        }
    }
    assert!(compared >= 16, "{compared} runs were compared");
}

/// The seed determines the generated scenario, profiles occur with their configured weights, and
/// the workload and expectations are never randomized.
#[test]
#[ignore = "full tier"]
fn seeds_generate_varied_scenarios_with_the_configured_weights() {
    let loaded = swarm(&[], &[]);
    let generate = |seed| {
        loaded.swarm_scenario(seed).expect("a swarm").expect("the generated scenario is valid")
    };
    let mut profiles: BTreeMap<&str, u32> = BTreeMap::new();
    let mut families: BTreeMap<&str, u32> = BTreeMap::new();
    let mut sizes: BTreeMap<usize, u32> = BTreeMap::new();
    for seed in 0..600 {
        let drawn = generate(seed);
        *profiles.entry(drawn.profile).or_default() += 1;
        drawn.families.iter().for_each(|family| *families.entry(family).or_default() += 1);
        let servers = drawn.plan.nodes.iter().filter(|node| node.role == 0).count();
        *sizes.entry(servers).or_default() += 1;
        assert_eq!(drawn.plan.expectations, loaded.plan.expectations);
        assert_eq!(drawn.plan.workload, loaded.plan.workload);
        if drawn.profile == "calm" {
            assert!(drawn.plan.faults.is_empty(), "{}", drawn.text);
        }
    }
    assert_eq!(generate(7).text, generate(7).text);
    assert_ne!(generate(7).text, generate(8).text);
    // The weights are 60%, 20%, 15% and 5%. The tolerance is five standard deviations.
    let near = |name: &str, expected: u32, by: u32| {
        let found = profiles.get(name).copied().unwrap_or(0);
        assert!(found.abs_diff(expected) <= by, "{name}: {found} of 600");
    };
    near("swarm", 360, 60);
    near("points", 120, 49);
    near("everything", 90, 44);
    near("calm", 30, 27);
    assert!((1..=7).all(|size| sizes[&size] > 40), "{sizes:?}");
    assert!(families.len() >= 27, "{families:?}");
    assert!(families.values().all(|count| *count > 100), "{families:?}");
    assert!(!families.contains_key("wipe"), "`wipe` exceeds Raft's fault model");
}

/// Each of two planted bugs is detected with a known seed. If the generator changes, find new seeds
/// with `sweep --fail-fast`.
#[test]
fn generated_scenarios_detect_planted_bugs() {
    for (bug, seed, property) in [
        ("ack-before-sync", ACK_BEFORE_SYNC, "leader_completeness"),
        ("vote-not-persisted", VOTE_NOT_PERSISTED, "one_vote"),
    ] {
        let loaded = swarm(&[], &[bug]);
        let plan = loaded.plan_for(seed).expect("the generated scenario is valid");
        let record = run(&loaded, &plan, seed, &RunOptions::QUIET);
        let found: Vec<&str> =
            record.head.violations.iter().map(|found| found.property.as_str()).collect();
        assert_eq!(record.head.verdict, RunVerdict::Fail, "{bug} with seed {seed}");
        assert!(found.contains(&property), "{bug} with seed {seed}: {found:?}");
    }
}

const ACK_BEFORE_SYNC: u64 = 93;
const VOTE_NOT_PERSISTED: u64 = 2;

#[test]
fn listed_roles_get_node_faults() {
    let generated = |roles: &str| -> String {
        let loaded =
            &crate::suite::support::bundled("paxos/swarm", &[format!("swarm.roles={roles}")])[0];
        (0..20).map(|seed| loaded.swarm_scenario(seed).unwrap().unwrap().text).collect()
    };
    let (with, without) = (generated("learners"), generated("acceptors"));
    for kind in ["crash", "pause", "isolate"] {
        let fault = format!("{kind} = \"learner1\"");
        assert!(with.matches(&fault).count() > without.matches(&fault).count(), "{kind}");
    }
}
