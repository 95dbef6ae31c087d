//! Replicated storage for rehearsal: replication protocols, Cassandra, DHTs, Hadoop and backups.

// Only the catalog entry uses the protocol, and unit tests omit the entries.
#[cfg_attr(test, allow(dead_code))]
mod cassandra;
pub mod counter;
#[cfg(not(test))]
#[cfg(not(test))]
mod dht;
#[cfg_attr(test, allow(dead_code))]
mod hadoop;
pub mod primary_backup;
pub mod shared_set;

// An entry instantiates the engine, which unit tests do not need.
#[cfg(not(test))]
mod disaster_recovery;
#[cfg(not(test))]
pub mod entries;
