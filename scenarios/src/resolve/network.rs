//! Resolves `[network]` and `[[network.link]]`.

use std::collections::BTreeSet;

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::{Connections, LinkCapacity, LinkRule, Network, Order, Settings, Sharing};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::random::Probability;
use rehearsal_sim::time::Span;

use super::checked_distribution;
use super::cluster::{Cluster, with_paths};
use super::topology;
use crate::data_units::{Bandwidth, Size};
use crate::diagnose;
use crate::language::{LinkTable, NetworkTable, SharingName};
use crate::path::Path;
use crate::read::LoadContext;
use crate::tree::Tree;
use crate::values::Names;

pub(super) fn network(
    ctx: &mut LoadContext<'_>,
    entry: Option<&Entry>,
    cluster: Option<&Cluster>,
    settings: &mut Settings,
) -> Option<Network> {
    let path = Path::of("network");
    let excluded = BTreeSet::from(["link".to_owned()]);
    let table = ctx.read_without::<NetworkTable>(&path, &excluded, &["link"]);
    let has_bandwidth = table.as_ref().is_some_and(|table| table.bandwidth.is_some());
    let links = links(ctx, entry.zip(cluster), &path.key("link"), has_bandwidth);
    let topology = topology::topology(ctx, cluster);
    let table = table?;
    settings.drop_in_flight = table.drop_in_flight.unwrap_or(false);
    settings.connections = connections(ctx, entry, &path, &table);
    let wire = link_capacity(ctx, &path, (table.bandwidth, table.queue, table.sharing));
    let mut network = Network {
        latency: checked_distribution(ctx, &path.key("latency"), table.latency)
            .unwrap_or(Distribution::Constant(Span::millis(1))),
        loss: table.loss.unwrap_or(Probability::NEVER),
        duplicate: table.duplicate.unwrap_or(Probability::NEVER),
        order: table.order.map(Order::from).unwrap_or_default(),
        corrupt: table.corrupt.unwrap_or(Probability::NEVER),
        burst: table.burst.map(Into::into),
        wire: wire?,
        links: links?,
        topology: None,
        refuse: table.refuse.unwrap_or(false),
    };
    if let Some(written) = topology? {
        network.topology = Some(written.connect(ctx, &network, settings)?);
    }
    Some(network)
}

fn connections(
    ctx: &mut LoadContext<'_>,
    entry: Option<&Entry>,
    at: &Path,
    table: &NetworkTable,
) -> Connections {
    let mut settings = entry.and_then(Entry::default_uses).unwrap_or_default().connections();
    settings.enabled = table.connections;
    let mut read = |key: &str, value: Option<Span>| {
        if value? < Connections::MIN_TIMEOUT {
            ctx.report(diagnose::connection_timeout_too_short(ctx.site(&at.key(key)), key));
            return None;
        }
        settings.enabled.get_or_insert(true);
        value
    };
    settings.idle_timeout = read("idle_timeout", table.idle_timeout);
    settings.keepalive = read("keepalive", table.keepalive);
    for (key, value, setting) in [
        ("connect_timeout", table.connect_timeout, &mut settings.connect_timeout),
        ("user_timeout", table.user_timeout, &mut settings.user_timeout),
        ("retransmit_timeout", table.retransmit_timeout, &mut settings.retransmit_timeout),
        (
            "max_retransmit_timeout",
            table.max_retransmit_timeout,
            &mut settings.max_retransmit_timeout,
        ),
    ] {
        *setting = read(key, value).unwrap_or(*setting);
    }
    let limit = settings.max_retransmit_timeout;
    if table.retransmit_timeout.is_some_and(|first| first > limit) {
        let site = ctx.site(&at.key("retransmit_timeout"));
        ctx.report(diagnose::retransmit_timeout_above_limit(site, limit));
    }
    settings
}

/// Resolves a link's `bandwidth`, `queue` and `sharing`. Returns `Some(None)` for unlimited
/// bandwidth, and `None` after an error.
pub(super) fn link_capacity(
    ctx: &mut LoadContext<'_>,
    at: &Path,
    keys: (Option<Bandwidth>, Option<Size>, Option<SharingName>),
) -> Option<Option<LinkCapacity>> {
    let (bandwidth, queue, sharing) = keys;
    let Some(bandwidth) = bandwidth else {
        for (key, is_written) in [("queue", queue.is_some()), ("sharing", sharing.is_some())] {
            if is_written {
                ctx.report(diagnose::queue_without_bandwidth(ctx.key_site(&at.key(key)), key));
                return None;
            }
        }
        return Some(None);
    };
    check_bandwidth(ctx, at, bandwidth)?;
    Some(Some(LinkCapacity {
        bandwidth: bandwidth.0,
        queue: queue.map(|queue| queue.0),
        sharing: sharing.map(Sharing::from).unwrap_or_default(),
    }))
}

fn check_bandwidth(ctx: &mut LoadContext<'_>, at: &Path, bandwidth: Bandwidth) -> Option<()> {
    if bandwidth.0 == 0 {
        ctx.report(diagnose::zero_bandwidth(ctx.site(&at.key("bandwidth"))));
        return None;
    }
    Some(())
}

