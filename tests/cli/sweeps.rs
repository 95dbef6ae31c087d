//! Tests the statistics, output and files of `rehearsal sweep`.

use quick_xml::events::Event;
use serde_json::{Value, json};

use crate::cli::support::{TestDir, repository};

/// A scenario whose planted bug fails only a few seeds. The first one in `SEEDS` is
/// `FIRST_FAILING_SEED`.
const BUG_SCENARIO: &str = "tests/found/vote-not-persisted.toml";
const SEEDS: &str = "39050..39150";
const FIRST_FAILING_SEED: u64 = 39_101;

fn write_bug_scenario(dir: &TestDir) {
    dir.write("bug.toml", std::fs::read(repository().join(BUG_SCENARIO)).unwrap());
}

/// Asserts that `text` is well-formed XML, and returns the name and attributes of each element.
fn xml(text: &str) -> Vec<(String, Vec<(String, String)>)> {
    let mut reader = quick_xml::Reader::from_str(text);
    let (mut elements, mut open) = (Vec::new(), 0);
    loop {
        let event = reader.read_event().unwrap_or_else(|error| panic!("{error}: {text}"));
        open +=
            i32::from(matches!(event, Event::Start(_))) - i32::from(matches!(event, Event::End(_)));
        match event {
            Event::Eof => break,
            Event::Start(tag) | Event::Empty(tag) => {
                let own = str::to_owned;
                let attributes = tag.attributes().map(|attribute| {
                    let attribute = attribute.expect("an attribute");
                    (own(attribute.key.as_ref()), own(&attribute.value))
                });
                elements.push((own(tag.name().as_ref()), attributes.collect()));
            }
            _ => {}
        }
    }
    assert_eq!(open, 0, "{text}");
    elements
}

#[test]
#[ignore = "full tier"]
fn everything_written_is_the_same_with_any_number_of_threads() {
    let sweep = |jobs: &str| {
        let dir = TestDir::new();
        dir.write("old/bug.toml", "");
        write_bug_scenario(&dir);
        let args = ["sweep", "bug.toml", "--seeds", SEEDS, "--jobs", jobs, "--junit", "j.xml"];
        let text = dir.run(&[&args[..], &["--verbose"]].concat()).exits(1).stable_output();
        let json = dir.run(&[&args[..], &["--json", "--resume"]].concat()).exits(1);
        let [file] = &dir
            .tree("results")
            .into_iter()
            .filter(|path| path.ends_with("sweep.json"))
            .collect::<Vec<_>>()[..]
        else {
            panic!("one sweep.json: {:?}", dir.tree("results"))
        };
        assert_eq!(dir.read(&format!("results/{file}")), json.out);
        (text, json.stable_output(), dir.read("j.xml"))
    };
    let one = sweep("1");
    for jobs in ["2", "7"] {
        assert!(sweep(jobs) == one, "{jobs} threads give different output");
    }
    let (tables, _) = one.0.split_once("\nseed ").expect("a failure below the tables");
    assert!(tables.lines().all(|line| line.chars().count() <= 100), "{tables}");
}

