//! Comparisons with HAProxy, nginx, etcd, ZooKeeper, Kafka and Flink.

mod balancer_load;
mod balancing;
mod consensus;
mod consul;
mod dataflow;
mod differential;
mod etcd;
mod etcd_server;
mod kafka;
mod operations;
mod pipeline;
mod recordings;
mod samples;
mod settings;
mod small_systems;
mod zookeeper;

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::{Loaded, Request, load_text};
use rehearsal::sim::plan::RunOptions;
use rehearsal::sim::record::Record;

/// Loads a scenario with `--set` overrides, or returns its diagnostics.
fn load(text: &str, set: &[&str]) -> Result<Loaded, String> {
    let set: Vec<String> = set.iter().map(ToString::to_string).collect();
    let request = Request { set: &set, ..Request::of("case.toml") };
    load_text(text.as_bytes(), &request, CATALOG).map_err(|report| report.render(false))
}

#[track_caller]
fn traced(text: &str, set: &[&str]) -> Record {
    let loaded = load(text, set).unwrap_or_else(|report| panic!("{report}"));
    (loaded.entry.run)(&loaded.plan, 1, &RunOptions::TRACED)
}
