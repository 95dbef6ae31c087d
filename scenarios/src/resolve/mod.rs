//! Turns the merged scenario tree into a plan: resolves names, validates values and applies
//! defaults.

mod bounds;
mod cluster;
mod expectations;
mod faults;
mod groups;
mod network;
mod node_errors;
mod node_params;
mod nodes;
mod pattern;
mod regions;
mod requests;
mod requirements;
mod supervisor;
mod timeline;
mod topology;
mod totals;
mod unsupported;
pub(crate) mod unused;
mod workload;
mod wrapper;

use std::collections::BTreeSet;

use rehearsal_sim::bug::BugInfo;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::{ErasedConfig, Network, Place, Plan, PlannedNode, Settings};
use rehearsal_sim::simulation::PlanCache;
use rehearsal_sim::time::{SimTime, Span};

use crate::diagnose;
use crate::language::{ExhaustiveTable, RootTable, SECTIONS};
use crate::path::Path;
use crate::read::{DeserializeError, LoadContext};
use crate::tree::Tree;
use crate::values::Names;

pub(crate) use cluster::{Cluster, dynamic_target_name, with_paths};
pub(crate) use requirements::warn_if_unmet;

const MAX_DURATION: Span = Span::secs(10 * 365 * 24 * 3600);

/// Builds the plan and reports diagnostics to `ctx`. Some errors do not prevent a plan, so the
/// caller must also check the diagnostics.
pub(crate) fn plan(
    ctx: &mut LoadContext<'_>,
    catalog: &[Entry],
    scenario: &str,
    is_generated: bool,
    may_overlap: bool,
) -> Option<(Plan, Entry)> {
    let top = top(ctx, catalog);
    let entry = entry(ctx, catalog).map(|entry| wrapper::select(ctx, entry));
    let entry = entry.as_ref();
    let duration = top.as_ref().and_then(|top| duration(ctx, top.duration));
    let mut cluster = entry.and_then(|entry| Cluster::read(ctx, entry));
    let mut settings = Settings::default();
    let common = nodes::common(ctx, entry, &mut settings);
    let own = entry.zip(cluster.as_mut()).and_then(|(entry, cluster)| {
        let tables: Vec<&str> = catalog.iter().map(|entry| entry.name).collect();
        nodes::apply_overrides(ctx, entry, &tables, cluster, common.as_ref(), &mut settings)
    });
    let network = network::network(ctx, entry, cluster.as_ref(), &mut settings);
    let supervisor = supervisor::supervisor(ctx);
    let limits = supervisor::limits(ctx);
    let workload = workload::with_requests(ctx, entry, cluster.as_ref(), duration, &mut settings);
    let heal = top.as_ref().and_then(|top| heal(ctx, top.heal, duration));
    let env = entry.zip(cluster.as_ref());
    let env = env.map(|(entry, cluster)| faults::FaultEnv {
        entry,
        cluster,
        duration,
        heal,
        may_overlap,
        network: network.as_ref(),
    });
    let ends_on = top.as_ref().and_then(|top| top.ends_on.as_ref());
    let ends_on = ends_on.map(|on| env.and_then(|env| faults::stop_condition(ctx, env, on)));
    let mut optional = Vec::new();
    let faults = faults::faults(ctx, env, &mut optional, &mut settings);
    let nodes = cluster.as_ref().map_or(&[][..], |cluster| &cluster.nodes);
    let expectations =
        expectations::expectations(ctx, expectations::ExpectEnv { entry, nodes }, duration);
    let round_trip = network.as_ref().map(|network| round_trip(network, &settings, nodes));
    let config = entry
        .and_then(|entry| config(ctx, catalog, entry, round_trip, cluster.as_mut(), is_generated));
    unused_tables(ctx, catalog, entry);
    let bugs = entry
        .zip(top.as_ref())
        .and_then(|(entry, top)| bugs(ctx, entry, top.bug.as_ref(), &Path::of("bug")));
    ctx.read::<ExhaustiveTable>(&Path::of("exhaustive"))?;
    let (top, entry, common) = (top?, entry?, common?);
    own?;
    let mut plan = Plan {
        scenario: scenario.to_owned(),
        title: top.title.unwrap_or_else(|| scenario.to_owned()),
        seed: top.seed.unwrap_or(1),
        duration: duration?,
        nodes: cluster?.nodes,
        network: network?,
        processor: common.processor,
        clock: common.clock,
        disk: common.disk,
        supervisor: supervisor?,
        limits: limits?,
        workload: workload?,
        faults: faults?,
        heal: heal.map(|heal| SimTime(heal.0)),
        ends_on: match ends_on {
            Some(ending) => Some(ending?),
            None => None,
        },
        expectations: expectations?,
        config: config?,
        bugs: bugs?,
        laws: PlanCache::default(),
    };
    *plan.settings_mut() = settings;
    plan.settings_mut().message_subtypes = std::mem::take(&mut ctx.subtypes);
    plan.fault_check_mut().optional = optional;
    Some((plan, *entry))
}

