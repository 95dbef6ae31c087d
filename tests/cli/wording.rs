//! Checks that comments change no verdict, and that warnings are about real problems.

use crate::cli::support::{CommandOutput, TestDir, repository};

const RAFT: &str = "protocol = 'raft'\nduration = '1s'\nworkload.rate = '20/s'\n\
                    expect = [{ linearizable = true }]\n";
const UNREAD_DAMAGE: &str = "fault = [{ at = '800ms', bit_rot = { nodes = 'n1' } }]";
const SHRINK_HEADER: &str = "# A counterexample: one_vote is violated. Minimized from a with seed 1: \
                             from 4 to 2\n# fault operations, and from 90 to 10 events.";

fn run(text: &str) -> CommandOutput {
    let dir = TestDir::new();
    dir.write("case.toml", text);
    dir.run_line("run case.toml")
}

#[test]
#[ignore = "full tier"]
fn only_the_key_or_a_complete_header_excuses_a_missed_fault() {
    for (head, code) in [
        ("", 3),
        ("# A counterexample: notes for the lecture", 3),
        ("# Scenario generated from my notes: profile unknown", 3),
        ("# cluster-sizes: {\"servers\":[3,5]}", 3),
        (&format!("seed = 1\n{SHRINK_HEADER}"), 3),
        (&format!("{SHRINK_HEADER}\ngenerated = false"), 3),
        ("generated = 'yes'", 2),
        ("generated = true", 0),
        ("generated = 'faults'", 0),
        (SHRINK_HEADER, 0),
        ("# A day that raft/swarm drew for seed 1: profile calm, no family.", 0),
        ("title = \"A generated scenario for raft\"\n# cluster-sizes: {}", 0),
    ] {
        run(&format!("{head}\n{RAFT}{UNREAD_DAMAGE}")).exits(code);
    }
}

#[test]
#[ignore = "full tier"]
fn a_comment_hides_no_diagnostic() {
    let text = format!("{RAFT}raft.plan = [{{ at = '500ms', transfer = 'n9' }}]\n");
    run(&text).exits(2);
    run(&format!("{text}generated = 'faults'")).exits(2);
    assert!(!run(&format!("{text}generated = true")).exits(0).err.contains("n9"));
    let errors = run(&format!("{text}clock.offset = '1s'\n# A counterexample: none")).exits(0).err;
    assert!(errors.contains("warning: unknown node `n9`"), "{errors}");
    assert!(errors.contains("has no effect"), "{errors}");
}

#[test]
fn a_partition_that_leaves_no_others_names_the_cause() {
    let fault = "fault = [{ at = '800ms', partition = [['leader', 'follower'], ['others']] }]";
    let out = run(&format!("{RAFT}{fault}")).exits(3).out;
    assert!(out.contains("write \"any\"") && !out.contains("wait for a leader"), "{out}");
}

#[test]
fn a_run_that_needs_operations_suggests_a_workload() {
    let errors = |protocol, property| {
        run(&format!("protocol = '{protocol}'\nduration = '1s'\n[[expect]]\n{property} = true")).err
    };
    assert!(errors("paxos", "agreement").contains("[workload]"));
    assert!(errors("raft", "linearizable").contains("[workload]"));
    assert!(!errors("raft", "election_safety").contains("[workload]"));
}

#[test]
fn a_step_accepts_role_and_lists_the_fields() {
    let steps = "fault = [{ at = '10ms', fire = { nodes = 'n1', timer = 'Election' } }]\n\
                 step = [{ say = 'a', state.n1.role = 'leader' }, { say = 'b', state.n1.job = 1 }]";
    let errors = run(&format!("{RAFT}{steps}")).exits(0).err;
    assert!(!errors.contains("step 1") && errors.contains("`role`"), "{errors}");
}

#[test]
fn reports_use_standard_names_and_json_keeps_released_ones() {
    let dir = TestDir::new();
    let out = dir.run_line("run course/deduplicated --verbose").exits(0).out;
    assert!(out.contains("at_most_once") && !out.contains("done_once"), "{out}");
    let page = dir.read(crate::cli::support::after_label("report", &out));
    assert!(page.contains("at_most_once</code></td><td>each call is executed at most once"));
    let json = dir.run_line("run course/deduplicated --json").out;
    assert!(json.contains("done_once") && !json.contains("at_most_once"), "{json}");
}

