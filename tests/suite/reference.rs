//! The scenario reference and the examples in error messages agree with the parser.

use rehearsal_protocols::catalog::CATALOG;
use rehearsal_scenarios::{Request, load_text, reference};
use rehearsal_sim::catalog::Entry;
use serde_json::{Value, json};

/// The keys below `path` in a protocol's table. They come from the parser's errors about an unknown
/// key, so they do not depend on the schema.
fn accepted_keys(entry: &Entry, path: &[&str]) -> Vec<String> {
    let error = |value: Value| {
        let table = path.iter().rev().fold(value, |value, key| match *key {
            "[]" => json!([value]),
            key => json!({ key: value }),
        });
        (entry.configure)(&table).err()
    };
    let below = |key: &str| accepted_keys(entry, &[path, &[key]].concat());
    let Some(error) = error(json!({ "NAME": null })) else { return Vec::new() };
    if error.message.ends_with("expected unit") {
        return Vec::new();
    }
    let mut keys = Vec::new();
    if path.last().is_some_and(|last| !["[]", "NAME"].contains(last)) {
        keys.push(path.join(".").replace(".[]", "[]"));
    }
    if ["unknown field", "unknown variant"].iter().any(|start| error.message.starts_with(start)) {
        keys.extend(error.message.split('`').skip(3).step_by(2).flat_map(below));
    } else if error.message.starts_with("invalid type: null") {
        keys.extend(below("NAME"));
    } else if error.message.ends_with("expected a sequence") {
        keys.extend(below("[]"));
    }
    keys
}

#[test]
fn the_reference_lists_every_key_of_every_protocol() {
    let page = reference(CATALOG);
    let mut all = Vec::new();
    for entry in CATALOG {
        let heading = format!("`[{}]`", entry.name);
        let section = page.split("\n## ").find(|section| section.starts_with(&heading)).unwrap();
        for key in accepted_keys(entry, &[]) {
            // The reference may list only a table's keys, without a row for the table itself.
            let is_listed =
                ["` |", "."].iter().any(|end| section.contains(&format!("\n| `{key}{end}")));
            assert!(is_listed, "{heading} lacks {key}");
            all.push(key);
        }
    }
    for key in ["execution.micro_batch.every", "operators.NAME.parallelism", "plan[].at"] {
        assert!(all.iter().any(|found| found == key), "the probe missed {key}");
    }
    for key in ["pattern.steps[].times", "clog.from", "metric.NAME.min"] {
        assert!(page.contains(&format!("\n| `{key}` |")), "{key}");
    }
}

#[test]
fn a_bare_variant_name_gets_an_example_that_loads() {
    for (protocol, setting) in [
        ("dataflow", "dataflow.execution=micro_batch"),
        ("dataflow", "dataflow.restart=never"),
        ("dataflow", "dataflow.restart=fixed_delay"),
        ("heartbeat", "heartbeat.detector=phi"),
        ("heartbeat", "node.n1.heartbeat.detector=timeout"),
        ("ping", "network.latency=lognormal"),
    ] {
        let text = format!("protocol = '{protocol}'\nduration = '1s'");
        let load = |setting: &str| {
            let request = Request { set: &[setting.to_owned()], ..Request::of("a.toml") };
            load_text(text.as_bytes(), &request, CATALOG)
        };
        let error = load(setting).unwrap_err().to_string();
        let example = error.split("--set '").nth(1).expect(&error).trim_end_matches('\'');
        assert!(example.starts_with(&setting.replace('=', "={ ")), "{error}");
        load(example).unwrap();
    }
}

#[test]
#[ignore = "full tier"]
fn integer_ranges_match_what_protocols_accept() {
    let page = reference(CATALOG);
    let (mut checked, mut wrong) = (0, Vec::new());
    for entry in CATALOG {
        let heading = format!("`[{}]`", entry.name);
        let section = page.split("\n## ").find(|section| section.starts_with(&heading)).unwrap();
        let mut text = format!("protocol = '{}'\nduration = '1s'\n", entry.name);
        // Raise the settings that would otherwise restrict the range of the key under test.
        text += match entry.name {
            "dataflow" => "cluster.workers = 50",
            "dht" => "dht = { successors = 64, replicas = 1 }",
            "transactions" => "cluster.participants = 64",
            _ => "",
        };
        for row in section.lines() {
            let [key, kind, range, ..] = row.split(" | ").collect::<Vec<_>>()[..] else {
                continue;
            };
            if kind != "integer" && !kind.starts_with("integer (") {
                continue;
            }
            let key = format!("{}.{}", entry.name, key.trim_matches(['|', ' ', '`']));
            let words: Vec<_> =
                range.split(' ').map(|word| word.parse::<i64>().or(Err(word))).collect();
            let (min, max) = match words[..] {
                _ if key.contains("NAME") || key.contains("[]") => continue,
                // The client shares its table with `calls`, but makes only one call.
                _ if key == "services.client.repeat_concurrency" => continue,
                // The reference shares this row with `kafka`. The pipeline's smaller maximum is
                // stated on its own page.
                _ if key == "pipeline.broker.num.partitions" => (1, Some(1024)),
                [Ok(min), Err("to"), Ok(max)] => (min, Some(max)),
                [Ok(min), Err("or"), Err("more")] => (min, None),
                _ => continue,
            };
            let cases = [(min - 1, false), (min, true), (max.unwrap_or(u32::MAX.into()), true)];
            for (value, is_valid) in cases.into_iter().chain(max.map(|max| (max + 1, false))) {
                let mut set = vec![format!("{key}={value}")];
                if is_valid && key.ends_with("SessionTimeout") {
                    // Set both session timeouts, because the minimum must not exceed the maximum.
                    set = ["min", "max"]
                        .map(|end| format!("zookeeper.{end}SessionTimeout={value}"))
                        .into();
                }
                let request = Request { set: &set, ..Request::of("a.toml") };
                let error = match load_text(text.as_bytes(), &request, CATALOG) {
                    Err(report) => Some(report.to_string()),
                    // A released version ignored these keys, so an invalid value is only a warning.
                    Ok(loaded) => Some(loaded.remarks.to_string()).filter(|warning| {
                        ["its default applies", "unless it is a positive number"]
                            .iter()
                            .any(|words| !is_valid && warning.contains(words))
                    }),
                };
                if error.is_none() != is_valid {
                    wrong.push(format!("{key}={value} ({range}): {error:?}"));
                }
            }
            checked += 1;
        }
    }
    assert!(checked > 40 && wrong.is_empty(), "{checked} keys: {wrong:#?}");
}
