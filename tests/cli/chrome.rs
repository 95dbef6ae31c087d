//! A filtered Chrome trace agrees with the unfiltered one.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::cli::support::TestDir;

const SCENARIO: &str = r#"
protocol = "ping"
duration = "500ms"
network.latency = "20ms"
workload.rate = "200/s"
fault = [{ at = "100ms", crash = "n1", restart_after = "300ms" }]
"#;

fn events(filter: &str) -> Vec<Value> {
    let dir = TestDir::new();
    dir.write("s.toml", SCENARIO);
    let text = dir.run_line(format!("trace s.toml --format chrome {filter}").trim()).exits(0).out;
    let trace: Value = serde_json::from_str(&text).unwrap();
    let events = trace["traceEvents"].as_array().unwrap().iter();
    events.filter(|event| event["ph"] != "M").cloned().collect()
}

/// The start and end of each span, in microseconds.
fn spans(events: &[Value]) -> BTreeMap<String, Vec<f64>> {
    let mut spans: BTreeMap<String, Vec<f64>> = BTreeMap::new();
    for event in events.iter().filter(|event| event["ph"] == "b" || event["ph"] == "e") {
        let id = event["id"].as_str().unwrap().to_owned();
        spans.entry(id).or_default().push(event["ts"].as_f64().unwrap());
    }
    spans
}

#[test]
fn spans_are_clipped_at_both_edges() {
    let all = spans(&events(""));
    for (from, to) in [(50e3, 150e3), (200e3, 210e3), (350e3, 900e3)] {
        let mut expected = all.clone();
        expected.retain(|_, ends| ends[0] < to && ends[1] >= from);
        assert!(expected.contains_key("fault 0") && expected.len() > 2);
        expected.values_mut().flatten().for_each(|end| *end = end.clamp(from, to));
        let window = events(&format!("--from {from}us --to {to}us"));
        assert_eq!(spans(&window), expected);
    }
    assert_eq!(events("--to 100ns")[0]["dur"], 0.1);
    assert!(events("--from 1s").is_empty());
}

#[test]
fn other_filters_do_not_change_the_length_of_a_span() {
    let (faults, operations): (Vec<_>, Vec<_>) =
        events("").into_iter().partition(|event| event["cat"] == "fault");
    for (filter, expected) in [
        ("--kind call", &operations[..]),
        ("--kind reply", &operations),
        ("--kind fault", &faults),
        ("--node n1", &faults),
        ("--kind send", &[]),
    ] {
        assert_eq!(spans(&events(filter)), spans(expected), "{filter}");
    }
}

#[test]
fn counters_have_a_value_at_the_start_of_the_window() {
    let dir = TestDir::new();
    let last_term = |filter: &str| {
        let line = format!("trace raft.toml --set duration=1100ms --format chrome {filter}");
        let trace: Value = serde_json::from_str(&dir.run_line(&line).exits(0).out).unwrap();
        let mut events = trace["traceEvents"].as_array().unwrap().iter();
        events.rfind(|event| event["name"] == "n1 current_term").unwrap().clone()
    };
    let initial = last_term("--from 1s --to 1001ms");
    assert_eq!(initial["ts"], 1e6);
    assert_eq!(initial["args"], last_term("--to 1s")["args"]);
}
