//! Divides the requests of one operation into variants, and attributes their failures.

use std::collections::{BTreeMap, BTreeSet};

use rehearsal_core::sort::CompactSort;

use super::{Grouped, Target, Variant, mean, schedule};
use crate::requests::Request;
use crate::warnings::{Warning, Warnings};

/// At most this many combinations of calls get a variant of their own.
const MAX_COMBINATIONS: usize = 100;
/// A combination is rare if it occurs in less than one request in this many.
const RARE: usize = 10;

/// The sorted, distinct targets of a request's calls.
type Combination = Vec<Target>;

pub(super) fn split(
    grouped: &Grouped<'_>,
    members: &[usize],
    fails_caller: bool,
    warnings: &mut Warnings,
) -> Vec<Variant> {
    let request = |at: &usize| &grouped.requests[*at];
    // A simulated request fails before its calls, so an error rate of 1 would remove them.
    let hides_errors = !fails_caller
        && members.iter().all(|at| request(at).failed)
        && members.iter().any(|at| !request(at).calls().is_empty());
    warnings.add(Warning::HiddenErrors, if hides_errors { members.len() } else { 0 });
    let optional = optional_targets(grouped, members, hides_errors);
    // Requests that succeeded, that failed because of a call, and that failed by themselves.
    let (mut complete, mut aborted, mut errors) = (Vec::new(), Vec::new(), Vec::new());
    for at in members {
        let is_cause =
            |(to, call): (Target, &Request)| call.failed && !to.is_async && !optional.contains(&to);
        match request(at).failed && !hides_errors {
            false => complete.push(*at),
            true if grouped.calls(*at).any(is_cause) => aborted.push(*at),
            true => errors.push(*at),
        }
    }
    let late = errors.iter().filter(|at| !request(at).calls().is_empty());
    warnings.add(Warning::LateError, late.count());
    let mut variants = Vec::new();
    for (requests, members) in combinations(grouped, &complete, &aborted) {
        let mut variant = Variant { requests, ..schedule::summarize(grouped, &members, warnings) };
        variant
            .calls
            .iter_mut()
            .for_each(|call| call.is_optional = optional.contains(&call.target));
        variants.push(variant);
    }
    if !errors.is_empty() {
        add_errors(grouped, &errors, &mut variants);
    }
    variants
}

/// The calls that the operation survived in more than a tenth of their failures.
fn optional_targets(
    grouped: &Grouped<'_>,
    members: &[usize],
    never_fails: bool,
) -> BTreeSet<Target> {
    let mut balance: BTreeMap<Target, i64> = BTreeMap::new();
    for at in members {
        let calls = || grouped.calls(*at).filter(|(target, _)| !target.is_async);
        let last_start = calls().map(|(_, call)| call.start).max().unwrap_or(0);
        for (target, call) in calls().filter(|(_, call)| call.failed) {
            let went_on = last_start > call.start && last_start >= call.end();
            let survived = never_fails || !grouped.requests[*at].failed || went_on;
            *balance.entry(target).or_default() += if survived { 9 } else { -1 };
        }
    }
    balance.into_iter().filter(|(_, balance)| *balance > 0).map(|(target, _)| target).collect()
}

/// Returns the weight and the requests of each variant. One variant is enough if the calls are made
/// independently of each other.
fn combinations(
    grouped: &Grouped<'_>,
    complete: &[usize],
    aborted: &[usize],
) -> Vec<(usize, Vec<usize>)> {
    let by_combination = |members: &[usize]| {
        let mut found: BTreeMap<Combination, Vec<usize>> = BTreeMap::new();
        for at in members {
            let targets: BTreeSet<Target> = grouped.calls(*at).map(|(target, _)| target).collect();
            found.entry(targets.into_iter().collect()).or_default().push(*at);
        }
        let mut found: Vec<_> = found.into_iter().map(|(key, all)| (key, all.len(), all)).collect();
        found.compact_sort_by_key(|(_, weight, _)| !weight);
        found
    };
    let mut found = by_combination(complete);
    // An aborted request skipped its later calls. It adds weight to the variant that it began.
    for (made, weight, members) in by_combination(aborted) {
        let mut common = found.iter_mut().take(MAX_COMBINATIONS);
        match common.find(|(all, ..)| made.iter().all(|target| all.contains(target))) {
            Some((_, total, _)) => *total += weight,
            None => found.push((made, weight, members)),
        }
    }
    let total = complete.len() + aborted.len();
    // Sampling alone causes about this distance.
    let noise = 0.4 * (found.len().saturating_sub(2) as f64 / total.max(1) as f64).sqrt();
    let tolerance = if grouped.keeps_rare { 0.1 } else { 0.1 + noise };
    let limit = if dependence(&found, total as f64) > tolerance { MAX_COMBINATIONS } else { 0 };
    let keeps_rare = grouped.keeps_rare || found.len() * 5 <= total && found.len() <= 30;
    let (mut variants, mut rest) = (Vec::new(), (0, Vec::new()));
    for (_, weight, members) in found {
        if variants.len() < limit && (keeps_rare || weight * RARE >= total) {
            variants.push((weight, members));
        } else {
            rest.0 += weight;
            rest.1.extend(members);
        }
    }
    variants.extend(Some(rest).filter(|(weight, _)| *weight > 0));
    variants
}

/// The total variation distance between the combinations and independent calls.
fn dependence(found: &[(Combination, usize, Vec<usize>)], total: f64) -> f64 {
    let mut shares: BTreeMap<Target, f64> = BTreeMap::new();
    for (targets, weight, _) in found {
        for to in targets {
            *shares.entry(*to).or_default() += *weight as f64 / total;
        }
    }
    let excess = |(targets, weight, _): &(Combination, usize, _)| {
        let chance = |(to, share): (_, &f64)| {
            if targets.binary_search(to).is_ok() { *share } else { 1.0 - share }
        };
        (*weight as f64 / total - shares.iter().map(chance).product::<f64>()).max(0.0)
    };
    found.iter().map(excess).sum()
}

/// Failures become an error rate, or a variant of their own if they take a different time.
fn add_errors(grouped: &Grouped<'_>, errors: &[usize], variants: &mut Vec<Variant>) {
    let failures = schedule::summarize(grouped, errors, &mut Warnings::default());
    let failing = mean(failures.own_times.iter().copied());
    let usual = mean(variants.iter().flat_map(|variant| variant.own_times.iter().copied()));
    if !variants.is_empty() && failing.max(usual) <= 2.0 * failing.min(usual) {
        let others: usize = variants.iter().map(|variant| variant.requests).sum();
        for variant in variants {
            variant.error_rate = errors.len() as f64 / (others + errors.len()) as f64;
            variant.requests += (variant.requests * errors.len() + others / 2) / others;
        }
    } else {
        let mut own_times: Vec<u64> =
            errors.iter().map(|at| grouped.requests[*at].duration).collect();
        own_times.compact_sort();
        variants.push(Variant { own_times, error_rate: 1.0, calls: Vec::new(), ..failures });
    }
}
