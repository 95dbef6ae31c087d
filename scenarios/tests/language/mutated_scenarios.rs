//! Fuzzes scenario files. Every input must either load or give diagnostics with valid locations.

use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use rehearsal_scenarios::{Report, Request, load_all_text};

use crate::catalog::CATALOG;

const FULL_SCENARIO: &str = r#"title = "Everything at once"
protocol = "raft"
duration = "20s"
seed = 1
bug = ["bug:E4"]

[cluster]
servers = 5
clients = 4

[raft]
election_timeout = "150ms..300ms"
snapshots.every = 100

[network]
latency = { lognormal = { median = "1ms", p99 = "8ms" } }
loss = 0.001
order = "fifo"

[[network.link]]
between = ["n1", "clients"]
latency = { mixture = [{ share = 0.9, law = { pareto = { shortest = "1ms", exponent = 1.5 } } }, { share = 0.1, law = "1ms..2ms" }] }

[disk]
sync_latency = { empirical = [[0.5, "1ms"], [0.99, "8ms"], [1.0, "40ms"]] }
survives = 0.5
torn = 0.25
capacity = 10000

[supervisor]
restart_after = "1s"

[workload]
rate = "500/s"
keys = { zipf = { count = 100, exponent = 0.99 } }
mix = { get = 0.5, put = 0.4, cas = 0.1 }
start = "1s"
stop = "19s"

[[fault]]
at = "5s"
crash = ["n1", "n2"]
restart_after = "3s"

[[fault]]
at = "9s"
for = "2s"
partition = [["n1", "leader"], ["n2", "n3"]]

[[fault]]
at = "12s"
one_way = { from = "n1", to = "followers" }

[[expect]]
linearizable = true

[[expect]]
metric.elections = { min = 2, max = 9 }

[[expect]]
leaders_at_most = 1
during = "5s..10s"

[multi-paxos]
heartbeat = "20ms"

[matrix]
"cluster.servers" = [3, 5]
network = { loss = [0.0, 0.01] }
"#;

/// Bytes that are significant in TOML or invalid in UTF-8, and so are likely to expose parser bugs.
const SPECIAL_BYTES: &[u8] = b"[]{}=\"'.,#\n\\-_09eEx \xff\x00\xc3";

#[derive(Clone, Debug)]
enum Mutation {
    Put(usize, u8),
    Insert(usize, u8),
    Cut(usize, usize),
    Copy(usize, usize, usize),
}

fn mutation() -> impl Strategy<Value = Mutation> {
    let at = 0..FULL_SCENARIO.len();
    let byte = prop_oneof![proptest::sample::select(SPECIAL_BYTES), any::<u8>()];
    let length = 1..40_usize;
    prop_oneof![
        (at.clone(), byte.clone()).prop_map(|(at, byte)| Mutation::Put(at, byte)),
        (at.clone(), byte).prop_map(|(at, byte)| Mutation::Insert(at, byte)),
        (at.clone(), length.clone()).prop_map(|(at, length)| Mutation::Cut(at, length)),
        (at.clone(), at, length).prop_map(|(from, to, length)| Mutation::Copy(from, to, length)),
    ]
}

fn apply(text: &mut Vec<u8>, mutation: &Mutation) {
    let end = text.len();
    match *mutation {
        _ if end == 0 => {}
        Mutation::Put(at, byte) => text[at % end] = byte,
        Mutation::Insert(at, byte) => text.insert(at % end, byte),
        Mutation::Cut(at, length) => {
            let at = at % end;
            text.drain(at..(at + length).min(end));
        }
        Mutation::Copy(from, to, length) => {
            let from = from % end;
            let piece = text[from..(from + length).min(end)].to_vec();
            let to = to % end;
            text.splice(to..to, piece);
        }
    }
}

