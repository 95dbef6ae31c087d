//! Resolves the `[[fault]]` tables into the faults of a plan.

mod disks;
mod network;
mod node_faults;
mod partitions;
mod schedule;

use rehearsal_core::sort::CompactSort;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::{Fault, Network, PlannedFault, ProcessFault, Settings, Target, When};
use rehearsal_sim::time::Span;

pub(super) use schedule::stop_condition;

use super::cluster::Cluster;
use super::timeline;
use crate::diagnose;
use crate::language::{FATAL_KINDS, FAULT_KINDS, FaultTable, INSTANT_KINDS};
use crate::path::Path;
use crate::read::LoadContext;
use crate::report::Finding;
use crate::tree::Tree;
use crate::values::Names;

/// The fault types that can make a node unavailable, and that are therefore skipped if they would
/// exceed their `budget`.
const DISABLING_KINDS: [&str; 18] = [
    "crash",
    "power_off",
    "kill",
    "stop",
    "rolling_restart",
    "crash_loop",
    "wipe",
    "pause",
    "freeze",
    "partition",
    "isolate",
    "one_way",
    "loss",
    "clog",
    "swizzle",
    "disk_stall",
    "disk_full",
    "write_error",
];

/// A resolved fault and the path of its `[[fault]]` table.
pub(super) struct SpannedFault {
    pub(super) planned: PlannedFault,
    pub(super) at: Path,
    /// The key that selects its type.
    pub(super) kind: &'static str,
    pub(super) refinement: Option<ProcessFault>,
    /// Whether every target is a literal node name. Only then is a conflict with another fault,
    /// such as a second crash, an error.
    pub(super) by_name: bool,
}

/// The parts of the scenario that faults are validated against.
#[derive(Clone, Copy)]
pub(super) struct FaultEnv<'a> {
    pub(super) entry: &'a Entry,
    pub(super) cluster: &'a Cluster,
    pub(super) duration: Option<Span>,
    pub(super) heal: Option<Span>,
    /// Whether a fault may name a node that is already down, as generated faults do.
    pub(super) may_overlap: bool,
    /// `None` if the network settings are invalid.
    pub(super) network: Option<&'a Network>,
}

pub(super) fn faults(
    ctx: &mut LoadContext<'_>,
    env: Option<FaultEnv<'_>>,
    optional: &mut Vec<usize>,
    settings: &mut Settings,
) -> Option<Vec<PlannedFault>> {
    let mut written = Vec::new();
    let mut complete = true;
    for at in super::items(ctx, &Path::of("fault"))? {
        let table = ctx.read::<FaultTable>(&at);
        if table.as_ref().is_some_and(|table| table.optional == Some(true)) {
            optional.push(written.len());
        }
        if let Some(budget) = table.as_ref().and_then(|table| table.budget) {
            settings.fault_budgets.insert(written.len(), budget.get());
        }
        match table.and_then(|table| resolve_table(ctx, env, &at, &table)) {
            Some(fault) => written.push(fault),
            None => complete = false,
        }
    }
    // A fault with a budget may be skipped at run time, so conflicts between faults cannot be
    // predicted.
    if let Some(FaultEnv { cluster, may_overlap: false, .. }) = env
        && settings.fault_budgets.is_empty()
    {
        timeline::check(ctx, cluster, &written);
    }
    let refined = written.iter().enumerate().filter_map(|(at, one)| Some((at, one.refinement?)));
    settings.process_faults.extend(refined);
    complete.then(|| written.into_iter().map(|fault| fault.planned).collect())
}

fn resolve_table(
    ctx: &mut LoadContext<'_>,
    env: Option<FaultEnv<'_>>,
    at: &Path,
    table: &FaultTable,
) -> Option<SpannedFault> {
    let kind = kind(ctx, at)?;
    let lasts = fault_duration(ctx, at, kind, table);
    let fits = network::check_filters(ctx, at, kind, table);
    let when = schedule::resolve(ctx, env, at, table);
    let env = env?;
    if table.budget.is_some() && !env.may_overlap && !DISABLING_KINDS.contains(&kind) {
        let message =
            format!("`budget` has no effect on `{kind}`, which makes no node unavailable");
        ctx.report(Finding::warning(ctx.key_site(&at.key("budget")), message).help("remove it"));
    }
    let path = at.key(kind);
    let fault = fault(ctx, env, kind, at, table)?;
    let ((), when, lasts) = (fits?, when?, lasts?);
    check_target_context(ctx, &path, &fault, &when)?;
    schedule::check_start_time(ctx, env, at, &when, &fault)?;
    let by_name = written_names(table)
        .is_some_and(|names| names.names.iter().all(|name| env.cluster.node(name).is_some()));
    let planned = PlannedFault { when, lasts, fault };
    if let Some(end) = env.heal.or(env.duration) {
        super::totals::fault(ctx, at, kind, &planned, end);
    }
    Some(SpannedFault {
        planned,
        at: at.clone(),
        kind,
        refinement: refinement(kind, table),
        by_name,
    })
}

fn refinement(kind: &str, table: &FaultTable) -> Option<ProcessFault> {
    let grace = table.grace.unwrap_or(ProcessFault::GRACE);
    match kind {
        "kill" => Some(ProcessFault::Kill),
        "stop" => Some(ProcessFault::Stop { grace }),
        "freeze" => Some(ProcessFault::Freeze),
        _ => {
            let waits_for_health = table.rolling_restart.as_ref()?.wait_for_health.unwrap_or(true);
            Some(ProcessFault::RollingRestart { grace, waits_for_health })
        }
    }
}

