//! Shrink passes that remove faults, shorten them and reduce their targets.

use std::collections::BTreeSet;

use rehearsal_core::sort::CompactSort;
use rehearsal_sim::time::Span;
use serde_json::{Value, json};

use super::candidate::{Candidate, Table, duration_value, span};
use super::ddmin::ddmin;
use super::occurrences;
use super::search::{Best, ShrinkSearch};
use crate::language::FAULT_KINDS;

/// The maximum number of faults for which the quadratic passes try every pair.
pub(super) const MAX_FAULTS_FOR_PAIRS: usize = 12;
/// A scenario with at most this many fault operations is small enough not to try other seeds.
const FEW_OPERATIONS: u64 = 6;
/// The number of other seeds to try when removing faults.
pub(super) const SEEDS: u64 = 12;

/// Fault durations below this many nanoseconds are not halved further.
const SHORT: u64 = 10_000_000;

/// Returns the key that selects the fault's type, such as `crash`.
pub(super) fn kind(fault: &Table) -> Option<&'static str> {
    FAULT_KINDS.into_iter().find(|kind| fault.contains_key(*kind))
}

pub(super) fn select(faults: &[Table], kept: &[usize]) -> Vec<Table> {
    kept.iter().map(|index| faults[*index].clone()).collect()
}

/// Removes the faults that did not occur before the violation.
pub(super) fn remove_idle_faults(search: &mut ShrinkSearch<'_>) {
    let (at, occurrences) = (search.violation().at_ns, &search.best.record.strikes);
    let acted = occurrences.iter().filter(|it| it.from_ns <= at).map(|it| it.fault);
    let faults = search.best.candidate.faults();
    let kept = Vec::from_iter(BTreeSet::from_iter(acted).range(..faults.len()).copied());
    search.attempt(&search.best.candidate.with_faults(select(&faults, &kept)));
}

/// Tries to remove all faults of one type at once, for each type.
pub(super) fn remove_fault_types(search: &mut ShrinkSearch<'_>) {
    let kinds: BTreeSet<&str> = search.best.candidate.faults().iter().filter_map(kind).collect();
    for one in kinds {
        let mut faults = search.best.candidate.faults();
        faults.retain(|fault| kind(fault) != Some(one));
        let candidate = search.best.candidate.with_faults(faults);
        search.attempt(&candidate);
    }
}

/// Removes faults by delta debugging, until no single one can be removed.
pub(super) fn remove_faults(search: &mut ShrinkSearch<'_>) {
    let start = search.best.candidate.clone();
    let faults = start.faults();
    ddmin(faults.len(), |kept| search.attempt(&start.with_faults(select(&faults, kept))));
}

/// Removes the `budget` key from each fault for which the failure does not depend on it.
pub(super) fn remove_budgets(search: &mut ShrinkSearch<'_>) {
    for index in 0..search.best.candidate.faults().len() {
        let mut fault = search.best.candidate.faults()[index].clone();
        if fault.remove("budget").is_some() {
            search.attempt(&search.best.candidate.with_fault(index, fault));
        }
    }
}

/// Makes each fault permanent if that simplifies the run, and otherwise shortens its duration.
pub(super) fn shorten_durations(search: &mut ShrinkSearch<'_>) {
    for index in 0..search.best.candidate.faults().len() {
        for key in ["restart_after", "for"] {
            let mut endless = search.best.candidate.faults()[index].clone();
            let Some(lasts) = endless.remove(key).as_ref().and_then(span) else { continue };
            let candidate = search.best.candidate.with_fault(index, endless);
            // If the fault still ends, for example at `heal`, removing its explicit end saves no
            // operation. In that case, accept the change only if the run gets no longer.
            let is_smaller = |before: &Best, after: &Best| {
                let (before_it, after_it) = (before.fault_operations(), after.fault_operations());
                after_it < before_it || (after_it == before_it && after.end() <= before.end())
            };
            if !search.attempt_if(&candidate, is_smaller) {
                halve_duration(search, index, key, lasts);
            }
        }
    }
}

