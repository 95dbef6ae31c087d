//! Verdicts, warnings, evidence and failures summed over many runs.

use std::collections::BTreeMap;

use maud::{Markup, html};
use rehearsal_sim::invariant::Evidence;
use rehearsal_sim::record::{Measured, RunSummary, RunVerdict, Warning};

use super::parts::{Headline, commands, scrollable};
use crate::format::{count, plural};

/// The results of many runs.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Outcomes {
    /// The numbers of passed, failed and inconclusive runs.
    pub verdicts: [u64; 3],
    /// The number of runs that were inconclusive only because they did not exercise a check that
    /// other runs did.
    pub unexercised: u64,
    /// The number of runs with each warning.
    pub warnings: BTreeMap<String, u64>,
    /// Reasons why the set of runs fails as a whole, such as a coverage target that no run reached.
    pub errors: Vec<String>,
    /// For each check, the number of runs that exercised it and the total number of items examined.
    evidence: BTreeMap<String, (u64, Evidence)>,
}

impl Outcomes {
    /// Records that `runs` runs exercised a check, and examined `items` of `unit` in total.
    pub fn add_evidence(&mut self, check: &str, runs: u64, items: u64, unit: &str) {
        let entry = self.evidence.entry(check.to_owned());
        let (exercised, total) = entry.or_insert((0, Evidence::new(0, "")));
        if *exercised == 0 {
            total.unit = unit.to_owned().into();
        }
        *exercised += runs;
        total.count = total.count.saturating_add(items);
    }

    pub(crate) fn add_run(&mut self, head: &RunSummary) {
        self.verdicts[head.verdict as usize] += 1;
        for warning in head.warnings() {
            *self.warnings.entry(head.labelled(&warning.text)).or_default() += 1;
        }
        let mut checks = BTreeMap::new();
        for check in [head.property_checks(), head.expectation_checks()].concat() {
            let name = match check.checked_as {
                Some(guarantee) => format!("{guarantee}, in place of {}", check.name),
                None => check.name,
            };
            checks.extend(check.evidence.map(|evidence| (head.labelled(&name), evidence)));
        }
        for (name, evidence) in checks {
            self.add_evidence(&name, evidence.count.min(1), evidence.count, &evidence.unit);
        }
    }

    pub(crate) fn add(&mut self, other: &Outcomes) {
        self.verdicts = [0, 1, 2].map(|at| self.verdicts[at] + other.verdicts[at]);
        self.unexercised += other.unexercised;
        self.errors.extend_from_slice(&other.errors);
        for (text, runs) in &other.warnings {
            *self.warnings.entry(text.clone()).or_default() += runs;
        }
        for (check, (runs, total)) in &other.evidence {
            self.add_evidence(check, *runs, total.count, &total.unit);
        }
    }

    /// The properties that were violated as the scenario expects.
    pub(crate) fn expected_violations(&self) -> impl Iterator<Item = &str> {
        self.warnings.keys().filter_map(|text| Warning::expected_violation(text))
    }

    /// Whether a property was exercised and never violated, and every run passed.
    pub(crate) fn held(&self, property: &str) -> bool {
        let is_about =
            |check: &str| check == property || Measured::required_property(check) == Some(property);
        self.verdicts[1..] == [0, 0]
            && self.expected_violations().all(|violated| violated != property)
            && self.evidence.iter().any(|(check, (runs, _))| is_about(check) && *runs > 0)
    }

    /// The name of each check: a property's name, or an expectation's source text.
    pub(crate) fn checks(&self) -> impl Iterator<Item = &str> {
        self.evidence.keys().map(String::as_str)
    }

    /// Formats `runs` relative to the total, such as `3 of 10 runs`.
    fn share(&self, runs: u64) -> String {
        format!("{} of {}", count(runs), plural(self.verdicts.iter().sum(), "run"))
    }

    /// The headline, followed by the warnings.
    pub(crate) fn header(&self, title: &str, facts: &[(&str, &str)], answer: &str) -> Markup {
        let [passed, failed, inconclusive] = self.verdicts;
        let (verdict, detail) = match [passed, failed, inconclusive - self.unexercised] {
            [_, failed @ (1..), _] => (RunVerdict::Fail, self.share(failed)),
            _ if !self.errors.is_empty() => (RunVerdict::Fail, String::new()),
            [_, _, undecided @ (1..)] => (RunVerdict::Inconclusive, self.share(undecided)),
            [passed, ..] => (RunVerdict::Pass, self.share(passed)),
        };
        let has_warnings = !self.warnings.is_empty();
        html! {
            header {
                (Headline { title, facts, verdict, detail: &detail, has_warnings }.draw())
                p class="lead" { (answer) }
                @for error in &self.errors { p class="violation" { (error) } }
                @if has_warnings {
                    div class="note" {
                        @for (text, runs) in &self.warnings {
                            p { strong { "Warning: " } (text) " (in " (self.share(*runs)) ")" }
                        }
                    }
                }
                @if let unpassed @ 1.. = self.verdicts[1] + self.verdicts[2] - self.unexercised {
                    p { a href="#failures" { (plural(unpassed, "run")) " did not pass." } }
                }
            }
        }
    }

    pub(crate) fn evidence_table(&self) -> Markup {
        let headings = html! { @for name in ["Check", "Exercised in", "Examined"] { th scope="col" { (name) } } };
        let rows = html! {
            @for (check, (runs, total)) in &self.evidence {
                tr {
                    td { code { (check) } }
                    td class="short" { (self.share(*runs)) }
                    td { @if *runs == 0 { "not exercised" } @else { (total.to_string()) } }
                }
            }
        };
        html! {
            @if !self.evidence.is_empty() {
                section id="evidence" { h2 { "Evidence" } (scrollable("Evidence", &headings, &rows)) }
            }
        }
    }

    /// The section on runs that did not pass. `cards` describe some of them.
    pub(crate) fn failures(&self, cards: &[Markup], appendix: &Markup) -> Markup {
        let total = self.verdicts[1] + self.verdicts[2] - self.unexercised;
        html! {
            @if total > 0 {
                section id="failures" {
                    h2 { "Runs that did not pass" }
                    @for card in cards { (card) }
                    @if total > cards.len() as u64 {
                        p class="nothing" { "Showing " (cards.len()) " of " (count(total)) "." }
                    }
                    (appendix)
                }
            }
        }
    }
}

/// Renders the card for a run that did not pass. `point` and `minimal` may be empty.
pub(crate) fn failure_card(run: &Failure, point: &str, minimal: &str) -> Markup {
    let verdict = match run.verdict {
        RunVerdict::Fail => "✗ failed",
        RunVerdict::Inconclusive => "? inconclusive",
        RunVerdict::Pass => "✓ passed",
    };
    html! {
        div class="violation" {
            p class="property" { strong { "Seed " (run.seed) } " " span class="kind" { (verdict) } }
            @if !point.is_empty() { p class="where" { (point) } }
            p class="message" { (run.what) }
            (commands(&[("reproduce", &run.reproduce), ("minimal", minimal)]))
        }
    }
}

/// A run that did not pass.
#[derive(Clone, Debug)]
pub struct Failure {
    /// The run's seed.
    pub seed: u64,
    /// Whether the run failed or was inconclusive.
    pub verdict: RunVerdict,
    /// A description of the violation, or of the inconclusive check.
    pub what: String,
    /// The command that reproduces the run.
    pub reproduce: String,
}
