//! Reads the points of a check file and resolves the names in its formulas.

use std::collections::BTreeMap;

use rehearsal_sim::catalog::Entry;
use serde::Deserialize;
use serde_json::Value;

use super::language::{CheckTable, ExpectTable, PointTable};
use super::{
    Expect, Formula, MAX_RUNS, MIN_RUNS, Outcome, Point, PreparedTrial, Rule, Subject, Trial,
    measures,
};
use crate::load::{Loaded, Request, load_all};
use crate::path::{Path, Step};
use crate::read::LoadContext;
use crate::report::{Finding, Report};
use crate::source::{Site, Sources};
use crate::tree::Tree;
use crate::{diagnose, overrides, toml_text};

/// The `trial` of a check that only evaluates formulas. Its settings are their variables.
const FORMULA: &str = "formula";
/// Limit on the points of a check, including those of its scenario's matrix.
const MAX_POINTS: usize = 10_000;
/// Limit on the expectations of all points together.
const MAX_ROWS: usize = 100_000;
/// Limit on the number of runs times the number of expectations. Every sample is kept until the
/// check ends.
const MAX_SAMPLES: u64 = 50_000_000;
/// The minimum number of runs of a negative control. It needs no narrow confidence interval, so
/// this is lower than for a point.
const MIN_WRONG_RUNS: u64 = 5;

pub(super) struct Reader<'a> {
    pub(super) ctx: LoadContext<'a>,
    pub(super) text: &'a str,
    pub(super) catalog: &'a [Entry],
    pub(super) trials: &'a [Trial],
    pub(super) scenario: &'a str,
}

/// The names of the numeric and text measures that a scenario or trial provides.
#[derive(Default)]
pub(super) struct KnownMeasures {
    pub(super) numbers: Vec<String>,
    pub(super) words: Vec<String>,
}

