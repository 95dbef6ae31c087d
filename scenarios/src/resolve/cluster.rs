//! Reads `[cluster]` and resolves the names of nodes, roles and dynamic targets.

use rehearsal_sim::catalog::{Entry, RoleInfo};
use rehearsal_sim::plan::{ErasedConfig, PlannedNode, Target};
use rehearsal_sim::protocol::NodeId;
use serde_json::Value;

use super::node_errors;
use super::{groups, topology};
use crate::diagnose;
use crate::path::Path;
use crate::read::LoadContext;
use crate::tree::{Data, Tree};
use crate::values::Names;

/// The maximum cluster size. A larger count is probably a typo.
pub(super) const MAX_NODES: u64 = 10_000;

/// The nodes of a scenario, and the names that select them.
pub(crate) struct Cluster {
    pub(crate) roles: Vec<RoleInfo>,
    pub(crate) nodes: Vec<PlannedNode>,
    /// The groups that the protocol's settings declare within the first role.
    pub(super) groups: Vec<(String, Vec<NodeId>)>,
    /// The default names of the nodes that the protocol's settings have renamed.
    aliases: Vec<(String, NodeId)>,
    /// The current roles that nodes can report at run time, such as `candidate`.
    statuses: &'static [&'static str],
    /// Whether every other node that reports a current role is a follower of the leader, as in a
    /// consensus group.
    pub(super) has_followers: bool,
}

/// The built-in dynamic targets, which are resolved when a fault is injected. A protocol's current
/// roles, such as `candidate`, are dynamic targets too.
const DYNAMIC_TARGETS: [(&str, Target); 8] = [
    ("leader", Target::Leader),
    ("followers", Target::Followers),
    ("minority", Target::Minority),
    ("majority", Target::Majority),
    ("any", Target::Any),
    ("others", Target::Others),
    ("it", Target::It),
    ("peer", Target::Peer),
];

/// Words that users try, each with the dynamic target to suggest.
const TARGET_GUESSES: [(&str, &str); 6] = [
    ("rest", "others"),
    ("remaining", "others"),
    ("random", "any"),
    ("one", "any"),
    ("master", "leader"),
    ("primary", "leader"),
];

/// Returns the name of a dynamic target, or `None` for a fixed list of nodes.
pub(crate) fn dynamic_target_name(target: &Target) -> Option<&str> {
    match target {
        Target::Nodes(_) => None,
        Target::Rank(name) => Some(name),
        other => DYNAMIC_TARGETS.iter().find(|(_, known)| known == other).map(|(name, _)| *name),
    }
}

impl Cluster {
    /// Reads `[cluster]` and names the nodes.
    pub(crate) fn read(ctx: &mut LoadContext<'_>, entry: &Entry) -> Option<Cluster> {
        let roles = (entry.roles)();
        let table = Path::of("cluster");
        ctx.table_value(&table)?;
        let before = ctx.findings.len();
        let plurals: Vec<&str> = roles.iter().map(|role| role.plural).collect();
        let tree = ctx.tree;
        for key in tree.at(&table).and_then(Tree::table).into_iter().flat_map(|t| t.keys()) {
            if !plurals.contains(&key.as_str()) {
                ctx.report(diagnose::unknown_key(tree, &table, key, &plurals));
            }
        }
        let counts: Vec<Option<u64>> =
            roles.iter().enumerate().map(|(at, role)| count(ctx, at, role)).collect();
        if ctx.findings.len() > before {
            return None;
        }
        let counts: Vec<u64> = counts.into_iter().collect::<Option<_>>()?;
        let total = counts.iter().fold(0_u64, |sum, count| sum.saturating_add(*count));
        if total > MAX_NODES {
            let (largest, _) = roles.iter().zip(&counts).max_by_key(|(_, count)| **count)?;
            let site = ctx.site(&table.key(largest.plural));
            ctx.report(diagnose::too_many_nodes(site, total, MAX_NODES));
            return None;
        }
        let nodes = plan_nodes(&roles, &counts);
        let has_followers = entry.ranks.contains(&"leader") || entry.default_uses().is_none();
        let (groups, aliases) = Default::default();
        let mut cluster =
            Cluster { roles, nodes, groups, aliases, statuses: entry.ranks, has_followers };
        if entry.has_node_names()
            && let Some(config) = groups::settings(ctx, entry)
        {
            cluster.rename(entry, &config);
        }
        if entry.has_node_groups() {
            groups::declare(ctx, entry, &mut cluster)?;
        }
        Some(cluster)
    }

    fn rename(&mut self, entry: &Entry, config: &ErasedConfig) {
        for role in 0..self.roles.len() {
            let ids = self.of_role(role);
            for (number, id) in (1..).zip(&ids) {
                if let Some(name) = entry.node_name(config, (role, number, ids.len())) {
                    let default = std::mem::replace(&mut self.nodes[id.index()].name, name);
                    self.aliases.push((default, *id));
                }
            }
        }
    }

    /// Returns the number of nodes of each role.
    pub(crate) fn counts(&self) -> Vec<u32> {
        let of = |role| self.nodes.iter().filter(|node| node.role == role).count();
        let roles = 0..self.roles.len();
        roles.map(|role| u32::try_from(of(role)).expect("the cluster size is limited")).collect()
    }

