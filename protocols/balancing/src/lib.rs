//! Load balancing and key placement for rehearsal.

pub mod key_placement;
pub mod load_balancing;

// An entry instantiates the engine, which unit tests do not need.
#[cfg(not(test))]
pub mod entries;