impl Reader<'_> {
    /// Reads every point, with `overrides` applied on top of its settings.
    pub(super) fn points(
        &mut self,
        table: &CheckTable,
        overrides: &[String],
    ) -> Result<Vec<Point>, Report> {
        if table.runs.is_none() && table.trial.as_deref() != Some(FORMULA) {
            self.error(&Path::default(), "missing key `runs`", "add `runs = 20` or more");
        }
        self.check_runs(&Path::default(), table.runs, MIN_RUNS);
        let written = written_points(table);
        let common = table.expect.as_ref().map_or(0, Vec::len);
        let (mut points, mut rows, mut samples) = (Vec::new(), 0, 0);
        if self.exceeds_limits(written.len(), written.len() * common, 0) {
            return Ok(points);
        }
        for (path, point) in &written {
            for point in self.point(table, path, point, overrides)? {
                rows += point.expects.len();
                samples += point.runs.min(MAX_RUNS) * point.expects.len() as u64;
                points.push(point);
            }
            if self.exceeds_limits(points.len(), rows, samples) {
                return Ok(points);
            }
        }
        self.check_comparisons(table, &points);
        Ok(points)
    }

    /// Reads the point that `[wrong]` changes, and the unchanged points that it is compared with.
    pub(super) fn wrong_points(
        &mut self,
        table: &CheckTable,
        points: &[Point],
    ) -> Result<Vec<Point>, Report> {
        let Some(wrong) = &table.wrong else { return Ok(Vec::new()) };
        let at = Path::of("wrong");
        self.check_runs(&at, wrong.runs, MIN_WRONG_RUNS);
        if wrong.set.is_empty() {
            self.error(&at.key("set"), "the wrong setting is empty", "set at least one key");
        }
        let written = written_points(table);
        let Some((path, point)) =
            written.iter().find(|(_, point)| wrong.point.is_none() || point.name == wrong.point)
        else {
            let names = written.iter().filter_map(|(_, point)| point.name.as_deref());
            let (site, name) = (self.ctx.site(&at.key("point")), wrong.point.as_deref());
            self.ctx.report(diagnose::no_such_check_point(site, name.unwrap_or_default(), names));
            return Ok(Vec::new());
        };
        let overrides: Vec<String> = wrong.set.iter().map(line).collect();
        let mut selected = self.point(table, path, point, &overrides)?;
        for other in points {
            let mut expects = selected.iter().flat_map(|point| &point.expects);
            if expects
                .any(|expect| matches!(&expect.rule, Rule::SameAs(name) if *name == other.name))
            {
                selected.push(Point { expects: Vec::new(), ..other.clone() });
            }
        }
        for point in &mut selected {
            point.runs = point.runs.min(wrong.runs.unwrap_or(MAX_RUNS));
        }
        Ok(selected)
    }

    pub(super) fn error(&mut self, path: &Path, message: &str, help: &str) {
        self.ctx.report(Finding::error(self.ctx.site(path), message).help(help));
    }

    fn check_runs(&mut self, table: &Path, runs: Option<u64>, min: u64) {
        let path = table.key("runs");
        if runs.is_some_and(|runs| runs < min) {
            self.ctx.report(diagnose::too_few_runs(self.ctx.site(&path), min));
        } else if runs > Some(MAX_RUNS) {
            self.error(&path, &format!("`runs` exceeds the limit of {MAX_RUNS}"), "use fewer runs");
        }
    }

    fn exceeds_limits(&mut self, points: usize, rows: usize, samples: u64) -> bool {
        let limit = if points > MAX_POINTS {
            format!("{MAX_POINTS} points")
        } else if rows > MAX_ROWS {
            format!("{MAX_ROWS} rows")
        } else if samples > MAX_SAMPLES {
            format!("{MAX_SAMPLES} samples (runs times rows)")
        } else {
            return false;
        };
        let message = format!("this check exceeds the limit of {limit}");
        self.error(&Path::of("check"), &message, "split it into several files");
        true
    }

    /// Reads a point, expanded over the scenario's matrix.
    fn point(
        &mut self,
        table: &CheckTable,
        path: &Path,
        written: &PointTable,
        overrides: &[String],
    ) -> Result<Vec<Point>, Report> {
        let both = table.set.iter().chain(&written.set).flatten();
        let settings: BTreeMap<&String, &Value> = both.collect();
        let own = written.set.iter().flatten().map(line);
        let shown = || own.chain(overrides.iter().cloned()).collect::<Vec<_>>().join(", ");
        let name = written.name.clone().unwrap_or_else(|| shown().replace('"', ""));
        let set = settings.iter().map(|(key, value)| line((*key, *value)));
        let set: Vec<String> = set.chain(overrides.iter().cloned()).collect();
        self.check_runs(path, written.runs, MIN_RUNS);
        let mut runs = written.runs.or(table.runs).unwrap_or(MIN_RUNS);
        let mut with = self.with(path, written);
        let (subjects, known) = match table.trial.as_deref() {
            None => self.simulated(&set)?,
            Some(FORMULA) => {
                runs = 1;
                with.extend(self.variables(path, &settings, overrides)?);
                let nothing = Subject::Trial(PreparedTrial::new(|_| Outcome::default()));
                (vec![(String::new(), nothing)], KnownMeasures::default())
            }
            Some(trial) => self.trial(trial, path, &overridden(&settings, overrides)?),
        };
        let common = expects(table.expect.as_deref(), &Path::default());
        let own = expects(written.expect.as_deref(), path);
        // A point is not compared with itself.
        let all = common.chain(own).filter(|(_, one)| one.same_as.as_ref() != Some(&name));
        let expects: Vec<Expect> =
            all.filter_map(|(path, one)| self.expect(&path, one, &with, &known)).collect();
        let is_compared =
            table.expect.iter().flatten().any(|one| one.same_as.as_ref() == Some(&name));
        if expects.is_empty() && !is_compared && self.ctx.findings.is_empty() {
            self.ctx.report(diagnose::check_without_expectations(self.ctx.site(path)));
        }
        if self.exceeds_limits(0, subjects.len() * expects.len(), 0) {
            return Ok(Vec::new());
        }
        let of = |(settings, subject): (String, Subject)| {
            let both = [name.as_str(), settings.as_str()];
            let both: Vec<&str> = both.into_iter().filter(|part| !part.is_empty()).collect();
            let (name, set) = (both.join(", "), set.clone());
            Point { name, set, subject, runs, with: with.clone(), expects: expects.clone() }
        };
        Ok(subjects.into_iter().map(of).collect())
    }

    /// Loads the scenario at each point of its matrix and lists its measures.
    fn simulated(&self, set: &[String]) -> Result<(Vec<(String, Subject)>, KnownMeasures), Report> {
        let variants = load_all(&Request { set, ..Request::of(self.scenario) }, self.catalog)?;
        let numbers = measures::names(&variants.points[0]);
        let of = |loaded: Loaded| {
            let settings = loaded.point.as_ref().map(|point| point.label()).unwrap_or_default();
            (settings, Subject::Scenario(Box::new(loaded)))
        };
        let subjects = variants.points.into_iter().map(of).collect();
        Ok((subjects, KnownMeasures { numbers, words: Vec::new() }))
    }

    /// Evaluates the settings of a formula check.
    fn variables(
        &mut self,
        path: &Path,
        settings: &BTreeMap<&String, &Value>,
        overrides: &[String],
    ) -> Result<BTreeMap<String, f64>, Report> {
        let mut variables = BTreeMap::new();
        for (name, value) in overridden(settings, overrides)?.as_object().into_iter().flatten() {
            let at = path.key("set").key(name);
            match Formula::deserialize(value) {
                _ if !settings.contains_key(name) => {
                    self.error(&at, &format!("unknown variable `{name}`"), "use a key of `set`");
                }
                Ok(formula) => {
                    let value = self.number(&at, Some(&formula), &BTreeMap::new());
                    variables.extend(value.map(|value| (name.clone(), value)));
                }
                Err(error) => self.error(&at, &error.to_string(), "write a number or a formula"),
            }
        }
        Ok(variables)
    }

    /// Prepares a trial and lists its measures.
    fn trial(
        &mut self,
        name: &str,
        path: &Path,
        settings: &Value,
    ) -> (Vec<(String, Subject)>, KnownMeasures) {
        let Some(trial) = self.trials.iter().find(|trial| trial.name == name) else {
            let names = self.trials.iter().map(|trial| trial.name).chain([FORMULA]);
            let site = self.ctx.site(&Path::of("trial"));
            self.ctx.report(diagnose::no_such_trial(site, name, names));
            return (Vec::new(), KnownMeasures::default());
        };
        let subjects = match (trial.prepare)(settings) {
            Ok(attempt) => vec![(String::new(), Subject::Trial(attempt))],
            Err(why) => {
                self.ctx.report(diagnose::invalid_trial_settings(
                    self.ctx.site(&path.key("set")),
                    &why,
                ));
                Vec::new()
            }
        };
        let owned = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
        (subjects, KnownMeasures { numbers: owned(trial.numbers), words: owned(trial.words) })
    }

    /// Evaluates the constants of a point.
    fn with(&mut self, path: &Path, written: &PointTable) -> BTreeMap<String, f64> {
        let mut with = BTreeMap::new();
        for (name, formula) in written.with.iter().flatten() {
            let at = path.key("with").key(name);
            if let Some(value) = self.number(&at, Some(formula), &BTreeMap::new()) {
                with.insert(name.clone(), value);
            }
        }
        with
    }

    /// Reports every `same_as` that names an unknown point.
    fn check_comparisons(&mut self, table: &CheckTable, points: &[Point]) {
        let common = expects(table.expect.as_deref(), &Path::default());
        let own =
            table.point.iter().flatten().enumerate().flat_map(|(at, point)| {
                expects(point.expect.as_deref(), &Path::of("point").item(at))
            });
        for (path, expect) in common.chain(own) {
            let Some(other) = &expect.same_as else { continue };
            if !points.iter().any(|point| point.name == *other) {
                let names = points.iter().map(|point| point.name.as_str());
                let site = self.ctx.site(&path.key("same_as"));
                self.ctx.report(diagnose::no_such_check_point(site, other, names));
            }
        }
    }

    /// Evaluates a formula at load time and reports unknown names.
    pub(super) fn number(
        &mut self,
        path: &Path,
        formula: Option<&Formula>,
        with: &BTreeMap<String, f64>,
    ) -> Option<f64> {
        let formula = formula?;
        let names: Vec<&str> = with.keys().map(String::as_str).collect();
        if !self.names_are_known(path, formula, &names) {
            return None;
        }
        let value = formula.value(&|name| with.get(name).copied());
        if value.is_none() {
            self.ctx.report(diagnose::undefined_formula(self.ctx.site(path)));
        }
        value
    }

    pub(super) fn names_are_known(
        &mut self,
        path: &Path,
        formula: &Formula,
        known: &[&str],
    ) -> bool {
        let unknown = formula.names().into_iter().find(|name| !known.contains(name));
        if let Some(name) = unknown {
            let site = self.word(&self.ctx.site(path), name);
            self.ctx.report(diagnose::unknown_in_formula(site, name, known));
        }
        unknown.is_none()
    }

    /// Locates a word within a value.
    fn word(&self, site: &Site, word: &str) -> Site {
        let within = self.text.get(site.span()).and_then(|text| text.find(word));
        within.map_or(site.clone(), |at| {
            let start = site.start + at;
            Site::new(site.source, start..start + word.len())
        })
    }
}

