//! Resolves the `[[expect]]` tables into the expectations of a plan.

use std::collections::BTreeSet;

use rehearsal_core::quantity;
use rehearsal_core::sort::CompactSort;
use rehearsal_sim::catalog::{ENGINE_METRICS, Entry};
use rehearsal_sim::metrics::places;
use rehearsal_sim::plan::{Expect, Expectation, PlannedNode};
use rehearsal_sim::time::Span;
use serde_json::Value;

use crate::language::ExpectTable;
use crate::path::Path;
use crate::read::{LoadContext, deserialize};
use crate::tree::Tree;
use crate::{diagnose, durations, toml_text};

/// The properties that are available for every protocol.
const COMMON_PROPERTIES: [&str; 5] =
    ["linearizable", "progress", "panicked", "livelock", "message_storm"];

/// The protocol and nodes that expectations may refer to.
#[derive(Clone, Copy)]
pub(super) struct ExpectEnv<'a> {
    pub(super) entry: Option<&'a Entry>,
    pub(super) nodes: &'a [PlannedNode],
}

pub(super) fn expectations(
    ctx: &mut LoadContext<'_>,
    env: ExpectEnv<'_>,
    duration: Option<Span>,
) -> Option<Vec<Expectation>> {
    let invariants: Vec<&str> = env
        .entry
        .map(|entry| (entry.invariants)())
        .unwrap_or_default()
        .iter()
        .map(|i| i.name)
        .collect();
    let mut all = Some(Vec::new());
    for at in super::items(ctx, &Path::of("expect"))? {
        let (applies, condition) = (applies(ctx, &at), at.key("where"));
        if applies == Some(false) {
            let mut settings = ctx.tree.at(&condition).and_then(Tree::table).into_iter().flatten();
            let is_nested =
                settings.any(|(name, value)| !name.contains('.') && value.table().is_some());
            let help = "quote a dotted setting, as in `\"network.loss\" = 0`, or the whole table must match";
            let note = diagnose::unmatched_where(ctx.site(&condition));
            ctx.report(note.help_if(is_nested.then(|| help.to_owned())));
            // Skip validation: the expectation may name another protocol's metrics and invariants.
            if ctx.tree.at(&condition.key("protocol")).is_some() {
                continue;
            }
        }
        match (applies.zip(resolve_table(ctx, &invariants, env, &at, duration)), &mut all) {
            (Some((true, expectation)), Some(all)) => all.push(expectation),
            (Some((false, _)), _) => {}
            _ => all = None,
        }
    }
    all
}

/// Whether an expectation's `where` condition matches this scenario. Returns `None` if it names a
/// setting that the scenario does not set.
fn applies(ctx: &mut LoadContext<'_>, at: &Path) -> Option<bool> {
    let at = at.key("where");
    let mut applies = Some(true);
    for (name, wanted) in ctx.tree.at(&at).and_then(Tree::table).into_iter().flatten() {
        let setting = Path::parse(name).and_then(|path| ctx.tree.at(&path));
        let Some(setting) = setting.map(Tree::to_json) else {
            ctx.report(diagnose::no_such_setting(ctx.key_site(&at.key(name)), name));
            applies = None;
            continue;
        };
        let is_match = match wanted.to_json() {
            Value::Array(any) => any.iter().any(|one| is_same(one, &setting)),
            only => is_same(&only, &setting),
        };
        applies = applies.map(|applies| applies && is_match);
    }
    applies
}

/// Compares quantities by value, so that `"5%"` equals `0.05` and `"600/min"` equals `"10/s"`.
fn is_same(a: &Value, b: &Value) -> bool {
    let number = |value: &Value| value.as_f64().or_else(|| quantity::percentage(value.as_str()?));
    let span = |value: &Value| Span::parse(value.as_str()?).ok();
    let rate = |value: &Value| quantity::rate(value.as_str()?).ok();
    let product = |count: u64, per: Span| u128::from(count) * u128::from(per.0);
    a == b
        || number(a).is_some_and(|a| Some(a) == number(b))
        || span(a).is_some_and(|a| Some(a) == span(b))
        || rate(a).zip(rate(b)).is_some_and(|(a, b)| product(a.0, b.1) == product(b.0, a.1))
}

/// The keys that restrict when an expectation is checked.
const QUALIFIERS: [&str; 2] = ["during", "where"];

