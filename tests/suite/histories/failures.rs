//! Compares the output of `check` on small invalid histories with golden files.

use crate::suite::support::{golden, program, root};

/// Each history file with its extra command-line options. The expected output for `NAME.edn` is in
/// `tests/golden/failures/NAME.txt`.
const FAILURES: &[(&str, &str)] = &[
    ("aborted-read.edn", ""),
    ("causal-sessions.json", "--level causal"),
    ("circular-flow.edn", ""),
    ("counter-below-bounds.edn", "--model counter-bounds"),
    ("counter-too-high.edn", "--model counter"),
    ("crossed-reads.edn", "--consistency sequential --dialect porcupine"),
    ("dequeue-empty.hist", ""),
    ("dirty-write.edn", ""),
    ("duplicate-dequeue.hist", ""),
    ("fractured-read.txt", "--level read-atomic"),
    ("keys.edn", ""),
    ("long-fork.txt", "--level snapshot-isolation"),
    ("late-read.edn", ""),
    ("lost-elements.json", "--model set-full"),
    ("lost-in-queue.edn", ""),
    ("lost-record.edn", "--model kafka"),
    ("lost-update.edn", ""),
    ("lost-write.txt", ""),
    ("not-fifo.hist", ""),
    ("not-the-greatest.hist", ""),
    ("read-before-write.json", ""),
    ("read-from-nowhere.log", ""),
    ("read-skew.edn", ""),
    ("refused-cas.log", ""),
    ("same-id-twice.edn", ""),
    ("set-lost-element.jsonl", ""),
    ("stack-order.hist", ""),
    ("stale-read.edn", ""),
    ("two-cas-win.log", ""),
    ("two-holders.edn", ""),
    ("went-back.edn", "--consistency session"),
    ("write-skew.edn", ""),
    ("wrong-total.edn", ""),
];

/// Runs `check`, and returns its exit code and its output without the elapsed time.
fn check(file: &str, options: &str) -> (Option<i32>, String) {
    let output = program()
        .args(["check", file])
        .args(options.split_whitespace())
        .current_dir(root().join("tests/golden/histories"))
        .output()
        .expect("the program starts");
    let text = String::from_utf8(output.stdout).expect("it prints text");
    let text: String = text
        .lines()
        .map(|line| match (line.starts_with("history "), line.rsplit_once(" in ")) {
            (true, Some((summary, _))) => format!("{summary}\n"),
            _ => format!("{line}\n"),
        })
        .collect();
    let errors = String::from_utf8(output.stderr).expect("it prints text");
    (output.status.code(), text + &errors)
}

#[test]
#[ignore = "full tier"]
fn explanations_match_their_golden_files() {
    for (file, options) in FAILURES {
        let (code, text) = check(file, options);
        assert_eq!(code, Some(1), "{file} should fail:\n{text}");
        let session = format!("$ rehearsal check {}\n{text}", format!("{file} {options}").trim());
        let stem = file.rsplit_once('.').expect("a file extension").0;
        golden(&format!("tests/golden/failures/{stem}.txt"), &session);
        // A terminal can wrap prose, but a timeline diagram must fit in 100 columns.
        for line in text.lines().filter(|line| line.contains('├') || line.contains("  #")) {
            assert!(line.chars().count() <= 100, "{file}: {line}");
        }
    }
}

#[test]
fn valid_histories_pass() {
    let (code, text) = check("late-read.edn", "--consistency sequential");
    assert_eq!(code, Some(0), "{text}");
    let (code, text) = check("held.edn", "");
    assert_eq!(code, Some(0), "{text}");
    assert!(text.contains("skipped 1 line or event"), "{text}");
}
