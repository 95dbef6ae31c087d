//! `rehearsal exercise` and `rehearsal grade`.

use std::fs;

use serde_json::Value;

use crate::support::{Place, behind, repository};

const EXERCISES: [&str; 6] =
    ["paxos", "raft", "load-balancing", "checkpoint-recovery", "kafka", "quorums"];

fn source(path: &str) -> String {
    fs::read_to_string(repository().join(path)).unwrap()
}

fn solution(exercise: &str) -> String {
    source(&format!("tests/cases/answers/{exercise}.toml"))
}

fn tasks(place: &Place, line: &str, code: i32) -> Vec<Value> {
    place.run_line(&format!("grade {line} --json")).exits(code).json()["students"][0]["tasks"]
        .as_array()
        .unwrap()
        .clone()
}

#[test]
fn every_task_has_a_right_and_a_wrong_answer() {
    let place = Place::new();
    for exercise in EXERCISES {
        place.run_line(&format!("exercise {exercise}")).exits(0);
        let blank = tasks(&place, &format!("{exercise} {exercise}"), 1);
        assert!(
            blank.iter().all(|task| task["feedback"].as_str().unwrap().starts_with("no answer"))
        );
        let (right, mut wrong) = (solution(exercise), String::new());
        for (id, answer) in rehearsal::scenarios::exercise::answers(&right).unwrap() {
            let lazy = match answer {
                Value::Object(_) => "{}",
                Value::Array(faults) if faults[0].get("loss").is_some() => {
                    "[{ at = '1ms', for = '1ms', loss = 0.1 }]"
                }
                Value::Array(_) => "[{ at = '1ms', for = '1ms', partition = [['n1'], ['n2']] }]",
                _ => "0",
            };
            wrong += &format!("{id} = {lazy}\n");
        }
        place.write("s1.toml", wrong);
        let failed = tasks(&place, &format!("{exercise} s1.toml"), 1);
        let is_saved =
            |task: &Value| place.path(task["counterexample"].as_str().unwrap_or("none")).exists();
        assert!(failed.iter().all(|task| task["score"] == 0 && is_saved(task)), "{failed:#?}");
        place.write("s1.toml", right);
        tasks(&place, &format!("{exercise} s1.toml"), 0);
        assert!(!failed.iter().any(is_saved));
    }
}

#[test]
fn an_answer_cannot_weaken_the_scenario() {
    let place = Place::new();
    for (answer, why) in [
        ("timeouts.expect = []", "`expect` is not permitted"),
        ("timeouts.network.latency = '1ms'", "`network.latency` is not permitted"),
        ("timeouts.raft.election_timeout = '1ns..2s'", "must be from"),
        ("timeouts.raft.election_timeout = \"2s\\nexpect = []\"", "must be from"),
        ("stale-read = [{ at = '1s', wipe = 'servers' }]", "`wipe` is not permitted"),
        ("stale-read = [{ every = '1s', crash = 'any' }]", "`every` is not permitted"),
        ("stale-read = [{}, {}, {}]", "at most 2"),
        ("stale_read = []", "is `stale_read` misspelled?"),
        ("expect = []\ntimeouts = {}", "expected metric.elections"),
    ] {
        place.write("s1.toml", answer);
        let out = place.run_line("grade raft s1.toml").exits(1).out;
        assert!(out.contains(why) && out.contains("s1: 0/5"), "{answer}: {out}");
    }
    let task =
        "title = 't'\n[[task]]\nid = 'a'\nquestion = 'q'\nscenario = 'kafka/acks'\npoint = 3\n";
    place.write("own.toml", format!("{task}tune.'kafka.producer.acks' = [1, 'all']"));
    place.write("s1.toml", "a.kafka.producer.acks = 1");
    assert!(
        place
            .run_line("grade own.toml s1.toml")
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
        place.write("own.toml", format!("{task}{mistake}"));
        assert!(place.run_line("grade own.toml s1.toml").exits(2).err.contains(why), "{mistake}");
    }
}

