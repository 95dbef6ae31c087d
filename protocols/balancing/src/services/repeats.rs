//! Repeated calls, such as a query in a loop.
//!
//! The calls of one request and edge are a *series*. It has `repeat_concurrency` *lanes*, each of
//! which starts the next call when its previous one completes.

use super::caller::{Call, Caller, Completion};
use super::config::Edge;
use super::message::{Status, Value};
use super::timing::Timing;
use super::{Fx, fraction};
use crate::load_balancing::Slots;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Series {
    call: Call,
    unsent: u32,
    running_lanes: u32,
    value: Option<Value>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Lane {
    series: u64,
    timing: Timing,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Repeats {
    series: Slots<Series>,
    lanes: Slots<Lane>,
}

impl Repeats {
    pub(super) fn new(incarnation: u64) -> Repeats {
        Repeats { series: Slots::new(incarnation), lanes: Slots::new(incarnation) }
    }

    /// Starts a call, or a series of calls. Returns false if the sampled count is zero.
    pub(super) fn start(
        &mut self,
        call: Call,
        config: &Edge,
        caller: &mut Caller,
        fx: &mut Fx<'_>,
    ) -> bool {
        let Some(repeat) = &config.repeat else {
            caller.start(call, fx);
            return true;
        };
        let count = repeat.fixed().unwrap_or_else(|| repeat.quantile(fraction(fx)));
        if count == 0 {
            return false;
        }
        let running_lanes = count.min(config.repeat_concurrency.unwrap_or(1));
        let unsent = count - running_lanes;
        let series = self.series.insert(Series { call, unsent, running_lanes, value: None });
        for _ in 0..running_lanes {
            let owner = self.lanes.insert(Lane { series, timing: Timing::default() });
            caller.start(Call { owner, ..call }, fx);
        }
        true
    }

    /// Handles a completed call. Returns the result of its series, if that has ended. The first
    /// failure ends a series, unless its calls are optional.
    pub(super) fn on_completion(
        &mut self,
        done: Completion,
        config: &Edge,
        caller: &mut Caller,
        fx: &mut Fx<'_>,
    ) -> Option<Completion> {
        if config.repeat.is_none() {
            return Some(done);
        }
        let mut lane = self.lanes.remove(done.call.owner)?;
        let series = self.series.get_mut(lane.series)?;
        lane.timing.merge(&done.timing);
        if let Status::Ok(value) = done.status {
            series.value = series.value.or(value);
        }
        let has_failed = done.status == Status::Error && !config.optional;
        if !has_failed && series.unsent > 0 {
            series.unsent -= 1;
            caller.start(Call { owner: self.lanes.insert(lane), ..series.call }, fx);
            return None;
        }
        series.running_lanes -= 1;
        if !has_failed && series.running_lanes > 0 {
            return None;
        }
        let Series { call, value, .. } = self.series.remove(lane.series)?;
        let status = if has_failed { Status::Error } else { Status::Ok(value) };
        Some(Completion { call, status, timing: lane.timing })
    }
}
