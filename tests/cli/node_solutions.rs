//! Every Maelstrom workload and every lab rejects its wrong solutions and accepts its right ones.
//!
//! The solutions are in `tests/nodes/solutions`. `REHEARSAL_SOLUTION_SEEDS=20` sets the number of
//! seeds of a workload and of student IDs and secrets of a lab.

use std::path::PathBuf;

use rayon::prelude::*;
use rehearsal::nodes::{ENTRY, Program};
use rehearsal::scenarios::exercise::{self, Exercise, Kind};
use rehearsal::scenarios::library::PROGRAMS;
use rehearsal::scenarios::{Request, load};
use rehearsal::sim::plan::{Plan, RunOptions};
use rehearsal::sim::record::RunVerdict;

use crate::cli::support::{CommandOutput, TestDir, example, repository, words};

/// Variants that avoid replication or serve no requests. Like each `fixed-N`, they must fail every
/// workload unless [`EXCEPTIONS`] lists them.
const LAZY: [&str; 4] = ["silent", "refuses", "local", "sharded"];

/// Each row has a workload or lab, a prefix of [`LAZY`] or `fixed-N` variants that must pass it,
/// and the reason.
const EXCEPTIONS: &[(&str, &str, &str)] = &[
    ("echo", "local", "there is no state"),
    ("echo", "sharded", "there is no state"),
    ("echo", "fixed-", "there is one server"),
    ("unique-ids", "sharded", "each node owns a part of the ID space"),
    ("kafka", "fixed-", "the challenge has no faults, and allows a leader"),
    ("txn-list-append", "fixed-", "the scenario has no faults"),
];

const SETS: &str = "no-retry debounced gives-up-after-3 gives-up-after-7 serves-first hides-some";
const STORES: &str = "local-reads writes-to-all drops-the-quorum needs-0 needs-1 needs-2";

