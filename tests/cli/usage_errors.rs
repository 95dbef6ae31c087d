//! Checks that every usage error exits with code 2, prints a message with a hint, and writes no
//! files.

use std::fs;

use crate::cli::support::{CommandOutput, TestDir, repository};

/// Asserts that a command fails with exit code 2, an error message that contains `what`, and a
/// hint.
#[track_caller]
fn refused(dir: &TestDir, args: &[&str], what: &str) -> CommandOutput {
    let output = dir.run(args);
    assert_eq!(output.code, Some(2), "{args:?}\n{}{}", output.out, output.err);
    assert!(output.err.starts_with("error: "), "{args:?}\n{}", output.err);
    assert!(output.err.contains(what), "{args:?}\n{}", output.err);
    let hints = ["help", "tip: ", "Usage: ", "write ", "expected ", "possible values"];
    assert!(hints.iter().any(|hint| output.err.contains(hint)), "{args:?}\n{}", output.err);
    assert!(!output.err.contains("itself panicked"), "{args:?}\n{}", output.err);
    assert_eq!(output.out, "", "{args:?}");
    assert_eq!(dir.tree("results"), Vec::<String>::new(), "{args:?}");
    output
}

#[test]
fn running_without_arguments_prints_the_help() {
    let output = TestDir::new().run(&[]).exits(2);
    assert!(output.err.contains("Usage: rehearsal <COMMAND>"), "{}", output.err);
    assert_eq!(output.out, "");
}

#[test]
fn invalid_subcommands_and_arguments_are_refused() {
    let dir = TestDir::new();
    refused(&dir, &["frobnicate"], "unrecognized subcommand 'frobnicate'");
    refused(&dir, &["rum", "ping.toml"], "a similar subcommand exists: 'run'");
    refused(&dir, &["run", "ping.toml", "--sed", "4"], "a similar argument exists: '--seed'");
    refused(&dir, &["run", "ping.toml", "raft.toml"], "unexpected argument 'raft.toml'");
    refused(&dir, &["run"], "<SCENARIO>");
    refused(&dir, &["sweep", "ping.toml"], "--seeds <A..B>");
    refused(&dir, &["list", "everything"], "possible values: scenarios, demos, protocols");
    refused(&dir, &["schema", "--pretty"], "unexpected argument '--pretty'");
}

#[test]
#[ignore = "full tier"]
fn invalid_scenario_files_are_refused() {
    let dir = TestDir::new();
    dir.write("empty.toml", "");
    dir.write("garbage.toml", [0x00, 0xff, 0xfe, 0x9c, b'[', 0x80]);
    dir.write("page.toml", "<html><body>404</body></html>");
    dir.write("a.toml", "extends = \"b.toml\"\n");
    dir.write("b.toml", "extends = \"a.toml\"\n");
    dir.write("sub/out.toml", "extends = \"../ping.toml\"\n");
    fs::create_dir(dir.path("folder.toml")).unwrap();
    let cases = [
        ("missing.toml", "file `missing.toml` not found"),
        ("pong.toml", "did you mean `ping.toml`?"),
        ("sub", "`sub` is a folder"),
        ("folder.toml", "`folder.toml` is a folder"),
        ("empty.toml", "this scenario is empty"),
        ("garbage.toml", "not UTF-8"),
        ("page.toml", "invalid TOML"),
        ("a.toml", "extends itself"),
        ("sub/out.toml", "cannot refer to a file outside its folder"),
        ("raft/leader-crahs", "did you mean `raft/leader-crash`?"),
        ("", "unknown scenario ``"),
    ];
    for (file, what) in cases {
        refused(&dir, &["run", file], what);
        refused(&dir, &["sweep", file, "--seeds", "0..2"], what);
    }
}

#[cfg(unix)]
#[test]
fn unreadable_files_are_refused() {
    use std::os::unix::fs::PermissionsExt as _;
    let dir = TestDir::new();
    let path = dir.path("ping.toml");
    fs::set_permissions(&path, fs::Permissions::from_mode(0o000)).unwrap();
    // Root can read the file regardless of its permissions.
    if fs::read(&path).is_err() {
        refused(&dir, &["run", "ping.toml"], "cannot read `ping.toml`: permission denied");
    }
}

