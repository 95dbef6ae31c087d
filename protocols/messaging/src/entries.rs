//! This family's catalog entries. They are statics so that the engine is compiled here only.

use rehearsal_sim::catalog::Entry;

/// The `work-queue` protocol.
pub static WORK_QUEUE: Entry = Entry::shared::<crate::work_queue::WorkQueue>();

/// The `kafka` protocol.
pub static KAFKA: Entry = Entry::shared::<crate::kafka::Kafka>();
/// The `message-queue` protocol.
pub static MESSAGE_QUEUE: Entry = Entry::shared::<crate::message_queue::MessageQueue>();

/// Every entry above. The catalog and this family's tests read it.
#[doc(hidden)]
pub static ALL: &[Entry] = &[WORK_QUEUE, KAFKA, MESSAGE_QUEUE];
