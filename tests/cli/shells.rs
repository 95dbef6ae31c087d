//! Tests the shell completions and manual pages that `completions` and `man` generate.

use crate::cli::support::TestDir;

/// Every subcommand, as the help lists them.
fn subcommands(dir: &TestDir) -> Vec<String> {
    let help = dir.run(&["--help"]).exits(0).out;
    let lines = help.lines().filter_map(|line| line.strip_prefix("  "));
    let names =
        lines.filter(|line| !line.starts_with('-')).filter_map(|line| line.split(' ').next());
    names.map(str::to_owned).collect()
}

#[test]
fn every_shell_gets_every_subcommand() {
    let dir = TestDir::new();
    let names = subcommands(&dir);
    assert!(names.len() >= 9 && names.contains(&"report".to_owned()), "{names:?}");
    for shell in ["bash", "zsh", "fish", "powershell", "elvish"] {
        let script = dir.run(&["completions", shell]).exits(0).out;
        for name in names.iter().map(String::as_str).chain(["--seeds", "--check-budget"]) {
            // fish names options without their dashes.
            let word = if shell == "fish" { name.trim_start_matches('-') } else { name };
            assert!(script.contains(word), "{shell} does not know {name}");
        }
    }
    let output = dir.run(&["completions", "tcsh"]).exits(2);
    assert!(output.err.contains("possible values: bash"), "{}", output.err);
}

#[cfg(unix)]
#[test]
#[ignore = "full tier"]
fn shells_parse_their_completions() {
    let dir = TestDir::new();
    for shell in ["bash", "zsh", "fish"] {
        dir.write("script", dir.run(&["completions", shell]).exits(0).out);
        let status = dir.program(shell.as_ref(), &["-n", "script"]).status();
        let status = status.unwrap_or_else(|error| panic!("the full tier needs {shell}: {error}"));
        assert!(status.success(), "{shell}");
    }
}

#[cfg(unix)]
#[test]
fn completions_and_manual_use_the_name_the_program_is_called_by() {
    let dir = TestDir::new();
    let own = dir.path("my-cluster");
    std::os::unix::fs::symlink(env!("CARGO_BIN_EXE_rehearsal"), &own).unwrap();
    let stdout = |args: &[&str]| {
        let output = dir.program(&own, args).output().unwrap();
        crate::cli::support::CommandOutput::of(&output).exits(0).out
    };
    let completions = stdout(&["completions", "bash"]);
    assert!(completions.lines().any(|line| line.ends_with(" my-cluster")), "{completions}");
    assert!(!completions.contains("rehearsal"), "{completions}");
    let manual = stdout(&["man"]);
    assert!(manual.contains(".TH my-cluster 1"), "{manual}");
    assert!(manual.contains("my\\-cluster\\-run(1)"), "{manual}");
    stdout(&["man", "--out", "manual"]);
    assert!(dir.tree("manual").contains(&"my-cluster-run.1".to_owned()));
}

#[test]
fn the_manual_has_a_page_for_each_subcommand() {
    let dir = TestDir::new();
    let names = subcommands(&dir);
    let main = dir.run(&["man"]).exits(0).out;
    assert!(main.contains("\n.TH rehearsal 1 "), "{main}");
    let output = dir.run(&["man", "--out", "deep/manual"]).exits(0);
    assert_eq!(output.out, format!("wrote {} manual pages to deep/manual\n", names.len() + 1));
    let mut pages: Vec<String> = names.iter().map(|name| format!("rehearsal-{name}.1")).collect();
    pages.push("rehearsal.1".to_owned());
    pages.sort();
    assert_eq!(dir.tree("deep/manual"), pages);
    assert_eq!(dir.read("deep/manual/rehearsal.1"), main);
    for name in &names {
        assert!(main.contains(&format!("rehearsal\\-{name}(1)")), "{name}");
        let text = dir.read(&format!("deep/manual/rehearsal-{name}.1"));
        assert!(text.contains(&format!("\n.TH rehearsal-{name} 1 ")), "{text}");
    }
    let output = dir.run(&["man", "--out", "ping.toml"]).exits(2);
    assert!(output.err.contains("cannot write manual pages to ping.toml"), "{}", output.err);
}

/// `--warnings` is specific to man-db.
#[cfg(target_os = "linux")]
#[test]
#[ignore = "full tier"]
fn man_renders_a_page_without_warnings() {
    let dir = TestDir::new();
    dir.run(&["man", "--out", "manual"]).exits(0);
    let mut man = dir.program("man".as_ref(), &["--warnings", "-l", "manual/rehearsal-run.1"]);
    man.env("MANPAGER", "cat").env("MANWIDTH", "80");
    let output = man.output().expect("the full tier needs man");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains("SYNOPSIS") && text.contains("SCENARIO"), "{text}");
    assert_eq!(String::from_utf8_lossy(&output.stderr), "");
}
