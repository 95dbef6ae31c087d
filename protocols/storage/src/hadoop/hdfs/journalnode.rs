//! A JournalNode stores the edit log, and rejects every writer but the one with the newest epoch.

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::{ConnectionEvent, Input, NodeId};
use rehearsal_sim::view::View;

use super::election::Election;
use super::namespace::Edit;
use crate::hadoop::bugs::Bug;
use crate::hadoop::{Fx, Hadoop, Message, Record};

#[derive(Debug, Default)]
pub(crate) struct JournalNode {
    promised: u64,
    /// The epoch of the NameNode that last wrote `edits`.
    writer_epoch: u64,
    edits: Vec<Edit>,
    /// The NameNode and its incarnation that this process made its promise to.
    promised_to: Option<(NodeId, u64)>,
    /// Whether a log segment is open. After a restart, a JournalNode accepts no edits until the
    /// writer starts a new one.
    pub(crate) has_segment: bool,
    election: Election,
}

impl JournalNode {
    pub(crate) fn new(records: &[Record], fx: &mut Fx<'_>) -> JournalNode {
        let mut node = JournalNode { election: Election::new(fx), ..JournalNode::default() };
        for record in records {
            node.apply(record);
        }
        node
    }

    fn apply(&mut self, record: &Record) {
        match record {
            Record::Promised(epoch) => self.promised = *epoch,
            Record::Edits { epoch, first, edits } => {
                (self.promised, self.writer_epoch) = (*epoch, *epoch);
                self.edits.truncate(*first);
                self.edits.extend_from_slice(edits);
            }
            _ => {}
        }
    }

    fn log(&mut self, record: Record, fx: &mut Fx<'_>) {
        self.apply(&record);
        fx.append(record);
    }

    pub(crate) fn step(&mut self, input: &Input<Hadoop>, fx: &mut Fx<'_>) {
        self.election.step(input, fx);
        let Input::Message { from, ref body } = *input else { return };
        let promised = self.promised;
        let reply = match *body {
            Message::TailEdits => Message::Edits(self.edits.clone()),
            Message::NewEpoch { epoch, incarnation } => {
                if epoch > promised {
                    self.log(Record::Promised(epoch), fx);
                    self.promised_to = Some((from, incarnation));
                }
                if (self.promised, self.promised_to) == (epoch, Some((from, incarnation))) {
                    let (writer_epoch, edits) = (self.writer_epoch, self.edits.clone());
                    Message::Promise { epoch, incarnation, writer_epoch, edits }
                } else {
                    Message::Fenced { promised }
                }
            }
            Message::Journal { epoch, .. }
                if mutant!(fx, Bug::JournalIgnoresEpoch, epoch < promised, false) =>
            {
                Message::Fenced { promised }
            }
            // Accept edits only if they leave no gap. A new writer sends its whole log until it
            // gets an acknowledgement.
            Message::Journal { epoch, first, ref edits, starts_segment }
                if first <= self.edits.len() && (self.has_segment || starts_segment) =>
            {
                let length = first + edits.len();
                if epoch != self.writer_epoch || length > self.edits.len() {
                    self.log(Record::Edits { epoch, first, edits: edits.clone() }, fx);
                }
                (self.has_segment, self.election.previous) = (true, Some(from));
                self.promised_to.take_if(|_| epoch > promised);
                Message::JournalAck { epoch, length }
            }
            Message::Journal { epoch, .. } => Message::OutOfSync { epoch },
            _ => return,
        };
        fx.send_synced(from, reply);
    }

    pub(crate) fn connection(&mut self, peer: NodeId, event: ConnectionEvent, fx: &mut Fx<'_>) {
        self.election.connection(peer, event, fx);
    }

    pub(crate) fn view(&self, view: &mut View) {
        view.field("promised epoch", self.promised);
        view.field("edits", self.edits.len());
    }
}
