//! Checks rules about the source code, and that the generated documentation is up to date.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::sim::catalog::Entry;

use crate::suite::support::{files, golden, root};

fn text(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Returns the path relative to the repository root, with forward slashes.
fn relative_path(path: &Path) -> String {
    let path = path.strip_prefix(root()).expect("a file of the repository");
    path.components().map(|c| c.as_os_str().to_string_lossy()).collect::<Vec<_>>().join("/")
}

fn sources(folder: &str) -> Vec<(String, String)> {
    let rust = files(folder).into_iter().filter(|path| path.extension().is_some_and(|e| e == "rs"));
    rust.map(|path| (relative_path(&path), text(&path))).collect()
}

/// Returns the lines that are not comments, with their line numbers.
fn code(source: &str) -> impl Iterator<Item = (usize, &str)> {
    let lines = source.lines().enumerate().map(|(at, line)| (at + 1, line));
    lines.filter(|(_, line)| !line.trim_start().starts_with("//"))
}

/// Returns the path and text of every source file whose code runs inside a simulation.
fn simulated_sources() -> Vec<(String, String)> {
    let all = sources("sim").into_iter().chain(sources("protocols"));
    all.filter(|(path, _)| path.contains("/src/") && !path.starts_with("sim/formats/")).collect()
}

#[test]
fn the_store_the_formats_and_the_grader_do_not_print() {
    let prints = |line: &str| {
        ["print!(", "println!(", "io::stdout", "io::stderr"].iter().any(|call| line.contains(call))
    };
    assert!(prints("eprintln!(\"{error}\");") && !prints("if is_stdout(path) {"));
    for (path, source) in
        ["experiments/store/src", "sim/formats/src", "teaching/src"].into_iter().flat_map(sources)
    {
        assert_eq!(code(&source).find(|(_, line)| prints(line)), None, "{path} prints");
    }
}

/// The histogram uses `num-traits` (see `packages.rs`), so it must not feed back into a run.
#[test]
fn only_the_metrics_use_hdrhistogram() {
    for (path, source) in simulated_sources() {
        let uses = code(&source).any(|(_, line)| line.contains("hdrhistogram"));
        assert_eq!(uses, path == "sim/src/metrics.rs", "{path} and hdrhistogram");
    }
}

/// Returns a token in `line` that could make a run nondeterministic: hash order, real time,
/// entropy, the environment or a memory address. Clippy bans most of these too, but only this check
/// finds pointer casts and `{:p}`.
fn nondeterministic_token(line: &str) -> Option<&'static str> {
    let banned = ["HashMap", "HashSet", "SystemTime", "Instant::now", "thread_rng", "std::env"];
    let addresses =
        [":p}", ":#p}", "as *const", "as *mut", "&raw ", "addr_of!", "as_ptr()", "ptr::"];
    banned.into_iter().chain(addresses).find(|token| line.contains(token))
}

#[test]
fn simulated_code_uses_no_source_of_nondeterminism() {
    for (path, source) in simulated_sources() {
        for (at, line) in code(&source) {
            let wrong = nondeterministic_token(line);
            assert!(wrong.is_none(), "{path}:{at} uses {}: {line}", wrong.unwrap_or_default());
        }
    }
}

#[test]
fn the_scan_detects_sources_of_nondeterminism() {
    let planted = [
        "let n = format!(\"{:p}\", &node);",
        "let n = format!(\"{node:p}\");",
        "let n = &raw const node as usize;",
        "let n = &node as *const Node as usize;",
        "let n = std::ptr::from_ref(&node).addr();",
        "let n = records.as_ptr() as usize;",
        "for peer in HashMap::from(peers).keys() {",
        "let now = Instant::now();",
    ];
    for line in planted {
        assert!(nondeterministic_token(line).is_some(), "not detected: {line}");
    }
    assert_eq!(nondeterministic_token("let at = SimTime(self.now.0 + span.0);"), None);
}

#[test]
fn the_main_pages_name_only_existing_paths() {
    let all: Vec<String> = files(".").iter().map(|path| relative_path(path)).collect();
    for name in ["docs/ARCHITECTURE.md", "README.md", "CONTRIBUTING.md"] {
        let file = root().join(name);
        for path in named_paths(&text(&file)) {
            // A page may give only the end of a path when the folder is clear from the context.
            let ending = format!("/{path}");
            let exists =
                root().join(&path).exists() || all.iter().any(|one| one.ends_with(&ending));
            assert!(exists, "{name} names `{path}`, which does not exist");
        }
    }
}

