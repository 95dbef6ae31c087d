//! Sets every numeric key in the schema to 0, 1 and a huge value. The program must either reject the
//! scenario or finish the run, within limits on memory and CPU time.

use std::process::Command;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use rayon::prelude::*;
use rehearsal::protocols::catalog::CATALOG;
use rehearsal::sim::catalog::Entry;
use serde_json::{Value, json};

/// A key's declared maximum is tested too if it is below this value. Larger ones take too long to
/// run.
const CHEAP: f64 = 10_000.0;

struct Schema(Value);

impl Schema {
    /// Follows a reference. Returns the type's name without its protocol prefix, and its schema.
    fn resolve<'a>(&'a self, schema: &'a Value) -> (&'a str, &'a Value) {
        match schema["$ref"].as_str() {
            Some(to) => (to.rsplit(['/', '.']).next().unwrap(), self.0.pointer(&to[1..]).unwrap()),
            None => ("", schema),
        }
    }

    /// Returns a typical value for a schema. An object gets only its required keys.
    fn example(&self, schema: &Value) -> Value {
        let (name, schema) = self.resolve(schema);
        if name == "Names" {
            json!("n1")
        } else if let Some(example) = schema["examples"].get(0).or(schema.get("const")) {
            example.clone()
        } else if schema["type"] == "object" {
            let keys = list(&schema["required"]).iter().filter_map(Value::as_str);
            keys.map(|key| (key, self.example(&schema["properties"][key]))).collect()
        } else {
            alternatives(schema).next().map_or(json!(1), |first| self.example(first))
        }
    }

    /// Every copy of `value` that has one number replaced by an extreme, or one extreme added.
    fn mutations(&self, schema: &Value, value: &Value, in_distribution: bool) -> Vec<Value> {
        let (name, schema) = self.resolve(schema);
        let texts: &[&str] = match name {
            "Law" if in_distribution => return Vec::new(),
            "Duration" | "DurationRange" => &["0s", "1ns", "182500d", "18446744073709551615ns"],
            "Rate" => &["0/s", "1/s", "1000000000/s"],
            "Size" => &["0B", "1B", "18000000000GB"],
            "Bandwidth" => &["0bit/s", "1bit/s", "18000000000Gbit/s"],
            "Offset" | "OffsetRange" => &["0s", "1ns", "-3650d", "3650d", "100000d"],
            "Drift" | "DriftRange" => &["0ppm", "1ppm", "-100000ppm", "2000000000ppm"],
            _ => &[],
        };
        let mut all: Vec<Value> = texts.iter().map(|text| json!(text)).collect();
        let below = |schema: &Value, value: &Value| {
            self.mutations(schema, value, in_distribution || name == "Law")
        };
        let example = self.example(schema);
        // An integer that can also be written as a duration has a list of types.
        match schema["type"].as_str().or(schema["x-unit"].as_str().map(|_| "integer")) {
            Some("integer" | "number") => {
                all.extend([0, 1, i64::from(u32::MAX), i64::MAX].map(Value::from));
                let is_cheap =
                    |max: &&Value| max.as_f64().is_some_and(|max| 1.0 < max && max < CHEAP);
                all.extend(schema.get("maximum").filter(is_cheap).cloned());
            }
            Some("array") => {
                let tuple = list(&schema["prefixItems"]);
                let mut items: Vec<_> = tuple.iter().map(|item| self.example(item)).collect();
                items.extend_from_slice(list(value));
                for first in below(tuple.first().unwrap_or(&schema["items"]), &value[0]) {
                    all.push([first].into_iter().chain(items.iter().skip(1).cloned()).collect());
                }
            }
            Some("object") => {
                let table = if value.is_object() { value } else { &example };
                let mut keys: Vec<_> = entries(&schema["properties"]).collect();
                keys.retain(|(_, schema)| schema.get("x-alias-of").is_none());
                if keys.is_empty() {
                    let pattern = entries(&schema["patternProperties"]).next();
                    let each = pattern.map_or(&schema["additionalProperties"], |(_, each)| each);
                    keys.extend(entries(table).map(|(key, _)| (key, each)));
                }
                for (key, schema) in keys {
                    all.extend(
                        below(schema, &table[key]).into_iter().map(|new| with(table, key, new)),
                    );
                }
            }
            _ => all.extend(alternatives(schema).flat_map(|one| below(one, &Value::Null))),
        }
        all
    }

    /// The mutations of one top-level key of a scenario.
    fn scenarios(&self, base: &Value, key: &str) -> Vec<Value> {
        let mutations = self.mutations(&self.0["properties"][key], &base[key], false);
        mutations.into_iter().map(|new| with(base, key, new)).collect()
    }

    /// Sets a protocol's boolean and enum keys to random values.
    fn randomise(&self, scenario: &mut Value, protocol: &str, rng: &mut ChaCha8Rng) {
        for (key, schema) in entries(&self.0["properties"][protocol]["properties"]) {
            // This key also has a former name, and setting both is an error.
            if schema.get("x-former-name").or(schema.get("x-alias-of")).is_some() {
                continue;
            }
            let (_, schema) = self.resolve(schema);
            let choices: Option<Vec<Value>> = match schema["type"].as_str() {
                Some("boolean") => Some(vec![json!(false), json!(true)]),
                _ => alternatives(schema).map(|one| one.get("const").cloned()).collect(),
            };
            if let Some(choices) = choices.filter(|choices| !choices.is_empty()) {
                scenario[protocol][key] = choices[rng.next_u32() as usize % choices.len()].clone();
            }
        }
    }
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn entries(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

fn alternatives(schema: &Value) -> impl Iterator<Item = &Value> {
    list(&schema["oneOf"]).iter().chain(list(&schema["anyOf"]))
}

fn with(table: &Value, key: &str, value: Value) -> Value {
    let mut table = table.clone();
    table[key] = value;
    table
}

fn toml(table: &Value, separator: &str) -> String {
    fn inline(value: &Value) -> String {
        match value {
            Value::Object(_) => format!("{{ {} }}", toml(value, ", ")),
            Value::Array(items) => {
                format!("[{}]", items.iter().map(inline).collect::<Vec<_>>().join(", "))
            }
            _ => value.to_string(),
        }
    }
    let pairs = entries(table).map(|(key, value)| format!("{key} = {}", inline(value)));
    pairs.collect::<Vec<_>>().join(separator)
}

fn base(entry: &Entry) -> Value {
    let crash = json!({ "at": "500ms", "crash": "n1", "restart_after": "100ms" });
    let mut base = json!({ "protocol": entry.name, "duration": "1s", "fault": [crash] });
    if !entry.operations.is_empty() {
        base["workload"] = json!({ "rate": "20/s" });
    }
    base
}

/// Returns base settings for keys that are only valid together with other keys. Each has a
/// protocol, a top-level key and that key's value.
fn contexts() -> Vec<(&'static str, &'static str, Value)> {
    let job = |from: Value| {
        json!({
            "checkpointing": { "interval": "200ms" },
            "operators": {
                "in": { "source": { "records": 20 } },
                "step": from,
                "out": { "from": ["step"], "sink": "plain" },
            },
        })
    };
    let places = json!({ "a": "servers", "b": "clients" });
    let phase = json!({ "times": 1, "lasts": "100ms" });
    vec![
        (
            "dataflow",
            "dataflow",
            job(json!({ "from": ["in"], "window": { "windows": { "tumbling": "10ms" } } })),
        ),
        ("dataflow", "dataflow", job(json!({ "from": ["in"] }))),
        ("dataflow", "dataflow", job(json!({ "from": ["in", "in"] }))),
        (
            "raft",
            "raft",
            json!({ "initial_logs": { "n1": [1] }, "plan": [{ "transfer": "n2" }], "snapshot_after": 2 }),
        ),
        ("raft", "fault", json!([{ "at": "300ms" }])),
        ("raft", "fault", json!([{ "at": "300ms", "for": "10ms" }])),
        ("raft", "fault", json!([{ "on": { "rank": "leader" }, "crash": "it" }])),
        (
            "services",
            "services",
            json!({ "graph": { "a": { "calls": [{ "to": "b" }] }, "b": { "store": "optimistic" } } }),
        ),
        ("ping", "workload", json!({ "think": "100ms" })),
        ("ping", "workload", json!({ "rate": "20/s", "pattern": { "bursts": [phase, phase] } })),
        (
            "transfer",
            "network",
            json!({ "bandwidth": "1Mbit/s", "link": [{ "between": ["n1", "receivers"] }] }),
        ),
        ("ping", "topology", json!({ "places": places, "link": [{ "between": ["a", "b"] }] })),
    ]
}

/// All cases, in groups that share a protocol or a table.
fn groups(rng: &mut ChaCha8Rng) -> Vec<Vec<Value>> {
    let schema = Schema(rehearsal::scenarios::schema(CATALOG));
    let find = |name: &str| CATALOG.iter().find(|entry| entry.name == name);
    let mut groups = Vec::new();
    for entry in CATALOG {
        let mut cases = schema.scenarios(&base(entry), entry.name);
        for role in (entry.roles)() {
            let cluster = |count| with(&base(entry), "cluster", json!({ role.plural: count }));
            cases.extend([0, 1, u32::MAX].map(cluster));
        }
        for case in &mut cases {
            schema.randomise(case, entry.name, rng);
        }
        groups.push(cases);
    }
    let mut raft = base(find("raft").unwrap());
    raft["fault"] =
        json!([{ "every": "300ms", "times": 2, "crash": "any", "restart_after": "100ms" }]);
    let general = entries(&schema.0["properties"]).filter(|(key, _)| find(key).is_none());
    groups.push(general.flat_map(|(key, _)| schema.scenarios(&raft, key)).collect());
    for (protocol, key, value) in contexts() {
        groups.push(schema.scenarios(&with(&base(find(protocol).unwrap()), key, value), key));
    }
    groups
}

/// Runs a scenario in a process with limited resources, and describes a crash or a runaway run.
fn failure(text: &str, seed: u32) -> Option<String> {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("case.toml"), text).unwrap();
    let output = Command::new("sh")
        .args(["-c", "ulimit -v 4000000; ulimit -t 20; exec \"$0\" \"$@\""])
        .args([env!("CARGO_BIN_EXE_rehearsal"), "run", "case.toml", "--no-trace", "--json"])
        .args(["--seed", &seed.to_string()])
        .current_dir(&folder)
        .output()
        .unwrap();
    let result: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
    let violation = &result["violations"][0];
    let has_failed = !result.is_object()
        || !matches!(output.status.code(), Some(0 | 1 | 3))
        || matches!(violation["property"].as_str(), Some("panicked" | "livelock"));
    let stderr = String::from_utf8_lossy(&output.stderr);
    has_failed.then(|| format!("{text}\nseed {seed}, {}: {violation} {stderr}", output.status))
}

