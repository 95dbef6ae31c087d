//! Resolves the faults that cut links: `partition`, `isolate`, `one_way`, `ring` and `cut`.

use std::collections::BTreeMap;

use rehearsal_sim::plan::{Fault, Network, Target};
use rehearsal_sim::protocol::NodeId;

use crate::diagnose;
use crate::language::OneWay;
use crate::path::Path;
use crate::read::LoadContext;
use crate::resolve::cluster::{Cluster, dynamic_target_name};
use crate::resolve::topology;
use crate::source::Site;
use crate::tree::Tree;
use crate::values::Names;

/// Builds a partition between `target` and the other nodes of the first role. For a dynamic target,
/// the other side is also resolved at injection time.
pub(super) fn isolate(
    ctx: &mut LoadContext<'_>,
    cluster: &Cluster,
    path: &Path,
    target: Target,
) -> Option<Fault> {
    let others = match &target {
        Target::Leader if cluster.has_followers => Target::Followers,
        Target::Followers => Target::Leader,
        Target::Nodes(nodes) => {
            let others: Vec<NodeId> =
                cluster.of_role(0).into_iter().filter(|node| !nodes.contains(node)).collect();
            if others.is_empty() {
                ctx.report(diagnose::isolating_all_nodes(ctx.site(path), cluster.roles[0].plural));
                return None;
            }
            Target::Nodes(others)
        }
        _ => Target::Others,
    };
    Some(Fault::Partition(vec![vec![target], vec![others]]))
}

pub(super) fn partition(
    ctx: &mut LoadContext<'_>,
    cluster: &Cluster,
    path: &Path,
    groups: &[Vec<String>],
) -> Option<Fault> {
    if groups.len() < 2 {
        ctx.report(diagnose::too_few_groups(ctx.site(path), groups.len()));
        return None;
    }
    let mut read: Vec<Option<Vec<Target>>> = Vec::new();
    for (index, names) in groups.iter().enumerate() {
        let names = Names { names: names.clone(), is_list: true };
        read.push(cluster.targets(ctx, &names, &path.item(index)));
    }
    let groups: Vec<Vec<Target>> = read.into_iter().collect::<Option<_>>()?;
    let mut complete = true;
    let mut first: BTreeMap<String, usize> = BTreeMap::new();
    for (index, group) in groups.iter().enumerate() {
        let members = members(cluster, group);
        if let Some((name, earlier)) =
            members.iter().find_map(|name| Some((name, *first.get(name)?)))
        {
            let site = member_site(ctx, &path.item(index), name);
            let there = member_site(ctx, &path.item(earlier), name);
            ctx.report(diagnose::in_two_groups(site, there, name));
            complete = false;
        }
        for name in members {
            first.entry(name).or_insert(index);
        }
    }
    complete.then_some(Fault::Partition(groups))
}

/// Returns the names of the nodes and dynamic targets in a partition group.
fn members(cluster: &Cluster, group: &[Target]) -> Vec<String> {
    let mut members = Vec::new();
    for target in group {
        match target {
            Target::Nodes(nodes) => {
                members.extend(nodes.iter().map(|node| cluster.name(*node).to_owned()));
            }
            // Each `any` selects a different node.
            Target::Any => {}
            other => members.extend(dynamic_target_name(other).map(str::to_owned)),
        }
    }
    members
}

/// Locates `name` in a partition group. Falls back to the whole group if the node is included
/// through its role.
fn member_site(ctx: &LoadContext<'_>, group: &Path, name: &str) -> Site {
    let names = ctx.tree.at(group).and_then(Tree::list).unwrap_or_default();
    match names.iter().position(|written| written.as_str() == Some(name)) {
        Some(index) => ctx.site(&group.item(index)),
        None => ctx.site(group),
    }
}

pub(super) fn one_way(
    ctx: &mut LoadContext<'_>,
    cluster: &Cluster,
    path: &Path,
    ends: &OneWay,
) -> Option<Fault> {
    // Serde also deserializes a struct from a list, so check that this is a table.
    if let Some(tree) = ctx.tree.at(path)
        && tree.table().is_none()
    {
        ctx.report(diagnose::one_way_needs_table(tree.site.clone()));
        return None;
    }
    let from = cluster.target(ctx, &ends.from, &path.key("from"));
    let to = cluster.target(ctx, &ends.to, &path.key("to"));
    let (from, to) = (from?, to?);
    let is_single = |target: &Target| match target {
        Target::Nodes(nodes) => nodes.len() == 1,
        Target::Leader | Target::It | Target::Peer => true,
        _ => false,
    };
    if from == to && is_single(&from) {
        ctx.report(diagnose::one_way_to_itself(ctx.site(&path.key("to"))));
        return None;
    }
    Some(Fault::OneWay { from, to })
}

pub(super) fn ring(ctx: &mut LoadContext<'_>, path: &Path, is_ring: bool) -> Option<Fault> {
    if !is_ring {
        ctx.report(diagnose::ring_not_true(ctx.site(path)));
        return None;
    }
    Some(Fault::Ring)
}

/// Builds the fault that cuts the topology links between two places, in both directions.
pub(super) fn cut(
    ctx: &mut LoadContext<'_>,
    network: &Network,
    path: &Path,
    places: &[String],
) -> Option<Fault> {
    let Some(topology) = &network.topology else {
        ctx.report(diagnose::cut_without_topology(ctx.key_site(path)));
        return None;
    };
    let [a, b] = places else {
        ctx.report(diagnose::invalid_link_places(ctx.site(path)));
        return None;
    };
    let names: Vec<String> = topology.places.iter().map(|place| place.name.clone()).collect();
    let a = topology::place(ctx, a, &path.item(0), &names)?;
    let b = topology::place(ctx, b, &path.item(1), &names)?;
    let is_cut = |ends: (usize, usize)| ends == (a, b) || ends == (b, a);
    let links = topology.links.iter().enumerate();
    let links: Vec<usize> =
        links.filter(|(_, link)| is_cut((link.from, link.to))).map(|(number, _)| number).collect();
    if links.is_empty() {
        ctx.report(diagnose::cut_without_link(ctx.site(path), &names[a], &names[b]));
        return None;
    }
    Some(Fault::CutLinks(links))
}
