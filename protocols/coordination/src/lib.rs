//! Coordination protocols for rehearsal: locks, a fenced controller and bank transfers.

pub mod bank;
pub mod controller;
pub mod lock;

// An entry instantiates the engine, which unit tests do not need.
#[cfg(not(test))]
pub mod entries;
