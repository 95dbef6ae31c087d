//! The operations of a service, such as its HTTP routes.

use std::ops::Range;

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::random::Probability;
use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Edge, Service};
use crate::load_balancing::ServiceTime;

/// One way in which a service handles a request, such as an HTTP route or a query.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct ServiceOperation {
    /// The name that a call's `operation` refers to. Several entries may have the same name, such as
    /// the hit and the miss of a lookup. Default "".
    pub(crate) name: String,
    /// Relative frequency among the entries that a call can reach. Default 1.
    pub(crate) weight: f64,
    /// Processing time, sampled for each attempt. Default 1ms.
    pub(crate) service_time: ServiceTime,
    /// Probability that a request fails after processing. Default 0.
    pub(crate) error_rate: Probability,
    /// Calls to other services, in order. Default: none.
    pub(crate) calls: Vec<Edge>,
}

impl Default for ServiceOperation {
    fn default() -> ServiceOperation {
        ServiceOperation {
            name: String::new(),
            weight: 1.0,
            service_time: Distribution::Constant(Span::millis(1)).into(),
            error_rate: Probability::NEVER,
            calls: Vec::new(),
        }
    }
}

/// An operation, or the only behaviour of a service without `operations`.
#[derive(Clone, Debug)]
pub(crate) struct Handler {
    pub(crate) name: String,
    pub(crate) weight: f64,
    pub(crate) service_time: ServiceTime,
    pub(crate) error_rate: Probability,
    /// The positions of its calls in [`Handlers::edges`].
    pub(crate) calls: Range<usize>,
}

/// A service's handlers, with all their calls in one list.
#[derive(Clone, Debug, Default)]
pub(crate) struct Handlers {
    /// Never empty.
    pub(crate) all: Vec<Handler>,
    pub(crate) edges: Vec<Edge>,
}

impl Handlers {
    pub(super) fn of(service: &Service) -> Handlers {
        let only = service.operations.is_empty().then(|| ServiceOperation {
            service_time: service.service_time.clone(),
            error_rate: service.error_rate,
            calls: service.calls.clone(),
            ..ServiceOperation::default()
        });
        let mut handlers = Handlers::default();
        for operation in service.operations.iter().cloned().chain(only) {
            let ServiceOperation { name, weight, service_time, error_rate, calls } = operation;
            let first = handlers.edges.len();
            handlers.edges.extend(calls);
            let calls = first..handlers.edges.len();
            handlers.all.push(Handler { name, weight, service_time, error_rate, calls });
        }
        handlers
    }

    pub(crate) fn position(&self, name: &str) -> Option<usize> {
        self.all.iter().position(|handler| handler.name == name)
    }

    /// The positions and probabilities of the handlers with this name, or of all handlers.
    pub(crate) fn shares(&self, name: Option<&str>) -> impl Iterator<Item = (usize, f64)> + Clone {
        let matches = move |handler: &Handler| name.is_none_or(|name| handler.name == name);
        let found = self.all.iter().enumerate().filter(move |(_, handler)| matches(handler));
        let total: f64 = found.clone().map(|(_, handler)| handler.weight).sum();
        found.map(move |(at, handler)| (at, handler.weight / total))
    }
}
