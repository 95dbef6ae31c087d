//! Runs each protocol in the engine: without faults, with faults, and with its planted bugs.

mod chandy_lamport;
mod dataflow;
mod family;
