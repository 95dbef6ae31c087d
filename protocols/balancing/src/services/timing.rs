//! A breakdown of a request's latency. Each response carries the totals along its critical path,
//! like HTTP's `Server-Timing` header.

use std::fmt;
use std::sync::Arc;

use rehearsal_sim::time::Span;

use super::config::Graph;

#[derive(Clone, Copy)]
pub(super) enum Phase {
    /// The time before the successful attempt was sent.
    EarlierAttempts,
    /// The successful attempt's wait for a pooled connection.
    Pool,
    /// An attempt's latency minus the time that the callee reported.
    Network,
    Queue,
    Processing,
    CoalescedFetch,
}

const LABELS: [&str; 6] = [
    "earlier attempts and backoff",
    "waiting for a connection",
    "network",
    "queue",
    "processing",
    "coalesced fetch",
];

/// Nanoseconds by service and [`Phase`], in the order of first visit.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Timing(Vec<(usize, [u64; LABELS.len()])>);

impl Timing {
    fn phases(&mut self, service: usize) -> &mut [u64; LABELS.len()] {
        let index = self.0.iter().position(|(known, _)| *known == service).unwrap_or_else(|| {
            self.0.push((service, Default::default()));
            self.0.len() - 1
        });
        &mut self.0[index].1
    }

    pub(super) fn add(&mut self, service: usize, phase: Phase, span: Span) {
        self.phases(service)[phase as usize] += span.0;
    }

    pub(super) fn merge(&mut self, other: &Timing) {
        for (service, phases) in &other.0 {
            self.phases(*service).iter_mut().zip(phases).for_each(|(sum, nanos)| *sum += nanos);
        }
    }

    pub(super) fn total(&self) -> Span {
        Span(self.0.iter().flat_map(|(_, phases)| phases).sum())
    }

    pub(super) fn labelled(&self, graph: &Graph) -> Vec<(Arc<str>, u64)> {
        let mut parts = Vec::new();
        for (service, phases) in &self.0 {
            let mut labels = LABELS;
            if graph.services[*service].store.is_some() {
                labels[Phase::Network as usize] = "network and disk";
            }
            for (label, nanos) in labels.iter().zip(phases).filter(|(_, nanos)| **nanos > 0) {
                parts.push((format!("{}: {label}", graph.names[*service]).into(), *nanos));
            }
        }
        parts
    }
}

impl fmt::Debug for Timing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.total().fmt(f)
    }
}
