//! Every test belongs to a target that CI runs, and no crate builds more targets than it needs.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::suite::packages::cargo;
use crate::suite::support::{files, root};

/// Frozen code is only type-checked, and the tutorial's test runs the template's failing tests.
const EXEMPT: [&str; 2] = ["tests/released", "examples/counter"];

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn has_line(path: &Path, start: &str) -> bool {
    read(path).lines().any(|line| line.trim_start().starts_with(start))
}

/// A file, and the files of the modules that it declares in `folder`, recursively.
fn modules(file: &Path, folder: &Path) -> Vec<PathBuf> {
    let mut found = vec![file.to_owned()];
    for line in read(file).lines().filter(|line| !line.trim_start().starts_with("//")) {
        let Some((_, name)) = line.strip_suffix(';').and_then(|it| it.split_once("mod ")) else {
            continue;
        };
        let folder = folder.join(name);
        for file in [folder.with_extension("rs"), folder.join("mod.rs")] {
            if file.is_file() {
                found.extend(modules(&file, &folder));
            }
        }
    }
    found
}

fn sources(target: &Value) -> Vec<PathBuf> {
    let file = Path::new(target["src_path"].as_str().unwrap());
    modules(file, file.parent().unwrap())
}

/// The packages of a workspace, each with `is_default` added.
fn packages(folder: &str) -> Vec<Value> {
    let command = "metadata --no-deps --format-version 1 --manifest-path";
    let metadata: Value = cargo(&format!("{command} {folder}Cargo.toml")).parse().unwrap();
    let defaults = metadata["workspace_default_members"].as_array().unwrap();
    let mut packages = metadata["packages"].as_array().unwrap().clone();
    for package in &mut packages {
        package["is_default"] = (folder.is_empty() && defaults.contains(&package["id"])).into();
    }
    packages
}

fn targets(package: &Value) -> impl Iterator<Item = &Value> {
    package["targets"].as_array().unwrap().iter()
}

/// The files with tests that neither `cargo test` nor a `-p NAME` in `scripts` selects.
fn unselected(packages: &[Value], scripts: &str) -> Vec<PathBuf> {
    let words = Vec::from_iter(scripts.split([' ', '\n', '(', ')']));
    let mut left = files("");
    left.retain(|file| {
        file.extension().is_some_and(|extension| extension == "rs")
            && !EXEMPT.iter().any(|folder| file.starts_with(root().join(folder)))
            && (has_line(file, "#[test]") || has_line(file, "#[tokio::test"))
    });
    for package in packages {
        let is_default = package["is_default"] == true;
        let is_named = words.windows(2).any(|pair| pair[0] == "-p" && package["name"] == pair[1]);
        for target in targets(package).filter(|it| it["test"] == true && (is_default || is_named)) {
            let kind = &target["kind"][0];
            let runs_ignored = is_default && (kind == "lib" || kind == "test");
            let mut selected = sources(target);
            selected.retain(|file| runs_ignored || !has_line(file, "#[ignore = \"full tier\"]"));
            left.retain(|file| !selected.contains(file));
        }
    }
    left
}

#[test]
fn every_test_belongs_to_a_target_that_ci_selects() {
    let mut packages = [packages(""), packages("nodes/tokio/")].concat();
    let scripts = [".ci/full-tier", ".ci/tokio"].map(|name| read(&root().join(name))).concat();
    assert_eq!(unselected(&packages, &scripts), [] as [PathBuf; 0], "these tests never run");

    let import = packages.iter_mut().find(|package| package["name"] == "rehearsal-import");
    import.unwrap()["targets"][0]["test"] = false.into();
    let left = unselected(&packages, &scripts.replace("-p benchmark-chain", ""));
    for folder in ["experiments/import", "examples/benchmark/chain"] {
        assert!(left.iter().any(|file| file.starts_with(root().join(folder))), "{left:?}");
    }
}

fn has_doctest(source: &str) -> bool {
    let fences = source
        .lines()
        .map(str::trim_start)
        .filter_map(|line| line.strip_prefix("/// ```").or_else(|| line.strip_prefix("//! ```")));
    fences.step_by(2).any(|language| !["text", "toml", "sh", "json", "ignore"].contains(&language))
}

#[test]
fn rustdoc_runs_exactly_for_the_crates_with_doctests() {
    for package in [packages(""), packages("nodes/tokio/")].concat() {
        for library in targets(&package).filter(|target| target["kind"][0] == "lib") {
            let expected = sources(library).iter().any(|file| has_doctest(&read(file)));
            assert_eq!(library["doctest"], expected, "`doctest` of {}", package["name"]);
        }
    }
}

#[test]
fn each_crate_has_one_integration_target() {
    for package in packages("") {
        let tests =
            targets(&package).filter(|it| it["kind"][0] == "test" && it["name"] != "allocator");
        assert!(tests.count() <= 1, "{} links its library more than once", package["name"]);
    }
}

#[test]
fn property_tests_are_seeded() {
    use proptest::test_runner::{Config, RngSeed};
    assert!(matches!(Config::default().rng_seed, RngSeed::Fixed(_)), "see .cargo/config.toml");
}
