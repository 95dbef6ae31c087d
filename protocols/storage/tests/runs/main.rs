//! Runs each protocol in the engine: without faults, with faults, and with its planted bugs.

mod cassandra;
mod cassandra_faults;
mod counter;
mod disaster_recovery;
mod family;
mod hadoop;
mod hdfs;
mod primary_backup;
mod shared_set;
