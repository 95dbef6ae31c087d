//! Decides which requests share one operation in the scenario.

use std::collections::{BTreeMap, BTreeSet};

use rehearsal_core::sort::CompactSort;

use crate::names::Name;
use crate::requests::{Request, Traces};

/// Call paths are merged if their mean durations are within this ratio.
const SIMILAR: f64 = 1.15;

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum GroupBy {
    Service,
    Operation,
    /// Also separates the uses of an operation that differ in their duration or their calls.
    Path,
}

#[derive(Clone, Copy)]
pub(crate) struct Detail {
    pub(crate) by: GroupBy,
    /// The traces of each entry point are divided by latency into this many bands of equal size.
    /// This preserves the correlation between the spans of a trace, as in a cold start.
    pub(crate) bands: usize,
    /// Whether combinations of calls get variants even if they are numerous and rare.
    pub(crate) keeps_rare: bool,
}

/// The requests that were reached through the same sequence of operations.
struct Path {
    service: Name,
    operation: Name,
    band: usize,
    caller: Option<usize>,
    /// The length of the longest chain of calls below it. A recursive operation has one group for
    /// each height, so that the groups have no cycle.
    height: usize,
    /// The groups that it calls.
    callees: Vec<usize>,
    requests: f64,
    time: f64,
}

/// Returns the number of groups and the group of each request, or `None` above `limit` groups.
pub(super) fn assign(traces: &Traces, detail: Detail, limit: usize) -> Option<(usize, Vec<usize>)> {
    let (mut paths, path_of) = paths(traces, detail.bands);
    let node = |path: &Path| {
        (path.service, if detail.by == GroupBy::Service { Name::NONE } else { path.operation })
    };
    let recursive = on_cycles(
        paths.iter().filter_map(|path| Some((node(&paths[path.caller?]), node(path)))).collect(),
    );
    // For each key, the groups and their mean durations.
    let mut groups: BTreeMap<_, Vec<(usize, f64)>> = BTreeMap::new();
    let (mut group_of, mut count) = (vec![0; paths.len()], 0);
    while let Some(mut path) = paths.pop() {
        let by_path = detail.by == GroupBy::Path;
        path.callees.compact_sort();
        path.callees.dedup();
        let node = node(&path);
        let height = if recursive.contains(&node) { path.height } else { 0 };
        let band = if by_path && path.caller.is_some() { 0 } else { path.band };
        let alike = groups.entry((node, height, band, path.callees));
        let (alike, mean) = (alike.or_default(), path.time / path.requests);
        let is_similar = |other: f64| !by_path || mean.max(other) <= mean.min(other) * SIMILAR;
        let group = alike.iter().find(|(_, other)| is_similar(*other)).map_or(count, |one| one.0);
        if group == count {
            alike.push((group, mean));
            count = Some(count + 1).filter(|count| *count <= limit)?;
        }
        group_of[paths.len()] = group;
        if let Some(caller) = path.caller.map(|at| &mut paths[at]) {
            caller.height = caller.height.max(path.height + 1);
            caller.callees.extend(by_path.then_some(group));
        }
    }
    Some((count, path_of.into_iter().map(|path| group_of[path]).collect()))
}

/// The nodes that are on a cycle, or between two cycles.
fn on_cycles<T: Copy + Ord>(mut edges: BTreeSet<(T, T)>) -> BTreeSet<T> {
    loop {
        let (callers, callees): (BTreeSet<T>, BTreeSet<T>) = edges.iter().copied().unzip();
        let before = edges.len();
        edges.retain(|(from, to)| callees.contains(from) && callers.contains(to));
        if edges.len() == before {
            return callers;
        }
    }
}

/// Returns the paths, with callers before their callees, and the path of each request.
fn paths(traces: &Traces, bands: usize) -> (Vec<Path>, Vec<usize>) {
    let mut paths: Vec<Path> = Vec::new();
    let mut known = BTreeMap::new();
    let mut enter = |request: &Request, caller: Option<usize>, band: usize| {
        let Request { service, operation, .. } = *request;
        let band = caller.map_or(band, |at| paths[at].band);
        let at = *known.entry((caller, service, operation, band)).or_insert(paths.len());
        if at == paths.len() {
            let (height, callees, requests, time) = (0, Vec::new(), 0.0, 0.0);
            paths.push(Path { service, operation, band, caller, height, callees, requests, time });
        }
        paths[at].requests += 1.0;
        paths[at].time += request.duration as f64;
        at
    };
    let roots = traces.roots().iter().zip(latency_bands(traces.roots(), bands));
    let mut path_of: Vec<usize> = roots.map(|(root, band)| enter(root, None, band)).collect();
    for (index, request) in traces.requests.iter().enumerate() {
        for call in &traces.requests[request.calls()] {
            path_of.push(enter(call, Some(path_of[index]), 0));
        }
    }
    (paths, path_of)
}

fn latency_bands(roots: &[Request], bands: usize) -> Vec<usize> {
    let entry = |at: &usize| (roots[*at].service, roots[*at].operation, roots[*at].failed);
    let mut order: Vec<usize> = (0..roots.len()).collect();
    order.compact_sort_by_key(|at| (entry(at), roots[*at].duration));
    let mut band_of = vec![0; roots.len()];
    for alike in order.chunk_by(|a, b| entry(a) == entry(b)) {
        for (rank, at) in alike.iter().enumerate() {
            band_of[*at] = (2 * rank + 1) * bands / (2 * alike.len());
        }
    }
    band_of
}