/// The `[[point]]` tables, or one empty point if there are none.
fn written_points(table: &CheckTable) -> Vec<(Path, &PointTable)> {
    static EMPTY: PointTable =
        PointTable { name: None, runs: None, set: None, with: None, expect: None };
    match table.point.as_deref().unwrap_or_default() {
        [] => vec![(Path::default(), &EMPTY)],
        points => (0..).map(|at| Path::of("point").item(at)).zip(points).collect(),
    }
}

/// Applies `--set` arguments to the settings of a trial.
fn overridden(settings: &BTreeMap<&String, &Value>, set: &[String]) -> Result<Value, Report> {
    let (mut sources, mut findings) = (Sources::default(), Vec::new());
    let lines = settings.iter().map(|(key, value)| line((&toml_text::key(key), value)) + "\n");
    let source = sources.add("set", lines.collect::<String>());
    if let Some(mut tree) = Tree::parse(&sources, source, &mut findings) {
        for text in set {
            overrides::set(&mut tree, &mut sources, text, None, &mut findings);
        }
        if findings.is_empty() {
            return Ok(tree.to_json());
        }
    }
    Err(Report::new(sources, findings))
}

/// Formats a setting in `--set` syntax.
pub(super) fn line((key, value): (&String, &Value)) -> String {
    format!("{key}={}", toml_text::value(value))
}

/// Pairs expectations with their paths in the file.
fn expects<'t>(
    list: Option<&'t [ExpectTable]>,
    path: &Path,
) -> impl Iterator<Item = (Path, &'t ExpectTable)> + use<'t> {
    let list = list.unwrap_or_default().iter().enumerate();
    let path = path.step(Step::Key("expect".to_owned()));
    list.map(move |(at, one)| (path.item(at), one))
}
