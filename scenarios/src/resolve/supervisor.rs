//! Resolves `[supervisor]` and `[limits]`.

use rehearsal_sim::plan::{Limits, Supervisor};
use rehearsal_sim::time::Span;

use crate::diagnose;
use crate::language::{LimitsTable, SupervisorTable};
use crate::path::Path;
use crate::read::LoadContext;

pub(super) fn supervisor(ctx: &mut LoadContext<'_>) -> Option<Supervisor> {
    let path = Path::of("supervisor");
    let restart_after = ctx.read::<SupervisorTable>(&path)?.restart_after;
    if restart_after == Some(Span::ZERO) {
        ctx.report(diagnose::zero_restart_delay(ctx.site(&path.key("restart_after"))));
        return None;
    }
    Some(Supervisor { restart_after })
}

pub(super) fn limits(ctx: &mut LoadContext<'_>) -> Option<Limits> {
    let path = Path::of("limits");
    let LimitsTable { in_flight, waiting } = ctx.read(&path)?;
    for (key, limit) in [("in_flight", in_flight), ("waiting", waiting)] {
        if limit == Some(0) {
            ctx.report(diagnose::zero_limit(ctx.site(&path.key(key))));
            return None;
        }
    }
    let defaults = Limits::default();
    Some(Limits {
        in_flight: in_flight.unwrap_or(defaults.in_flight),
        waiting: waiting.unwrap_or(defaults.waiting),
    })
}
