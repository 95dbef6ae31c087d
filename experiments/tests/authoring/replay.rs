//! Tests replaying a single run, and the reproduction instructions in failure messages.

use std::panic::{UnwindSafe, catch_unwind};

use rehearsal_experiments::{check_file, replay_file, replay_point};
use tempfile::TempDir;

use crate::authoring::scripts::{BOOTS, CATALOG};

const RESTART: &str = "[[fault]]\nat = '500ms'\ncrash = 'n1'\nrestart_after = '10ms'\n";

/// Saves a scenario with three nodes and seed 5.
fn saved(rest: &str) -> (TempDir, String) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("a.toml");
    let text = format!("protocol = 'announcer'\nduration = '1s'\nseed = 5\n{rest}");
    std::fs::write(&path, text).unwrap();
    (folder, path.display().to_string())
}

fn failure<T>(test: impl FnOnce() -> T + UnwindSafe) -> String {
    *catch_unwind(test).err().expect("the test must fail").downcast().unwrap()
}

#[test]
fn a_failing_run_is_replayed_exactly_once() {
    let (_folder, file) = saved(RESTART);
    let message = failure(|| replay_file(&file, 7, CATALOG));
    assert_eq!(BOOTS.get(), 4);
    for part in ["(seed 7)", "violated: first_boot", "causal chain:"] {
        assert!(message.contains(part), "{message}");
    }
    assert!(!message.contains("source:") && !message.contains('\x1b'), "{message}");
    assert_eq!(message.contains("\nreplay: "), cfg!(feature = "html"), "{message}");
}

#[test]
fn the_default_seed_comes_from_the_file() {
    let (_folder, file) = saved("");
    let record = replay_file(&file, None, CATALOG);
    assert_eq!((record.head.seed, BOOTS.get()), (5, 3));
    assert!(record.trace.rows().count() > 12);
}

#[test]
fn a_crate_without_a_binary_gets_only_a_replay_call() {
    let (_folder, file) = saved(RESTART);
    let message = failure(|| check_file(&file, 3..4, CATALOG));
    let call = format!("\nreproduce: rehearsal::replay_file({file:?}, 3, catalog)\n");
    assert!(message.contains(&call) && !message.contains("cargo run"), "{message}");
}

#[test]
fn a_matrix_is_replayed_at_one_point() {
    let (_folder, file) = saved(&format!("[matrix]\nduration = ['100ms', '1s']\n{RESTART}"));
    let call = format!("rehearsal::replay_point({file:?}, 2, 3, catalog)");
    let message = failure(|| check_file(&file, 3..4, CATALOG));
    assert!(message.contains(&call), "{message}");
    assert!(failure(|| replay_point(&file, 2, 3, CATALOG)).contains("violated: first_boot"));
    assert_eq!(replay_point(&file, 1, 3, CATALOG).head.violations, []);
    assert!(failure(|| replay_file(&file, 3, CATALOG)).starts_with("cannot replay"));
}

#[cfg(feature = "prop")]
#[test]
#[ignore = "full tier"]
fn a_generated_failure_names_its_file_and_prints_its_chain_once() {
    let folder = tempfile::tempdir().unwrap();
    let test = rehearsal_experiments::essentials::Scenarios::new(CATALOG[0]);
    let fail = || test.clone().regressions(Some(folder.path().into())).try_check().unwrap_err();
    let file = folder.path().join("announcer-first-boot.toml");
    for message in [fail(), fail()] {
        assert!(message.contains(&format!("rehearsal::replay_file({file:?}, ")), "{message}");
        assert_eq!(message.matches("a node restarted").count(), 1, "{message}");
        assert!(!message.contains("FILE"), "{message}");
    }
    assert!(failure(|| replay_file(file.to_str().unwrap(), None, CATALOG)).contains("first_boot"));

    let page = file.with_extension("html");
    let html = std::fs::read_to_string(&page).unwrap_or_default();
    assert_eq!(html.contains("a node restarted"), cfg!(feature = "html"));
    std::fs::write(&page, "the user's notes").unwrap();
    assert_eq!(fail().contains("is not a page of rehearsal"), cfg!(feature = "html"));
    assert_eq!(std::fs::read_to_string(&page).unwrap(), "the user's notes");
}
