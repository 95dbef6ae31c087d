//! Detects a task that loops without waiting. Simulating it to the end of a run could take hours.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use tokio::runtime::TaskMeta;

use crate::host::Host;

/// Counts a process's operations since it was last idle.
pub(crate) struct SpinDetector {
    limit: u64,
    operations: AtomicU64,
}

impl SpinDetector {
    pub(crate) fn new(limit: u64) -> SpinDetector {
        SpinDetector { limit, operations: AtomicU64::new(0) }
    }

    pub(crate) fn reset(&self) {
        self.operations.store(0, Relaxed);
    }

    /// Adds the operations of one poll, and fails the run at the limit.
    pub(crate) fn add(&self, operations: u64, task: &TaskMeta<'_>) {
        let total = self.operations.load(Relaxed) + operations;
        self.operations.store(total, Relaxed);
        if total > self.limit
            && let Some(host) = Host::try_current()
        {
            host.fail("livelock", format!(
                "{} spins: the node did {} operations without waiting. Does a loop ignore the end \
                 of a stream or a closed channel? If the work is intended, raise `App::SPIN_LIMIT`",
                crate::event_loop::describe(task),
                self.limit
            ));
        }
    }
}
