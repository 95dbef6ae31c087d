//! Builds a scenario of the `services` protocol from OpenTelemetry, Jaeger or Zipkin traces.
//!
//! ```text
//! files --read--> spans --tree--> traces --requests--> calls between services --model--> scenario
//! ```
//!
//! [`balancer`] imports HAProxy and nginx configurations.
//!
//! **Unstable.** This crate serves the `rehearsal` command, and its API may change in any release.
//! It returns data and never prints. `docs/guides/importing-traces.md` describes its rules.

#![allow(
    clippy::cast_possible_truncation,
    reason = "the limits bound every count and duration, and floats are rounded on purpose"
)]

pub mod balancer;
mod distribution;
mod fit;
mod model;
mod names;
mod read;
mod requests;
mod scenario;
mod span;
mod tree;
mod warnings;

use std::path::PathBuf;

use rehearsal_experiments::error::Failure;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::record::Latency;

use warnings::{Warning, Warnings};

/// The protocol of an imported scenario.
pub const PROTOCOL: &str = "services";

/// An imported scenario, and how well it matches its traces.
#[derive(Debug)]
#[non_exhaustive]
pub struct Import {
    /// The scenario, as TOML.
    pub scenario: String,
    /// The number of spans that were read.
    pub spans: u64,
    /// The number of traces that were used.
    pub traces: u64,
    /// The number of services in the scenario.
    pub services: u64,
    /// The p50, p90 and p99 latency of the successful traces, in nanoseconds.
    pub observed: [u64; 3],
    /// The latency of the unedited scenario.
    pub simulated: Latency,
    /// What was repaired, approximated or omitted.
    pub warnings: Vec<String>,
}

/// The current step of an import.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Progress {
    /// Reading the input. This is reported every 10,000 spans.
    Reading {
        /// The spans read so far.
        spans: u64,
        /// The percentage of the input that has been read, if its size is known.
        percent: Option<u64>,
    },
    /// Building and simulating the model.
    Modelling,
}

/// Imports the traces in `paths`: files, folders, or `-` for standard input. `catalog` must contain
/// [`PROTOCOL`], because the scenario is simulated before it is returned.
pub fn import(
    paths: &[PathBuf],
    catalog: &[Entry],
    progress: &dyn Fn(Progress),
) -> Result<Import, Failure> {
    let mut warnings = Warnings::default();
    let (spans, mut names) = read::files(paths, progress, &mut warnings)?;
    progress(Progress::Modelling);
    let span_count = spans.len() as u64;
    let traces = requests::extract(&tree::link(spans, &mut warnings)?, &mut names, &mut warnings)?;
    let starts: Vec<u64> = traces.roots().iter().map(|root| root.start).collect();
    let early = starts.iter().filter(|start| warnings::suggests_wrong_unit(**start));
    warnings.add(Warning::Epoch, early.count());
    warnings.add(Warning::Gap, warnings::dominant_gaps(starts));
    let services = names::identifiers(&traces, &names, catalog)?;
    let source = scenario::Source::new(&traces, &names, &services);
    let fit = fit::best(&source, catalog)?;
    let mut warnings = warnings.lines();
    warnings.extend(fit.warnings);
    Ok(Import {
        scenario: source.header(&warnings) + &fit.scenario,
        spans: span_count,
        traces: traces.roots().len() as u64,
        services: services.len() as u64,
        observed: [0.5, 0.9, 0.99].map(|rank| distribution::quantile(&source.latencies, rank)),
        simulated: fit.simulated,
        warnings,
    })
}
