//! End-to-end tests of the command line. They run the binary and check its output, exit codes and
//! files.

mod aliases;
mod browser;
mod causal_chains;
mod check;
mod check_evidence;
mod check_inputs;
mod chrome;
mod contract;
mod curve;
mod custom_catalog;
mod debug_build;
mod distribution_files;
mod evidence;
mod exercises;
mod exhaustive;
mod exit_codes;
mod explore;
mod export;
mod failures;
mod flags;
mod gallery;
mod glomers;
mod grade;
mod grade_submissions;
mod hunt;
mod import;
mod input_files;
#[cfg(unix)]
mod interrupts;
mod large_state;
mod leaks;
#[cfg(unix)]
mod maelstrom;
mod matrix_keys;
mod matrix_ranges;
mod metrics;
mod narration;
mod newcomer;
mod node_launchers;
#[cfg(unix)]
mod node_logs;
#[cfg(unix)]
mod node_solutions;
mod nodes;
#[cfg(unix)]
mod open;
#[cfg(unix)]
mod outputs;
#[cfg(unix)]
mod overwrites;
mod pipes;
mod plots;
mod recomputed;
mod regions;
mod released;
mod replay;
mod report;
mod results;
mod search;
mod secrets;
mod shards;
mod shells;
mod short_output;
mod shrink;
mod stored;
mod stream_latency;
mod subcommands;
mod support;
mod sweep_resume;
mod sweeps;
mod three_tier;
mod trace;
mod transactions;
mod usage_errors;
mod validate;
mod variants;
mod versions;
mod wasi;
mod wording;
