//! The tests named in the determinism and validation pages exist.

use std::fs;

use crate::suite::support::{files, root};

/// Returns the Markdown code spans in a text.
fn quoted(text: &str) -> impl Iterator<Item = &str> {
    text.split('`').skip(1).step_by(2)
}

/// Returns the name and file path of every test in the repository.
fn tests() -> Vec<(String, String)> {
    let mut found = Vec::new();
    for path in files(".").into_iter().filter(|path| path.extension().is_some_and(|e| e == "rs")) {
        let source = fs::read_to_string(&path).unwrap();
        let place = path.strip_prefix(root()).unwrap().display().to_string().replace('\\', "/");
        let lines: Vec<&str> = source.lines().map(str::trim).collect();
        for (at, line) in lines.iter().enumerate() {
            let Some(rest) = line.strip_prefix("fn ") else { continue };
            let above = lines[..at].iter().rev().take_while(|line| line.starts_with(['#', '/']));
            if above.into_iter().any(|line| *line == "#[test]") {
                let name = rest.split(['(', '<']).next().unwrap_or_default();
                found.push((name.to_owned(), place.clone()));
            }
        }
    }
    found
}

/// The rows of the page's tables: rule, mechanism, tests.
fn rows(page: &str) -> Vec<[&str; 3]> {
    let rows = page.lines().filter(|line| line.starts_with("| ") && !line.contains("---"));
    rows.filter_map(|row| {
        let cells: Vec<&str> = row.trim_matches('|').split(" | ").map(str::trim).collect();
        <[&str; 3]>::try_from(cells).ok()
    })
    .filter(|[_, _, tests]| !tests.eq_ignore_ascii_case("tests"))
    .collect()
}

/// Asserts that each table row names at least one test, and that these tests exist. Returns the
/// number of rows.
fn assert_tests_exist(page: &str) -> usize {
    let (rows, tests) = (rows(page), tests());
    for [rule, _, named] in &rows {
        let mut count = 0;
        for word in quoted(named) {
            // A test is cited as `file: name`, where `file` may be just the end of the path.
            let (place, name) = word.split_once(": ").unwrap_or_else(|| {
                panic!("{rule}: `{word}` is not `file.rs: name_of_test`");
            });
            let is_it = |(test, file): &&(String, String)| test == name && file.ends_with(place);
            assert!(tests.iter().any(|test| is_it(&test)), "{rule}: there is no test {word}");
            count += 1;
        }
        assert!(count > 0, "{rule} has no test");
    }
    rows.len()
}

#[test]
fn every_determinism_rule_names_tests_that_exist() {
    let page = fs::read_to_string(root().join("tests/suite/determinism/README.md")).unwrap();
    let rows = assert_tests_exist(&page);
    assert!(rows >= 20, "{rows} rows were found");
}

#[test]
fn every_validation_row_names_tests_that_exist() {
    let page = fs::read_to_string(root().join("docs/reference/validation.md")).unwrap();
    let rows = assert_tests_exist(&page);
    assert!(rows >= 14, "{rows} rows were found");
}
