//! Runs each protocol in the engine: without faults, with faults, and with its planted bugs.

mod family;
mod key_placement;
mod load_balancing;
mod services;
