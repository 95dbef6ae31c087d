//! Explains product settings and values that a protocol lacks, so that they do not read as typos.

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::parse::Problem;

/// The replacement for an error about an unknown name, from the schema's `x-unsupported` table.
pub(crate) fn unsupported(entry: &Entry, error: &str) -> Option<String> {
    let Problem::Unknown { name, .. } = Problem::from_message(error) else { return None };
    let schema = crate::schema::of_config(entry);
    Some(format!("`{name}` {}", schema["x-unsupported"][&name].as_str()?))
}
