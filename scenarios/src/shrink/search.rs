//! Runs shrink candidates within a budget, and keeps each one that reproduces the original
//! violation.

use std::collections::BTreeSet;

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::Plan;
use rehearsal_sim::record::{Health, Record, Violation};
use serde_json::json;

use super::candidate::Candidate;
use super::{Budget, Runner, ShrinkCost, Size, StopReason};
use crate::control::{Control, has_bugs, is_same_failure, without_bugs};
use crate::generated::Generated;
use crate::load::Loaded;
use crate::load::load_candidate;
use crate::report::Severity;
use crate::sizes::Sizes;

/// The smallest failing scenario so far, with its plan and run record.
#[derive(Clone)]
pub(super) struct Best {
    pub(super) candidate: Candidate,
    pub(super) plan: Plan,
    pub(super) record: Record,
}

impl Best {
    /// Returns the number of fault injections and recoveries in the run.
    pub(super) fn fault_operations(&self) -> u64 {
        Size::of(&self.plan, &self.record).fault_operations
    }

    /// Returns the simulated time at which the run ended, in nanoseconds.
    pub(super) fn end(&self) -> u64 {
        self.record.head.virtual_ns
    }
}

/// The state of a shrink search.
pub(super) struct ShrinkSearch<'a> {
    pub(super) entry: Entry,
    catalog: &'a [Entry],
    name: &'a str,
    /// The original violation, which every candidate must reproduce.
    pub(super) goal: Violation,
    /// The result of running the best scenario without its planted bug. A candidate's control run
    /// must be at least as conclusive. `None` if the original has no planted bug.
    pub(super) control: Option<Control>,
    pub(super) sizes: Option<Sizes>,
    generated: Generated,
    /// The number of warnings about the original scenario. A candidate must not have more, which
    /// keeps it within the configurations that the protocol supports.
    warnings: usize,
    /// The original run's number of fault operations. Expanding a recurring fault must not exceed
    /// it.
    pub(super) max_fault_operations: u64,
    runner: &'a mut dyn Runner,
    pub(super) budget: Budget,
    pub(super) spent: ShrinkCost,
    /// The texts of rejected candidates, so that none is run twice.
    tried: BTreeSet<String>,
    pub(super) best: Best,
    /// Why the search stopped, or `None` while it continues.
    pub(super) ended: Option<StopReason>,
}

impl<'a> ShrinkSearch<'a> {
    pub(super) fn new(
        (name, catalog): (&'a str, &'a [Entry]),
        loaded: &Loaded,
        (candidate, record): (Candidate, Record),
        goal: Violation,
        (budget, runner): (Budget, &'a mut dyn Runner),
    ) -> ShrinkSearch<'a> {
        let best = Best { candidate, plan: loaded.plan.clone(), record };
        let mut search = ShrinkSearch {
            entry: loaded.entry,
            catalog,
            name,
            goal,
            control: None,
            generated: loaded.generated,
            sizes: loaded.sizes.clone(),
            warnings: warnings(loaded),
            max_fault_operations: best.fault_operations(),
            runner,
            budget,
            spent: ShrinkCost { runs: 1, events: best.record.head.events },
            tried: BTreeSet::new(),
            best,
            ended: None,
        };
        if has_bugs(&loaded.plan) {
            search.control = search.run_control(&loaded.plan);
        }
        search
    }

    /// Runs a failing plan without its planted bug, outside the budget. `None` if the runner stops.
    fn run_control(&mut self, plan: &Plan) -> Option<Control> {
        if !has_bugs(plan) {
            return Some(Control::FailsAlike);
        }
        let Some(record) = self.runner.run(&without_bugs(plan)) else {
            self.ended = Some(StopReason::Stopped);
            return None;
        };
        Some(Control::of(&record.head, &self.goal))
    }

    pub(super) fn is_storm(&self) -> bool {
        self.goal.property == "message_storm"
    }