/// Checks the targets that need a context: `it` needs a trigger, `peer` a message trigger, and
/// `others` a partition.
fn check_target_context(
    ctx: &mut LoadContext<'_>,
    path: &Path,
    fault: &Fault,
    when: &When,
) -> Option<()> {
    let targets = fault.targets();
    if targets.contains(&&Target::It) && !matches!(when, When::On(_)) {
        ctx.report(diagnose::it_without_on(ctx.site(path)));
        return None;
    }
    let is_message = matches!(when, When::On(trigger) if trigger.occurrence.involves_message());
    if targets.contains(&&Target::Peer) && !is_message {
        ctx.report(diagnose::peer_without_message(ctx.site(path)));
        return None;
    }
    if targets.contains(&&Target::Others) && !matches!(fault, Fault::Partition(_)) {
        ctx.report(diagnose::others_without_groups(ctx.site(path)));
        return None;
    }
    Some(())
}

/// Returns the key that selects the fault type. Reports an error unless there is exactly one.
fn kind(ctx: &mut LoadContext<'_>, at: &Path) -> Option<&'static str> {
    let tree = ctx.tree;
    let fault = tree.at(at);
    let written = |kind: &str| fault.and_then(|table| table.get(kind));
    let mut kinds: Vec<&'static str> =
        FAULT_KINDS.into_iter().filter(|kind| written(kind).is_some()).collect();
    kinds.compact_sort_by_key(|kind| written(kind).map(|tree: &Tree| tree.key.clone()));
    match kinds.as_slice() {
        [] => {
            ctx.report(diagnose::fault_without_kind(ctx.site(at)));
            None
        }
        [kind] => Some(kind),
        [first, second, ..] => {
            let (a, b) = (ctx.key_site(&at.key(first)), ctx.key_site(&at.key(second)));
            ctx.report(diagnose::multiple_fault_types((first, a), (second, b)));
            None
        }
    }
}

/// Returns the fault's duration, which is `for` or, for a crash, `restart_after`. The outer `None`
/// means that a key does not apply to this fault type or has an invalid value.
fn fault_duration(
    ctx: &mut LoadContext<'_>,
    at: &Path,
    kind: &str,
    table: &FaultTable,
) -> Option<Option<Span>> {
    if let (true, Some(span)) = (INSTANT_KINDS.contains(&kind), table.lasts) {
        ctx.report(diagnose::duration_on_instant_fault(ctx.key_site(&at.key("for")), kind, span));
        return None;
    }
    if table.grace.is_some() && !matches!(kind, "stop" | "rolling_restart") {
        ctx.report(diagnose::grace_without_stop(ctx.key_site(&at.key("grace")), kind));
        return None;
    }
    if table.restart_after.is_some() && !FATAL_KINDS.contains(&kind) {
        let site = ctx.key_site(&at.key("restart_after"));
        ctx.report(diagnose::restart_after_without_crash(site, kind));
        return None;
    }
    if table.lasts == Some(Span::ZERO) {
        ctx.report(diagnose::zero_fault_duration(ctx.site(&at.key("for"))));
        return None;
    }
    Some(table.lasts.or(table.restart_after))
}

fn fault(
    ctx: &mut LoadContext<'_>,
    env: FaultEnv<'_>,
    kind: &str,
    at: &Path,
    table: &FaultTable,
) -> Option<Fault> {
    let (cluster, path) = (env.cluster, &at.key(kind));
    let mut target = |names: &Option<Names>| cluster.target(ctx, names.as_ref()?, path);
    match kind {
        "crash" => target(&table.crash).map(Fault::Crash),
        "power_off" => target(&table.power_off).map(Fault::PowerOff),
        "pause" => target(&table.pause).map(Fault::Pause),
        "kill" => target(&table.kill).map(Fault::Crash),
        "stop" => target(&table.stop).map(Fault::Crash),
        "freeze" => target(&table.freeze).map(Fault::Pause),
        "restart" => {
            let target = target(&table.restart)?;
            if !matches!(target, Target::Nodes(_)) {
                ctx.report(diagnose::dynamic_restart_target(ctx.site(path)));
                return None;
            }
            Some(Fault::Restart(target))
        }
        "isolate" => {
            let target = target(&table.isolate)?;
            partitions::isolate(ctx, cluster, path, target)
        }
        "partition" => partitions::partition(ctx, cluster, path, table.partition.as_deref()?),
        "one_way" => partitions::one_way(ctx, cluster, path, table.one_way.as_ref()?),
        "bridge" => target(&table.bridge).map(Fault::Bridge),
        "ring" => partitions::ring(ctx, path, table.ring?),
        "cut" => partitions::cut(ctx, env.network?, path, table.cut.as_deref()?),
        "swizzle" => network::swizzle(ctx, env, path, table.swizzle.as_ref()?),
        "slow" | "crash_loop" | "clock_jump" | "clock_drift" | "clock_offset" | "clock_freeze"
        | "fire" | "rolling_restart" => node_faults::fault(ctx, env, kind, path, table),
        kind if disks::KINDS.contains(&kind) => disks::fault(ctx, env, kind, path, table),
        kind => network::condition_fault(ctx, env, at, kind, table),
    }
}

fn written_names(table: &FaultTable) -> Option<&Names> {
    let FaultTable { crash, kill, stop, restart, pause, freeze, .. } = table;
    [crash, kill, stop, restart, pause, freeze].into_iter().find_map(Option::as_ref)
}
