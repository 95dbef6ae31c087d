//! Shortest-path routing over a topology. A *place* is a site that hosts nodes or forwards
//! messages.

use std::collections::BTreeSet;

use petgraph::algo::dijkstra;
use petgraph::graph::{DiGraph, NodeIndex};
use petgraph::visit::{EdgeRef, Reversed};

use super::link_config::LinkConfig;
use crate::plan::{PlaceLink, Topology};
use crate::protocol::NodeId;

/// A plan's topology, compiled once and shared by every seed.
#[derive(Debug)]
pub(super) struct CompiledTopology {
    /// The place of each node.
    place_of: Vec<usize>,
    places: usize,
    pub(super) edges: Vec<Edge>,
    /// Whether a direct link is preferred to a faster detour.
    is_direct: bool,
    /// The routes while no link is cut.
    pub(super) routes: Routes,
}

/// A directed link between two places.
#[derive(Debug)]
pub(super) struct Edge {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) link_config: LinkConfig,
    /// The mean latency in nanoseconds in the high bits, and a hop count of 1 in the low bits.
    /// Weights are thus positive, which rules out routing loops.
    weight: u128,
}

impl CompiledTopology {
    pub(super) fn compile(
        topology: &Topology,
        nodes: usize,
        base: &LinkConfig,
        is_direct: bool,
    ) -> CompiledTopology {
        let mut place_of = vec![0; nodes];
        for (number, place) in topology.places.iter().enumerate() {
            place.nodes.iter().for_each(|node| place_of[node.index()] = number);
        }
        let edge = |link: &PlaceLink| {
            let link_config = LinkConfig::of_edge(link, base);
            let weight =
                u128::from(link_config.latency.mean().map_or(1 << 62, |mean| mean.0)) << 32 | 1;
            Edge { from: link.from, to: link.to, link_config, weight }
        };
        let edges: Vec<Edge> = topology.links.iter().map(edge).collect();
        let places = topology.places.len();
        let routes = Routes::find(places, &edges, &BTreeSet::new(), is_direct);
        CompiledTopology { place_of, places, edges, is_direct, routes }
    }

    pub(super) fn place_of(&self, node: NodeId) -> usize {
        self.place_of[node.index()]
    }

    /// The routes over the links that are not cut.
    pub(super) fn routes_without(&self, cut: &BTreeSet<usize>) -> Routes {
        Routes::find(self.places, &self.edges, cut, self.is_direct)
    }
}

/// A next-hop table for all pairs of places.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Routes {
    places: usize,
    /// The index of the next link, by current place and destination.
    next: Vec<Option<usize>>,
}

impl Routes {
    fn find(places: usize, edges: &[Edge], cut: &BTreeSet<usize>, is_direct: bool) -> Routes {
        let uncut = || edges.iter().enumerate().filter(|(number, _)| !cut.contains(number));
        let mut graph = DiGraph::<(), u128, usize>::default();
        (0..places).for_each(|_| {
            graph.add_node(());
        });
        for (_, edge) in uncut() {
            graph.add_edge(NodeIndex::new(edge.from), NodeIndex::new(edge.to), edge.weight);
        }
        let mut next = vec![None; places * places];
        for to in 0..places {
            // The distance from every place to `to`. The hash map is only queried by key, so its
            // order cannot affect a run.
            let distance =
                dijkstra(Reversed(&graph), NodeIndex::new(to), None, |edge| *edge.weight());
            let distance = |place: usize| distance.get(&NodeIndex::new(place)).copied();
            // Iterate in reverse, so that the plan's first link wins among equally short routes.
            for (number, edge) in uncut().collect::<Vec<_>>().into_iter().rev() {
                let by_this = distance(edge.to).map(|rest| rest + edge.weight);
                if edge.from != to && by_this.is_some() && by_this == distance(edge.from) {
                    next[edge.from * places + to] = Some(number);
                }
            }
        }
        for (number, edge) in uncut().filter(|_| is_direct) {
            next[edge.from * places + edge.to] = Some(number);
        }
        Routes { places, next }
    }

    /// The next link from `at` towards `to`, or `None` if there is no route.
    pub(super) fn next(&self, at: usize, to: usize) -> Option<usize> {
        self.next[at * self.places + to]
    }
}
