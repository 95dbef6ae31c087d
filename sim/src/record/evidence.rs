//! The evidence behind a verdict, the warnings that qualify it, and the metrics that the protocol
//! highlights (its *key figures*).
//!
//! They are stored in [`RunSummary::metrics`] under a reserved prefix, which only this module uses
//! (`docs/decisions/0008-extending-released-types.md`).

use std::fmt;
use std::ops::Bound;

use rehearsal_core::sort::CompactSort;
use serde::{Deserialize, Serialize};

use super::{Measured, RunSummary, RunVerdict};
use crate::evidence::Evidence;
use crate::metrics::{MetricDefinitions, Metrics};
use crate::time::{SimTime, Span};

const PREFIX: &str = "evidence.";
/// The text after the property's name in the warning about an expected violation. Stored sweeps
/// contain it, so [`Warning::expected_violation`] must keep accepting it.
const AS_EXPECTED: &str = " violated, as expected";

/// The result of checking one property or expectation in a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Check {
    /// The property's name, or the expectation as written.
    pub name: String,
    /// The result.
    pub status: CheckStatus,
    /// The number of items examined, or `None` in a record that was stored without evidence.
    #[serde(flatten)]
    pub evidence: Option<Evidence>,
    /// The weaker guarantee that was checked in place of the named one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub checked_as: Option<String>,
}

/// The result of a [`Check`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum CheckStatus {
    /// The property or expectation was tested and holds.
    Holds,
    /// The property or expectation does not hold.
    Violated,
    /// The property is violated, and the scenario expects that.
    ViolatedAsExpected,
    /// The run neither confirmed nor refuted the property or expectation.
    Inconclusive,
    /// Nothing in the run tested the property.
    NotExercised,
}

/// A caveat that is reported with the verdict.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Warning {
    /// The description. It contains no numbers, so that equal warnings can be grouped across runs.
    pub text: String,
    /// The number of affected items, if applicable.
    pub count: Option<u64>,
    kind: WarningKind,
}

/// Determines where a [`Warning`] is shown. Not a stable API.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum WarningKind {
    /// A notable result, such as lost data.
    Outcome,
    /// A fault missed, or had an ordinary consequence. Runs with generated faults omit these.
    Fault,
    /// Some kind of work never succeeded, so the checks examined little.
    Coverage,
    /// The program under test misbehaved, whatever the faults were.
    Program,
}

impl WarningKind {
    /// The suffix of a stored warning's index. A warning without one is an outcome.
    const SUFFIXES: [(WarningKind, &str); 3] = [
        (WarningKind::Fault, ":fault"),
        (WarningKind::Coverage, ":coverage"),
        (WarningKind::Program, ":program"),
    ];
}

impl Warning {
    /// If `text` is the warning about an expected violation, returns the name of the violated
    /// property. It takes text because stored sweeps identify their warnings only by
    /// [`Warning::text`].
    #[doc(hidden)]
    pub fn expected_violation(text: &str) -> Option<&str> {
        text.strip_suffix(AS_EXPECTED)
    }

    /// Kept for compatibility. [`Warning::kind`] does not depend on the wording.
    #[doc(hidden)]
    pub fn is_about_missed_faults(text: &str) -> bool {
        ["faults never injected", "faults that hit no node"].contains(&text)
    }

    pub(crate) fn new(text: &str, count: Option<u64>, kind: WarningKind) -> Warning {
        Warning { text: text.to_owned(), count, kind }
    }

    /// The warning's kind. Not a stable API.
    #[doc(hidden)]
    pub fn kind(&self) -> WarningKind {
        self.kind
    }
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)?;
        self.count.map_or(Ok(()), |count| write!(f, ": {count}"))
    }
}

/// A metric that the protocol highlights in summaries and reports.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct KeyFigure {
    /// The display label.
    pub label: String,
    /// The metric's name in [`RunSummary::metrics`].
    pub metric: String,
    /// The metric's value.
    pub value: i64,
}

impl KeyFigure {
    /// For a metric in thousandths, the label without that unit and the value as a decimal number.
    #[doc(hidden)]
    pub fn decimal(&self) -> Option<(&str, String)> {
        let label = self.label.trim_end_matches(" (thousandths)");
        let value = || format!("{:.2}", self.value as f64 / 1000.0);
        (self.metric.ends_with("_milli") && label != self.label).then(|| (label, value()))
    }
}

/// Stores evidence among a run's metrics.
pub(crate) struct EvidenceWriter<'a>(pub(crate) &'a mut Metrics);

