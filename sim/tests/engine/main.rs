//! Black-box tests of the simulation engine. Each test runs a plan and checks the resulting record.
//!
//! Most tests use the protocol in `scripted_protocol.rs` and the helpers in `plans.rs`.

mod beacon;
mod budgets;
mod busy_protocol;
mod connections;
mod cores;
mod disk_faults;
mod disks;
mod embedded;
mod engine_invariants;
mod expectations;
mod fault_schedule;
mod faults;
mod links;
mod network;
mod node_faults;
mod node_hardware;
mod panics;
mod plans;
mod queueing_theory;
mod random_runs;
mod rng_independence;
mod script_commands;
mod scripted_protocol;
mod signals;
mod streams;
mod timers;
mod workload;
