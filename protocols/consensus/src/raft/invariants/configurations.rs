//! By which configuration every node counts.

use rehearsal_protocols_common::configuration::{Configuration, Members};
use rehearsal_protocols_common::events::consensus::Event;
use rehearsal_sim::invariant::{Cluster, EventRef, Note};
use rehearsal_sim::protocol::NodeId;

/// The configuration of each node. A node that never says counts by all nodes of the first role.
#[derive(Clone, Debug, Hash)]
pub(super) struct Configurations {
    of: Vec<(Configuration, EventRef)>,
    /// The last one reported. Nodes share this copy, so comparing them takes constant time.
    latest: Configuration,
}

impl Configurations {
    pub(super) fn new(cluster: &Cluster) -> Configurations {
        let voters = u32::try_from(cluster.voters).expect("node ids are 32 bits");
        let all = Configuration::of(Members::of((0..voters).map(NodeId)));
        Configurations {
            of: vec![(all.clone(), EventRef::default()); cluster.names.len()],
            latest: all,
        }
    }

    /// Follows one event.
    pub(super) fn read(&mut self, note: &Note<'_, Event>) {
        if let Event::Configured { configuration } = note.event {
            if self.latest != *configuration {
                self.latest = configuration.clone();
            }
            self.of[note.node.index()] = (self.latest.clone(), note.reference());
        }
    }

    /// By which configuration a node counts.
    pub(super) fn of(&self, node: NodeId) -> &Configuration {
        &self.of[node.index()].0
    }

    /// The event with which a node adopted its configuration.
    pub(super) fn event(&self, node: NodeId) -> EventRef {
        self.of[node.index()].1
    }
}
