//! Resolves `[topology]` and `[[topology.link]]`, which assign nodes to places such as racks and
//! connect those places.

use std::collections::{BTreeMap, BTreeSet};

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::{Network, Place, PlaceLink, Settings, Topology};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::random::Probability;
use rehearsal_sim::time::Span;

use super::cluster::{Cluster, with_paths};
use super::network::link_capacity;
use super::{checked_distribution, regions};
use crate::diagnose;
use crate::language::{MAX_PLACES, PlaceLinkTable, TopologyTable};
use crate::path::Path;
use crate::places::{entries, one_or_list, place_names};
use crate::read::LoadContext;
use crate::round_trips::{self, MAX_REGIONS, RoundTrips};
use crate::source::Site;
use crate::tree::Tree;

/// A topology that has only the links of `[[topology.link]]`.
pub(super) struct WrittenTopology {
    topology: Topology,
    times: Option<RoundTrips>,
}

impl WrittenTopology {
    /// Adds the links of `round_trips`, and checks the routes.
    pub(super) fn connect(
        mut self,
        ctx: &mut LoadContext<'_>,
        network: &Network,
        settings: &mut Settings,
    ) -> Option<Topology> {
        if let Some(times) = &self.times {
            regions::connect(ctx, times, network, &mut self.topology.links)?;
            settings.has_round_trips = true;
        }
        warn_if_disconnected(ctx, &place_names(ctx.tree.get("topology")?), &self.topology);
        Some(self.topology)
    }
}

/// Returns `Some(None)` if the scenario has no topology, and `None` if it is invalid.
pub(super) fn topology(
    ctx: &mut LoadContext<'_>,
    cluster: Option<&Cluster>,
) -> Option<Option<WrittenTopology>> {
    let path = Path::of("topology");
    let Some(tree) = ctx.tree.at(&path) else { return Some(None) };
    let excluded = BTreeSet::from(["link".to_owned()]);
    let table = ctx.read_without::<TopologyTable>(&path, &excluded, &["link"])?;
    let times = tree.get(round_trips::KEY).map(RoundTrips::read).transpose();
    let times = times.map_err(|error| ctx.report(error)).ok()?;
    let names: Vec<String> = place_names(tree).into_keys().map(str::to_owned).collect();
    let limit = if times.is_some() { MAX_REGIONS } else { MAX_PLACES };
    if names.len() > limit {
        let path = path.key("places");
        ctx.report(diagnose::above_limit(ctx.key_site(&path), &path, &format!("{limit} places")));
        return None;
    }
    check_spread(ctx, cluster?, &path.key("spread"), &table)?;
    let places = places(ctx, cluster?, tree, &table);
    groups(ctx, cluster?, &path.key("groups"), &table, &names)?;
    let links = links(ctx, &path.key("link"), &names, times.as_ref());
    Some(Some(WrittenTopology { topology: Topology { places: places?, links: links? }, times }))
}

fn check_spread(
    ctx: &mut LoadContext<'_>,
    cluster: &Cluster,
    path: &Path,
    table: &TopologyTable,
) -> Option<()> {
    for (role, places) in table.spread.iter().flatten() {
        if cluster.named(role).is_none() {
            let roles: Vec<&str> = cluster.roles.iter().map(|role| role.plural).collect();
            ctx.report(diagnose::unknown_key(ctx.tree, path, role, &roles));
            return None;
        }
        if places.names.is_empty() {
            ctx.report(diagnose::spread_without_places(ctx.site(&path.key(role))));
            return None;
        }
    }
    Some(())
}

/// The nodes that `spread` assigns to a place.
fn spread_to(topology: &Tree, cluster: &Cluster, place: &str) -> Vec<NodeId> {
    let mut nodes = Vec::new();
    for (role, places) in entries(topology, "spread") {
        let turns =
            cluster.named(role).into_iter().flatten().zip(one_or_list(places).iter().cycle());
        nodes.extend(turns.filter(|(_, to)| to.as_str() == Some(place)).map(|(node, _)| node));
    }
    nodes
}

