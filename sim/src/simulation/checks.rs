//! Evaluates a protocol's closure invariants.

use super::Simulation;
use super::world::World;
use crate::authoring::ClusterState;
use crate::catalog::PropertyInfo;
use crate::invariant::Note;
use crate::protocol::{NodeId, Protocol};
use crate::record::ViolationKind;

impl<P: Protocol> Simulation<'_, P> {
    /// Checks an event of a node or, without one, the cluster's state after the node's step.
    #[inline(always)]
    pub(super) fn run_checks(&mut self, node: NodeId, event: Option<&Note<'_, P::Event>>) {
        if const { P::CHECKS.is_some() } && (event.is_some() || self.checks.reads_states()) {
            let cluster = ClusterState {
                roles: &self.roles,
                config: self.versions.common.config,
                state: &|id| self.nodes[id.index()].state.as_ref(),
            };
            for (property, message) in self.checks.evaluate(event, &cluster) {
                report(&mut self.world, node, property, message);
            }
            self.checks.take_counted().for_each(|metric| self.world.count(metric, 1));
        }
    }
}

/// Ends the run with a violation that involves `node` and the nodes in the message.
fn report(world: &mut World, node: NodeId, property: PropertyInfo, mut message: String) {
    let mut nodes = vec![node];
    for (id, name) in (0..).map(NodeId).zip(world.laws.names.iter()) {
        let debug = format!("{id:?}");
        if id != node && message.contains(&debug) {
            nodes.push(id);
        }
        message = message.replace(&debug, name);
    }
    let citation = if property.citation.is_empty() { property.sentence } else { property.citation };
    world.violate(property.name, ViolationKind::Safety, &nodes, message, citation);
    world.stopped = true;
}