fn check(text: &[u8], report: &Report) {
    let lossy = String::from_utf8_lossy(text);
    // Check only the first diagnostics, because computing thousands of line numbers in a long file
    // is slow.
    for finding in report.findings().iter().take(100) {
        let location = report.location(finding).expect("every diagnostic has a location");
        assert!(location.span.start <= location.span.end && location.span.end <= lossy.len());
        assert!(lossy.is_char_boundary(location.span.start));
        assert!(lossy.is_char_boundary(location.span.end));
        assert!(!finding.message().is_empty());
    }
    let rendered = report.render(false);
    assert!(report.is_empty() || rendered.contains("test.toml:"), "{rendered}");
}

fn load_mutated(text: &[u8]) {
    match load_all_text(text, &Request::of("test.toml"), CATALOG) {
        Ok(variants) => check(text, &variants.remarks),
        Err(report) => {
            assert!(!report.is_empty());
            check(text, &report);
        }
    }
}

#[test]
fn the_unmutated_scenario_is_valid() {
    let loaded = load_all_text(FULL_SCENARIO.as_bytes(), &Request::of("test.toml"), CATALOG);
    let loaded = loaded.unwrap_or_else(|report| panic!("{}", report.render(false)));
    assert_eq!(loaded.remarks.findings().len(), 1, "{}", loaded.remarks.render(false));
    assert_eq!(loaded.points.len(), 4);
}

/// Loads randomly damaged scenarios. The seed is fixed, so failures are reproducible.
fn load_random_mutations(cases: u32) {
    let config = Config {
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..Config::with_cases(cases)
    };
    let result =
        TestRunner::new(config).run(&proptest::collection::vec(mutation(), 1..6), |mutations| {
            let mut text = FULL_SCENARIO.as_bytes().to_vec();
            for mutation in &mutations {
                apply(&mut text, mutation);
            }
            load_mutated(&text);
            Ok(())
        });
    result.unwrap();
}

#[test]
#[ignore = "full tier"]
fn mutated_scenarios_get_valid_diagnostics() {
    load_random_mutations(500);
}

#[test]
#[ignore = "full tier"]
fn many_mutated_scenarios_get_valid_diagnostics() {
    load_random_mutations(20_000);
}

/// Files near the size limit that consist of errors still get a valid report.
#[test]
#[ignore = "full tier"]
fn huge_invalid_files_get_valid_diagnostics() {
    let head = "protocol = \"raft\"\nduration = \"20s\"\n";
    let keys: String = (0..60_000).map(|n| format!("k{n} = 1\n")).collect();
    load_mutated(format!("{head}[network]\n{keys}").as_bytes());
    load_mutated(format!("{head}{keys}").as_bytes());
    let groups = "[\"n1\"],".repeat(100_000);
    let fault = "[[fault]]\nat = \"1s\"\n";
    load_mutated(format!("{head}{fault}partition = [{groups}]\n").as_bytes());
    let faults = "[[fault]]\nat = \"1s\"\ncrash = \"n1\"\n".repeat(20_000);
    load_mutated(format!("{head}{faults}").as_bytes());
    load_mutated(format!("{head}bug = {}", "[".repeat(500_000)).as_bytes());
    load_mutated(format!("{head}{}x = 1\n", "a.".repeat(200_000)).as_bytes());
}

/// Replaces each value with others of many types. The result is valid TOML, so this exercises the
/// checks after parsing.
#[test]
#[ignore = "full tier"]
fn swapped_values_get_valid_diagnostics() {
    let values = [
        "1",
        "-1",
        "0.5",
        "true",
        "\"\"",
        "\"n1\"",
        "\"5s\"",
        "[]",
        "{}",
        "[[]]",
        "[\"n1\"]",
        "{ a = 1 }",
        "99999999999999999",
        "1e300",
        "\"99999999999d\"",
        "\"leader\"",
        "\"0s\"",
        "[[\"n1\"], [\"n2\"]]",
        "{ from = 1, to = 2 }",
        "\"213503d..213503d\"",
        "\"1/us\"",
    ];
    for (index, line) in FULL_SCENARIO.lines().enumerate() {
        let Some((key, _)) = line.split_once(" = ") else { continue };
        for value in values {
            let mut lines: Vec<String> = FULL_SCENARIO.lines().map(str::to_owned).collect();
            lines[index] = format!("{key} = {value}");
            load_mutated(lines.join("\n").as_bytes());
        }
    }
}
