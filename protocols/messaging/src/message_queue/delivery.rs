//! Follows each message from its acceptance to its processing, as only a global observer can.

use std::hash::Hasher;

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::invariant::{
    Cluster, EventRef, Evidence, Invariant, InvariantViolation, Monitor, ObservedEvent, hashed,
};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::{SortedMap, SortedSet};
use rehearsal_sim::time::{SimTime, Span};

use super::Event;
use super::config::Config;

/// The time for which the queue has delivered nothing, at the end of the run, while it held a message
/// that was never delivered.
const UNDELIVERED: &str = "undelivered_ns";
/// Like `UNDELIVERED`, for a message that was delivered but not processed.
const UNPROCESSED: &str = "unprocessed_ns";

pub(super) const AT_LEAST_ONCE: Invariant<Event> = Invariant {
    name: "at_least_once",
    sentence: "an accepted message stays in the queue or the dead-letter queue until it is processed",
    citation: "Amazon SQS Developer Guide, At-least-once delivery",
    new: |cluster| Box::new(Delivery { cluster: cluster.clone(), state: State::default() }),
};

struct Delivery {
    cluster: Cluster,
    state: State,
}

#[derive(Default)]
struct State {
    /// Accepted messages that are not processed yet, with their brokers.
    owed: SortedMap<u64, (NodeId, EventRef)>,
    processed: SortedSet<u64>,
    /// The highest processed ID of each key.
    newest: SortedMap<u64, u64>,
    /// Accepted messages that were never delivered, with the time of their acceptance.
    undelivered: SortedMap<u64, SimTime>,
    /// Delivered messages that are neither processed nor dead letters.
    unprocessed: SortedSet<u64>,
    last_delivery: SimTime,
    dead_letters: SortedSet<u64>,
    duplicates: u64,
    out_of_order: u64,
    examined: u64,
    lost: Option<EventRef>,
}

impl State {
    fn process(&mut self, id: u64, key: u64) {
        self.owed.remove(&id);
        self.unprocessed.remove(&id);
        let newest = self.newest.entry(key).or_default();
        *newest = id.max(*newest);
        if self.processed.insert(id) {
            self.out_of_order += u64::from(id < *newest);
        } else {
            self.duplicates += 1;
        }
    }
}

impl Monitor<Event> for Delivery {
    fn read(&mut self, note: &ObservedEvent<'_, Event>) -> Result<(), InvariantViolation> {
        let state = &mut self.state;
        let breach = |message| Err(InvariantViolation { message, nodes: vec![note.node] });
        match *note.event {
            Event::Accepted { id, broker } if !state.processed.contains(&id) => {
                state.owed.insert(id, (broker, note.reference()));
                if !state.unprocessed.contains(&id) && !state.dead_letters.contains(&id) {
                    state.undelivered.insert(id, note.at);
                }
            }
            Event::Delivered(id) => {
                state.last_delivery = note.at;
                state.undelivered.remove(&id);
                if !state.processed.contains(&id) {
                    state.unprocessed.insert(id);
                }
            }
            Event::Processed { id, key } => {
                state.examined += 1;
                state.process(id, key);
            }
            Event::DeadLettered(id) => {
                state.examined += 1;
                state.dead_letters.insert(id);
                state.undelivered.remove(&id);
                state.unprocessed.remove(&id);
            }
            Event::Removed(id) => {
                state.examined += 1;
                if !state.processed.contains(&id) {
                    return breach(format!("message {id} was deleted before it was processed"));
                }
            }
            Event::Recovered(ref ids) => {
                let mut owed = state.owed.iter().filter(|(_, owed)| owed.0 == note.node);
                if let Some((id, (_, accepted))) = owed.find(|(id, _)| !ids.contains(id)) {
                    state.lost = Some(*accepted);
                    let broker = self.cluster.name(note.node);
                    return breach(format!("{broker} restarted without accepted message {id}"));
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn cited_events(&self) -> Vec<EventRef> {
        Vec::from_iter(self.state.lost)
    }

    fn examined(&self) -> Option<Evidence> {
        Some(Evidence::new(self.state.examined, "events"))
    }

    fn finish(&mut self, run: &mut Assessment) -> Result<(), InvariantViolation> {
        let state = &self.state;
        run.set_metric("dead_letters", state.dead_letters.len() as u64);
        run.set_metric("processed_again", state.duplicates);
        run.set_metric("processed_out_of_order", state.out_of_order);
        let end = SimTime::ZERO + run.elapsed();
        if let Some(accepted) = state.undelivered.values().min() {
            run.set_metric(UNDELIVERED, end.since(state.last_delivery.max(*accepted)).0);
        }
        if !state.unprocessed.is_empty() {
            run.set_metric(UNPROCESSED, end.since(state.last_delivery).0);
        }
        Ok(())
    }

    fn hash_state(&self, hasher: &mut dyn Hasher) -> bool {
        hashed((&self.state.owed, &self.state.processed), hasher)
    }
}

/// Whether visible messages were waiting at the end, for longer than a working consumer would leave them.
pub(super) fn has_stalled(config: &Config, run: &Assessment) -> bool {
    let allowance = config.processing_time.longest() + config.poll_interval + Span::secs(1);
    let waited = |metric| Span(run.metric(metric).unsigned_abs());
    waited(UNDELIVERED) > allowance || waited(UNPROCESSED) > allowance + config.visibility_timeout
}
