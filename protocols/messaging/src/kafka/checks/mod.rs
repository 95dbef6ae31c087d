//! Kafka's guarantees, as invariants.
//!
//! A check fails only if the settings promise what it tests. Loss that they permit, as with `acks = 1`
//! or an unclean election, is counted and reported as a warning.

mod accounting;
mod history;
mod ledger;
mod replication;

use rehearsal_sim::invariant::Invariant;

pub(super) use replication::register;
pub use replication::{COMMITTED_SURVIVES, REPLICAS_AGREE};

pub(super) const ALL: &[Invariant<super::Event>] = &[
    COMMITTED_SURVIVES,
    REPLICAS_AGREE,
    accounting::ACKNOWLEDGED_SURVIVES,
    history::NO_LOG_ANOMALIES,
];
