//! Tests the location and contents of the results folder.

use std::fs;
use std::process::Stdio;

use crate::cli::support::{CommandOutput, TestDir, after_label};

/// Returns the only run folder below `results`, as `<topic>-<name>/<seed>-<digest8>`.
fn only_folder(dir: &TestDir) -> String {
    let tree = dir.tree("results");
    let reports: Vec<&str> =
        tree.iter().filter_map(|path| path.strip_suffix("/report.html")).collect();
    assert_eq!(reports.len(), 1, "{tree:#?}");
    reports[0].to_owned()
}

#[cfg(unix)]
#[test]
fn a_run_leaves_a_folder_and_latest_points_to_the_newest() {
    let dir = TestDir::new();
    dir.write("topic/name.toml", dir.read("ping.toml"));
    let digest = |seed: &str| {
        let json = dir.run(&["run", "topic/name.toml", "--seed", seed, "--json"]).exits(0).json();
        json["digest"].as_str().unwrap()[..8].to_owned()
    };
    let (one, two) = (digest("1"), digest("2"));
    assert_eq!(
        dir.tree("results"),
        [
            "topic-name/".to_owned(),
            format!("topic-name/1-{one}/"),
            format!("topic-name/1-{one}/record.json.gz"),
            format!("topic-name/1-{one}/report.html"),
            format!("topic-name/1-{one}/run.json"),
            format!("topic-name/2-{two}/"),
            format!("topic-name/2-{two}/record.json.gz"),
            format!("topic-name/2-{two}/report.html"),
            format!("topic-name/2-{two}/run.json"),
            format!("topic-name/latest -> 2-{two}"),
        ]
    );
    digest("1");
    assert!(dir.tree("results").contains(&format!("topic-name/latest -> 1-{one}")));
}

#[test]
fn equal_runs_give_equal_bytes_apart_from_the_host() {
    let dir = TestDir::new();
    for out in ["one", "two"] {
        dir.run(&["run", "ping.toml", "--bug", "stale-answer", "--out", out]).exits(1);
    }
    assert_eq!(dir.tree("one"), dir.tree("two"));
    let files: Vec<String> = dir.tree("one").into_iter().filter(|f| f.contains('.')).collect();
    assert_eq!(files.len(), 4, "{files:?}");
    for file in files {
        let path = |out: &str| dir.path(&format!("{out}/{file}"));
        let [mut one, mut two] = ["one", "two"].map(|out| fs::read(path(out)).unwrap());
        if file.ends_with("run.json") {
            for bytes in [&mut one, &mut two] {
                let text = std::str::from_utf8(bytes).expect("JSON is text");
                bytes.truncate(text.find(",\"host\":").expect("host is the last field"));
            }
        }
        assert_eq!(one, two, "{file}");
    }
}

#[test]
fn a_repeated_run_keeps_user_files_in_its_folder() {
    let dir = TestDir::new();
    dir.run(&["run", "ping.toml"]).exits(0);
    let folder = only_folder(&dir);
    let notes = format!("results/{folder}/notes");
    dir.write(&notes, "mine");
    dir.run(&["run", "ping.toml"]).exits(0);
    assert_eq!(dir.read(&notes), "mine");
    assert_eq!(only_folder(&dir), folder);
}

/// Two runs that differ only in their expectations have the same digest, but must not share a
/// folder.
#[test]
#[ignore = "full tier"]
fn runs_with_different_expectations_get_separate_folders() {
    let dir = TestDir::new();
    let failing = ["ping.toml", "--set", "expect=[{ p99_at_most = \"1ns\" }]"];
    let run = |more: &[&str], code: i32| {
        let output = dir.run(&[&["run"], more].concat()).exits(code);
        let report = after_label("report", &output.out).strip_suffix("/report.html").unwrap();
        (report.to_owned(), output.out)
    };
    let (first, _) = run(&["ping.toml"], 0);
    let (second, _) = run(&failing, 1);
    assert_eq!(second, format!("{first}-2"));
    assert!(dir.read(&format!("{first}/run.json")).contains("\"verdict\":\"pass\""));
    assert_eq!((run(&["ping.toml"], 0).0, run(&failing, 1).0), (first.clone(), second.clone()));
    let shrunk = dir.run(&[&["shrink"], &failing[..]].concat()).exits(1).out;
    let minimal = format!("rehearsal run {second}/minimal.toml");
    assert_eq!(after_label("minimal:", &shrunk), minimal);
    assert_eq!(after_label("minimal:", &run(&failing, 1).1), minimal);
    let index = dir.run(&["report", "results"]).exits(0).out;
    assert!(index.contains("(2 runs)"), "{index}");
    dir.run(&["trace", &second]).exits(0);
}

