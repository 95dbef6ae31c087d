//! `rehearsal exercise` and `rehearsal grade`.

use std::fs;

use serde_json::Value;

use crate::cli::support::{TestDir, after_label, repository};

fn source(path: &str) -> String {
    fs::read_to_string(repository().join(path)).unwrap()
}

pub(crate) fn solution(exercise: &str) -> String {
    source(&format!("tests/cases/answers/{exercise}.toml"))
}

pub(crate) fn tasks(dir: &TestDir, line: &str, code: i32) -> Vec<Value> {
    dir.run_line(&format!("grade {line} --json")).exits(code).json()["students"][0]["tasks"]
        .as_array()
        .unwrap()
        .clone()
}

/// Runs the counterexample of a failed task.
fn reproduce(dir: &TestDir, task: &Value) -> Value {
    dir.run(&["run", task["counterexample"].as_str().unwrap(), "--json"]).exits(1).json()
}

#[test]
#[ignore = "full tier"]
fn a_counterexample_keeps_the_answer_and_the_conditions() {
    let dir = TestDir::new();
    dir.write("s1.toml", r#"timeouts."raft.election_timeout" = "500ms""#);
    let task = &tasks(&dir, "raft s1.toml", 1)[2];
    let file = task["counterexample"].as_str().unwrap();
    for kept in [r#"election_timeout = "500ms""#, r#"latency = "100ms..250ms""#, "crash = "] {
        assert!(dir.read(file).contains(kept), "{kept}");
    }
    let run = reproduce(&dir, task);
    assert_eq!(run["metrics"]["elections"], 0);
    for violation in run["violations"].as_array().unwrap() {
        let message = violation["message"].as_str().unwrap();
        assert!(task["feedback"].as_str().unwrap().contains(message), "{message}");
    }
    dir.write("s1.toml", solution("raft"));
    tasks(&dir, "raft s1.toml", 0);
    assert!(!dir.path(file).exists());
}

#[test]
#[ignore = "full tier"]
fn an_invalid_line_fails_only_its_own_task() {
    let dir = TestDir::new();
    let right = solution("raft");
    let others = right.split_once('\n').unwrap().1;
    for (line, message) in [
        ("successor = n3", r#"s1.toml:1: text needs quotes: write "n3""#),
        ("successor = 3", "s1.toml:1: the answer must be a node's name"),
        ("successor = ''", "s1.toml:1: the answer must be a node's name"),
        ("successor = ...", "s1.toml:1: replace `...`"),
        ("successor = \"...\"", "s1.toml:1: replace `...`"),
        ("successor = \"n2", "s1.toml:1: invalid TOML"),
        ("successor = [\"n2\",", "s1.toml:1: invalid TOML"),
        ("successor = \"\"\"n2", "s1.toml:1: invalid TOML"),
        ("successor: \"n2\"", "s1.toml:1: invalid TOML"),
        ("successor = \"n1\"\nsuccessor = \"n2\"", "s1.toml:2: duplicate key"),
        ("[sucessor]", "no answer: s1.toml:1: is `sucessor` misspelled?"),
        ("# successor = \"n2\"", "no answer: s1.toml:1: this line is a comment"),
    ] {
        dir.write("s1.toml", format!("{line}\n{others}"));
        let graded = tasks(&dir, "raft s1.toml", 1);
        assert_eq!(Vec::from_iter(graded.iter().map(|task| &task["score"])), [0, 2, 2], "{line}");
        let feedback = graded[0]["feedback"].as_str().unwrap();
        assert!(feedback.starts_with(message) && !feedback.contains('\n'), "{line}: {feedback}");
    }
}

#[test]
#[ignore = "full tier"]
fn the_layout_of_right_answers_does_not_matter() {
    let dir = TestDir::new();
    let right = solution("quorums");
    let tables = "[[half]]\nat = '1s'\npartition = [\n['n1', 'n2', 'client1'], # ]\n\
        ['n3', 'n4', 'client2']\n]\n[flexible.paxos]\nprepare_quorum = 4\nslow-replicas = '40 ms'\n\
        accept_quorum = 2\n[notes]\nhalf = 'a guess'";
    for text in [
        tables.as_bytes().to_vec(),
        format!("```toml\n{}\n```", tables.split_once("[notes]").unwrap().0).into(),
        format!("Name: Jane Doe\n[answers]\n{right}\nThanks!").into(),
        right.replace("\"40ms\"", "\u{201c}40ms\u{201d}").replace(' ', "\u{a0}").into(),
        [b"# Jos\xe9\r\n".as_slice(), right.as_bytes()].concat(),
    ] {
        dir.write("s1.toml", text);
        tasks(&dir, "quorums s1.toml", 0);
    }
    dir.write("s1.toml", format!("Jane Doe\n{right}"));
    assert!(dir.run_line("grade quorums s1.toml").exits(0).out.contains("ignored line 1"));
}

#[test]
fn feedback_on_an_invalid_answer_gives_away_no_solution() {
    let dir = TestDir::new();
    let quorums = "flexible.'paxos.accept_quorum' = 2\nflexible.'paxos.prepare_quorum' = 3";
    for duration in ["40", "'40'", "40000000"] {
        dir.write("s1.toml", format!("slow-replicas = {duration}\n{quorums}"));
        let out = dir.run_line("grade quorums s1.toml").exits(1).out;
        assert!(out.contains("s1.toml:1: a duration needs a unit"), "{out}");
        assert!(out.contains("s1.toml:2: with 5 acceptors") && out.contains("s1: 0/5"), "{out}");
        for leak in ["40ms", "40ns", "--set", "prepare_quorum = 4", "unsafe_quorums"] {
            assert!(!out.contains(leak), "{out}");
        }
    }
}

#[test]
#[ignore = "full tier"]
fn a_warning_about_a_timeout_names_the_setting() {
    let dir = TestDir::new();
    dir.run_line("exercise raft --out s1").exits(0);
    let run = "run s1/scenarios/timeouts.toml --set raft.election_timeout=8s..12s";
    let err = dir.run_line(run).exits(1).err;
    assert!(!err.contains("warning"), "{err}");
    let err = dir.run_line(&format!("{run} --set raft.request_timeout=250ms")).exits(1).err;
    assert!(err.contains("`request_timeout` (250ms) is below the round-trip time"), "{err}");
}

#[test]
#[ignore = "full tier"]
fn an_answer_cannot_weaken_the_scenario() {
    let dir = TestDir::new();
    for (answer, why) in [
        ("timeouts.expect = []", "`expect` is not permitted"),
        ("timeouts.network.latency = '1ms'", "`network.latency` is not permitted"),
        ("timeouts.raft.election_timeout = '1ns..2s'", "must be from"),
        ("timeouts.raft.election_timeout = \"2s\\nexpect = []\"", "must be from"),
        ("stale-read = [{ at = '1s', wipe = 'servers' }]", "`wipe` is not permitted"),
        ("stale-read = [{ every = '1s', crash = 'any' }]", "`every` is not permitted"),
        ("stale-read = [{}, {}, {}]", "at most 2"),
        ("timeouts.raft.election_timeout = 1000", "a duration needs a unit"),
        (
            "timeouts = { raft.election_timeout = '1s', 'raft.election_timeout' = '2s' }",
            "set twice",
        ),
        ("stale_read = []", "is `stale_read` misspelled?"),
        ("expect = []\ntimeouts = {}", "expected metric."),
    ] {
        dir.write("s1.toml", answer);
        let out = dir.run_line("grade raft s1.toml").exits(1).out;
        assert!(out.contains(why) && out.contains("s1: 0/5"), "{answer}: {out}");
    }
    let task =
        "title = 't'\n[[task]]\nid = 'a'\nquestion = 'q'\nscenario = 'kafka/acks'\npoint = 3\n";
    dir.write("own.toml", format!("{task}tune.'kafka.producer.acks' = [1, 'all']"));
    dir.write("s1.toml", "a.kafka.producer.acks = 1");
    assert!(
        dir.run_line("grade own.toml s1.toml")
            .exits(1)
            .out
            .contains("would remove the expectation")
    );
    for (mistake, why) in [
        ("", "exactly one of"),
        ("predict = 'metric.records_lots'", "did you mean"),
        ("break = 'nothing'", "not available"),
        ("tune.typo = [1]", "cannot be tuned"),
        ("program = true", "`maelstrom` scenario"),
    ] {
        dir.write("own.toml", format!("{task}{mistake}"));
        assert!(dir.run_line("grade own.toml s1.toml").exits(2).err.contains(why), "{mistake}");
    }
}

#[test]
#[ignore = "full tier"]
fn shared_seeds_depend_only_on_the_secret() {
    let dir = TestDir::new();
    dir.write("s1.toml", "timeouts = {}");
    let out = |flags: &str| dir.run_line(&format!("grade raft s1.toml {flags}")).exits(1).out;
    let seed = |flags: &str| {
        out(flags).split("seed ").nth(1).unwrap().split(':').next().unwrap().to_owned()
    };
    assert_eq!(seed("--jobs 1"), seed("--student s1"));
    assert_eq!(seed("--student s1"), seed("--student s2"));
    assert_ne!(seed("--secret a"), seed("--secret b"));
    let out = out("--jobs 1").replace("      ", "");
    dir.run_line(&after_label("reproduce:", &out).replacen("rehearsal ", "", 1)).exits(1);
}

#[test]
#[ignore = "full tier"]
fn an_individual_task_keeps_the_seed_of_its_handout() {
    let dir = TestDir::new();
    dir.write(
        "own.toml",
        "title = 't'\n[[task]]\nid = 'a'\nquestion = 'q'\npredict = 'operations.called'\n\
         [task.scenario]\nprotocol = 'ping'\nduration = '5s'\nworkload.rate = '1000/s'",
    );
    dir.run_line("exercise own.toml --out s1").exits(0);
    let run = dir.run_line("run s1/scenarios/a.toml --json").exits(0).json();
    let answer = format!("a = {}", run["operations"]["called"]);
    dir.write("s2/answers.toml", dir.read("s1/answers.toml") + &answer);
    let out = dir.run_line("grade own.toml s2").exits(0).out;
    assert!(out.contains("written for s1; graded a with the seed of s1"), "{out}");
    let out = dir.run_line("grade own.toml s2 --student s2").exits(1).out;
    assert!(out.contains("written for s1; graded a with the seed of s2"), "{out}");
    dir.write("s2/answers.toml", answer);
    assert!(dir.run_line("grade own.toml s2").exits(1).out.contains("no `# Student:` line"));
}

#[test]
#[ignore = "full tier"]
fn a_class_is_reported_in_every_format_and_nothing_is_overwritten() {
    let dir = TestDir::new();
    dir.run_line("exercise quorums --out class/s1").exits(0);
    dir.write("class/s1/answers.toml", solution("quorums"));
    dir.run_line("exercise quorums --out class/s1").exits(2);
    dir.write("class/=1+1.toml", "half = []");
    for _ in 0..2 {
        dir.run_line("grade quorums class --csv class/grades.csv --junit junit.xml").exits(1);
        let rows = "student,slow-replicas,half,flexible,score,max_score,verdict,notes\n\
            '=1+1,0,0,0,0,5,fail,\"no valid answer to slow-replicas, half, flexible\"\n\
            s1,1,2,2,5,5,pass,\n";
        assert_eq!(dir.read("class/grades.csv"), rows);
        assert!(dir.read("junit.xml").contains(r#"tests="6" failures="3""#));
        dir.run_line("grade quorums class/s1 --gradescope results.json").exits(0);
    }
    let results: Value = dir.read("results.json").parse().unwrap();
    assert_eq!((&results["score"], &results["tests"][1]["max_score"]), (&5.into(), &2.into()));
    dir.run_line("grade quorums class --csv class/s1/answers.toml").exits(2);
}

#[test]
#[ignore = "full tier"]
fn a_class_is_not_mistaken_for_one_submission() {
    let dir = TestDir::new();
    fs::create_dir(dir.path("class")).unwrap();
    for file in ["answers.toml", "s1.toml"] {
        dir.write(&format!("class/{file}"), solution("quorums"));
    }
    assert!(dir.run_line("grade quorums class").exits(2).err.contains("also contains submissions"));
    fs::remove_file(dir.path("class/s1.toml")).unwrap();
    dir.write("class/node.py", "");
    dir.write("class/s2.py", "");
    let warning = dir.run_line("grade quorums class").exits(0).err;
    assert!(warning.contains("not graded separately") && warning.contains("s2.py"), "{warning}");
}

#[test]
fn tuning_needs_an_answer_and_evidence() {
    let dir = TestDir::new();
    dir.write(
        "own.toml",
        "title = 't'\n[[task]]\nid = 'a'\nquestion = 'q'\ntune.'network.loss' = { min = 0, max = 1 }\n\
         [task.scenario]\nprotocol = 'ping'\nduration = '1s'\nworkload.rate = '20/s'\n\
         expect = [{ p50_at_most = '1s' }]",
    );
    for (answer, code) in
        [("a.network.loss = 0", 0), ("a.network = {}", 3), ("a.network.loss = 1", 1)]
    {
        dir.write("s1.toml", answer);
        dir.run_line("grade own.toml s1.toml").exits(code);
    }
}

#[test]
#[ignore = "full tier"]
fn each_lab_fails_its_starter_and_passes_its_solution() {
    let dir = TestDir::new();
    for lab in ["broadcast", "register", "raft"] {
        dir.run_line(&format!("exercise {lab}-lab --out {lab}")).exits(0);
        for task in tasks(&dir, &format!("{lab}-lab {lab}"), 1) {
            assert!(
                dir.read(task["counterexample"].as_str().unwrap()).starts_with("# The graded run")
            );
        }
        dir.write(&format!("{lab}/node.py"), source(&format!("examples/labs/{lab}.py")));
        tasks(&dir, &format!("{lab}-lab {lab}"), 0);
    }
}

#[test]
#[ignore = "full tier"]
fn a_program_that_leaves_a_check_without_evidence_fails() {
    let dir = TestDir::new();
    dir.write("s1.py", source("tests/cases/answers/refuse.py"));
    let out = dir.run_line("grade raft-lab s1.py --csv -").exits(1).out;
    let row: Vec<&str> = out.lines().nth(1).unwrap().split(',').collect();
    let ["s1", scores @ .., _, "fail"] = &row[..] else { panic!("{out}") };
    assert!(scores.iter().all(|score| *score == "0"), "{out}");
}

#[test]
#[ignore = "full tier"]
fn a_hang_affects_no_other_grade() {
    let dir = TestDir::new();
    fs::create_dir(dir.path("class")).unwrap();
    dir.write("class/s1.py", "input()\nwhile True: pass");
    dir.write("class/s2.py", "print(");
    dir.write("class/s3.py", source("examples/labs/broadcast.py"));
    let out = dir.run_line("grade broadcast-lab class --jobs 1 --csv -").exits(1).out;
    assert!(out.ends_with("s1,0,0,0,3,fail\ns2,0,0,0,3,fail\ns3,1,2,3,3,pass\n"), "{out}");
}
