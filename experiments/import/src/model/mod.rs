//! Summarizes requests as operations with distributions, probabilities and calls.

mod groups;
mod schedule;
mod variants;

pub(crate) use groups::{Detail, GroupBy};

use std::collections::BTreeMap;

use crate::names::Name;
use crate::requests::{Request, Traces};
use crate::warnings::Warnings;

/// No operation calls itself, directly or indirectly.
pub(crate) struct Operation {
    pub(crate) service: Name,
    pub(crate) name: Name,
    /// The number of traces that start with this operation.
    pub(crate) roots: usize,
    pub(crate) variants: Vec<Variant>,
}

/// One way in which an operation is handled, such as a cache hit or a cache miss.
pub(crate) struct Variant {
    pub(crate) requests: usize,
    /// The time that each request spent outside its calls, in ascending order.
    pub(crate) own_times: Vec<u64>,
    /// The mean duration, including calls.
    pub(crate) duration: f64,
    pub(crate) error_rate: f64,
    pub(crate) calls: Vec<Call>,
}

pub(crate) struct Call {
    pub(crate) target: Target,
    /// The number of earlier calls with the same target.
    nth: usize,
    pub(crate) probability: f64,
    /// How many requests made the call each number of times.
    pub(crate) repeats: BTreeMap<usize, usize>,
    /// How many of the repeats are in flight at once.
    pub(crate) concurrency: usize,
    /// Whether it starts together with the previous call.
    pub(crate) is_parallel: bool,
    pub(crate) is_optional: bool,
    /// The network time of each call, in ascending order.
    pub(crate) network_times: Vec<u64>,
    /// The mean time that the caller waited.
    pub(crate) elapsed: f64,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Target {
    pub(crate) is_async: bool,
    /// An index into the model's operations.
    pub(crate) operation: usize,
}

/// The requests, each with the index of its operation.
struct Grouped<'a> {
    requests: &'a [Request],
    operations: Vec<usize>,
    keeps_rare: bool,
}

impl Grouped<'_> {
    fn calls(&self, request: usize) -> impl Iterator<Item = (Target, &Request)> {
        self.requests[request].calls().map(|at| {
            let call = &self.requests[at];
            (Target { is_async: call.is_async, operation: self.operations[at] }, call)
        })
    }
}

/// Returns `None` if this level of detail needs more than `limit` operations.
pub(crate) fn build(
    traces: &Traces,
    detail: Detail,
    limit: usize,
    warnings: &mut Warnings,
) -> Option<Vec<Operation>> {
    let (requests, roots) = (&traces.requests[..], traces.roots().len());
    let (count, operations) = groups::assign(traces, detail, limit)?;
    let mut members = vec![Vec::new(); count];
    operations.iter().enumerate().for_each(|(request, at)| members[*at].push(request));
    // Whether a failure of this operation ever coincides with a failure of its caller.
    let mut fails_caller = vec![false; count];
    let of_failed = requests.iter().filter(|request| request.failed).flat_map(Request::calls);
    (0..roots).chain(of_failed).for_each(|at| fails_caller[operations[at]] |= requests[at].failed);
    let grouped = Grouped { requests, operations, keeps_rare: detail.keeps_rare };
    let operation = |(members, fails_caller): (&Vec<usize>, bool)| {
        let first = &requests[members[0]];
        let is_named = members.iter().all(|at| requests[*at].operation == first.operation);
        Operation {
            service: first.service,
            name: if is_named { first.operation } else { Name::NONE },
            roots: members.partition_point(|at| *at < roots),
            variants: variants::split(&grouped, members, fails_caller, warnings),
        }
    };
    Some(members.iter().zip(fails_caller).map(operation).collect())
}

fn mean(values: impl Iterator<Item = u64>) -> f64 {
    let (sum, count) = values.fold((0.0, 0.0_f64), |(sum, n), value| (sum + value as f64, n + 1.0));
    sum / count.max(1.0)
}
