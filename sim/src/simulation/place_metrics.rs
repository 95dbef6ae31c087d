//! Measures operations and their latency by the place of their client.

use super::engine::Engine;
use super::operation_log::{Status, latency};
use crate::metrics::{Metrics, places};
use crate::plan::Place;

impl<'a> dyn Engine<'a> + '_ {
    /// Adds the metrics of each place, if the places are regions or several of them have clients.
    pub(super) fn add_place_metrics(&self, metrics: &mut Metrics) {
        let (plan, env) = (self.plan(), self.env());
        let (Some(topology), Some(_)) = (&plan.network.topology, &plan.workload) else { return };
        let has_clients =
            |place: &&Place| place.nodes.iter().any(|node| env.compiled.clients[node.index()] > 0);
        if topology.places.iter().filter(has_clients).count() < 2
            && !plan.settings().has_round_trips
        {
            return;
        }
        let mut samples = vec![(0, Vec::new()); topology.places.len()];
        for row in &env.operation_log.rows {
            let (calls, latencies) = &mut samples[env.network.place(row.client)];
            *calls += 1;
            latencies.extend((row.status == Status::Ok).then(|| row.latency().0));
        }
        for (place, (calls, mut latencies)) in topology.places.iter().zip(samples) {
            latencies.sort_unstable();
            let ok = latency(&latencies);
            for (prefix, value) in places::ALL.into_iter().zip([calls, ok.count, ok.p50, ok.p99]) {
                let name = [prefix, &place.name].concat();
                metrics.insert(name.into(), i64::try_from(value).unwrap_or(i64::MAX));
            }
        }
    }
}
