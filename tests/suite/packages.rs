//! Rules about the packages: their dependencies and what they ship.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

use crate::suite::support::root;

pub(crate) fn cargo(arguments: &str) -> String {
    let mut command = Command::new(env!("CARGO"));
    let output = command.args(arguments.split(' ')).current_dir(root()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// The names of the packages that `cargo tree` lists below its root.
fn tree(arguments: &str) -> BTreeSet<String> {
    let tree = cargo(&format!("tree --locked --all-features --prefix none {arguments}"));
    tree.lines().skip(1).filter_map(|line| line.split(' ').next()).map(str::to_owned).collect()
}

#[track_caller]
fn assert_unreachable(arguments: &str, banned: &str) {
    let found = tree(arguments);
    assert!(found.contains("serde"), "the dependency tree was not read: {found:?}");
    for name in banned.split_whitespace() {
        assert!(!found.contains(name), "`cargo tree {arguments}` lists {name}");
    }
}

/// The metadata of the packages that are published.
fn published() -> Vec<Value> {
    let metadata: Value = cargo("metadata --no-deps --format-version 1").parse().unwrap();
    let mut packages = metadata["packages"].as_array().unwrap().clone();
    packages.retain(|package| package["publish"].is_null());
    for package in &packages {
        let defaults = metadata["workspace_default_members"].as_array().unwrap();
        assert!(defaults.contains(&package["id"]), "the quick tier omits {}", package["name"]);
    }
    packages
}

/// Whether one of our crates may depend on another, even in tests. Names are without `rehearsal-`.
fn may_depend(from: &str, to: &str) -> bool {
    match (from, to) {
        ("rehearsal", _) | (_, "core" | "test-support") | ("sim" | "formats", "check") => true,
        ("core" | "check" | "formats", _) => false,
        ("import", "experiments" | "scenarios") => true,
        ("trials", "protocols" | "scenarios") => true,
        // The store's tests use a run of `ping`.
        ("store", "protocols-basics") => true,
        ("store", "experiments" | "formats" | "reports" | "scenarios") => true,
        ("teaching", "experiments" | "scenarios" | "store") => true,
        (_, "sim") | ("experiments", "scenarios") => true,
        // Only with the feature `html`.
        ("experiments", "reports") => true,
        _ => from.starts_with("protocols") && to.starts_with("protocols-"),
    }
}

#[test]
fn crate_dependencies_follow_the_layering() {
    assert!(!may_depend("experiments", "protocols-basics") && !may_depend("check", "sim"));
    assert!(!may_depend("formats", "sim") && !may_depend("reports", "store"));
    let name = |of: &Value| of["name"].as_str().unwrap().replace("rehearsal-", "");
    for package in published() {
        let dependencies = package["dependencies"].as_array().unwrap();
        for ours in dependencies.iter().filter(|dependency| dependency["path"].is_string()) {
            let (from, to) = (name(&package), name(ours));
            assert!(may_depend(&from, &to), "{from} must not depend on {to}");
        }
    }
}

#[test]
fn library_users_do_not_compile_the_command_line() {
    assert_unreachable("-p rehearsal-experiments -e normal", "clap ctrlc indicatif");
    let default = cargo("tree --locked -p rehearsal-experiments -e normal --features prop");
    assert!(default.contains("proptest") && !default.contains("rehearsal-reports"), "{default}");
}

/// The packages that a user of `rehearsal` compiles.
fn names(flags: &str) -> BTreeSet<String> {
    let tree = cargo(&format!("tree --locked -p rehearsal -e normal --prefix none {flags}"));
    tree.lines().filter_map(|line| line.split(' ').next()).map(str::to_owned).collect()
}

#[test]
fn without_default_features_only_a_protocol_test_is_built() {
    let (lean, full) = (names("--no-default-features --features prop"), names("--features prop"));
    assert!(lean.contains("proptest") && lean.contains("rehearsal-experiments"));
    let optional = "anstream clap csv fs4 jprop maud md5 plotters statrs time rehearsal-formats \
                    rehearsal-protocols";
    for name in optional.split(' ') {
        assert!(full.contains(name) && !lean.contains(name), "{name}");
    }
}

#[test]
fn raft_and_paxos_add_only_their_own_crates() {
    let with = |features: &str| names(&format!("--no-default-features --features {features}"));
    let added = &with("prop,consensus") - &with("prop");
    let expected = ["md5", "rehearsal-protocols-common", "rehearsal-protocols-consensus"];
    assert_eq!(Vec::from_iter(added), expected);
}

#[test]
fn checking_a_history_needs_only_the_checkers() {
    let arguments = "-p rehearsal-formats -e normal";
    assert_unreachable(arguments, "clap");
    let ours = tree(arguments).into_iter().filter(|name| name.starts_with("rehearsal"));
    assert_eq!(Vec::from_iter(ours), ["rehearsal-check", "rehearsal-core"]);
}

#[test]
fn the_store_needs_no_protocol_and_no_command_line() {
    // Every protocol family depends on `rehearsal-protocols-common`, so banning it bans them all.
    let banned = "clap ctrlc indicatif rehearsal-nodes rehearsal-protocols-common";
    assert_unreachable("-p rehearsal-store -e normal", banned);
}

#[test]
fn simulated_code_has_no_access_to_files_threads_or_entropy() {
    let banned = "anstream anyhow chrono clap crossbeam getrandom indicatif maud plotters rand \
                  rand_distr rayon rustc-hash tempfile tokio toml toml_edit walkdir";
    assert_unreachable("-p rehearsal-protocols -e normal", banned);
}

#[test]
fn nothing_needs_a_c_compiler() {
    let arguments = "-p rehearsal -e normal,build";
    assert_unreachable(arguments, "bindgen cc cmake pkg-config vcpkg");
    // These two `-sys` crates only declare system calls, and need no C compiler.
    let allowed = ["linux-raw-sys", "windows-sys"];
    for name in tree(arguments) {
        assert!(!name.ends_with("-sys") || allowed.contains(&&*name), "{name} binds a C library");
    }
}

/// The default features of plotters load system fonts through C libraries.
#[test]
fn plotters_needs_only_its_svg_backend() {
    let arguments = "-p rehearsal -e normal";
    assert!(tree(arguments).contains("plotters-svg"));
    assert_unreachable(arguments, "ab_glyph font-kit image plotters-bitmap");
}

/// The float functions of `num-traits` change when any crate in the build enables its `std` feature.
#[test]
fn only_the_histogram_reaches_num_traits() {
    let users = tree("-p rehearsal-protocols -e normal --invert num-traits --depth 1");
    assert_eq!(Vec::from_iter(users), ["hdrhistogram"]);
}

/// Cargo rebuilds a crate, and everything that uses it, for each new set of features.
#[test]
fn run_test_and_install_share_one_build() {
    let features = |flags: &str| -> BTreeSet<String> {
        let tree = cargo(&format!("tree --locked --prefix none -f {{p}}:{{f}} -e {flags}"));
        tree.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
    };
    let install = features("normal,build -p rehearsal");
    for flags in ["normal,build", "normal,build,dev"] {
        assert_eq!(&install - &features(flags), BTreeSet::new(), "{flags}");
    }
    assert!(!install.is_subset(&features("normal,build -p rehearsal --features html")));
}

#[test]
fn every_package_ships_the_licences_and_a_readme() {
    for package in published() {
        let folder = Path::new(package["manifest_path"].as_str().unwrap()).parent().unwrap();
        assert!(folder.join("README.md").is_file(), "{} has no README", package["name"]);
        for licence in ["LICENSE-APACHE", "LICENSE-MIT"] {
            let is_same =
                fs::read(folder.join(licence)).ok() == fs::read(root().join(licence)).ok();
            assert!(is_same, "{} needs a copy of {licence}", package["name"]);
        }
    }
}
