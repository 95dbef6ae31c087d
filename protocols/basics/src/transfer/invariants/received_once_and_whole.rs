//! Checks that a receiver accepts each packet once, and that neither side completes a transfer
//! before all packets have arrived.
//!
//! A receiver loses its packets in a crash and the sender retransmits them, so a packet may be
//! accepted once per incarnation of the receiver.
//!
//! Cost: for each file, the monitor stores the packets that arrived after the first gap.

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::invariant::{
    Cluster, Invariant, InvariantViolation, Monitor, ObservedEvent, counted,
};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::{SortedMap, SortedSet};
use rehearsal_sim::time::SimTime;

use crate::transfer::{Event, ReceivedSet};

pub(crate) const INVARIANT: Invariant<Event> = Invariant {
    name: "received_once_and_whole",
    sentence: "each packet is accepted once, and a file completes only after all its packets arrive",
    citation: "Saltzer, Reed & Clark 1984, \"End-to-end arguments in system design\", section 2",
    new: |cluster| {
        counted(
            "packets",
            |event| matches!(event, Event::Took { .. }),
            ReceivedOnceAndWhole {
                cluster: cluster.clone(),
                taken: SortedMap::new(),
                whole: SortedSet::new(),
                unfinished: SortedMap::new(),
            },
        )
    },
};

struct ReceivedOnceAndWhole {
    cluster: Cluster,
    /// The receiver's latest incarnation and the packets it accepted, by receiver, sender and file.
    taken: SortedMap<(NodeId, NodeId, u64), (u64, ReceivedSet)>,
    /// The files that a receiver has completed but the sender has not, by sender and file.
    whole: SortedSet<(NodeId, u64)>,
    /// The start of each transfer that no receiver has completed, by sender and file.
    unfinished: SortedMap<(NodeId, u64), SimTime>,
}

impl ReceivedOnceAndWhole {
    fn breach(&self, node: NodeId, what: &str) -> Result<(), InvariantViolation> {
        let message = format!("{} {what}", self.cluster.name(node));
        Err(InvariantViolation { message, nodes: vec![node] })
    }
}

impl Monitor<Event> for ReceivedOnceAndWhole {
    /// A sender abandons its files when it crashes.
    fn crashed(&mut self, node: NodeId, _: SimTime) {
        self.unfinished.retain(|(sender, _), _| *sender != node);
    }

    /// Raises the `transfer_ns_max` metric to the age of the oldest unfinished transfer, if that is
    /// greater. The metric stays zero if no transfer completed.
    fn finish(&mut self, run: &mut Assessment) -> Result<(), InvariantViolation> {
        let longest = run.metric("transfer_ns_max").unsigned_abs();
        if let Some(began) = self.unfinished.values().min().filter(|_| longest > 0) {
            run.set_metric("transfer_ns_max", longest.max(run.elapsed().0.saturating_sub(began.0)));
        }
        Ok(())
    }

    fn read(&mut self, note: &ObservedEvent<'_, Event>) -> Result<(), InvariantViolation> {
        match *note.event {
            Event::Took { from, file, packet, life } => {
                let (incarnation, received) =
                    self.taken.entry((note.node, from, file)).or_default();
                if life > *incarnation {
                    (*incarnation, *received) = (life, ReceivedSet::default());
                }
                if received.insert(packet) {
                    return Ok(());
                }
                self.breach(note.node, &format!("accepted packet {packet} of file {file} twice"))
            }
            Event::Whole { from, file, packets } => {
                let taken = self.taken.get(&(note.node, from, file));
                let first = taken.map_or(0, |(_, received)| received.first_missing());
                self.whole.insert((from, file));
                self.unfinished.remove(&(from, file));
                if first == packets {
                    return Ok(());
                }
                let what = format!("reported file {file} complete without packet {first}");
                self.breach(note.node, &what)
            }
            Event::Done { file } => {
                if self.whole.remove(&(note.node, file)) {
                    Ok(())
                } else {
                    self.breach(
                        note.node,
                        &format!("finished sending file {file} before it was received"),
                    )
                }
            }
            Event::Began { file, .. } => {
                self.unfinished.insert((note.node, file), note.at);
                Ok(())
            }
        }
    }
}
