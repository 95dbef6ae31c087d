//! Resolves `[workload]`, which generates the client operations.

use std::collections::BTreeMap;

use rehearsal_core::sort::CompactSort;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::distribution::{Distribution, KeyDistribution};
use rehearsal_sim::plan::{HotKeys, Load, Settings, Workload};
use rehearsal_sim::time::{SimTime, Span};

use super::checked_distribution;
use super::cluster::Cluster;
use super::node_errors;
use super::{pattern, requests, totals};
use crate::diagnose;
use crate::language::{Arrivals, HotTable, MAX_USERS, WorkloadTable};
use crate::path::Path;
use crate::read::LoadContext;
use crate::values::{Names, Rate, Weight};

const DEFAULT_KEYS: u64 = 100;

/// Resolves `[workload]` and `[[request]]`. Returns `Some(None)` if the scenario has neither, and
/// `None` if the workload is invalid.
pub(super) fn with_requests(
    ctx: &mut LoadContext<'_>,
    entry: Option<&Entry>,
    cluster: Option<&Cluster>,
    duration: Option<Span>,
    settings: &mut Settings,
) -> Option<Option<Workload>> {
    let workload = workload(ctx, entry, cluster, duration);
    if let (Some(entry), Some(cluster), Some(duration)) = (entry, cluster, duration) {
        settings.requests = requests::requests(ctx, entry, cluster, duration);
    }
    let requested = entry.filter(|_| !settings.requests.is_empty());
    Some(workload?.or(requested.map(requests::empty_workload)))
}

fn workload(
    ctx: &mut LoadContext<'_>,
    entry: Option<&Entry>,
    cluster: Option<&Cluster>,
    duration: Option<Span>,
) -> Option<Option<Workload>> {
    let path = Path::of("workload");
    if ctx.tree.at(&path).is_none() {
        return Some(None);
    }
    let table = ctx.read::<WorkloadTable>(&path)?;
    let mix = entry.and_then(|entry| mix(ctx, entry, table.mix.as_ref(), &path.key("mix")));
    let keys = keys(ctx, &path, table.keys.clone());
    let hot = hot(ctx, &path.key("hot"), table.hot.as_ref(), &keys, duration);
    let times = times(ctx, &path, &table, duration);
    let cluster = cluster.filter(|_| entry.is_some_and(|entry| !entry.operations.is_empty()));
    let load = load(ctx, &path, &table, cluster);
    let (start, stop) = times?;
    let size = table.size.map(|size| size.0);
    let workload = Workload { load: load?, keys, hot: hot?, size, mix: mix?, start, stop };
    if let Some(duration) = duration {
        totals::workload(ctx, &workload, duration);
    }
    Some(Some(workload))
}

fn load(
    ctx: &mut LoadContext<'_>,
    path: &Path,
    table: &WorkloadTable,
    cluster: Option<&Cluster>,
) -> Option<Load> {
    let load = match (table.rate, &table.recorded, &table.think) {
        (Some(rate), None, None) => open(ctx, path, rate, table),
        (None, Some(arrivals), None) => recorded(ctx, path, arrivals, table),
        (None, None, Some(think)) => closed(ctx, path, think, table, cluster),
        (None, None, None) => {
            ctx.report(diagnose::workload_without_load(ctx.site(path)));
            None
        }
        (Some(_), None, Some(_)) => {
            let (rate, think) = (path.key("rate"), path.key("think"));
            ctx.report(diagnose::rate_and_think(ctx.key_site(&think), ctx.key_site(&rate)));
            None
        }
        (rate, Some(_), _) => {
            let other = if rate.is_some() { "rate" } else { "think" };
            let sites = [&path.key("recorded"), &path.key(other)].map(|key| ctx.key_site(key));
            ctx.report(diagnose::recorded_conflict(sites, other));
            None
        }
    };
    if cluster?.callable_count() == 0 {
        ctx.report(node_errors::no_callable_nodes(ctx.key_site(path), cluster?));
        return None;
    }
    load
}

fn open(ctx: &mut LoadContext<'_>, path: &Path, rate: Rate, table: &WorkloadTable) -> Option<Load> {
    if table.users.is_some() {
        ctx.report(diagnose::users_without_think(ctx.key_site(&path.key("users"))));
    }
    let Some(gap) = rate.gap() else {
        ctx.report(diagnose::rate_out_of_range(ctx.site(&path.key("rate")), rate.count == 0));
        return None;
    };
    if let Some(table_of_pattern) = &table.pattern {
        let spread = pattern::arrival_process(table.arrivals);
        return pattern::load(ctx, &path.key("pattern"), table_of_pattern, rate, spread);
    }
    let gap = match table.arrivals.unwrap_or(Arrivals::Poisson) {
        Arrivals::Poisson => Distribution::Exponential { mean: gap },
        Arrivals::Constant => Distribution::Constant(gap),
    };
    if let Err(why) = gap.check() {
        ctx.report(diagnose::invalid_value(ctx.site(&path.key("rate")), &why));
    }
    Some(Load::Open { gap })
}

