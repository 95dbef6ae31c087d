//! Links spans to their parents, and finds the root of each trace.

use std::collections::BTreeMap;
use std::ops::Range;

use rehearsal_core::sort::CompactSort;
use rehearsal_experiments::error::Failure;

use crate::names::Name;
use crate::span::{Kind, Span};
use crate::warnings::{Warning, Warnings};

const MAX_DEPTH: usize = 500;

/// The span trees of all traces. Spans are identified by their index.
pub(crate) struct Forest {
    pub(crate) spans: Vec<Span>,
    pub(crate) roots: Vec<usize>,
    /// Pairs of a parent and a child, sorted.
    edges: Vec<(u32, u32)>,
}

impl Forest {
    pub(crate) fn children(&self, parent: usize) -> impl Iterator<Item = usize> + Clone + use<'_> {
        let first = self.edges.partition_point(|edge| (edge.0 as usize) < parent);
        let edges = self.edges[first..].iter().take_while(move |edge| edge.0 as usize == parent);
        edges.map(|edge| edge.1 as usize)
    }

    /// The number of spans that are reachable from the roots.
    fn reachable(&self) -> Result<usize, Failure> {
        let (mut level, mut count) = (self.roots.clone(), 0);
        for _ in 0..MAX_DEPTH {
            count += level.len();
            level = level.iter().flat_map(|span| self.children(*span)).collect();
        }
        level.first().map_or(Ok(count), |span| Err(too_deep(&self.spans[*span])))
    }
}

fn too_deep(span: &Span) -> Failure {
    let what = format!("trace {:x} nests spans deeper than the limit of {MAX_DEPTH}", span.trace);
    Failure::new(what, "remove this trace from the input")
}

#[derive(Clone, Copy, PartialEq)]
enum Parent {
    None,
    Missing,
    At(usize),
}

pub(crate) fn link(mut spans: Vec<Span>, warnings: &mut Warnings) -> Result<Forest, Failure> {
    deduplicate(&mut spans, warnings);
    let (mut parents, mut traces) = (Vec::with_capacity(spans.len()), Vec::new());
    for trace in spans.chunk_by(|a, b| a.trace == b.trace) {
        let first = parents.len();
        traces.push(first..first + trace.len());
        for index in 0..trace.len() {
            parents.push(match timed_parent(trace, index)? {
                Parent::At(parent) => Parent::At(first + parent),
                other => other,
            });
        }
    }
    let mut edges = Vec::new();
    for (child, parent) in parents.iter().enumerate() {
        if let (Parent::At(parent), true) = (parent, spans[child].is_timed) {
            edges.push((*parent as u32, child as u32));
        }
    }
    edges.compact_sort();
    let roots = roots(&spans, &parents, &traces);
    if roots.is_empty() {
        let help = "a root span needs a start, a duration of at most one day, and no parent";
        return Err(Failure::new("no trace has a usable root span", help));
    }
    let adopted = roots.iter().filter(|root| parents[**root] == Parent::Missing);
    warnings.add(Warning::OrphanAsRoot, adopted.count());
    let timed = spans.iter().filter(|span| span.is_timed).count();
    warnings.add(Warning::Untimed, spans.len() - timed);
    let forest = Forest { spans, roots, edges };
    warnings.add(Warning::Orphan, timed - forest.reachable()?);
    Ok(forest)
}

/// Sorts the spans, and keeps at most two for each ID: in Zipkin, a server span can share the ID of
/// its client span. The client comes first.
fn deduplicate(spans: &mut Vec<Span>, warnings: &mut Warnings) {
    let key = |span: &Span| (span.trace, span.id, !span.is_timed, span.kind.receives());
    spans.compact_sort_by_key(|span| (key(span), span.start, !span.duration));
    spans.dedup_by(|later, kept| {
        let is_fragment = !later.is_timed && (later.trace, later.id) == (kept.trace, kept.id);
        let is_duplicate = is_fragment || key(later) == key(kept);
        warnings.add(Warning::Duplicate, is_duplicate.into());
        is_duplicate
    });
}

/// The nearest ancestor that has times.
fn timed_parent(trace: &[Span], index: usize) -> Result<Parent, Failure> {
    let mut parent = direct_parent(trace, index);
    for _ in 0..MAX_DEPTH {
        match parent {
            Parent::At(at) if !trace[at].is_timed => parent = direct_parent(trace, at),
            Parent::None if direct_parent(trace, index) != Parent::None => {
                return Ok(Parent::Missing);
            }
            _ => return Ok(parent),
        }
    }
    Err(too_deep(&trace[index]))
}

fn direct_parent(trace: &[Span], index: usize) -> Parent {
    let span = &trace[index];
    if index > 0 && trace[index - 1].id == span.id {
        return Parent::At(index - 1);
    }
    let Some(id) = span.parent.filter(|id| *id != span.id) else { return Parent::None };
    let first = trace.partition_point(|other| other.id < id);
    let service = |at: usize| trace.get(at).filter(|other| other.id == id).map(|s| s.service);
    match (service(first), service(first + 1)) {
        (None, _) if id == 0 => Parent::None,
        (None, _) => Parent::Missing,
        (Some(client), Some(server)) if span.service == server || span.service != client => {
            Parent::At(first + 1)
        }
        _ => Parent::At(first),
    }
}

/// The spans at which requests enter the system.
///
/// A trace has no root if it began in a caller that exports no spans, or if the export cut it. Its
/// longest span is a root only in the first case, which is assumed unless that operation usually
/// has a parent.
fn roots(spans: &[Span], parents: &[Parent], traces: &[Range<usize>]) -> Vec<usize> {
    let with = |parent, trace: &Range<usize>| {
        trace.clone().filter(move |at| parents[*at] == parent && spans[*at].is_timed)
    };
    let operation = |at: usize| (spans[at].service, spans[at].operation);
    let (mut roots, mut candidates) = (Vec::new(), Vec::new());
    for trace in traces {
        let before = roots.len();
        roots.extend(with(Parent::None, trace));
        let longest = with(Parent::Missing, trace).max_by_key(|at| spans[*at].duration);
        if let Some(longest) = longest.filter(|_| roots.len() == before) {
            let is_alike = |at: &usize| operation(*at) == operation(longest);
            candidates.extend(with(Parent::Missing, trace).filter(is_alike));
        }
    }
    let mut votes: BTreeMap<(Name, Name), i64> = BTreeMap::new();
    for at in &candidates {
        *votes.entry(operation(*at)).or_default() += 1;
    }
    for (at, parent) in parents.iter().enumerate() {
        if let Some(votes) = votes.get_mut(&operation(at)) {
            *votes +=
                i64::from(*parent == Parent::None) - i64::from(matches!(parent, Parent::At(_)));
        }
    }
    let likely = |at: &usize| votes[&operation(*at)] > 0 && spans[*at].kind != Kind::Client;
    if !roots.is_empty() || candidates.iter().any(likely) {
        candidates.retain(likely);
    }
    roots.extend(candidates);
    roots
}
