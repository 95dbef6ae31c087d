//! Shrink passes that shorten the run, remove unrelated expectations and reset settings to their
//! defaults.

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::record::ViolationKind;
use serde_json::{Value, json};

use super::candidate::{Candidate, duration_value};
use super::search::ShrinkSearch;
use super::times::UNITS;

/// The top-level keys that `reset_to_defaults` skips, because they are required or have their own
/// passes.
const SKIPPED_KEYS: [&str; 9] =
    ["title", "protocol", "bug", "duration", "seed", "cluster", "workload", "fault", "expect"];
/// The number of bisection steps in the search for a shorter run.
const HALVINGS: u32 = 6;
const MILLISECOND: u64 = 1_000_000;

/// Removes all expectations except those about the violated property.
pub(super) fn remove_other_expectations(search: &mut ShrinkSearch<'_>) {
    let candidate = search.best.candidate.clone();
    let property = search.goal.property.clone();
    let expected =
        candidate.get(&["expect"]).and_then(Value::as_array).cloned().unwrap_or_default();
    let names = |table: &Value| match property.strip_prefix("metric.") {
        Some(metric) => table["metric"].get(metric).is_some(),
        None => table.get(&property).is_some(),
    };
    let mut kept: Vec<Value> = expected.into_iter().filter(names).collect();
    let invariants = (search.entry.invariants)();
    let is_needed = !kept.is_empty();
    if !is_needed && invariants.iter().any(|one| one.name == property) {
        // Invariants are always checked, but listing this one documents what the file demonstrates.
        kept.push(json!({ property: true }));
    }
    let is_kept = !kept.is_empty() && search.attempt(&candidate.with(&["expect"], json!(kept)));
    // The candidate may have been rejected because the added expectation left the control run
    // inconclusive. The failure needs no expectation, so try without any.
    if !is_kept && !is_needed {
        search.attempt_without(&["expect"]);
    }
}

/// Removes the network's random loss and duplication. Runs are then cheaper, and depend less on the
/// exact sequence of messages.
pub(super) fn remove_noise(search: &mut ShrinkSearch<'_>) {
    for key in ["duplicate", "loss"] {
        search.attempt_without(&["network", key]);
    }
    replace_with_median(search, &["network", "latency"]);
}

/// Shortens the run, so that it ends at a round time soon after the violation.
pub(super) fn shorten_run(search: &mut ShrinkSearch<'_>) {
    let at = search.violation().at_ns;
    let unit = UNITS.into_iter().find(|unit| *unit <= at / 10).unwrap_or(1_000);
    let end = (at / unit + 1).saturating_mul(unit);
    if end < search.best.plan.duration.0 {
        let candidate = with_duration(&search.best.candidate, end);
        search.attempt(&candidate);
    }
    // A property that is checked at the end of the run may also fail in a shorter run, so bisect
    // the duration.
    let is_seen_at_once = matches!(search.goal.kind, ViolationKind::Safety | ViolationKind::Panic);
    let (mut low, mut high) = (0, search.best.plan.duration.0);
    for _ in 0..HALVINGS {
        if is_seen_at_once || high - low < 2 * unit.max(MILLISECOND) {
            break;
        }
        let middle = (low + (high - low) / 2) / unit.max(MILLISECOND) * unit.max(MILLISECOND);
        let candidate = with_duration(&search.best.candidate, middle);
        if search.attempt(&candidate) {
            high = middle;
        } else {
            low = middle;
        }
    }
}

/// Returns a copy with a `duration` of `nanos`, without a `heal` or `workload.stop` that the run
/// would not reach.
fn with_duration(candidate: &Candidate, nanos: u64) -> Candidate {
    let mut candidate = candidate.with(&["duration"], duration_value(nanos));
    for path in [&["heal"][..], &["workload", "stop"]] {
        if candidate.span(path).is_some_and(|at| at.0 >= nanos) {
            candidate = candidate.without(path).expect("the key exists");
        }
    }
    candidate
}

/// Tries to remove whole tables, then individual keys, and simplifies the values that remain.
pub(super) fn reset_to_defaults(search: &mut ShrinkSearch<'_>) {
    // A storm would take much longer to reach the default limit.
    let is_storm = search.is_storm();
    let is_skipped = |name: &str| SKIPPED_KEYS.contains(&name) || (is_storm && name == "limits");
    for name in search.best.candidate.keys() {
        if !is_skipped(&name) {
            search.attempt_without(&[&name]);
        }
    }
    for name in search.best.candidate.keys() {
        if is_skipped(&name) {
            continue;
        }
        for key in search.best.candidate.keys_of(&[&name]) {
            if search.attempt_without(&[&name, &key]) {
                continue;
            }
            for nested in search.best.candidate.keys_of(&[&name, &key]) {
                let is_gone = search.attempt_without(&[&name, &key, &nested]);
                // Per-node overrides are nested one level deeper, as in `[node.n3.raft]`.
                if name == "node" && !is_gone {
                    for own in search.best.candidate.keys_of(&[&name, &key, &nested]) {
                        search.attempt_without(&[&name, &key, &nested, &own]);
                    }
                }
            }
            shrink_table_list(search, &[&name, &key]);
            replace_with_median(search, &[&name, &key]);
        }
    }
}

/// Minimizes the array of tables at `path`.
fn shrink_table_list(search: &mut ShrinkSearch<'_>, path: &[&str]) {
    let start = search.best.candidate.clone();
    let Some(Value::Array(items)) = start.get(path) else { return };
    if !items.iter().all(Value::is_object) {
        return;
    }
    super::ddmin::ddmin(items.len(), |kept| {
        let some: Vec<&Value> = kept.iter().map(|index| &items[*index]).collect();
        search.attempt(&start.with(path, json!(some)))
    });
}

/// Replaces the distribution at `path` with its median, rounded as coarsely as the failure allows.
fn replace_with_median(search: &mut ShrinkSearch<'_>, path: &[&str]) {
    let value = search.best.candidate.get(path).cloned().unwrap_or_default();
    let Ok(distribution) = crate::read::deserialize::<Distribution>(&value) else { return };
    if matches!(distribution, Distribution::Constant(_)) || distribution.check().is_err() {
        return;
    }
    let median = distribution.median().0;
    for unit in [100_000_000, 10_000_000, MILLISECOND, 100_000, 10_000, 1] {
        let rounded = (median.saturating_add(unit / 2)) / unit * unit;
        if rounded > 0 {
            let candidate = search.best.candidate.with(path, duration_value(rounded));
            if search.attempt(&candidate) {
                return;
            }
        }
    }
}