/// Rejects `arrivals` and `pattern`, which require `rate`, in a recorded or closed-loop workload.
fn reject_rate_keys(ctx: &mut LoadContext<'_>, path: &Path, table: &WorkloadTable) {
    for (key, is_set) in
        [("arrivals", table.arrivals.is_some()), ("pattern", table.pattern.is_some())]
    {
        if is_set {
            ctx.report(diagnose::needs_rate(ctx.key_site(&path.key(key)), key));
        }
    }
}

fn recorded(
    ctx: &mut LoadContext<'_>,
    path: &Path,
    arrivals: &Names,
    table: &WorkloadTable,
) -> Option<Load> {
    reject_rate_keys(ctx, path, table);
    if table.users.is_some() {
        ctx.report(diagnose::users_without_think(ctx.key_site(&path.key("users"))));
    }
    let path = path.key("recorded");
    if !arrivals.is_list {
        // Arrivals files are loaded before matrix values are applied, so a file name that remains
        // here came from an axis.
        ctx.report(diagnose::recorded_in_matrix(ctx.site(&path)));
        return None;
    }
    let mut times = Vec::new();
    for (at, text) in arrivals.names.iter().enumerate() {
        match Span::parse(text) {
            Ok(time) => times.push(time),
            Err(why) => {
                ctx.report(diagnose::invalid_value(ctx.site(&path.item(at)), &why));
                return None;
            }
        }
    }
    if times.is_empty() {
        ctx.report(diagnose::empty_recording(ctx.site(&path)));
        return None;
    }
    times.sort();
    Some(Load::Recorded(times.into()))
}

fn hot(
    ctx: &mut LoadContext<'_>,
    path: &Path,
    table: Option<&HotTable>,
    keys: &KeyDistribution,
    duration: Option<Span>,
) -> Option<Option<HotKeys>> {
    let Some(table) = table else { return Some(None) };
    let before = ctx.findings.len();
    if !(1..=keys.count()).contains(&table.keys) {
        ctx.report(diagnose::hot_keys_out_of_range(ctx.site(&path.key("keys")), keys.count()));
    }
    if table.lasts == Some(Span::ZERO) {
        ctx.report(diagnose::zero_length(ctx.site(&path.key("for"))));
    }
    if let Some(duration) = duration.filter(|duration| table.from >= *duration) {
        ctx.report(diagnose::begins_after_end(ctx.site(&path.key("from")), duration));
    }
    let from = SimTime(table.from.0);
    let to = table.lasts.map(|lasts| from.after(lasts));
    (ctx.findings.len() == before).then_some(Some(HotKeys {
        keys: table.keys,
        share: table.share,
        from,
        to,
    }))
}

fn closed(
    ctx: &mut LoadContext<'_>,
    path: &Path,
    think: &Distribution,
    table: &WorkloadTable,
    cluster: Option<&Cluster>,
) -> Option<Load> {
    reject_rate_keys(ctx, path, table);
    let think = checked_distribution(ctx, &path.key("think"), Some(think.clone()))?;
    let users = match table.users {
        Some(0) => {
            ctx.report(diagnose::zero_users(ctx.site(&path.key("users"))));
            return None;
        }
        Some(users) if users > MAX_USERS => {
            let path = path.key("users");
            ctx.report(diagnose::above_limit(ctx.site(&path), &path, &MAX_USERS));
            return None;
        }
        Some(users) => users,
        None => u32::try_from(cluster?.callable_count()).ok()?,
    };
    Some(Load::Closed { users, think })
}

fn keys(ctx: &mut LoadContext<'_>, path: &Path, keys: Option<KeyDistribution>) -> KeyDistribution {
    let keys = keys.unwrap_or(KeyDistribution::Uniform { count: DEFAULT_KEYS });
    if let Err(why) = keys.check() {
        ctx.report(diagnose::invalid_value(ctx.site(&path.key("keys")), &why));
    }
    keys
}

