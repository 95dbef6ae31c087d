//! Warns about settings and faults that cannot affect the protocol, such as disk faults for a
//! protocol without a disk.

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::{DiskFault, Fault, Plan};
use rehearsal_sim::uses::{Feature, Uses};

use crate::diagnose;
use crate::language::FAULT_KINDS;
use crate::path::{Path, Step};
use crate::read::LoadContext;
use crate::report::Finding;
use crate::tree::Tree;

/// The keys that have an effect only if the protocol uses the given feature. Disk, clock and
/// processor keys can also be set per node.
const KEYS: [(&str, Feature); 12] = [
    ("disk.sync_latency", Feature::Disk),
    ("disk.survives", Feature::Disk),
    ("disk.torn", Feature::Disk),
    ("disk.capacity", Feature::Disk),
    ("disk.damage", Feature::Disk),
    ("clock.offset", Feature::WallClock),
    ("processor.cores", Feature::Work),
    ("processor.queue", Feature::Work),
    ("supervisor.restart_after", Feature::Exit),
    ("workload.keys", Feature::Keys),
    ("workload.hot", Feature::Keys),
    ("workload.size", Feature::RequestSize),
];

/// The keys of `[network]` that only connections use.
const CONNECTION_KEYS: [&str; 6] = [
    "connect_timeout",
    "idle_timeout",
    "keepalive",
    "user_timeout",
    "retransmit_timeout",
    "max_retransmit_timeout",
];

pub(crate) fn warn(ctx: &mut LoadContext<'_>, entry: &Entry, plan: &Plan) {
    let has_streams = entry.uses(plan).is_some_and(|uses| uses.has_streams());
    let switch = Path::of("network").key("connections");
    if has_streams && ctx.tree.at(&switch).is_some() {
        let reason = format!("`{}` opens its own connections, beside its datagrams", entry.name);
        ctx.report(diagnose::without_effect(
            ctx.key_site(&switch),
            &switch,
            &reason,
            "remove the key",
        ));
    } else if plan.settings().connections.enabled == Some(false) {
        for path in CONNECTION_KEYS.map(|key| Path::of("network").key(key)) {
            if ctx.tree.at(&path).is_some() {
                let (reason, help) = ("connections are off", "set `network.connections = true`");
                ctx.report(diagnose::without_effect(ctx.key_site(&path), &path, reason, help));
            }
        }
    }
    warn_about_value_sizes(ctx, entry, plan);
    let Some(mut uses) = entry.uses(plan) else { return };
    if has_processing_time(ctx, plan) {
        uses = uses.with(Feature::Work);
    }
    let tree = ctx.tree;
    let nodes = tree.get("node").and_then(Tree::table).into_iter().flatten();
    let nodes = nodes.filter_map(|(name, _)| plan.nodes.iter().find(|node| node.name == *name));
    for node in nodes.map(Some).chain([None]) {
        let table = node.map_or_else(Path::default, |node| Path::of("node").key(&node.name));
        for (key, feature) in KEYS {
            let path = table.join(&Path::parse(key).expect("a valid path"));
            let subject = match node {
                _ if tree.at(&path).is_none() || matters_to_a_fault(key, plan) => continue,
                _ if !uses.has(feature) => entry.name,
                Some(node) if !uses.has_on(feature, node.role) => &node.name,
                _ => continue,
            };
            let reason = format!("`{subject}` {}", Uses::problem(feature));
            let help = help(entry, &uses, feature);
            ctx.report(diagnose::without_effect(ctx.key_site(&path), &path, &reason, &help));
        }
    }
    for (index, planned) in plan.faults.iter().enumerate() {
        let Some(feature) = uses.missing_for(&planned.fault, plan) else { continue };
        let at = Path::of("fault").item(index);
        let kind = FAULT_KINDS.into_iter().find(|kind| tree.at(&at.key(kind)).is_some());
        let kind = kind.expect("a planned fault has a kind");
        let subject = if uses.has(feature) { "its target" } else { &format!("`{}`", entry.name) };
        let reason = format!("{subject} {}", Uses::problem(feature));
        let (site, help) = (ctx.site(&at.key(kind)), help(entry, &uses, feature));
        let key = Path::of(if feature == Feature::Leader { "leader" } else { kind });
        ctx.report(diagnose::without_effect(site, &key, &reason, &help));
    }
}

