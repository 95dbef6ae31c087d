//! Finds the order and the parallelism of a variant's calls, and the time that remains for itself.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

use rehearsal_core::sort::CompactSort;

use super::{Call, Grouped, Target, Variant, mean};
use crate::requests::Request;
use crate::warnings::{Warning, Warnings};

/// Bounds the work of comparing every pair of calls. The remaining requests are not compared.
const MAX_COMPARISONS: usize = 200_000;

/// A longer series of calls is always written with `repeat`.
const MAX_SEPARATE: usize = 4;

/// Identifies an entry of `calls`: its target, and which of the entries with that target it is.
type Step = (Target, usize);

/// The requests of one variant.
struct Members<'a> {
    grouped: &'a Grouped<'a>,
    requests: &'a [usize],
    /// The targets whose calls each get an entry of their own.
    separate: BTreeSet<Target>,
}

impl Members<'_> {
    /// One request's calls for each step, in order of their start.
    fn series(&self, request: usize) -> BTreeMap<Step, Vec<&Request>> {
        let mut series: BTreeMap<Step, Vec<&Request>> = BTreeMap::new();
        for (target, call) in self.grouped.calls(request) {
            let mut step = (target, 0);
            while self.separate.contains(&target) && series.contains_key(&step) {
                step.1 += 1;
            }
            series.entry(step).or_default().push(call);
        }
        series
    }
}

pub(super) fn summarize(
    grouped: &Grouped<'_>,
    requests: &[usize],
    warnings: &mut Warnings,
) -> Variant {
    let mut members = Members { grouped, requests, separate: BTreeSet::new() };
    let mut calls = arrange(&members, tally(&members));
    // A few calls to one target may belong to different parallel groups: (a, b) and then (a, c).
    for call in calls.chunk_by(|_, next| next.is_parallel).filter(|group| group.len() > 1).flatten()
    {
        let counts = Vec::from_iter(call.repeats.keys());
        if matches!(counts[..], [2..=MAX_SEPARATE])
            && call.concurrency < *counts[0]
            && call.probability == 1.0
        {
            members.separate.insert(call.target);
        }
    }
    if !members.separate.is_empty() {
        calls = arrange(&members, tally(&members));
    }
    let mut own_times = Vec::with_capacity(members.requests.len());
    for at in members.requests {
        let (duration, series) = (grouped.requests[*at].duration, members.series(*at));
        let waited = |call: &Call| {
            let made = series.get(&(call.target, call.nth)).filter(|_| !call.target.is_async);
            made.map_or(0, |made| makespan(made, call.concurrency))
        };
        // Subtract what the model will wait for these calls, so that no time is lost or counted twice.
        let groups = calls.chunk_by(|_, next| next.is_parallel);
        let modelled: u64 = groups.map(|group| group.iter().map(waited).max().unwrap_or(0)).sum();
        own_times.push(duration.saturating_sub(modelled));
        let actual =
            covered(grouped.calls(*at).map(|(_, call)| call).filter(|call| !call.is_async));
        warnings.add(Warning::Overlap, (actual.abs_diff(modelled) > duration / 10).into());
    }
    own_times.compact_sort();
    let duration = mean(members.requests.iter().map(|at| grouped.requests[*at].duration));
    Variant { requests: members.requests.len(), own_times, duration, error_rate: 0.0, calls }
}

/// The statistics of the calls of one step.
#[derive(Default)]
struct Tally {
    repeats: BTreeMap<usize, usize>,
    /// The peak concurrency in each request.
    peaks: Vec<usize>,
    network_times: Vec<u64>,
    elapsed: f64,
    /// The sum of the positions of each request's first call, from 0 to 1.
    position: f64,
}

