//! The graceful close of a consumer.

use rehearsal_sim::time::Span;

use super::Consumer;
use crate::kafka::Fx;
use crate::kafka::network::Lane;

/// The default timeout of Java's `close`.
const TIMEOUT: Span = Span::secs(30);

impl Consumer {
    /// Commits if `enable.auto.commit` is set, and then leaves the group unless the member is
    /// static. Do not poll afterwards, but keep passing inputs until [`Consumer::is_closed`].
    ///
    /// Not a stable API.
    #[doc(hidden)]
    pub fn begin_close(&mut self, fx: &mut Fx<'_>) {
        if self.closing.is_none() {
            self.closing = Some(fx.now() + TIMEOUT);
            if !self.group.has_left() && !self.is_rebalancing() {
                self.auto_commit();
            }
            self.run(fx);
        }
    }

    /// Whether a graceful close has finished or timed out.
    ///
    /// Not a stable API.
    #[doc(hidden)]
    pub fn is_closed(&self, fx: &Fx<'_>) -> bool {
        let is_done = self.group.has_left() && self.network.is_idle(Lane::Coordinator);
        self.closing.is_some_and(|deadline| is_done || deadline <= fx.now())
    }

    pub(super) fn continue_close(&mut self, fx: &mut Fx<'_>) {
        if let Some(deadline) = self.closing
            && (self.network.alarm.is_due(deadline, fx) || self.group.commits.is_empty())
        {
            self.leave(fx);
        }
    }
}
