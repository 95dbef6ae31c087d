//! Runs each protocol in the engine: without faults, with faults, and with its planted bugs.

mod clock_sync;
mod family;
mod lessons;
mod ping;
mod transfer;