/// Returns one call for each step, in their usual order. Asynchronous calls come last.
fn tally(members: &Members<'_>) -> Vec<Call> {
    let mut tallies: BTreeMap<Step, Tally> = BTreeMap::new();
    for at in members.requests {
        let all = &members.grouped.requests[members.grouped.requests[*at].calls()];
        for (step, made) in members.series(*at) {
            let tally = tallies.entry(step).or_default();
            *tally.repeats.entry(made.len()).or_default() += 1;
            tally.peaks.extend((made.len() > 1).then(|| peak(&made)));
            tally.network_times.extend(made.iter().map(|call| call.elapsed - call.duration));
            tally.elapsed += made.iter().map(|call| call.elapsed as f64).sum::<f64>();
            let earlier = all.partition_point(|call| call.start < made[0].start);
            tally.position += (earlier as f64 + 0.5) / all.len() as f64;
        }
    }
    let mut calls = Vec::new();
    for ((target, nth), mut tally) in tallies {
        let requests = tally.repeats.values().sum::<usize>() as f64;
        tally.peaks.compact_sort();
        tally.network_times.compact_sort();
        let call = Call {
            target,
            nth,
            probability: requests / members.requests.len() as f64,
            concurrency: tally.peaks.get(tally.peaks.len() * 19 / 20).copied().unwrap_or(1),
            repeats: tally.repeats,
            is_parallel: false,
            is_optional: false,
            elapsed: tally.elapsed / tally.network_times.len() as f64,
            network_times: tally.network_times,
        };
        calls.push((f64::from(target.is_async) + tally.position / requests, call));
    }
    calls.compact_sort_by(|a, b| a.0.total_cmp(&b.0));
    calls.into_iter().map(|(_, call)| call).collect()
}

/// Puts calls that overlap, directly or through another call, into one parallel group.
fn arrange(members: &Members<'_>, calls: Vec<Call>) -> Vec<Call> {
    let index: BTreeMap<Step, usize> =
        calls.iter().zip(0..).map(|(c, at)| ((c.target, c.nth), at)).collect();
    // For each pair of calls, the time for which they overlapped and for which they could have.
    let mut overlaps: BTreeMap<(usize, usize), (f64, f64)> = BTreeMap::new();
    let mut comparisons = 0;
    for at in members.requests {
        let mut series = members.series(*at);
        series.retain(|(target, _), _| !target.is_async);
        for (position, (a, first)) in series.iter().enumerate() {
            for (b, second) in series.iter().take(position) {
                let mut both = [&first[..], second].concat();
                both.compact_sort_by_key(|call| call.start);
                let [x, y, union] = [first, second, &both].map(|c| covered(c.iter().copied()));
                let sums = overlaps.entry((index[a], index[b])).or_default();
                *sums = (sums.0 + (x + y - union) as f64, sums.1 + x.min(y) as f64);
                comparisons += both.len();
            }
        }
        if comparisons > MAX_COMPARISONS {
            break;
        }
    }
    let mut group_of: Vec<usize> = (0..calls.len()).collect();
    for ((a, b), (overlap, possible)) in overlaps {
        let (kept, merged) = (group_of[a].min(group_of[b]), group_of[a].max(group_of[b]));
        if overlap > 0.2 * possible && kept != merged {
            group_of.iter_mut().filter(|group| **group == merged).for_each(|group| *group = kept);
        }
    }
    let mut calls: Vec<(usize, Call)> = group_of.into_iter().zip(calls).collect();
    calls.iter_mut().enumerate().for_each(|(at, (group, call))| call.is_parallel = *group != at);
    calls.compact_sort_by_key(|(group, _)| *group);
    calls.into_iter().map(|(_, call)| call).collect()
}

/// The time during which at least one call was in flight. The calls are in order of their start.
fn covered<'a>(calls: impl Iterator<Item = &'a Request>) -> u64 {
    let (mut total, mut end) = (0, 0);
    for call in calls {
        total += call.end().saturating_sub(call.start.max(end));
        end = end.max(call.end());
    }
    total
}

/// The most calls in flight at once. Brief overlaps are ignored, because timestamps are rounded.
fn peak(calls: &[&Request]) -> usize {
    let (mut ends, mut peak) = (BinaryHeap::new(), 1);
    for call in calls {
        while ends.peek().is_some_and(|Reverse(end)| *end <= call.start) {
            ends.pop();
        }
        ends.push(Reverse(call.end() - call.elapsed / 10));
        peak = peak.max(ends.len());
    }
    peak
}

/// The time that the calls take if up to `concurrency` are in flight.
fn makespan(calls: &[&Request], concurrency: usize) -> u64 {
    let mut ends = BinaryHeap::new();
    for call in calls {
        let free = if ends.len() < concurrency { None } else { ends.pop() };
        ends.push(Reverse(free.map_or(0, |Reverse(end)| end) + call.elapsed));
    }
    ends.into_iter().map(|Reverse(end)| end).max().unwrap_or(0)
}
