//! Messaging systems for rehearsal: work queues.

pub mod work_queue;

// An entry instantiates the engine, which unit tests do not need.
#[cfg(not(test))]
pub mod entries;