/// Incorrect variants made by one edit to an example program. Each row has the variant's name, the
/// example, the old text and the new text.
const MUTANTS: &[(&str, &str, &str, &str)] = &[
    ("no-write-back", "register.py", r#"== "query":"#, r#"== "query" and is_write:"#),
    ("votes-twice", "raft.py", " and self.voted_for in (None, src)", ""),
];

/// Each row has a workload or lab, the workload that its solutions implement, its correct variants
/// and its incorrect ones besides [`LAZY`]. A variant with a file extension is an example program.
const SOLUTIONS: &[(&str, &str, &str, &[&str])] = &[
    ("echo", "echo", "right", &["repeats-first adds-quotes"]),
    ("unique-ids", "unique-ids", "right", &["timestamp short-random wraps-around"]),
    ("broadcast", "broadcast", "right hub-0 waits-for-all broadcast.py", &[SETS]),
    ("g-set", "g-set", "right", &[SETS]),
    ("g-counter", "g-counter", "right seq-kv", &[SETS]),
    ("pn-counter", "pn-counter", "right seq-kv", &[SETS, "only-grows"]),
    ("lin-kv", "lin-kv", "right volatile raft.py", &[STORES]),
    (
        "kafka",
        "kafka",
        "right short-polls",
        &["drops-records hides-newest keeps-last-30 mixes-keys polls-one-key forgets-commits"],
    ),
    ("txn-rw-register", "txn-rw-register", "right", &["forgets"]),
    ("txn-list-append", "txn-list-append", "right", &["forgets stale-reads"]),
    (
        "broadcast-lab",
        "broadcast",
        "right broadcast.py",
        &[SETS, "waits-for-all hub-0 hub-1 hub-2 hub-3"],
    ),
    ("register-lab", "lin-kv", "right register.py", &[STORES, "volatile lazy-disk no-write-back"]),
    ("raft-lab", "lin-kv", "right raft.py", &[STORES, "volatile lazy-disk votes-twice"]),
];

/// A workload or a lab, with the runs that a solution must pass for each seed or student.
struct Subject {
    name: String,
    attempts: Vec<Vec<(Plan, u64)>>,
}

fn subjects() -> Vec<Subject> {
    let count = std::env::var("REHEARSAL_SOLUTION_SEEDS").map_or(1, |text| text.parse().unwrap());
    let workloads = PROGRAMS.iter().filter(|one| one.name != "maelstrom/explore").map(|bundled| {
        let plan = load(&Request::of(bundled.name), &[ENTRY]).unwrap().plan;
        let attempts = (0..count).map(|seed| vec![(plan.clone(), seed)]).collect();
        Subject { name: bundled.name.replace("maelstrom/", ""), attempts }
    });
    let catalog = [rehearsal::protocols::catalog::CATALOG, &[ENTRY]].concat();
    let labs = exercise::names().filter_map(|name| {
        let mut tasks = Exercise::load(name, &catalog).unwrap().tasks;
        tasks.retain(|task| matches!(task.kind, Kind::Program));
        let runs = |student: u64| {
            let (id, secret) = (format!("s{student}"), format!("secret {student}"));
            let mut runs = Vec::new();
            for task in tasks.iter().rev() {
                let seeds = task.seeds(&id, &secret).enumerate();
                runs.extend(seeds.map(|(nth, seed)| (nth, (task.scenario.plan.clone(), seed))));
            }
            // Interleave the tasks' seeds, hardest task first, so that an incorrect solution fails
            // early.
            runs.sort_by_key(|(nth, _)| *nth);
            runs.into_iter().map(|(_, run)| run).collect()
        };
        let attempts = (0..count).map(runs).collect();
        (!tasks.is_empty()).then(|| Subject { name: name.to_owned(), attempts })
    });
    workloads.chain(labs).collect()
}

/// Returns the workload that a subject's solutions implement, and each variant with its expected
/// verdict.
fn solutions(subject: &Subject) -> (&'static str, Vec<(String, RunVerdict)>) {
    let listed = SOLUTIONS.iter().find(|(name, ..)| *name == subject.name);
    let (name, workload, right, wrong) =
        listed.unwrap_or_else(|| panic!("{} has no entry in SOLUTIONS", subject.name));
    assert!(!wrong.is_empty(), "{name} needs a wrong solution of its own");
    let servers = subject.attempts[0][0].0.nodes.iter().filter(|node| node.role == 0).count();
    let fixed = (0..servers).map(|node| format!("fixed-{node}"));
    let lazy = LAZY.map(String::from).into_iter().chain(fixed).map(|variant| {
        let is_right =
            EXCEPTIONS.iter().any(|(of, prefix, _)| of == name && variant.starts_with(prefix));
        (variant, if is_right { RunVerdict::Pass } else { RunVerdict::Fail })
    });
    let right = right.split(' ').map(|variant| (variant.to_owned(), RunVerdict::Pass));
    let wrong = wrong.iter().flat_map(|variants| variants.split(' '));
    (
        workload,
        lazy.chain(right).chain(wrong.map(|one| (one.to_owned(), RunVerdict::Fail))).collect(),
    )
}

fn install(dir: &TestDir, workload: &str, variant: &str) -> PathBuf {
    if variant.contains('.') {
        return repository().join("examples/labs").join(variant);
    }
    if let Some((_, example, old, new)) = MUTANTS.iter().find(|(name, ..)| *name == variant) {
        let source = std::fs::read_to_string(install(dir, workload, example)).unwrap();
        assert_eq!(source.matches(old).count(), 1, "{example} has changed");
        dir.write(example, source.replace(old, new));
        return dir.path(example);
    }
    let link = dir.path(&format!("{workload}.{variant}"));
    std::os::unix::fs::symlink(example("test-solution"), &link).unwrap();
    link
}

/// The verdict and headline of the first run that does not pass.
fn attempt(runs: &[(Plan, u64)]) -> (RunVerdict, String) {
    let mut heads =
        runs.iter().map(|(plan, seed)| (ENTRY.run)(plan, *seed, &RunOptions::QUIET).head);
    heads.find(|head| head.verdict != RunVerdict::Pass).map_or(
        (RunVerdict::Pass, String::new()),
        |head| {
            let summary = format!("seed {}: {}", head.seed, head.headline());
            // A solution that crashes or violates the Maelstrom protocol would fail for the wrong
            // reason.
            let is_broken = |name: &str| matches!(name, "node_alive" | "node_protocol");
            assert!(
                !head.violations.iter().any(|one| is_broken(&one.property)),
                "{:?}",
                head.violations
            );
            (head.verdict, summary)
        },
    )
}

fn check_solutions(of_labs: bool) {
    let mut subjects = subjects();
    subjects.retain(|subject| subject.name.ends_with("-lab") == of_labs);
    let mistakes = subjects.par_iter().flat_map(|subject| {
        let (workload, solutions) = solutions(subject);
        solutions.into_par_iter().flat_map_iter(move |(variant, expected)| {
            let dir = TestDir::new();
            let program = Program::new(install(&dir, workload, &variant)).unwrap();
            let results = subject.attempts.iter().map(|runs| program.bind(|| attempt(runs)));
            let wrong = results.enumerate().filter(|(_, (verdict, _))| *verdict != expected);
            Vec::from_iter(wrong.map(|result| format!("{} {variant}: {result:?}", subject.name)))
        })
    });
    let mistakes: Vec<String> = mistakes.collect();
    assert!(mistakes.is_empty(), "{}", mistakes.join("\n"));
}

#[test]
fn every_workload_and_lab_has_solutions() {
    let subjects = subjects();
    assert!(subjects.iter().all(|subject| solutions(subject).1.len() > LAZY.len()));
    assert_eq!(subjects.len(), SOLUTIONS.len());
}

#[test]
#[ignore = "full tier"]
fn workloads_accept_only_right_solutions() {
    check_solutions(false);
}

#[test]
#[ignore = "full tier"]
fn labs_accept_only_right_solutions() {
    check_solutions(true);
}

fn run(workload: &str, variant: &str, line: &str) -> CommandOutput {
    let dir = TestDir::new();
    let mut command = dir.command(&[]);
    command.args(words(line)).arg("--bin").arg(install(&dir, workload, variant));
    CommandOutput::of(&command.output().unwrap())
}

#[test]
fn transactions_need_both_reads_and_writes() {
    for variant in ["ignores-reads", "ignores-writes"] {
        let output = run("txn-list-append", variant, "run maelstrom/txn-list-append --no-trace");
        assert!(
            output.out.starts_with("INCONCLUSIVE") || output.out.starts_with("FAIL"),
            "{output:?}"
        );
    }
}

#[test]
fn adding_zero_does_not_count_as_evidence() {
    let output =
        run("pn-counter", "adds-zero", "run maelstrom/pn-counter --no-trace --set fault=[]");
    assert!(output.out.starts_with("INCONCLUSIVE") || output.out.starts_with("FAIL"), "{output:?}");
}

#[test]
#[ignore = "full tier"]
fn a_failure_names_the_defect() {
    for (workload, variant, flags, text) in [
        ("kafka", "drops-records", "", "but a final poll from offset 1 returned nothing"),
        ("kafka", "mixes-keys", "", "valid_history violated"),
        ("kafka", "forgets-commits", "", "is missing, although the same client committed"),
        ("broadcast", "no-retry", " --set duration=8s", "did not converge"),
        (
            "broadcast",
            "gives-up-after-3",
            " --set cluster.servers=3 --set duration=20s",
            "did not converge",
        ),
        ("broadcast", "fixed-0", "", "reads while a partition isolated"),
        ("g-counter", "serves-first", "", "no update succeeded after"),
        ("g-counter", "serves-first", " --set fault=[]", "no update succeeded after"),
        ("g-counter", "hides-some", "", "the servers did not converge"),
        ("g-set", "hides-some", "", "the servers did not converge"),
        ("lin-kv", "sharded", "", "the majority served none of its"),
        ("txn-rw-register", "fixed-0", "", "error_rate_at_most violated"),
        ("txn-rw-register", "fixed-0", " --set cluster.servers=2", "error_rate_at_most violated"),
        ("txn-rw-register", "local", "", "ever read a write that went to another server"),
        (
            "txn-rw-register",
            "forgets",
            " --set cluster.servers=1 --set fault=[]",
            "of another transaction",
        ),
    ] {
        let line = format!("run maelstrom/{workload} --no-trace --json{flags}");
        let result = run(workload, variant, &line).exits(1).out;
        assert!(result.contains(text), "{workload} {variant}: {result}");
    }
}

#[test]
#[ignore = "full tier"]
fn a_stale_read_of_seq_kv_fails() {
    let line = "sweep maelstrom/g-counter --seeds 0..10 --no-shrink";
    assert!(run("g-counter", "stale-seq-kv", line).exits(1).out.contains("did not converge"));
}

#[test]
#[ignore = "full tier"]
fn unfinished_final_polls_are_inconclusive() {
    let line = "run maelstrom/kafka --no-trace --set workload.rate=100/s --set network.latency=15ms \
                --set workload.keys=1 --set maelstrom.recovery=1s";
    let out = run("kafka", "short-polls", line).exits(3).out;
    assert!(out.contains("did not reach the end of every log"), "{out}");
}

#[test]
#[ignore = "full tier"]
fn partitions_recur_vary_and_outlast_the_requests() {
    let dir = TestDir::new();
    let program = Program::new(install(&dir, "g-set", "right")).unwrap();
    for (seed, seconds) in [(1, 3), (2, 20), (3, 33), (4, 120)] {
        let set = [format!("duration={seconds}s"), "workload.rate=2/s".to_owned()];
        let plan =
            load(&Request { set: &set, ..Request::of("maelstrom/g-set") }, &[ENTRY]).unwrap().plan;
        let record = program.bind(|| (ENTRY.run)(&plan, seed, &RunOptions::QUIET));
        assert_eq!(record.head.verdict, RunVerdict::Pass);
        let spans =
            Vec::from_iter(record.faults.iter().map(|one| (one.from_ns, one.to_ns.unwrap())));
        let (last_from, last_to) = *spans.last().unwrap();
        assert!(last_from < plan.duration.0 && last_to > plan.duration.0);
        assert!(record.head.virtual_ns - last_to >= 13_000_000_000);
        assert!(spans[0].0 <= 4_000_000_000);
        for pair in spans.windows(2) {
            assert!((2_000_000_000..3_000_000_000).contains(&(pair[1].0 - pair[0].1)));
            assert_ne!(pair[0].1 - pair[0].0, pair[1].1 - pair[1].0);
        }
        assert!(record.strikes.iter().all(|strike| strike.fault == 0));
    }
}

#[test]
#[ignore = "full tier"]
fn a_store_without_replication_fails_failover() {
    for lab in ["raft-lab", "register-lab"] {
        let dir = TestDir::new();
        // A submission is a program named after its student.
        let program = install(&dir, "lin-kv", "sharded");
        let output = dir.run(&["grade", lab, program.to_str().unwrap(), "--csv", "-"]).exits(1);
        assert!(output.out.contains(",2,0,0,2,6,fail"), "{}", output.out);
    }
}
