//! Resolves the timing of a fault: `at`, `every` or `on`.

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::{Fault, Occurrence, StopCondition, Trigger, When};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::{SimTime, Span};

use super::FaultEnv;
use crate::diagnose;
use crate::language::{FaultTable, OnTable};
use crate::path::Path;
use crate::read::LoadContext;
use crate::resolve::checked_distribution;
use crate::values::Names;

pub(super) fn resolve(
    ctx: &mut LoadContext<'_>,
    env: Option<FaultEnv<'_>>,
    at: &Path,
    table: &FaultTable,
) -> Option<When> {
    if table.on.is_none() && table.after.is_some() {
        ctx.report(diagnose::after_without_on(ctx.key_site(&at.key("after"))));
        return None;
    }
    let is_once = table.on.is_none() && table.every.is_none();
    for (key, written) in [("times", table.times.is_some()), ("until", table.until.is_some())] {
        if is_once && written {
            ctx.report(diagnose::repeats_without_every(ctx.key_site(&at.key(key)), key));
            return None;
        }
    }
    if table.times == Some(0) {
        ctx.report(diagnose::zero_times(ctx.site(&at.key("times"))));
        return None;
    }
    if let (Some(until), Some(from)) = (table.until, table.at)
        && until <= from
    {
        ctx.report(diagnose::until_before_at(ctx.site(&at.key("until")), from));
        return None;
    }
    let instant = |span: Span| SimTime(span.0);
    match (table.at, &table.every, &table.on) {
        (_, Some(_), Some(_)) => {
            let (every, on) = (at.key("every"), at.key("on"));
            ctx.report(diagnose::every_and_on(ctx.key_site(&on), ctx.key_site(&every)));
            None
        }
        (Some(span), None, None) => Some(When::At(instant(span))),
        (None, None, None) => {
            ctx.report(diagnose::fault_without_time(ctx.site(at)));
            None
        }
        (first, Some(every), None) => {
            let path = at.key("every");
            let gap = checked_distribution(ctx, &path, Some(every.clone()))?;
            if gap == Distribution::Constant(Span::ZERO) {
                ctx.report(diagnose::zero_interval(ctx.site(&path)));
                return None;
            }
            let until = table.until.map(instant);
            Some(When::Every { first: first.map(instant), gap, times: table.times, until })
        }
        (from, None, Some(on)) => {
            let occurrence = occurrence(ctx, env?, &at.key("on"), on)?;
            let after = checked_distribution(ctx, &at.key("after"), table.after.clone());
            Some(When::On(Trigger {
                occurrence,
                nth: on.nth.unwrap_or(1),
                times: table.times.unwrap_or(1),
                from: from.map_or(SimTime::ZERO, instant),
                until: table.until.map(instant),
                after: after.unwrap_or(Distribution::Constant(Span::ZERO)),
            }))
        }
    }
}

/// Resolves `ends_on`, the trigger that ends the run early.
pub(in crate::resolve) fn stop_condition(
    ctx: &mut LoadContext<'_>,
    env: FaultEnv<'_>,
    on: &OnTable,
) -> Option<StopCondition> {
    let occurrence = occurrence(ctx, env, &Path::of("ends_on"), on)?;
    Some(StopCondition { occurrence, nth: on.nth.unwrap_or(1) })
}

/// Resolves the trigger of a fault or of `ends_on`. It must name exactly one kind of event.
fn occurrence(
    ctx: &mut LoadContext<'_>,
    env: FaultEnv<'_>,
    path: &Path,
    on: &OnTable,
) -> Option<Occurrence> {
    if on.nth == Some(0) {
        ctx.report(diagnose::zero_nth(ctx.site(&path.key("nth"))));
        return None;
    }
    let written = [
        ("event", on.event.is_some()),
        ("message", on.message.is_some()),
        ("delivered", on.delivered.is_some()),
        ("rank", on.rank.is_some()),
        ("sync", on.sync.is_some()),
    ];
    let written: Vec<&str> = written.iter().filter(|(_, is)| *is).map(|(key, _)| *key).collect();
    let [what] = written[..] else {
        ctx.report(match written.get(1) {
            None => diagnose::missing_trigger(ctx.site(path)),
            Some(second) => diagnose::multiple_triggers(ctx.key_site(&path.key(second))),
        });
        return None;
    };
    let is_message = matches!(what, "message" | "delivered");
    let misplaced = [
        ("node", on.node.is_some() && is_message),
        ("from", on.from.is_some() && !is_message),
        ("to", on.to.is_some() && !is_message),
    ];
    if let Some((key, _)) = misplaced.iter().find(|(_, is)| *is) {
        ctx.report(diagnose::invalid_trigger_filter(ctx.key_site(&path.key(key)), key, what));
        return None;
    }
    let entry = env.entry;
    let mut nodes = |names: &Option<Names>, key: &str| -> Option<Vec<NodeId>> {
        names
            .as_ref()
            .map_or(Some(Vec::new()), |names| env.cluster.nodes_of(ctx, names, &path.key(key)))
    };
    let (on_nodes, from, to) =
        (nodes(&on.node, "node")?, nodes(&on.from, "from")?, nodes(&on.to, "to")?);
    let mut index = |name: &Option<String>, known: &[&str], kind: &str| {
        let name = name.as_deref().unwrap_or_default();
        let found = match kind {
            "message" => ctx.message_selector(entry, name),
            _ => known.iter().position(|known| *known == name),
        };
        if found.is_none() {
            let site = ctx.site(&path.key(what));
            ctx.report(diagnose::unknown_protocol_item(site, name, kind, known));
        }
        found
    };
    Some(match what {
        "event" => {
            Occurrence::Noted { kind: index(&on.event, entry.events, "event")?, on: on_nodes }
        }
        "message" => {
            Occurrence::Sent { kind: index(&on.message, entry.messages, "message")?, from, to }
        }
        "delivered" => {
            let kind = index(&on.delivered, entry.messages, "message")?;
            Occurrence::Delivered { kind, from, to }
        }
        "rank" => {
            let rank = entry.ranks[index(&on.rank, entry.ranks, "rank")?].to_owned();
            Occurrence::Rank { rank, on: on_nodes }
        }
        _ if on.sync == Some(false) => {
            ctx.report(diagnose::sync_not_true(ctx.site(&path.key("sync"))));
            return None;
        }
        _ => Occurrence::SyncBegins { on: on_nodes },
    })
}

/// Warns about a fault scheduled after the run ends, and rejects one scheduled after `heal`.
pub(super) fn check_start_time(
    ctx: &mut LoadContext<'_>,
    env: FaultEnv<'_>,
    at: &Path,
    when: &When,
    fault: &Fault,
) -> Option<()> {
    let first = match when {
        When::At(at) => *at,
        When::Every { first, .. } => first.unwrap_or(SimTime::ZERO),
        When::On(trigger) => trigger.from,
    };
    let site = ctx.site(&at.key("at"));
    if let Some(duration) = env.duration
        && Span(first.0) >= duration
    {
        ctx.report(diagnose::fault_after_end(site, duration));
        return Some(());
    }
    if let Some(heal) = env.heal
        && Span(first.0) >= heal
        && !fault.repairs()
    {
        ctx.report(diagnose::fault_after_heal(site, heal));
        return None;
    }
    Some(())
}
