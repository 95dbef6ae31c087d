//! `check` reports what it examined, and applies or refuses every option, for every model.

use rehearsal::formats::checker::MODELS;

use crate::cli::support::{CommandOutput, TestDir};

/// Builds a serial `history.txt` from `function | argument | result` operations, separated by `;`.
/// The result defaults to the argument, and `?` is a timeout. Each operation has its own process.
pub(crate) fn table(operations: &str) -> String {
    let rows = operations.split(';').enumerate().map(|(process, operation)| {
        let fields: Vec<&str> = operation.split('|').map(str::trim).collect();
        let (f, argument, result) = (fields[0], fields[1], fields[fields.len() - 1]);
        let (kind, result) = if result == "?" { ("info", argument) } else { ("ok", result) };
        format!("{process}\t:invoke\t:{f}\t{argument}\n{process}\t:{kind}\t:{f}\t{result}\n")
    });
    rows.collect()
}

pub(crate) fn check(history: impl AsRef<[u8]>, options: &str) -> CommandOutput {
    let dir = TestDir::new();
    dir.write("history", history);
    let args: Vec<&str> =
        ["check", "history"].into_iter().chain(options.split_whitespace()).collect();
    dir.run(&args)
}

/// Returns, for each model, a valid history whose last operation observes the state, and the
/// expected `examined` count.
fn samples() -> impl Iterator<Item = (&'static str, &'static str, u64)> {
    MODELS.iter().map(|info| info.name).chain(["g-counter", "pn-counter"]).map(|model| {
        let (operations, examined) = match model {
            "register" | "kv" => ("write|1; read|nil|1", 2),
            "queue" | "stack" | "priority-queue" => ("put|1; take|nil|1", 2),
            "total-queue" => ("put|1; take|nil|1", 1),
            "set" => ("add|1; read|nil|[1]", 2),
            "set-final" | "set-full" | "causal-reverse" => ("add|1; read|nil|[1]", 1),
            "counter" => ("add|1; read|nil|1", 2),
            "counter-bounds" | "g-counter" | "pn-counter" => ("add|1; read|nil|1", 1),
            "mutex" | "lock" => ("acquire|nil|?; acquire|nil", 1),
            "list-append" => ("txn|[[:append 1 1]]; txn|[[:r 1 nil]]|[[:r 1 [1]]]", 2),
            "rw-register" => ("txn|[[:w 1 1]]; txn|[[:r 1 nil]]|[[:r 1 1]]", 2),
            "long-fork" => ("txn|[[:w 1 1]]; txn|[[:r 1 1] [:r 2 nil]]", 1),
            "unique-ids" => ("generate|nil|?; generate|nil|1", 1),
            "bank" => {
                ("transfer|{:from 0 :to 1 :amount 1}; read|nil|{0 4 1 6}; read|nil|{0 4 1 6}", 2)
            }
            "kafka" => ("send|[[:send 1 [0 7]]]; poll|[[:poll]]|[[:poll {1 [[0 7]]}]]", 2),
            _ => panic!("add a sample for {model}"),
        };
        (model, operations, examined)
    })
}

#[test]
#[ignore = "full tier"]
fn a_pass_needs_evidence() {
    for (model, operations, examined) in samples() {
        let (history, options) = (table(operations), format!("--model {model} --json"));
        let json = check(&history, &options).exits(0).json();
        assert_eq!((&json["model"], &json["examined"]), (&model.into(), &examined.into()));
        let mut empty = vec![history.replace(":ok", ":info"), history.replace(":ok", ":fail")];
        // For Jepsen's Kafka checker, a record that is never polled is a violation.
        empty.extend((model != "kafka").then(|| table(&format!("{operations}|?"))));
        for history in empty {
            let json = check(&history, &options).exits(3).json();
            assert!(json["examined"] == 0 && json["why"].is_string(), "{json}");
        }
    }
}

#[test]
fn text_and_page_show_the_evidence() {
    let dir = TestDir::new();
    dir.write("none.txt", table("txn|[[:w :a 1]]|?; txn|[[:r :a nil]]|?") + "a log line\n");
    let text = dir.run(&["check", "none.txt", "--html", "page.html"]).exits(3).out;
    let list = dir.run(&["check", "none.txt", "none.txt"]).exits(3).out;
    for output in [text, list, dir.read("page.html")] {
        for part in ["examined", "0 transactions", "2 unanswered", "skipped 1 line"] {
            assert!(output.contains(part) && !output.contains("--budget"), "{part}: {output}");
        }
    }
}

#[test]
#[ignore = "full tier"]
fn options_take_effect_or_are_refused() {
    for (model, operations, _) in samples() {
        let run = |option| check(table(operations), &format!("--model {model} {option}"));
        if !matches!(model, "mutex" | "lock") {
            assert!(run("--budget 1").exits(3).out.contains("--budget"), "{model}");
        }
        assert!(run("--independent").exits(2).err.contains("--independent"), "{model}");
        run("--total 11").exits(if model == "bank" { 1 } else { 2 });
        run("--negative-balances").exits(if model == "bank" { 0 } else { 2 });
        for option in ["--dialect porcupine", "--level read-committed", "--consistency sequential"]
        {
            let (output, (name, value)) = (run(option), option.split_once(' ').unwrap());
            assert!(output.out.contains(value) || output.err.contains(name), "{model} {option}");
        }
    }
    for model in ["set", "set-full", "mutex", "bank", "kafka", "counter", "priority-queue"] {
        let output = check(table("read|nil"), &format!("--model {model} --initial :x")).exits(2);
        assert!(output.err.contains("--initial"), "{}", output.err);
    }
}

