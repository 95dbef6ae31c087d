//! Follows the testing tutorial literally: create a crate, copy the example, see its test fail,
//! apply the fix and see it pass.
//!
//! This builds the library again, unoptimised, and needs access to the crate registry.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::suite::markdown::fences;
use crate::suite::support::root;

/// Creates a temporary folder outside this workspace, with a symlink `rehearsal` to the repository.
fn playground() -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("a temporary folder");
    std::os::unix::fs::symlink(root(), folder.path().join("rehearsal")).expect("a link");
    folder
}

/// Runs a command of the tutorial and returns its output.
fn follow(line: &str, folder: &mut PathBuf) -> String {
    let (command, remark) = line.split_once(" #").unwrap_or((line, ""));
    let command = command.trim();
    if let Some(below) = command.strip_prefix("cd ") {
        folder.push(below);
        return String::new();
    }
    let expected = remark.trim().strip_prefix("exits with ");
    let expected = expected.map_or(0, |code| code.parse().expect("an exit code"));
    let target = Path::new(env!("CARGO_TARGET_TMPDIR")).join("newcomer-target");
    let mut shell = Command::new("sh");
    // Keep this package's variables out of the nested build.
    for (name, _) in std::env::vars_os() {
        let name = name.to_string_lossy();
        if name.starts_with("CARGO_PKG") || name.starts_with("CARGO_MANIFEST") {
            shell.env_remove(&*name);
        }
    }
    let output = shell
        .args(["-c", command])
        .current_dir(&*folder)
        .env("CARGO_TARGET_DIR", &target)
        .env("CARGO_PROFILE_DEV_DEBUG", "false")
        .env("CARGO_INCREMENTAL", "0")
        .env_remove("PROPTEST_CASES")
        .env_remove("REHEARSAL_CASES_SEED")
        .env_remove("RUST_BACKTRACE")
        .output()
        .expect("a shell");
    let printed =
        [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    let printed = printed.join("\n");
    assert_eq!(output.status.code(), Some(expected), "{command}\n{printed}");
    printed
}

/// Applies a `diff` block.
fn apply(block: &[&str], file: &Path) {
    let with = |sign: char| -> String {
        block.iter().filter_map(|line| line.strip_prefix(sign)).collect::<Vec<_>>().join("\n")
    };
    let text = std::fs::read_to_string(file).expect("the file to patch");
    assert_eq!(text.matches(&with('-')).count(), 1, "{} once", with('-'));
    std::fs::write(file, text.replace(&with('-'), &with('+'))).expect("the file is patched");
}

#[test]
#[ignore = "runs before a release"]
fn the_testing_tutorial_works() {
    let page =
        std::fs::read_to_string(root().join("docs/tutorials/testing-a-protocol.md")).unwrap();
    let playground = playground();
    let mut folder = playground.path().to_owned();
    let mut printed = Vec::new();
    for block in fences(&page) {
        match block.language {
            "console" => printed.extend(block.lines.iter().map(|line| follow(line, &mut folder))),
            "diff" => apply(&block.lines, &folder.join("src/lib.rs")),
            // Another test compares the Rust blocks with the source files that they quote.
            "rust" => assert!(block.before.starts_with("<!-- examples/counter/")),
            other => panic!("cannot follow a `{other}` block"),
        }
    }
    let has = |text: &str| printed.iter().any(|printed| printed.contains(text));
    assert!(has("violated: linearizable"), "the test names the property: {printed:#?}");
    assert!(has("reproduce: rehearsal::replay_file(\"tests/regressions/"), "{printed:#?}");
    assert!(!has("cargo run -- run"), "a library has no command line: {printed:#?}");
    assert!(has("test replay ... FAILED") && !has("cannot replay"), "{printed:#?}");
    assert!(folder.join("tests/regressions/tally-linearizable.html").is_file());
    let kept = folder.join("tests/regressions/tally-linearizable.toml");
    let kept = std::fs::read_to_string(kept).expect("the scenario is saved");
    assert!(kept.lines().count() < 60, "the scenario is too long:\n{kept}");
}
