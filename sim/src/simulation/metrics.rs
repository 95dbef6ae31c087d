//! Collects a run's metrics, and finds those that it did not measure.

use std::borrow::Cow;

use super::engine::Engine;
use super::leadership::{CANDIDATE, Leadership};
use super::operation_log::ALL_TIME;
use crate::assessment::Assessment;
use crate::catalog::ENGINE_METRICS;
use crate::metrics::{MetricDefinitions, Metrics, UNITS, needs_sample};
use crate::plan::Fault;
use crate::record::{EvidenceWriter, Health};
use crate::skew::Skew;
use crate::uses::Feature;

pub(super) const NO_LEADER: &str = "the protocol reports no leader";

const DISK_METRICS: [&str; 6] = [
    "records_damaged",
    "records_misread",
    "writes_failed",
    "writes_misdirected",
    "writes_survived",
    "writes_torn",
];

impl<'a> dyn Engine<'a> + '_ {
    /// The protocol's and the simulator's counters, including those that are zero.
    pub(super) fn metrics(&self) -> Metrics {
        let env = self.env();
        let m = &env.messages;
        let unavailable = env.operation_log.unavailable(ALL_TIME, env.now);
        let statuses = env.leader_roles();
        let leads = statuses.iter().any(|rank| env.metadata.statuses.contains(rank));
        let is_one_election = self.plan().ends_on.is_some();
        let leadership = leads.then(|| {
            Leadership::of(&env.status_changes, &env.signals, statuses, env.now, is_one_election)
        });
        let leadership = leadership.unwrap_or_default();
        let built_in = [
            ("messages_sent", m.sent),
            ("messages_duplicated", m.duplicated),
            ("messages_lost", m.dropped.loss),
            ("messages_cut", m.dropped.cut),
            ("messages_to_down", m.dropped.down),
            ("messages_refused", m.dropped.refused),
            ("messages_corrupt", m.dropped.corrupt),
            ("messages_overflowed", m.dropped.overflow),
            ("messages_unroutable", m.dropped.no_route),
            ("leaders_max", u64::from(self.leaders(ALL_TIME))),
            ("leaderless_ns", leadership.leaderless_ns),
            ("failover_ns", leadership.failover_ns),
            ("epochs_without_leader", leadership.epochs_without_leader),
            ("unavailable_ns", unavailable.0),
            ("operations_abandoned", env.operation_log.abandoned()),
            ("bug_evaluations", self.checker().bugs().evaluations()),
        ];
        let built_in = built_in
            .map(|(name, value)| (Cow::Borrowed(name), i64::try_from(value).unwrap_or(i64::MAX)));
        let probes = env.metadata.probes.iter().map(|probe| &probe.name);
        let declared = env.metadata.metrics.iter().chain(ENGINE_METRICS).chain(probes);
        let mut metrics: Metrics = declared.map(|name| (Cow::Borrowed(*name), 0)).collect();
        self.add_reported(&mut metrics);
        metrics.extend(built_in);
        self.add_place_metrics(&mut metrics);
        if !self.checker().bugs().any() {
            metrics.remove("bug_evaluations");
        }
        metrics
    }

    /// Adds the metrics that were counted or sampled at least once.
    fn add_reported(&self, metrics: &mut Metrics) {
        let env = self.env();
        env.output_log.report(metrics);
        metrics.extend(env.metrics.iter().map(|(name, value)| (Cow::Borrowed(name), value)));
        let most = |(name, value)| (Cow::Owned(format!("{name}_max")), value);
        metrics.extend(env.gauges.iter().map(most));
        let nodes = self.plan().nodes.iter().map(|node| (node.name.as_str(), node.role));
        let node_metrics = env.node_metrics.metrics(env.now, &nodes.collect::<Vec<_>>());
        metrics.extend(node_metrics.into_iter().map(|(name, value)| (Cow::Owned(name), value)));
    }

    /// Marks the metrics that have no data, and stores the definitions.
    pub(super) fn describe_metrics(&self, run: &mut Assessment) {
        let mut missing = self.unsampled(run);
        let unchecked = run.unchecked.iter().map(|(name, _)| *name);
        missing.extend(unchecked.filter(|name| run.metrics.contains_key(*name)));
        let mut writer = EvidenceWriter(&mut run.metrics);
        for name in &missing {
            writer.no_data(name);
        }

        let mut definitions = MetricDefinitions::default();
        definitions.add_probes(self.env().metadata.probes);
        (run.define_metrics)(&mut definitions);
        writer.definitions(&definitions);
    }

    /// The protocol's gauges and durations that are zero for lack of a sample.
    fn unsampled(&self, run: &Assessment) -> Vec<&'static str> {
        let env = self.env();
        let mut names = env.metadata.metrics.to_vec();
        names.retain(|name| needs_sample(name) && run.metric(name) == 0);
        if names.is_empty() {
            return names;
        }
        let mut definitions = MetricDefinitions::default();
        (run.define_metrics)(&mut definitions);
        let rules = definitions.zero_rules();
        let is_reported = |name: &str| {
            run.computed.contains(&name)
                || env.metrics.get(name).is_some()
                || name.strip_suffix("_max").is_some_and(|gauge| env.gauges.get(gauge).is_some())
        };
        names.retain(|name| match rules.iter().rfind(|(of, _)| of == name) {
            Some((_, is_value)) => !is_value,
            None => !is_reported(name),
        });
        names
    }

    /// Returns the leadership metrics that do not apply to this protocol, and the reason.
    pub(super) fn unmeasured_leadership(&self) -> (&'static [&'static str], &'static str) {
        let env = self.env();
        let has_no_roles = || env.status_changes.iter().all(|change| change.rank.is_empty());
        if env.leader_roles().is_empty() || (env.uses.is_some() && has_no_roles()) {
            (&["leaderless_ns", "failover_ns", "leaders_max", "epochs_without_leader"], NO_LEADER)
        } else if env.uses.is_some() && !env.metadata.statuses.contains(&CANDIDATE) {
            (&["epochs_without_leader"], "the protocol reports no candidates")
        } else {
            (&[], "")
        }
    }

    /// If a built-in metric is zero because the feature that it measures was not in use, returns
    /// the reason.
    pub(super) fn why_idle(&self, name: &str) -> Option<&'static str> {
        let env = self.env();
        let uses = env.uses?;
        let is_of_connections = name.starts_with("connections_") || name == "packets_retransmitted";
        if DISK_METRICS.contains(&name) && !uses.has(Feature::Disk) {
            Some("the protocol writes nothing to disk")
        } else if is_of_connections && env.transport.is_none() {
            Some("connections are not simulated; set `network.connections = true`")
        } else if name.starts_with("processor_") && env.gauges.get("processor_queue").is_none() {
            Some("no input was queued for a processor; set `processor.step`")
        } else if name == "leaders_max" {
            Some("there was no leader")
        } else {
            None
        }
    }

    /// If the true value of a metric may be higher than the measured one, returns the reason.
    pub(super) fn why_understated(&self, name: &str, run: &Assessment) -> Option<&'static str> {
        let declared = run.lower_bounds.iter().find(|(of, _)| *of == name);
        let is_end_to_end = matches!(name, "latency_p50_ns" | "latency_p99_ns");
        let skewed = (is_end_to_end && self.has_skewed_wall_clock())
            .then_some("it compares the wall clocks of two nodes, and the scenario skews them");
        declared.map(|(_, reason)| *reason).or(skewed)
    }

    fn has_skewed_wall_clock(&self) -> bool {
        let (plan, Some(uses)) = (self.plan(), self.env().uses) else { return false };
        let mut readers =
            plan.nodes.iter().filter(|node| uses.has_on(Feature::WallClock, node.role));
        let is_of_clock = |fault: &Fault| {
            Feature::needed_by(fault) == Some(Feature::WallClock)
                && uses.missing_for(fault, plan).is_none()
        };
        readers.any(|node| node.clock.unwrap_or(plan.clock).offset != Skew::default())
            || self
                .env()
                .fault_log
                .iter()
                .any(|occurrence| is_of_clock(&plan.faults[occurrence.fault].fault))
    }

    /// Whether no process crashed, froze or was stopped, so that no failover was possible. Always
    /// `false` if the protocol does not declare which features it uses.
    pub(super) fn no_process_died(&self) -> bool {
        let env = self.env();
        env.uses.is_some()
            && env.signals.is_empty()
            && env.status_changes.iter().all(|change| change.health != Health::Down)
    }

    /// Whether a metric of the protocol is zero only because it has no sample. A gauge always needs
    /// a sample. Other measurements, such as durations, need one only if their bound is positive,
    /// because a bound of zero asserts that something never happens.
    pub(super) fn lacks_sample(
        &self,
        name: &str,
        is_positive_bound: bool,
        run: &Assessment,
    ) -> bool {
        let needs_sample = name.ends_with("_max")
            || (is_positive_bound && UNITS.iter().any(|unit| name.ends_with(unit)));
        if !needs_sample || self.env().uses.is_none() || run.computed.contains(&name) {
            return false;
        }
        let mut reported = Metrics::new();
        self.add_reported(&mut reported);
        !reported.contains_key(name)
    }
}
