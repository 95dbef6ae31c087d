//! Runs each protocol in the engine: without faults, with faults, and with its planted bugs.

mod counter;
mod primary_backup;
mod shared_set;
