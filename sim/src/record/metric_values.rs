//! The values of a run's metrics as every output shows them: with definitions, and with gaps.

use std::collections::BTreeMap;

use super::{Measured, Record, RunSummary, Work, WorkUnit};
use crate::metrics::{MetricDefinitions, NO_DATA, places};
use crate::time::Span;

impl Work {
    /// The names under which its throughput, p50 and p99 latency, and outage are defined.
    pub fn names(&self) -> [&'static str; 4] {
        match self.unit {
            WorkUnit::Operations => ["active_ok_per_s", "p50_ns", "p99_ns", "unavailable_ns"],
            WorkUnit::Records => {
                ["output_per_s", "latency_p50_ns", "latency_p99_ns", "output_outage_ns"]
            }
        }
    }
}

/// Not a stable API.
#[doc(hidden)]
impl RunSummary {
    /// The definitions that the run stores.
    pub fn definitions(&self) -> MetricDefinitions {
        let mut all = MetricDefinitions::default();
        self.stored("definition|").for_each(|(_, line, _)| all.add(line.to_owned()));
        self.stored("figure|").for_each(|(name, label, _)| all.set_label(name, label));
        all
    }

    /// The metrics that have an entry in [`RunSummary::metrics`] but were not measured, in order.
    pub fn metrics_without_data(&self) -> Vec<&str> {
        let marked = self.stored("no_data|").chain(self.stored("undecided|"));
        let mut names: Vec<&str> = marked.map(|(name, ..)| name).collect();
        names.retain(|name| self.metrics.contains_key(*name));
        let is_zero = |name: &&str| self.metrics.get(*name) == Some(&0);
        names.extend(
            ["failover_ns", "latency_p50_ns", "latency_p99_ns"].into_iter().filter(is_zero),
        );
        names.extend((self.operations.called == 0).then_some("unavailable_ns").filter(is_zero));
        let all = self.metrics.keys().map(AsRef::as_ref);
        names.extend(all.filter(|name: &&str| places::lacks_data(name, &self.metrics)));
        names.sort_unstable();
        names.dedup();
        names
    }

    /// The places whose clients called operations, if there are several. Each has the values of
    /// [`places::ALL`].
    pub fn client_places(&self) -> Vec<(&str, [u64; 4])> {
        let values = |place| {
            let get = |prefix: &str| self.metrics.get(&*[prefix, place].concat());
            (place, places::ALL.map(|prefix| get(prefix).map_or(0, |value| value.unsigned_abs())))
        };
        let called = self.counters().filter(|(_, calls)| *calls > 0);
        let all = Vec::from_iter(
            called.filter_map(|(name, _)| name.strip_prefix(places::CALLS)).map(values),
        );
        if all.len() > 1 { all } else { Vec::new() }
    }

    /// The measures of the run's [work](RunSummary::work) that have data, by name. The latency of
    /// operations is in [`RunSummary::latency_ns`].
    pub fn work_measures(&self) -> Vec<(&'static str, f64)> {
        let Some(work) = self.work() else { return Vec::new() };
        let [throughput, p50, p99, outage] = work.names();
        let mut others = vec![(outage, work.outage_ns)];
        if work.unit == WorkUnit::Records {
            let recovery = work.recovery.map(|recovery| recovery.total_ns());
            let of_clients =
                self.metrics.get("unavailable_ns").filter(|_| self.operations.called > 0);
            others.extend([
                (p50, work.latency_ns.map(|latency| latency.p50)),
                (p99, work.latency_ns.map(|latency| latency.p99)),
                ("recovery_ns", recovery.flatten()),
                ("unrecovered", Some((recovery == Some(None)).into())),
                ("unavailable_ns", of_clients.map(|ns| ns.unsigned_abs())),
            ]);
        }
        let phases = work.recovery.iter().flat_map(|recovery| recovery.phases());
        let names = ["recovery_detection_ns", "recovery_restore_ns", "recovery_catch_up_ns"];
        others.extend(names.into_iter().zip(phases.map(|(_, ns)| Some(ns))));
        let others = others.into_iter().filter_map(|(name, value)| Some((name, value? as f64)));
        [(throughput, work.throughput_per_s)].into_iter().chain(others).collect()
    }

    /// The standard measures and the metrics that have data, in their stored units.
    pub fn values(&self) -> BTreeMap<&str, f64> {
        let (mut all, gaps) = (BTreeMap::new(), self.metrics_without_data());
        for (name, value) in self.counters() {
            if name != Record::ACTIVE_THROUGHPUT && !gaps.contains(&name) {
                all.insert(name, value as f64);
            }
        }
        let (operations, l) = (self.operations, self.latency_ns);
        let mut counts = vec![("messages_sent", self.messages.sent)];
        if operations.called > 0 {
            counts.extend([("failed", operations.failed), ("unknown", operations.unknown)]);
        }
        if l.count > 0 {
            counts.extend([("mean_ns", l.mean), ("p50_ns", l.p50), ("p90_ns", l.p90)]);
            counts.extend([("p99_ns", l.p99), ("p999_ns", l.p999), ("max_ns", l.max)]);
        }
        all.extend(counts.into_iter().map(|(name, count)| (name, count as f64)));
        all.extend(self.work_measures());
        all
    }

    /// The measured value of an expectation. That of a metric gets its unit and label.
    pub fn describe_measured(&self, expectation: &Measured) -> String {
        let Measured { expect, measured, holds } = expectation;
        let Some(name) = Measured::bounded_metric(expect).filter(|_| holds.is_some()) else {
            return measured.clone();
        };
        let definitions = self.definitions();
        let aliased = definitions.with_alias(name).filter(|_| !self.metrics.contains_key(name));
        let metric = definitions.get(aliased.unwrap_or(name));
        let value = match Span::parse(&format!("{measured}{}", metric.unit)) {
            _ if self.metrics_without_data().contains(&&*metric.name) => NO_DATA.to_owned(),
            _ if metric.unit == "count" || Measured::has_duration_bound(expect) => measured.clone(),
            Ok(duration) if metric.is_duration() => duration.to_string(),
            _ => format!("{measured} {}", metric.unit),
        };
        if metric.label == name.replace('_', " ") {
            value
        } else {
            format!("{value} ({})", metric.label)
        }
    }
}
