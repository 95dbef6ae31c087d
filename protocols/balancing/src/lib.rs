//! Load balancing, key placement and service graphs for rehearsal.

mod compat;
pub mod key_placement;
pub mod load_balancing;
pub mod services;

// A catalog entry instantiates the engine, which is slow to compile and not needed by unit tests.
#[cfg(not(test))]
pub mod entries;