fn resolve_table(
    ctx: &mut LoadContext<'_>,
    invariants: &[&str],
    env: ExpectEnv<'_>,
    at: &Path,
    duration: Option<Span>,
) -> Option<Expectation> {
    let tree = ctx.tree;
    let table = tree.at(at)?.table();
    let mut keys: Vec<&String> = table
        .into_iter()
        .flat_map(|t| t.keys())
        .filter(|key| !QUALIFIERS.contains(&key.as_str()))
        .collect();
    keys.compact_sort_by_key(|key| ctx.key_site(&at.key(key)));
    let named: BTreeSet<String> = keys
        .iter()
        .filter(|key| invariants.contains(&key.as_str()))
        .map(|k| (*k).clone())
        .collect();
    let mut value = ctx.table_without(at, &named)?;
    durations::in_bounds(ctx, at, &mut value)?;
    let read: ExpectTable = ctx.parse_collecting_errors(at, value, invariants, deserialize)?;
    let key = match keys.as_slice() {
        [key] => *key,
        [] => {
            ctx.report(diagnose::empty_expectation(ctx.site(at)));
            return None;
        }
        [first, second, ..] => {
            let (a, b) = (ctx.key_site(&at.key(first)), ctx.key_site(&at.key(second)));
            ctx.report(diagnose::multiple_conditions((first, a), (second, b)));
            return None;
        }
    };
    if let (Some(window), Some(duration)) = (read.during, duration)
        && window.to.0 > duration.0
    {
        ctx.report(diagnose::during_after_end(ctx.site(&at.key("during")), duration));
    }
    let path = at.key(key);
    let expect = if named.contains(key) {
        require_true(ctx, &path).then(|| Expect::Holds(key.clone()))
    } else {
        expect(ctx, &read, invariants, env, &path, key)
    }?;
    let during = read.during.map(|window| (window.from, window.to));
    if during.is_some() && !supports_window(&expect) {
        ctx.report(diagnose::during_not_supported(ctx.key_site(&at.key("during")), key));
    }
    Some(Expectation { text: text(tree, at, key), expect, during })
}

/// Whether the expectation can be restricted to a time window with `during`.
fn supports_window(expect: &Expect) -> bool {
    match expect {
        Expect::LatencyAtMost { .. }
        | Expect::LatencyAtLeast { .. }
        | Expect::ThroughputAtLeast { .. }
        | Expect::ErrorRateAtMost(_)
        | Expect::UnavailableAtMost(_)
        | Expect::LeadersAtMost(_) => true,
        Expect::Linearizable
        | Expect::Holds(_)
        | Expect::Violates(_)
        | Expect::RecoveredWithin(_)
        | Expect::Progress
        | Expect::Metric { .. } => false,
    }
}

/// Formats an expectation as one line of normalized TOML, for reports.
fn text(tree: &Tree, at: &Path, key: &str) -> String {
    let written = |key: &str| Some(tree.at(at)?.get(key)?.to_json());
    let value = written(key).unwrap_or(Value::Null);
    let mut text = match &value {
        Value::Object(table) if key == "metric" => {
            let metrics = table.iter().map(|(name, bounds)| {
                format!("metric.{} = {}", toml_text::key(name), toml_text::value(bounds))
            });
            metrics.collect::<Vec<_>>().join(", ")
        }
        value => format!("{} = {}", toml_text::key(key), toml_text::value(value)),
    };
    for key in QUALIFIERS {
        if let Some(value) = written(key) {
            text.push_str(&format!(", {key} = {}", toml_text::value(&value)));
        }
    }
    text
}

/// Checks that a property's value is `true`. `false` is an error: users should omit the key or
/// write `violates`.
fn require_true(ctx: &mut LoadContext<'_>, path: &Path) -> bool {
    let tree = ctx.tree.nearest(path);
    match tree.to_json() {
        Value::Bool(true) => true,
        Value::Bool(false) => {
            ctx.report(diagnose::property_is_false(tree.site.clone(), path));
            false
        }
        _ => {
            ctx.report(diagnose::wrong_value(ctx.tree, path, "a boolean"));
            false
        }
    }
}