fn places(
    ctx: &mut LoadContext<'_>,
    cluster: &Cluster,
    tree: &Tree,
    table: &TopologyTable,
) -> Option<Vec<Place>> {
    let path = &Path::of("topology").key("places");
    let mut place_of: BTreeMap<NodeId, &str> = BTreeMap::new();
    let mut places = Vec::new();
    for (name, site) in place_names(tree) {
        let at = path.key(name);
        if !cluster.is_free(name) {
            ctx.report(diagnose::place_name_taken(site.clone(), name));
            return None;
        }
        let mut nodes = spread_to(tree, cluster, name);
        // A place may have no nodes, for example if it models a switch.
        let listed = table.places.as_ref().and_then(|places| places.get(name));
        if let Some(names) = listed.filter(|names| !names.names.is_empty()) {
            nodes.extend(cluster.nodes_of(ctx, names, &at)?);
        }
        nodes.sort_unstable();
        nodes.dedup();
        for node in &nodes {
            if let Some(other) = place_of.insert(*node, name) {
                let node = cluster.name(*node);
                ctx.report(diagnose::node_in_two_places(site.clone(), node, name, other));
                return None;
            }
        }
        places.push(Place { name: name.to_owned(), nodes });
    }
    let mut all = (0u32..).map(NodeId).take(cluster.nodes.len());
    if let Some(node) = all.find(|node| !place_of.contains_key(node)) {
        ctx.report(diagnose::node_without_place(ctx.site(path), cluster.name(node)));
        return None;
    }
    Some(places)
}

/// Validates `topology.groups`. Groups are only names for fault targets, so the plan does not store
/// them.
fn groups(
    ctx: &mut LoadContext<'_>,
    cluster: &Cluster,
    path: &Path,
    table: &TopologyTable,
    places: &[String],
) -> Option<()> {
    for (name, members) in table.groups.iter().flatten() {
        let at = path.key(name);
        if !cluster.is_free(name) || places.contains(name) {
            ctx.report(diagnose::place_name_taken(ctx.key_site(&at), name));
            return None;
        }
        for (member, at) in with_paths(members, &at) {
            place(ctx, member, &at, places)?;
        }
    }
    Some(())
}

pub(super) fn place(
    ctx: &mut LoadContext<'_>,
    name: &str,
    at: &Path,
    places: &[String],
) -> Option<usize> {
    let found = places.iter().position(|place| place == name);
    if found.is_none() {
        ctx.report(diagnose::unknown_place(ctx.site(at), name, places));
    }
    found
}

fn links(
    ctx: &mut LoadContext<'_>,
    path: &Path,
    places: &[String],
    times: Option<&RoundTrips>,
) -> Option<Vec<PlaceLink>> {
    let mut links: Option<Vec<PlaceLink>> = Some(Vec::new());
    for at in super::items(ctx, path)? {
        let read = ctx.read::<PlaceLinkTable>(&at).and_then(|table| {
            let ends = ends(ctx, &at, &table, places)?;
            link(ctx, &at, table, &ends, &|from, to| times?.one_way(&places[from], &places[to]))
        });
        match (read, &mut links) {
            (Some(read), Some(links)) => {
                let ends = |link: &PlaceLink| (link.from, link.to);
                if links.iter().any(|link| read.iter().any(|new| ends(new) == ends(link))) {
                    ctx.report(diagnose::duplicate_place_link(ctx.site(&at)));
                    return None;
                }
                links.extend(read);
            }
            _ => links = None,
        }
    }
    links
}

