//! The primary's side of log shipping. An entry is shipped only when it is durable, so the mirror's
//! log is always a prefix of the primary's.

use std::collections::VecDeque;

use rehearsal_sim::protocol::NodeId;

use super::database::Entry;
use super::message::Message;
use super::{Fx, RECOVERY};

/// The most entries in one retransmission.
const MAX_BATCH: usize = 4096;

#[derive(Debug, Default)]
pub(super) struct Shipper {
    pub(super) log: Vec<Entry>,
    /// The mirror's last reported position. It decreases if the mirror loses its disk.
    pub(super) mirrored: usize,
    /// The mirror's position and the log's length at the previous heartbeat.
    previous: (usize, usize),
    has_responded: bool,
    /// Responses that wait until the mirror reaches a position.
    held: VecDeque<(usize, NodeId, Message)>,
}

impl Shipper {
    /// Holds a response until the mirror has the whole log.
    pub(super) fn hold(&mut self, to: NodeId, response: Message) {
        self.held.push_back((self.log.len(), to, response));
    }

    pub(super) fn confirm(&mut self, mirrored: usize, fx: &mut Fx<'_>) {
        (self.mirrored, self.has_responded) = (mirrored, true);
        let ready = self.held.partition_point(|held| held.0 <= mirrored);
        self.held.drain(..ready).for_each(|(_, to, response)| fx.send(to, response));
    }

    /// Retransmits if the mirror is reachable but has not advanced since the previous heartbeat.
    pub(super) fn heartbeat(&mut self, fx: &mut Fx<'_>) {
        let (first, end) = std::mem::replace(&mut self.previous, (self.mirrored, self.log.len()));
        if std::mem::take(&mut self.has_responded) && first == self.mirrored && first < end {
            let entries = self.log[first..end.min(first + MAX_BATCH)].to_vec();
            fx.send_synced(RECOVERY, Message::Ship(first, entries));
        }
    }
}