impl EvidenceWriter<'_> {
    pub(crate) fn property(&mut self, name: &str, evidence: &Evidence) {
        self.put("property|", name, &evidence.unit, evidence.count);
    }

    pub(crate) fn expectation(&mut self, index: usize, evidence: &Evidence) {
        self.put("expectation|", &index.to_string(), &evidence.unit, evidence.count);
    }

    /// Stores that an expectation requires a violation of `property`.
    pub(crate) fn violates(&mut self, index: usize, property: &str) {
        self.put("violates|", &index.to_string(), property, 0);
    }

    /// Marks a property as not shown to hold, even if no violation is reported for it. Also used to
    /// mark a highlighted metric (`KeyFigure`) as not evaluated.
    pub(crate) fn undecided(&mut self, property: &str) {
        self.put("undecided|", property, "", 0);
    }

    pub(crate) fn checked_as(&mut self, property: &str, guarantee: &str) {
        self.put("checked_as|", property, guarantee, 0);
    }

    pub(crate) fn warning(&mut self, index: usize, warning: &Warning) {
        let suffix = WarningKind::SUFFIXES.iter().find(|(kind, _)| *kind == warning.kind);
        let index = format!("{index}{}", suffix.map_or("", |(_, suffix)| suffix));
        self.put("warning|", &index, &warning.text, warning.count.unwrap_or(0));
    }

    /// Stores that the run's faults were generated.
    pub(crate) fn generated(&mut self) {
        self.put("generated|", "", "", 0);
    }

    pub(crate) fn label(&mut self, property: &str, label: &str) {
        self.put("label|", property, label, 0);
    }

    /// Stores the number of checks that are undecided only because a fault had no effect with this
    /// seed.
    pub(crate) fn missed_faults(&mut self, count: u64) {
        self.put("missed_faults|", "", "", count);
    }

    /// Stores the start of a stall at the end of the run, and the age of the oldest pending operation.
    pub(crate) fn liveness(&mut self, stalled_since: Option<SimTime>, pending: Option<Span>) {
        if let Some(since) = &stalled_since {
            self.put("stalled_since|", "", "", since.0);
        }
        if let Some(age) = &pending {
            self.put("pending|", "", "", age.0);
        }
    }

    pub(crate) fn unserved(&mut self) {
        self.put("unserved|", "", "", 0);
    }

    /// Stores whether the operations put the faults to the test.
    pub(crate) fn exposure(&mut self, was_idle: bool, is_read_back: Option<bool>) {
        if was_idle {
            self.put("idle_under_faults|", "", "", 0);
        }
        if let Some(is) = &is_read_back {
            self.put("read_back|", "", "", u64::from(*is));
        }
    }

    pub(crate) fn key_figure(&mut self, index: u64, metric: &str, label: &str) {
        self.put("figure|", metric, label, index);
    }

    pub(crate) fn no_data(&mut self, metric: &str) {
        self.put("no_data|", metric, "", 0);
    }

    pub(crate) fn definitions(&mut self, definitions: &MetricDefinitions) {
        self.put("definition|", "", &definitions.text(), 0);
    }

    pub(crate) fn harness(&mut self, module: &str, entry: &str) {
        self.put("harness|", module, entry, 0);
    }

    pub(super) fn put(&mut self, kind: &str, subject: &str, text: &str, count: u64) {
        let key = [PREFIX, kind, subject, "|", text].concat();
        self.0.insert(key.into(), i64::try_from(count).unwrap_or(i64::MAX));
    }
}

impl RunSummary {
    /// Removes a property that examined nothing from the list of checks. Not a stable API.
    #[doc(hidden)]
    pub fn omit_if_unexercised(&mut self, property: &str) {
        let start = [PREFIX, "property|", property, "|"].concat();
        self.metrics.retain(|key, count| *count > 0 || !key.starts_with(&start));
    }

    /// The metrics that the simulator and the protocol counted, without the stored evidence.
    pub fn counters(&self) -> impl Iterator<Item = (&str, i64)> {
        let all = self.metrics.iter().map(|(name, value)| (name.as_ref(), *value));
        all.filter(|(name, _)| !name.starts_with(PREFIX))
    }

    /// Returns a metric's value, unless the metric is marked as not evaluated in this run.
    #[doc(hidden)]
    pub fn evaluated_metric(&self, name: &str) -> Option<&i64> {
        let marker = [PREFIX, "undecided|", name, "|"].concat();
        self.metrics.get(name).filter(|_| !self.metrics.contains_key(&*marker))
    }

