//! Tests of the bundled scenarios, scripts, histories, determinism and the documentation.

mod architecture;
mod connections;
mod determinism;
#[cfg(unix)]
mod doc_commands;
mod docs;
mod durations;
mod evidence;
#[cfg(target_os = "linux")]
mod extremes;
mod first_guesses;
mod gallery;
mod generated_faults;
mod gossip_and_dht;
mod histories;
mod hunt;
mod kafka_cases;
mod kafka_results;
mod limits;
mod markdown;
mod module_order;
mod negative_controls;
#[cfg(unix)]
mod newcomer;
mod notation;
mod packages;
mod prelude;
mod products;
mod properties;
mod properties_files;
mod raft_generator;
mod recount;
mod reference;
mod scenarios;
mod schedules;
mod scripts;
mod services;
mod shrink;
mod support;
mod swarm;
mod test_targets;
mod traces;
mod validation;
mod versions;
mod vocabulary;
