//! Stream processing for rehearsal: dataflow, windows, checkpoints and sketches.

pub mod chandy_lamport;
pub mod dataflow;
pub mod sketches;
pub mod windowing;

// An entry instantiates the engine, which unit tests do not need.
#[cfg(not(test))]
pub mod entries;
