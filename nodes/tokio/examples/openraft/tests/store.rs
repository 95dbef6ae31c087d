//! Short versions of the campaigns in the README.

use openraft_example::{Store, search};
use rehearsal_tokio::prelude::*;

const SWARM: &str = include_str!("../scenarios/swarm.toml");

#[test]
fn generated_schedules_are_linearizable_and_install_snapshots() {
    let runs = Vec::from_iter((0..10).map(|seed| run::<Store>(SWARM, seed).head));
    for head in &runs {
        assert_eq!(head.verdict, RunVerdict::Pass, "{:?}", head.violations);
        assert!(head.operations.ok > 0);
    }
    assert!(runs.iter().any(|head| head.metrics["snapshots_installed"] > 0));
}

#[test]
fn an_early_acknowledgement_loses_writes_when_all_servers_crash() {
    let violations = |table: &str| {
        let faults = "[[fault]]\nat = '1s'\nfor = '500ms'\ndisk_stall = 'servers'\n\
                      [[fault]]\nat = '1490ms'\ncrash = 'servers'\nrestart_after = '20ms'";
        let workload = "[workload]\nrate = '30/s'\nkeys = 2\nmix = { get = 0.5, append = 0.5 }";
        let text = format!(
            "duration = '3s'\n{workload}\n{faults}\n[[expect]]\nlinearizable = true\n{table}"
        );
        let head = run::<Store>(&text, 1).head;
        Vec::from_iter(head.violations.into_iter().map(|violation| violation.property))
    };
    assert_eq!(violations("[openraft]\nmistake = 'ack-before-sync'"), ["linearizable"]);
    assert_eq!(violations(""), [""; 0]);
}

/// openraft cancels a heartbeat after 100 ms, and a handshake and a request take 160 ms here.
#[test]
fn a_cancelled_call_keeps_its_connection() {
    let text = "duration = '6s'\nnetwork.latency = '40ms'\n\
                [workload]\nrate = '10/s'\nmix = { get = 0.5, put = 0.5 }\nstart = '2s'\nstop = '4s'";
    let head = run::<Store>(text, 1).head;
    assert_eq!(head.verdict, RunVerdict::Pass, "{:?}", head.violations);
    assert_eq!(head.operations.ok, head.operations.called);
}

#[test]
fn an_unknown_mistake_is_an_error() {
    let error = search(SWARM, Some("ack-before-fsync"), 1, 1).unwrap_err();
    assert!(error.contains("ack-before-sync"), "{error}");
}

#[test]
#[ignore = "slow; use --release"]
fn search_finds_the_mistakes() {
    for mistake in ["ack-before-sync", "stale-read", "rename-before-sync"] {
        let result = search(SWARM, Some(mistake), 2_000, 1).unwrap();
        assert_eq!(result.verdict(), RunVerdict::Fail, "{mistake}");
    }
}