#[test]
#[ignore = "full tier"]
fn the_statistics_match_the_individual_runs() {
    let dir = TestDir::new();
    let swept = dir.run(&["sweep", "raft.toml", "--seeds", "3..10", "--json"]).exits(0).json();
    let run = |seed: u64| dir.run(&["run", "raft.toml", "--json", "--seed", &seed.to_string()]);
    let runs: Vec<Value> = (3..10).map(|seed| run(seed).exits(0).json()).collect();
    let digests: Vec<&Value> = runs.iter().map(|run| &run["digest"]).collect();
    assert_eq!(swept["digests"], json!(digests));
    let compare = |list: &str, name: &str, of: &dyn Fn(&Value) -> i64| {
        let mut values: Vec<i64> = runs.iter().map(of).collect();
        let most = *values.iter().max().unwrap();
        let seed = 3 + values.iter().position(|value| *value == most).unwrap();
        values.sort_unstable();
        let band = swept[list].as_array().unwrap().iter().find(|band| band["name"] == name);
        let Some(band) = band else {
            assert_eq!(values, [0; 7], "{name} is left out only where it is zero");
            return;
        };
        // With seven values, the nearest-rank p5, median and p95 are the first, fourth and seventh.
        let reported =
            ["least", "p5", "median", "p95", "most"].map(|key| band[key].as_i64().unwrap());
        assert_eq!(reported, [values[0], values[0], values[3], values[6], values[6]], "{name}");
        let seed = if most == 0 { Value::Null } else { json!(seed) };
        assert_eq!((&band["runs"], &band["most_seed"]), (&json!(7), &seed), "{name}");
    };
    compare("measures", "p99_ns", &|run| run["latency_ns"]["p99"].as_i64().unwrap());
    compare("measures", "max_ns", &|run| run["latency_ns"]["max"].as_i64().unwrap());
    compare("measures", "operations_failed", &|run| run["operations"]["failed"].as_i64().unwrap());
    compare("measures", "unavailable_ns", &|run| {
        run["metrics"]["unavailable_ns"].as_i64().unwrap()
    });
    for name in ["elections", "redirects", "crashes", "leaders_max"] {
        compare("metrics", name, &|run| run["metrics"][name].as_i64().unwrap());
    }
    let latency = |run: &Value| run["latency_ns"]["count"].as_u64().unwrap();
    assert_eq!(swept["latency_ns"]["count"], json!(runs.iter().map(latency).sum::<u64>()));
    for probe in swept["probes"].as_array().unwrap() {
        let hits = |run: &Value| run["metrics"][probe["name"].as_str().unwrap()].as_i64().unwrap();
        assert_eq!(probe["hits"], json!(runs.iter().map(hits).sum::<i64>()), "{probe}");
        assert_eq!(probe["seeds"], json!(runs.iter().filter(|run| hits(run) > 0).count()));
    }
}

#[test]
fn probes_are_metrics_and_unhit_ones_are_marked() {
    let dir = TestDir::new();
    dir.write(
        "late.toml",
        "protocol = \"ping\"\nduration = \"5s\"\n[network]\nlatency = \"80ms..130ms\"\n\
         [workload]\nrate = \"20/s\"\n[[expect]]\nmetric.late_pong = { min = 1 }\n",
    );
    let output = dir.run(&["sweep", "late.toml", "--seeds", "0..4", "--verbose"]).exits(0);
    assert!(output.out.contains("\nprobes (1 of 1 hit)"), "{}", output.out);
    let output = dir.run(&["sweep", "ping.toml", "--seeds", "0..4", "--verbose"]).exits(0);
    let line = output.out.lines().find(|line| line.starts_with("late_pong")).unwrap();
    assert!(line.trim_end().ends_with("never hit"), "{}", output.out);
}

/// Random faults must reach every coverage probe in Raft. If the generator changes and these seeds
/// miss a probe, choose other seeds.
#[test]
#[ignore = "full tier"]
fn every_probe_of_raft_can_be_hit() {
    let dir = TestDir::new();
    let mut hits = std::collections::BTreeMap::new();
    // Lease-based reads have a separate swarm.
    for (swarm, seeds) in [("raft/swarm", "0..120"), ("raft/lease-swarm", "0..30")] {
        let json = dir.run(&["sweep", swarm, "--seeds", seeds, "--json"]).exits(0).json();
        for probe in json["probes"].as_array().unwrap() {
            let name = probe["name"].as_str().unwrap().to_owned();
            *hits.entry(name).or_insert(0) += probe["seeds"].as_u64().unwrap();
        }
    }
    assert!(hits.len() >= 8, "{hits:?}");
    assert!(hits.values().all(|seeds| *seeds > 0), "{hits:?}");
}

#[test]
fn probe_and_metric_names_are_unique() {
    for entry in rehearsal::protocols::catalog::CATALOG {
        let names = entry.probes.iter().map(|probe| probe.name);
        let engine_metrics = rehearsal::sim::catalog::ENGINE_METRICS;
        let mut all: Vec<&str> =
            names.chain(entry.metrics.iter().chain(engine_metrics).copied()).collect();
        all.sort_unstable();
        let count = all.len();
        all.dedup();
        assert_eq!(all.len(), count, "{}: {all:?}", entry.name);
    }
}

