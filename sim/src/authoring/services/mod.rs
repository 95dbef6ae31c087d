//! Client APIs with sequential models for the linearizability checker.

pub mod append_log;
pub(super) mod counter;
pub(super) mod none;
pub(super) mod queue;
pub(super) mod register;
pub mod set;
