//! Reports settings and values that the real product has but the model lacks, so that they are not
//! mistaken for typos.

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::parse::Problem;

/// Returns a more specific message for an "unknown name" error, if the protocol's schema lists the
/// name under `x-unsupported`.
pub(super) fn explain(entry: &Entry, error: &str) -> Option<String> {
    let Problem::Unknown { name, .. } = Problem::from_message(error) else { return None };
    let schema = crate::schema::of_config(entry);
    Some(format!("`{name}` {}", schema["x-unsupported"][&name].as_str()?))
}
