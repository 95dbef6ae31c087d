//! Progress reporting. The caller decides how progress is displayed.

use rehearsal_scenarios::shrink::Size;
use rehearsal_sim::plan::Plan;

/// Creates the indicator of a task. The indicator is dropped when the task ends.
pub type Start = fn(Task<'_>) -> Box<dyn Indicator>;

/// Work that is about to start.
#[derive(Clone, Copy)]
pub enum Task<'a> {
    /// One run on the current thread, which reports its progress through `RunOptions::progress`.
    Simulation(&'a Plan),
    /// A fixed number of runs.
    Runs(u64),
    /// A range of seeds. An earlier sweep completed `known` of them, of which `failed` failed.
    Seeds { total: u64, known: u64, failed: u64 },
    /// Shrinking, with a budget of this many runs.
    Shrink(u64),
}

/// Receives the progress of one task.
pub trait Indicator {
    /// A run has finished. Only [`Task::Seeds`] reports failures.
    fn finished(&mut self, _failed: bool) {}

    /// Called periodically during [`Task::Seeds`].
    fn refresh(&self) {}

    /// Shrinking has found a smaller scenario.
    fn smaller(&self, _size: &Size) {}

    /// A capacity search has moved to this load per second. Not a stable API.
    #[doc(hidden)]
    fn load(&self, _rate: f64) {}

    /// Hides the indicator while `print` runs.
    fn suspend(&self, print: &mut dyn FnMut()) {
        print();
    }
}

/// An indicator that displays nothing.
impl Indicator for () {}
