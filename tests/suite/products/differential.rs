//! Replays recordings of HAProxy and nginx. `tests/products/README.md` describes their format.

use std::collections::BTreeSet;

use rehearsal::sim::record::{Record, RowKind};

use super::traced;

const RECORDINGS: &str = include_str!("../../products/recordings.txt");
const KEYS: &str = include_str!("../../products/keys.txt");

/// What happened to one request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Observation {
    last_backend: Option<u32>,
    attempts: u32,
    deliveries: u32,
    outcome: &'static str,
}

impl Observation {
    fn parse(text: &str) -> Observation {
        let numbers: Vec<u32> = text[1..].split('/').map(|part| part.parse().unwrap()).collect();
        let [attempts, deliveries, status] = numbers[..] else { panic!("invalid result {text}") };
        let outcome = match (status, deliveries) {
            (200, _) => "()",
            (502 | 503, 0) => "failed",
            (502..=504, _) => "unknown",
            _ => panic!("unexpected status in {text}"),
        };
        let last_backend = text.as_bytes()[0].checked_sub(b'a').map(u32::from);
        Observation { last_backend, attempts, deliveries, outcome }
    }
}

/// Builds a scenario with one request every `gap` seconds. Backends change state between requests,
/// at the start of each phase.
fn scenario(settings: &str, gap: u32, phases: &str) -> String {
    let (mut requests, mut starts) = (0, Vec::new());
    for (number, phase) in (0..).zip(phases.split(' ')) {
        let (states, count) = phase.split_once(':').unwrap();
        // `number * 100` gives a phase without requests a start time of its own.
        starts.push((requests * gap * 1000 + gap * 500 + number * 100, states.as_bytes()));
        requests += count.parse::<u32>().unwrap();
    }
    let (backends, last) = (starts[0].1.len(), requests * gap);
    let mut text = format!(
        "protocol = 'load-balancing'\nduration = '{}s'\ncluster.backends = {backends}\n\
         network.refuse = true\nload-balancing = {settings}\n\
         workload = {{ rate = '{}/h', arrivals = 'constant', keys = 100000, stop = '{last}.5s' }}\n",
        last + gap,
        3600 / gap,
    );
    for backend in 0..backends {
        let mut changes: Vec<_> = starts.iter().map(|(at, states)| (at, states[backend])).collect();
        changes.dedup_by_key(|(_, state)| *state);
        for (index, (at, state)) in changes.iter().enumerate() {
            let (fault, length) = match state {
                b'r' => ("crash", "restart_after"),
                b's' => ("power_off", "restart_after"),
                b'h' => ("pause", "for"),
                _ => continue,
            };
            text += &format!("[[fault]]\nat = '{at}ms'\n{fault} = 'n{}'\n", backend + 1);
            if let Some((end, _)) = changes.get(index + 1) {
                text += &format!("{length} = '{}ms'\n", *end - *at - 1);
            }
        }
    }
    text
}

fn observe(record: &Record) -> Vec<Observation> {
    let backends = u32::try_from(record.nodes.len() - 2).unwrap();
    let is_backend = |node: Option<u32>| node.is_some_and(|node| node < backends);
    let mut requests = Vec::new();
    for row in record.trace.rows() {
        let text = row.text();
        let request = text.split_once(" key=").map(|(_, rest)| {
            let position =
                KEYS.split_whitespace().position(|key| rest.split(' ').next() == Some(key));
            position.expect("keys.txt lists the workload's keys")
        });
        match (row.kind, request) {
            (RowKind::Call, _) => requests.push(Observation::default()),
            (RowKind::Send, Some(request)) if is_backend(row.peer) => {
                requests[request].attempts += 1;
                requests[request].last_backend = row.peer;
            }
            (RowKind::Deliver, Some(request)) if is_backend(row.node) => {
                requests[request].deliveries += 1;
            }
            (RowKind::Reply, _) => {
                let call: usize = text.split(' ').nth(1).unwrap().parse().unwrap();
                let mut outcomes = ["()", "failed"].into_iter();
                requests[call].outcome =
                    outcomes.find(|one| text.contains(one)).unwrap_or("unknown");
            }
            _ => {}
        }
    }
    requests
}

