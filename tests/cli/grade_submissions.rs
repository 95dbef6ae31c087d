//! How `rehearsal grade` finds submissions in a learning platform's export.

use std::fs;

use serde_json::{Value, json};

use crate::cli::grade::solution;
use crate::cli::support::TestDir;

/// Each student's id, the status of the submission, and the score.
fn summary(report: &Value) -> Value {
    let students = report["students"].as_array().unwrap().iter();
    students.map(|one| json!([one["student"], one["submission"], one["score"]])).collect()
}

#[test]
#[ignore = "full tier"]
fn moved_and_renamed_answers_are_found_and_stray_files_are_listed() {
    let dir = TestDir::new();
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
        dir.write(&format!("lms/{student}{rest}"), solution("quorums"));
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
        dir.write(&format!("lms/{file}"), "other content");
    }
    dir.run_line("exercise quorums --out lms/s1/handout").exits(0);
    let report = dir.run_line("grade quorums lms --json").exits(0).json();
    assert_eq!(summary(&report), json!(found.map(|(student, _)| json!([student, "found", 5]))));
    let skipped =
        "README.txt, Thumbs.db, __MACOSX, index.html, roster.csv, submission_metadata.yml";
    assert_eq!(report["skipped"], json!(Vec::from_iter(skipped.split(", "))));
    let table = dir.run_line("grade quorums lms").exits(0).out;
    assert!(table.contains(skipped) && table.contains("answers (1).toml"), "{table}");
    assert!(dir.run_line("grade quorums lms --csv -").exits(0).err.contains(skipped));
    dir.run_line("grade quorums lms/submission_98765").exits(0);
    dir.run_line("grade quorums lms/s2 --student x").exits(0);
}

#[test]
fn a_submission_that_cannot_be_graded_is_flagged_in_every_format() {
    let dir = TestDir::new();
    let right = solution("quorums");
    fs::create_dir_all(dir.path("class/a")).unwrap();
    dir.write("class/b/report.pdf", "%PDF-1.7");
    dir.write("class/c/answers.toml", b"PK\x03\x04\0\0");
    dir.write("class/d.toml", "");
    dir.write("class/e/answers.rtf", format!("{{\\rtf1\n{right}}}"));
    dir.write("class/f.zip", "PK");
    dir.write("class/g.toml", solution("raft"));
    dir.write("class/h/answers.toml", &right);
    dir.write("class/h/answers (1).toml", right.replace("40ms", "80ms"));
    dir.write("class/i.toml", &right);
    dir.write("class/i (1).toml", "half = []");
    let kinds = [["missing"; 2].as_slice(), &["unreadable"; 5], &["ambiguous"; 2]].concat();
    let report = dir.run_line("grade quorums class --json --csv g.csv --junit g.xml").exits(3);
    let expected = ('a'..).zip(&kinds).map(|(student, kind)| json!([student, kind, 0]));
    assert_eq!(summary(&report.json()), expected.collect::<Value>());
    let table = dir.run_line("grade quorums class --csv g.csv").exits(3).out;
    let (csv, junit) = (dir.read("g.csv"), dir.read("g.xml"));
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
    assert!(dir.read("results/grade-quorums/a/results.json").contains("no submission found"));
}

#[test]
#[ignore = "full tier"]
fn moved_and_renamed_programs_are_found() {
    let dir = TestDir::new();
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
        dir.write(&format!("class/{file}"), format!("# {file}"));
    }
    let report = dir.run_line("grade broadcast-lab class --json").exits(3).json();
    let students = report["students"].as_array().unwrap();
    let statuses = Vec::from_iter(students.iter().map(|one| &one["submission"]));
    assert_eq!(statuses, ["found", "found", "found", "ambiguous", "found", "ambiguous", "missing"]);
    assert_eq!(report["skipped"], json!(["roster.csv"]));
}

#[test]
fn a_file_that_is_not_a_program_is_flagged() {
    let dir = TestDir::new();
    let utf16 = "\u{feff}print(1)".encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
    let contents: [&[u8]; 6] =
        [b"PK\x03\x04\0", b"\n<!DOCTYPE html>", &utf16, b"", b"%PDF-1.7", b"print('\xe9')\n"];
    for (student, content) in ('a'..).zip(contents) {
        dir.write(&format!("class/{student}/node.py"), content);
    }
    for (student, file) in ('g'..).zip(["final.zip", "lab.gdoc", "main.go", "lab.py.txt"]) {
        dir.run_line(&format!("exercise broadcast-lab --out class/{student}")).exits(0);
        dir.write(&format!("class/{student}/{file}"), "work");
    }
    let report = dir.run_line("grade broadcast-lab class --json").exits(3).json();
    let expected = ('a'..='j').map(|student| json!([student, "unreadable", 0]));
    assert_eq!(summary(&report), expected.collect::<Value>());
    assert!(dir.run_line("grade broadcast-lab class/c/node.py").exits(3).out.contains("UTF-16"));
}