#[test]
fn failures_are_explained_with_standard_names() {
    let dir = TestDir::new();
    let case = "lessons/lost-answer --bug new-number";
    for (line, has_steps) in [
        (format!("run {case} --verbose"), true),
        (format!("trace {case}"), true),
        (format!("shrink {case}"), true),
        (format!("sweep {case} --seeds 0..2 --no-shrink --verbose"), true),
        ("hunt new-number --seeds 0..2 --no-shrink".to_owned(), false),
        ("explore rpc/explore --runs 2".to_owned(), false),
    ] {
        let mut out = dir.run_line(&line).out;
        assert!(out.contains("at_most_once"), "{line}: {out}");
        assert_eq!(out.contains("timer Timeout"), has_steps, "{line}: {out}");
        if out.contains("\nreport ") {
            let page = dir.read(crate::cli::support::after_label("report", &out));
            let parts = page.split("</script>");
            out.extend(parts.filter_map(|part| part.split("<script").next()));
        }
        // A violation's heading and a check's tooltip also give the name that JSON has.
        let out = out.replace("at_most_once (done_once)", "").replace("title=\"done_once", "");
        let old = out
            .split(['\n', '<'])
            .find(|it| it.contains("done_once") || it.contains("timer Silence"));
        assert_eq!(old, None, "{line}");
    }
    let out = dir.run_line("trace lessons/slow-or-dead --to 1s").out;
    assert!(out.contains("Heartbeat#1") && !out.contains("Beat"), "{out}");
    for line in [format!("trace {case} --format jsonl"), format!("shrink {case} --json")] {
        let out = dir.run_line(&line).out;
        assert!(out.contains("timer Silence") && !out.contains("at_most_once"), "{line}: {out}");
    }
}

#[test]
fn scripts_accept_standard_names() {
    let dir = TestDir::new();
    dir.write(
        "case.txt",
        "cluster primary-backup\n\nboot\nfire n1 Heartbeat\ndeliver n1->* Heartbeat\n",
    );
    dir.run_line("script case.txt --rewrite").exits(0);
    let script = dir.read("case.txt");
    assert!(script.contains("Beat#1 arrives") && !script.contains("error"), "{script}");
}

#[test]
fn a_scripted_fault_that_misses_warns_even_in_a_swarm() {
    for (fault, warns) in [
        ("crash = 'leader'", true),
        ("crash = 'leader', optional = true", false),
        ("crash = 'n1'", false),
    ] {
        let out = run(&format!("{RAFT}fault = [{{ at = '0s', {fault} }}]\n[swarm]")).out;
        assert_eq!(out.contains("hit no node: 1"), warns, "{out}");
    }
}

#[test]
fn a_bound_on_the_recovery_time_suggests_its_expectation() {
    let text = "protocol = 'dataflow'\nduration = '1s'\nexpect = [{ metric.recovery_ns.max = 1 }]";
    assert!(run(text).exits(2).err.contains("`recovered_within = "));
}

#[test]
#[ignore = "full tier"]
fn the_commands_of_the_readme_give_no_warning() {
    let readme = std::fs::read_to_string(repository().join("README.md")).unwrap();
    let blocks = readme.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next());
    let mut count = 0;
    for line in blocks.flat_map(str::lines) {
        let (command, comment) = line.split_once('#').unwrap_or((line, ""));
        let mut programs = ["rehearsal ", "cargo run -- "].into_iter();
        let Some(arguments) = programs.find_map(|one| command.strip_prefix(one)) else { continue };
        let dir = TestDir::new();
        for file in arguments.split(' ').filter(|word| repository().join(word).is_file()) {
            dir.write(file, std::fs::read(repository().join(file)).unwrap());
        }
        let output = dir.run_line(arguments.trim()).exits(comment.contains("exits with 1").into());
        assert!(!output.err.contains("warning"), "{line}: {}", output.err);
        if let Some(report) = output.out.lines().find_map(|line| line.strip_prefix("report  ")) {
            assert!(!dir.read(report.trim()).contains("badge pass qualified"), "{}", output.out);
        }
        count += 1;
    }
    assert!(count >= 7, "{count} commands");
}