#[test]
#[ignore = "full tier"]
fn fail_fast_stops_at_the_lowest_failing_seed() {
    let sweep = |args: &[&str]| {
        let dir = TestDir::new();
        write_bug_scenario(&dir);
        let args = [&["sweep", "bug.toml", "--seeds", SEEDS, "--fail-fast"], args].concat();
        let text = dir.run(&args).exits(1).stable_output();
        // Resuming from the journal gives the same output.
        let again = dir.run(&[&args[..], &["--resume"]].concat()).exits(1);
        assert_eq!(again.stable_output(), text);
        let json = dir.run(&[&args[..], &["--json", "--resume"]].concat()).exits(1).json();
        assert_eq!(json["seeds"], json!([39_050, FIRST_FAILING_SEED + 1]));
        assert_eq!(json["asked"], json!([39_050, 39_150]));
        assert_eq!(
            (&json["failed"], &json["passed"]),
            (&json!(1), &json!(FIRST_FAILING_SEED - 39_050))
        );
        assert_eq!(json["failed_seeds"], json!([FIRST_FAILING_SEED]));
        text
    };
    let one = sweep(&["--jobs", "1"]);
    assert!(one.contains(&format!("seeds 39050..{}\n", FIRST_FAILING_SEED + 1)), "{one}");
    assert!(one.contains("\nstopped at the first failure; requested 39050..39150\n"), "{one}");
    for jobs in ["2", "3", "8"] {
        assert_eq!(sweep(&["--jobs", jobs]), one, "{jobs} threads");
    }
}

#[test]
#[ignore = "full tier"]
fn junit_reports_every_failure_and_every_seed() {
    let dir = TestDir::new();
    write_bug_scenario(&dir);
    let nasty = "title=<a> & \"b\" ' ü";
    let args = ["sweep", "bug.toml", "--seeds", "39095..39107", "--junit", "found.xml"];
    dir.run(&[&args[..], &["--set", nasty]].concat()).exits(1);
    let elements = xml(&dir.read("found.xml"));
    let named = |name: &str| elements.iter().filter(|element| element.0 == name).count();
    assert_eq!((named("testcase"), named("failure"), named("error")), (12, 1, 0));
    let suite = &elements.iter().find(|element| element.0 == "testsuite").unwrap().1;
    let has = |key: &str, value: &str| suite.contains(&(key.to_owned(), value.to_owned()));
    assert!(has("tests", "12") && has("failures", "1") && has("name", "bug.toml"), "{suite:?}");
    let failure = &elements.iter().find(|element| element.0 == "failure").unwrap().1;
    assert_eq!(failure[0], ("type".to_owned(), "one_vote".to_owned()));
    assert!(!failure[1].1.is_empty());
    let text = dir.read("found.xml");
    assert!(
        text.contains(&format!(
            "reproduce: rehearsal run bug.toml --seed {FIRST_FAILING_SEED} --set"
        ))
    );

    // An inconclusive seed is a JUnit error. In a large sweep, passing seeds are grouped into
    // blocks.
    let args = ["sweep", "raft.toml", "--seeds", "0..2", "--check-budget", "1", "--junit", "2.xml"];
    dir.run(&args).exits(3);
    let elements = xml(&dir.read("2.xml"));
    assert_eq!(elements.iter().filter(|element| element.0 == "error").count(), 2);
    dir.write(
        "tiny.toml",
        "protocol = \"ping\"\nduration = \"1ms\"\n[workload]\nrate = \"100/s\"\n",
    );
    dir.run(&["sweep", "tiny.toml", "--seeds", "7..2300", "--junit", "3.xml"]).exits(0);
    let elements = xml(&dir.read("3.xml"));
    let names: Vec<&str> = elements.iter().skip(2).map(|case| case.1[1].1.as_str()).collect();
    assert_eq!(
        names,
        [
            "seeds 7..1007: 1000 passed",
            "seeds 1007..2007: 1000 passed",
            "seeds 2007..2300: 293 passed"
        ]
    );
}

/// Moves the only `sweep.json` to `name`, so that a later sweep does not overwrite it.
fn save_baseline(dir: &TestDir, name: &str) {
    let files = dir.tree("results");
    let [file] = &files.iter().filter(|path| path.ends_with("sweep.json")).collect::<Vec<_>>()[..]
    else {
        panic!("{files:?}")
    };
    std::fs::rename(dir.path(&format!("results/{file}")), dir.path(name)).unwrap();
}

