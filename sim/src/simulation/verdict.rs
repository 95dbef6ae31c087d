//! Computes the verdict of a run from its properties and expectations.

use super::engine::Engine;
use super::expectations::{Finding, NO_SERVER, Results};
use super::faults::Ineffective;
use super::progress::Progress;
use super::run::RunOutcome;
use crate::assessment::{Assessment, JobStatus};
use crate::check::{Budget, Verdict};
use crate::plan::{Expect, OnMiss, RunOptions};
use crate::record::{EvidenceWriter, Measured, RunVerdict, Violation, ViolationKind, WarningKind};
use crate::time::Span;

/// The property that the linearizability checker decides.
pub(crate) const LINEARIZABLE: &str = "linearizable";

const NOT_READ_BACK: &str =
    "nothing was read back after the last restart, so durability is untested";

/// A process that exits this often is in a restart loop.
const RESTART_LOOP: u32 = 3;

/// For this long after a fault, failures count as ordinary recovery and not as a collapse.
const RECOVERY: Span = Span::secs(10);

impl<'a> dyn Engine<'a> + '_ {
    pub(super) fn compute_verdict(&mut self, options: &RunOptions) -> RunOutcome {
        let mut results = self.results(options);
        let expectations = &self.plan().expectations;
        let findings: Vec<Finding> =
            expectations.iter().map(|expectation| self.measure(expectation, &results)).collect();
        let mut ineffective =
            if self.is_cut_short() { Vec::new() } else { self.ineffective_faults() };
        self.add_warnings(&mut results, &ineffective);
        self.store_evidence(&mut results, &findings);
        self.store_work(&mut results);
        self.store_steady_state(&mut results);
        let output_period = results.output.take().filter(|one| one.is_main).map(|one| one.period);
        let untested = untested(&results);
        self.describe_metrics(&mut results.assessment);
        let Results { mut violations, progress, mut assessment, .. } = results;
        let mut measured = Vec::new();
        let mut add = |expect: &str, found: &str, holds| {
            measured.push(Measured {
                expect: expect.to_owned(),
                measured: found.to_owned(),
                holds,
            });
        };
        for (expectation, finding) in expectations.iter().zip(findings) {
            add(&expectation.text, &finding.measured, finding.holds);
            if let Expect::Violates(property) = &expectation.expect {
                violations.retain(|violation| violation.property != *property);
            }
        }
        if self.checker().bugs().has_unreached() && violations.is_empty() {
            let found = "never reached: this run says nothing about it";
            add("the planted bug's decision is reached", found, None);
        }
        if expectations.is_empty() && assessment.job == Some(JobStatus::Failed) {
            add("the job's results are checked", JobStatus::Failed.describe(), None);
        }
        if let Progress::TooEarly(why) = &progress
            && expectations.is_empty()
            && self.never_served()
        {
            add("an operation succeeds", why, None);
        }
        if let Some((expect, why)) = untested {
            add(expect, &why, None);
        }
        self.add_failed_expectations(&measured, &mut violations);
        if !expectations.is_empty() && violations.is_empty() {
            let must_act = self.plan().fault_check().on_miss == OnMiss::Inconclusive;
            ineffective.retain(|fault| must_act || !fault.is_by_chance);
            add_ineffective(ineffective, &mut measured, &mut assessment);
        }
        let verdict = if !violations.is_empty() {
            RunVerdict::Fail
        } else if measured.iter().any(|m| m.holds.is_none()) {
            RunVerdict::Inconclusive
        } else {
            RunVerdict::Pass
        };
        let missing_quorum = match progress {
            Progress::Excused(why) => Some(why),
            _ => None,
        };
        RunOutcome {
            verdict,
            violations,
            measured,
            missing_quorum,
            metrics: assessment.metrics,
            output_period,
        }
    }

    /// Checks the properties that are decided at the end of a run.
    fn results(&mut self, options: &RunOptions) -> Results {
        let budget = Budget { configurations: options.check_budget };
        let is_read = super::setup::reads_history(self.plan());
        let history = is_read.then(|| self.checker().linearizable(None, budget)).flatten();
        if let Some(Verdict::Fail(explanation)) = &history {
            // The checker prints the model's states with `Debug`, so convert them to readable
            // notation.
            let mut explanation = explanation.clone();
            for text in [&mut explanation.sentence, &mut explanation.expected] {
                *text = crate::record::readable(text).into_owned();
            }
            explanation.details.extend(self.env().compiled.caller_names(&explanation.bars));
            self.env_mut().violations.push(Violation {
                property: LINEARIZABLE.to_owned(),
                kind: ViolationKind::Safety,
                at_ns: explanation.at_ns,
                nodes: Vec::new(),
                message: explanation.sentence.clone(),
                citation: "Herlihy and Wing 1990, section 2".to_owned(),
                explanation: Some(explanation),
            });
        }
        let earlier = self.env().violations.len();
        let elapsed = Span(self.env().now.0);
        let mut assessment = Assessment::new(self.metrics(), self.plan().duration, elapsed);
        if self.no_server_ran() {
            assessment.warn_as(WarningKind::Coverage, NO_SERVER);
        }
        let (unmeasured, reason) = self.unmeasured_leadership();
        assessment.unchecked(unmeasured, reason);
        self.assess(&mut assessment);
        let stall = self.stall(&assessment);
        let progress = stall.as_ref().map_or(Progress::Fine, |stall| stall.progress.clone());
        if let Progress::Stuck(why) = &progress {
            let citation = "progress after the last fault";
            let why = why.clone();
            self.env_mut().violate("progress", ViolationKind::Liveness, &[], why, citation);
            // A stall comes before the violations of the final state, which it may have caused.
            self.env_mut().violations[earlier..].rotate_right(1);
        }
        let violations = std::mem::take(&mut self.env_mut().violations);
        let mut invariants = self.checker().invariant_evidence();
        for (name, evidence) in &mut invariants {
            if violations.iter().any(|violation| violation.property == *name) {
                evidence.count = evidence.count.max(1);
            } else if assessment.why_unchecked(name).is_some() || self.no_server_ran() {
                evidence.count = 0;
            }
        }
        let output = self.measure_output(&mut assessment);
        let checks_replies = assessment.weaker.iter().all(|(name, _)| *name != LINEARIZABLE);
        let is_checked = history.is_some() && checks_replies && !self.is_cut_short();
        let restart = is_checked.then(|| self.last_restart()).flatten();
        let is_read_back = restart.and_then(|at| self.checker().is_read_back(at));
        Results {
            history,
            progress,
            stall,
            is_read_back,
            violations,
            invariants,
            assessment,
            output,
        }
    }

    /// Adds warnings about failures, restart loops, simulation limits and faults that had no
    /// effect.
    fn add_warnings(&self, results: &mut Results, ineffective: &[Ineffective]) {
        let (env, run) = (self.env(), &mut results.assessment);
        let is_calm =
            !self.has_lasting_fault() && !matches!(results.progress, Progress::Excused(_));
        let recovery =
            if env.fault_log.is_empty() { Span::ZERO } else { RECOVERY.max(self.longest_wait()) };
        let calm_since = is_calm.then(|| env.last_fault_end.after(recovery));
        run.warnings.extend(env.operation_log.failure_warning(calm_since, env.now));
        let looping = env.faults.exits.values().filter(|exits| **exits >= RESTART_LOOP);
        run.warn_fault_metric("stops_forced", "processes killed at the end of their grace period");
        if let Some(warning) = self.unfinished_rollout() {
            run.warn_as(WarningKind::Fault, &warning);
        }
        run.warn_fault_count("processes in a restart loop", looping.count() as u64);
        for violation in &results.violations {
            match violation.property.as_str() {
                "message_storm" => run.warn("`limits.in_flight` ended the simulation"),
                "queue_growth" => run.warn("`limits.waiting` ended the simulation"),
                _ => {}
            }
        }
        if let Some(Verdict::Inconclusive(_)) = results.history {
            run.warn("the linearizability check reached its limit");
        }
        run.warn_fault_metric(
            "damage_withheld",
            "disk damage withheld by the `disk.damage` budget",
        );
        for Ineffective { fault, .. } in ineffective {
            if !self.is_counted_as_missed(*fault) {
                run.warn(&format!("fault {} had no effect", fault + 1));
            }
        }
    }

    /// Warns about what a complete run left untested.
    fn warn_of_gaps(&self, results: &mut Results, findings: &[Finding], progress: &Finding) {
        let operations = self.env().operation_log.counts();
        let mut expectations = self.plan().expectations.iter();
        let checks_state =
            expectations.any(|it| matches!(it.expect, Expect::Metric { .. } | Expect::Holds(_)));
        let is_unseen = !checks_state && self.fault_after_operations(results).is_some();
        let run = &mut results.assessment;
        let mut checked = self.plan().expectations.iter().zip(findings);
        if checked.any(|(it, found)| {
            matches!(it.expect, Expect::RecoveredWithin(_)) && found.holds == Some(true)
        }) {
            self.recovery_warning()
                .into_iter()
                .for_each(|text| run.warn_as(WarningKind::Fault, text));
        }
        if is_unseen && self.env().workload.is_some() {
            run.warn_as(WarningKind::Coverage, "a fault began after the last operation");
        }
        if operations.ok > 0 && matches!(results.progress, Progress::TooEarly(_)) {
            run.warn(if results.stall.as_ref().is_some_and(|stall| stall.is_partial) {
                "some clients, kinds of operation or keys were not served at the end"
            } else {
                "operations were not succeeding at the end"
            });
        }
        if operations.ok > 1 && results.history.is_some() && self.checker().has_only_blind_writes()
        {
            run.warn_as(
                WarningKind::Coverage,
                "no read succeeded, so linearizability is barely tested",
            );
        } else if results.is_read_back == Some(false) && results.stall.is_none() {
            run.warn_as(WarningKind::Coverage, NOT_READ_BACK);
        }
        if operations.called == 0 && self.env().workload.is_some() {
            run.warn_as(WarningKind::Coverage, "the workload issued no operation");
        }
        let invariants = results.invariants.iter().map(|(_, evidence)| evidence);
        let mut all = invariants.chain(findings.iter().chain([progress]).map(|f| &f.evidence));
        if all.all(|evidence| evidence.count == 0) {
            run.warn_as(WarningKind::Coverage, "nothing was checked");
        }
        self.warn_of_faults_not_injected(run);
    }

    fn store_evidence(&self, results: &mut Results, findings: &[Finding]) {
        let progress = self.check_progress(results);
        if !self.is_cut_short() {
            self.warn_of_gaps(results, findings, &progress);
        }
        let run = &mut results.assessment;
        let (figures, unchecked): (Vec<_>, Vec<_>) = run
            .key_figures
            .iter()
            .copied()
            .partition(|(metric, _)| run.why_unchecked(metric).is_none());
        let mut writer = EvidenceWriter(&mut run.metrics);
        if self.plan().fault_check().is_generated {
            writer.generated();
        }
        for (metric, _) in &unchecked {
            writer.undecided(metric);
        }
        self.unmeasured_leadership().0.iter().for_each(|metric| writer.undecided(metric));
        for (index, (metric, label)) in (0..).zip(figures) {
            writer.key_figure(index, metric, label);
        }
        let oldest = self.env().operation_log.open().next();
        writer.liveness(
            results.stall.as_ref().map(|stall| stall.since),
            oldest.map(|row| self.now().since(row.called)),
        );
        if matches!(results.progress, Progress::Unserved(_)) {
            writer.unserved();
        }
        writer.exposure(self.was_idle_under_faults(), results.is_read_back);
        writer.property("progress", &progress.evidence);
        if progress.holds != Some(true) {
            writer.undecided("progress");
        }
        results.invariants.iter().for_each(|(name, evidence)| writer.property(name, evidence));
        run.weaker.iter().for_each(|(name, guarantee)| writer.checked_as(name, guarantee));
        for (index, finding) in findings.iter().enumerate() {
            writer.expectation(index, &finding.evidence);
        }
        for (index, expectation) in self.plan().expectations.iter().enumerate() {
            if let Expect::Violates(property) = &expectation.expect {
                writer.violates(index, property);
            }
        }
        for (index, warning) in run.warnings.iter().enumerate() {
            writer.warning(index, warning);
        }
    }

    /// Adds a violation for each failed expectation, unless the property that it names already has
    /// one.
    fn add_failed_expectations(&self, measured: &[Measured], violations: &mut Vec<Violation>) {
        for (expectation, measured) in self.plan().expectations.iter().zip(measured) {
            let named = match &expectation.expect {
                Expect::Linearizable => LINEARIZABLE,
                Expect::Progress => "progress",
                Expect::Holds(name) => name.as_str(),
                _ => "",
            };
            if measured.holds != Some(false) || violations.iter().any(|v| v.property == named) {
                continue;
            }
            let property = measured.expect.split(['=', ' ']).next().unwrap_or_default();
            let kind = match expectation.expect {
                Expect::Progress => ViolationKind::Liveness,
                _ => ViolationKind::Expectation,
            };
            violations.push(Violation {
                property: property.to_owned(),
                kind,
                at_ns: self.env().now.0,
                nodes: Vec::new(),
                message: format!("expected {}, measured {}", measured.expect, measured.measured),
                citation: "the scenario's expectation".to_owned(),
                explanation: None,
            });
        }
    }
}

/// The check that a partial outage leaves undecided although it violates nothing, and the reason.
fn untested(results: &Results) -> Option<(&'static str, String)> {
    match &results.stall.as_ref().filter(|stall| stall.is_partial)?.progress {
        Progress::Unserved(why) => Some(("every client, kind and key is served", why.clone())),
        Progress::TooEarly(why) if results.is_read_back == Some(false) => {
            Some(("data is read back after the last restart", why.clone()))
        }
        _ => None,
    }
}

/// Adds an undecided check for each scripted fault that had no effect.
fn add_ineffective(faults: Vec<Ineffective>, measured: &mut Vec<Measured>, run: &mut Assessment) {
    if let missed @ 1.. = faults.iter().filter(|fault| fault.is_by_chance).count() {
        EvidenceWriter(&mut run.metrics).missed_faults(missed as u64);
    }
    measured.extend(faults.into_iter().map(|Ineffective { fault, reason, .. }| Measured {
        expect: format!("fault {} has an effect", fault + 1),
        measured: reason,
        holds: None,
    }));
}
