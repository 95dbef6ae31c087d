//! The state that a complete checkpoint saves is one that the job could have been in: every task's state is in
//! it, and on every channel the receiver had heard what the sender had fed into it, record by record and in that
//! order. Records that a barrier overtook are in the snapshot, and count as heard.
//!
//! Jobs that ask for at-least-once only promise that nothing is missing: there the receiver may have heard
//! more. Cost: two numbers for each end of a channel and checkpoint under way.

use rehearsal_sim::invariant::{Breach, Cluster, EventRef, Invariant, Monitor, Note, counted};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;

use crate::dataflow::Event;
use crate::dataflow::record::Books;

pub(crate) const INVARIANT: Invariant<Event> = Invariant {
    name: "consistent_cut",
    sentence: "a completed checkpoint includes every task, and the records sent and received on \
         each channel match",
    citation: "Chandy & Lamport 1985, \"Distributed Snapshots\", section 2",
    new: |cluster| {
        let (cluster, cuts) = (cluster.clone(), SortedMap::new());
        counted(
            "checkpoints",
            |event| matches!(event, Event::Complete { .. }),
            ConsistentCut { cluster, cuts, newest: None, cited: Vec::new() },
        )
    },
};

/// What tasks said of a checkpoint.
#[derive(Default)]
struct Cut {
    tasks: usize,
    /// By channel: what was sent, what was received, and the snapshots that reported each. External
    /// sinks report nothing.
    channels: SortedMap<usize, (Books, Option<Books>, [EventRef; 2])>,
}

struct ConsistentCut {
    cluster: Cluster,
    cuts: SortedMap<u64, Cut>,
    /// The newest that is complete, and the coordinator that told of it.
    newest: Option<(NodeId, u64)>,
    cited: Vec<EventRef>,
}

impl Cut {
    /// What keeps it from being a state that the job was in.
    fn flaw(&self, tasks: usize, exactly: bool) -> Option<(String, [EventRef; 2])> {
        if self.tasks < tasks {
            return Some((
                format!("with the state of {} of {tasks} tasks", self.tasks),
                Default::default(),
            ));
        }
        let heard = self
            .channels
            .iter()
            .filter_map(|(on, (fed, heard, events))| Some((on, fed, (*heard)?, *events)));
        for (channel, fed, heard, events) in heard {
            if heard.records < fed.records || exactly && heard.records > fed.records {
                let (fed, heard) = (fed.records, heard.records);
                return Some((
                    format!("with {fed} records sent on channel {channel} but {heard} received"),
                    events,
                ));
            }
            if heard.records == fed.records && heard.print != fed.print {
                return Some((
                    format!("with different records sent and received on channel {channel}"),
                    events,
                ));
            }
        }
        None
    }
}

impl Monitor<Event> for ConsistentCut {
    fn kinds(&self) -> &'static [&'static str] {
        &["Snapshot", "Complete"]
    }

    fn read(&mut self, note: &Note<'_, Event>) -> Result<(), Breach> {
        match note.event {
            Event::Snapshot { checkpoint, heard, fed, .. } => {
                let cut = self.cuts.entry(*checkpoint).or_default();
                cut.tasks += 1;
                for (channel, books) in heard {
                    let (_, heard, [_, event]) = cut.channels.entry(*channel).or_default();
                    (*heard, *event) = (Some(*books), note.reference());
                }
                for (channel, books) in fed {
                    let (fed, _, [event, _]) = cut.channels.entry(*channel).or_default();
                    (*fed, *event) = (*books, note.reference());
                }
                Ok(())
            }
            // A coordinator that stood still may tell late of what another has gone past.
            Event::Complete { checkpoint, .. }
                if self
                    .newest
                    .is_some_and(|(by, newest)| by != note.node && *checkpoint < newest) =>
            {
                Ok(())
            }
            Event::Complete { checkpoint, exactly, tasks } => {
                self.newest = Some((note.node, *checkpoint));
                let cut = self.cuts.remove(checkpoint).unwrap_or_default();
                self.cuts = self.cuts.split_off(checkpoint);
                let Some((flaw, events)) = cut.flaw(*tasks, *exactly) else { return Ok(()) };
                self.cited = events.to_vec();
                let name = self.cluster.name(note.node);
                let message = format!("{name} completed checkpoint {checkpoint} {flaw}");
                Err(Breach { message, nodes: vec![note.node] })
            }
            _ => Ok(()),
        }
    }

    fn cited_events(&self) -> Vec<EventRef> {
        self.cited.clone()
    }
}
