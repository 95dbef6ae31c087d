//! Validates the settings that Raft and Multi-Paxos share: `deadline` and `value_size`.

use rehearsal_sim::data_units::Size;
use rehearsal_sim::protocol::ConfigDiagnostic;
use rehearsal_sim::time::Span;

/// The hint for `workload.size`.
pub(crate) const SIZE_HINT: &str = "set `value_size` in the protocol's table";

pub(crate) fn review(deadline: Option<Span>, value_size: Option<Size>) -> Vec<ConfigDiagnostic> {
    let rules = [
        ("deadline", deadline == Some(Span::ZERO), "greater than zero"),
        ("value_size", value_size.is_some_and(|size| size.0 > 1 << 30), "at most 1GiB"),
    ];
    let broken = rules.into_iter().filter(|(_, is_broken, _)| *is_broken);
    let error = |(key, _, rule)| ConfigDiagnostic {
        is_error: true,
        key,
        message: format!("`{key}` must be {rule}"),
        help: "remove the setting to use the default".to_owned(),
    };
    broken.map(error).collect()
}
