//! Check files of `rehearsal validate`.
//!
//! `validation/<topic>/<id>-<name>.expect.toml` names a scenario or a [`Trial`], the points
//! (settings) at which it runs, and a [`Rule`] for each measure. [`load`] reads it.

mod language;
mod measures;
mod points;
mod rules;
mod trial;

use std::collections::BTreeMap;

use rehearsal_sim::catalog::Entry;

pub use crate::formula::closed_forms::{ALL as CLOSED_FORMS, ClosedForm};
pub use crate::formula::{Formula, LATENCIES};
#[cfg(feature = "full")]
pub(crate) use measures::names as measure_names;
pub use measures::{RERUN_DIFFERS, measure, run_options};
pub use rules::{Expect, RESOLUTION, Rule};
pub use trial::{Outcome, PreparedTrial, Trial};

use crate::files::{self, OpenedFile, Origin};
use crate::load::Loaded;
use crate::path::Path;
use crate::read::LoadContext;
use crate::report::{Finding, Report};
use crate::source::Sources;
use crate::tree::Tree;
use crate::{diagnose, text};
use language::CheckTable;
use points::Reader;

/// Minimum number of runs of a point.
pub const MIN_RUNS: u64 = 20;
/// Maximum number of runs of a point.
pub const MAX_RUNS: u64 = 10_000_000;

/// A loaded check file: the check, its notes and its negative control.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct CheckFile {
    /// The check itself.
    pub check: Check,
    /// The statistical justification for the check's tolerances.
    pub band_reason: Option<String>,
    /// A known disagreement between the simulation and the published source.
    pub difference: Option<String>,
    /// A negative control: a setting with which the check must fail.
    pub wrong: Option<WrongSetting>,
}

/// A negative control: a setting that must move a measured value outside its tolerance.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct WrongSetting {
    /// The changed settings, in `--set` syntax.
    pub set: Vec<String>,
    /// The changed point, followed by the points that it is compared with.
    pub points: Vec<Point>,
}

/// One check, ready to run.
#[derive(Clone, Debug)]
pub struct Check {
    /// Short identifier, from the file's `check` key.
    pub id: String,
    /// One-line description.
    pub title: String,
    /// Source of the expected values.
    pub source: String,
    /// Definitions and assumptions needed to compare the values.
    pub conventions: String,
    /// Name of its folder, such as `raft`.
    pub topic: String,
    /// The name of its file without `.expect.toml`: `r2-split-vote`.
    pub name: String,
    /// Name or path of its scenario; empty for a trial.
    pub scenario: String,
    /// Whether `rehearsal validate` runs it by default.
    pub is_in_suite: bool,
    /// Plot axes.
    pub plot: Option<Plot>,
    /// The parameter settings at which the check runs; never empty.
    pub points: Vec<Point>,
}

/// The axes of a check's plot.
#[derive(Clone, Debug)]
pub struct Plot {
    /// The x axis: a formula over the constants of a point.
    pub along: Formula,
    /// A formula that groups the points: those with the same value form one line of the plot.
    pub lines: Option<Formula>,
}

/// One parameter setting of a check, with its expectations.
#[derive(Clone, Debug)]
pub struct Point {
    /// Display name; may be empty.
    pub name: String,
    /// Settings in `--set` syntax.
    pub set: Vec<String>,
    /// The configured scenario or trial.
    pub subject: Subject,
    /// The number of independent runs, with seeds counting from 0.
    pub runs: u64,
    /// Constants for its formulas.
    pub with: BTreeMap<String, f64>,
    /// Expectations; empty for a point that only serves as a baseline.
    pub expects: Vec<Expect>,
}

/// The scenario or component that a check measures.
#[derive(Clone, Debug)]
pub enum Subject {
    /// A simulation.
    Scenario(Box<Loaded>),
    /// A component without the simulator.
    Trial(PreparedTrial),
}

/// Finds check files by topic, identifier (`R2` or `raft/R2`), name (`raft/r2-split-vote`) or path.
/// If a check declares its identifier with a topic prefix, that prefix is required.
pub fn find(name: &str) -> Vec<String> {
    if name.ends_with(".toml") {
        return vec![name.to_owned()];
    }
    let is_meant = |check: &&crate::library::Bundled| {
        let known = check.name.strip_prefix("validation/").unwrap_or_default();
        let (topic, file) = known.split_once('/').unwrap_or_default();
        let file = file.strip_suffix(".expect").unwrap_or(file);
        let id = file.split('-').next().unwrap_or_default();
        let needs_topic = check.text.contains(&format!("check = \"{topic}/"));
        name == topic
            || name == format!("{topic}/{file}")
            || name.eq_ignore_ascii_case(&format!("{topic}/{id}"))
            || name.eq_ignore_ascii_case(id) && !needs_topic
    };
    crate::library::CHECKS.iter().filter(is_meant).map(|check| check.name.to_owned()).collect()
}

