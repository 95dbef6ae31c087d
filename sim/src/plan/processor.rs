//! Processing time.

use crate::law::Law;

/// A node's processor, which handles messages, timers and calls in arrival order.
///
/// A step takes effect when its processing time has elapsed, and other inputs queue meanwhile. The
/// default takes no time. [`Cpu`](super::Cpu) adds cores and per-message costs.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Processor {
    /// How long an input takes; `None` is no time at all, and nothing ever waits.
    pub step: Option<Law>,
    /// How many messages and calls may wait beside the input that is worked on; `None` is any
    /// number. A message that finds no room is dropped (`overflow`), a call fails at once; timers,
    /// and messages of a node to itself, always wait.
    pub queue: Option<u32>,
    /// How long a crashed process that is started again takes until it boots; until then it is down.
    /// `None` is no time. At the beginning of a run every process has just started.
    pub cold_start: Option<Law>,
}
