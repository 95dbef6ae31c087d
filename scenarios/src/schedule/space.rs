//! The limits on a scenario's generated faults: their kinds, targets, number and times.

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::Plan;
use rehearsal_sim::protocol::NodeId;

use super::Kind;

/// The lower bound of [`Space::latency`].
const MIN_LATENCY: u64 = 100_000;

/// The faults that a generator may add to a scenario.
#[derive(Clone)]
pub struct Space {
    /// The permitted kinds.
    pub kinds: Vec<Kind>,
    /// The indexes of the roles that get only network faults.
    pub spared: Vec<usize>,
    /// The maximum number of faults that a schedule adds to a plan. Any further ones in its list
    /// are ignored.
    pub max_faults: usize,
    /// How often one triggered fault may occur; 0 disables triggers.
    pub max_times: u32,
    /// The time by which all faults are over.
    pub heal: u64,
    /// Whether servers that are down at `heal` are restarted then, unless they crashed permanently.
    pub restarts_at_heal: bool,
    /// Whether a clog may hold back one kind of message, which lets others overtake it on a FIFO link.
    pub reorders: bool,
    /// The median network latency in nanoseconds, clamped to a usable range. Fault durations and
    /// delays are scaled by it.
    pub latency: u64,
    pub(super) entry: Entry,
    /// The name and role of each node.
    pub(super) nodes: Vec<(String, usize)>,
    /// The nodes of each role that has any. The first are the servers.
    pub(super) roles: Vec<Vec<NodeId>>,
}

impl Space {
    /// Creates a space that permits `kinds` and exempts no role.
    pub fn new(entry: Entry, plan: &Plan, kinds: Vec<Kind>, heal: u64) -> Space {
        let mut roles = vec![Vec::new(); (entry.roles)().len()];
        (0..).zip(&plan.nodes).for_each(|(id, node)| roles[node.role].push(NodeId(id)));
        roles.retain(|nodes| !nodes.is_empty());
        Space {
            kinds,
            spared: Vec::new(),
            max_faults: 128,
            max_times: 12,
            heal,
            restarts_at_heal: false,
            reorders: true,
            latency: plan.network.latency.median().0.max(MIN_LATENCY).min(heal / 16),
            entry: entry.with_kinds_of(plan),
            nodes: plan.nodes.iter().map(|node| (node.name.clone(), node.role)).collect(),
            roles,
        }
    }

    /// Lets faults select the message subtypes that the plan names. `names` has the protocol's
    /// message kinds, followed by those.
    pub fn set_message_names(&mut self, names: &'static [&'static str]) {
        self.entry.messages = names;
    }

    /// The largest fault budget that leaves a majority of the servers available, but at least 1.
    pub fn minority(&self) -> u32 {
        u32::try_from(self.servers().len().saturating_sub(1) / 2).map_or(1, |count| count.max(1))
    }

    pub(super) fn servers(&self) -> &[NodeId] {
        self.roles.first().map_or(&[], Vec::as_slice)
    }

    pub(super) fn all(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..).take(self.nodes.len()).map(NodeId)
    }

    /// Whether a node may get this kind of fault.
    pub(super) fn permits(&self, kind: Kind, node: NodeId) -> bool {
        let role = self.nodes[node.index()].1;
        (kind.is_network() || !self.spared.contains(&role)) && (role == 0 || !kind.is_for_servers())
    }

    pub(super) fn has_leader(&self) -> bool {
        self.entry.ranks.contains(&"leader")
    }
}
