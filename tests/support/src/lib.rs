//! Helpers that the tests and benchmarks of several crates share.

pub mod bench;
pub mod statistics;
