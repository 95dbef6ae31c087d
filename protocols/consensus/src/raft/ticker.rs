//! etcd's logical clock, which advances once per heartbeat interval.
//!
//! A timeout of 10 ticks lasts between 9 and 10 intervals, depending on the phase. A server can
//! therefore campaign while another still has one tick of its leader lease left and ignores the
//! request. Ticks are computed from the local clock, so they cost no events.

use std::ops::Range;

use rehearsal_protocols_common::state_machine::Machine;
use rehearsal_sim::time::{LocalTime, Span};

use super::settings::Settings;
use super::{Config, Fx};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Ticker {
    interval: u64,
    /// The offset of this process's ticks, less than `interval`.
    phase: u64,
    /// etcd's `randomizedElectionTimeout`, in ticks.
    timeout: u64,
}

/// Returns the range of election timeouts in ticks, which is never empty.
pub(super) fn election_ticks(config: &Config) -> Range<u64> {
    let ticks = |span: Span| span.0.div_ceil(config.heartbeat.0);
    let least = ticks(config.election_timeout.lo);
    least..ticks(config.election_timeout.hi).max(least + 1)
}

impl Ticker {
    /// Starts a ticker with a random phase, or returns `None` if no `profile` is set.
    pub(super) fn start<M: Machine>(fx: &mut Fx<'_, M>) -> Option<Ticker> {
        fx.config_extension::<Settings>()?.profile?;
        let interval = fx.config().heartbeat.0;
        let mut ticker = Ticker { interval, phase: fx.pick(interval), timeout: 0 };
        ticker.randomize_timeout(fx);
        Some(ticker)
    }

    /// Picks a new election timeout. etcd does this when the term or the role changes, and not on
    /// every heartbeat.
    pub(super) fn randomize_timeout<M: Machine>(&mut self, fx: &mut Fx<'_, M>) {
        let ticks = election_ticks(fx.config());
        self.timeout = ticks.start + fx.pick(ticks.end - ticks.start);
    }

    /// Returns the time from `now` until `ticks` ticks have occurred. `ticks` must be at least 1.
    pub(super) fn after(self, now: LocalTime, ticks: u64) -> Span {
        let since_tick = now.0.saturating_add(self.phase) % self.interval;
        Span(ticks.saturating_mul(self.interval) - since_tick)
    }

    /// Returns what is left of the election timeout if `elapsed` ticks have passed.
    pub(super) fn remaining_timeout(self, now: LocalTime, elapsed: u64) -> Span {
        self.after(now, self.timeout.saturating_sub(elapsed).max(1))
    }

    pub(super) fn election_timeout(self, now: LocalTime) -> Span {
        self.after(now, self.timeout)
    }
}
