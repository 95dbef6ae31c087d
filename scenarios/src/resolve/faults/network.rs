//! Resolves the faults that temporarily change network conditions, such as loss and latency.

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::{Change, Fault, LinkSelector, NetworkChange, Scope, Target};

use super::FaultEnv;
use crate::data_units::Bandwidth;
use crate::diagnose;
use crate::language::{ClogEnds, ENDPOINT_KEYS, FaultTable};
use crate::path::Path;
use crate::read::LoadContext;
use crate::resolve::checked_distribution;
use crate::resolve::network::message_types;
use crate::values::Names;

/// The fault types that can be restricted to some links or message types.
const FILTERABLE_KINDS: [&str; 7] =
    ["loss", "latency", "duplicate", "corrupt", "burst", "bandwidth", "clog"];

/// Checks that `from`, `to`, `between` and `messages` are used only with fault types that support
/// them.
pub(super) fn check_filters(
    ctx: &mut LoadContext<'_>,
    at: &Path,
    kind: &str,
    table: &FaultTable,
) -> Option<()> {
    let written = [
        ("from", table.from.is_some()),
        ("to", table.to.is_some()),
        ("between", table.between.is_some()),
        ("messages", table.messages.is_some()),
    ];
    for (key, _) in written.into_iter().filter(|(_, is_written)| *is_written) {
        let fits = match kind {
            "clog" => !ENDPOINT_KEYS.contains(&key),
            "bandwidth" => key != "messages",
            kind => FILTERABLE_KINDS.contains(&kind),
        };
        if !fits {
            ctx.report(diagnose::unsupported_filter(ctx.key_site(&at.key(key)), key, kind));
            return None;
        }
    }
    if let (Some(_), true) = (&table.between, table.from.is_some() || table.to.is_some()) {
        ctx.report(diagnose::conflicting_filters(ctx.key_site(&at.key("between"))));
        return None;
    }
    Some(())
}

/// Resolves a network condition fault and the messages that it applies to.
pub(super) fn condition_fault(
    ctx: &mut LoadContext<'_>,
    env: FaultEnv<'_>,
    at: &Path,
    kind: &str,
    table: &FaultTable,
) -> Option<Fault> {
    let path = at.key(kind);
    let scope = match &table.clog {
        Some(clog) if kind == "clog" => {
            clog_endpoints(ctx, env, &path, clog).map(|ends| Scope { ends, messages: Vec::new() })
        }
        _ => ends(ctx, env, at, table).map(|ends| Scope { ends, messages: Vec::new() }),
    };
    let messages = match &table.messages {
        Some(names) => message_types(ctx, (env.entry, true), names, &at.key("messages"))?,
        None => Vec::new(),
    };
    let change = match kind {
        "loss" => Change::Loss(table.loss?),
        "latency" => Change::Latency(latency(ctx, &path, table)?),
        "duplicate" => Change::Duplicate(table.duplicate?),
        "corrupt" => Change::Corrupt(table.corrupt?),
        "burst" => Change::Burst(table.burst?.into()),
        "bandwidth" => Change::Bandwidth(bandwidth(ctx, &path, table.bandwidth?)?),
        "clog" => Change::Clog,
        other => unreachable!("{other} is not a network condition fault"),
    };
    let scope = Scope { messages, ..scope? };
    // Loss and latency faults that apply to all messages have their own `Fault` variants.
    Some(match (change, scope == Scope::default()) {
        (Change::Loss(probability), true) => Fault::Loss(probability),
        (Change::Latency(distribution), true) => Fault::Latency(distribution),
        (change, _) => Fault::Weather(NetworkChange { change, scope }),
    })
}

fn latency(ctx: &mut LoadContext<'_>, path: &Path, table: &FaultTable) -> Option<Distribution> {
    checked_distribution(ctx, path, table.latency.clone())
}

fn bandwidth(ctx: &mut LoadContext<'_>, path: &Path, Bandwidth(rate): Bandwidth) -> Option<u64> {
    if rate == 0 {
        ctx.report(diagnose::zero_bandwidth(ctx.site(path)));
        return None;
    }
    Some(rate)
}

fn ends(
    ctx: &mut LoadContext<'_>,
    env: FaultEnv<'_>,
    at: &Path,
    table: &FaultTable,
) -> Option<LinkSelector> {
    let mut targets = |names: &Option<Names>, key: &str| match names {
        Some(names) => env.cluster.targets(ctx, names, &at.key(key)),
        None => Some(Vec::new()),
    };
    if table.from.is_some() || table.to.is_some() {
        let (from, to) = (targets(&table.from, "from"), targets(&table.to, "to"));
        return Some(LinkSelector::Directed { from: from?, to: to? });
    }
    let Some(pair) = &table.between else { return Some(LinkSelector::All) };
    let path = at.key("between");
    let [a, b] = pair.as_slice() else {
        ctx.report(diagnose::between_needs_two(ctx.site(&path), pair.len()));
        return None;
    };
    let mut end = |name: &String, index: usize| {
        let name = Names { names: vec![name.clone()], is_list: false };
        env.cluster.targets(ctx, &name, &path.item(index))
    };
    let (a, b) = (end(a, 0), end(b, 1));
    Some(LinkSelector::Between(a?, b?))
}

fn clog_endpoints(
    ctx: &mut LoadContext<'_>,
    env: FaultEnv<'_>,
    path: &Path,
    clog: &ClogEnds,
) -> Option<LinkSelector> {
    match clog {
        ClogEnds::At(names) => env.cluster.targets(ctx, names, path).map(LinkSelector::At),
        ClogEnds::OneWay(ends) => {
            let from = env.cluster.targets(ctx, &ends.from, &path.key("from"));
            let to = env.cluster.targets(ctx, &ends.to, &path.key("to"));
            Some(LinkSelector::Directed { from: from?, to: to? })
        }
    }
}

pub(super) fn swizzle(
    ctx: &mut LoadContext<'_>,
    env: FaultEnv<'_>,
    path: &Path,
    names: &Names,
) -> Option<Fault> {
    let targets: Vec<Target> = env.cluster.targets(ctx, names, path)?;
    Some(Fault::Swizzle(targets))
}
