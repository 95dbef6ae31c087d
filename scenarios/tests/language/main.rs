//! Tests the scenario language through the crate's public API.

mod broken;
mod catalog;
mod distribution_files;
mod generated;
mod input_files;
mod library;
mod matrix;
mod merging;
mod mutated_inputs;
mod mutated_scenarios;
mod quantities;
mod ranges;
mod semantics;
mod settings;
mod workload;