#[test]
#[ignore = "full tier"]
fn invalid_option_values_are_refused() {
    let dir = TestDir::new();
    let run = |option: &str, value: &str, what: &str| {
        refused(&dir, &["run", "ping.toml", option, value], what);
    };
    run("--set", "nonsense", "`--set` requires a key and a value");
    run("--set", "", "`--set` requires a key and a value");
    run("--set", "=1", "invalid key");
    run("--set", "netwrok.loss=0.1", "netwrok");
    run("--set", "network.loss=lots", "expected a probability");
    run("--set", "duration=20", "duration");
    run("--set", "title.x=1", "`title` is not a table");
    run("--set", "fault[0].at=\"1s\"", "`fault` has no entries");
    run("--seed", "abc", "not a seed; write a whole number from 0 to 18446744073709551615");
    run("--seed", "-1", "not a seed");
    run("--seed", "18446744073709551616", "not a seed");
    run("--check-budget", "much", "expected a whole number");
    run("--bug", "stale-anser", "no planted bug \"stale-anser\"");
    run("--out", "", "a value is required for '--out <DIR>'");
    let sweep = |option: &str, value: &str, what: &str| {
        refused(&dir, &["sweep", "ping.toml", "--seeds", "0..2", option, value], what);
    };
    sweep("--jobs", "0", "0 is not in 1..=1024");
    sweep("--jobs", "many", "invalid");
    sweep("--failures", "-", "invalid");
    sweep("--out", "ping.toml", "cannot write results to ping.toml/");
    sweep("--junit", "no/found.xml", "cannot write no/found.xml: its folder does not exist");
    sweep("--junit", ".", "cannot write .: it is a folder");
    sweep("--resum", "", "a similar argument exists: '--resume'");
    for (seeds, what) in [
        ("5..1", "the range 5..1 has no seeds"),
        ("5..5", "the end is exclusive"),
        ("abc", "`abc` is not a seed; write --seeds 0..200"),
        ("1..", "`` is not a seed"),
        ("0..18446744073709551616", "is not a seed"),
    ] {
        refused(&dir, &["sweep", "ping.toml", "--seeds", seeds], what);
    }
}

#[test]
#[ignore = "full tier"]
fn invalid_scripts_are_refused() {
    let dir = TestDir::new();
    dir.write("empty.txt", "# only prose\n");
    dir.write("garbage.txt", [0xff, 0xff]);
    dir.write("late.txt", "boot\n");
    dir.write("unknown.txt", "cluster viewstamped servers=3\n");
    dir.write("odd.txt", "cluster ping servers\n");
    dir.write("many.txt", "cluster ping servers=lots\n");
    dir.write("slip.txt", "cluster ping\n\nboot\n----\n\n# prose\nsetle\n");
    dir.write("two.txt", "cluster ping\n\ncluster raft\n");
    let cases = [
        ("missing.txt", "cannot read the script missing.txt: no such file"),
        (".", "cannot read the script .: it is a folder"),
        ("empty.txt", "empty.txt has no commands"),
        ("garbage.txt", "UTF-8"),
        ("late.txt", "late.txt:1: expected `cluster PROTOCOL` as the first command, found `boot`"),
        (
            "ping.toml",
            "ping.toml:1: expected `cluster PROTOCOL` as the first command, found `title = ",
        ),
        ("unknown.txt", "viewstamped"),
        ("odd.txt", "odd.txt:1: invalid setting `servers`"),
        ("many.txt", "lots"),
        ("slip.txt", "slip.txt:7: unexpected command `setle`"),
        ("two.txt", "two.txt:3: unexpected command `cluster`"),
    ];
    for (file, what) in cases {
        let before = fs::read(dir.path(file)).ok();
        refused(&dir, &["script", file], what);
        refused(&dir, &["script", file, "--rewrite"], what);
        assert_eq!(fs::read(dir.path(file)).ok(), before, "{file}");
    }
}

#[test]
fn new_does_not_overwrite_files() {
    let dir = TestDir::new();
    fs::create_dir(dir.path("folder")).unwrap();
    let before = dir.tree(".");
    refused(&dir, &["new", "ping"], "cannot write ping.toml: the file already exists");
    refused(&dir, &["new", "ping", "--out", "folder"], "cannot write folder");
    refused(&dir, &["new", "ping", "--out", "no/x.toml"], "its folder does not exist");
    refused(&dir, &["new", "ping", "--out", "ping.toml/x"], "cannot write ping.toml/x");
    refused(&dir, &["new", "pong"], "unknown protocol `pong`\nhelp: the protocols are ");
    assert_eq!(dir.tree("."), before);
    assert_eq!(dir.read("ping.toml"), crate::cli::support::PING);
}

#[test]
#[ignore = "full tier"]
fn broken_files_are_explained() {
    let folder = repository().join("scenarios/tests/broken");
    let dir = TestDir::new();
    let (mut broken, mut warned) = (0, 0);
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_none_or(|end| end != "toml") {
            continue;
        }
        let (name, source) = (path.file_name().unwrap(), path.to_str().unwrap());
        let output = dir.run(&["run", source, "--set", "title=whatever"]);
        assert!(!output.err.trim().is_empty(), "{name:?} printed no diagnostic");
        assert!(!output.err.contains("itself panicked"), "{name:?}: {}", output.err);
        if output.err.contains("unknown key `multi-paxos`") {
            // A fixture with a `multi-paxos` table is rejected if the catalog lacks that protocol.
            assert_eq!(output.code, Some(2));
        } else if name.to_string_lossy().starts_with("remark-") {
            warned += 1;
            assert!(matches!(output.code, Some(0 | 1)), "{name:?}: {output:?}");
        } else {
            broken += 1;
            assert_eq!(
                (output.code, output.out.as_str()),
                (Some(2), ""),
                "{name:?}: {}",
                output.err
            );
        }
    }
    assert!(broken >= 30 && warned >= 3, "{broken} broken files, {warned} with warnings");
    assert_eq!(
        dir.tree("results").iter().filter(|path| path.matches('/').count() == 1).count(),
        2 * warned,
        "only valid scenarios leave results (a folder and a link each)"
    );
}
