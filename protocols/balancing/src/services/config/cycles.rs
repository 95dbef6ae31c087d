//! Finds feedback that makes the expected number of calls per request infinite.
//!
//! Let `A[i][j]` be the expected calls to service `j` per request at `i`. The total is finite exactly
//! if the spectral radius of `A` is below 1, that is, if Gaussian elimination of `I - A` has only
//! positive pivots. Probabilities below 1 are not enough: two feedback calls of 0.6 diverge.

use petgraph::algo::kosaraju_scc;
use petgraph::graph::{DiGraph, NodeIndex};

use super::Graph;
use super::repeat::Repeat;
use crate::services::operation::Kind;

/// The handlers of a strongly connected component whose feedback is unbounded, in ascending order.
/// Each is a service and a position among its handlers.
pub(super) fn unbounded(graph: &Graph, kind: Kind) -> Option<Vec<(usize, usize)>> {
    let of = |service: usize| (0..graph.handlers[service].all.len()).map(move |at| (service, at));
    let handlers: Vec<_> = (0..graph.services.len()).flat_map(of).collect();
    let mut calls = DiGraph::<(), f64, usize>::default();
    for (from, &(service, at)) in handlers.iter().enumerate() {
        let own = &graph.handlers[service];
        for edge in own.edges[own.all[at].calls.clone()].iter().filter(|one| one.applies_to(kind)) {
            let repeats = edge.repeat.as_ref().map_or(1.0, Repeat::mean);
            let expected = edge.probability.to_f64() * f64::from(edge.fan_out) * repeats;
            let callee = graph.target(edge)?;
            let first = handlers.partition_point(|(service, _)| *service < callee);
            let shares = graph.handlers[callee].shares(edge.operation.as_deref());
            calls.extend_with_edges(shares.map(|(to, share)| (from, first + to, expected * share)));
        }
    }
    let diverges = |nodes: &Vec<NodeIndex<usize>>| {
        let entry = |from, to| {
            let expected: f64 = calls.edges_connecting(from, to).map(|edge| edge.weight()).sum();
            f64::from(from == to) - expected
        };
        let row = |from: &_| nodes.iter().map(|to| entry(*from, *to)).collect();
        !has_positive_pivots(nodes.iter().map(row).collect())
    };
    let component = kosaraju_scc(&calls).into_iter().find(diverges)?;
    let members = (0..handlers.len()).filter(|at| component.contains(&NodeIndex::new(*at)));
    Some(members.map(|at| handlers[at]).collect())
}

fn has_positive_pivots(mut rows: Vec<Vec<f64>>) -> bool {
    while let Some(last) = rows.pop() {
        let column = rows.len();
        if last[column] < 1e-9 {
            return false;
        }
        for row in rows.iter_mut().filter(|row| row[column] != 0.0) {
            let factor = row[column] / last[column];
            row.iter_mut().zip(&last).for_each(|(value, other)| *value -= factor * other);
        }
    }
    true
}
