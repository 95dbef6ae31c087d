//! Tracks which payments were in flight on each channel when each process recorded its state. The
//! invariants compare snapshots with this ground truth, which no single process can see.
//!
//! Only durable events count. A process can crash after an event reaches its disk but before it
//! reports [`Event::Safe`]. It therefore reports its number of durable events again when it
//! restarts, and any later events are discarded.
//!
//! Cost: a few numbers per channel and incomplete snapshot.

use std::collections::VecDeque;

use rehearsal_sim::invariant::{EventRef, Ghost, ObservedEvent};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::{SortedMap, SortedSet};

use crate::chandy_lamport::{Cut, Event};

/// The true state of every channel, both at present and when each process recorded its state.
#[derive(Debug, Default)]
pub(super) struct ChannelHistory {
    /// For each process, the number of its durable events and the events that are not durable yet.
    pending: SortedMap<NodeId, (u64, VecDeque<(Event, EventRef)>)>,
    /// The events that the latest observation made durable. They all belong to one process.
    newly_durable: Vec<(Event, EventRef)>,
    /// The `StateRecorded` event of each node in each incomplete snapshot.
    recordings: SortedMap<(Cut, NodeId), EventRef>,
    channels: Channels,
    /// For each snapshot and process, a copy of the process's channels from when it recorded its
    /// state.
    cuts: SortedMap<Cut, SortedMap<NodeId, Channels>>,
}

/// Channel states, keyed by sender and receiver.
type Channels = SortedMap<(NodeId, NodeId), Channel>;

/// The state of one channel, in terms of payment numbers.
#[derive(Clone, Debug, Default)]
struct Channel {
    /// The number of the last payment sent.
    sent: u64,
    /// The highest payment number received.
    received: u64,
    in_flight: SortedSet<u64>,
}

impl ChannelHistory {
    /// Returns the last payment number that `from` had sent and the highest that `to` had received,
    /// each as of its recorded state. Returns `None` unless both have recorded their state.
    pub(super) fn sent_and_received(
        &self,
        cut: Cut,
        (from, to): (NodeId, NodeId),
    ) -> Option<(u64, u64)> {
        let recorded = self.cuts.get(&cut)?;
        let at = |node| recorded.get(&node).map(|channels| channels.get(&(from, to)));
        let (sender, receiver) = (at(from)?, at(to)?);
        Some((
            sender.map_or(0, |channel| channel.sent),
            receiver.map_or(0, |channel| channel.received),
        ))
    }

    /// Returns the payments that `from` sent before recording its state and that `to` had not
    /// received when it recorded its own.
    pub(super) fn in_flight(
        &self,
        cut: Cut,
        (from, to): (NodeId, NodeId),
    ) -> Option<SortedSet<u64>> {
        let (sent, _) = self.sent_and_received(cut, (from, to))?;
        let receiver = self.cuts.get(&cut)?.get(&to)?.get(&(from, to));
        let in_flight = receiver.into_iter().flat_map(|channel| &channel.in_flight).copied();
        Some(in_flight.filter(|payment| *payment <= sent).collect())
    }

    /// Returns the events that the latest observation made durable.
    pub(super) fn newly_durable(&self) -> &[(Event, EventRef)] {
        &self.newly_durable
    }

    /// Returns the `StateRecorded` events of two nodes, which a violation report cites.
    pub(super) fn recordings(&self, cut: Cut, nodes: [NodeId; 2]) -> Vec<EventRef> {
        nodes.iter().filter_map(|node| self.recordings.get(&(cut, *node)).copied()).collect()
    }

    /// Returns the processes that have recorded their state for a snapshot.
    pub(super) fn recorded(&self, cut: Cut) -> impl Iterator<Item = NodeId> {
        self.cuts.get(&cut).into_iter().flat_map(|recorded| recorded.keys().copied())
    }

    fn apply(&mut self, me: NodeId, (event, reference): &(Event, EventRef)) {
        match *event {
            Event::Paid { to, money } => {
                let channel = self.channels.entry((me, to)).or_default();
                channel.sent = money.number;
                channel.in_flight.insert(money.number);
                // If the receiver has already recorded its state for a snapshot and the sender has
                // not, the payment is in flight in that snapshot. Add it to the receiver's saved
                // copy of the channel.
                let waiting = self.cuts.values_mut().filter(|recorded| !recorded.contains_key(&me));
                for channels in waiting.filter_map(|recorded| recorded.get_mut(&to)) {
                    channels.entry((me, to)).or_default().in_flight.insert(money.number);
                }
            }
            Event::Received { from, money } => {
                let channel = self.channels.entry((from, me)).or_default();
                channel.received = channel.received.max(money.number);
                channel.in_flight.remove(&money.number);
            }
            Event::StateRecorded { cut, .. } => {
                let own = self.channels.iter().filter(|((from, to), _)| *from == me || *to == me);
                let channels = own.map(|(ends, channel)| (*ends, channel.clone())).collect();
                self.cuts.entry(cut).or_default().insert(me, channels);
                self.recordings.insert((cut, me), *reference);
            }
            _ => {}
        }
    }
}

impl Ghost<Event> for ChannelHistory {
    fn read(&mut self, note: &ObservedEvent<'_, Event>) {
        for (event, _) in std::mem::take(&mut self.newly_durable) {
            if let Event::Complete { cut, .. } = event {
                self.cuts.remove(&cut);
                self.recordings.retain(|(other, _), _| *other != cut);
            }
        }
        let (durable, pending) = self.pending.entry(note.node).or_default();
        let (Event::Safe { events } | Event::Began { events }) = *note.event else {
            pending.push_back((note.event.clone(), note.reference()));
            return;
        };
        let count = usize::try_from(events.saturating_sub(*durable)).unwrap_or(usize::MAX);
        let newly_durable: Vec<_> = pending.drain(..count.min(pending.len())).collect();
        *durable = events;
        if matches!(note.event, Event::Began { .. }) {
            pending.clear(); // The crash undid these events.
        }
        for event in &newly_durable {
            self.apply(note.node, event);
        }
        self.newly_durable = newly_durable;
    }
}
