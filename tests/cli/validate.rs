//! `validate`: compares measured and expected values.

use std::fs;

use serde_json::Value;

use crate::cli::support::{CommandOutput, TestDir};

/// A round trip of two exponential delays, with a mean of 4 ms.
const SCENARIO: &str = "\
title = \"Ping: two ways\"
protocol = \"ping\"
duration = \"2s\"

[network]
latency = { exponential = { mean = \"2ms\" } }

[workload]
rate = \"1000/s\"
";

const EXPECT: &str = "\
check = \"X1\"
title = \"Two ways take twice as long\"
source = \"arithmetic\"
runs = 40

[[expect]]
measure = \"latency_ns.mean\"
value = \"2 * way\"
within = 0.05

[[point]]
with = { way = \"2ms\" }
";

/// Validates `EXPECT` with `from` replaced by `to`.
fn validate(from: &str, to: &str, args: &[&str]) -> CommandOutput {
    assert!(from.is_empty() || EXPECT.contains(from), "{from}");
    let dir = TestDir::new();
    dir.write("ways.toml", SCENARIO);
    dir.write("ways.expect.toml", EXPECT.replacen(from, to, usize::from(!from.is_empty())));
    dir.run(&[&["validate", "ways.expect.toml"], args].concat())
}

#[test]
#[ignore = "full tier"]
fn a_value_inside_the_band_passes() {
    let result = validate("", "", &[]).exits(0);
    assert!(result.out.starts_with("PASS  X1 Two ways take twice as long\n"), "{}", result.out);
    assert!(result.out.ends_with("1 check, 40 runs: all hold\n"), "{}", result.out);
    assert_eq!(result.err, "");
    let output: Value = validate("", "", &["--json", "--seed", "1000"]).exits(0).json();
    let row = &output["checks"][0]["points"][0]["expects"][0];
    assert_eq!((&output["holds"], &row["value"]), (&Value::Bool(true), &Value::from(4e6)));
    let ends = ["low", "estimate", "high"].map(|end| row[end].as_f64().unwrap());
    assert!(3.8e6 < ends[0] && ends[0] < ends[1] && ends[1] < ends[2] && ends[2] < 4.2e6);
}

/// With a named topic, `--all` runs just that topic's checks.
#[test]
#[ignore = "full tier"]
fn all_combines_with_topics() {
    let result = validate("", "", &["--all"]).exits(0);
    assert!(result.out.ends_with("1 check, 40 runs: all hold\n"), "{}", result.out);
}

#[test]
#[ignore = "full tier"]
fn a_value_outside_the_band_fails() {
    let result = validate("2 * way", "2.2 * way", &[]).exits(1);
    assert!(result.out.contains("latency_ns.mean: outside the band"), "{}", result.out);
    // With `exact`, every run must have exactly the expected value.
    let result = validate("within = 0.05", "exact = true", &[]).exits(1);
    assert!(result.out.contains("outside the band in 40 runs"), "{}", result.out);
    // The round trip is distributed as the sum of two exponentials, not as a single one.
    let rule = "value = \"2 * way\"\nwithin = 0.05";
    let samples = |cdf: &str| {
        let expect = format!("cdf = \"{cdf}\"");
        let text = EXPECT.replace(rule, &expect).replace("latency_ns.mean", "latency_ns");
        validate(EXPECT, &text, &[])
    };
    samples("1 - (1 + x / way) * exp(-x / way)").exits(0);
    let result = samples("1 - exp(-x / (2 * way))").exits(1);
    assert!(result.out.contains("the distribution differs"), "{}", result.out);
}

#[test]
#[ignore = "full tier"]
fn too_few_runs_fail_though_their_mean_is_right() {
    let result = validate("", "", &["--runs", "10"]).exits(1);
    assert!(result.out.contains("too few runs: 10 of the required 20"), "{}", result.out);
    let result = validate("within = 0.05", "within = 0.01", &[]).exits(1);
    let why = ["too few runs: the interval", "the interval extends beyond the band"];
    assert!(why.iter().any(|why| result.out.contains(why)), "{}", result.out);
    // An exact check also needs the full number of runs, because a rare deviation could be missed.
    let exact = "value = \"2 * way\"\nwithin = 0.05";
    let never =
        EXPECT.replace(exact, "value = 0\nexact = true").replace("latency_ns.mean", "violations");
    validate(EXPECT, &never, &[]).exits(0);
    let result = validate(EXPECT, &never, &["--runs", "39"]).exits(1);
    assert!(result.out.contains("too few runs: 39 of the required 40"), "{}", result.out);
}

#[test]
fn a_violation_fails_its_check() {
    let text = EXPECT.replace("[[point]]", "[[point]]\nset = { bug = \"stale-answer\" }");
    let result = validate(EXPECT, &text, &["--runs", "20"]).exits(1);
    assert!(result.out.contains("runs failed"), "{}", result.out);
    assert!(
        result.out.contains("reproduce: ") && result.out.contains("--set 'bug="),
        "{}",
        result.out
    );
}

#[test]
fn mistakes_are_underlined() {
    for (from, to, output) in [
        ("within", "wihtin", ["unknown key `wihtin`", "did you mean `within`?"]),
        ("latency_ns.mean", "latency_ns.maen", ["unknown variable", "`latency_ns.mean`?"]),
        ("2 * way", "2 * wya", ["unknown variable `wya`", "did you mean `way`?"]),
        ("2 * way", "2 * (way", ["is not complete", "missing operand"]),
        ("runs = 40", "runs = 4", ["too few runs", "use at least 20"]),
        ("within = 0.05", "", ["exactly one acceptance rule", "exact = true"]),
        ("with = {", "set = { \"network.los\" = 1 }\nwith = {", ["unknown key `los`", "`loss`"]),
    ] {
        let result = validate(from, to, &[]).exits(2);
        for part in output {
            assert!(result.err.contains(part), "{to}: {}", result.err);
        }
        assert!(result.err.contains("^^") || result.err.contains('^'), "{}", result.err);
    }
    let result = TestDir::new().run(&["validate", "paxso"]).exits(2);
    assert!(result.err.contains("did you mean `paxos`?"), "{}", result.err);
    let result = TestDir::new().run(&["validate", "H4", "--runs", "0"]).exits(2);
    assert!(result.err.contains("nothing would be checked"), "{}", result.err);
}

#[test]
#[ignore = "full tier"]
fn the_page_keeps_existing_text() {
    let dir = TestDir::new();
    dir.write("ways.toml", SCENARIO);
    dir.write("ways.expect.toml", EXPECT);
    fs::create_dir(dir.path("docs")).unwrap();
    dir.write("docs/validation.md", "# By hand\n");
    for _ in 0..2 {
        dir.run(&["validate", "ways.expect.toml", "--out", "docs"]).exits(0);
    }
    let page = dir.read("docs/validation.md");
    assert!(page.starts_with("# By hand\n"), "{page}");
    assert_eq!(page.matches("### X1: Two ways take twice as long").count(), 1, "{page}");
    assert!(page.contains("| latency_ns.mean | 4ms | "), "{page}");
}

/// Validates a check of 20 short runs that consists of `body`.
fn validate_body(body: &str, args: &[&str]) -> CommandOutput {
    let dir = TestDir::new();
    dir.write("x.toml", SCENARIO.replace("2s", "50ms"));
    dir.write(
        "x.expect.toml",
        format!("check = 'X'\ntitle = 'x'\nsource = 'x'\nruns = 20\n{body}"),
    );
    dir.run(&[&["validate", "x.expect.toml"], args].concat())
}

#[test]
fn only_a_value_outside_the_band_rejects_a_wrong_setting() {
    let expect = "expect = [{ measure = 'latency_ns.mean', at_most = '6ms' }]";
    for (wrong, code, message) in [
        ("wrong.set = { 'network.latency' = '5ms' }", 0, "rejected, as expected"),
        ("wrong.set = { 'network.latency' = '1ms' }", 1, "not rejected"),
        ("wrong.set = { 'network.loss' = 1.0 }", 1, "nothing was measured"),
        ("wrong.set = { 'network.los' = 1.0 }", 2, "unknown key"),
        ("wrong.set = {}", 2, "is empty"),
        ("wrong = { point = 'absent', set = { duration = '1s' } }", 2, "\"absent\""),
        ("", 2, "declares no wrong setting"),
    ] {
        let result = validate_body(&format!("{expect}\n{wrong}"), &["--wrong"]).exits(code);
        let output = format!("{}{}", result.out, result.err);
        assert!(output.contains(message), "{wrong}: {output}");
    }
}

#[test]
fn a_row_that_measured_nothing_fails() {
    for rule in [
        "measure = 'latency_ns.mean', same_as = 'a'",
        "measure = 'operations.ok', per = 'operations.ok', same_as = 'a'",
        "measure = '1 / operations.ok', value = 1, within = 0.1",
        "measure = 'events', per = 'operations.ok', at_least = 1, exact = true",
        "measure = 'operations.ok / operations.ok > 1', value = 0, exact = true",
        "measure = 'latency_ns', cdf = 'x'",
    ] {
        let body = format!("point = [{{ name = 'a' }}, {{ name = 'b' }}]\nexpect = [{{ {rule} }}]");
        let result = validate_body(&body, &["--set", "network.loss=1.0"]).exits(1);
        assert!(result.out.contains("nothing was measured"), "{rule}: {}", result.out);
    }
    let body = "expect = [{ measure = 'violations', value = 0, exact = true }]";
    let result = validate_body(body, &["--set", "duration=1ns"]).exits(1);
    assert!(result.out.contains("no events"), "{}", result.out);
    for rule in ["curve = [], distance = 0.1", "cdf = 'x', alpha = -1", "value = 1, within = '1/0'"]
    {
        let result =
            validate_body(&format!("expect = [{{ measure = 'events', {rule} }}]"), &[]).exits(2);
        assert!(result.err.contains("tests nothing"), "{rule}: {}", result.err);
    }
}

#[test]
fn every_output_names_the_method_and_counts_only_real_runs() {
    for (check, method, runs, cell) in [
        ("S1", "formula", 0, "-"),
        ("S7", "component", 20, "20"),
        ("paxos/p1-costs", "simulator", 20, "20"),
    ] {
        let dir = TestDir::new();
        let text = dir.run(&["validate", check, "--out", "docs"]).exits(0).out;
        let page = dir.read("docs/validation.md");
        let note = format!("Method: {method}\n");
        assert!(text.contains(&note) && page.contains(&note), "{text}{page}");
        assert!(page.contains(&format!("| {method} | {cell} |")), "{page}");
        assert_eq!(text.contains("formulas only"), runs == 0, "{text}");
        let json: Value = dir.run(&["validate", check, "--json"]).exits(0).json();
        assert_eq!(json["checks"][0]["methods"][0], method);
        let point = &json["checks"][0]["points"][0];
        assert_eq!(point["expects"][0]["method"], method);
        assert_eq!(point["runs"], runs);
    }
}

#[test]
fn notes_are_shown() {
    let body = "band_reason = 'noise'\ndifference = 'bias'\nexpect = [{ measure = 'events', at_least = 1 }]";
    let text = validate_body(body, &[]).exits(0).out;
    assert!(text.contains("Band: noise\nDiffers from the source: bias\n"), "{text}");
}

#[test]
fn overrides_apply_to_trials_and_formulas() {
    for (check, set, code) in
        [("S1", "dump=6m", 1), ("S1", "dmup=6m", 2), ("G10", "bound=5s", 1), ("G10", "buond=5s", 2)]
    {
        TestDir::new().run(&["validate", check, "--set", set]).exits(code);
    }
}

#[test]
fn oversize_checks_are_refused() {
    let expect = "[[expect]]\nmeasure = 'events'\nat_least = 1\n";
    let bodies = [
        format!("{expect}[[point]]\nruns = 9_000_000_000_000_000_000"),
        expect.to_owned() + &"[[point]]\n".repeat(10_001),
        expect.repeat(101) + &"[[point]]\n".repeat(1000),
        expect.repeat(6) + "[[point]]\nruns = 10_000_000",
    ];
    let options = [
        ["D2", "--runs=10000001"],
        ["D2", "--set=functions=4000000000"],
        ["D3", "--set=width=4000000000"],
        ["D4", "--set=size=4000000000"],
        ["D5", "--set=kinds=4000000000"],
        ["streams/s2-valley", "--set=between=1s"],
    ];
    let files = bodies.iter().map(|body| validate_body(body, &[]));
    for result in
        files.chain(options.map(|[check, option]| TestDir::new().run(&["validate", check, option])))
    {
        let result = result.exits(2);
        assert!(result.err.contains("limit"), "{}", result.err);
    }
}

#[test]
fn check_files_are_decoded_and_an_unreadable_page_is_kept() {
    let text = "\u{feff}check = 'X'\r\ntitle = 'é<b>'\r\nsource = 'x'\r\ntrial = 'formula'\r\n\
                expect = [{ measure = '1 + 1', value = 2, exact = true }]\r\n";
    let dir = TestDir::new();
    let args = ["validate", "x.expect.toml", "--out", "."];
    for bytes in
        [text.as_bytes().to_vec(), text.encode_utf16().flat_map(u16::to_le_bytes).collect()]
    {
        dir.write("x.expect.toml", bytes);
        dir.run(&args).exits(0);
        assert!(dir.read("validation.md").contains("X: é&lt;b>"));
    }
    dir.write("validation.md", b"caf\xe9");
    dir.run(&args).exits(2);
    assert_eq!(fs::read(dir.path("validation.md")).unwrap(), b"caf\xe9");
}
