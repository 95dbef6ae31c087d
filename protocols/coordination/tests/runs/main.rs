//! Runs each protocol in the engine: without faults, with faults, and with its planted bugs.

mod bank;
mod controller;
mod family;
mod lock;
mod transactions;