fn expect(
    ctx: &mut LoadContext<'_>,
    read: &ExpectTable,
    invariants: &[&str],
    env: ExpectEnv<'_>,
    path: &Path,
    key: &str,
) -> Option<Expect> {
    let latency = |one_in: u64, bound: Option<Span>| {
        bound.map(|bound| Expect::LatencyAtMost { one_in, bound })
    };
    let slow = |one_in: u64, bound: Option<Span>| {
        bound.map(|bound| Expect::LatencyAtLeast { one_in, bound })
    };
    match key {
        "linearizable" => require_true(ctx, path).then_some(Expect::Linearizable),
        "progress" => require_true(ctx, path).then_some(Expect::Progress),
        "violates" => violates(ctx, read.violates.as_deref()?, invariants, env.entry, path),
        "p50_at_most" => latency(2, read.p50_at_most),
        "p90_at_most" => latency(10, read.p90_at_most),
        "p95_at_most" => latency(20, read.p95_at_most),
        "p99_at_most" => latency(100, read.p99_at_most),
        "p999_at_most" => latency(1000, read.p999_at_most),
        "p50_at_least" => slow(2, read.p50_at_least),
        "p95_at_least" => slow(20, read.p95_at_least),
        "p99_at_least" => slow(100, read.p99_at_least),
        "throughput_at_least" => read
            .throughput_at_least
            .map(|rate| Expect::ThroughputAtLeast { operations: rate.count, per: rate.per }),
        "error_rate_at_most" => read.error_rate_at_most.map(Expect::ErrorRateAtMost),
        "unavailable_at_most" => read.unavailable_at_most.map(Expect::UnavailableAtMost),
        "recovered_within" => read.recovered_within.map(Expect::RecoveredWithin),
        "leaders_at_most" => read.leaders_at_most.map(Expect::LeadersAtMost),
        "metric" => metric(ctx, env, read, path),
        other => unreachable!("unknown expectation key {other}"),
    }
}

fn violates(
    ctx: &mut LoadContext<'_>,
    property: &str,
    invariants: &[&str],
    entry: Option<&Entry>,
    path: &Path,
) -> Option<Expect> {
    entry?;
    let known: Vec<&str> = invariants.iter().copied().chain(COMMON_PROPERTIES).collect();
    if !known.contains(&property) {
        ctx.report(diagnose::unknown_property(ctx.site(path), property, &known));
        return None;
    }
    Some(Expect::Violates(property.to_owned()))
}

fn metric(
    ctx: &mut LoadContext<'_>,
    ExpectEnv { entry, nodes }: ExpectEnv<'_>,
    read: &ExpectTable,
    path: &Path,
) -> Option<Expect> {
    let metrics = read.metric.as_ref()?;
    let mut names = metrics.iter();
    let (Some((name, bounds)), None) = (names.next(), names.next()) else {
        ctx.report(diagnose::expected_one_metric(ctx.key_site(path), metrics.len()));
        return None;
    };
    let at = path.key(name);
    // If the protocol declares no metrics, any name is accepted.
    let declared = entry.map_or(&[][..], |entry| entry.metrics);
    let probes = entry.map_or(&[][..], |entry| entry.probes).iter().map(|probe| &probe.name);
    let known: Vec<&str> = declared.iter().chain(ENGINE_METRICS).chain(probes).copied().collect();
    // A per-node metric contains the node's name: `served_n3`, `busy_n3_mean_milli`.
    let is_of_node = |node: &PlannedNode| {
        let own = format!("_{}", node.name);
        name.split_once(&own).is_some_and(|(of, rest)| known.contains(&&*format!("{of}{rest}")))
    };
    let topology = ctx.tree.get("topology");
    let place = places::place_of(name).zip(topology.map(crate::places::place_names));
    if let Some((place, all)) = &place {
        let all = Vec::from_iter(all.keys().map(|name| (*name).to_owned()));
        super::topology::place(ctx, place, &at, &all)?;
    }
    let is_known =
        known.contains(&name.as_str()) || nodes.iter().any(is_of_node) || place.is_some();
    let definitions = entry.filter(|_| !is_known).map(|entry| entry.metric_definitions());
    let aliased = definitions.as_ref().and_then(|all| all.with_alias(name));
    // Without declarations, the name may be that of one of the protocol's own counters.
    let aliased = aliased.filter(|name| !declared.is_empty() && known.contains(name));
    if !declared.is_empty() && !is_known && aliased.is_none() {
        ctx.report(diagnose::unknown_metric(ctx.key_site(&at), name, &known));
        return None;
    }
    // Serde also deserializes a struct from a list, so check that this is a table.
    if ctx.tree.at(&at).and_then(Tree::table).is_none() || (bounds.min, bounds.max) == (None, None)
    {
        ctx.report(diagnose::metric_without_bounds(ctx.site(&at), name));
        return None;
    }
    if let (Some(min), Some(max)) = (bounds.min, bounds.max)
        && min > max
    {
        ctx.report(diagnose::min_above_max(ctx.site(&at)));
        return None;
    }
    Some(Expect::Metric {
        name: aliased.unwrap_or(name).to_owned(),
        min: bounds.min,
        max: bounds.max,
    })
}
