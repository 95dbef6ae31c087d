//! Hinted handoff: a server keeps the writes that a replica missed, and delivers them when it is up.

use std::collections::VecDeque;

use rehearsal_sim::protocol::NodeId;

use super::row::Row;
use super::service::Key;
use super::storage::{Record, gc_horizon};
use super::{Fx, Message, Server};

#[derive(Clone, Debug)]
pub(crate) struct Hint {
    id: u64,
    /// Wall-clock time in microseconds.
    created: u64,
    key: Key,
    row: Row,
}

/// One queue per replica, in the order of the IDs.
#[derive(Debug)]
pub(super) struct Hints(Vec<VecDeque<Hint>>);

impl Hints {
    pub(super) fn new(servers: u32) -> Hints {
        Hints(vec![VecDeque::new(); servers as usize])
    }

    pub(super) fn len(&self) -> usize {
        self.0.iter().map(VecDeque::len).sum()
    }

    pub(super) fn push(&mut self, replica: NodeId, hint: Hint) {
        self.0[replica.index()].push_back(hint);
    }

    /// Returns the number of hints removed.
    pub(super) fn remove_up_to(&mut self, replica: NodeId, id: u64) -> u64 {
        let queue = &mut self.0[replica.index()];
        queue.drain(..queue.partition_point(|hint| hint.id <= id)).count() as u64
    }

    /// The row that a substitute returns in a sloppy quorum.
    pub(super) fn read(&self, replica: NodeId, key: Key) -> Row {
        let mut row = Row::Empty;
        for hint in self.0[replica.index()].iter().filter(|hint| hint.key == key) {
            row.merge(&hint.row);
        }
        row
    }

    pub(super) fn snapshot(&self, records: &mut Vec<Record>) {
        for (replica, queue) in (0..).map(NodeId).zip(&self.0) {
            records.extend(queue.iter().map(|hint| Record::Hint(replica, hint.clone())));
        }
    }
}

impl Server {
    /// Stores a hint if the settings allow one, and returns whether they do.
    pub(super) fn try_hint(
        &mut self,
        replica: NodeId,
        key: Key,
        row: &Row,
        fx: &mut Fx<'_>,
    ) -> bool {
        let config = fx.config();
        let in_window = |since| fx.now().since(since) <= config.max_hint_window;
        let is_allowed = config.hinted_handoff_enabled
            && self.membership.down_since(replica).is_none_or(in_window);
        if is_allowed {
            self.store_hint(replica, key, row, fx);
        } else {
            fx.count("hints_dropped", 1);
        }
        is_allowed
    }

    pub(super) fn store_hint(&mut self, replica: NodeId, key: Key, row: &Row, fx: &mut Fx<'_>) {
        let hint = Hint { id: self.next_id(), created: fx.wall().0 / 1000, key, row: row.clone() };
        fx.append(Record::Hint(replica, hint.clone()));
        fx.count("hints_stored", 1);
        self.hints.push(replica, hint);
    }

    /// Sends each live replica as many hints as the throttle allows in one gossip round.
    pub(super) fn deliver_hints(&mut self, fx: &mut Fx<'_>) {
        let rate = u64::from(fx.config().hinted_handoff_throttle_in_kb) * 1024;
        let budget = rate.saturating_mul(fx.config().gossip_interval.0 / 1000) / 1_000_000;
        for (replica, queue) in (0..).map(NodeId).zip(&mut self.hints.0) {
            // An older hint could restore data whose tombstone has been purged.
            while queue.front().is_some_and(|hint| hint.created < gc_horizon(fx)) {
                queue.pop_front();
                fx.count("hints_dropped", 1);
            }
            if queue.is_empty() || !self.membership.is_up(replica) {
                continue;
            }
            let (mut id, mut bytes, mut rows) = (0, 0, Vec::new());
            for hint in &*queue {
                (id, bytes) = (hint.id, bytes + hint.row.size());
                rows.push((hint.key, hint.row.clone()));
                if bytes >= budget {
                    break;
                }
            }
            fx.send(self.membership.address(replica), Message::Hints { id, rows });
        }
        fx.max_level_of(&self.name, "Pending hints (hints)", self.hints.len() as u64);
    }

    pub(super) fn on_hints_ack(&mut self, replica: NodeId, id: u64, fx: &mut Fx<'_>) {
        fx.count("hints_delivered", self.hints.remove_up_to(replica, id));
        fx.append(Record::HintsDelivered(replica, id));
    }
}