#[test]
fn seeds_depend_on_the_student_and_the_secret() {
    let place = Place::new();
    place.write("s1.toml", "timeouts = {}");
    let out = |flags: &str| place.run_line(&format!("grade raft s1.toml {flags}")).exits(1).out;
    let seed = |flags: &str| {
        out(flags).split("seed ").nth(1).unwrap().split(':').next().unwrap().to_owned()
    };
    assert_eq!(seed("--jobs 1"), seed("--student s1"));
    assert_ne!(seed("--student s1"), seed("--student s2"));
    assert_ne!(seed("--secret a"), seed("--secret b"));
    let out = out("--jobs 1").replace("      ", "");
    place.run_line(&behind("reproduce:", &out).replacen("rehearsal ", "", 1)).exits(1);
}

#[test]
fn a_class_is_reported_in_every_format_and_nothing_is_overwritten() {
    let place = Place::new();
    place.run_line("exercise quorums --out class/s1").exits(0);
    place.write("class/s1/answers.toml", solution("quorums"));
    place.run_line("exercise quorums --out class/s1").exits(2);
    place.write("class/=1+1.toml", b"\xff not text");
    for _ in 0..2 {
        place.run_line("grade quorums class --csv class/grades.csv --junit junit.xml").exits(1);
        let rows = "student,slow-replicas,half,flexible,score,max_score,verdict\n'=1+1,0,0,0,0,5,fail\ns1,1,2,2,5,5,pass\n";
        assert_eq!(place.read("class/grades.csv"), rows);
        assert!(place.read("junit.xml").contains(r#"tests="6" failures="3""#));
        place.run_line("grade quorums class/s1 --gradescope results.json").exits(0);
    }
    let results: Value = place.read("results.json").parse().unwrap();
    assert_eq!((&results["score"], &results["tests"][1]["max_score"]), (&5.into(), &2.into()));
    place.run_line("grade quorums class --csv class/s1/answers.toml").exits(2);
}

#[test]
fn a_class_is_not_mistaken_for_one_submission() {
    let place = Place::new();
    fs::create_dir(place.path("class")).unwrap();
    for file in ["answers.toml", "s1.toml"] {
        place.write(&format!("class/{file}"), solution("quorums"));
    }
    assert!(
        place.run_line("grade quorums class").exits(2).err.contains("also contains submissions")
    );
    fs::remove_file(place.path("class/s1.toml")).unwrap();
    place.write("class/node.py", "");
    place.write("class/s2.py", "");
    let warning = place.run_line("grade quorums class").exits(0).err;
    assert!(warning.contains("not graded separately") && warning.contains("s2.py"), "{warning}");
}

#[test]
fn tuning_needs_an_answer_and_evidence() {
    let place = Place::new();
    place.write(
        "own.toml",
        "title = 't'\n[[task]]\nid = 'a'\nquestion = 'q'\ntune.'network.loss' = { min = 0, max = 1 }\n\
         [task.scenario]\nprotocol = 'ping'\nduration = '1s'\nworkload.rate = '20/s'\n\
         expect = [{ p50_at_most = '1s' }]",
    );
    for (answer, code) in
        [("a.network.loss = 0", 0), ("a.network = {}", 3), ("a.network.loss = 1", 1)]
    {
        place.write("s1.toml", answer);
        place.run_line("grade own.toml s1.toml").exits(code);
    }
}

#[test]
#[ignore = "full tier"]
fn each_lab_fails_its_starter_and_passes_its_solution() {
    let place = Place::new();
    for lab in ["broadcast", "register", "raft"] {
        place.run_line(&format!("exercise {lab}-lab --out {lab}")).exits(0);
        for task in tasks(&place, &format!("{lab}-lab {lab}"), 1) {
            assert!(
                place
                    .read(task["counterexample"].as_str().unwrap())
                    .starts_with("# A counterexample")
            );
        }
        place.write(&format!("{lab}/node.py"), source(&format!("examples/labs/{lab}.py")));
        tasks(&place, &format!("{lab}-lab {lab}"), 0);
    }
}

#[test]
#[ignore = "full tier"]
fn a_hang_affects_no_other_grade() {
    let place = Place::new();
    fs::create_dir(place.path("class")).unwrap();
    place.write("class/s1.py", "input()\nwhile True: pass");
    place.write("class/s2.py", "print(");
    place.write("class/s3.py", source("examples/labs/broadcast.py"));
    let out = place.run_line("grade broadcast-lab class --jobs 1 --csv -").exits(1).out;
    assert!(out.ends_with("s1,0,0,0,3,fail\ns2,0,0,0,3,fail\ns3,1,2,3,3,pass\n"), "{out}");
}
