//! The replay page in headless Chromium.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::cli::replay::{CRASH, comparison_page};
use crate::cli::support::TestDir;

fn chromium() -> Option<PathBuf> {
    let path = std::env::var_os("PATH")?;
    let names = ["chromium", "chromium-browser", "google-chrome"];
    std::env::split_paths(&path)
        .flat_map(|folder| names.map(|name| folder.join(name)))
        .find(|file| file.is_file())
}

/// The DOM of a page after its scripts have run.
fn rendered(page: &Path, hash: &str) -> String {
    let chromium = chromium().expect("the full tier needs Chromium or Chrome on the PATH");
    let profile = tempfile::tempdir().unwrap();
    let out = Command::new(chromium)
        .args(["--headless", "--no-sandbox", "--disable-gpu", "--no-first-run", "--dump-dom"])
        .args(["--disable-background-networking", "--disable-component-update", "--disable-sync"])
        .args(["--window-size=1600,1000", "--virtual-time-budget=20000"])
        .arg(format!("--user-data-dir={}", profile.path().display()))
        .arg(format!("file://{}{hash}", page.display()))
        .stderr(Stdio::null())
        .output()
        .unwrap();
    String::from_utf8(out.stdout).expect("a page is text")
}

/// Returns the numeric values of an HTML attribute. Other matches, such as those in the page's
/// script, are skipped.
fn numbers(page: &str, attribute: &str) -> Vec<u64> {
    let begin = format!("{attribute}=\"");
    let parts = page.split(begin.as_str()).skip(1);
    parts.filter_map(|part| part.split('"').next()?.parse().ok()).collect()
}

#[test]
#[ignore = "full tier"]
fn the_page_shows_every_message_and_marks_the_dropped_ones() {
    let dir = TestDir::new();
    dir.write("crash.toml", CRASH);
    let output = dir.run(&["run", "crash.toml", "--json", "--out", "out"]).exits(0).json();
    let messages = &output["messages"];
    let count = |value: &serde_json::Value| value.as_u64().unwrap();
    let dropped: u64 = messages["dropped"].as_object().unwrap().values().map(count).sum();
    assert!(dropped > 5, "{messages}");
    let tree = dir.tree("out");
    let report = tree.iter().find(|path| path.ends_with("/report.html")).expect("a page");
    let page = dir.path(&format!("out/{report}"));
    // The URL fragment selects a time window that covers the whole run.
    let dom = rendered(&page, "#row=5&from=0&to=2000000001");
    assert!(dom.contains("data-ready=\"yes\""), "the replay did not start");
    assert_eq!(numbers(&dom, "data-copies"), [count(&messages["sent"])]);
    assert_eq!(numbers(&dom, "data-count"), [dropped], "every lost message has a cross");
    assert!(!dom.contains("<script>alert"), "the title must be escaped");
}

#[test]
#[ignore = "full tier"]
fn a_comparison_shows_both_replays() {
    let dir = TestDir::new();
    let dom = rendered(&comparison_page(&dir), "");
    assert!(dom.contains("data-ready=\"yes\""), "the replay did not start");
    assert_eq!(numbers(&dom, "data-copies").len(), 2);
}
