//! `check` reads histories as other tools write them.

use crate::cli::check_evidence::{check, table};
use crate::cli::support::TestDir;

const STALE: &str = "write|7; write|8; read|nil|7";

fn json(written: &str, read: &str) -> String {
    format!(
        r#"{{"process":0,"type":"invoke","f":"write","value":{written},"time":10}}
{{"process":0,"type":"ok","f":"write","value":{written},"time":20}}
{{"process":1,"type":"invoke","f":"read","time":30}}
{{"process":1,"type":"ok","f":"read","value":{read},"time":40}}
"#
    )
}

#[test]
fn jepsen_tables_and_logs_are_read() {
    let noise = ":nemesis\t:info\t:start\t\"Cut off {\n9\t:invoke\t:cas\t[8 1]\n\
                 9\t:fail\t:cas\t[8 1]\tERROR: can't \"restart [\n  Hint: retry\n";
    for prefix in [
        "",
        "INFO  jepsen.util - ",
        "INFO [2024-01-02 03:04:05,678] jepsen worker 0 - jepsen.util ",
        "2024-01-02 03:04:05,678{GMT}\tINFO\t[jepsen worker 0] jepsen.print: ",
    ] {
        for (operations, code) in [(STALE, 1), ("write|:a; read|nil|:a; write|8", 0)] {
            let rows = table(operations) + noise;
            let log: String = rows.lines().flat_map(|row| [prefix, row, "\n"]).collect();
            assert_eq!(check(&log, "--json").exits(code).json()["skipped"], 2);
            check(log.replace('\t', "   "), "--format porcupine-log --model register").exits(code);
        }
    }
}

#[test]
fn store_folders_give_one_history_per_run() {
    let dir = TestDir::new();
    let good = table("write|1; read|nil|1");
    for name in ["history.edn", "history.txt", "jepsen.log", "independent/0/history.edn"] {
        dir.write(&format!("store/kv/1/{name}"), &good);
    }
    for name in ["1/results.edn", "1/node-logs/n0.log", "1/elle/G0.txt", "2/results.edn"] {
        dir.write(&format!("store/kv/{name}"), "{:valid? true}");
    }
    dir.write("store/kv/2/history.txt", &good);
    let count = |args: &[&str]| dir.run(args).exits(0).out.matches("PASS").count();
    #[cfg(unix)]
    {
        std::os::unix::fs::symlink("kv/2", dir.path("store/latest")).unwrap();
        assert_eq!(count(&["check", "store/latest"]), 1);
        assert_eq!(count(&["check", "store/kv", "store/latest"]), 2);
    }
    assert_eq!(count(&["check", "store"]), 2);
    dir.write("store/kv/2/mine.txt", table(STALE));
    dir.run(&["check", "store"]).exits(1);
}

