//! The input of one run. Times are nanoseconds of simulated time.
//!
//! The engine keys random numbers by their purpose, and added faults have no random timing or
//! targets. Editing them after some time therefore leaves the run up to that time unchanged.

use std::sync::Arc;

use rehearsal_sim::time::Span;
use serde_json::{Map, Value, json};

#[derive(Clone)]
pub(super) struct Schedule {
    pub(super) seed: u64,
    pub(super) setup: Arc<Setup>,
    pub(super) faults: Vec<Fault>,
}

/// A scenario before the search adds faults.
pub(super) struct Setup {
    pub(super) document: Map<String, Value>,
    /// Node names by ID.
    pub(super) nodes: Vec<String>,
    /// The number of nodes of the first role. They have the lowest IDs.
    pub(super) servers: usize,
    /// The median network latency.
    pub(super) latency: u64,
}

/// A `[[fault]]` table whose timing can be edited.
#[derive(Clone)]
pub(super) struct Fault {
    pub(super) table: Arc<Value>,
    pub(super) start: u64,
    pub(super) end: u64,
    pub(super) end_key: EndKey,
}

/// The key that determines when a fault ends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum EndKey {
    /// The fault is instantaneous or permanent.
    None,
    For,
    RestartAfter,
    /// The delayed messages arrive.
    Latency,
    /// The trigger is disarmed.
    Until,
}

impl EndKey {
    pub(super) fn set(self, table: &mut Value, start: u64, end: u64) {
        let length = end.saturating_sub(start).max(1);
        let (key, value) = match self {
            EndKey::None => return,
            EndKey::For => ("for", length),
            EndKey::RestartAfter => ("restart_after", length),
            EndKey::Latency => ("latency", length),
            EndKey::Until => ("until", start + length),
        };
        table[key] = json!(Span(value));
    }
}

impl Fault {
    /// The table, cut off at `heal`. `None` if the fault would start later.
    pub(super) fn to_table(&self, heal: u64) -> Option<Value> {
        (self.start < heal).then(|| {
            let mut table = Value::clone(&self.table);
            table.as_object_mut().expect("a fault is a table").retain(|_, value| !value.is_null());
            table["at"] = json!(Span(self.start));
            self.end_key.set(&mut table, self.start, self.end.min(heal));
            table
        })
    }
}