/// Loads every case, and runs up to `runs_per_group` of those that are accepted.
fn check(seed: u64, runs_per_group: usize) {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let mut runs = Vec::new();
    for group in groups(&mut rng) {
        let mut cases: Vec<_> =
            group.iter().map(|case| (rng.next_u32(), toml(case, "\n"))).collect();
        cases.sort();
        let request = rehearsal::scenarios::Request::of("case");
        let loads = |text: &str| {
            rehearsal::scenarios::load_text(text.as_bytes(), &request, CATALOG).is_ok()
        };
        cases.retain(|(_, text)| loads(text));
        assert!(!cases.is_empty(), "every case like this one was rejected: {}", group[0]);
        runs.extend(cases.into_iter().take(runs_per_group));
    }
    let failures: Vec<_> =
        runs.par_iter().filter_map(|(seed, text)| failure(text, *seed)).collect();
    assert!(
        failures.is_empty(),
        "{} of {} runs failed:\n{}",
        failures.len(),
        runs.len(),
        failures.join("\n\n")
    );
}

#[test]
#[ignore = "full tier"]
fn a_sample_of_extreme_values_is_rejected_or_runs() {
    check(1, 4);
}

#[test]
#[ignore = "full tier"]
fn every_extreme_value_is_rejected_or_runs() {
    check(2, usize::MAX);
}

#[test]
#[ignore = "full tier"]
fn a_livelock_counts_as_a_failure() {
    let text = "protocol = 'ping'\nduration = '1s'\nnetwork.latency = '0s'\nworkload.think = '0s'";
    assert!(failure(text, 1).unwrap().contains("livelock"));
}
