//! This family's catalog entries. They are statics so that the engine is compiled here only.

use rehearsal_sim::catalog::Entry;

/// The `primary-backup` protocol.
pub static PRIMARY_BACKUP: Entry = Entry::of::<crate::primary_backup::PrimaryBackup>();
/// The `shared-set` protocol.
pub static SHARED_SET: Entry = Entry::of::<crate::shared_set::SharedSet>();
/// The `counter` protocol.
pub static COUNTER: Entry = Entry::of::<crate::counter::Counter>();
/// The `disaster-recovery` protocol.
pub static DISASTER_RECOVERY: Entry = Entry::of::<crate::disaster_recovery::DisasterRecovery>();
/// The `hadoop` protocol.
pub static HADOOP: Entry = Entry::of::<crate::hadoop::Hadoop>();
/// The `cassandra` protocol.
pub static CASSANDRA: Entry = Entry::of::<crate::cassandra::Cassandra>();
/// The `dht` protocol.
pub static DHT: Entry = Entry::of::<crate::dht::Dht>();
