//! What nodes run: the protocol's parameters, and the bugs planted into it. All nodes run the same
//! unless the plan says otherwise, as in a cluster that is half upgraded.

use crate::bug::BugSet;
use crate::catalog;
use crate::extension::{self, AnyExtension};
use crate::plan::{Plan, PlannedNode};
use crate::protocol::{NodeId, Protocol};

/// What a node runs.
pub(super) struct Version<'a, P: Protocol> {
    pub(super) config: &'a P::Config,
    pub(super) extension: Option<&'a AnyExtension>,
    pub(super) bugs: BugSet,
}

/// What each node runs.
pub(super) struct Versions<'a, P: Protocol> {
    /// What plain nodes run.
    pub(super) common: Version<'a, P>,
    /// Of the nodes that have their own; empty where none has.
    own: Vec<Option<Version<'a, P>>>,
}

impl<'a, P: Protocol> Versions<'a, P> {
    pub(super) fn new(plan: &'a Plan) -> Versions<'a, P> {
        let version = |node: Option<&'a PlannedNode>| {
            let config = node.and_then(|node| node.config.as_ref()).unwrap_or(&plan.config);
            Version {
                config: catalog::open::<P::Config>(config),
                extension: extension::of::<P::Config>(config),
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

    /// What a node runs that is set apart.
    #[cold]
    pub(super) fn of(&self, id: NodeId) -> &Version<'a, P> {
        self.own.get(id.index()).and_then(Option::as_ref).unwrap_or(&self.common)
    }

    /// The bugs of all nodes, and what was reached of them anywhere.
    pub(super) fn bugs(&self) -> BugSet {
        let own = self.own.iter().flatten();
        BugSet::together(own.chain([&self.common]).map(|version| &version.bugs))
    }
}

/// Whether a node has its own parameters or planted bugs.
pub(super) fn has_own(node: &PlannedNode) -> bool {
    node.config.is_some() || node.bugs.is_some()
}
