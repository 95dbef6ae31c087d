//! Former names of methods, which released programs call.

use std::ops::{Range, RangeInclusive};
use std::sync::Arc;

use crate::assessment::Assessment;
use crate::distribution::Sampler;
use crate::effects::Effects;
use crate::plan::{Fault, Occurrence};
use crate::protocol::{NodeId, Protocol};
use crate::record::{MessageCounts, Trace};
use crate::skew::{Drift, Offset};

#[doc(hidden)]
impl Assessment {
    pub fn warn_of(&mut self, metric: &str, text: &str) {
        self.warn_metric(metric, text);
    }
}

#[doc(hidden)]
impl<P: Protocol> Effects<'_, P> {
    pub fn draw(&mut self, sampler: &Sampler) -> u64 {
        self.sample(sampler)
    }

    pub fn note(&mut self, event: P::Event) {
        self.emit(event);
    }

    pub fn note_synced(&mut self, event: P::Event) {
        self.emit_synced(event);
    }

    pub fn share(&mut self, name: &'static str, by: u64) {
        self.count_per_node(name, by);
    }

    pub fn share_of(&mut self, of: NodeId, name: &'static str, by: u64) {
        self.count_for_node(of, name, by);
    }

    pub fn sum_of(&mut self, of: &Arc<str>, name: &'static str, by: u64) {
        self.series_add(of, name, by);
    }

    pub fn most_of(&mut self, of: &Arc<str>, name: &'static str, value: u64) {
        self.series_max(of, name, value);
    }

    pub fn max_level_of(&mut self, of: &Arc<str>, name: &'static str, value: u64) {
        self.series_max_level(of, name, value);
    }

    pub fn min_level_of(&mut self, of: &Arc<str>, name: &'static str, value: u64) {
        self.series_min_level(of, name, value);
    }

    pub fn sum_of_numbered(
        &mut self,
        of: &Arc<str>,
        name: &'static str,
        line: u64,
        numbers: Range<u64>,
    ) {
        self.series_add_numbered(of, name, line, numbers);
    }

    pub fn spread_of(
        &mut self,
        of: &Arc<str>,
        name: &'static str,
        count: u64,
        values: RangeInclusive<u64>,
    ) {
        self.series_samples(of, name, count, values);
    }
}

#[doc(hidden)]
impl Fault {
    pub fn ends_when_the_world_heals(&self) -> bool {
        self.ends_at_heal()
    }
}

#[doc(hidden)]
impl Occurrence {
    pub fn is_of_a_message(&self) -> bool {
        self.involves_message()
    }
}

#[doc(hidden)]
impl Trace {
    pub fn stretch(&self, rows: Range<usize>) -> Trace {
        self.slice(rows)
    }

    pub fn broken_law(&self, messages: &MessageCounts) -> Option<String> {
        self.violated_invariant(messages)
    }
}

#[doc(hidden)]
impl Offset {
    pub const MOST: Offset = Offset::MAX;
}

#[doc(hidden)]
impl Drift {
    pub const MOST: Drift = Drift::MAX;
}
