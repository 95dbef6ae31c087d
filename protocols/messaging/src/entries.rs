//! This family's catalog entries. They are statics so that the engine is compiled here only.

use rehearsal_sim::catalog::Entry;

/// The `work-queue` protocol.
pub static WORK_QUEUE: Entry = Entry::of::<crate::work_queue::WorkQueue>();

/// The `kafka` protocol.
pub static KAFKA: Entry = Entry::of::<crate::kafka::Kafka>();
/// The `message-queue` protocol.
pub static MESSAGE_QUEUE: Entry = Entry::of::<crate::message_queue::MessageQueue>();
