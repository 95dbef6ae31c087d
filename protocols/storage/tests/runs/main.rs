//! Runs each protocol in the engine: without faults, with faults, and with its planted bugs.

mod counter;
mod disaster_recovery;
mod primary_backup;
mod shared_set;
