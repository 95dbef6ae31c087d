//! Load balancing, key placement and service graphs for rehearsal.

pub mod key_placement;
pub mod load_balancing;
pub mod services;

// An entry instantiates the engine, which unit tests do not need.
#[cfg(not(test))]
pub mod entries;
