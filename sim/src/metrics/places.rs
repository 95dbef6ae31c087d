//! The metrics of the clients in one place of the topology. Not a stable API.

use super::MetricDefinition;
use crate::metrics::Metrics;

/// A metric's name is one of these prefixes, followed by the name of the place.
pub const CALLS: &str = "client_calls_in_";
pub const OK: &str = "client_ok_in_";
pub const P50: &str = "client_p50_ns_in_";
pub const P99: &str = "client_p99_ns_in_";
pub const ALL: [&str; 4] = [CALLS, OK, P50, P99];

/// The place that a metric describes.
pub fn place_of(metric: &str) -> Option<&str> {
    ALL.iter().find_map(|prefix| metric.strip_prefix(prefix))
}

/// Whether a metric is the latency of a place in which no operation succeeded.
pub(crate) fn lacks_data(metric: &str, all: &Metrics) -> bool {
    let is_unserved = |place| all.get(&*[OK, place].concat()) == Some(&0);
    is_latency(metric) && place_of(metric).is_some_and(is_unserved)
}

pub(super) fn is_latency(metric: &str) -> bool {
    metric.starts_with(P50) || metric.starts_with(P99)
}

pub(super) fn definition(name: &str) -> Option<MetricDefinition> {
    let (place, is_latency) = (place_of(name)?, is_latency(name));
    let (label, meaning) = match name.strip_suffix(place)? {
        CALLS => ("calls", "Operations"),
        OK => ("successes", "Successful operations"),
        P50 => ("p50", "Median latency of the successful operations"),
        _ => ("p99", "99th percentile latency of the successful operations"),
    };
    Some(MetricDefinition {
        name: name.to_owned(),
        label: format!("{label} in {place}"),
        unit: if is_latency { "ns" } else { "count" }.to_owned(),
        meaning: format!("{meaning} of the clients in {place}"),
        window: "whole run".to_owned(),
        no_data: is_latency.then(|| "none of their operations succeeded".to_owned()),
        is_lower_better: is_latency.then_some(true),
        ..MetricDefinition::default()
    })
}
