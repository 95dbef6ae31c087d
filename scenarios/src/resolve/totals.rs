//! Limits the expected number of operations and fault occurrences, because a run keeps all of them
//! in memory.

#![expect(clippy::cast_precision_loss, reason = "totals are estimates")]

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::{Curve, Fault, Frequency, Load, PlannedFault, When, Workload};
use rehearsal_sim::time::{SimTime, Span};

use crate::diagnose;
use crate::path::Path;
use crate::read::LoadContext;

const MAX_OPERATIONS: f64 = 2e8;
const MAX_RATE_CHANGES: f64 = 2e8;
const MAX_OCCURRENCES: f64 = 5e6;

/// Checks the expected number of operations and rate changes of an open-loop workload.
pub(super) fn workload(ctx: &mut LoadContext<'_>, workload: &Workload, duration: Span) {
    let nanos = active_nanos(ctx, workload.start, workload.stop, duration);
    let (operations, changes) = match &workload.load {
        Load::Open { gap } => (nanos / typical(gap).max(1.0), 0.0),
        Load::Curve { rate, .. } => match rate.period.map(|period| period.0 as f64) {
            None => (arrivals(rate, nanos), 0.0),
            Some(period) => {
                let cycles = (nanos / period).floor();
                let total = cycles * arrivals(rate, period) + arrivals(rate, nanos % period);
                (total, cycles * rate.points.len() as f64)
            }
        },
        Load::Phases { phases, .. } => {
            let cycles = nanos / phases.iter().map(|phase| phase.lasts.0 as f64).sum::<f64>();
            let each = phases.iter().map(|phase| per_nano(phase.rate) * phase.lasts.0 as f64);
            (cycles * each.sum::<f64>(), cycles * phases.len() as f64)
        }
        Load::Recorded(_) | Load::Closed { .. } => return,
    };
    let path = Path::of("workload");
    check(ctx, &path.key("rate"), operations, MAX_OPERATIONS, "operations");
    check(ctx, &path.key("pattern"), changes, MAX_RATE_CHANGES, "rate changes");
}

/// Checks how often the fault at `path` is expected to occur before `end`.
pub(super) fn fault(
    ctx: &mut LoadContext<'_>,
    path: &Path,
    kind: &str,
    fault: &PlannedFault,
    end: Span,
) {
    // The engine rounds shorter intervals up to a microsecond.
    let interval = |distribution: &Distribution| typical(distribution).max(1e3);
    let start = match &fault.when {
        When::At(at) => *at,
        When::On(trigger) => trigger.from,
        When::Every { first, gap, times, until } => {
            let start = first.unwrap_or(SimTime::ZERO);
            let count = active_nanos(ctx, start, *until, end) / interval(gap);
            let count = times.map_or(count, |times| count.min(times.into()));
            check(ctx, &path.key("every"), count, MAX_OCCURRENCES, "fault occurrences");
            start
        }
    };
    if let (Fault::CrashLoop { up, down, .. }, "crash_loop") = (&fault.fault, kind) {
        let lasts = fault.lasts.map_or(f64::INFINITY, |lasts| lasts.0 as f64);
        let count =
            active_nanos(ctx, start, None, end).min(lasts) / (interval(up) + interval(down));
        check(ctx, &path.key("crash_loop"), count, MAX_OCCURRENCES, "crashes");
    }
}

fn check(ctx: &mut LoadContext<'_>, path: &Path, total: f64, limit: f64, what: &str) {
    if total > limit {
        ctx.report(diagnose::total_above_limit(ctx.site(path), total, limit, what));
    }
}

/// Returns the nanoseconds from `start` until `stop` or `end`, whichever is earlier. With
/// `ends_on`, the run may end much sooner, so the result is capped at one second.
fn active_nanos(ctx: &LoadContext<'_>, start: SimTime, stop: Option<SimTime>, end: Span) -> f64 {
    let nanos = stop.map_or(end.0, |stop| stop.0.min(end.0)).saturating_sub(start.0) as f64;
    if ctx.tree.get("ends_on").is_some() { nanos.min(1e9) } else { nanos }
}

/// Returns the mean or median of a distribution in nanoseconds. It avoids compiling the
/// distribution where possible, because a swarm loads a scenario for every seed.
fn typical(distribution: &Distribution) -> f64 {
    match distribution {
        Distribution::Exponential { mean } => mean.0 as f64,
        // An invalid distribution is reported elsewhere.
        _ if distribution.check().is_err() => f64::INFINITY,
        Distribution::Mixture(_) | Distribution::Empirical(_) | Distribution::Samples(_) => {
            distribution.compile().mean().map_or(f64::INFINITY, |mean| mean.0 as f64)
        }
        _ => distribution.median().0 as f64,
    }
}

fn per_nano(rate: Frequency) -> f64 {
    rate.0 as f64 / 1e18
}

/// Returns the expected number of arrivals until `end`: the area under the rate curve.
fn arrivals(curve: &Curve, end: f64) -> f64 {
    let (mut total, mut time, mut rate) = (0.0, 0.0, 0.0);
    for (next_time, next_rate) in &curve.points {
        let (next_time, next_rate) = (next_time.0 as f64, per_nano(*next_rate));
        let length = next_time.min(end) - time;
        if length > 0.0 {
            total += length * (rate + (next_rate - rate) * length / (next_time - time) / 2.0);
        }
        (time, rate) = (next_time, next_rate);
    }
    total + rate * (end - time).max(0.0)
}
