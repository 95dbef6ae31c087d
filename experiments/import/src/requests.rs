//! Reduces span trees to requests: one for each time that a service was called.
//!
//! Timestamps from different hosts are compared only if a call has no client span. Otherwise the
//! client span gives the call's place in the caller, and the server span gives only a duration.

use std::collections::BTreeMap;
use std::ops::Range;

use rehearsal_core::sort::CompactSort;
use rehearsal_experiments::error::Failure;
use rehearsal_experiments::text::grouped;

use crate::names::{Name, Names};
use crate::span::{Kind, Span};
use crate::tree::Forest;
use crate::warnings::{Warning, Warnings};

const MILLISECOND: u64 = 1_000_000;
const MAX_CALLS: usize = 100_000;
/// A service with more operation names, such as URLs that contain IDs, keeps only the common ones.
const MAX_OPERATIONS: usize = 20;

#[derive(Clone, Debug)]
pub(crate) struct Request {
    pub(crate) service: Name,
    pub(crate) operation: Name,
    /// When the call began, on the caller's clock.
    pub(crate) start: u64,
    /// How long the caller waited: `duration` plus the network time.
    pub(crate) elapsed: u64,
    pub(crate) duration: u64,
    pub(crate) failed: bool,
    pub(crate) is_async: bool,
    /// The indexes of the requests that this one made, in order of their start.
    calls: Range<u32>,
    /// The span that handled the request; `None` if the callee is not instrumented.
    span: Option<u32>,
    has_client_span: bool,
}

impl Request {
    pub(crate) fn calls(&self) -> Range<usize> {
        self.calls.start as usize..self.calls.end as usize
    }

    pub(crate) fn end(&self) -> u64 {
        self.start + self.elapsed
    }

    fn of(span: &Span, index: usize) -> Request {
        Request {
            service: span.service,
            operation: span.operation,
            start: span.start,
            elapsed: span.duration,
            duration: span.duration,
            failed: span.failed,
            is_async: false,
            calls: 0..0,
            span: Some(index as u32),
            has_client_span: false,
        }
    }
}

/// All requests. The roots come first, and every request precedes its calls.
pub(crate) struct Traces {
    pub(crate) requests: Vec<Request>,
    roots: usize,
}

impl Traces {
    pub(crate) fn roots(&self) -> &[Request] {
        &self.requests[..self.roots]
    }
}

pub(crate) fn extract(
    forest: &Forest,
    names: &mut Names,
    warnings: &mut Warnings,
) -> Result<Traces, Failure> {
    let root = |index: &usize| Request::of(&forest.spans[*index], *index);
    let mut requests: Vec<Request> = forest.roots.iter().map(root).collect();
    if requests.iter().all(|root| root.failed) {
        warnings.add(Warning::AllFailed, requests.len());
        for root in &mut requests {
            root.failed = false;
        }
    }
    let mut next = 0;
    while let Some(request) = requests.get(next) {
        if let Some(index) = request.span.map(|index| index as usize) {
            let handler = &forest.spans[index];
            let mut walk = Walk { forest, handler, names, warnings, calls: Vec::new() };
            walk.visit(index, Name::NONE);
            if walk.calls.len() > MAX_CALLS {
                let (trace, limit) = (handler.trace, grouped(MAX_CALLS as u64));
                let what =
                    format!("a request in trace {trace:x} exceeds the limit of {limit} calls");
                return Err(Failure::new(what, "remove this trace from the input"));
            }
            let calls = walk.place(request);
            requests[next].calls = requests.len() as u32..(requests.len() + calls.len()) as u32;
            requests.extend(calls);
        }
        next += 1;
    }
    pool_rare_operations(&mut requests, names, warnings);
    Ok(Traces { requests, roots: forest.roots.len() })
}

/// Collects the calls of one request from the spans below its handler.
struct Walk<'a> {
    forest: &'a Forest,
    handler: &'a Span,
    names: &'a mut Names,
    warnings: &'a mut Warnings,
    calls: Vec<Request>,
}

