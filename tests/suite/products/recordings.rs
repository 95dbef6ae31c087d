//! The simulation against the recordings of real clusters. This needs no Java.

use std::fmt::Write;
use std::fs;

use rehearsal::scenarios::library;
use rehearsal_experiments::validate::figure;
use serde_json::{Value, json};

use crate::suite::support::{bundled, golden, program, root};

/// Runs `validate recordings`, and returns its exit code, its output and its page.
fn validate(args: &[&str]) -> (i32, String, String) {
    let folder = tempfile::tempdir().unwrap();
    let mut command = program();
    command.args(["validate", "recordings"]).args(args).arg("--out").arg(folder.path());
    let output = command.output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    let page = fs::read_to_string(folder.path().join("recordings.html")).unwrap_or_default();
    (output.status.code().unwrap(), text, page)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

/// A row of a system's table. It omits the counts that are zero on both sides.
fn row(recording: &Value) -> String {
    let mut columns = [const { Vec::new() }; 3];
    for one in recording["figures"].as_array().unwrap() {
        let medians = ["real", "simulated"].map(|side| one[side]["median"].as_f64().unwrap());
        if medians == [0.0; 2] {
            continue;
        }
        let mark = if one["agreement"] == "agrees" { "" } else { " (differs)" };
        let [real, simulated] = medians.map(|median| figure(median, one["is_time"] == true));
        columns[0].push(format!("`{}`", text(&one["metric"])));
        columns[1].push(real);
        columns[2].push(simulated + mark);
    }
    let [metrics, real, simulated] = columns.map(|column| column.join("<br>"));
    let (title, product) = (text(&recording["title"]), text(&recording["product"]));
    format!("| {title} | {metrics} | {real} | {simulated} | {product} |\n")
}

#[test]
#[ignore = "full tier"]
fn the_simulation_agrees_and_each_page_has_the_current_figures() {
    let (code, output, page) = validate(&["--json"]);
    assert_eq!(code, 0, "{}", validate(&[]).1);
    assert!(page.contains("<svg"));
    let output: Value = serde_json::from_str(&output).unwrap();
    let recordings = output["recordings"].as_array().unwrap();
    assert_eq!(recordings.len(), library::RECORDINGS.len());
    for protocol in ["kafka", "dataflow", "pipeline", "cassandra", "hadoop", "zookeeper", "raft"] {
        let page = match protocol {
            "dataflow" => "streams",
            "raft" => "etcd",
            other => other,
        };
        let mut table =
            "| Behaviour | Metric | Real | Ours | Version |\n|---|---|--:|--:|---|\n".to_owned();
        let mut reasons = String::new();
        for recording in recordings {
            let name = text(&recording["scenario"]);
            if bundled(name, &[])[0].entry.name != protocol {
                continue;
            }
            table += &row(recording);
            let figures = recording["figures"].as_array().unwrap().iter();
            let known: Vec<_> = figures.filter(|one| !one["known_difference"].is_null()).collect();
            let scenario = library::CHECK_SCENARIOS.iter().find(|one| one.name == name).unwrap();
            let admitted = scenario.text.matches("# Differs in ").count();
            assert_eq!(known.len(), admitted, "{name} admits a difference that it does not have");
            for one in known {
                let (title, reason) = (text(&recording["title"]), text(&one["known_difference"]));
                write!(reasons, "\n- {title}, `{}`: {reason}", text(&one["metric"])).unwrap();
            }
        }
        let path = format!("docs/systems/{page}.md");
        let old = fs::read_to_string(root().join(&path)).unwrap();
        let (begin, end) = ("<!-- begin recordings -->\n", "<!-- end recordings -->");
        let (head, tail) = (old.split_once(begin).unwrap().0, old.split_once(end).unwrap().1);
        golden(&path, &format!("{head}{begin}{table}{reasons}\n{end}{tail}"));
    }
}

#[test]
#[ignore = "full tier"]
fn a_wrong_setting_is_rejected() {
    let wrong = "kafka.broker.broker.session.timeout.ms=6000";
    let (code, output, _) = validate(&["kafka-leader-killed", "--runs", "3", "--set", wrong]);
    assert!(code == 1 && output.contains("time differs"), "{output}");
}

#[test]
fn a_recording_of_your_own_is_compared_or_refused() {
    let folder = tempfile::tempdir().unwrap();
    let scenario = folder.path().join("mine.toml");
    let settings = "title = '<b>'\nprotocol = 'kafka'\nduration = '2s'\nworkload.rate = '5/s'";
    fs::write(&scenario, settings).unwrap();
    let args = [scenario.to_str().unwrap(), "--runs", "1"];
    assert!(validate(&args).1.contains("record it with"));
    for (metrics, expected, message) in [
        (json!({ "records_failed": 0 }), 0, "agrees"),
        (json!({ "records_failed": 4 }), 1, "outcome differs"),
        (json!({ "no_such_metric": 0 }), 1, "not measured"),
        (json!({ "records_failed": -1 }), 2, "negative"),
        (json!({ "records_failed": "many" }), 2, "invalid"),
        (json!({}), 2, "no metrics"),
    ] {
        let recording = json!({ "product": "<i>", "runs": [{ "metrics": metrics }] });
        fs::write(scenario.with_extension("json"), recording.to_string()).unwrap();
        let (code, output, page) = validate(&args);
        assert!(code == expected && output.contains(message), "{metrics}: {output}");
        assert!(!page.contains("<b>") && !page.contains("<i>"));
    }
}

#[test]
fn timeouts_count_as_failed_calls_and_pending_calls_do_not() {
    let folder = tempfile::tempdir().unwrap();
    let scenario = folder.path().join("mine.toml");
    let recording = json!({ "product": "Any", "runs": [{ "metrics": { "calls_failed": 0 } }] });
    fs::write(scenario.with_extension("json"), recording.to_string()).unwrap();
    for (timeout, expected) in [("1m", 0), ("100ms", 1)] {
        let settings = format!(
            "protocol = 'cassandra'\nduration = '1s'\ncassandra.client_timeout = '{timeout}'\n\
             workload.rate = '20/s'\nfault = [{{ at = '500ms', freeze = 'servers', for = '5s' }}]"
        );
        fs::write(&scenario, settings).unwrap();
        let (code, output, _) = validate(&[scenario.to_str().unwrap(), "--runs", "1"]);
        assert_eq!(code, expected, "{output}");
    }
}
