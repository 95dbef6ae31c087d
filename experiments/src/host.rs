//! The machine-dependent part of a result.

use serde::Serialize;

/// The only fields in which the results of two equal runs may differ.
#[derive(Serialize, Clone, Copy)]
pub struct Host {
    /// Time the run took, without reports.
    pub wall_ns: u64,
    /// Threads used.
    pub threads: usize,
    /// The operating system.
    pub os: &'static str,
}

impl Host {
    pub fn new(wall_ns: u64, threads: usize) -> Host {
        Host { wall_ns, threads, os: std::env::consts::OS }
    }
}