fn links(
    ctx: &mut LoadContext<'_>,
    setting: Option<(&Entry, &Cluster)>,
    path: &Path,
    has_bandwidth: bool,
) -> Option<Vec<LinkRule>> {
    let mut rules = Some(Vec::new());
    let mut has_bandwidth = has_bandwidth;
    for at in super::items(ctx, path)? {
        let table = ctx.read::<LinkTable>(&at);
        has_bandwidth |= table.as_ref().is_some_and(|table| table.bandwidth.is_some());
        let rule = table.and_then(|table| link(ctx, setting?, &at, &table, has_bandwidth));
        match (rule, &mut rules) {
            (Some(rule), Some(rules)) => rules.extend(rule),
            _ => rules = None,
        }
    }
    rules
}

/// Resolves one `[[network.link]]` table into a rule for each direction that it covers.
fn link(
    ctx: &mut LoadContext<'_>,
    (entry, cluster): (&Entry, &Cluster),
    at: &Path,
    table: &LinkTable,
    has_bandwidth: bool,
) -> Option<Vec<LinkRule>> {
    let messages = match &table.messages {
        Some(names) => message_types(ctx, (entry, false), names, &at.key("messages"))?,
        None => Vec::new(),
    };
    let ends = ends(ctx, cluster, at, table)?;
    let link_wide_keys = [
        ("burst", table.burst.is_some()),
        ("bandwidth", table.bandwidth.is_some()),
        ("queue", table.queue.is_some()),
        ("sharing", table.sharing.is_some()),
    ];
    let whole = link_wide_keys.iter().find(|(_, is_written)| *is_written);
    if let (Some((key, _)), Some(_)) = (whole, &table.messages) {
        ctx.report(diagnose::link_key_with_messages(ctx.key_site(&at.key(key)), key));
        return None;
    }
    if !has_bandwidth {
        link_capacity(ctx, at, (table.bandwidth, table.queue, table.sharing))?;
    }
    if let Some(bandwidth) = table.bandwidth {
        check_bandwidth(ctx, at, bandwidth)?;
    }
    let rule = LinkRule {
        from: Vec::new(),
        to: Vec::new(),
        messages,
        latency: checked_distribution(ctx, &at.key("latency"), table.latency.clone()),
        loss: table.loss,
        duplicate: table.duplicate,
        order: table.order.map(Order::from),
        corrupt: table.corrupt,
        burst: table.burst.map(Into::into),
        bandwidth: table.bandwidth.map(|rate| rate.0),
        queue: table.queue.map(|queue| queue.0),
        sharing: table.sharing.map(Sharing::from),
    };
    if rule == (LinkRule { messages: rule.messages.clone(), ..LinkRule::default() }) {
        ctx.report(diagnose::link_without_effect(ctx.site(at)));
    }
    Some(ends.into_iter().map(|(from, to)| LinkRule { from, to, ..rule.clone() }).collect())
}

/// Resolves the names of message types to their indexes in the protocol's list. A fault may also
/// name subtypes.
pub(super) fn message_types(
    ctx: &mut LoadContext<'_>,
    (entry, is_fault): (&Entry, bool),
    names: &Names,
    path: &Path,
) -> Option<Vec<usize>> {
    let mut kinds = Vec::new();
    for (name, at) in with_paths(names, path) {
        match ctx.message_selector(entry, name).filter(|it| is_fault || *it < entry.messages.len())
        {
            Some(kind) if kinds.contains(&kind) => {
                ctx.report(diagnose::duplicate_name(ctx.site(&at), name));
                return None;
            }
            Some(kind) => kinds.push(kind),
            None => {
                let known = entry.messages;
                ctx.report(diagnose::unknown_protocol_item(ctx.site(&at), name, "message", known));
                return None;
            }
        }
    }
    if kinds.is_empty() {
        ctx.report(diagnose::empty_message_list(ctx.site(path)));
        return None;
    }
    Some(kinds)
}

type Endpoints = (Vec<NodeId>, Vec<NodeId>);

fn ends(
    ctx: &mut LoadContext<'_>,
    cluster: &Cluster,
    at: &Path,
    table: &LinkTable,
) -> Option<Vec<Endpoints>> {
    match (&table.between, &table.from, &table.to) {
        (Some(pair), None, None) => {
            let path = at.key("between");
            let [a, b] = pair.as_slice() else {
                ctx.report(diagnose::between_needs_two(ctx.site(&path), pair.len()));
                return None;
            };
            let one = |name: &String| Names { names: vec![name.clone()], is_list: false };
            let a = cluster.nodes_of(ctx, &one(a), &path.item(0));
            let b = cluster.nodes_of(ctx, &one(b), &path.item(1));
            let (a, b) = (a?, b?);
            // If both endpoints are the same set of nodes, one rule covers both directions.
            let back = (a != b).then(|| (b.clone(), a.clone()));
            Some([(a, b)].into_iter().chain(back).collect())
        }
        (None, Some(from), Some(to)) => {
            let from = cluster.nodes_of(ctx, from, &at.key("from"));
            let to = cluster.nodes_of(ctx, to, &at.key("to"));
            Some(vec![(from?, to?)])
        }
        (None, from, to) if table.messages.is_some() => {
            let mut some = |names: &Option<Names>, key: &str| match names {
                Some(names) => cluster.nodes_of(ctx, names, &at.key(key)),
                None => Some((0u32..).map(NodeId).take(cluster.nodes.len()).collect()),
            };
            Some(vec![(some(from, "from")?, some(to, "to")?)])
        }
        _ => {
            let site = ctx.site(at);
            let has_between = ctx.tree.at(at).and_then(|tree: &Tree| tree.get("between"));
            let between = has_between.map(|tree| tree.key.clone());
            ctx.report(diagnose::link_without_endpoints(between.unwrap_or(site)));
            None
        }
    }
}
