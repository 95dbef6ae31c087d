//! Resolves crash loops, rolling restarts, and processor, clock and timer faults.

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::Fault;
use rehearsal_sim::time::Span;

use super::FaultEnv;
use crate::diagnose;
use crate::language::FaultTable;
use crate::path::Path;
use crate::read::LoadContext;
use crate::resolve::checked_distribution;

/// The fault types that this module handles, each with an example value for error hints.
const KINDS: [(&str, &str); 8] = [
    ("slow", "{ nodes = \"leader\", step = \"5ms\" }"),
    ("crash_loop", "{ nodes = \"n2\", up = \"1s\", down = \"200ms\" }"),
    ("rolling_restart", "{ nodes = \"servers\", down = \"2s\" }"),
    ("clock_jump", "{ nodes = \"n2\", by = \"-5s\" }"),
    ("clock_drift", "{ nodes = \"n2\", by = \"500ppm\" }"),
    ("clock_offset", "{ nodes = \"n2\", by = \"2s\" }"),
    ("clock_freeze", "\"n2\""),
    ("fire", "{ nodes = \"n2\", timer = \"Election\" }"),
];

/// Resolves a fault of type `kind`. Returns `None` if it is invalid or not one of [`KINDS`].
pub(super) fn fault(
    ctx: &mut LoadContext<'_>,
    env: FaultEnv<'_>,
    kind: &str,
    path: &Path,
    table: &FaultTable,
) -> Option<Fault> {
    let (_, example) = KINDS.iter().find(|(known, _)| *known == kind)?;
    // Serde also deserializes a struct from a list, so reject lists here.
    if let Some(tree) = ctx.tree.at(path)
        && tree.list().is_some()
        && kind != "clock_freeze"
    {
        let site = tree.site.clone();
        ctx.report(diagnose::fault_needs_table(site, kind, example));
        return None;
    }
    let target = |ctx: &mut LoadContext<'_>, names| {
        let at = if kind == "clock_freeze" { path.clone() } else { path.key("nodes") };
        env.cluster.target(ctx, names, &at)
    };
    match kind {
        "slow" => {
            let slow = table.slow.as_ref()?;
            let nodes = target(ctx, &slow.nodes)?;
            let step = checked_distribution(ctx, &path.key("step"), Some(slow.step.clone()))?;
            Some(Fault::Slow { nodes, step })
        }
        "crash_loop" => {
            let crash_loop = table.crash_loop.as_ref()?;
            let nodes = target(ctx, &crash_loop.nodes)?;
            let up = checked_distribution(ctx, &path.key("up"), Some(crash_loop.up.clone()))?;
            let down = checked_distribution(ctx, &path.key("down"), Some(crash_loop.down.clone()))?;
            Some(Fault::CrashLoop { nodes, up, down })
        }
        "rolling_restart" => {
            let rollout = table.rolling_restart.as_ref()?;
            let nodes = target(ctx, &rollout.nodes)?;
            let mut read = |key, value: &Option<Distribution>, default| {
                checked_distribution(
                    ctx,
                    &path.key(key),
                    Some(value.clone().unwrap_or(Distribution::Constant(default))),
                )
            };
            let up = read("wait", &rollout.wait, Span::ZERO)?;
            Some(Fault::CrashLoop { nodes, up, down: read("down", &rollout.down, Span::secs(1))? })
        }
        "clock_jump" => {
            let jump = table.clock_jump.as_ref()?;
            Some(Fault::ClockJump { nodes: target(ctx, &jump.nodes)?, by: jump.by })
        }
        "clock_offset" => {
            let shift = table.clock_offset.as_ref()?;
            Some(Fault::ClockOffset { nodes: target(ctx, &shift.nodes)?, by: shift.by })
        }
        "clock_drift" => {
            let drift = table.clock_drift.as_ref()?;
            Some(Fault::ClockDrift { nodes: target(ctx, &drift.nodes)?, by: drift.by })
        }
        "clock_freeze" => target(ctx, table.clock_freeze.as_ref()?).map(Fault::ClockFreeze),
        _ => {
            let fire = table.fire.as_ref()?;
            let nodes = target(ctx, &fire.nodes);
            let timer = timer(ctx, env.entry, &fire.timer, &path.key("timer"));
            Some(Fault::Fire { nodes: nodes?, timer: timer? })
        }
    }
}

/// Returns the index of a timer type in the protocol's list, or reports an error.
fn timer(ctx: &mut LoadContext<'_>, entry: &Entry, name: &str, at: &Path) -> Option<usize> {
    let found = entry.timers.iter().position(|known| *known == name);
    if found.is_none() {
        ctx.report(diagnose::unknown_protocol_item(ctx.site(at), name, "timer", entry.timers));
    }
    found
}
