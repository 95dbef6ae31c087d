//! The verdict of a run, from its properties and expectations.

use std::borrow::Cow;

use super::engine::Engine;
use super::expectations::{Finding, NO_SERVER, Results};
use super::leadership::{LEADER, Leadership};
use super::ledger::EVER;
use super::progress::Progress;
use super::run::Judged;
use crate::assessment::{Assessment, JobStatus};
use crate::catalog::WORLD_METRICS;
use crate::check::Verdict;
use crate::plan::{Expect, Watch};
use crate::record::{EvidenceWriter, Judgement, Measured, Metrics, Violation, ViolationKind};
use crate::time::Span;

/// The property that the linearizability checker decides.
pub(crate) const LINEARIZABLE: &str = "linearizable";

impl<'a> dyn Engine<'a> + '_ {
    pub(super) fn judge(&mut self, watch: &Watch) -> Judged {
        let mut results = self.results(watch);
        let expectations = &self.plan().expectations;
        let findings: Vec<Finding> =
            expectations.iter().map(|expectation| self.measure(expectation, &results)).collect();
        self.store_evidence(&mut results, &findings);
        let Results { mut violations, progress, assessment, .. } = results;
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
        if self.bugs().misses() && violations.is_empty() {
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
        self.add_failed_expectations(&measured, &mut violations);
        let verdict = if !violations.is_empty() {
            Judgement::Fail
        } else if measured.iter().any(|m| m.holds.is_none()) {
            Judgement::Inconclusive
        } else {
            Judgement::Pass
        };
        let legally_stuck = match progress {
            Progress::Excused(why) => Some(why),
            _ => None,
        };
        Judged { verdict, violations, measured, legally_stuck, metrics: assessment.metrics }
    }

    /// Checks the properties that are decided at the end of a run.
    fn results(&mut self, watch: &Watch) -> Results {
        let progress = self.progress();
        let history = self.judge_history(watch);
        if let Some(Verdict::Fail(explanation)) = &history {
            self.world_mut().violations.push(Violation {
                property: LINEARIZABLE.to_owned(),
                kind: ViolationKind::Safety,
                at_ns: explanation.at_ns,
                nodes: Vec::new(),
                message: explanation.sentence.clone(),
                citation: "Herlihy and Wing 1990, section 2".to_owned(),
                explanation: Some(explanation.clone()),
            });
        }
        if let Progress::Stuck(why) = &progress {
            let citation = "progress after the last fault";
            let why = why.clone();
            self.world_mut().violate("progress", ViolationKind::Liveness, &[], why, citation);
        }
        let elapsed = Span(self.world().now.0);
        let mut assessment = Assessment::new(self.metrics(), self.plan().duration, elapsed);
        if self.no_server_ran() {
            assessment.warn(NO_SERVER);
        }
        self.assess(&mut assessment);
        let violations = std::mem::take(&mut self.world_mut().violations);
        let mut invariants = self.invariant_evidence();
        for (name, evidence) in &mut invariants {
            if violations.iter().any(|violation| violation.property == *name) {
                evidence.count = evidence.count.max(1);
            } else if assessment.why_unchecked(name).is_some() || self.no_server_ran() {
                evidence.count = 0;
            }
        }
        Results { history, progress, violations, invariants, assessment }
    }

    fn store_evidence(&self, results: &mut Results, findings: &[Finding]) {
        let progress = self.check_progress(results);
        let operations = self.world().ledger.counts();
        let run = &mut results.assessment;
        if !self.is_cut_short() {
            if operations.ok > 0 && matches!(results.progress, Progress::TooEarly(_)) {
                run.warn("operations were not succeeding at the end");
            }
            if operations.ok > 1 && results.history.is_some() && self.has_only_blind_writes() {
                run.warn("no read succeeded, so linearizability is barely tested");
            }
            if operations.called == 0 && self.world().workload.is_some() {
                run.warn("the workload issued no operation");
            }
            let invariants = results.invariants.iter().map(|(_, evidence)| evidence);
            let mut all = invariants.chain(findings.iter().chain([&progress]).map(|f| &f.evidence));
            if all.all(|evidence| evidence.count == 0) {
                run.warn("nothing was checked");
            }
            run.warn_count("faults never injected", self.faults_not_injected());
        }
        let (figures, unchecked): (Vec<_>, Vec<_>) = run
            .key_figures
            .iter()
            .copied()
            .partition(|(metric, _)| run.why_unchecked(metric).is_none());
        let mut writer = EvidenceWriter(&mut run.metrics);
        unchecked.iter().for_each(|(metric, _)| writer.undecided(metric));
        for (index, (metric, label)) in (0..).zip(figures) {
            writer.key_figure(index, metric, label);
        }
        writer.property("progress", &progress.evidence);
        if progress.holds != Some(true) {
            writer.undecided("progress");
        }
        results.invariants.iter().for_each(|(name, evidence)| writer.property(name, evidence));
        run.weaker.iter().for_each(|(name, guarantee)| writer.checked_as(name, guarantee));
        for (index, finding) in findings.iter().enumerate() {
            writer.expectation(index, &finding.evidence);
        }
        for (index, warning) in run.warnings.iter().enumerate() {
            writer.warning(index, warning);
        }
    }

    /// Expectations that do not hold are violations too, unless a property they name is one already.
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
                at_ns: self.world().now.0,
                nodes: Vec::new(),
                message: format!("expected {}, measured {}", measured.expect, measured.measured),
                citation: "the scenario's expectation".to_owned(),
                explanation: None,
            });
        }
    }

    /// The protocol's and the simulator's counters, including those that are zero.
    fn metrics(&self) -> Metrics {
        let world = self.world();
        let m = &world.messages;
        let unavailable = world.ledger.unavailable(EVER, world.now);
        let leads = world.words.ranks.contains(&LEADER);
        let leadership = leads.then(|| Leadership::of(&world.standings, world.now));
        let leadership = leadership.unwrap_or_default();
        let of_the_world = [
            ("messages_sent", m.sent),
            ("messages_duplicated", m.duplicated),
            ("messages_lost", m.dropped.loss),
            ("messages_cut", m.dropped.cut),
            ("messages_to_down", m.dropped.down),
            ("messages_refused", m.dropped.refused),
            ("messages_corrupt", m.dropped.corrupt),
            ("messages_overflowed", m.dropped.overflow),
            ("messages_unroutable", m.dropped.no_route),
            ("leaders_max", u64::from(self.leaders(EVER))),
            ("leaderless_ns", leadership.leaderless_ns),
            ("failover_ns", leadership.failover_ns),
            ("epochs_without_leader", leadership.epochs_without_leader),
            ("unavailable_ns", unavailable.0),
            ("bug_evaluations", self.bugs().evaluations()),
        ];
        let of_the_world = of_the_world
            .map(|(name, value)| (Cow::Borrowed(name), i64::try_from(value).unwrap_or(i64::MAX)));
        let probes = world.words.probes.iter().map(|probe| &probe.name);
        let declared = world.words.metrics.iter().chain(WORLD_METRICS).chain(probes);
        let mut metrics: Metrics = declared.map(|name| (Cow::Borrowed(*name), 0)).collect();
        world.end_to_end.report(&mut metrics);
        metrics.extend(world.metrics.iter().map(|(name, value)| (Cow::Borrowed(name), value)));
        let most = |(name, value)| (Cow::Owned(format!("{name}_max")), value);
        metrics.extend(world.gauges.iter().map(most));
        let nodes = self.plan().nodes.iter().map(|node| (node.name.as_str(), node.role));
        let by_node = world.by_node.metrics(world.now, &nodes.collect::<Vec<_>>());
        metrics.extend(by_node.into_iter().map(|(name, value)| (Cow::Owned(name), value)));
        metrics.extend(of_the_world);
        if !self.bugs().any() {
            metrics.remove("bug_evaluations");
        }
        metrics
    }
}
