//! Checks that an alias means exactly what its released name means.

use rehearsal::protocols::catalog::CATALOG;
use rehearsal_scenarios::{Loaded, Report, Request, load_text};

fn load(protocol: &str, body: &str, set: &[&str]) -> Result<Loaded, Report> {
    let text = format!("protocol = '{protocol}'\nduration = '2s'\n{body}");
    let set = Vec::from_iter(set.iter().map(|one| (*one).to_owned()));
    load_text(text.as_bytes(), &Request { set: &set, ..Request::of("case") }, CATALOG)
}

#[test]
fn every_alias_names_an_item_and_hides_none() {
    for entry in CATALOG {
        let vocabulary = entry.vocabulary();
        let roles = (entry.roles)().into_iter().flat_map(|role| [role.singular, role.plural]);
        for (aliases, known) in [
            (vocabulary.roles, roles.collect()),
            (vocabulary.properties, (entry.invariants)().iter().map(|one| one.name).collect()),
            (vocabulary.bugs, (entry.bugs)().iter().map(|one| one.slug).collect()),
            (vocabulary.messages, entry.messages.to_vec()),
            (vocabulary.timers, entry.timers.to_vec()),
        ] {
            for (name, alias) in aliases {
                assert!(known.contains(name) && !known.contains(alias), "{}: {alias}", entry.name);
                assert_eq!(aliases.iter().filter(|(_, other)| other == alias).count(), 1);
            }
        }
    }
}

/// In each case, `<a|b>` stands for a released name and its alias.
#[test]
fn aliases_give_the_same_scenario() {
    for (protocol, body, set) in [
        ("raft", "fault = [{ on.<rank|role> = 'leader', crash = '<n2|server2>' }]", ""),
        ("raft", "raft.plan = [{ at = '1s', transfer = '<n2|server2>' }]", ""),
        ("raft", "node.<n1|server1>.raft.<pre_vote|pre-vote> = true", ""),
        (
            "raft",
            "fault = [{ at = '1s', slow = { nodes = 'n1', <step|processing_time> = '1ms' } }]",
            "",
        ),
        ("rpc", "expect = [{ violates = '<done_once|at_most_once>' }]", ""),
        (
            "rpc",
            "fault = [{ at = '1s', fire = { nodes = 'client1', timer = '<Silence|Timeout>' } }]",
            "",
        ),
        ("clocks", "cluster.<historians|observers> = 1", ""),
        ("dataflow", "fault = [{ on.message = '<Go|Start>', crash = '<outlet1|sink1>' }]", ""),
        (
            "dataflow",
            "dataflow.checkpointing = { interval = '1s', <copying|synchronous_phase> = '1ms' }",
            "",
        ),
        ("dataflow", "dataflow.checkpointing.mode = '<at-least-once|at_least_once>'", ""),
        ("<load-balancing|load_balancing>", "<load-balancing|load_balancing>.retries = 1", ""),
        (
            "load-balancing",
            "load-balancing.policy = '<round_robin|round-robin>'\n[[expect]]\n\
             <turns_are_even|round_robin_fairness> = true\n\
             where.'load-balancing.policy' = ['<round_robin|round-robin>']",
            "",
        ),
        (
            "load-balancing",
            "load-balancing.<demand|service_time>.exponential.mean = '1ms'",
            "load-balancing.demand={constant='2ms'}",
        ),
        (
            "load-balancing",
            "load-balancing.station.servers = 2\n[swarm]",
            "load-balancing.<station.room|server.capacity>=7",
        ),
    ] {
        let [released, standard] = [0, 1].map(|side| {
            let choose = |text: &str| -> String {
                text.split(['<', '>'])
                    .map(|part| part.split('|').nth(side).unwrap_or(part))
                    .collect()
            };
            let set = choose(set);
            let set = Vec::from_iter(set.lines());
            load(&choose(protocol), &choose(body), &set).unwrap().standalone_text(1).unwrap()
        });
        assert_eq!(released, standard);
    }
    let bugs = |name| load("rpc", &format!("bug = '{name}'"), &[]).unwrap().plan.bugs;
    assert_eq!(bugs("new-number"), bugs("retry_with_new_id"));
}

#[test]
fn a_key_under_two_names_and_a_missing_node_are_errors() {
    for (body, error) in [
        ("load-balancing = { demand = '1ms', service_time = '2ms' }", "name the same key"),
        ("fault = [{ at = '1s', crash = 'backend99' }]", "unknown node"),
    ] {
        assert!(load("load-balancing", body, &[]).unwrap_err().to_string().contains(error));
    }
}

#[test]
fn a_place_keeps_a_name_that_is_also_an_alias() {
    let body = "topology.places.server1 = ['servers', 'clients']\n\
                fault = [{ at = '1s', crash = 'server1' }]";
    let text = load("raft", body, &[]).unwrap().standalone_text(1).unwrap();
    assert!(text.contains("crash = \"server1\""), "{text}");
}