fn link(
    ctx: &mut LoadContext<'_>,
    at: &Path,
    table: PlaceLinkTable,
    ends: &[(usize, usize)],
    measured: &dyn Fn(usize, usize) -> Option<Span>,
) -> Option<Vec<PlaceLink>> {
    let wire = link_capacity(ctx, at, (table.bandwidth, table.queue, table.sharing))?;
    let latency = checked_distribution(ctx, &at.key("latency"), table.latency);
    let one = |(from, to): &(usize, usize)| PlaceLink {
        from: *from,
        to: *to,
        latency: latency.clone().unwrap_or_else(|| {
            Distribution::Constant(measured(*from, *to).unwrap_or(Span::millis(1)))
        }),
        loss: table.loss.unwrap_or(Probability::NEVER),
        corrupt: table.corrupt.unwrap_or(Probability::NEVER),
        burst: table.burst.map(Into::into),
        wire,
    };
    Some(ends.iter().map(one).collect())
}

fn ends(
    ctx: &mut LoadContext<'_>,
    at: &Path,
    table: &PlaceLinkTable,
    places: &[String],
) -> Option<Vec<(usize, usize)>> {
    let (key, pair) = match (&table.between, &table.from, &table.to) {
        (Some(pair), None, None) => {
            let path = at.key("between");
            let [a, b] = pair.as_slice() else {
                ctx.report(diagnose::invalid_link_places(ctx.site(&path)));
                return None;
            };
            let a = place(ctx, a, &path.item(0), places)?;
            ("between", [a, place(ctx, b, &path.item(1), places)?])
        }
        (None, Some(from), Some(to)) => {
            let from = place(ctx, from, &at.key("from"), places)?;
            ("to", [from, place(ctx, to, &at.key("to"), places)?])
        }
        _ => {
            ctx.report(diagnose::invalid_link_places(ctx.site(at)));
            return None;
        }
    };
    let [a, b] = pair;
    if a == b {
        ctx.report(diagnose::place_linked_to_itself(ctx.site(&at.key(key))));
        return None;
    }
    let back = (key == "between").then_some((b, a));
    Some([(a, b)].into_iter().chain(back).collect())
}

/// Warns if there is no route between two places that have nodes. This is valid, but rarely
/// intended.
fn warn_if_disconnected(
    ctx: &mut LoadContext<'_>,
    sites: &BTreeMap<&str, &Site>,
    topology: &Topology,
) {
    let places = &topology.places;
    let has_nodes = |place: &usize| !places[*place].nodes.is_empty();
    if topology.links.len() == places.len() * (places.len() - 1) {
        return; // Every pair has a link.
    }
    for from in (0..places.len()).filter(has_nodes) {
        let mut reached = vec![false; places.len()];
        let mut frontier = vec![from];
        while let Some(place) = frontier.pop() {
            if !std::mem::replace(&mut reached[place], true) {
                let on = topology.links.iter().filter(|link| link.from == place);
                frontier.extend(on.map(|link| link.to));
            }
        }
        if let Some(to) = (0..places.len()).filter(has_nodes).find(|to| !reached[*to]) {
            let site = sites[places[from].name.as_str()].clone();
            ctx.report(diagnose::no_route(site, &places[from].name, &places[to].name));
        }
    }
}

/// Returns the nodes in a place or group of places. Malformed entries are skipped.
pub(super) fn nodes_at(tree: &Tree, cluster: &Cluster, name: &str) -> Option<Vec<NodeId>> {
    let topology = tree.get("topology")?;
    let members = |table: &str, name: &str| {
        Some(one_or_list(topology.get(table)?.get(name)?).iter().filter_map(Tree::as_str))
    };
    let nodes = |place: &str| {
        let listed = members("places", place).into_iter().flatten();
        let listed = listed.filter_map(|name| cluster.named(name)).flatten();
        Vec::from_iter(listed.chain(spread_to(topology, cluster, place)))
    };
    if place_names(topology).contains_key(name) {
        Some(nodes(name))
    } else {
        Some(members("groups", name)?.flat_map(nodes).collect())
    }
}
