//! Resolves `[processor]`, `[clock]`, `[disk]` and their per-node overrides, such as `[node.n3]`.

use std::collections::BTreeSet;
use std::num::NonZeroU64;

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::{Clock, Cpu, Damage, Disk, Processor, Settings};
use rehearsal_sim::time::Span;

use super::bugs;
use super::checked_distribution;
use super::cluster::Cluster;
use super::node_errors;
use crate::diagnose;
use crate::language::{ClockTable, DiskTable, MAX_CORES, NODE_KEYS, NodeTable, ProcessorTable};
use crate::path::Path;
use crate::read::LoadContext;
use crate::tree::Tree;

/// The processor, clock and disk settings of nodes that do not override them.
pub(super) struct Common {
    pub(super) processor: Processor,
    pub(super) clock: Clock,
    pub(super) disk: Disk,
    disk_bandwidth: Option<NonZeroU64>,
}

pub(super) fn common(
    ctx: &mut LoadContext<'_>,
    entry: Option<&Entry>,
    settings: &mut Settings,
) -> Option<Common> {
    let at = Path::of;
    let tables = (
        ctx.read::<ProcessorTable>(&at("processor")),
        ctx.read::<ClockTable>(&at("clock")),
        ctx.read::<DiskTable>(&at("disk")),
    );
    let (processor, clock, disk) = tables;
    if let (Some(table), Some(entry)) = (&processor, entry) {
        settings.cpu = cpu(ctx, entry, &at("processor"), table, Cpu::default());
    }
    let Common { processor: base_processor, clock: base_clock, disk: base_disk, .. } =
        Common::default();
    Some(Common {
        disk_bandwidth: disk.as_ref().and_then(disk_bandwidth),
        processor: self::processor(ctx, &at("processor"), processor?, &base_processor),
        clock: self::clock(&clock?, base_clock),
        disk: self::disk(ctx, &at("disk"), disk?, &base_disk),
    })
}

impl Default for Common {
    fn default() -> Common {
        Common {
            processor: Processor::default(),
            clock: Clock::default(),
            disk: Disk::new(Distribution::Constant(Span::micros(200))),
            disk_bandwidth: None,
        }
    }
}

/// Applies each `[node.NAME]` table on top of the cluster-wide settings, key by key. Skips the
/// protocol subtables named in `tables`.
pub(super) fn apply_overrides(
    ctx: &mut LoadContext<'_>,
    entry: &Entry,
    tables: &[&str],
    cluster: &mut Cluster,
    common: Option<&Common>,
    settings: &mut Settings,
) -> Option<()> {
    // If the cluster-wide settings are invalid, use defaults so that overrides are still checked.
    let fallback = Common::default();
    let common = common.unwrap_or(&fallback);
    let limits = cluster.nodes.iter().zip(common.disk_bandwidth.into_iter().cycle());
    settings.disk_bandwidths = limits.map(|(node, limit)| (node.name.clone(), limit)).collect();
    let path = Path::of("node");
    ctx.table_value(&path)?;
    let tree = ctx.tree;
    let mut complete = Some(());
    for name in tree.at(&path).and_then(|tree| tree.table()).into_iter().flat_map(|t| t.keys()) {
        let at = path.key(name);
        let Some(id) = cluster.node(name) else {
            ctx.report(node_errors::unknown_node(ctx.key_site(&at), name, cluster));
            complete = None;
            continue;
        };
        let mut excluded: BTreeSet<String> = tables.iter().map(|name| (*name).to_owned()).collect();
        for key in misplaced(ctx, &at, entry) {
            ctx.report(diagnose::misplaced_node_parameter(
                ctx.key_site(&at.key(&key)),
                &key,
                &at,
                entry,
            ));
            excluded.insert(key);
            complete = None;
        }
        let Some(table) = ctx.read_without::<NodeTable>(&at, &excluded, &[entry.name]) else {
            complete = None;
            continue;
        };
        let bugs = table.bug.as_ref().map(|names| bugs(ctx, entry, Some(names), &at.key("bug")));
        complete = complete.filter(|()| bugs != Some(None));
        let node = &mut cluster.nodes[id.index()];
        if let Some(table) = &table.processor {
            let own = cpu(ctx, entry, &at.key("processor"), table, settings.cpu.clone());
            settings.node_cpus.insert(node.name.clone(), own);
        }
        node.processor = table
            .processor
            .map(|table| processor(ctx, &at.key("processor"), table, &common.processor));
        node.clock = table.clock.map(|table| clock(&table, common.clock));
        node.bugs = bugs.flatten();
        if let Some(own) = table.disk.as_ref().and_then(disk_bandwidth) {
            settings.disk_bandwidths.insert(node.name.clone(), own);
        }
        node.disk = table.disk.map(|table| disk(ctx, &at.key("disk"), table, &common.disk));
    }
    complete
}