#[test]
fn options_change_the_verdict() {
    let pairs = "add|[:a 1]; add|[:b 2]; read|[:b nil]|[:b [2]]";
    for (model, operations, option, without, with) in [
        ("counter-bounds", "add|1; read|nil|6", "--initial 5", 1, 0),
        ("pn-counter", "add|1; read|nil|6", "--initial 5", 1, 0),
        ("kv", r#"append|"b"; get|nil|"ab""#, r#"--initial "a""#, 1, 0),
        ("kv", "put|[:a 1]; put|[:b 2]; get|[:a nil]|[:a 1]", "--independent", 0, 0),
        ("causal-reverse", pairs, "--independent", 0, 0),
        ("total-queue", "put|[:a 1]; drain|[:a []]|[:a [1]]", "--independent", 1, 0),
        ("set-full", "add|1; read|nil|[]; read|nil|[1]", "--consistency linearizable", 0, 1),
    ] {
        check(table(operations), &format!("--model {model}")).exits(without);
        check(table(operations), &format!("--model {model} {option}")).exits(with);
    }
}

#[test]
fn the_initial_value_precedes_every_write() {
    let history = table("write|7; read|nil|5");
    for consistency in ["sequential", "session"] {
        let options = format!("--initial 5 --consistency {consistency}");
        check(&history, &options).exits(0);
        check(history.replace("1\t", "0\t"), &options).exits(1);
    }
}

#[test]
fn maelstrom_workloads_allow_stale_reads() {
    check(table("broadcast|11; read|nil|[]; read|nil|[11]"), "--model set-full").exits(0);
    check(table("broadcast|11; broadcast|12; read|nil|[11]"), "").exits(1);
    for (sum, code) in [(3, 0), (13, 0), (-1, 0), (9, 0), (4, 1), (14, 1), (-2, 1)] {
        let operations = format!("add|5; read|nil|0; add|-2; add|10|?; add|-4|?; read|nil|{sum}");
        check(table(&operations), "--model pn-counter").exits(code);
    }
    let marked = "{:type :invoke :f :add :value 2} {:type :ok :f :add :value 2}
        {:type :invoke :f :read} {:type :ok :f :read :value 0}
        {:type :invoke :f :read :final? true} {:type :ok :f :read :value 2 :final? true}";
    assert_eq!(check(marked, "--json").exits(0).json()["model"], "pn-counter");
    check(marked, "--model counter").exits(1);
    check(marked.replace("2 :final?", "1 :final?"), "").exits(1);
}

#[test]
fn real_time_guarantees_need_real_time_order() {
    for (history, option) in [
        ("w(1,1,0,0)\nr(1,1,1,1)", "--level strict-serializable"),
        ("0 :ok :write 1\n1 :ok :read 1", "--consistency linearizable"),
    ] {
        check(history, "").exits(0);
        assert!(check(history, option).exits(2).err.contains("needs real-time order"));
    }
}

#[test]
fn a_history_of_writes_passes_with_a_warning() {
    for operations in ["write|1", "enqueue|1", "txn|[[:w 1 1]]"] {
        assert!(check(table(operations), "").exits(0).out.contains("only writes"));
    }
    for model in ["set", "set-final", "set-full", "counter", "counter-bounds", "pn-counter"] {
        check(table("add|1"), &format!("--model {model}")).exits(3);
    }
}

#[test]
fn a_nil_read_is_an_empty_set_or_a_zero_counter() {
    let sets = ["set", "set-full", "set-final"].map(|model| (model, "[3]"));
    let counters =
        ["counter", "counter-bounds", "g-counter", "pn-counter"].map(|model| (model, "3"));
    for (model, value) in sets.into_iter().chain(counters) {
        for options in [&format!("--model {model}"), ""] {
            let lost = check(table(&format!("add|3; read|nil|{value}; read|nil")), options);
            assert!(lost.exits(1).out.contains("reads of nil checked as"), "{model}");
            check(table(&format!("read|nil; add|3; read|nil|{value}")), options).exits(0);
        }
    }
    let marked = "{:type :ok :f :add :value 3} {:type :ok :f :read :value 3 :final? true}
        {:type :ok :f :read :value nil :final? true}";
    assert_eq!(check(marked, "--json").exits(1).json()["model"], "pn-counter");
    assert_eq!(
        check(table("add|1; add|1; read|nil"), "--json").exits(1).json()["model"],
        "counter"
    );
    assert!(check(table("enqueue|1; drain|nil|1"), "").exits(2).err.contains("collection"));
}

#[test]
fn unchecked_operations_are_counted() {
    for (model, operations) in [
        ("register", "write|1; read|nil; read|nil|1"),
        ("register --consistency session", "write|1; cas|[2 3]|false; read|nil|1"),
        ("kv", "write|1; read|nil; read|nil|1"),
        ("set-final", "add|1; read|nil|[]; read|nil|[1]"),
        ("g-counter", "read|nil|0; add|1; read|nil|1"),
        ("kafka", "crash|nil; send|[[:send 1 [0 7]]]; poll|[[:poll]]|[[:poll {1 [[0 7]]}]]"),
    ] {
        let run = |more| check(table(operations), &format!("--model {model} {more}")).exits(0);
        assert_eq!(run("--json").json()["ignored"], 1, "{model}");
        assert!(run("history").out.contains("ignored 1 operation"), "{model}");
    }
}

#[test]
fn a_single_bank_read_needs_a_total() {
    let history = table("read|nil|{0 5 1 7}");
    assert!(check(&history, "--model bank").exits(3).out.contains("--total"));
    check(&history, "--model bank --total 12").exits(0);
    check(history.replace('7', "-7"), "--model bank").exits(1);
}
