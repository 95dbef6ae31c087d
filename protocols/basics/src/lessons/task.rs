//! The least that an application can ask for: that something is done.

use rehearsal_sim::service::{Ask, Operation, Sequential, Service};

/// The only operation. What it means is up to the lesson.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Task {
    /// Which one it is; each is an object of its own.
    pub serial: u64,
}

impl Operation for Task {
    const KINDS: &'static [&'static str] = &["task"];
    fn kind(&self) -> usize {
        0
    }
    fn object(&self) -> u64 {
        self.serial
    }
}

/// The service.
#[derive(Clone, Copy, Debug)]
pub enum Tasks {}

impl Service for Tasks {
    type Operation = Task;
    type Reply = ();
    type Model = TaskModel;
    fn compose(ask: &Ask) -> Task {
        Task { serial: ask.serial }
    }
}

/// The sequential specification: a task is done, and that is all there is to say.
#[derive(Clone, Copy, Debug)]
pub enum TaskModel {}

impl Sequential for TaskModel {
    type Operation = Task;
    type Reply = ();
    type State = ();
    fn initial() {}
    fn apply((): &(), _: &Task) -> ((), ()) {
        ((), ())
    }
    fn is_read(_: &Task) -> bool {
        true
    }
}