/// Repeatedly halves the duration in a fault's `key` while the violation still occurs.
fn halve_duration(search: &mut ShrinkSearch<'_>, index: usize, key: &str, lasts: Span) {
    let mut nanos = lasts.0;
    while nanos >= SHORT {
        nanos /= 2;
        let mut half = search.best.candidate.faults()[index].clone();
        half.insert(key.to_owned(), duration_value(nanos));
        let candidate = search.best.candidate.with_fault(index, half);
        if !search.attempt(&candidate) {
            break;
        }
    }
}

/// Merges pairs of faults of the same type into one fault that targets the nodes of both.
pub(super) fn merge_targets(search: &mut ShrinkSearch<'_>) {
    let mut index = 0;
    while index < search.best.candidate.faults().len() {
        let faults = search.best.candidate.faults();
        let merged = (index + 1..faults.len()).any(|other| {
            let both = merged_variants(&faults[index], &faults[other]);
            both.into_iter().any(|one| {
                let mut fewer = faults.clone();
                fewer[index] = one;
                fewer.remove(other);
                let candidate = search.best.candidate.with_faults(fewer);
                search.attempt(&candidate)
            })
        });
        if !merged {
            index += 1;
        }
    }
}

/// Returns the ways to merge two faults of the same type: the union of their targets, with the
/// timing of either. Empty if they cannot be merged.
fn merged_variants(one: &Table, other: &Table) -> Vec<Table> {
    let same_kind = kind(one).filter(|same| kind(other) == Some(same));
    let Some(kind) = same_kind.filter(|kind| occurrences::WITH_NAMES.contains(kind)) else {
        return Vec::new();
    };
    if !one.contains_key("at") || !other.contains_key("at") {
        return Vec::new();
    }
    let Some(names) = union_of_targets(&one[kind], &other[kind]) else { return Vec::new() };
    let with = |of: &Table| {
        let mut both = of.clone();
        both.insert(kind.to_owned(), names.clone());
        both
    };
    let mut both = vec![with(one), with(other)];
    // Also combine the start time of one fault with the duration of the other.
    for (begins, ends) in [(one, other), (other, one)] {
        let mut mixed = with(ends);
        mixed.insert("at".to_owned(), begins["at"].clone());
        both.push(mixed);
    }
    both.dedup();
    both
}

/// Returns the sorted union of two lists of node names, or `None` if either has a role or a dynamic
/// target.
fn union_of_targets(one: &Value, other: &Value) -> Option<Value> {
    let mut all: Vec<&str> = Vec::new();
    for value in [one, other] {
        let names: Vec<&str> = match value {
            Value::String(name) => vec![name],
            Value::Array(names) => names.iter().filter_map(Value::as_str).collect(),
            _ => return None,
        };
        for name in names {
            if !name.ends_with(|last: char| last.is_ascii_digit()) {
                return None;
            }
            if !all.contains(&name) {
                all.push(name);
            }
        }
    }
    all.compact_sort_by_key(|name| (name.len(), *name));
    Some(if let [only] = all[..] { json!(only) } else { json!(all) })
}

/// Sorts the faults by start time.
pub(super) fn sort_by_time(search: &mut ShrinkSearch<'_>) {
    let mut faults = search.best.candidate.faults();
    faults.compact_sort_by_key(|fault| fault.get("at").and_then(span).map(|at| at.0));
    let candidate = search.best.candidate.with_faults(faults);
    search.attempt(&candidate);
}

/// Removes nodes from the targets of each fault.
pub(super) fn remove_targets(search: &mut ShrinkSearch<'_>) {
    for index in 0..search.best.candidate.faults().len() {
        for key in search.best.candidate.faults()[index].keys().cloned().collect::<Vec<_>>() {
            shrink_name_list(search, index, &[&key]);
            for nested in ["nodes", "from", "to"] {
                shrink_name_list(search, index, &[&key, nested]);
            }
            for group in 0..4 {
                shrink_partition_group(search, index, &key, group);
            }
        }
    }
}

