//! The index page of a results folder, with a link to each run's report.
//!
//! Scenarios and runs with failures come first. Otherwise scenarios are sorted by name and runs by
//! seed, so the page does not depend on the directory order. All links are relative.

mod table;

use maud::{Markup, PreEscaped, html};
use rehearsal_core::sort::CompactSort;
use rehearsal_sim::record::{RunSummary, RunVerdict};

use crate::format::{count, plural};
use crate::html::shell;

const INDEX_STYLE: &str = include_str!("index.css");
/// Sorts a table when a column header is clicked. The rest of the page works without JavaScript.
const SCRIPT: &str = include_str!("sort.js");

/// The contents of a results folder.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Index {
    /// The results, grouped by scenario.
    pub shelves: Vec<ScenarioResults>,
    /// The files and folders that could not be read.
    pub unreadable: Vec<Unreadable>,
}

/// The results of one scenario.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ScenarioResults {
    /// The scenario's folder, for display. Empty if it is the indexed folder itself.
    pub folder: String,
    /// Single runs.
    pub runs: Vec<Run>,
    /// Sweeps over many seeds.
    pub sweeps: Vec<Sweep>,
    /// Matrix and comparison pages.
    pub pages: Vec<Page>,
}

/// The index entry for one run.
#[derive(Clone, Debug, PartialEq)]
pub struct Run {
    /// The run's folder, for display.
    pub folder: String,
    /// The link to the run's report, if it has one.
    pub report: Option<String>,
    /// The run's summary.
    pub head: RunSummary,
    /// The command that reproduces the run, or an empty string if it is unknown.
    pub reproduce: String,
    /// Whether the scenario's `latest` link points to this run.
    pub is_latest: bool,
}

/// The index entry for one sweep. Values that `sweep.json` lacks are empty or `None`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sweep {
    /// The sweep's folder, for display.
    pub folder: String,
    /// The link to the sweep's report, or to `sweep.json` if it has none.
    pub link: String,
    /// The scenario's name.
    pub scenario: String,
    /// The seed range, such as `0..200`.
    pub seeds: String,
    /// The number of runs that passed.
    pub passed: Option<u64>,
    /// The number of runs that failed.
    pub failed: Option<u64>,
    /// The number of inconclusive runs.
    pub inconclusive: Option<u64>,
}

/// The index entry for a matrix or a comparison of two candidates. Values that its JSON summary
/// lacks are empty or `None`.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Page {
    /// The page's folder, for display.
    pub folder: String,
    /// The link to the page.
    pub link: String,
    /// The scenario's name, or both names if two scenarios were compared.
    pub scenario: String,
    /// A description of the variants, such as `3 points: cluster.servers`.
    pub what: String,
    /// The seed range, such as `0..200`.
    pub seeds: String,
    /// The number of runs that passed.
    pub passed: Option<u64>,
    /// The number of runs that failed.
    pub failed: Option<u64>,
    /// The number of inconclusive runs.
    pub inconclusive: Option<u64>,
}

/// A result file or folder that could not be read.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Unreadable {
    /// The path, for display.
    pub file: String,
    /// The reason, as a lowercase clause such as `it is truncated`.
    pub why: String,
}

/// The number of runs with each verdict.
#[derive(Clone, Copy, Default)]
struct VerdictCounts {
    failed: u64,
    inconclusive: u64,
    passed: u64,
}

impl VerdictCounts {
    fn of<'r>(runs: impl IntoIterator<Item = &'r Run>) -> VerdictCounts {
        let mut counts = VerdictCounts::default();
        for run in runs {
            match run.head.verdict {
                RunVerdict::Fail => counts.failed += 1,
                RunVerdict::Inconclusive => counts.inconclusive += 1,
                RunVerdict::Pass => counts.passed += 1,
            }
        }
        counts
    }

    fn runs(self) -> u64 {
        self.failed + self.inconclusive + self.passed
    }
}

impl ScenarioResults {
    /// Returns whether any run failed, and whether any was inconclusive. This includes the runs of
    /// sweeps and comparisons.
    fn worst(&self) -> (bool, bool) {
        let counts = VerdictCounts::of(&self.runs);
        let sweeps = self.sweeps.iter().map(|sweep| (sweep.failed, sweep.inconclusive));
        let pages = self.pages.iter().map(|page| (page.failed, page.inconclusive));
        let runs = (Some(counts.failed), Some(counts.inconclusive));
        sweeps.chain(pages).chain([runs]).fold((false, false), |worst, (failed, inconclusive)| {
            (worst.0 || failed > Some(0), worst.1 || inconclusive > Some(0))
        })
    }

    /// Returns the number of matrices and comparisons that have a failed run.
    fn pages_failed(&self) -> u64 {
        self.pages.iter().filter(|page| page.failed > Some(0)).count() as u64
    }

    /// Returns the scenario's name from its results, falling back to the folder name.
    fn name(&self) -> &str {
        let run = self.runs.first().map(|run| run.head.scenario.as_str());
        let sweep = self.sweeps.first().map(|sweep| sweep.scenario.as_str());
        let page = self.pages.first().map(|page| page.scenario.as_str());
        let name = run.or(sweep).or(page).filter(|name| !name.is_empty());
        name.unwrap_or(if self.folder.is_empty() { "results" } else { &self.folder })
    }

