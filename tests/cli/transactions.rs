//! `check` on transaction histories: initial values, repeated values and long histories.

use std::collections::BTreeMap;

use crate::cli::support::{CommandOutput, TestDir};

fn event(kind: &str, process: usize, micros: &str) -> String {
    format!("{{:type :{kind}, :process {process}, :f :txn, :value [{micros}]}}\n")
}

fn check_text(history: &str, options: &[&str]) -> CommandOutput {
    let dir = TestDir::new();
    dir.write("history.edn", history);
    dir.run(&[&["check", "history.edn"], options].concat())
}

/// Checks consecutive transactions, each from its own process.
fn check(transactions: &[&str], options: &[&str]) -> CommandOutput {
    let events = (0..)
        .zip(transactions)
        .map(|(process, micros)| event("invoke", process, micros) + &event("ok", process, micros));
    check_text(&events.collect::<String>(), options)
}

#[test]
fn registers_start_at_the_initial_value() {
    let zero = ["--initial", "0"];
    check(&["[:r :a 0] [:w :b 5]"], &zero).exits(0);
    check(&["[:r :a 0] [:w :b 5]"], &[]).exits(1);
    check(&["[:r :a 0] [:w :b 5]"], &["--initial", "1"]).exits(1);
    check(&["[:r :a nil] [:w :b 5]"], &zero).exits(1);
    check(&["[:w :a 1]", "[:r :a 0]"], &zero).exits(1);
    check(&["[:r :a 0]", "[:w :a 1]", "[:w :a 0]", "[:r :a 0]"], &zero).exits(0);
}

#[test]
fn the_initial_value_precedes_every_write_without_real_time() {
    let skew = ["[:r :a 0] [:w :b 1]", "[:r :b 0] [:w :a 1]"];
    check(&skew, &["--initial", "0", "--level", "snapshot-isolation"]).exits(0);
    let result = check(&skew, &["--initial", "0", "--level", "serializable"]).exits(1);
    assert!(result.out.contains("G2-item"), "{}", result.out);
}

#[test]
fn lists_start_with_the_initial_elements() {
    let (history, initial) = (["[:append :a 3]", "[:r :a [1 2 3]]"], ["--initial", "[1 2]"]);
    check(&history, &initial).exits(0);
    check(&history, &[]).exits(1);
    check(&["[:append :a 3]", "[:r :a [3]]"], &initial).exits(1);
    check(&["[:append :a 3]", "[:r :a [1 2]]"], &initial).exits(1);
    let refused = check(&history, &["--initial", "0"]).exits(2);
    assert!(refused.err.contains("--initial must be a list"), "{}", refused.err);
}

#[test]
fn register_values_may_repeat() {
    check(&["[:w :a 1]", "[:w :a 1]", "[:r :a 1]"], &[]).exits(0);
    let stale = ["[:w :a 1]", "[:w :a 1]", "[:w :a 2]", "[:r :a 1]"];
    check(&stale, &[]).exits(1);
    check(&stale, &["--level", "serializable"]).exits(0);
}

/// Two clients overlap, and the file does not show whose transaction ran first.
#[test]
#[ignore = "full tier"]
fn a_long_serial_history_passes() {
    let (mut history, mut store, mut state) = (String::new(), BTreeMap::new(), 1_u64);
    let mut random = |bound: u64| {
        state = state * 48_271 % 0x7fff_ffff;
        state % bound
    };
    for round in 0..7_000 {
        let mut micros = [Vec::new(), Vec::new()];
        for process in if random(2) == 0 { [0, 1] } else { [1, 0] } {
            for _ in 0..=random(3) {
                let (key, is_write) = (round / 8 + random(3), random(2) == 0);
                if is_write {
                    *store.entry(key).or_insert(0) += 1;
                }
                let value = store.get(&key).map_or("nil".to_owned(), u64::to_string);
                micros[process]
                    .push(format!("[:{} {key} {value}]", if is_write { "w" } else { "r" }));
            }
        }
        for (kind, process) in [("invoke", 0), ("invoke", 1), ("ok", 0), ("ok", 1)] {
            history += &event(kind, process, &micros[process].join(" "));
        }
    }
    check_text(&history, &[]).exits(0);
}
