//! Checks that a binary with a custom catalog gets every subcommand. It uses `examples/panics.rs`,
//! whose server panics on its third message.

use crate::cli::support::{CommandOutput, TestDir, after_label, example, words};

fn run(dir: &TestDir, args: &[&str]) -> CommandOutput {
    CommandOutput::of(&dir.program(&example("panics"), args).output().expect("the example starts"))
}

fn setup() -> TestDir {
    let dir = TestDir::new();
    run(&dir, &["new", "fragile"]).exits(0);
    dir
}

#[test]
fn a_protocol_panic_is_reported_as_a_violation() {
    let dir = setup();
    let output = run(&dir, &["run", "fragile.toml", "--seed", "3"]).exits(1);
    assert_eq!(after_label("violated:", &output.out), "panicked");
    assert!(after_label("when:", &output.out).ends_with(" on n1"), "{}", output.out);
    let what = after_label("what:", &output.out);
    assert!(what.contains("n1 panicked on a message Question"), "{}", output.out);
    assert!(
        output.out.contains("the third message\n            is one too many\n"),
        "{}",
        output.out
    );
    assert!(
        after_label("code:", &output.out).replace('\\', "/").starts_with("examples/panics.rs:")
    );
    assert_eq!(output.err, "", "nothing is printed by the panic itself");

    let mut again = words(after_label("reproduce:", &output.out));
    assert_eq!(again.remove(0), "panics");
    let again: Vec<&str> = again.iter().map(String::as_str).collect();
    let json = run(&dir, &[&again[..], &["--json", "--twice"]].concat()).exits(1).json();
    assert_eq!(json["violations"].as_array().unwrap().len(), 1);
    assert_eq!(json["violations"][0]["property"], "panicked");
    assert_eq!(json["violations"][0]["kind"], "panic");
    assert!(output.out.contains(&format!(" · digest {} · ", json["digest"].as_str().unwrap())));
}

#[test]
#[ignore = "full tier"]
fn a_sweep_continues_after_a_panic() {
    let sweep = |jobs: &str| {
        let dir = setup();
        let args = ["sweep", "fragile.toml", "--seeds", "0..25", "--jobs", jobs, "--failures", "3"];
        run(&dir, &args).exits(1)
    };
    let (one, two) = (sweep("1"), sweep("2"));
    assert_eq!(one.stable_output(), two.stable_output());
    assert_eq!((one.err.as_str(), two.err.as_str()), ("", ""));
    assert!(one.out.contains("\n0 passed, 25 failed, 0 inconclusive\n"));
    assert_eq!(one.out.matches("  reproduce: panics run fragile.toml --seed ").count(), 3);
}

#[test]
fn a_panic_in_a_script_is_recorded_in_its_output() {
    let dir = TestDir::new();
    dir.write(
        "fall.txt",
        "cluster fragile servers=1 clients=1\n\nboot\n\ncall client1 echo k1\ncall client1 echo k2\n\
         call client1 echo k3\nsettle\n",
    );
    let output = run(&dir, &["script", "fall.txt", "--rewrite"]).exits(1);
    assert!(output.out.starts_with("rewrote fall.txt\nviolated: panicked: n1 panicked"));
    let output = run(&dir, &["script", "fall.txt"]).exits(1);
    let verdict = "FAIL  fall.txt: 0 of 3 blocks differ from the recorded output, 1 violation\n";
    assert!(output.out.ends_with(verdict), "{}\n{}", output.out, dir.read("fall.txt"));
}

#[test]
#[ignore = "full tier"]
fn other_subcommands_use_the_custom_catalog() {
    let dir = setup();
    let listed = run(&dir, &["list", "protocols"]).exits(0).out;
    assert!(listed.starts_with("fragile  answers twice") && !listed.contains("raft"), "{listed}");
    assert_eq!(
        run(&dir, &["list", "scenarios"]).exits(0).out,
        "",
        "no bundled scenario uses this protocol"
    );
    assert!(run(&dir, &["schema"]).exits(0).out.contains("\"fragile\""));
    assert!(run(&dir, &["--help"]).exits(0).out.contains("Usage: panics <COMMAND>"));
    run(&dir, &["run", "raft/leader-crash"]).exits(2);
}