/// Simulates a recorded case. Returns its name and the first difference, if there is one.
fn difference(line: &str) -> Option<(String, String)> {
    let [name, settings, pace, phases, results] = line.split(" | ").collect::<Vec<_>>()[..] else {
        panic!("invalid recording: {line}")
    };
    let gap = if pace == "0" { 10 } else { pace.parse().unwrap() };
    let set = ["load-balancing.demand=1ms", "load-balancing.client.timeout=1h"];
    let simulated = observe(&traced(&scenario(settings, gap, phases), &set));
    let real: Vec<_> = results.split(' ').map(Observation::parse).collect();
    assert_eq!(simulated.len(), real.len(), "{name}");
    // A random policy cannot match request by request, so compare each phase's set of results.
    let counts = phases.split(' ').map(|phase| phase.split_once(':').unwrap().1.parse().unwrap());
    let is_random = name.contains("random") || name.contains("power_of_d");
    let groups: Vec<usize> = if is_random { counts.collect() } else { vec![1; real.len()] };
    let mut first = 0;
    for count in groups {
        let [ours, theirs] =
            [&simulated, &real].map(|all| BTreeSet::from_iter(&all[first..][..count]));
        if ours != theirs {
            return Some((
                name.to_owned(),
                format!("request {first}: {ours:?}, really {theirs:?}"),
            ));
        }
        first += count;
    }
    None
}

#[test]
#[ignore = "full tier"]
fn the_simulation_matches_the_recordings() {
    assert_eq!(RECORDINGS.lines().count(), 161);
    let differences: Vec<_> = RECORDINGS.lines().filter_map(difference).collect();
    assert!(differences.is_empty(), "{differences:#?}");
}

#[test]
fn a_wrong_setting_does_not_match() {
    for (name, right, wrong) in [
        ("haproxy-2.6/first/silence-redispatch ", "redispatch = true", "redispatch = false"),
        ("haproxy-2.6/haproxy_random/refusal-redispatch ", "true", "false"),
        ("haproxy-2.6/round_robin/refusal ", "retries = 2", "retries = 3"),
        ("haproxy-2.6/hash_ring/slow-start ", "36000s", "0s"),
        ("haproxy-2.6/hash_modulo/wt6 ", "wt6", "djb2"),
        ("haproxy-2.6/round_robin/post ", "idempotent = false", "idempotent = true"),
        ("nginx-1.22/round_robin/post ", "idempotent = 1", "idempotent = 0"),
        ("nginx-1.22/round_robin/recovery ", "4s", "40s"),
        ("nginx-1.22/hash_ring/full ", "127.0.0.1", "127.0.0.2"),
    ] {
        let line = RECORDINGS.lines().find(|line| line.starts_with(name)).unwrap();
        assert!(difference(&line.replace(right, wrong)).is_some(), "{name} with {wrong}");
    }
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "runs before a release"]
fn the_simulation_matches_live_servers() {
    // A stalled machine or a rare random pick can spoil one recording, so record the differing
    // cases again. Only a difference that persists counts.
    let mut differences: Vec<(String, String)> = Vec::new();
    for attempt in 0..3 {
        let output = std::process::Command::new("python3")
            .arg("-B")
            .arg(crate::suite::support::root().join("tests/products/record.py"))
            .args(differences.iter().map(|(name, _)| name))
            .output()
            .expect("python3 is installed");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let recordings = String::from_utf8(output.stdout).unwrap();
        let cases = if attempt == 0 { RECORDINGS.lines().count() } else { differences.len() };
        assert_eq!(recordings.lines().count(), cases);
        differences = recordings.lines().filter_map(difference).collect();
        if differences.is_empty() {
            return;
        }
        eprintln!("{differences:#?}");
    }
    panic!("{} cases differed in three recordings", differences.len());
}
