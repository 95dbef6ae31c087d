//! Each node's protocol settings and planted bugs. They are the same for all nodes unless the plan
//! overrides them, for example to model a partly upgraded cluster.

use crate::bug::BugSet;
use crate::extension::{self, AnyExtension};
use crate::plan::{Plan, PlannedNode};
use crate::protocol::{NodeId, Protocol};

/// The protocol settings and planted bugs that a node runs with.
pub(super) struct Version<'a, P: Protocol> {
    pub(super) config: &'a P::Config,
    pub(super) extension: Option<&'a AnyExtension>,
    pub(super) value_size: u64,
    pub(super) bugs: BugSet,
}

/// The [`Version`] of every node.
pub(super) struct Versions<'a, P: Protocol> {
    /// The version of the nodes without overrides.
    pub(super) common: Version<'a, P>,
    /// Each node's own version, if it has one. Empty if no node does.
    own: Vec<Option<Version<'a, P>>>,
}

impl<'a, P: Protocol> Versions<'a, P> {
    pub(super) fn new(plan: &'a Plan) -> Versions<'a, P> {
        let version = |node: Option<&'a PlannedNode>| {
            let config = node.and_then(|node| node.config.as_ref()).unwrap_or(&plan.config);
            Version {
                config: extension::downcast_config::<P::Config>(config),
                extension: extension::of::<P::Config>(config),
                value_size: extension::value_size::<P::Config>(config),
                bugs: BugSet::of(node.and_then(|node| node.bugs.as_ref()).unwrap_or(&plan.bugs)),
            }
        };
        let mut own = Vec::new();
        if plan.nodes.iter().any(has_own) {
            for node in &plan.nodes {
                own.push(has_own(node).then(|| version(Some(node))));
            }
        }
        Versions { common: version(None), own }
    }

    /// Returns a node's own version, or else the common one.
    #[cold]
    pub(super) fn of(&self, id: NodeId) -> &Version<'a, P> {
        self.own.get(id.index()).and_then(Option::as_ref).unwrap_or(&self.common)
    }

    /// The planted bugs of all nodes, with their combined coverage.
    pub(super) fn bugs(&self) -> BugSet {
        let own = self.own.iter().flatten();
        BugSet::merged(own.chain([&self.common]).map(|version| &version.bugs))
    }
}

/// Whether a node has its own parameters or planted bugs.
pub(super) fn has_own(node: &PlannedNode) -> bool {
    node.config.is_some() || node.bugs.is_some()
}
