//! Kafka's guarantees, as invariants.
//!
//! A check fails only if the settings promise what it tests. Loss that they permit, as with `acks = 1`
//! or an unclean election, is counted and reported as a warning.

mod accounting;
mod history;
mod ledger;
mod logs;
mod moves;
mod replication;
mod waits;

use rehearsal_sim::invariant::Invariant;

pub(super) use replication::register;
pub use replication::{COMMITTED_SURVIVES, REPLICAS_AGREE};
#[cfg(not(test))]
pub(crate) use waits::exclude_missing;

/// The parts of the accounting that the `pipeline` protocol shares. Not a stable API.
#[doc(hidden)]
pub mod shared {
    pub use super::accounting::TRANSIT;
    pub use super::logs::{LOSS_UNKNOWN, Logs, PartitionLog, Place, StoredCopy};
    pub use super::waits::{Crashes, Waits, bound_latency};
    pub use crate::kafka::metrics::warn_of_limits;
}

pub(super) const ALL: &[Invariant<super::Event>] = &[
    COMMITTED_SURVIVES,
    REPLICAS_AGREE,
    accounting::ACKNOWLEDGED_SURVIVES,
    history::NO_LOG_ANOMALIES,
];
