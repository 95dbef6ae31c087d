//! Coordination protocols for rehearsal: locks, a fenced controller and bank transfers.

pub mod bank;
pub mod controller;
pub mod lock;
#[cfg(not(test))]
mod transactions;
#[cfg(not(test))]
mod zookeeper;

// An entry instantiates the engine, which unit tests do not need.
#[cfg(not(test))]
pub mod entries;