/// Warns if a matrix compares protocols, and only one of them has an axis over a setting that they
/// share, or a setting that describes the load.
pub(crate) fn warn_about_axes(
    ctx: &mut LoadContext<'_>,
    catalog: &[Entry],
    entry: &Entry,
    axes: &[&Path],
) {
    if !axes.contains(&&Path::of("protocol")) {
        return;
    }
    let has_key = |key: &str| crate::schema::of_config(entry)["properties"].get(key).is_some();
    for key in ["value_size", "deadline"] {
        let own = Path::of(entry.name).key(key);
        let mut others = catalog.iter().map(|other| Path::of(other.name).key(key));
        if let Some(other) = others.find(|other| ctx.tree.at(other).is_some())
            && ctx.tree.at(&own).is_none()
            && !axes.contains(&&other)
            && has_key(key)
        {
            let message = format!("`{other}` does not apply to `{}`", entry.name);
            let help = format!("for a fair comparison, also set `{own}`");
            ctx.report(Finding::warning(ctx.key_site(&other), message).help(help));
        }
    }
    for axis in axes {
        let [Step::Key(table), Step::Key(key)] = &axis.0[..] else { continue };
        let own = Path::of(entry.name).key(key);
        if catalog.iter().any(|other| other.name == table) && !axes.contains(&&own) && has_key(key)
        {
            let message = format!("the axis `{axis}` does not apply to `{}`", entry.name);
            let help = format!("to vary both, name the axis \"{axis},{own}\"");
            ctx.report(Finding::warning(ctx.key_site(axis), message).help(help));
        }
    }
}

/// Warns about a disk bandwidth without value sizes, and about value sizes without any bandwidth.
fn warn_about_value_sizes(ctx: &mut LoadContext<'_>, entry: &Entry, plan: &Plan) {
    fn has_bandwidth(tree: &Tree) -> bool {
        let values = tree.table().into_iter().flat_map(|table| table.values());
        tree.get("bandwidth").is_some()
            || values.chain(tree.list().into_iter().flatten()).any(has_bandwidth)
    }
    let tree = ctx.tree;
    let (key, reason, help) = if entry.value_size(&plan.config) > 0 {
        if has_bandwidth(tree) || tree.get("swarm").is_some() {
            return;
        }
        let help = "set `network.bandwidth` or `disk.bandwidth`";
        ([entry.name, "value_size"], "all bandwidth is unlimited", help)
    } else {
        let help = "set the protocol's `value_size` if it has one, or use `disk.sync_latency`";
        (["disk", "bandwidth"], "the records on disk have no size", help)
    };
    let nodes = tree.get("node").and_then(Tree::table).into_iter().flatten();
    for table in nodes.map(|(name, _)| Path::of("node").key(name)).chain([Path::default()]) {
        let path = table.key(key[0]).key(key[1]);
        if tree.at(&path).is_some() {
            ctx.report(diagnose::without_effect(ctx.key_site(&path), &path, reason, help));
        }
    }
}

/// Returns a hint that names the roles that use `feature` or, if none does, a setting that would
/// have an effect.
fn help(entry: &Entry, uses: &Uses, feature: Feature) -> String {
    let roles = (entry.roles)().into_iter().enumerate();
    let roles = roles.filter(|(index, _)| uses.has_on(feature, *index));
    let names: Vec<String> = roles.map(|(_, role)| format!("`{}`", role.plural)).collect();
    match names.as_slice() {
        [] => uses.help(feature).to_owned(),
        names => format!("it would matter on {}", names.join(" or ")),
    }
}

/// Whether a fault makes `key` relevant for any protocol: `disk.damage` limits wipes, which also
/// crash diskless nodes, and `processor.queue` limits the backlog of a paused node.
fn matters_to_a_fault(key: &str, plan: &Plan) -> bool {
    plan.faults.iter().any(|planned| match planned.fault {
        Fault::Disk { fault: DiskFault::Wipe, .. } => key == "disk.damage",
        Fault::Pause(_) => key == "processor.queue",
        _ => false,
    })
}

fn has_processing_time(ctx: &LoadContext<'_>, plan: &Plan) -> bool {
    let settings = plan.settings();
    let processors = plan.nodes.iter().filter_map(|node| node.processor.as_ref());
    processors.chain([&plan.processor]).any(|processor| processor.step.is_some())
        || settings.node_cpus.values().chain([&settings.cpu]).any(|cpu| !cpu.costs.is_empty())
        || plan.faults.iter().any(|planned| matches!(planned.fault, Fault::Slow { .. }))
        // A swarm may generate `slow` faults, which add processing time.
        || ctx.tree.get("swarm").is_some()
}