#[test]
#[ignore = "full tier"]
fn values_compare_by_content() {
    for (written, same, different) in [
        ("{:a 1, :b [{:c 2 :d 3}]}", "{:b [{:d 3 :c 2}], :a 1}", "{:b [{:d 2 :c 3}], :a 1}"),
        ("#{{:b 0 :a 1} {:a 2}}", "#{{:a 2} {:a 1 :b 0}}", "#{{:a 2}}"),
        ("{{:a 1 :b 2} 3}", "{{:b 2 :a 1} 3}", "{{:b 2} 3}"),
        ("#:x{:a 1}", "{:x/a 1}", "#:y{:a 1}"),
        ("[0x2A -0xfN 2r101 36rZ +7N 7M]", "[42 -15 5 35 7 7]", "[42 15 5 35 7 7]"),
        ("[2/4 -6/3]", "[1/2 -2]", "[1/3 -2]"),
        ("[1.50M 1E3 25e-3 10e29]", "[1.5 1000.0 0.025 1e30]", "[1.5 1000.0 0.25 1e30]"),
        ("[##Inf ##NaN]", "[##Inf ##NaN]", "[##-Inf ##NaN]"),
        ("0x100000000000000000000000000000000", "340282366920938463463374607431768211456N", "0"),
        ("#object[a.B 0x1a \"x\"]", "#object[a.B 26 \"x\"]", "[#\"\\d\" #'a/b #<A <b>>]"),
    ] {
        for model in ["--model register", "--model kv"] {
            check(table(&format!("write|{written}; read|nil|{same}")), model).exits(0);
            check(table(&format!("write|{written}; read|nil|{different}")), model).exits(1);
        }
    }
    check(json(r#"{"a":1,"b":2}"#, r#"{"b":2.0,"a":1}"#), "").exits(0);
    check(json("1", "2").replace(":0,", ":0.0,"), "").exits(1);
    check(json("18446744073709551615", "18446744073709551614"), "").exits(1);
}

#[test]
fn peek_returns_the_next_element_and_keeps_it() {
    for (object, put, take, next) in
        [("queue", "enq", "deq", 5), ("stack", "push", "pop", 7), ("pqueue", "insert", "poll", 9)]
    {
        for seen in [5, 7, 9, -1] {
            let history = format!(
                "# {object}\npeek -1 0 1\n{put} 5 1 2\n{put} 9 3 4\n{put} 7 5 6\n\
                 peek {seen} 7 8\n{take} {next} 9 10\n"
            );
            check(history, "").exits(i32::from(seen != next));
        }
    }
}

#[test]
fn timestamps_that_go_backwards_get_a_warning() {
    for (before, after) in [("", ""), ("0.", ""), ("\"2024-01-02T03:04:", "Z\"")] {
        let history = json("1", "1").replace("\"time\":", &format!("\"time\":{before}"));
        let history = history.replace('}', &format!("{after}}}"));
        assert!(!check(&history, "").exits(0).out.contains("warning"));
        assert!(
            check(history.replace("30", "15"), "").exits(0).out.contains("backwards at line 3")
        );
    }
}

#[test]
fn encodings_do_not_change_the_verdict() {
    let history = format!("\u{feff}{}", json("1", "2").replace('\n', "\r\n"));
    check(&history, "").exits(1);
    check(history.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>(), "").exits(1);
}

#[test]
#[ignore = "full tier"]
fn invalid_histories_name_the_cause() {
    let good = json("1", "1");
    for (history, message) in [
        (good.replace("\"process\":1,", ""), "3:1: this event has no `process`"),
        (good.replace("\"write\"", "\"write\",\"key\":1"), "3:1: this operation has no `key`"),
        (good.replace("time", "key"), "2:1: this completion's `key` differs"),
        (good.replace("time", "value"), "two different `value` fields"),
        (json("1", "NaN"), "JSON has no NaN"),
        (json("1", "-Infinity"), "JSON has no NaN or Infinity"),
        (json("1", r#""\ud83d""#), "unpaired UTF-16 surrogate"),
        (json("1", &("[".repeat(50_000) + &"]".repeat(50_000))), "100 levels deep"),
        (table(STALE).replace("2\t:ok", "2\t:okk"), "6:3: unknown type"),
        (":nemesis\t:info\t:start\tnil".to_owned(), "no operations found"),
        (table("echo|1"), "g-counter, pn-counter"),
        (table("write|[1] [2]"), "unexpected text after the value"),
        (table("write|a b").replace('\t', " "), "1:20: unexpected text after the value"),
        ("# queue".to_owned(), "no operations found"),
        (format!("```json\n{good}```"), "Markdown code fence"),
        ("w(null,1,0,0)".to_owned(), "has no key"),
        ("[]".to_owned(), "no operations found"),
    ] {
        let output = check(history, "").exits(2);
        assert!(output.err.contains(message), "{message}: {}", output.err);
    }
}

#[cfg(unix)]
#[test]
fn an_oversize_history_is_refused() {
    let dir = TestDir::new();
    std::fs::File::create(dir.path("sparse.edn")).unwrap().set_len((4 << 30) + 1).unwrap();
    assert!(dir.run(&["check", "sparse.edn"]).exits(2).err.contains("4096 MiB"));
}

#[test]
fn a_run_exports_one_history_per_key() {
    let dir = TestDir::new();
    let scenario = "protocol = 'raft'\nduration = '3s'\n[workload]\nrate = '20/s'\nkeys = 3";
    dir.write("x/keys.toml", scenario);
    dir.run(&["run", "x/keys.toml", "--history"]).exits(0);
    let objects = |path| dir.run(&["check", path, "--json"]).exits(0).json()["objects"].clone();
    assert_eq!(objects("results/x-keys/latest/history.key-1.edn"), 1);
    assert_eq!(objects("results"), 3);
}

#[test]
fn an_unquoted_value_extends_to_the_next_tab() {
    for start in ["hello ", "12 ", "a,", "a;", "a("] {
        for (read, code) in [("@x", 0), ("@x\tslow reply", 0), ("\"@x\"", 0), ("@y", 1)] {
            check(table(&format!("write|@x; read|nil|{read}")).replace('@', start), "").exits(code);
        }
    }
}

#[test]
fn independent_keys_are_inferred_without_reads() {
    for (operations, code) in [
        ("write|[0 1]; cas|[0 [1 2]]", 0),
        ("write|[0 1]; cas|[1 [1 2]]", 1),
        ("cas|[nil [0 1]]; cas|[[0 1] [5 6]]", 0),
        ("enqueue|[0 1]; enqueue|[1 2]; dequeue|[1 nil]|[1 2]", 0),
        ("enqueue|[0 1]; enqueue|[1 2]; dequeue|nil|[1 2]", 1),
        ("acquire|[0 nil]; acquire|[1 nil]", 0),
    ] {
        check(table(operations), "").exits(code);
    }
}

#[test]
fn a_store_folder_selects_its_counter_model() {
    let dir = TestDir::new();
    for workload in ["g-counter", "other"] {
        let stale = table("add|3; read|nil|0; add|1; read|nil|4");
        dir.write(&format!("store/{workload}/1/history.txt"), stale);
    }
    let out = dir.run(&["check", "store"]).exits(1).out;
    for part in ["g-counter: examined", "linearizable counter:", "use --model g-counter", "1 held"]
    {
        assert!(out.contains(part), "{part}: {out}");
    }
    dir.run(&["check", "store/g-counter"]).exits(0);
    dir.run(&["check", "store/g-counter", "--model", "counter"]).exits(1);
}

#[test]
fn explanations_use_the_names_of_the_file() {
    for (operations, options) in [
        ("write|:a; write|:b; read|nil|:a", ""),
        ("write|:a; read|nil|:b", "--consistency sequential"),
        ("write|:a; read|nil|:b", "--consistency session"),
        ("put|:a; put|:b; take|nil|:b", "--model queue"),
        ("add|:a; read|nil|[:b]", "--model set"),
        ("acquire|nil; acquire|nil", "--model mutex"),
        ("txn|[[:append :x :a]]; txn|[[:r :x nil]]|[[:r :x [:b]]]", "--model list-append"),
    ] {
        let text = check(table(operations), options).exits(1).out;
        for internal in ["7000000000", "k0", "object 0", "by 0", "Some(", "None", ".000007s"] {
            assert!(!text.contains(internal), "{internal}: {text}");
        }
    }
}
