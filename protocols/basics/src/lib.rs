//! Small teaching protocols for rehearsal: ping, RPC, clocks, heartbeats and file transfer.

pub mod clock_sync;
pub mod lessons;
pub mod ping;
pub mod transfer;

// An entry instantiates the engine, which unit tests do not need.
#[cfg(not(test))]
pub mod canary;
#[cfg(not(test))]
pub mod entries;
