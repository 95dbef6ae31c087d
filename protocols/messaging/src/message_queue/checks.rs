//! The queue's guarantees, and the permitted anomalies that only a global observer can count.

use rehearsal_sim::authoring::{Checked, Checks, EventRef};
use rehearsal_sim::holds;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::{SortedMap, SortedSet};

use super::{Event, MessageQueue};

#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct Delivery {
    /// Accepted messages that are not processed yet, with their brokers.
    owed: SortedMap<u64, (NodeId, EventRef)>,
    processed: SortedSet<u64>,
    /// The highest processed ID of each key.
    newest: SortedMap<u64, u64>,
}

impl Delivery {
    fn process(&mut self, id: u64, key: u64) -> Checked {
        self.owed.remove(&id);
        let newest = self.newest.entry(key).or_default();
        *newest = id.max(*newest);
        match self.processed.insert(id) {
            false => Checked::Counted("processed_again"),
            true if id < *newest => Checked::Counted("processed_out_of_order"),
            true => Checked::Holds,
        }
    }
}

pub(super) fn register(checks: &mut Checks<MessageQueue>) {
    checks
        .events(
            "at_least_once",
            "an accepted message stays in the queue or the dead-letter queue until it is processed",
            |state: &mut Delivery, note, _| match *note.event {
                Event::Accepted { id, broker } if !state.processed.contains(&id) => {
                    state.owed.insert(id, (broker, note.reference()));
                    Checked::Skipped
                }
                Event::Processed { id, key } => state.process(id, key),
                Event::DeadLettered(_) => Checked::Counted("dead_letters"),
                Event::Removed(id) => holds!(
                    state.processed.contains(&id),
                    "message {id} was deleted before it was processed"
                ),
                Event::Recovered(ref ids) => {
                    let mut owed = state.owed.iter().filter(|(_, owed)| owed.0 == note.node);
                    owed.find(|(id, _)| !ids.contains(id)).map_or(
                        Checked::Skipped,
                        |(id, (broker, accepted))| {
                            Checked::Violated(format!(
                                "{broker:?} restarted without accepted message {id}"
                            ))
                            .citing([*accepted])
                        },
                    )
                }
                _ => Checked::Skipped,
            },
        )
        .cite("Amazon SQS Developer Guide, At-least-once delivery");
    checks
        .events(
            "deletion_is_final",
            "a deleted or dead-lettered message is not delivered again",
            |gone: &mut SortedMap<u64, EventRef>, note, _| match *note.event {
                Event::Deleted(id) | Event::DeadLettered(id) => {
                    gone.insert(id, note.reference());
                    Checked::Skipped
                }
                Event::Delivered(id) if !gone.is_empty() => {
                    let deleted = gone.get(&id).copied();
                    holds!(deleted.is_none(), "message {id} was delivered after its deletion")
                        .citing(deleted)
                }
                _ => Checked::Skipped,
            },
        )
        .cite("Amazon SQS Developer Guide, Visibility timeout");
    checks
        .events(
            "receive_limit",
            "a message is delivered at most `max_receive_count` times",
            |counts: &mut SortedMap<u64, u32>, note, cluster| {
                let Event::Delivered(id) = *note.event else { return Checked::Skipped };
                let count = *counts.entry(id).and_modify(|count| *count += 1).or_insert(1);
                match cluster.config().max_receive_count {
                    0 => Checked::Skipped,
                    limit => holds!(
                        count <= limit,
                        "message {id} was delivered {count} times; the limit is {limit}"
                    ),
                }
            },
        )
        .cite("Amazon SQS Developer Guide, Dead-letter queues");
}