impl Walk<'_> {
    /// `outer_peer` is the callee that an enclosing client span names, as an SDK's does around HTTP.
    fn visit(&mut self, index: usize, outer_peer: Name) {
        let (forest, before) = (self.forest, self.calls.len());
        let span = &forest.spans[index];
        let names_peer =
            span.kind == Kind::Client && ![Name::NONE, span.service].contains(&span.peer);
        let peer = if names_peer { span.peer } else { outer_peer };
        let callees = forest.children(index).filter(|at| self.is_call(span, &forest.spans[*at]));
        let has_one_callee = callees.count() == 1;
        let is_wrapper = !std::ptr::eq(span, self.handler) && forest.children(index).count() == 1;
        for at in forest.children(index) {
            let child = &forest.spans[at];
            if !self.is_call(span, child) {
                self.visit(at, peer);
                continue;
            }
            let mut call = Request::of(child, at);
            call.is_async =
                child.follows || child.kind == Kind::Consumer || span.kind == Kind::Producer;
            // OpenTracing instrumentation often marks neither side of a call.
            let is_unmarked = is_wrapper
                && [span.kind, child.kind] == [Kind::Internal; 2]
                && child.duration <= span.duration;
            if (span.kind == Kind::Client && has_one_callee || is_unmarked) && !call.is_async {
                self.pair(span, child, &mut call);
            }
            self.calls.push(call);
        }
        // Old instrumentation reports a database call as a client span of the database itself.
        let is_own = std::ptr::eq(span, self.handler) && !names_peer;
        if span.kind == Kind::Client && self.calls.len() == before && !is_own {
            self.call_uninstrumented(span, index, peer);
        }
    }

    /// Whether `child` starts a request, instead of being part of this one.
    fn is_call(&self, parent: &Span, child: &Span) -> bool {
        let is_background =
            !child.kind.sends() && child.start + child.duration / 2 > self.handler.end();
        child.service != self.handler.service
            || child.kind.receives() && parent.kind.sends()
            || child.follows
            || is_background && !self.handler.failed
    }

    fn pair(&mut self, client: &Span, server: &Span, call: &mut Request) {
        // Timestamps that are rounded to a millisecond are not worth a warning.
        let slack = client.duration / 10 + MILLISECOND;
        if server.duration > client.duration + slack {
            self.warnings.add(Warning::OutlivesClient, 1);
        } else if server.start + slack < client.start || server.end() > client.end() + slack {
            self.warnings.add(Warning::Skew, 1);
        }
        (call.start, call.elapsed) = (client.start, client.duration);
        call.failed |= client.failed;
        call.has_client_span = true;
    }

    fn call_uninstrumented(&mut self, client: &Span, index: usize, mut service: Name) {
        self.warnings.add(Warning::NoServerSpan, 1);
        if service == Name::NONE {
            self.warnings.add(Warning::NoCallee, 1);
            service = self.names.add(&format!("{}-external", self.names.text(client.service)));
        }
        let call = Request::of(client, index);
        self.calls.push(Request { service, span: None, has_client_span: true, ..call });
    }

    /// Fits the calls into the time that the request took, and marks those that outlast it.
    fn place(mut self, request: &Request) -> Vec<Request> {
        let (start, end) = (self.handler.start, self.handler.start + request.duration);
        self.correct_skew(start..end);
        for call in &mut self.calls {
            // A request that fails may have abandoned a call that it was waiting for.
            let was_abandoned = request.failed && call.start < end;
            // Java tracers often truncate start times to a millisecond.
            let rounding = if start.is_multiple_of(MILLISECOND) {
                MILLISECOND.min(request.duration / 4)
            } else {
                0
            };
            call.is_async |= call.end() > end + call.elapsed / 10 + rounding && !was_abandoned;
            if !call.is_async {
                let call_end = call.end().clamp(start, end);
                call.start = call.start.clamp(start, end);
                call.elapsed = call_end - call.start;
            }
            call.duration = call.duration.min(call.elapsed);
        }
        self.warnings.add(Warning::Async, self.calls.iter().filter(|call| call.is_async).count());
        self.calls.compact_sort_by_key(|call| (call.start, call.elapsed));
        let retries = self.calls.windows(2).filter(|pair| {
            let (first, next) = (&pair[0], &pair[1]);
            let is_alike = (first.service, first.operation) == (next.service, next.operation);
            first.failed && !first.is_async && is_alike && next.start >= first.end()
        });
        self.warnings.add(Warning::Retried, retries.count());
        self.calls
    }

    /// Moves the calls that were timed only by their callee into `window`, if they fit. All calls to
    /// one service move together.
    fn correct_skew(&mut self, window: Range<u64>) {
        let own = self.handler.service;
        let is_foreign =
            |call: &Request| !call.has_client_span && !call.is_async && call.service != own;
        self.calls.compact_sort_by_key(|call| (is_foreign(call), call.service));
        let is_group =
            |a: &Request, b: &Request| a.service == b.service && is_foreign(a) == is_foreign(b);
        for calls in self.calls.chunk_by_mut(is_group).filter(|calls| is_foreign(&calls[0])) {
            let first = calls.iter().map(|call| call.start).min().unwrap_or(0);
            let length = calls.iter().map(Request::end).max().unwrap_or(0) - first;
            // A span that ends late may be asynchronous, unless it is the server side of a call.
            let is_server =
                calls[0].span.is_some_and(|at| self.forest.spans[at as usize].kind == Kind::Server);
            if length > window.end - window.start || first >= window.start && !is_server {
                continue;
            }
            let moved = first.clamp(window.start, window.end - length);
            for call in calls.iter_mut() {
                call.start = call.start - first + moved;
            }
            self.warnings.add(Warning::Skew, if moved == first { 0 } else { calls.len() });
        }
    }
}

fn pool_rare_operations(requests: &mut [Request], names: &mut Names, warnings: &mut Warnings) {
    let mut counts: BTreeMap<Name, BTreeMap<Name, usize>> = BTreeMap::new();
    for request in requests.iter() {
        *counts.entry(request.service).or_default().entry(request.operation).or_default() += 1;
    }
    for operations in counts.values_mut().filter(|all| all.len() > MAX_OPERATIONS) {
        let mut sizes: Vec<usize> = operations.values().copied().collect();
        sizes.compact_sort_by_key(|size| !size);
        let least = sizes[MAX_OPERATIONS].max(sizes.iter().sum::<usize>() / 200);
        operations.retain(|_, count| *count > least);
    }
    let other = names.add("(other)");
    for request in requests.iter_mut().filter(|r| !counts[&r.service].contains_key(&r.operation)) {
        request.operation = other;
        warnings.add(Warning::PooledNames, 1);
    }
}