    pub(crate) fn name(&self, node: NodeId) -> &str {
        &self.nodes[node.index()].name
    }

    pub(crate) fn node(&self, name: &str) -> Option<NodeId> {
        let is_grouped = |id: &NodeId| self.groups.iter().any(|(_, nodes)| nodes.contains(id));
        let by_position = || groups::position(name).filter(is_grouped);
        let by_alias = || Some(self.aliases.iter().find(|(alias, _)| alias == name)?.1);
        self.ids().find(|id| self.name(*id) == name).or_else(by_position).or_else(by_alias)
    }

    fn ids(&self) -> impl Iterator<Item = NodeId> {
        (0u32..).map(NodeId).take(self.nodes.len())
    }

    pub(crate) fn of_role(&self, role: usize) -> Vec<NodeId> {
        self.ids().filter(|id| self.nodes[id.index()].role == role).collect()
    }

    /// Returns the number of nodes that accept workload operations.
    pub(crate) fn callable_count(&self) -> usize {
        self.nodes.iter().filter(|node| self.roles[node.role].takes_calls).count()
    }

    /// Lists the nodes as ranges, such as `n1..n5, client1..client4`.
    pub(crate) fn summary(&self) -> String {
        let groups = self.groups.iter().map(|(_, nodes)| nodes.clone());
        let roles = usize::from(!self.groups.is_empty())..self.roles.len();
        let ranges: Vec<String> = groups
            .chain(roles.map(|role| self.of_role(role)))
            .filter_map(|nodes| {
                // The protocol may have given the last node the lowest number.
                let names = || nodes.iter().map(|node| self.name(*node));
                let order = |name: &&str| (name.len(), (*name).to_owned());
                let (first, last) = (names().min_by_key(order)?, names().max_by_key(order)?);
                Some(if first == last { first.to_owned() } else { format!("{first}..{last}") })
            })
            .collect();
        ranges.join(", ")
    }

    /// Suggests a valid target name for an unknown one.
    pub(crate) fn suggest(&self, name: &str) -> Option<String> {
        if let Some((_, target)) = TARGET_GUESSES.iter().find(|(guess, _)| *guess == name) {
            return Some((*target).to_owned());
        }
        if let Some(role) = self.roles.iter().position(|role| role.singular == name) {
            return self.of_role(role).first().map(|node| self.name(*node).to_owned());
        }
        // Users often write `server-2` or `node2` for the node `n2`.
        let prefix = name.trim_end_matches(|letter: char| letter.is_ascii_digit());
        let (role, number) = (prefix.trim_end_matches(['-', '_', ' ']), &name[prefix.len()..]);
        let is_first_role =
            self.roles.first().is_some_and(|first| first.singular.starts_with(role));
        if (is_first_role || ["node", "server"].contains(&role))
            && let Some(node) = self.node(&format!("n{number}"))
        {
            return Some(self.name(node).to_owned());
        }
        let plurals = self.roles.iter().map(|role| role.plural);
        let names = self.nodes.iter().map(|node| node.name.as_str());
        let names = self.groups.iter().map(|(name, _)| name.as_str()).chain(names);
        let statuses = self.statuses.iter().copied();
        let names =
            names.chain(plurals).chain(DYNAMIC_TARGETS.map(|(name, _)| name)).chain(statuses);
        crate::suggest::nearest(name, names).map(str::to_owned)
    }

    /// Returns the dynamic target with this name, such as `leader`.
    fn dynamic_target(&self, name: &str) -> Option<Target> {
        let known = DYNAMIC_TARGETS.into_iter().find(|(known, _)| *known == name);
        let dynamic = || self.statuses.contains(&name).then(|| Target::Rank(name.to_owned()));
        known.map(|(_, target)| target).or_else(dynamic)
    }

    /// Whether no node, group, role or dynamic target has this name.
    pub(super) fn is_free(&self, name: &str) -> bool {
        self.named(name).is_none() && self.dynamic_target(name).is_none()
    }

    /// Returns the nodes selected by a node name, a group name or a role such as `servers`.
    pub(super) fn named(&self, name: &str) -> Option<Vec<NodeId>> {
        if let Some((_, nodes)) = self.groups.iter().find(|(group, _)| group == name) {
            return Some(nodes.clone());
        }
        let role = || self.roles.iter().position(|role| role.plural == name);
        self.node(name).map(|node| vec![node]).or_else(|| Some(self.of_role(role()?)))
    }

