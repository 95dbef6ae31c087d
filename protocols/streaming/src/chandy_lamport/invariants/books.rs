//! What was under way where, at the moments at which processes recorded their states.
//!
//! It goes by what is safe. A process may crash between the moment at which its disk has an event and that at which
//! it would tell so; then it says when it starts again how many events it knows of, and those have happened.
//!
//! An observer sees all processes at one moment, as none of them can. Cost: a few numbers for each channel
//! and snapshot under way.

use std::collections::VecDeque;

use rehearsal_sim::invariant::{EventRef, Ghost, Note};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::{SortedMap, SortedSet};

use crate::chandy_lamport::{Cut, Event};

/// The channels as they are, and as they were.
#[derive(Debug, Default)]
pub(super) struct Books {
    /// By process: how many of its events are safe, and those that are not.
    open: SortedMap<NodeId, (u64, VecDeque<(Event, EventRef)>)>,
    /// What has become safe just now, of one process.
    told: Vec<(Event, EventRef)>,
    /// The `StateRecorded` event of each node in each incomplete snapshot.
    recordings: SortedMap<(Cut, NodeId), EventRef>,
    channels: Channels,
    /// By snapshot and process: its channels when it recorded its state.
    cuts: SortedMap<Cut, SortedMap<NodeId, Channels>>,
}

/// By sender and receiver.
type Channels = SortedMap<(NodeId, NodeId), Channel>;

/// One channel at one moment, by the numbers of its payments.
#[derive(Clone, Debug, Default)]
struct Channel {
    /// The last that was sent.
    sent: u64,
    /// The greatest that has come.
    heard: u64,
    under_way: SortedSet<u64>,
}

impl Books {
    /// The last payment that a sender had made, and the greatest that its receiver had heard of, when each
    /// recorded its state. `None` where one of them has not.
    pub(super) fn ends(&self, cut: Cut, (from, to): (NodeId, NodeId)) -> Option<(u64, u64)> {
        let moments = self.cuts.get(&cut)?;
        let at = |node| moments.get(&node).map(|moment| moment.get(&(from, to)));
        let (sender, receiver) = (at(from)?, at(to)?);
        Some((sender.map_or(0, |of| of.sent), receiver.map_or(0, |of| of.heard)))
    }

    /// The payments that a sender had made and its receiver had not heard of.
    pub(super) fn under_way(
        &self,
        cut: Cut,
        (from, to): (NodeId, NodeId),
    ) -> Option<SortedSet<u64>> {
        let (sent, _) = self.ends(cut, (from, to))?;
        let receiver = self.cuts.get(&cut)?.get(&to)?.get(&(from, to));
        let under_way = receiver.into_iter().flat_map(|of| &of.under_way).copied();
        Some(under_way.filter(|payment| *payment <= sent).collect())
    }

    /// The events of a process that have become safe with the note that was read last.
    pub(super) fn told(&self) -> &[(Event, EventRef)] {
        &self.told
    }

    /// The events with which two nodes recorded their states.
    pub(super) fn recordings(&self, cut: Cut, nodes: [NodeId; 2]) -> Vec<EventRef> {
        nodes.iter().filter_map(|node| self.recordings.get(&(cut, *node)).copied()).collect()
    }

    /// The processes that have recorded their state.
    pub(super) fn recorded(&self, cut: Cut) -> impl Iterator<Item = NodeId> {
        self.cuts.get(&cut).into_iter().flat_map(|moments| moments.keys().copied())
    }

    fn enter(&mut self, me: NodeId, (event, reference): &(Event, EventRef)) {
        match *event {
            Event::Paid { to, money } => {
                let channel = self.channels.entry((me, to)).or_default();
                channel.sent = money.number;
                channel.under_way.insert(money.number);
                // Its sender has not recorded its state: the payment is under way for a receiver that has.
                let open = self.cuts.values_mut().filter(|moments| !moments.contains_key(&me));
                for moment in open.filter_map(|moments| moments.get_mut(&to)) {
                    moment.entry((me, to)).or_default().under_way.insert(money.number);
                }
            }
            Event::Received { from, money } => {
                let channel = self.channels.entry((from, me)).or_default();
                channel.heard = channel.heard.max(money.number);
                channel.under_way.remove(&money.number);
            }
            Event::StateRecorded { cut, .. } => {
                let own = self.channels.iter().filter(|((from, to), _)| *from == me || *to == me);
                let moment = own.map(|(ends, channel)| (*ends, channel.clone())).collect();
                self.cuts.entry(cut).or_default().insert(me, moment);
                self.recordings.insert((cut, me), *reference);
            }
            _ => {}
        }
    }
}

impl Ghost<Event> for Books {
    fn read(&mut self, note: &Note<'_, Event>) {
        for (event, _) in std::mem::take(&mut self.told) {
            if let Event::Complete { cut, .. } = event {
                self.cuts.remove(&cut);
                self.recordings.retain(|(of, _), _| *of != cut);
            }
        }
        let (safe, open) = self.open.entry(note.node).or_default();
        let (Event::Safe { events } | Event::Began { events }) = *note.event else {
            open.push_back((note.event.clone(), note.reference()));
            return;
        };
        let count = usize::try_from(events.saturating_sub(*safe)).unwrap_or(usize::MAX);
        let told: Vec<_> = open.drain(..count.min(open.len())).collect();
        *safe = events;
        if matches!(note.event, Event::Began { .. }) {
            open.clear(); // it never happened
        }
        told.iter().for_each(|event| self.enter(note.node, event));
        self.told = told;
    }
}