fn times(
    ctx: &mut LoadContext<'_>,
    path: &Path,
    table: &WorkloadTable,
    duration: Option<Span>,
) -> Option<(SimTime, Option<SimTime>)> {
    let start = table.start.unwrap_or(Span::ZERO);
    if let Some(stop) = table.stop
        && stop <= start
    {
        let stop_site = ctx.site(&path.key("stop"));
        let start_site = table.start.map(|_| ctx.site(&path.key("start")));
        ctx.report(diagnose::stop_before_start(stop_site, start_site, start));
        return None;
    }
    if let Some(duration) = duration
        && start >= duration
    {
        ctx.report(diagnose::workload_after_end(ctx.site(&path.key("start")), duration));
    }
    Some((SimTime(start.0), table.stop.map(|stop| SimTime(stop.0))))
}

/// Resolves `workload.mix` to pairs of operation index and integer weight, sorted by index.
fn mix(
    ctx: &mut LoadContext<'_>,
    entry: &Entry,
    mix: Option<&BTreeMap<String, Weight>>,
    path: &Path,
) -> Option<Vec<(usize, u64)>> {
    if entry.operations.is_empty() {
        ctx.report(diagnose::no_operations(ctx.key_site(&Path::of("workload")), entry.name));
        return None;
    }
    let Some(mix) = mix else { return Some((0..entry.operations.len()).map(|i| (i, 1)).collect()) };
    let before = ctx.findings.len();
    let mut weights = Vec::new();
    for (kind, Weight(weight)) in mix {
        let at = path.key(kind);
        match entry.operations.iter().position(|known| known == kind) {
            None => {
                ctx.report(diagnose::unknown_key(ctx.tree, path, kind, entry.operations));
            }
            Some(_) if *weight < 0.0 => ctx.report(diagnose::negative_weight(ctx.site(&at))),
            Some(index) => weights.push((index, *weight)),
        }
    }
    if ctx.findings.len() > before {
        return None;
    }
    weights.compact_sort_by_key(|(index, _)| *index);
    match integer_weights(&weights) {
        Some(weights) if weights.is_empty() => {
            ctx.report(diagnose::empty_mix(ctx.site(path)));
            None
        }
        Some(weights) => Some(weights),
        None => {
            ctx.report(diagnose::mix_overflow(ctx.site(path)));
            None
        }
    }
}

/// Scales decimal weights to the smallest integers with exactly the same ratios, and omits zero
/// weights. Returns `None` on overflow.
fn integer_weights(weights: &[(usize, f64)]) -> Option<Vec<(usize, u64)>> {
    // A float prints as the shortest decimal that round-trips, which recovers the digits in the
    // file.
    let written: Vec<(usize, String)> =
        weights.iter().map(|(index, weight)| (*index, weight.to_string())).collect();
    let decimals = |text: &str| text.split_once('.').map_or(0, |(_, decimals)| decimals.len());
    let max_decimals = written.iter().map(|(_, text)| decimals(text)).max().unwrap_or(0);
    let mut whole = Vec::new();
    for (index, text) in &written {
        let zeros = max_decimals - decimals(text);
        let digits: String = text.chars().filter(char::is_ascii_digit).collect();
        let number: u64 = format!("{digits}{}", "0".repeat(zeros)).parse().ok()?;
        if number > 0 {
            whole.push((*index, number));
        }
    }
    let divisor = whole.iter().fold(0, |divisor, (_, number)| gcd(divisor, *number));
    let whole: Vec<(usize, u64)> =
        whole.into_iter().map(|(index, number)| (index, number / divisor)).collect();
    // The engine samples an integer below the sum of the weights, so the sum must fit in a `u64`.
    whole.iter().try_fold(0_u64, |sum, (_, number)| sum.checked_add(*number))?;
    Some(whole)
}

fn gcd(a: u64, b: u64) -> u64 {
    if b == 0 { a } else { gcd(b, a % b) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn weights_become_the_smallest_whole_numbers() {
        let whole = |weights: &[f64]| {
            let weights: Vec<(usize, f64)> = weights.iter().copied().enumerate().collect();
            integer_weights(&weights)
        };
        assert_eq!(whole(&[0.5, 0.4, 0.1]), Some(vec![(0, 5), (1, 4), (2, 1)]));
        assert_eq!(whole(&[0.1, 0.2, 0.7]), Some(vec![(0, 1), (1, 2), (2, 7)]));
        assert_eq!(whole(&[95.0, 5.0]), Some(vec![(0, 19), (1, 1)]));
        assert_eq!(whole(&[1.0, 0.0]), Some(vec![(0, 1)]));
        assert_eq!(whole(&[0.0]), Some(vec![]));
        assert_eq!(whole(&[1e-7, 1.0]), Some(vec![(0, 1), (1, 10_000_000)]));
        assert_eq!(whole(&[1e-300, 1.0]), None);
    }
}