/// Returns the keys of a node's table that are protocol parameters, and so belong in its protocol
/// subtable.
fn misplaced(ctx: &LoadContext<'_>, at: &Path, entry: &Entry) -> Vec<String> {
    let written = ctx.tree.at(at).and_then(Tree::table).into_iter().flat_map(|table| table.keys());
    let unknown: Vec<&String> =
        written.filter(|key| !NODE_KEYS.contains(&key.as_str()) && **key != entry.name).collect();
    if unknown.is_empty() {
        return Vec::new();
    }
    let schema = crate::schema::of_config(entry);
    let is_parameter = |key: &&String| schema["properties"].get(key.as_str()).is_some();
    unknown.into_iter().filter(is_parameter).cloned().collect()
}

fn processor(
    ctx: &mut LoadContext<'_>,
    at: &Path,
    table: ProcessorTable,
    base: &Processor,
) -> Processor {
    Processor {
        step: checked_distribution(ctx, &at.key("step"), table.step).or_else(|| base.step.clone()),
        queue: table.queue.or(base.queue),
        cold_start: checked_distribution(ctx, &at.key("cold_start"), table.cold_start)
            .or_else(|| base.cold_start.clone()),
    }
}

/// Applies a table's `cores`, `cost` and `exit_time` to the inherited settings.
fn cpu(
    ctx: &mut LoadContext<'_>,
    entry: &Entry,
    at: &Path,
    table: &ProcessorTable,
    mut cpu: Cpu,
) -> Cpu {
    match table.cores {
        Some(cores @ 1..=MAX_CORES) => cpu.cores = cores,
        Some(_) => ctx.report(diagnose::cores_out_of_range(ctx.site(&at.key("cores")), MAX_CORES)),
        None => {}
    }
    cpu.exit_time = table.exit_time.unwrap_or(cpu.exit_time);
    for (name, cost) in table.cost.iter().flatten() {
        let at = at.key("cost").key(name);
        let kind = entry.messages.iter().position(|kind| kind == name);
        if kind.is_none() {
            let site = ctx.key_site(&at);
            ctx.report(diagnose::unknown_protocol_item(site, name, "message", entry.messages));
        }
        cpu.costs.extend(kind.zip(checked_distribution(ctx, &at, Some(cost.clone()))));
    }
    cpu
}

fn clock(table: &ClockTable, base: Clock) -> Clock {
    Clock { offset: table.offset.unwrap_or(base.offset), drift: table.drift.unwrap_or(base.drift) }
}

fn disk_bandwidth(table: &DiskTable) -> Option<NonZeroU64> {
    NonZeroU64::new(table.bandwidth?.0)
}

fn disk(ctx: &mut LoadContext<'_>, at: &Path, table: DiskTable, base: &Disk) -> Disk {
    let sync_latency = checked_distribution(ctx, &at.key("sync_latency"), table.sync_latency);
    if table.capacity == Some(0) {
        ctx.report(diagnose::zero_capacity(ctx.site(&at.key("capacity"))));
    }
    Disk {
        sync_latency: sync_latency.unwrap_or_else(|| base.sync_latency.clone()),
        survives: table.survives.unwrap_or(base.survives),
        torn: table.torn.unwrap_or(base.torn),
        capacity: table.capacity.or(base.capacity),
        damage: table.damage.map_or(base.damage, Damage::from),
    }
}
