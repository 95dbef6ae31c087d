//! Small teaching protocols for rehearsal: ping, RPC, clocks, heartbeats and file transfer.

pub mod clock_sync;
mod compat;
pub mod lessons;
pub mod ping;
pub mod transfer;

// These modules define catalog entries, each of which compiles a copy of the simulation engine.
// Unit tests do not need them.
#[cfg(not(test))]
pub mod canary;
#[cfg(not(test))]
pub mod entries;
