//! Lessons: the smallest protocols that show an idea, to be read in one sitting.
//!
//! | lesson | what it shows | scenarios |
//! |---|---|---|
//! | [`rpc`] | who hears no answer cannot know what happened | `lessons/lost-answer`, `lessons/counted-twice` |
//! | [`clocks`] | time of day does not tell what came first; causes do | `lessons/wall-clock-lies`, `lessons/vector-clocks` |
//! | [`heartbeat`] | a slow server and a dead one look alike | `lessons/slow-or-dead`, `lessons/patient-watcher`, `lessons/phi` |
//!
//! Each has a scenario that holds, a setting that makes it fail, and bugs to find.

pub mod clocks;
pub mod heartbeat;
pub mod rpc;

mod task;

pub use task::{Task, TaskModel, Tasks};