    /// Returns the violation in `record` that matches the original one, if any.
    fn reproduced<'r>(&self, record: &'r Record) -> Option<&'r Violation> {
        record.head.violations.iter().find(|one| is_same_failure(one, &self.goal))
    }

    /// Runs a candidate and makes it the best scenario if it reproduces the violation. Returns
    /// whether it did. Once the search has stopped, this returns `false` without running anything.
    pub(super) fn attempt(&mut self, candidate: &Candidate) -> bool {
        self.attempt_if(candidate, |_, _| true)
    }

    /// Like [`Self::attempt`], but also requires `is_smaller(best, candidate)`. Use it when only
    /// the run shows whether a candidate is an improvement.
    pub(super) fn attempt_if(
        &mut self,
        candidate: &Candidate,
        is_smaller: impl Fn(&Best, &Best) -> bool,
    ) -> bool {
        if self.ended.is_some() || *candidate == self.best.candidate {
            return false;
        }
        // These are guarantees that the protocol may rely on. Without them, there are more faults.
        for (key, guarantee) in [("order", json!("fifo")), ("connections", json!(true))] {
            let has = |candidate: &Candidate| candidate.get(&["network", key]) == Some(&guarantee);
            if has(&self.best.candidate) && !has(candidate) {
                return false;
            }
        }
        let text = candidate.text();
        if self.tried.contains(&text) {
            return false;
        }
        let kept = self.attempt_text(candidate, &text, is_smaller);
        if !kept && self.ended.is_none() {
            self.tried.insert(text);
        }
        kept
    }

    /// Calls `attempts`, and restores the previous best scenario if it returns `false`.
    pub(super) fn tentatively(
        &mut self,
        attempts: impl FnOnce(&mut ShrinkSearch<'a>) -> bool,
    ) -> bool {
        let (best, control) = (self.best.clone(), self.control);
        let is_kept = attempts(self);
        if !is_kept && self.best.candidate != best.candidate {
            self.tried.insert(self.best.candidate.text());
            (self.best, self.control) = (best, control);
            self.report_progress();
        }
        is_kept
    }

    /// Tries to remove the value at `path`. Returns `false` if it is absent or needed for the
    /// failure.
    pub(super) fn attempt_without(&mut self, path: &[&str]) -> bool {
        let candidate = self.best.candidate.without(path);
        candidate.is_some_and(|candidate| self.attempt(&candidate))
    }

    fn attempt_text(
        &mut self,
        candidate: &Candidate,
        text: &str,
        is_smaller: impl Fn(&Best, &Best) -> bool,
    ) -> bool {
        let Ok(mut loaded) = load_candidate(text, self.name, self.catalog) else {
            return false;
        };
        // A corrected program may depend on the names of its nodes.
        let first_name = |plan: &Plan| self.entry.node_name(&plan.config, (0, 1, 1));
        if warnings(&loaded) > self.warnings
            || first_name(&loaded.plan) != first_name(&self.best.plan)
        {
            return false;
        }
        if !self.has_budget() {
            return false;
        }
        // A candidate may start a message storm, which would use up the budget in one run.
        let limit = loaded.plan.limits.in_flight;
        if !self.is_storm() {
            loaded.plan.limits.in_flight = limit.min(self.best.record.head.messages.sent + 1_000);
        }
        let Some(record) = self.runner.run(&loaded.plan) else {
            self.ended = Some(StopReason::Stopped);
            return false;
        };
        loaded.plan.limits.in_flight = limit;
        self.charge(&record);
        if self.reproduced(&record).is_none() {
            return false;
        }
        // A run that stalls without a quorum is a different failure from a liveness bug. Not every
        // protocol reports a missing quorum.
        let is_stall = self.goal.property == "progress";
        let is_stuck = |record: &Record| {
            record.head.legally_stuck.is_some() || (is_stall && ends_without_majority(record))
        };
        if is_stuck(&record) && !is_stuck(&self.best.record) {
            return false;
        }
        let next = Best { candidate: candidate.clone(), plan: loaded.plan, record };
        if !is_smaller(&self.best, &next) {
            return false;
        }
        if let Some(before) = self.control {
            match self.run_control(&next.plan) {
                Some(control) if control <= before => self.control = Some(control),
                _ => return false,
            }
        }
        self.best = next;
        self.report_progress();
        true
    }

    /// Returns whether the search may continue, and stops it if the budget is exhausted.
    fn has_budget(&mut self) -> bool {
        if self.spent.runs >= self.budget.runs || self.spent.events >= self.budget.events {
            self.ended.get_or_insert(StopReason::Budget);
        }
        self.ended.is_none()
    }

    fn charge(&mut self, record: &Record) {
        self.spent.runs += 1;
        self.spent.events = self.spent.events.saturating_add(record.head.events);
    }

    /// Like [`ShrinkSearch::trace`], but counts as a run of the search.
    pub(super) fn trace_within_budget(&mut self) -> Option<Record> {
        self.has_budget().then(|| self.trace())?.inspect(|record| self.charge(record))
    }

    /// Reports the best scenario and the cost so far to the runner.
    pub(super) fn report_progress(&mut self) {
        let size = self.size();
        self.runner.smaller(&self.text(&self.best.candidate), &size, self.spent);
    }

    /// Formats a candidate as a scenario file. It keeps the permitted cluster sizes, so that the
    /// file can be shrunk again.
    pub(super) fn text(&self, candidate: &Candidate) -> String {
        candidate.text_with(self.sizes.as_ref(), self.generated)
    }

    /// Returns the size of the best scenario.
    pub(super) fn size(&self) -> Size {
        Size::of(&self.best.plan, &self.best.record)
    }

    /// Returns the violation in the best scenario's run.
    pub(super) fn violation(&self) -> &Violation {
        self.reproduced(&self.best.record).expect("the best scenario reproduces the violation")
    }

    /// Reruns the best scenario with a trace. Returns `None` if the runner declines or the
    /// violation does not recur.
    pub(super) fn trace(&mut self) -> Option<Record> {
        let traced = self.runner.trace(&self.best.plan)?;
        self.reproduced(&traced).is_some().then_some(traced)
    }
}

fn warnings(loaded: &Loaded) -> usize {
    let findings = loaded.remarks.findings().iter();
    findings.filter(|finding| finding.severity() == Severity::Warning).count()
}

/// Whether half of the first role's nodes are not running at the end of a run.
fn ends_without_majority(record: &Record) -> bool {
    let servers = record.nodes.iter().take_while(|node| node.role == record.nodes[0].role).count();
    let is_down = |node: &u32| {
        let last = record.standings.iter().rfind(|change| change.node == *node);
        last.is_some_and(|change| change.health != Health::Up)
    };
    2 * (0..).take(servers).filter(is_down).count() >= servers
}
