//! Settings for detecting scripted faults that had no effect. Not a stable API.

/// Determines when a fault without effect makes a run inconclusive. This applies only to protocols
/// that implement [`Protocol::uses`](crate::protocol::Protocol::uses).
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FaultCheck {
    /// The number of faults at the start of the plan that are scripted rather than generated. Each
    /// must be able to affect its targets.
    pub scripted: usize,
    /// How to report a scripted fault that happens to have no effect.
    pub on_miss: OnMiss,
    /// The indexes of the faults that are allowed to have no effect.
    pub optional: Vec<usize>,
    /// Whether the faults after the scripted ones were chosen at random.
    pub is_generated: bool,
}

/// How to report a scripted fault that could have had an effect, but had none with this seed.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum OnMiss {
    /// Report nothing, because the plan also has generated faults.
    #[default]
    Ignore,
    /// Add a warning.
    Warn,
    /// Add a warning, and make a run with expectations inconclusive.
    Inconclusive,
}
