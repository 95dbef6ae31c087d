//! Tests that a user's crate would have.

mod program;
mod properties;
mod state_machine;