    /// The protocol's [highlighted metrics](crate::protocol::Protocol::KEY_FIGURES), in the order
    /// of their declaration. Maxima and durations that were never measured are left out.
    pub fn key_figures(&self) -> Vec<KeyFigure> {
        let mut stored: Vec<_> = self.stored("figure|").collect();
        stored.compact_sort_by_key(|(.., index)| *index);
        let figure = |(metric, label, _): (&str, &str, u64)| {
            let value = *self.metrics.get(metric)?;
            let is_unset = value == 0
                && (metric.ends_with("_max")
                    || metric.ends_with("_ns")
                    || self.stored("no_data|").any(|(of, ..)| of == metric));
            (!is_unset).then(|| KeyFigure {
                label: label.to_owned(),
                metric: metric.to_owned(),
                value,
            })
        };
        stored.into_iter().filter_map(figure).collect()
    }

    /// The protocol's invariants and `progress`, sorted by name.
    pub fn property_checks(&self) -> Vec<Check> {
        let check = |(name, unit, count): (&str, &str, u64)| {
            let status = if self.violations.iter().any(|violation| violation.property == name) {
                CheckStatus::Violated
            } else if self.expected_violations().any(|expected| expected == name) {
                CheckStatus::ViolatedAsExpected
            } else if count == 0 {
                CheckStatus::NotExercised
            } else if self.stored("undecided|").any(|(of, ..)| of == name) {
                CheckStatus::Inconclusive
            } else {
                CheckStatus::Holds
            };
            self.check(name, status, Some((unit, count)))
        };
        self.stored("property|").map(check).collect()
    }

    /// One check for each of [`RunSummary::expectations`].
    pub fn expectation_checks(&self) -> Vec<Check> {
        let checks = self.expectations.iter().enumerate().map(|(index, measured)| {
            let status = match measured.holds {
                Some(true) => CheckStatus::Holds,
                Some(false) => CheckStatus::Violated,
                None => CheckStatus::Inconclusive,
            };
            let stored = self.stored("expectation|").find(|(of, ..)| of.parse() == Ok(index));
            self.check(&measured.expect, status, stored.map(|(_, unit, count)| (unit, count)))
        });
        checks.collect()
    }

    /// Whether the run is inconclusive only because scripted faults happened to have no effect with
    /// this seed.
    #[doc(hidden)]
    pub fn only_missed_faults(&self) -> bool {
        let undecided = self.expectations.iter().filter(|one| one.holds.is_none()).count() as u64;
        self.verdict == RunVerdict::Inconclusive
            && self.stored("missed_faults|").any(|(.., count)| count == undecided)
    }

    /// The start of the oldest stall, total or partial, at the end of the run. Not a stable API.
    #[doc(hidden)]
    pub fn stalled_since(&self) -> Option<SimTime> {
        self.stored("stalled_since|").next().map(|(.., since)| SimTime(since))
    }

    /// Whether a client, kind of operation or key never succeeded, although no fault explains that.
    /// Not a stable API.
    #[doc(hidden)]
    pub fn has_unserved_operations(&self) -> bool {
        self.stored("unserved|").next().is_some()
    }

    /// How long the oldest pending operation had waited at the end of the run. Not a stable API.
    #[doc(hidden)]
    pub fn longest_pending(&self) -> Option<Span> {
        self.stored("pending|").next().map(|(.., age)| Span(age))
    }

    /// The same wait, if it is long enough to make the latency of the successful operations
    /// misleading. Not a stable API.
    #[doc(hidden)]
    pub fn pending_beyond_max_latency(&self) -> Option<Span> {
        let latency = &self.latency_ns;
        self.longest_pending().filter(|age| latency.count > 0 && age.0 / 2 > latency.max)
    }

    /// Whether no successful operation overlapped the period of faults. Not a stable API.
    #[doc(hidden)]
    pub fn was_idle_under_faults(&self) -> bool {
        self.stored("idle_under_faults|").next().is_some()
    }

    /// Whether data was read back after the last restart, if there was data to lose. Not a stable API.
    #[doc(hidden)]
    pub fn is_read_back(&self) -> Option<bool> {
        self.stored("read_back|").next().map(|(.., count)| count > 0)
    }

    /// The arguments of [`Assessment::harness`](crate::assessment::Assessment::harness), if any.
    #[doc(hidden)]
    pub fn harness(&self) -> Option<(&str, &str)> {
        self.stored("harness|").next().map(|(module, entry, _)| (module, entry))
    }

    /// The properties that were violated as the scenario expects.
    pub fn expected_violations(&self) -> impl Iterator<Item = &str> {
        let met = self.expectations.iter().enumerate().filter(|(_, one)| one.holds == Some(true));
        met.filter_map(|(index, _)| self.property_to_violate(index))
    }

    /// If the entry of [`RunSummary::expectations`] at `index` expects a violation, the property's
    /// name.
    pub fn property_to_violate(&self, index: usize) -> Option<&str> {
        let mut stored = self.stored("violates|").peekable();
        if stored.peek().is_some() {
            return stored
                .find(|(of, ..)| of.parse() == Ok(index))
                .map(|(_, property, _)| property);
        }
        // Records of version 0.1.0 have only the expectation's text.
        self.expectations.get(index)?.expect.strip_prefix("violates = \"")?.split('"').next()
    }