#[test]
#[ignore = "full tier"]
fn a_solution_beside_the_untouched_starter_is_graded() {
    let dir = TestDir::new();
    dir.run_line("exercise broadcast-lab --out s1").exits(0);
    dir.write("s1/broadcast.py", include_str!("../../examples/labs/broadcast.py"));
    let out = dir.run_line("grade broadcast-lab s1").exits(0).out;
    assert!(out.contains("note: graded") && out.contains("broadcast.py"), "{out}");
}

#[test]
fn a_blank_handout_is_a_zero_only_without_other_work() {
    let dir = TestDir::new();
    for (student, file) in ('a'..).zip(["final.zip", "hw.pdf", "notes.txt"]) {
        dir.run_line(&format!("exercise quorums --out class/{student}")).exits(0);
        dir.write(&format!("class/{student}/{file}"), "other content");
    }
    let report = dir.run_line("grade quorums class --json").exits(3).json();
    let expected = json!([["a", "unreadable", 0], ["b", "unreadable", 0], ["c", "found", 0]]);
    assert_eq!(summary(&report), expected);
}

#[test]
#[ignore = "full tier"]
fn students_in_a_section_folder_are_not_merged() {
    let dir = TestDir::new();
    for file in
        ["a/ann/answers", "a/bob/hw/answers", "b/x/cy", "b/x/di", "c/answers", "c/old/answers"]
    {
        dir.write(&format!("class/{file}.toml"), solution("quorums"));
    }
    dir.write("class/d/ed/answers.toml", solution("quorums"));
    dir.run_line("exercise quorums --out class/d/flo").exits(0);
    let run = dir.run_line("grade quorums class --json").exits(3);
    let expected = json!([
        ["a", "ambiguous", 0],
        ["b", "ambiguous", 0],
        ["c", "found", 5],
        ["d", "ambiguous", 0]
    ]);
    assert_eq!(summary(&run.json()), expected);
    assert!(run.out.contains("(ann, bob)") && run.out.contains("(cy.toml, di.toml)"));
    let section = dir.run_line("grade quorums class/a --json").exits(0).json();
    assert_eq!(summary(&section), json!([["ann", "found", 5], ["bob", "found", 5]]));
    for student in ["ann", "bob"] {
        dir.write(&format!("lab/a/{student}/node.py"), "print(1)");
    }
    let lab = dir.run_line("grade broadcast-lab lab --json").exits(3).json();
    assert_eq!(summary(&lab), json!([["a", "ambiguous", 0]]));
}

#[test]
#[ignore = "full tier"]
fn every_student_has_a_row_whatever_the_name() {
    let dir = TestDir::new();
    let students = ["node_modules", "results", "s1", "scenarios", "target", "venv"];
    for student in students {
        let folder = if student == "s1" { "s1/results" } else { student };
        dir.write(&format!("class/{folder}/answers.toml"), solution("quorums"));
    }
    dir.write("class/x.docx", "PK");
    dir.write("class/y.pdf", "%PDF");
    let mut expected = students.map(|student| json!([student, "found", 5])).to_vec();
    expected.extend(["x", "y"].map(|student| json!([student, "unreadable", 0])));
    let report = dir.run_line("grade quorums class --json --out class/results/out").exits(3);
    assert_eq!(summary(&report.json()), json!(expected));
}

#[test]
#[ignore = "full tier"]
fn the_output_of_tools_is_not_a_student() {
    let dir = TestDir::new();
    dir.write("class/s1.toml", solution("quorums").replace("40ms", "1ms"));
    dir.write("class/venv/pyvenv.cfg", "");
    dir.write("class/venv/lib/node.py", "");
    dir.run_line("grade quorums class --out class/results/grade-quorums").exits(1);
    let report = dir.run_line("grade quorums class --json").exits(1).json();
    assert_eq!(summary(&report), json!([["s1", "found", 4]]));
    assert_eq!(report["skipped"], json!(["results", "venv"]));
}

#[test]
#[ignore = "full tier"]
fn an_attachment_does_not_change_the_id() {
    let dir = TestDir::new();
    dir.write("class/leeann_123_456_answers.toml", solution("quorums"));
    dir.write("class/leeann_123_457_notes.pdf", "%PDF");
    dir.write("class/leeann_123_458_a.txt", "other content");
    let report = dir.run_line("grade quorums class --json").exits(0).json();
    assert_eq!(summary(&report), json!([["leeann_123_456_answers", "found", 5]]));
}