    fn sort(&mut self) {
        self.runs.compact_sort_by(|a, b| {
            let key = |run: &Run| (severity(run.head.verdict), run.head.seed);
            key(a).cmp(&key(b)).then_with(|| a.folder.cmp(&b.folder))
        });
        self.sweeps.compact_sort_by(|a, b| a.folder.cmp(&b.folder));
        self.pages.compact_sort_by(|a, b| {
            let key = |page: &Page| (page.failed <= Some(0), page.inconclusive <= Some(0));
            key(a).cmp(&key(b)).then_with(|| a.cmp(b))
        });
    }
}

/// The sort key that puts failures first.
fn severity(verdict: RunVerdict) -> u8 {
    match verdict {
        RunVerdict::Fail => 0,
        RunVerdict::Inconclusive => 1,
        RunVerdict::Pass => 2,
    }
}

/// Renders the index page. The output does not depend on the order of the entries in `found`.
pub fn index(found: &Index) -> String {
    let mut found = found.clone();
    found.shelves.iter_mut().for_each(ScenarioResults::sort);
    found.shelves.compact_sort_by(|a, b| {
        let key = |results: &ScenarioResults| {
            let (failed, inconclusive) = results.worst();
            (!failed, !inconclusive)
        };
        key(a).cmp(&key(b)).then_with(|| (a.name(), &a.folder).cmp(&(b.name(), &b.folder)))
    });
    found.unreadable.compact_sort_by(Ord::cmp);
    let runs = found.shelves.iter().flat_map(|results| &results.runs);
    let counts = VerdictCounts::of(runs);
    let title = format!("{} · rehearsal", plural(counts.runs(), "run"));
    let body = html! {
        main {
            (header(&found, counts))
            (unreadable(&found.unreadable))
            @if found.shelves.len() > 1 { (table::scenarios(&found.shelves)) }
            @for (at, results) in found.shelves.iter().enumerate() { (draw(results, at)) }
            (footer())
        }
        script { (PreEscaped(SCRIPT)) }
    };
    shell(&title, env!("CARGO_PKG_VERSION"), INDEX_STYLE, &body)
}

/// Returns the total number of seeds in all sweeps, and the number that failed.
fn sweep_totals<'s>(shelves: impl IntoIterator<Item = &'s ScenarioResults>) -> (u64, u64) {
    let sweeps = shelves.into_iter().flat_map(|results| &results.sweeps);
    sweeps.fold((0, 0), |(seeds, failed), sweep| {
        let known = [sweep.passed, sweep.failed, sweep.inconclusive].into_iter().flatten();
        (
            known.fold(seeds, u64::saturating_add),
            u64::saturating_add(failed, sweep.failed.unwrap_or(0)),
        )
    })
}

fn header(found: &Index, counts: VerdictCounts) -> Markup {
    let sweeps: u64 = found.shelves.iter().map(|results| results.sweeps.len() as u64).sum();
    let pages: u64 = found.shelves.iter().map(|results| results.pages.len() as u64).sum();
    let (seeds, failing) = sweep_totals(&found.shelves);
    let seeds = format!("{} of {} failed", count(failing), plural(seeds, "seed"));
    let broken: u64 = found.shelves.iter().map(ScenarioResults::pages_failed).sum();
    let with_failures = format!("{} with failures", count(broken));
    let fail = |failed: u64| if failed > 0 { "fail" } else { "" };
    let tile = |name: &str, value: u64, class: &str, detail: &str| {
        html! {
            div class=[(value > 0 && !class.is_empty()).then_some(class)] {
                dt { (name) }
                dd {
                    span class="value" { (count(value)) }
                    @if !detail.is_empty() { span class="detail" { (detail) } }
                }
            }
        }
    };
    html! {
        header {
            h1 { "Results" }
            p class="facts" {
                span { (plural(found.shelves.len() as u64, "scenario")) ", failures first" }
                span { "each digest links to its run's report" }
            }
            dl class="tiles" {
                (tile("runs", counts.runs(), "", ""))
                (tile("failed", counts.failed, "fail", ""))
                (tile("inconclusive", counts.inconclusive, "inconclusive", ""))
                (tile("passed", counts.passed, "pass", ""))
                @if sweeps > 0 { (tile("sweeps", sweeps, fail(failing), &seeds)) }
                @if pages > 0 { (tile("matrices and comparisons", pages, fail(broken), &with_failures)) }
            }
        }
    }
}

fn unreadable(files: &[Unreadable]) -> Markup {
    html! {
        @if !files.is_empty() {
            section id="unreadable" class="note" {
                p { strong { (plural(files.len() as u64, "file")) " could not be read" } }
                ul { @for file in files { li { code { (file.file) } ": " (file.why) } } }
            }
        }
    }
}

fn draw(results: &ScenarioResults, at: usize) -> Markup {
    html! {
        section id=(table::anchor(at)) class="shelf" {
            h2 { (results.name()) }
            @if !results.folder.is_empty() { p class="nothing" { "in " code { (results.folder) } } }
            @if !results.pages.is_empty() { (table::pages(&results.pages)) }
            @if !results.sweeps.is_empty() { (table::sweeps(&results.sweeps)) }
            @if !results.runs.is_empty() { (table::runs(&results.runs)) }
        }
    }
}

fn footer() -> Markup {
    html! {
        footer {
            h2 { "About this page" }
            p {
                "All links are relative, so you can move or share the whole folder. A digest is a hash "
                "of every event of a run: runs with the same digest are identical."
            }
        }
    }
}

// A former name, kept for compatibility.
#[doc(hidden)]
pub use self::ScenarioResults as Shelf;