/// These pages also name the user's own files, so only paths into the repository are checked.
#[test]
fn the_manual_names_only_existing_source_paths() {
    for file in ["docs/tutorials", "docs/guides", "docs/systems"].into_iter().flat_map(files) {
        for path in named_paths(&text(&file)) {
            let Some((folder, _)) = path.split_once('/') else { continue };
            if !folder.starts_with('.') && root().join(folder).is_dir() {
                assert!(root().join(&path).exists(), "{} names `{path}`", relative_path(&file));
            }
        }
    }
}

/// Code spans that start with a repository folder or end with a file extension, up to any
/// placeholder or `*`.
fn named_paths(page: &str) -> BTreeSet<String> {
    let folders = [
        "benches",
        "docs",
        "examples",
        "experiments",
        "protocols",
        "reports",
        "scenarios",
        "sim",
        "src",
        "tests",
    ];
    let kinds = [".rs", ".toml", ".md", ".txt", ".json", ".css", ".ts", ".lock"];
    let mut found = BTreeSet::new();
    let mut is_block = false;
    for line in page.lines() {
        if line.trim_start().starts_with("```") {
            is_block = !is_block;
            continue;
        }
        for word in line.split('`').skip(1).step_by(2).filter(|_| !is_block) {
            let plain = |c: char| c.is_ascii_alphanumeric() || "_-./<>*".contains(c);
            let place = word.split(':').next().unwrap_or_default(); // `sim/src/plan.rs:12`
            let first = place.split('/').next().unwrap_or_default();
            let is_path = place.contains('/') && folders.contains(&first)
                || kinds.iter().any(|kind| place.len() > kind.len() && place.ends_with(kind));
            if !is_path || !place.chars().all(plain) || place.starts_with("results/") {
                continue;
            }
            let known = place.split('/').take_while(|part| !part.contains(['<', '*']));
            let known = known.collect::<Vec<_>>().join("/");
            if !known.is_empty() {
                found.insert(known);
            }
        }
    }
    found
}

#[test]
fn paths_are_extracted_from_code_spans() {
    let page = "See `sim/src/plan.rs`, `protocols/src/<name>/bugs.rs`, `raft/leader-crash`, `a.b`,\n\
                `tests/*.txt`, `sim`, `Cargo.toml`, `docs/nowhere.md`.\n```\n`sim/no.rs`\n```\n";
    let expected = ["Cargo.toml", "docs/nowhere.md", "protocols/src", "sim/src/plan.rs", "tests"];
    assert_eq!(named_paths(page).into_iter().collect::<Vec<_>>(), expected);
}

/// Returns a protocol's source folder. Entries can share one: `raft-log` is Raft with a log as its
/// state machine.
fn folder_of(entry: &Entry) -> String {
    let name = entry.name.strip_suffix("-log").unwrap_or(entry.name).replace('-', "_");
    let module = format!("/{name}/mod.rs");
    let mut paths = files("protocols").into_iter().map(|path| relative_path(&path));
    let found = paths.find(|path| path.contains("/src/") && path.ends_with(&module));
    let found = found.map(|path| path.replace("/mod.rs", ""));
    found.unwrap_or_else(|| panic!("{name} has no folder"))
}

/// Converts a bug's slug to its enum variant, such as `vote-not-persisted` to `VoteNotPersisted`.
fn variant_of(slug: &str) -> String {
    let words = slug.split('-').map(|word| {
        let (first, rest) = word.split_at(1);
        format!("{}{rest}", first.to_ascii_uppercase())
    });
    words.collect()
}

/// Each listed bug must appear in exactly one `mutant!` call, and each call must name a listed bug.
#[test]
fn every_bug_is_planted_once() {
    for entry in CATALOG {
        let code: String = sources(&folder_of(entry))
            .iter()
            .flat_map(|(_, source)| code(source).map(|(_, line)| line.trim()).collect::<Vec<_>>())
            .collect();
        let planted: Vec<&str> = code
            .split("mutant!(")
            .skip(1)
            .map(|rest| rest.split(',').nth(1).unwrap_or_default().trim())
            .collect();
        let mut expected: Vec<String> =
            (entry.bugs)().iter().map(|bug| format!("Bug::{}", variant_of(bug.slug))).collect();
        let mut planted: Vec<String> = planted.into_iter().map(str::to_owned).collect();
        expected.sort();
        planted.sort();
        assert_eq!(planted, expected, "{}: each bug in exactly one `mutant!`", entry.name);
        let invariants = (entry.invariants)();
        for bug in (entry.bugs)() {
            let common = ["linearizable", "progress", "panicked"];
            let known =
                invariants.iter().any(|i| i.name == bug.property) || common.contains(&bug.property);
            assert!(known, "{} is caught by {}, which is not a property", bug.slug, bug.property);
        }
    }
}

