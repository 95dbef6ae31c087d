//! How `rehearsal grade` finds submissions in a learning platform's export.

use std::fs;

use serde_json::{Value, json};

use crate::grade::solution;
use crate::support::Place;

/// Each student's id, the status of the submission, and the score.
fn summary(report: &Value) -> Value {
    let students = report["students"].as_array().unwrap().iter();
    students.map(|one| json!([one["student"], one["submission"], one["score"]])).collect()
}

#[test]
fn moved_and_renamed_answers_are_found_and_stray_files_are_listed() {
    let place = Place::new();
    let blackboard = "HW1_jdoe_attempt_2025-01-15-10-30-00";
    let found = [
        (blackboard, "_answers.toml"),
        ("Jane Doe_123456_assignsubmission_file_", "/answers.toml"),
        ("Li Wei_123458_assignsubmission_file_", "/hw1/answers.toml"),
        ("Mo Ali_123460_assignsubmission_file_answers", ".toml"),
        ("Sam Roe_123459_assignsubmission_file_", "/answers (1).toml"),
        ("cs_101_2025_ann", ".toml"),
        ("cs_101_2025_bob", ".toml"),
        ("roeann_LATE_4412_98813_answers-1", ".toml.txt"),
        ("s1", "/ANSWERS.TOML.txt"),
        ("s2", "/a/b/homework.toml"),
        ("s3", ".txt"),
        ("smithjohn_4411_98812_answers", ".toml"),
        ("submission_98765", "/answers.toml"),
    ];
    for (student, rest) in found {
        place.write(&format!("lms/{student}{rest}"), solution("quorums"));
    }
    let strays = ["README.txt", "Thumbs.db", "index.html", "roster.csv", "submission_metadata.yml"];
    let receipt = format!("{blackboard}.txt");
    let extras = [
        receipt.as_str(),
        "smithjohn_4411_98899_report_final.pdf",
        "__MACOSX/s1/._answers.toml",
        "s2/__MACOSX/answers.toml",
        "s2.zip",
    ];
    for file in strays.iter().chain(&extras) {
        place.write(&format!("lms/{file}"), "other content");
    }
    place.run_line("exercise quorums --out lms/s1/handout").exits(0);
    let report = place.run_line("grade quorums lms --json").exits(0).json();
    assert_eq!(summary(&report), json!(found.map(|(student, _)| json!([student, "found", 5]))));
    let skipped =
        "README.txt, Thumbs.db, __MACOSX, index.html, roster.csv, submission_metadata.yml";
    assert_eq!(report["skipped"], json!(Vec::from_iter(skipped.split(", "))));
    let table = place.run_line("grade quorums lms").exits(0).out;
    assert!(table.contains(skipped) && table.contains("answers (1).toml"), "{table}");
    assert!(place.run_line("grade quorums lms --csv -").exits(0).err.contains(skipped));
    place.run_line("grade quorums lms/submission_98765").exits(0);
    place.run_line("grade quorums lms/s2 --student x").exits(0);
}

#[test]
fn a_submission_that_cannot_be_graded_is_flagged_in_every_format() {
    let place = Place::new();
    let right = solution("quorums");
    fs::create_dir_all(place.path("class/a")).unwrap();
    place.write("class/b/report.pdf", "%PDF-1.7");
    place.write("class/c/answers.toml", b"PK\x03\x04\0\0");
    place.write("class/d.toml", "");
    place.write("class/e/answers.rtf", format!("{{\\rtf1\n{right}}}"));
    place.write("class/f.zip", "PK");
    place.write("class/g.toml", solution("raft"));
    place.write("class/h/answers.toml", &right);
    place.write("class/h/answers (1).toml", right.replace("40ms", "80ms"));
    place.write("class/i.toml", &right);
    place.write("class/i (1).toml", "half = []");
    let kinds = [["missing"; 2].as_slice(), &["unreadable"; 5], &["ambiguous"; 2]].concat();
    let report = place.run_line("grade quorums class --json --csv g.csv --junit g.xml").exits(3);
    let expected = ('a'..).zip(&kinds).map(|(student, kind)| json!([student, kind, 0]));
    assert_eq!(summary(&report.json()), expected.collect::<Value>());
    let table = place.run_line("grade quorums class --csv g.csv").exits(3).out;
    let (csv, junit) = (place.read("g.csv"), place.read("g.xml"));
    for (student, kind) in ('a'..).zip(&kinds) {
        let note = if *kind == "missing" { "no submission found" } else { kind };
        let row = |text: &str, start: &str| {
            text.lines().any(|line| line.starts_with(start) && line.contains(note))
        };
        assert!(row(&csv, &format!("{student},,,,,5,inconclusive,")), "{student}: {csv}");
        assert!(row(&table, &format!("{student} ")), "{student}: {table}");
        assert!(junit.contains(&format!("<error type=\"{kind}\" message=\"{note}")), "{junit}");
    }
    assert!(junit.contains(r#"tests="27" failures="0" errors="27""#), "{junit}");
    assert!(place.read("results/grade-quorums/a/results.json").contains("no submission found"));
}

#[test]
#[ignore = "full tier"]
fn moved_and_renamed_programs_are_found() {
    let place = Place::new();
    let programs = [
        "a/lab/node.py",
        "b/node (1).py",
        "c/solution.py",
        "d/node.py",
        "d/node (1).py",
        "doe_4411_98812_node-1.py",
        "doe_4411_98813_helpers.py",
        "e/one.py",
        "e/two.py",
    ];
    for file in programs.iter().chain(&["f/notes.txt", "roster.csv"]) {
        place.write(&format!("class/{file}"), format!("# {file}"));
    }
    let report = place.run_line("grade broadcast-lab class --json").exits(3).json();
    let students = report["students"].as_array().unwrap();
    let statuses = Vec::from_iter(students.iter().map(|one| &one["submission"]));
    assert_eq!(statuses, ["found", "found", "found", "ambiguous", "found", "ambiguous", "missing"]);
    assert_eq!(report["skipped"], json!(["roster.csv"]));
}