    /// Returns the nodes selected by the name of a node, node group, role, topology place or group
    /// of places. Reports an error if there are none.
    fn lookup(&self, ctx: &mut LoadContext<'_>, name: &str, at: &Path) -> Option<Vec<NodeId>> {
        if let Some(nodes) = self.named(name) {
            if nodes.is_empty() {
                ctx.report(diagnose::empty_role(ctx.site(at), name));
                return None;
            }
            return Some(nodes);
        }
        if let Some(mut nodes) = topology::nodes_at(ctx.tree, self, name) {
            nodes.sort_unstable();
            nodes.dedup();
            if nodes.is_empty() {
                ctx.report(diagnose::empty_place(ctx.site(at), name));
                return None;
            }
            return Some(nodes);
        }
        let dynamic = (Path::of("fault").is_prefix_of(at) && name.ends_with(char::is_alphabetic))
            .then(|| {
                let names = crate::suggest::list(DYNAMIC_TARGETS.map(|(name, _)| name));
                format!("a fault can also target {names}")
            });
        let spread =
            Path::of("topology").is_prefix_of(at).then(|| diagnose::SPREAD_HELP.to_owned());
        ctx.report(node_errors::unknown_node(ctx.site(at), name, self).help_if(dynamic.or(spread)));
        None
    }

    /// Resolves names to a sorted set of nodes. Dynamic targets are rejected, because the caller
    /// needs the nodes before the run starts.
    pub(crate) fn nodes_of(
        &self,
        ctx: &mut LoadContext<'_>,
        names: &Names,
        path: &Path,
    ) -> Option<Vec<NodeId>> {
        let mut nodes = Vec::new();
        for (name, at) in with_paths(names, path) {
            if self.node(name).is_none() && self.dynamic_target(name).is_some() {
                ctx.report(diagnose::dynamic_link_target(ctx.site(&at), name));
                return None;
            }
            nodes.extend(self.lookup(ctx, name, &at)?);
        }
        if nodes.is_empty() {
            ctx.report(diagnose::empty_node_list(ctx.site(path)));
            return None;
        }
        nodes.sort_unstable();
        nodes.dedup();
        Some(nodes)
    }

    /// Resolves names to fault targets: one for all fixed nodes, and one for each dynamic target.
    /// Reports duplicates.
    pub(crate) fn targets(
        &self,
        ctx: &mut LoadContext<'_>,
        names: &Names,
        path: &Path,
    ) -> Option<Vec<Target>> {
        let mut nodes: Vec<NodeId> = Vec::new();
        let mut dynamic_targets = Vec::new();
        for (name, at) in with_paths(names, path) {
            let dynamic = self.dynamic_target(name);
            let found = match &dynamic {
                Some(_) => Vec::new(),
                None => self.lookup(ctx, name, &at)?,
            };
            let again = found.iter().find(|node| nodes.contains(node));
            if dynamic
                .as_ref()
                .is_some_and(|dynamic| *dynamic != Target::Any && dynamic_targets.contains(dynamic))
            {
                ctx.report(diagnose::duplicate_name(ctx.site(&at), name));
                return None;
            }
            if let Some(node) = again {
                ctx.report(diagnose::duplicate_name(ctx.site(&at), self.name(*node)));
                return None;
            }
            nodes.extend(found);
            dynamic_targets.extend(dynamic);
        }
        let named = (!nodes.is_empty()).then_some(Target::Nodes(nodes));
        let targets: Vec<Target> = named.into_iter().chain(dynamic_targets).collect();
        if targets.is_empty() {
            ctx.report(diagnose::empty_node_list(ctx.site(path)));
            return None;
        }
        Some(targets)
    }

    /// Like [`Self::targets`], but reports an error unless the names form a single target.
    pub(crate) fn target(
        &self,
        ctx: &mut LoadContext<'_>,
        names: &Names,
        path: &Path,
    ) -> Option<Target> {
        let mut targets = self.targets(ctx, names, path)?;
        if targets.len() > 1 {
            ctx.report(diagnose::mixed_target(ctx.site(path)));
            return None;
        }
        targets.pop()
    }
}

/// Pairs each name with its path in the scenario tree.
pub(crate) fn with_paths<'a>(
    names: &'a Names,
    path: &'a Path,
) -> impl Iterator<Item = (&'a str, Path)> + 'a {
    names.names.iter().enumerate().map(|(index, name)| {
        (name.as_str(), if names.is_list { path.item(index) } else { path.clone() })
    })
}

fn count(ctx: &mut LoadContext<'_>, at: usize, role: &RoleInfo) -> Option<u64> {
    let path = Path::of("cluster").key(role.plural);
    let Some(tree) = ctx.tree.at(&path) else { return Some(u64::from(role.default_count)) };
    let Data::Scalar(Value::Number(number)) = &tree.data else {
        ctx.report(diagnose::wrong_value(ctx.tree, &path, "a number of nodes"));
        return None;
    };
    match number.as_u64() {
        Some(0) if at == 0 => {
            ctx.report(diagnose::no_nodes_of_first_role(tree.site.clone(), role));
            None
        }
        Some(count) => Some(count),
        None => {
            ctx.report(diagnose::invalid_node_count(tree.site.clone(), &number.to_string()));
            None
        }
    }
}

fn plan_nodes(roles: &[RoleInfo], counts: &[u64]) -> Vec<PlannedNode> {
    let mut nodes = Vec::new();
    for (role, (info, count)) in roles.iter().zip(counts).enumerate() {
        let prefix = if role == 0 { "n" } else { info.singular };
        nodes
            .extend((1..=*count).map(|number| PlannedNode::new(format!("{prefix}{number}"), role)));
    }
    nodes
}
