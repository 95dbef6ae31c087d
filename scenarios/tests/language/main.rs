//! Tests of the scenario language as its users meet it.

mod broken;
mod catalog;
mod damage;
mod generated;
mod input_files;
mod library;
mod loads;
mod matrix;
mod meaning;
mod merging;
mod mutated_inputs;
mod quantities;
mod ranges;
mod settings;
