//! `--open`, with a script as the browser.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use crate::cli::support::{CommandOutput, TestDir, words};

/// Runs a command with `BROWSER` set. Returns its output and the arguments that `./my browser` or its
/// copy `./browser` received.
fn run(dir: &TestDir, browser: &str, line: &str) -> (CommandOutput, Vec<String>) {
    for name in ["my browser", "browser"] {
        dir.write(name, "#!/bin/sh\necho noise\nprintf '%s\\n' \"$@\" > opened\n");
        fs::set_permissions(dir.path(name), fs::Permissions::from_mode(0o755)).unwrap();
    }
    dir.write("opened", "");
    let output = dir.command(&[]).args(words(line)).env("BROWSER", browser).output().unwrap();
    (CommandOutput::of(&output), dir.read("opened").lines().map(str::to_owned).collect())
}

#[test]
#[ignore = "full tier"]
fn every_page_can_be_opened() {
    let dir = TestDir::new();
    for line in [
        "run ping.toml --history --out one",
        "run ping.toml --matrix network.loss=0 --seed 1",
        "sweep ping.toml --seeds 0 --shard 1/1 --out shard",
        "sweep ping.toml --seeds 0 --matrix network.loss=0",
        "merge shard",
        "compare ping.toml --set-b network.loss=0.1 --seeds 0",
        "compare ping.toml --set-b network.loss=0.1 --replay",
        "report results",
        "gallery --out gallery T1",
        "check history.edn --html check.html",
    ] {
        dir.write("history.edn", "{:process 0 :type :invoke :f :write :value 1}\n{:process 0 :type :ok :f :write :value 1}\n");
        assert!(run(&dir, "./my browser", line).1.is_empty(), "{line}");
        let (output, opened) = run(&dir, "./my browser", &format!("{line} --open"));
        let [page] = &opened[..] else { panic!("{line}: {opened:?} {output:?}") };
        assert!(fs::read_to_string(page).unwrap().contains("<html"), "{line}");
        assert!(!output.exits(0).out.contains("noise"), "{line}");
    }
}

#[test]
fn the_path_is_one_argument_and_never_shell_text() {
    let dir = TestDir::new();
    let line = "run ping.toml --open '--out=-a b;$(touch x) %s'";
    let (_, opened) = run(&dir, "./missing:./browser --new --url=%s", line);
    let [flag, url] = &opened[..] else { panic!("{opened:?}") };
    let page = url.strip_prefix("--url=").unwrap();
    assert!(flag == "--new" && page.starts_with('/') && page.contains("/-a b;$(touch x) %s/"));
    assert!(fs::exists(page).unwrap() && !dir.path("x").exists());
}

#[test]
fn a_page_that_cannot_be_opened_is_reported_and_keeps_the_verdict() {
    let dir = TestDir::new();
    for (browser, cause) in [("./missing", "no such file"), ("false", "exit status: 1")] {
        let error = run(&dir, browser, "run ping.toml --open").0.exits(0).err;
        assert!(error.contains("cannot start a browser") && error.contains(cause), "{error}");
    }
    let (output, opened) = run(&dir, "./browser", "report results --out - --open");
    assert!(opened.is_empty() && output.exits(0).err.contains("--open has no effect"));
    assert!(run(&dir, "./browser", "check x.edn --open").0.exits(2).err.contains("--html"));
}
