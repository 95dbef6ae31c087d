//! Recognizes scenarios that a swarm, a search, a property test or the shrinker generated.
//!
//! Their faults may miss or overlap. Swarms and the shrinker also resize the cluster without
//! changing the protocol's table, which may then name nodes that do not exist. Protocols skip such
//! names, and removing them would change the digests of stored files.
//!
//! A generated file has the key [`KEY`]. Earlier releases wrote only a header comment.

use serde_json::Value;

use crate::report::Finding;
use crate::source::Sources;
use crate::tree::Tree;

pub(crate) const KEY: &str = "generated";
/// Starts the comment that lists the cluster sizes to which a scenario may shrink.
pub(crate) const DIRECTIVE: &str = "# cluster-sizes:";

/// The headers that releases wrote for a swarm or a guided search. `*` stands for any text.
const SWARM_HEADERS: [&str; 3] = [
    "Scenario generated from * for seed *: profile *.",
    "Scenario generated from * with the settings of seed *: profile guided.",
    "A day that * drew for seed *: profile *.",
];
/// The headers that releases wrote for a minimized scenario.
const SHRINK_HEADERS: [&str; 2] = [
    "A counterexample: * is violated. Minimized from * with seed *: from * to * fault operations*, \
     and from * to * events.",
    "A counterexample: * is violated. Made smaller from * with seed *: * fault operations became *, \
     * events became *.",
];
/// The header of an interrupted search for a smaller generated scenario.
const INTERRUPTED_HEADER: &str = "The smallest * was interrupted.* cluster-sizes:";
/// The line that releases wrote, with [`DIRECTIVE`], in the scenario of a property test.
const PROPERTY_TEST_TITLE: &str = "title = \"A generated scenario for ";
/// Releases relaxed their checks if any line began with one of these.
const MARKERS: [&str; 4] =
    ["# A counterexample: ", "# Scenario generated from ", "# A day that ", DIRECTIVE];

/// How much of a scenario was generated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Generated {
    Nothing,
    /// The faults, but not the protocol's table.
    Faults,
    Everything,
}

impl Generated {
    /// Reads [`KEY`], or else the header of the scenario and of the files that it extends.
    pub(crate) fn read(tree: &Tree, sources: &Sources) -> Result<Generated, Finding> {
        let Some(written) = tree.get(KEY) else { return Ok(Generated::from_headers(sources)) };
        let all = [Generated::Nothing, Generated::Faults, Generated::Everything];
        all.into_iter().find(|one| one.value() == written.to_json()).ok_or_else(|| {
            Finding::error(written.site.clone(), "invalid value for `generated`")
                .help("write true, false or \"faults\"")
        })
    }

    fn from_headers(sources: &Sources) -> Generated {
        let is_property_test =
            || has_line(sources, PROPERTY_TEST_TITLE) && has_line(sources, DIRECTIVE);
        if has_swarm_header(sources) || has_header(sources, &SHRINK_HEADERS) {
            Generated::Everything
        } else if is_property_test() || has_header(sources, &[INTERRUPTED_HEADER]) {
            Generated::Faults
        } else {
            Generated::Nothing
        }
    }

    /// The value of [`KEY`].
    pub(crate) fn value(self) -> Value {
        match self {
            Generated::Nothing => false.into(),
            Generated::Faults => "faults".into(),
            Generated::Everything => true.into(),
        }
    }
}

/// Whether a file has the complete header of a swarm or a guided search.
pub(crate) fn has_swarm_header(sources: &Sources) -> bool {
    has_header(sources, &SWARM_HEADERS)
}

/// Whether a release took the scenario for a generated one. It must then still load.
pub(crate) fn has_released_marker(sources: &Sources) -> bool {
    MARKERS.iter().any(|marker| has_line(sources, marker))
}

fn has_line(sources: &Sources, prefix: &str) -> bool {
    let mut lines = sources.0.iter().flat_map(|source| source.text.lines());
    lines.any(|line| line.trim_start_matches('\u{feff}').starts_with(prefix))
}

/// Whether the leading comment of a file contains one of `headers`, however it is wrapped.
fn has_header(sources: &Sources, headers: &[&str]) -> bool {
    sources.0.iter().any(|source| {
        let lines = source.text.trim_start_matches('\u{feff}').lines().map(str::trim);
        let lines = lines.filter(|line| !line.is_empty());
        let comment: String = lines.map_while(|line| line.strip_prefix('#')).collect();
        headers.iter().any(|header| {
            let mut parts = header.split('*');
            parts.try_fold(comment.as_str(), |rest, part| Some(rest.split_once(part)?.1)).is_some()
        })
    })
}
