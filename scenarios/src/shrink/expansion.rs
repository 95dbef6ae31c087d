//! Replaces recurring, triggered and random faults with their occurrences, and removes occurrences.
//!
//! A fault's random choices depend on the text of its table, so editing the table changes them.
//! Each occurrence therefore states the targets and times that the original run chose.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::candidate::{Table, span};
use super::ddmin::ddmin;
use super::faults::{self, SEEDS};
use super::occurrences::{self, NodeNames};
use super::search::{Best, ShrinkSearch};

/// The largest `times` limit to try for a recurring fault that cannot be expanded.
const FEW_TIMES: usize = 3;
/// A record count that makes `bit_rot` corrupt the whole disk of a small scenario.
const MANY_RECORDS: u64 = 1_000;

/// The `[[fault]]` tables that reproduce one occurrence of a fault. A ring partition or a crash
/// loop needs several.
type Occurrence = Vec<Table>;

/// Whether a fault still occurs more than once.
pub(super) fn has_recurring(best: &Best) -> bool {
    let mut seen = BTreeSet::new();
    best.record.strikes.iter().any(|occurrence| !seen.insert(occurrence.fault))
}

pub(super) fn expand(search: &mut ShrinkSearch<'_>) {
    let count = search.best.candidate.faults().len();
    let all: Vec<_> = (0..count).flat_map(|index| timed(search, index)).collect();
    if !replace(search, 0..count, &all, 0) {
        // Iterate backward, so that replacing a fault does not shift the indexes that remain.
        for index in (0..count).rev() {
            let timed = timed(search, index);
            let variants = [with_full_bit_rot(&timed), triggered(search, index, &timed)];
            [timed].iter().chain(&variants).any(|it| replace(search, index..index + 1, it, 0));
        }
    }
    if has_recurring(&search.best) {
        limit_occurrences(search);
    }
    if has_recurring(&search.best) {
        let count = search.best.candidate.faults().len();
        let all: Vec<_> = (0..count).flat_map(|index| timed(search, index)).collect();
        (1..=SEEDS).any(|by| replace(search, 0..count, &all, by));
    }
}

/// Replaces the faults in `range` with as few of their occurrences as possible, and adds `by` to
/// the seed. Returns whether that succeeded.
fn replace(
    search: &mut ShrinkSearch<'_>,
    range: std::ops::Range<usize>,
    occurrences: &[Occurrence],
    by: u64,
) -> bool {
    let mut start = search.best.candidate.clone();
    if by > 0 {
        start = start.with(&["seed"], json!(search.best.plan.seed.wrapping_add(by)));
    }
    let with = |tables: Vec<Table>| {
        let mut faults = start.faults();
        faults.splice(range.clone(), tables);
        start.with_faults(faults)
    };
    if with(occurrences.concat()) == search.best.candidate {
        return true;
    }
    // Expansion can add fault operations, as when a ring partition becomes one cut per node. If a
    // replaced fault is recurring or triggered, accept up to as many operations as the original run
    // had, because fixed times are easier to read. Otherwise, accept no increase.
    let is_timed = |fault: &Table| !fault.contains_key("every") && !fault.contains_key("on");
    let limit = if start.faults()[range.clone()].iter().all(is_timed) {
        search.best.fault_operations()
    } else {
        search.max_fault_operations.max(search.best.fault_operations())
    };
    search.tentatively(|search| {
        if !search.attempt(&with(occurrences.concat())) {
            return false;
        }
        let tables = |kept: &[usize]| kept.iter().flat_map(|it| occurrences[*it].clone()).collect();
        let kept = ddmin(occurrences.len(), |kept| search.attempt(&with(tables(kept))));
        let left: Vec<Table> = tables(&kept);
        ddmin(left.len(), |kept| search.attempt(&with(faults::select(&left, kept))));
        search.best.fault_operations() <= limit
    })
}

/// Returns the occurrences of the fault at `index`, each scheduled at a fixed time.
fn timed(search: &ShrinkSearch<'_>, index: usize) -> Vec<Occurrence> {
    let (fault, names) = (&search.best.candidate.faults()[index], NodeNames::of(search));
    let own = search.best.record.strikes.iter().filter(|occurrence| occurrence.fault == index);
    own.map(|occurrence| occurrences::to_tables(fault, occurrence, &names)).collect()
}

/// The occurrences of a triggered fault, each with its own trigger. Unlike a time, a trigger can
/// place a fault between two events of one instant.
fn triggered(search: &ShrinkSearch<'_>, index: usize, timed: &[Occurrence]) -> Vec<Occurrence> {
    let fault = &search.best.candidate.faults()[index];
    let is_random = fault.get("after").is_some_and(|after| span(after).is_none());
    let Some(trigger) = fault.get("on").filter(|_| !is_random) else { return timed.to_vec() };
    let first = trigger["nth"].as_u64().unwrap_or(1);
    let mut occurrences = timed.to_vec();
    for (nth, occurrence) in (first..).zip(&mut occurrences) {
        for table in occurrence {
            table.remove("at");
            let timing = ["at", "on", "after"].into_iter().filter_map(|it| fault.get_key_value(it));
            table.extend(timing.map(|(key, value)| (key.clone(), value.clone())));
            table["on"]["nth"] = json!(nth);
        }
    }
    occurrences
}

/// Makes each `bit_rot` fault corrupt all records. The fault chooses records at random, so this
/// ensures that it hits the one that matters.
fn with_full_bit_rot(timed: &[Occurrence]) -> Vec<Occurrence> {
    let mut occurrences = timed.to_vec();
    for table in occurrences.iter_mut().flatten() {
        if let Some(Value::Object(rot)) = table.get_mut("bit_rot") {
            rot.insert("records".to_owned(), json!(MANY_RECORDS));
        }
    }
    occurrences
}

/// Limits the occurrences of the faults that could not be expanded.
fn limit_occurrences(search: &mut ShrinkSearch<'_>) {
    for index in 0..search.best.candidate.faults().len() {
        let count = search.best.record.strikes.iter().filter(|one| one.fault == index).count();
        (1..count.min(FEW_TIMES + 1)).any(|times| {
            let mut fewer = search.best.candidate.faults()[index].clone();
            fewer.insert("times".to_owned(), json!(times));
            let candidate = search.best.candidate.with_fault(index, fewer);
            search.attempt(&candidate)
        });
    }
}
