//! Runs the commands in the `sh` blocks of the documentation.

use crate::suite::markdown::{documents, fences};
use crate::suite::support::{program, root};

/// Creates a temporary folder with symlinks to the repository's scenarios, examples and scripts.
fn playground() -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("a temporary folder");
    for name in ["examples", "scenarios", "tests"] {
        std::os::unix::fs::symlink(root().join(name), folder.path().join(name)).expect("a link");
    }
    folder
}

/// Splits a command line into words, as a shell does.
fn words(line: &str) -> Vec<String> {
    let (mut words, mut word, mut quote) = (Vec::new(), String::new(), None);
    for letter in line.chars() {
        match quote {
            Some(open) if letter == open => quote = None,
            None if matches!(letter, '"' | '\'') => quote = Some(letter),
            None if letter == ' ' => words.push(std::mem::take(&mut word)),
            _ => word.push(letter),
        }
    }
    words.push(word);
    words.retain(|word| !word.is_empty());
    words
}

/// The arguments that a line passes to `rehearsal`, or `None` if it tests or installs the project.
fn arguments(line: &str) -> Option<Vec<String>> {
    let command = line.split(" #").next().unwrap_or_default().trim();
    if ["cargo test", "cargo install", ".ci/"].iter().any(|start| command.starts_with(start)) {
        return None;
    }
    let arguments =
        command.strip_prefix("rehearsal ").or_else(|| command.strip_prefix("cargo run -- "));
    Some(words(arguments.unwrap_or_else(|| panic!("no test runs this command: {line}"))))
}

#[test]
#[ignore = "full tier"]
fn commands_exit_as_documented() {
    let mut count = 0;
    for (path, text) in documents() {
        let folder = playground();
        for fence in fences(&text) {
            let name = fence.before.strip_prefix("Save this as `");
            if let Some(name) = name.and_then(|rest| rest.strip_suffix("`:")) {
                std::fs::write(folder.path().join(name), fence.lines.join("\n")).unwrap();
            }
            if fence.language != "sh" {
                continue;
            }
            for line in fence.lines.iter().filter(|line| !line.trim().is_empty()) {
                let Some(arguments) = arguments(line) else { continue };
                let output = program().args(arguments).current_dir(&folder).output().unwrap();
                let expected = i32::from(line.contains("# exits with 1"));
                assert_eq!(output.status.code(), Some(expected), "{}: {line}", path.display());
                count += 1;
            }
        }
    }
    assert!(count >= 12, "only {count} commands were found");
}
