//! The cluster sizes that a scenario generator permits. Shrinking stays within them. Not a stable
//! API.
//!
//! A generated scenario has only one size, so a comment directive in its text lists the permitted
//! ones: `# cluster-sizes: {"servers":[3,5]}`.

use std::collections::BTreeMap;
use std::fmt;

use serde_json::json;

use crate::generated::{DIRECTIVE, has_swarm_header};
use crate::source::Sources;

/// The permitted node counts by role. `Display` writes the directive, without a line break.
#[derive(Clone, Debug, Default)]
pub struct Sizes(BTreeMap<String, Vec<u32>>);

impl Sizes {
    /// Declares the node counts of a role, by its key in `[cluster]`.
    #[must_use]
    pub fn with(mut self, plural: &str, counts: impl IntoIterator<Item = u32>) -> Sizes {
        let mut counts: Vec<u32> = counts.into_iter().collect();
        counts.sort_unstable();
        counts.dedup();
        self.0.insert(plural.to_owned(), counts);
        self
    }

    /// Reads the directive from a scenario or a file that it extends. The result is empty if the
    /// directive is not JSON, or if an earlier release generated the file without one.
    pub(crate) fn read(sources: &Sources) -> Option<Sizes> {
        let mut lines = sources.0.iter().flat_map(|source| source.text.lines());
        match lines.find_map(|line| line.strip_prefix(DIRECTIVE)) {
            Some(counts) => Some(Sizes(serde_json::from_str(counts).unwrap_or_default())),
            None => has_swarm_header(sources).then(Sizes::default),
        }
    }

    /// Whether a role may shrink to `count` nodes. Unless it is listed, the protocol's first role
    /// keeps its size and any other role is unrestricted.
    pub(crate) fn permits(&self, role: usize, plural: &str, count: usize) -> bool {
        let has_count = |counts: &Vec<u32>| counts.iter().any(|one| *one as usize == count);
        self.0.get(plural).map_or(role > 0, has_count)
    }
}

impl fmt::Display for Sizes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_empty() {
            write!(f, "{DIRECTIVE} shrinking keeps the node count of the first role")
        } else {
            write!(f, "{DIRECTIVE} {}", json!(self.0))
        }
    }
}