#[test]
#[ignore = "full tier"]
fn a_sweep_is_compared_with_an_earlier_one() {
    let dir = TestDir::new();
    let sweep =
        |more: &[&str]| dir.run(&[&["sweep", "ping.toml", "--seeds", "0..30"], more].concat());
    sweep(&[]).exits(0);
    save_baseline(&dir, "good.json");
    let same = sweep(&["--against", "good.json"]).exits(0).out;
    assert!(same.contains("\n  same behaviour: 30 of 30 digests equal\n"), "{same}");
    assert!(
        same.contains("\n  newly failing: none\n") && !same.contains("overrides changed"),
        "{same}"
    );

    let slower = ["--set", "network.latency=\"9ms\"", "--against", "good.json"];
    let output = sweep(&slower).exits(0).out;
    assert!(output.contains("\n  30 of 30 seeds behave differently\n"), "{output}");
    assert!(output.contains("\n  the scenario or its overrides changed\n"), "{output}");
    let slow = sweep(&[&slower[..], &["--json"]].concat()).exits(0).json();
    let medians = slow["against"]["medians"].as_array().unwrap();
    let p50 = medians.iter().find(|median| median["name"] == "p50_ns").unwrap();
    assert_eq!(p50["new"], json!(18_000_000));
    let difference = p50["new"].as_i64().unwrap() - p50["old"].as_i64().unwrap();
    assert_eq!(p50["difference"], json!(difference));

    let _ = std::fs::remove_dir_all(dir.path("results"));
    let broken = sweep(&["--bug", "stale-answer", "--against", "good.json"]).exits(1).out;
    assert!(broken.contains("\n  newly failing: 30 seeds: 0, 1, 2, "), "{broken}");
    assert!(broken.contains(", 11 and 18 more\n"), "{broken}");
    save_baseline(&dir, "bad.json");
    let json = sweep(&["--against", "bad.json", "--json"]).exits(0).json();
    assert_eq!(json["against"]["newly_passing"].as_array().unwrap().len(), 30);
    assert_eq!(json["against"]["newly_failing"], json!([]));

    // Only the seeds that both sweeps ran are compared.
    let args = ["sweep", "ping.toml", "--seeds", "20..50", "--against", "good.json", "--json"];
    let json = dir.run(&args).exits(0).json();
    assert_eq!(json["against"]["compared"], json!(10));
    assert_eq!(json["against"]["behave_differently"], json!(0));
}

#[test]
fn an_invalid_baseline_is_refused_before_any_run() {
    let dir = TestDir::new();
    dir.run(&["sweep", "ping.toml", "--seeds", "0..5"]).exits(0);
    save_baseline(&dir, "old.json");
    std::fs::remove_dir_all(dir.path("results")).unwrap();
    let old = dir.read("old.json");
    dir.write("cut.json", &old[..old.len() / 2]);
    dir.write("list.json", "[1, 2]");
    dir.write("short.json", old.replacen("\"digests\":[\"", "\"digests\":[],\"x\":[\"", 1));
    let refused = |args: &[&str], what: &str| {
        let output = dir.run(&[&["sweep"], args].concat()).exits(2);
        assert!(
            output.err.starts_with("error: ") && output.err.contains("\nhelp: "),
            "{}",
            output.err
        );
        assert!(output.err.contains(what), "{}", output.err);
        assert_eq!((output.out.as_str(), dir.tree("results").len()), ("", 0));
    };
    let ping = ["ping.toml", "--seeds", "0..5", "--against"];
    for (file, what) in [
        ("no.json", "cannot read no.json: no such file"),
        (".", "cannot read .: it is a folder"),
        ("cut.json", "cut.json is not a valid sweep.json: unexpected end of file"),
        ("list.json", "list.json is not a valid sweep.json: the JSON is not a sweep summary"),
        ("ping.toml", "ping.toml is not a valid sweep.json: invalid JSON"),
        ("short.json", "short.json is an incomplete sweep.json"),
    ] {
        refused(&[&ping[..], &[file]].concat(), what);
    }
    refused(&["raft.toml", "--seeds", "0..5", "--against", "old.json"], "but this sweep runs");
    refused(
        &["ping.toml", "--seeds", "5..9", "--against", "old.json"],
        "old.json covers seeds 0..5, which do not overlap 5..9",
    );
}
