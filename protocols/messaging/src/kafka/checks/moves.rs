//! Measures reassignments from the committed metadata, across changes of the active controller.

use std::sync::Arc;

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::time::{SimTime, Span};

use crate::kafka::metadata::Metadata;

#[derive(Default)]
pub(super) struct Moves {
    latest: Arc<Metadata>,
    finished: u64,
    pending: u64,
    /// Since when some partition has been moving.
    since: Option<SimTime>,
    longest: Span,
}

impl Moves {
    pub(super) fn read(&mut self, metadata: &Arc<Metadata>, now: SimTime) {
        if metadata.version <= self.latest.version {
            return;
        }
        self.pending = 0;
        for (id, new) in metadata.partitions.iter() {
            let old = self.latest.partitions.get(&id).unwrap_or(new);
            if new.moving.is_some() {
                self.pending += 1;
            } else if old.moving.is_some() || old.replicas != new.replicas {
                self.finished += 1;
            }
        }
        self.longest = self.longest(now);
        self.since = (self.pending > 0).then_some(self.since.unwrap_or(now));
        self.latest = metadata.clone();
    }

    fn longest(&self, now: SimTime) -> Span {
        self.longest.max(now.since(self.since.unwrap_or(now)))
    }

    pub(super) fn report(&self, run: &mut Assessment) {
        run.set_metric("partitions_reassigned", self.finished);
        run.set_metric("reassignments_pending", self.pending);
        run.set_metric("reassignment_ns", self.longest(SimTime::ZERO + run.elapsed()).0);
        if self.pending > 0 {
            run.lower_bound(&["reassignment_ns"], "a reassignment had not finished");
        } else if self.finished == 0 {
            run.unchecked(&["reassignment_ns"], "no partition was reassigned");
        }
    }
}
