//! Checks that numeric settings and metric bounds that measure time also accept durations such as
//! `2s`.

use std::cell::{Cell, RefCell};

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::{Loaded, Request, load_text, schema};
use rehearsal::sim::catalog::Entry;
use rehearsal::sim::plan::Expect;
use serde_json::{Value, json};

fn load_in(catalog: &[Entry], protocol: &str, settings: &str) -> Result<Loaded, String> {
    let text = format!("protocol = '{protocol}'\nduration = '1s'\n{settings}");
    load_text(text.as_bytes(), &Request::of("a.toml"), catalog).map_err(|all| all.render(false))
}

fn load(protocol: &str, settings: &str) -> Result<Loaded, String> {
    load_in(CATALOG, protocol, settings)
}

/// The tables that a protocol receives while a valid scenario is loaded.
fn configured(protocol: &str, settings: &str) -> Vec<Value> {
    thread_local!(static ENTRY: Cell<Option<Entry>> = const { Cell::new(None) });
    thread_local!(static TABLES: RefCell<Vec<Value>> = const { RefCell::new(Vec::new()) });
    let mut entry = *Entry::find(CATALOG, protocol).unwrap();
    ENTRY.set(Some(entry));
    entry.configure = |table| {
        TABLES.with_borrow_mut(|tables| tables.push(table.clone()));
        (ENTRY.get().unwrap().configure)(table)
    };
    load_in(&[entry], protocol, settings).unwrap();
    TABLES.take()
}

#[test]
fn a_duration_equals_its_number_in_the_unit_of_the_setting() {
    for (protocol, setting, duration, number) in [
        ("hadoop", "hadoop.dfs.heartbeat.interval = @", "1m", 60),
        ("hadoop", "hadoop.dfs.client.socket-timeout = @", "1.5s", 1500),
        ("zookeeper", "zookeeper.tickTime = @", "3s", 3000),
        ("cassandra", "cassandra.gc_grace_seconds = @", "1d", 86_400),
        ("kafka", "kafka.producer.linger.ms = @", "5ms", 5),
        ("kafka", "node.producer1.kafka.producer.linger.ms = @", "1s", 1000),
        ("kafka", "kafka.broker.log.retention.minutes = @", "2h", 120),
        ("kafka", "kafka.broker.group.min.session.timeout.ms = @", "2s", 2000),
        ("kafka", "kafka.topic = [{ retention.ms = @ }]", "1m", 60_000),
        ("pipeline", "pipeline.flink.transaction.timeout.ms = @", "1m", 60_000),
    ] {
        let config = |value: &str| configured(protocol, &setting.replace('@', value));
        let converted = config(&format!("'{duration}'"));
        assert_eq!(converted, config(&number.to_string()), "{setting}");
        assert_ne!(converted, config(&(number + 1).to_string()), "{setting}");
    }
}

#[test]
fn a_bound_takes_a_duration_in_the_unit_of_its_metric() {
    for (protocol, name, max) in
        [("raft", "failover_ns", 2_000_000_000), ("hadoop", "re_replication_ms_max", 2000)]
    {
        let bound = format!("[[expect]]\nmetric.{name} = {{ min = 7, max = '2s' }}");
        let expected = Expect::Metric { name: name.into(), min: Some(7), max: Some(max) };
        assert_eq!(load(protocol, &bound).unwrap().plan.expectations[0].expect, expected);
    }
}

#[test]
fn an_invalid_duration_is_an_error_that_names_the_cause() {
    let bound = |text| format!("[[expect]]\nmetric.{text}");
    for (protocol, settings, cause) in [
        ("hadoop", "hadoop.dfs.heartbeat.interval = '1500ms'", "a multiple of 1s"),
        ("hadoop", "hadoop.dfs.heartbeat.interval = '0s'", "at least 1s"),
        ("hadoop", "hadoop.dfs.heartbeat.interval = '2d'", "at most 86400s"),
        ("hadoop", "hadoop.dfs.heartbeat.interval = '3 parsecs'", "parsecs"),
        ("hadoop", "hadoop.dfs.replication = '3s'", "expected a non-negative integer"),
        ("kafka", "node.n1.kafka.broker.log.retention.hours = '90m'", "a multiple of 1h"),
        ("raft", &bound("elections = { max = '2s' }"), "`elections` is not a duration"),
        ("raft", &bound("failover_ns = { min = '2s', max = '1s' }"), "`min`"),
        ("hadoop", &bound("re_replication_ms_max = { max = '1us' }"), "a multiple of 1ms"),
    ] {
        let error = load(protocol, settings).expect_err(settings);
        assert!(error.contains(cause), "{error}");
    }
    // A released version accepted any value for this key, so an invalid one is only a warning.
    let lenient = load("kafka", "kafka.broker.group.min.session.timeout.ms = '1us'").unwrap();
    assert!(lenient.remarks.to_string().contains("a multiple of 1ms"));
}

/// Collects the integer settings whose name or description has a unit of time.
fn bare_numbers(schema: &Value, found: &mut Vec<String>) {
    for (key, inner) in schema.as_object().into_iter().flatten() {
        let unit = key.rsplit(['.', '_', '-']).next().unwrap();
        let text = inner["description"].as_str().unwrap_or_default().to_lowercase();
        let has_unit = ["ns", "us", "ms", "millis", "sec", "seconds", "minutes", "hours"]
            .contains(&unit)
            || text.contains("seconds");
        found.extend((has_unit && inner["type"] == "integer").then(|| key.clone()));
        bare_numbers(inner, found);
    }
}

#[test]
fn the_schema_accepts_a_duration_for_every_numeric_time_setting() {
    let (schema, mut found) = (schema(CATALOG), Vec::new());
    bare_numbers(&schema, &mut found);
    // Its unit is calls or seconds, depending on `sliding_window_type`, as in Resilience4j.
    found.retain(|key| key != "sliding_window_size");
    bare_numbers(&json!({ "wait.ms": { "type": "integer" } }), &mut found);
    assert_eq!(found, ["wait.ms"], "these need `x-unit`");
    let metric = &schema["properties"]["expect"]["items"]["properties"]["metric"];
    let max = &metric["patternProperties"]["_(ns|us|ms)(_|$)"]["properties"]["max"];
    for widened in [max, &schema["properties"]["zookeeper"]["properties"]["tickTime"]] {
        assert_eq!(widened["type"], json!(["integer", "string"]));
        assert_eq!(widened["pattern"], schema["$defs"]["Duration"]["pattern"]);
    }
}
