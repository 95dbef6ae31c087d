//! Limits that protocol configurations share. `docs/guides/limits.md` lists them.

use rehearsal_sim::protocol::ConfigDiagnostic;
use rehearsal_sim::time::Span;
use schemars::Schema;

/// The maximum number of node pairs for which a protocol may keep state.
const MAX_PAIRS: u64 = 10_000_000;
/// The maximum number of hash ring points or lookup table entries, summed over all nodes.
const MAX_HASH_ENTRIES: u64 = 100_000_000;

/// Marks a setting in the JSON schema as the interval of a repeating timer, with a minimum of 1us.
/// Apply it with `#[schemars(transform = limits::period)]`.
pub fn period(schema: &mut Schema) {
    const SHORTEST: &str = "1us";
    schema.insert("x-shortest".to_owned(), SHORTEST.into());
    schema.insert("x-range".to_owned(), format!("{SHORTEST} or more").into());
}

/// Returns an error if a required role has no nodes. `key` names the setting that holds the role's
/// node count, such as `cluster.stores`.
#[must_use]
pub fn required(key: &'static str, count: u32, reason: &str) -> Option<ConfigDiagnostic> {
    (count == 0).then(|| ConfigDiagnostic {
        is_error: true,
        key,
        message: format!("`{key}` must be at least 1: {reason}"),
        help: "remove the setting to use the default".to_owned(),
    })
}

/// Returns an error for the setting `key` if the product of `factors` exceeds `limit`. `what` names
/// the things that the product counts.
#[must_use]
pub fn product(
    key: &'static str,
    what: &str,
    factors: &[u32],
    limit: u64,
) -> Option<ConfigDiagnostic> {
    let total = factors.iter().fold(1_u64, |total, factor| total.saturating_mul((*factor).into()));
    (total > limit).then(|| ConfigDiagnostic {
        is_error: true,
        key,
        message: format!("this scenario needs {total} {what}; the limit is {limit}"),
        help: format!("reduce `{key}`"),
    })
}

/// Returns an error for the setting `key` if `nodes` times `peers` exceeds `MAX_PAIRS`. Use it
/// where each node keeps state for each of its peers.
#[must_use]
pub fn pairs(key: &'static str, nodes: u32, peers: u32) -> Option<ConfigDiagnostic> {
    product(key, &format!("node pairs ({nodes} x {peers})"), &[nodes, peers], MAX_PAIRS)
}

/// Returns an error for the setting `key` if `nodes` times `entries` exceeds `MAX_HASH_ENTRIES`.
/// Use it where each node keeps its own hash ring or table.
#[must_use]
pub fn hash_entries(key: &'static str, nodes: u32, entries: u32) -> Option<ConfigDiagnostic> {
    let what = format!("hash ring or table entries ({nodes} nodes x {entries})");
    product(key, &what, &[nodes, entries], MAX_HASH_ENTRIES)
}

/// Rejects an interval that is zero or longer than a day.
#[must_use]
pub fn interval(key: &'static str, interval: Span) -> Option<ConfigDiagnostic> {
    (interval == Span::ZERO || interval > Span::secs(86_400)).then(|| ConfigDiagnostic {
        is_error: true,
        key,
        message: format!("`{key}` must be longer than zero and at most 24h"),
        help: "remove the setting to use the default".to_owned(),
    })
}

/// Returns an error for each setting of `table` that a node overrides although it must be the same
/// on all nodes. `keys` has each setting's name, and whether it is overridden.
#[must_use]
pub fn cluster_wide(table: &str, keys: &[(&'static str, bool)]) -> Vec<ConfigDiagnostic> {
    let error = |&(key, _): &(&'static str, bool)| ConfigDiagnostic {
        is_error: true,
        key,
        message: format!("`{key}` must be the same on all nodes"),
        help: format!("set it in `[{table}]`"),
    };
    keys.iter().filter(|(_, differs)| *differs).map(error).collect()
}
