//! What a run requires of its scripted faults. Not a stable API.

/// When a fault without effect makes a run inconclusive. This applies only to protocols that
/// implement [`Protocol::uses`](crate::protocol::Protocol::uses).
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FaultCheck {
    /// How many of the plan's first faults are scripted. Each must be able to affect its targets.
    pub scripted: usize,
    /// What follows if one of them happens to have no effect.
    pub on_miss: OnMiss,
    /// The faults that may miss anyway, by index.
    pub optional: Vec<usize>,
}

/// What follows if a scripted fault could have had an effect, but had none with this seed.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum OnMiss {
    /// Nothing, because generated faults run beside it.
    #[default]
    Ignore,
    /// A warning.
    Warn,
    /// A warning, and a run with expectations is inconclusive.
    Inconclusive,
}
