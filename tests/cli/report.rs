//! Checks that `report` regenerates a run's page from its record, and builds an index of many
//! results.

use std::fs;

use crate::cli::support::{CommandOutput, TestDir};

/// The folders of runs below `results`, as `<topic>-<name>/<seed>-<digest8>`.
fn runs(dir: &TestDir) -> Vec<String> {
    let tree = dir.tree("results");
    tree.iter().filter_map(|path| path.strip_suffix("/run.json")).map(str::to_owned).collect()
}

/// Asserts that a command fails with exit code 2, an error message that contains `what`, and a
/// hint.
#[track_caller]
fn refused(dir: &TestDir, args: &[&str], what: &str) -> CommandOutput {
    let output = dir.run(args).exits(2);
    assert!(output.err.starts_with("error: ") && output.err.contains("\nhelp: "), "{}", output.err);
    assert!(output.err.contains(what), "{args:?}\n{}", output.err);
    assert_eq!(output.out, "", "{args:?}");
    output
}

#[test]
#[ignore = "full tier"]
fn a_regenerated_page_is_byte_identical() {
    let dir = TestDir::new();
    dir.run(&["run", "ping.toml"]).exits(0);
    dir.run(&["run", "ping.toml", "--bug", "stale-answer"]).exits(1);
    dir.run(&["run", "raft.toml", "--check-budget", "1"]).exits(3);
    let runs = runs(&dir);
    assert_eq!(runs.len(), 3);
    for run in runs {
        let folder = format!("results/{run}");
        let page = format!("{folder}/report.html");
        let html = dir.read(&page);
        fs::remove_file(dir.path(&page)).unwrap();
        let output = dir.run(&["report", &folder]).exits(0);
        assert_eq!(output.out, format!("report        {page}\n"));
        assert!(dir.read(&page) == html, "{run} was regenerated differently");
        assert!(dir.run(&["report", &folder, "--out", "-"]).exits(0).out == html);
        dir.run(&["report", &format!("{folder}/record.json.gz"), "--out", "my.html"]).exits(0);
        assert!(dir.read("my.html") == html);
    }
    assert_eq!(dir.tree("results").iter().filter(|path| path.contains(".tmp")).count(), 0);
}

#[test]
fn latest_may_be_a_text_file_instead_of_a_symlink() {
    let dir = TestDir::new();
    dir.run(&["run", "ping.toml"]).exits(0);
    let run = runs(&dir).remove(0);
    let (scenario_folder, leaf) = run.split_once('/').unwrap();
    let latest = format!("results/{scenario_folder}/latest");
    let html = dir.run(&["report", &latest, "--out", "-"]).exits(0).out;
    fs::remove_file(dir.path(&latest)).unwrap();
    dir.write(&latest, leaf);
    assert!(dir.run(&["report", &latest, "--out", "-"]).exits(0).out == html);
    dir.write(&latest, "nowhere");
    refused(&dir, &["report", &latest], "latest is a file");
}

/// Creates a results folder with passed, failed and inconclusive runs, a sweep and a matrix.
fn with_results() -> TestDir {
    let dir = TestDir::new();
    for seed in ["10", "9"] {
        dir.run(&["run", "ping.toml", "--seed", seed]).exits(0);
    }
    dir.run(&["run", "ping.toml", "--seed", "11", "--bug", "stale-answer"]).exits(1);
    dir.run(&["run", "raft.toml", "--check-budget", "1"]).exits(3);
    let scenario_folder = runs(&dir)[0].split_once('/').unwrap().0.to_owned();
    let sweep = r#"{"scenario":"ping.toml","seeds":[0,200],"passed":198,"failed":0,"more":[]}"#;
    dir.write(&format!("results/{scenario_folder}/sweep-ab12/sweep.json"), sweep);
    dir.write(&format!("results/{scenario_folder}/matrix-77/report.html"), "<p>a matrix");
    dir
}

/// Returns the targets of a page's links.
fn links(page: &str) -> Vec<&str> {
    let links = page.split("<a href=\"").skip(1);
    links.map(|rest| rest.split_once('"').unwrap().0).collect()
}

#[test]
fn an_index_links_every_result_and_lists_failures_first() {
    let dir = with_results();
    let output = dir.run(&["report", "results"]).exits(0);
    assert_eq!(
        (output.out.as_str(), output.err.as_str()),
        ("index         results/index.html (4 runs, 1 sweep, 1 matrix)\n", "")
    );
    let page = dir.read("results/index.html");
    let (files, anchors): (Vec<&str>, Vec<&str>) =
        links(&page).into_iter().partition(|link| !link.starts_with('#'));
    assert_eq!(files.len(), 6, "{files:?}");
    for link in files {
        assert!(!link.starts_with('/') && !link.contains(':'), "{link}");
        assert!(dir.path("results").join(link).exists(), "{link}");
    }
    assert_eq!(anchors, ["#shelf-1", "#shelf-2"]);
    let at = |text: &str| page.find(text).unwrap_or_else(|| panic!("no {text} in the index"));
    let order = [
        "ping.toml --seed 11 --bug stale-answer",
        "ping.toml --seed 9<",
        "ping.toml --seed 10<",
        "raft.toml --seed 1 ",
    ];
    assert!(order.windows(2).all(|pair| at(pair[0]) < at(pair[1])), "failures, then seeds");
    assert!(page.contains("<strong>answers_match</strong>: "));
    assert!(page.contains("0..200") && page.contains("198"));
    for banned in ["http://", "https://", "src=", "@import"] {
        assert!(!page.contains(banned), "{banned}");
    }
}

