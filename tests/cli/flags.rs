//! Extreme values, options without effect, and experiments that measure nothing.

use crate::cli::support::TestDir;

const SEARCH: &str = "search s.toml --vary cluster.servers=1..2 --until 'error_rate < 0.5'";
const COMPARE: &str = "compare s.toml --set-b network.loss=0.1";
const HUNT: &str = "hunt stale-answer --no-shrink";

fn setup() -> TestDir {
    let dir = TestDir::new();
    dir.write("s.toml", dir.read("ping.toml").replace("2s", "50ms"));
    dir
}

#[test]
#[ignore = "full tier"]
fn numeric_flags_handle_extreme_values() {
    let dir = setup();
    for line in [
        "run s.toml --seed N",
        "run s.toml --check-budget N",
        "run s.toml --matrix network.loss=0,0.1 --point N",
        "sweep s.toml --seeds N",
        "sweep s.toml --seeds 0 --jobs N",
        "sweep s.toml --seeds 0 --failures N",
        "shrink s.toml --bug stale-answer --runs N",
        "shrink s.toml --bug stale-answer --runs 2 --budget Nns",
        "trace s.toml --format chrome --from Nns",
        "trace s.toml --format chrome --to Nns",
        "replay s.toml --until Ns",
        &format!("{SEARCH} --seeds N"),
        &format!("{COMPARE} --seeds N"),
        &format!("{HUNT} --seeds N --rare N"),
    ] {
        for value in [0, 1, u64::MAX - 1] {
            let output = dir.run_line(&line.replace('N', &value.to_string()));
            assert!(matches!(output.code, Some(0..=3)), "{line} with {value}: {}", output.err);
        }
        dir.run_line(&line.replace('N', &u128::MAX.to_string())).exits(2);
    }
}

#[test]
fn a_huge_seed_range_needs_a_stop_condition() {
    let dir = setup();
    let run = |line: &str| dir.run_line(&format!("{line} --seeds 0..{}", u64::MAX));
    for line in ["sweep s.toml", HUNT, SEARCH, COMPARE] {
        assert!(run(line).exits(2).err.contains(" 100000"), "{line}");
    }
    run("sweep s.toml --bug stale-answer --no-shrink --fail-fast").exits(1);
    run(&format!("{HUNT} --until-found")).exits(0);
}

#[test]
#[ignore = "full tier"]
fn an_option_without_effect_is_reported() {
    let dir = setup();
    for (line, option) in [
        ("run s.toml", "--jobs 2"),
        ("run s.toml --seed 2", "--set seed=3"),
        ("sweep s.toml --seeds 1", "--set seed=3"),
        (&format!("{HUNT} --seeds 0..2"), "--rare 2"),
        (&format!("{COMPARE} --replay"), "--seeds 0..2"),
        (SEARCH, "--set cluster.servers=3"),
    ] {
        let warning = dir.run_line(&format!("{line} {option}")).err;
        let flag = option.split(' ').next().unwrap();
        assert!(warning.starts_with("warning: ") && warning.contains(flag), "{line}: {warning}");
        assert!(!dir.run_line(line).err.contains("warning"), "{line}");
    }
    dir.run_line("search s.toml --vary seed=1..3 --until linearizable").exits(2);
}

#[test]
fn an_experiment_that_measured_nothing_does_not_pass() {
    let dir = setup();
    dir.write("s.toml", "protocol = \"ping\"\nduration = \"1s\"\n");
    let hunt = format!("{HUNT} --scenario s.toml");
    for line in ["sweep s.toml --junit j.xml", "run s.toml --matrix duration=1s,2s", COMPARE, &hunt]
    {
        let output = dir.run_line(&format!("{line} --seeds 0..2")).exits(3);
        assert!(!output.out.contains("PASS"), "{}", output.out);
    }
    assert!(dir.read("j.xml").contains("<error type=\"inconclusive\""));
    let output = dir.run_line(&format!("{SEARCH} --set workload.rate=1/s --set duration=1ns"));
    assert!(output.exits(3).err.contains("nothing was measured"));
}

#[test]
#[ignore = "full tier"]
fn list_prints_the_same_items_as_json() {
    let dir = TestDir::new();
    let lists = "scenarios demos exercises protocols properties bugs probes commands models formats checkers";
    for what in lists.split(' ') {
        let text = dir.run(&["list", what]).exits(0).out;
        let json = dir.run(&["list", what, "--json"]).exits(0).json();
        let items = json.as_array().unwrap();
        assert!(items.len() > 1, "{what}");
        for item in items {
            let fields = [&item["name"], item.get("title").unwrap_or(&item["description"])];
            assert!(fields.iter().all(|field| text.contains(field.as_str().unwrap())), "{item}");
        }
    }
}
