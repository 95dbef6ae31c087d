//! A JournalNode stores the edit log, and rejects every writer but the one with the newest epoch.
//!
//! It also stands in for ZooKeeper's failover lock, by reporting whether that writer is silent.

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::{Input, NodeId};
use rehearsal_sim::time::LocalTime;
use rehearsal_sim::view::View;

use super::namespace::Edit;
use crate::hadoop::bugs::Bug;
use crate::hadoop::config::millis;
use crate::hadoop::{Fx, Hadoop, Message, Record};

#[derive(Debug, Default)]
pub(crate) struct JournalNode {
    promised: u64,
    /// The epoch of the NameNode that last wrote `edits`.
    writer_epoch: u64,
    edits: Vec<Edit>,
    lock_holder: Option<NodeId>,
    lock_renewed: LocalTime,
}

impl JournalNode {
    pub(crate) fn new(records: &[Record], fx: &Fx<'_>) -> JournalNode {
        let mut node = JournalNode { lock_renewed: fx.now(), ..JournalNode::default() };
        records.iter().for_each(|record| node.apply(record));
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
        let Input::Message { from, body } = input else { return };
        let promised = self.promised;
        let reply = match *body {
            Message::GetJournalState => {
                let is_unlocked = promised == 0
                    || self.lock_holder == Some(*from)
                    || fx.now().since(self.lock_renewed) >= millis(fx.config().session_timeout_ms);
                Message::JournalState { promised, is_unlocked }
            }
            Message::NewEpoch { epoch, incarnation } if epoch > promised => {
                self.log(Record::Promised(epoch), fx);
                (self.lock_holder, self.lock_renewed) = (Some(*from), fx.now());
                let (writer_epoch, edits) = (self.writer_epoch, self.edits.clone());
                Message::Promise { epoch, incarnation, writer_epoch, edits }
            }
            Message::Journal { epoch, .. }
                if mutant!(fx, Bug::JournalIgnoresEpoch, epoch < promised, false) =>
            {
                Message::Fenced { promised }
            }
            // A writer sends its whole log until it gets an acknowledgement.
            Message::Journal { epoch, first, ref edits } if first <= self.edits.len() => {
                let length = first + edits.len();
                if epoch != self.writer_epoch || length > self.edits.len() {
                    self.log(Record::Edits { epoch, first, edits: edits.clone() }, fx);
                }
                (self.lock_holder, self.lock_renewed) = (Some(*from), fx.now());
                Message::JournalAck { epoch, length }
            }
            _ => return,
        };
        fx.send_synced(*from, reply);
    }

    pub(crate) fn view(&self, view: &mut View) {
        view.field("promised epoch", self.promised);
        view.field("edits", self.edits.len());
    }
}
