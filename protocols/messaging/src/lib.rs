//! Messaging systems for rehearsal: Kafka and work queues.

pub mod kafka;
pub mod work_queue;

// An entry instantiates the engine, which unit tests do not need.
#[cfg(not(test))]
pub mod entries;
#[cfg(not(test))]
mod message_queue;