/// Minimizes the list of names at `path` in the fault at `index`.
fn shrink_name_list(search: &mut ShrinkSearch<'_>, index: usize, path: &[&str]) {
    let at = |candidate: &Candidate| {
        let fault = Value::Object(candidate.faults().get(index)?.clone());
        path.iter().try_fold(&fault, |value, key| value.get(*key)).cloned()
    };
    let Some(Value::Array(names)) = at(&search.best.candidate) else { return };
    if !names.iter().all(Value::is_string) {
        return;
    }
    let start = search.best.candidate.clone();
    ddmin(names.len(), |kept| {
        let value = match kept {
            [] => return false,
            [only] => names[*only].clone(),
            some => some.iter().map(|name| names[*name].clone()).collect(),
        };
        let mut fault = start.faults()[index].clone();
        set(&mut fault, path, value);
        search.attempt(&start.with_fault(index, fault))
    });
}

/// Minimizes one group of a partition.
fn shrink_partition_group(search: &mut ShrinkSearch<'_>, index: usize, key: &str, group: usize) {
    let start = search.best.candidate.clone();
    let faults = start.faults();
    let Some(Value::Array(groups)) = faults[index].get(key) else { return };
    let Some(Value::Array(members)) = groups.get(group) else { return };
    ddmin(members.len(), |kept| {
        if kept.is_empty() {
            return false;
        }
        let mut fewer = groups.clone();
        fewer[group] = kept.iter().map(|one| members[*one].clone()).collect();
        let mut fault = faults[index].clone();
        fault.insert(key.to_owned(), json!(fewer));
        search.attempt(&start.with_fault(index, fault))
    });
}

fn set(fault: &mut Table, path: &[&str], value: Value) {
    match path {
        [key] => {
            fault.insert((*key).to_owned(), value);
        }
        [key, nested] => fault[*key][*nested] = value,
        _ => {}
    }
}

/// Retries fault removal with other seeds, as a last resort. Some of the remaining faults may
/// matter only because they shift later random choices.
pub(super) fn try_other_seeds(search: &mut ShrinkSearch<'_>) {
    if search.best.fault_operations() <= FEW_OPERATIONS {
        return;
    }
    let start = search.best.candidate.clone();
    let faults = start.faults();
    let first = search.best.plan.seed;
    ddmin(faults.len(), |kept| {
        let fewer = start.with_faults(select(&faults, kept));
        (0..=SEEDS).any(|by| search.attempt(&fewer.with(&["seed"], json!(first.wrapping_add(by)))))
    });
}

/// Lowers the counts in each fault: `times`, `on.nth` and `bit_rot.records`.
pub(super) fn reduce_counts(search: &mut ShrinkSearch<'_>) {
    for index in 0..search.best.candidate.faults().len() {
        for path in [&["times"][..], &["on", "nth"], &["bit_rot", "records"]] {
            let fault = search.best.candidate.faults()[index].clone();
            let (first, rest) = path.split_first().expect("a path has a first step");
            let value = rest.iter().try_fold(fault.get(*first), |at, key| Some(at?.get(*key)));
            let Some(current) = value.flatten().and_then(Value::as_u64) else { continue };
            [1, 2, 5, 10, 100].into_iter().filter(|number| *number < current).any(|number| {
                let mut fewer = fault.clone();
                set(&mut fewer, path, json!(number));
                let candidate = search.best.candidate.with_fault(index, fewer);
                search.attempt(&candidate)
            });
        }
    }
}

/// Tries to remove every pair of faults together, if few faults remain.
pub(super) fn remove_pairs(search: &mut ShrinkSearch<'_>) {
    let mut again = true;
    while again {
        let faults = search.best.candidate.faults();
        if faults.len() > MAX_FAULTS_FOR_PAIRS {
            return;
        }
        let pairs = (0..faults.len()).flat_map(|one| (0..one).map(move |other| (one, other)));
        again = pairs.into_iter().any(|(one, other)| {
            let kept: Vec<usize> =
                (0..faults.len()).filter(|index| *index != one && *index != other).collect();
            let candidate = search.best.candidate.with_faults(select(&faults, &kept));
            search.attempt(&candidate)
        });
    }
}