/// The round-trip time between servers, against which a protocol checks its timeouts.
fn round_trip(network: &Network, settings: &Settings, nodes: &[PlannedNode]) -> Span {
    let has_server = |place: &Place| place.nodes.iter().any(|node| nodes[node.index()].role == 0);
    let local = Span(network.latency.median().0.saturating_mul(2));
    local.max(crate::round_trips::longest(network, settings, &has_server))
}

/// Returns the path of each entry in an array of tables, such as `[[fault]]`. Reports an error if
/// the value is not an array.
pub(crate) fn items(ctx: &mut LoadContext<'_>, path: &Path) -> Option<Vec<Path>> {
    let Some(tree) = ctx.tree.at(path) else { return Some(Vec::new()) };
    match tree.list() {
        Some(items) => Some((0..items.len()).map(|index| path.item(index)).collect()),
        None => {
            ctx.report(diagnose::list_of_tables_expected(tree, path));
            None
        }
    }
}

fn top(ctx: &mut LoadContext<'_>, catalog: &[Entry]) -> Option<RootTable> {
    let tables = SECTIONS.into_iter().chain(catalog.iter().map(|entry| entry.name));
    let tables: Vec<&str> = tables.collect();
    let excluded: BTreeSet<String> = tables.iter().map(|name| (*name).to_owned()).collect();
    ctx.read_without(&Path::default(), &excluded, &tables)
}

/// Looks up the protocol. This is independent of errors in other top-level keys, because most later
/// checks need the protocol.
fn entry<'c>(ctx: &mut LoadContext<'_>, catalog: &'c [Entry]) -> Option<&'c Entry> {
    let Some(tree) = ctx.tree.get("protocol") else {
        ctx.report(diagnose::missing_protocol(ctx.site(&Path::default()), catalog));
        return None;
    };
    let name = tree.as_str()?;
    let entry = catalog.iter().find(|entry| entry.name == name);
    if entry.is_none() {
        ctx.report(diagnose::unknown_protocol(tree.site.clone(), name, catalog));
    }
    entry
}

fn duration(ctx: &mut LoadContext<'_>, duration: Option<Span>) -> Option<Span> {
    let site = ctx.site(&Path::of("duration"));
    let Some(duration) = duration else {
        ctx.report(diagnose::missing_duration(site));
        return None;
    };
    if duration == Span::ZERO {
        ctx.report(diagnose::zero_duration(site));
        return None;
    }
    if duration > MAX_DURATION {
        ctx.report(diagnose::duration_too_long(site));
        return None;
    }
    Some(duration)
}

/// Validates `heal`, the time at which faults end.
fn heal(ctx: &mut LoadContext<'_>, heal: Option<Span>, duration: Option<Span>) -> Option<Span> {
    let (heal, duration) = (heal?, duration?);
    if heal >= duration || heal == Span::ZERO {
        ctx.report(diagnose::heal_after_end(ctx.site(&Path::of("heal")), duration));
    }
    Some(heal)
}