    /// Returns the caveats to report with the verdict, the most important first.
    pub fn warnings(&self) -> Vec<Warning> {
        let mut all = Vec::new();
        let mut add = |text: &str, count: u64, kind| {
            all.push(Warning::new(text, (count > 0).then_some(count), kind));
        };
        for property in self.expected_violations() {
            add(&format!("{property}{AS_EXPECTED}"), 0, WarningKind::Outcome);
        }
        if self.operations.called > 0 && self.operations.ok == 0 {
            add("no operation succeeded", 0, WarningKind::Coverage);
        } else if self.legally_stuck.is_some() {
            add("operations were stalled at the end", 0, WarningKind::Outcome);
        }
        for (index, text, count) in self.stored("warning|") {
            let kind = WarningKind::SUFFIXES.iter().find(|(_, suffix)| index.ends_with(suffix));
            add(text, count, kind.map_or(WarningKind::Outcome, |(kind, _)| *kind));
        }
        if let Some(missed @ 1..) = self.metrics.get("faults_missed") {
            add("faults that hit no node", missed.unsigned_abs(), WarningKind::Fault);
        }
        if self.stored("generated|").next().is_some() {
            all.retain(|warning| warning.kind != WarningKind::Fault);
        }
        all
    }

    /// Replaces the released names of properties with their standard names, for display. Not a
    /// stable API.
    #[doc(hidden)]
    pub fn labelled(&self, text: &str) -> String {
        let labels = self.stored("label|");
        labels.fold(text.to_owned(), |text, (name, label, _)| text.replace(name, label))
    }

    /// A property's standard name. Not a stable API.
    #[doc(hidden)]
    pub fn label<'a>(&'a self, property: &'a str) -> &'a str {
        self.stored("label|").find(|(name, ..)| *name == property).map_or(property, |found| found.1)
    }

    /// A property's standard name, followed by its name in JSON if that differs. Not a stable API.
    #[doc(hidden)]
    pub fn property_title(&self, name: &str) -> String {
        let label = self.labelled(name);
        if label == name { label } else { format!("{label} ({name})") }
    }

    /// The verdict's reason and the [warnings](RunSummary::warnings), in one line.
    pub fn headline(&self) -> String {
        let mut parts = Vec::new();
        for violation in &self.violations {
            parts.push(format!("{} violated", violation.property));
        }
        parts.dedup();
        parts.extend(self.warnings().iter().map(Warning::to_string));
        let expectations = |holds| {
            let all = self.expectations.iter().filter(|measured| measured.holds == holds);
            Evidence::new(all.count() as u64, "expectations")
        };
        match self.verdict {
            RunVerdict::Fail if self.violations.is_empty() => {
                parts.insert(0, format!("{} not met", expectations(Some(false))));
            }
            RunVerdict::Inconclusive => parts.push(format!("{} undecided", expectations(None))),
            RunVerdict::Pass if parts.is_empty() => {
                let checks = self.property_checks();
                let held = checks.iter().filter(|check| check.status == CheckStatus::Holds);
                let counts =
                    [expectations(Some(true)), Evidence::new(held.count() as u64, "properties")];
                let held = counts.iter().filter(|held| held.count > 0).map(Evidence::to_string);
                return match held.collect::<Vec<_>>().join(" and ").as_str() {
                    "" => "no violation found".to_owned(),
                    held => format!("{held} held"),
                };
            }
            _ => {}
        }
        parts.join("; ")
    }

    fn check(&self, name: &str, status: CheckStatus, evidence: Option<(&str, u64)>) -> Check {
        let property = Some(Measured::key_of(name)).filter(|_| status == CheckStatus::Holds);
        let weaker = self.stored("checked_as|").find(|(of, ..)| Some(*of) == property);
        Check {
            name: name.to_owned(),
            status,
            evidence: evidence
                .map(|(unit, count)| Evidence { count, unit: unit.to_owned().into() }),
            checked_as: weaker.map(|(_, guarantee, _)| guarantee.to_owned()),
        }
    }

    /// The subject, text and count of each stored entry of a kind.
    pub(super) fn stored(&self, kind: &'static str) -> impl Iterator<Item = (&str, &str, u64)> {
        let first = [PREFIX, kind].concat();
        let entries = self.metrics.range::<str, _>((Bound::Included(&*first), Bound::Unbounded));
        entries.map_while(move |(key, count)| {
            let (subject, text) = key.strip_prefix(PREFIX)?.strip_prefix(kind)?.split_once('|')?;
            Some((subject, text, count.unsigned_abs()))
        })
    }
}