/// Reads a check file and loads its scenario or trial at every point.
///
/// # Errors
/// All errors in the file or its scenario, with their locations.
pub fn check(source: &str, catalog: &[Entry], trials: &[Trial]) -> Result<Check, Report> {
    check_with(source, &[], catalog, trials)
}

/// Like [`check`], with `--set` overrides applied at every point.
///
/// # Errors
/// As for [`check`].
pub fn check_with(
    source: &str,
    set: &[String],
    catalog: &[Entry],
    trials: &[Trial],
) -> Result<Check, Report> {
    load(source, set, catalog, trials).map(|file| file.check)
}

/// Like [`check_with`], but also returns the notes and the negative control.
///
/// # Errors
/// As for [`check`].
pub fn load(
    source: &str,
    set: &[String],
    catalog: &[Entry],
    trials: &[Trial],
) -> Result<CheckFile, Report> {
    let found = match crate::library::CHECKS.iter().find(|check| check.name == source) {
        Some(bundled) => files::built_in(bundled),
        None => files::open(source).map_err(single_error)?,
    };
    let OpenedFile { origin, shown, bytes } = found;
    let mut sources = Sources::default();
    let text = text::decode(bytes)
        .map_err(|error| single_error(diagnose::unreadable(None, &shown, &error.to_string())))?;
    let source = sources.add(shown, text);
    let mut findings = Vec::new();
    let Some(tree) = Tree::parse(&sources, source, &mut findings) else {
        return Err(Report::new(sources, findings));
    };
    let mut ctx = LoadContext::new(&tree);
    let Some(table) = ctx.read::<CheckTable>(&Path::default()) else {
        return Err(Report::new(sources, ctx.findings));
    };
    let (topic, name) = topic_and_name(&origin);
    let scenario = match table.trial {
        Some(_) => String::new(),
        None => scenario(&origin, &table),
    };
    let text = sources.text(source);
    let mut reader = Reader { ctx, text, catalog, trials, scenario: &scenario };
    let points = reader.points(&table, set)?;
    let wrong_points = if reader.ctx.findings.is_empty() {
        reader.wrong_points(&table, &points)?
    } else {
        Vec::new()
    };
    let findings = reader.ctx.findings;
    if !findings.is_empty() {
        return Err(Report::new(sources, findings));
    }
    let plot = table.plot.map(|plot| Plot { along: plot.along, lines: plot.lines });
    let check = Check {
        id: table.check,
        title: table.title,
        source: table.source,
        conventions: table.conventions.unwrap_or_default(),
        topic,
        name,
        scenario,
        is_in_suite: table.suite.unwrap_or(false),
        plot,
        points,
    };
    let wrong = table.wrong.map(|wrong| WrongSetting {
        set: wrong.set.iter().map(points::line).collect(),
        points: wrong_points,
    });
    Ok(CheckFile { check, band_reason: table.band_reason, difference: table.difference, wrong })
}

fn single_error(finding: Finding) -> Report {
    Report::new(Sources::default(), vec![finding])
}

/// The topic and name of a check file.
fn topic_and_name(origin: &Origin) -> (String, String) {
    let name = origin.name();
    let (folder, file) = name.rsplit_once('/').unwrap_or(("", &name));
    let topic = folder.rsplit('/').next().unwrap_or_default();
    (topic.to_owned(), file.strip_suffix(".expect").unwrap_or(file).to_owned())
}

/// The scenario of a check: a sibling file if the name ends in `.toml`, otherwise a bundled one.
fn scenario(origin: &Origin, table: &CheckTable) -> String {
    let own = table.scenario.as_deref();
    match origin {
        _ if own.is_some_and(|own| !own.ends_with(".toml")) => own.unwrap_or_default().to_owned(),
        Origin::Bundled(name) => {
            let folder = name.rsplit_once('/').map_or("", |(folder, _)| folder);
            match own {
                Some(own) => format!("{folder}/{}", own.trim_end_matches(".toml")),
                None => name.trim_end_matches(".expect").to_owned(),
            }
        }
        Origin::File(path) => {
            let file = path.file_name().unwrap_or_default().to_string_lossy();
            let beside =
                || format!("{}.toml", file.trim_end_matches(".toml").trim_end_matches(".expect"));
            path.with_file_name(own.map_or_else(beside, str::to_owned)).display().to_string()
        }
        Origin::Memory | Origin::Snapshot(..) | Origin::BundledSnapshot(..) => {
            own.unwrap_or_default().to_owned()
        }
    }
}

// Names from earlier releases, kept for compatibility.
#[doc(hidden)]
pub use self::{
    MIN_RUNS as FEWEST_RUNS, PreparedTrial as Attempt, RERUN_DIFFERS as DIFFERS_AGAIN,
    run_options as watch,
};
