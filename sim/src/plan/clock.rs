//! How wrong clocks are.

use crate::skew::{Drift, Offset, Skew};

/// What wall clocks show at the start of a run when they are right: 2001-09-09 01:46:40 UTC, 10^9 s
/// after 1970. So there is time before it for those that are slow.
pub(crate) const WALL_START: u64 = 1_000_000_000_000_000_000;

/// The clocks of a node: the monotonic one, by which its timers ring, and the wall clock. The default
/// is true time. A range is drawn from once per node and run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Clock {
    /// By how much the wall clock is ahead of true time at the start of the run.
    pub offset: Skew<Offset>,
    /// How much faster than true time both clocks run, at most a tenth either way.
    pub drift: Skew<Drift>,
}