#[test]
fn the_printed_json_equals_the_stored_file() {
    let dir = TestDir::new();
    let printed = dir.run(&["run", "ping.toml", "--json"]).exits(0).out;
    assert_eq!(dir.read(&format!("results/{}/run.json", only_folder(&dir))), printed);
}

#[cfg(unix)]
#[test]
#[ignore = "full tier"]
fn no_scenario_name_escapes_the_results_folder() {
    let names =
        ["a b.toml", "straße.toml", "...toml", "-x.toml", "topic/..x.toml", "it's\nodd$(x).toml"];
    let long = format!("{}.toml", "l".repeat(240));
    for name in names.into_iter().chain([long.as_str()]) {
        let dir = TestDir::new();
        dir.write(&format!("work/{name}"), dir.read("ping.toml"));
        let full = dir.path("work").join(name);
        let before = dir.tree("work");
        let outputs = ["work/results", "elsewhere/deep"];
        for (source, out) in [name, full.to_str().unwrap()].into_iter().zip(outputs) {
            let out_path = dir.path(out);
            let args = ["run", "--out", out_path.to_str().unwrap(), "--", source];
            let output = dir.command(&args).current_dir(dir.path("work")).output().unwrap();
            CommandOutput::of(&output).exits(0);
            let tree = dir.tree(out);
            assert_eq!(tree.len(), 6, "{name:?}: {tree:#?}");
            assert!(tree.iter().all(|path| !path.starts_with('.')), "{name:?}: {tree:#?}");
        }
        fs::remove_dir_all(dir.path("work/results")).unwrap();
        assert_eq!(dir.tree("work"), before);
    }
}

#[test]
fn control_characters_in_a_title_are_escaped() {
    let dir = TestDir::new();
    let title = format!("\"\\u001b[31mred\\r\\n{}\"", "long ".repeat(2_000));
    let text = dir.read("ping.toml").replace("\"Ping: a small rehearsal\"", &title);
    dir.write("odd.toml", text);
    let mut command = dir.command(&["run", "odd.toml"]);
    let output = CommandOutput::of(&command.env("CLICOLOR_FORCE", "1").output().unwrap()).exits(0);
    assert!(output.out.contains("\\u{1b}[31mred\\r\\nlong "), "{}", &output.out[..200]);
    let json = dir.run(&["run", "odd.toml", "--json"]).exits(0).json();
    assert!(json["title"].as_str().unwrap().starts_with("\u{1b}[31mred\r\nlong long"));
}

#[test]
#[ignore = "full tier"]
fn concurrent_runs_do_not_interfere() {
    let dir = TestDir::new();
    for _ in 0..4 {
        let children: Vec<_> = (0..6)
            .map(|_| {
                let mut command = dir.command(&["run", "ping.toml", "--json"]);
                command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
            })
            .collect();
        for child in children {
            CommandOutput::of(&child.wait_with_output().unwrap()).exits(0);
        }
        let folder = only_folder(&dir);
        let tree = dir.tree("results");
        assert_eq!(tree.len(), 6, "{tree:#?}");
        assert!(dir.read(&format!("results/{folder}/run.json")).ends_with("}\n"));
    }
}

#[test]
fn an_unwritable_output_folder_is_reported_before_the_run() {
    let dir = TestDir::new();
    dir.write("file", "");
    // A run this long would time out the test, so the error must come before the run starts.
    let long = ["--set", "duration=100h"];
    for out in ["file", "file/below", "file/far/below"] {
        let output = dir.run(&["run", "ping.toml", "--out", out, long[0], long[1]]).exits(2);
        assert!(
            output.err.contains("part of the path is not a folder\nhelp: choose another folder"),
            "{}",
            output.err
        );
        assert_eq!(output.out, "");
    }
    let topic = dir.path(".").canonicalize().unwrap();
    let topic = format!("{}-ping", topic.file_name().unwrap().to_str().unwrap().trim_matches('.'));
    dir.write(&format!("taken/{topic}"), "");
    dir.run(&["run", "ping.toml", "--out", "taken", long[0], long[1]]).exits(2);
    fs::create_dir_all(dir.path(&format!("out/{topic}/latest/kept"))).unwrap();
    let output = dir.run(&["run", "ping.toml", "--out", "out", long[0], long[1]]).exits(2);
    assert!(output.err.contains("latest is a folder\nhelp: "), "{}", output.err);
    assert_eq!(
        dir.tree("out"),
        [format!("{topic}/"), format!("{topic}/latest/"), format!("{topic}/latest/kept/")]
    );
    assert_eq!(dir.read("file"), "");
}
