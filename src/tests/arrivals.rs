//! Checks `Arrivals` against the calls that Raft clients receive.

use rehearsal_experiments::compare::Arrivals;
use rehearsal_protocols::catalog::CATALOG;
use rehearsal_scenarios::{Loaded, Request, load_all_text};
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::RowKind;

const RAFT: &str = "protocol = \"raft\"\nduration = \"4s\"\n[cluster]\nservers = 5\n\
                    clients = 3\n[workload]\nrate = \"200/s\"\nstart = \"500ms\"\n\
                    mix = { get = 0.5, put = 0.4, cas = 0.1 }\n";

fn points(text: &str, axes: &[&str]) -> Vec<Loaded> {
    let axes: Vec<String> = axes.iter().map(|axis| (*axis).to_owned()).collect();
    let request = Request { matrix: &axes, ..Request::of("a test") };
    let variants = load_all_text(text.as_bytes(), &request, CATALOG);
    variants.unwrap_or_else(|report| panic!("{report}")).points
}

/// The time, node, operation and key of every call in a run. Values are omitted, because the
/// expected value of a compare-and-set depends on an earlier reply.
fn calls(loaded: &Loaded, seed: u64) -> Vec<(u64, String, String)> {
    let record = (loaded.entry.run)(&loaded.plan, seed, &RunOptions::TRACED);
    let called = record.trace.rows().filter(|row| row.kind == RowKind::Call);
    let of = |row: rehearsal_sim::record::Row<'_>| {
        let node = row.node.expect("a call is made on a node") as usize;
        (row.at_ns, record.nodes[node].name.clone(), operation_and_key(&row.text()))
    };
    called.map(of).collect()
}

/// Reduces the text of a call to its operation and key: `call 7: put(k3, 8)` becomes `put(k3`.
fn operation_and_key(text: &str) -> String {
    let (_, operation) = text.split_once(": ").expect("a call and its operation");
    operation.split([',', ')']).next().unwrap_or_default().to_owned()
}

#[test]
#[ignore = "full tier"]
fn points_with_the_same_workload_receive_the_same_calls() {
    let fault = "[[fault]]\nat = \"2s\"\ncrash = \"leader\"\n";
    let all = points(
        &format!("{RAFT}{fault}"),
        &["cluster.servers=3,7", "network.loss=0,0.2", "raft.heartbeat=20ms,60ms"],
    );
    assert_eq!(all.len(), 8);
    assert_eq!(Arrivals::of(&all), Arrivals { same: true, because: vec![] });
    for seed in 1..=2 {
        let first = calls(&all[0], seed);
        assert!(first.len() > 500, "{} calls", first.len());
        assert!(
            first.iter().any(|(_, _, operation_and_key)| operation_and_key.starts_with("cas(k"))
        );
        for other in &all[1..] {
            let same = first == calls(other, seed);
            assert!(same, "seed {seed}: {} receives different calls", other.plan.title);
        }
    }
    assert!(calls(&all[0], 1) != calls(&all[0], 2), "seeds differ");
}

#[test]
#[ignore = "full tier"]
fn settings_that_change_the_arrivals_are_reported() {
    for (axis, reason) in [
        ("workload.rate=200/s,100/s", "the request rates or arrival processes differ"),
        ("workload.keys=10,20", "the key distributions differ"),
        ("workload.mix={ get = 1 },{ put = 1 }", "the operation mixes differ"),
        ("workload.start=1s,2s", "the workloads start or stop at different times"),
        ("duration=4s,5s", "the workloads start or stop at different times"),
        ("cluster.clients=3,4", "different nodes receive the calls"),
    ] {
        let all = points(RAFT, &[axis]);
        let arrivals = Arrivals::of(&all);
        assert_eq!(arrivals, Arrivals { same: false, because: vec![reason] }, "{axis}");
        assert!(calls(&all[0], 1) != calls(&all[1], 1), "{axis}");
        assert!(arrivals.sentence("every point").contains(reason));
    }
    let closed = RAFT.replace("rate = \"200/s\"", "think = \"10ms\"");
    assert!(!Arrivals::of(&points(&closed, &["network.loss=0,0.1"])).same);
    let stop = points(RAFT, &["workload.stop=4s,9s"]);
    assert!(Arrivals::of(&stop).same, "both end with the run");
}
