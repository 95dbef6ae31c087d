//! Property tests and model checks of two-phase commit.

mod atomicity;
mod exhaustive;
