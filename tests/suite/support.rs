//! Shared helpers that locate the repository, load and run scenarios, and compare golden files.

use std::borrow::Cow;
use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::{Path, PathBuf};
use std::process::Command;

use rayon::prelude::*;
use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::library::{self, Bundled};
use rehearsal::scenarios::{Loaded, Request, load_all, load_text};
use rehearsal::sim::plan::{Plan, RunOptions};
use rehearsal::sim::record::{Record, RunVerdict};
pub(crate) use rehearsal_test_support::path_or_skip;

/// Returns the repository's root folder.
pub(crate) fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// The `rehearsal` binary of this build.
pub(crate) fn program() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_rehearsal"));
    command.env("NO_COLOR", "1").env("REHEARSAL_NO_BUILD_NOTE", "1");
    command
}

/// Loads a bundled scenario with overrides. Returns one entry per matrix point, or a single entry
/// if there is no matrix.
#[track_caller]
pub(crate) fn bundled(name: &str, set: &[String]) -> Vec<Loaded> {
    bundled_with_bugs(name, set, &[])
}

/// Like [`bundled`], but also enables the named planted bugs.
#[track_caller]
pub(crate) fn bundled_with_bugs(name: &str, set: &[String], bug: &[String]) -> Vec<Loaded> {
    let request = Request { set, bug, ..Request::of(name) };
    let variants = load_all(&request, CATALOG);
    variants.unwrap_or_else(|report| panic!("{name}\n{}", report.render(false))).points
}

/// Maps the bundled scenarios on all cores, preserving their order.
pub(crate) fn map_scenarios<T: Send>(map: impl Fn(&Bundled) -> T + Sync) -> Vec<T> {
    // A pool per test, so that the harness attributes panic messages to the right test.
    let pool = rayon::ThreadPoolBuilder::new().stack_size(64 << 20).build().unwrap();
    // One failing scenario must not hide the others.
    let caught = |scenario| catch_unwind(AssertUnwindSafe(|| map(scenario)));
    let all: Vec<_> =
        pool.install(|| library::ALL.par_iter().with_max_len(1).map(caught).collect());
    all.into_iter().map(|result| result.unwrap_or_else(|panic| resume_unwind(panic))).collect()
}

/// Runs one seed without a trace.
pub(crate) fn run(loaded: &Loaded, seed: u64) -> Record {
    (loaded.entry.run)(&plan_of(loaded, seed), seed, &RunOptions::QUIET)
}

/// Runs one seed and asserts its verdict. `variant` describes how the scenario was changed.
#[track_caller]
pub(crate) fn run_expecting(
    verdict: RunVerdict,
    loaded: &Loaded,
    seed: u64,
    variant: &str,
) -> Record {
    let record = run(loaded, seed);
    let (name, head) = (scenario_args(loaded), &record.head);
    let details = (&head.expectations, &head.violations);
    assert_eq!(head.verdict, verdict, "{name} {variant}, seed {seed}: {details:#?}");
    record
}

/// Returns the plan for a seed. A swarm generates a different plan for each seed.
#[track_caller]
pub(crate) fn plan_of(loaded: &Loaded, seed: u64) -> Cow<'_, Plan> {
    loaded.plan_for(seed).unwrap_or_else(|report| panic!("{}\n{report}", scenario_args(loaded)))
}

/// Returns the command-line arguments that select a scenario, such as `raft/cluster-size --point
/// 3`.
pub(crate) fn scenario_args(loaded: &Loaded) -> String {
    let name = loaded.plan.scenario.as_str();
    let point = loaded.point.as_ref().map(|point| format!(" --point {}", point.number));
    format!("{name}{}", point.unwrap_or_default())
}

/// Loads a scenario from its text, and panics if it is invalid.
#[track_caller]
pub(crate) fn from_text(name: &str, text: &str) -> Loaded {
    load_text(text.as_bytes(), &Request::of(name), CATALOG)
        .unwrap_or_else(|report| panic!("{name}\n{}\n{text}", report.render(false)))
}

/// Removes the trace and the plot data from a record, because they depend on the run options.
pub(crate) fn untraced(mut record: Record) -> Record {
    record.trace = Default::default();
    record.by_node = Vec::new();
    (record.courses, record.stages) = (Vec::new(), Vec::new());
    record
}

/// Asserts that a file in the repository contains `expected`. With `REHEARSAL_REWRITE=1`, writes
/// the file instead.
#[track_caller]
pub(crate) fn golden(path: &str, expected: &str) {
    let file = root().join(path);
    if std::env::var_os("REHEARSAL_REWRITE").is_some_and(|value| value == "1") {
        fs::create_dir_all(file.parent().expect("a file has a folder")).unwrap();
        fs::write(&file, expected).unwrap();
        return;
    }
    let found = fs::read_to_string(&file).unwrap_or_default();
    let first = found.lines().zip(expected.lines()).position(|(a, b)| a != b);
    let line = first.unwrap_or(found.lines().count().min(expected.lines().count()));
    let of = |text: &str| text.lines().nth(line).unwrap_or("(the end)").to_owned();
    assert!(
        found == expected,
        "{path} is not up to date, line {}:\n  there:    {}\n  expected: {}\n\
         If the change is intended, regenerate the file: REHEARSAL_REWRITE=1 cargo test --release --test main NAME -- --include-ignored",
        line + 1,
        of(&found),
        of(expected),
    );
}

/// Lists the files below a repository folder, sorted. Skips build output, results and hidden
/// entries other than `.ci`.
pub(crate) fn files(folder: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut folders = vec![root().join(folder)];
    while let Some(folder) = folders.pop() {
        let entries = fs::read_dir(&folder).unwrap_or_else(|e| panic!("{}: {e}", folder.display()));
        for entry in entries {
            let path = entry.unwrap().path();
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            let is_ignored = ["target", "results", "node_modules"].contains(&name.as_str())
                || (name.starts_with('.') && name != ".ci");
            match path.is_dir() {
                _ if is_ignored => {}
                true => folders.push(path),
                false => found.push(path),
            }
        }
    }
    found.sort();
    found
}