/// Each protocol family lists its entries in `ALL`. The catalog and the family's tests both use
/// that list, so an omitted entry would go untested.
#[test]
fn no_entry_is_left_out_of_the_catalog_or_its_family_tests() {
    let mut declared = 0;
    for path in files("protocols").iter().filter(|path| path.ends_with("src/entries.rs")) {
        declared += std::fs::read_to_string(path).unwrap().matches(": Entry =").count();
        let read = |name| {
            let file = path.ancestors().nth(2).unwrap().join("tests/runs").join(name);
            std::fs::read_to_string(file).unwrap_or_default()
        };
        let (main, tests) = (read("main.rs"), read("family.rs"));
        let is_tested = main.contains("mod family;")
            && tests.contains("survive_faults(ALL")
            && tests.contains("detect_planted_bugs(ALL");
        assert!(is_tested, "the family of {} needs tests/runs/family.rs", relative_path(path));
    }
    let names = BTreeSet::from_iter(CATALOG.iter().map(|entry| entry.name));
    assert_eq!((names.len(), CATALOG.len()), (declared, declared), "list each entry once in `ALL`");
}

#[test]
fn every_invariant_cites_its_source() {
    for invariant in CATALOG.iter().flat_map(|entry| (entry.invariants)()) {
        assert!(!invariant.citation.is_empty(), "{} has no citation", invariant.name);
    }
}

/// Returns the catalog that the binary uses: the bundled protocols and the entry for external
/// programs.
fn with_nodes() -> Vec<Entry> {
    [CATALOG, &[rehearsal::nodes::ENTRY]].concat()
}

#[test]
fn the_scenario_reference_is_up_to_date() {
    let pages = rehearsal::scenarios::reference_pages(&with_nodes());
    for (file, text) in &pages {
        golden(&format!("docs/reference/scenario/{file}"), text);
    }
    assert_eq!(files("docs/reference/scenario").len(), pages.len(), "remove the stale pages");
}

#[test]
fn the_list_of_checks_is_up_to_date() {
    let mut page = "# Bundled checks\n\nThis page is generated from `scenarios/validation/`, whose files cite their sources.\n\
                    `rehearsal validate ID` runs a check and prints its source, figures and bands. \
                    [Validation](validation.md) has the method.\n"
        .to_owned();
    let mut last_topic = "";
    for file in rehearsal::scenarios::library::CHECKS {
        let topic = file.name.split('/').rev().nth(1).expect("a check has a topic");
        if topic != std::mem::replace(&mut last_topic, topic) {
            page += &format!("\n## {topic}\n\n");
        }
        let check: serde_json::Value = toml::from_str(file.text).unwrap();
        let text = |key: &str| Some(check[key].as_str()?.trim().replace('\n', "\n  "));
        let difference =
            text("difference").map(|text| format!(". **Differs from its source:**\n  {text}"));
        let (id, title) = (text("check").unwrap(), text("title").unwrap());
        page += &format!("- {id}: {title}{}\n", difference.unwrap_or_default());
    }
    golden("docs/reference/checks.md", &page);
}

#[test]
fn the_fault_reference_is_up_to_date() {
    let page = rehearsal::scenarios::faults(CATALOG);
    golden("docs/reference/faults.md", &page);
    // The scenario reference refers to this page for the keys of `[[fault]]`.
    let schema = rehearsal::scenarios::schema(CATALOG);
    for key in schema["properties"]["fault"]["items"]["properties"].as_object().unwrap().keys() {
        assert!(page.contains(&format!("`{key}`")), "the page omits `{key}`");
    }
}

/// Every fault kind needs an example in `scenarios/faults`. `negative_controls.rs` checks that each
/// example depends on its faults.
#[test]
fn every_fault_kind_has_an_example_scenario() {
    let page = rehearsal::scenarios::faults(CATALOG);
    let unshown: Vec<&str> =
        page.split("\n### ").filter(|one| one.contains("Example scenarios: .")).collect();
    assert!(unshown.is_empty(), "no scenario in scenarios/faults shows {unshown:?}");
}

#[test]
fn the_scenario_schema_is_up_to_date() {
    let schema = rehearsal::scenarios::schema(&with_nodes());
    let text = serde_json::to_string_pretty(&schema).expect("a schema is plain data");
    golden("scenario.schema.json", &format!("{text}\n"));
}