#[test]
#[ignore = "full tier"]
fn an_index_does_not_depend_on_the_location_of_its_folder() {
    let dir = with_results();
    dir.run(&["report", "results"]).exits(0);
    let page = dir.read("results/index.html");
    dir.run(&["report", "results"]).exits(0);
    assert!(dir.read("results/index.html") == page, "regenerating the index changed it");
    fs::create_dir(dir.path("moved")).unwrap();
    fs::rename(dir.path("results"), dir.path("moved/elsewhere")).unwrap();
    dir.run(&["report", "moved/elsewhere"]).exits(0);
    assert!(dir.read("moved/elsewhere/index.html") == page);

    dir.run(&["report", "moved/elsewhere", "--out", "all.html"]).exits(0);
    let all = dir.read("all.html");
    for link in links(&all).into_iter().filter(|link| !link.starts_with('#')) {
        assert!(link.starts_with("moved/elsewhere/") && dir.path(link).exists(), "{link}");
    }
    dir.run(&["report", "moved", "--out", "moved/elsewhere/up.html"]).exits(0);
    assert!(
        links(&dir.read("moved/elsewhere/up.html"))
            .iter()
            .any(|link| link.starts_with("../elsewhere/"))
    );
}

#[test]
fn an_unreadable_result_is_reported_and_the_others_are_indexed() {
    let dir = with_results();
    let runs = runs(&dir);
    let record = format!("results/{}/record.json.gz", runs[0]);
    let bytes = fs::read(dir.path(&record)).unwrap();
    dir.write(&record, &bytes[..bytes.len() / 2]);
    // Imitate a result from an older version, which has a page but no record.
    fs::remove_file(dir.path(&format!("results/{}/record.json.gz", runs[1]))).unwrap();
    let output = dir.run(&["report", "results"]).exits(0);
    assert_eq!(output.out, "index         results/index.html (3 runs, 1 sweep, 1 matrix)\n");
    assert!(
        output.err.starts_with("1 file could not be read (listed in the index); "),
        "{}",
        output.err
    );
    assert!(dir.read("results/index.html").contains("it is truncated"));

    refused(&dir, &["report", &format!("results/{}", runs[0])], "it is truncated");
    refused(&dir, &["report", &format!("results/{}", runs[1])], "has no record.json.gz");
}

#[test]
fn the_index_describes_matrices_and_comparisons_with_their_failures() {
    let dir = TestDir::new();
    let bugs = ["run", "ping.toml", "--matrix", "bug=stale-answer,[]", "--seeds", "0..3"];
    dir.run(&bugs).exits(1);
    let against = ["compare", "ping.toml", "--set-b", "network.loss=0.1", "--seeds", "0..2"];
    dir.run(&against).exits(0);
    let output = dir.run(&["report", "results"]).exits(0);
    assert_eq!(output.out, "index         results/index.html (1 matrix, 1 comparison)\n");
    let page = dir.read("results/index.html");
    for expected in ["1 with failures", "2 points: bug", "ping.toml vs. ping.toml with network"] {
        assert!(page.contains(expected), "{expected}");
    }
    for cell in ["<h2>ping.toml</h2>", ">0..3</td>", ">0..2</td>", "data-key=\"3\">3</td>"] {
        assert!(page.contains(cell), "{cell}");
    }
    dir.run(&["sweep", "ping.toml", "--seeds", "0..2"]).exits(0);
    for name in dir.tree("results").iter().filter_map(|name| name.strip_suffix(".json")) {
        let folder = format!("results/{}", name.rsplit_once('/').unwrap().0);
        let output = refused(&dir, &["report", &folder], "has no run record");
        assert!(output.err.contains("open its "), "{}", output.err);
        assert!(!dir.path(&folder).join("index.html").exists());
    }
}

#[test]
fn invalid_input_and_output_paths_are_refused() {
    let dir = with_results();
    dir.write("empty/nothing.txt", "");
    dir.write("foreign/record.json.gz", "no archive");
    dir.write("above/foreign/record.json.gz", "no archive");
    dir.write("site/index.html", "<h1>my own page</h1>");
    refused(&dir, &["report", "missing"], "there is no folder missing");
    refused(&dir, &["report", "ping.toml"], "ping.toml is a file");
    refused(&dir, &["report", "empty"], "there are no results in empty");
    refused(&dir, &["report", "foreign"], "not a gzip file");
    refused(&dir, &["report", "above"], "no result in above can be read");
    assert!(!dir.path("above/index.html").exists() && !dir.path("empty/index.html").exists());

    refused(&dir, &["report", "results", "--out", "ping.toml"], "is not an HTML report");
    refused(&dir, &["report", "results", "--out", "empty"], "it is a folder");
    refused(&dir, &["report", "results", "--out", "no/such/place.html"], "does not exist");
    fs::rename(dir.path("results"), dir.path("site/results")).unwrap();
    refused(&dir, &["report", "site"], "is not an HTML report");
    assert_eq!(dir.read("site/index.html"), "<h1>my own page</h1>");
    dir.run(&["report", "site", "--out", "site/all.html"]).exits(0);
}
