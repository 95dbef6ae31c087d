//! Recognises the scenarios that swarms and the shrinker write.
//!
//! Both resize the cluster without changing the protocol's table, which may then name nodes that do not
//! exist. Protocols skip such names, and removing them would change the digests of stored files. Node
//! references in protocol tables are therefore not checked in generated scenarios.

use rehearsal_sim::catalog::Entry;

use crate::load::{Loaded, Request, load_text};
use crate::report::Report;
use crate::source::Sources;

/// The prefix and an inner part of a swarm header: the current form and that of earlier releases.
const SWARM_HEADERS: [(&str, &str); 2] =
    [("# Scenario generated from ", ": profile "), ("# A day that ", " drew for seed ")];
const SHRINK_HEADER: &str = "# A counterexample: ";

/// Whether the scenario, or a file that it extends, was generated.
pub(crate) fn is_generated(sources: &Sources) -> bool {
    let mut lines = sources.0.iter().flat_map(|source| source.text.lines());
    lines.any(|line| {
        line.trim_start_matches('\u{feff}').starts_with(SHRINK_HEADER) || is_swarm_header(line)
    })
}

/// Whether the faults are random: those of a [generated](is_generated) scenario or a property test.
pub(crate) fn has_random_faults(sources: &Sources) -> bool {
    let mut lines = sources.0.iter().flat_map(|source| source.text.lines());
    is_generated(sources) || lines.any(|line| line.starts_with(crate::sizes::DIRECTIVE))
}

/// Whether a line is the header that a swarm or a guided search writes.
pub(crate) fn is_swarm_header(line: &str) -> bool {
    let line = line.trim_start_matches('\u{feff}');
    SWARM_HEADERS.iter().any(|(prefix, part)| line.starts_with(prefix) && line.contains(part))
}

/// Loads a candidate of the shrinker, which has no header yet.
pub(crate) fn load_candidate(text: &str, name: &str, catalog: &[Entry]) -> Result<Loaded, Report> {
    load_text(format!("{text}\n{SHRINK_HEADER}\n").as_bytes(), &Request::of(name), catalog)
}