/// Reads and validates the protocol's parameters, and applies per-node overrides to `cluster`.
fn config(
    ctx: &mut LoadContext<'_>,
    catalog: &[Entry],
    entry: &Entry,
    round_trip: Option<Span>,
    cluster: Option<&mut Cluster>,
    is_generated: bool,
) -> Option<ErasedConfig> {
    let table = Path::of(entry.name);
    let checked_cluster = cluster.as_deref().filter(|_| !is_generated);
    let config = read_config(ctx, entry, &table, None)
        .filter(|_| bounds::check(ctx, entry, &table, checked_cluster).is_some());
    let common = node_params::Common { entry, config, round_trip, is_generated };
    let diagnostics =
        common.config.as_ref().map(|config| common.review(config, cluster.as_deref()));
    for diagnostic in diagnostics.into_iter().flatten() {
        let key = Path::parse(diagnostic.key).map_or_else(|| table.clone(), |key| table.join(&key));
        // If the key is not written, underline the nearest related text: the node count, the
        // protocol's table or the `protocol` key.
        let count = diagnostic
            .key
            .strip_prefix("cluster.")
            .and_then(|role| ctx.tree.get("cluster")?.get(role));
        let known =
            ctx.tree.at(&key).or(count).or(ctx.tree.at(&table)).or(ctx.tree.get("protocol"));
        if let Some(tree) = known {
            let site = tree.site.clone();
            ctx.report(diagnose::config_diagnostic(site, &diagnostic));
        }
    }
    for (path, diagnostic) in common.config.iter().flat_map(|config| common.review_nested(config)) {
        ctx.report(diagnose::config_diagnostic(ctx.site(&table.join(&path)), &diagnostic));
    }
    if let Some(cluster) = cluster {
        node_params::apply_overrides(ctx, catalog, cluster, &common)?;
    }
    common.config
}

/// Deserializes the protocol table at `path`, with `base` supplying the keys that it omits.
fn read_config(
    ctx: &mut LoadContext<'_>,
    entry: &Entry,
    path: &Path,
    base: Option<&Tree>,
) -> Option<ErasedConfig> {
    let mut table = ctx.table_value(path)?;
    let mut findings = Vec::new();
    if let Some(written) = ctx.tree.at(path) {
        let own = crate::durations::in_settings(written, entry, path, &mut findings);
        table = match base {
            Some(base) => {
                let mut merged = crate::durations::in_settings(base, entry, path, &mut Vec::new());
                merged.overlay(own);
                merged.to_json()
            }
            None => own.to_json(),
        };
    }
    let is_valid = findings.iter().all(|one| one.severity() != crate::Severity::Error);
    ctx.findings.append(&mut findings);
    ctx.parse_collecting_errors(path, table, &[], |table| {
        (entry.configure)(table).map_err(|error| DeserializeError {
            path: Path::parse(&error.path).unwrap_or_default(),
            message: unsupported::explain(entry, &error.message).unwrap_or(error.message),
        })
    })
    .filter(|_| is_valid)
}

/// Validates the tables of protocols that are not selected, so that they still work when `protocol`
/// is changed.
fn unused_tables(ctx: &mut LoadContext<'_>, catalog: &[Entry], entry: Option<&Entry>) {
    let Some(used) = entry else { return };
    for other in catalog.iter().filter(|other| other.name != used.name) {
        if let Some(tree) = ctx.tree.get(other.name) {
            let site = tree.key.clone();
            if read_config(ctx, other, &Path::of(other.name), None).is_some() {
                ctx.report(diagnose::unused_table(site, other.name, used.name));
            }
        }
    }
}

/// Resolves the names of planted bugs to their indexes in the protocol's list.
fn bugs(
    ctx: &mut LoadContext<'_>,
    entry: &Entry,
    names: Option<&Names>,
    path: &Path,
) -> Option<Vec<usize>> {
    let known: Vec<BugInfo> = (entry.bugs)();
    let mut bugs = Some(Vec::new());
    let Some(names) = names else { return bugs };
    for (name, at) in with_paths(names, path) {
        let exact = known.iter().position(|bug| bug.slug == name || bug.id == Some(name));
        let found = exact.or_else(|| known.iter().position(|bug| entry.names_bug(name, bug)));
        match (found, &mut bugs) {
            (None, _) => {
                ctx.report(diagnose::unknown_bug(ctx.site(&at), name, entry.name, &known));
                bugs = None;
            }
            (Some(bug), Some(list)) if list.contains(&bug) => {
                ctx.report(diagnose::duplicate_name(ctx.site(&at), name));
                bugs = None;
            }
            (Some(bug), Some(list)) => list.push(bug),
            (Some(_), None) => {}
        }
    }
    bugs
}

/// Reports an error if the distribution at `path` has invalid parameters. Returns it unchanged
/// either way.
fn checked_distribution(
    ctx: &mut LoadContext<'_>,
    path: &Path,
    distribution: Option<Distribution>,
) -> Option<Distribution> {
    let distribution = distribution?;
    if let Err(why) = distribution.check() {
        ctx.report(diagnose::invalid_value(ctx.site(path), &why));
    }
    Some(distribution)
}

/// Whether the scenario has no keys.
pub(crate) fn is_empty(tree: &Tree) -> bool {
    tree.table().is_some_and(std::collections::BTreeMap::is_empty)
}
