//! An acceptor's log of accepted proposals, the values in it, and snapshots.

use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;

use rehearsal_protocols_common::ballot::Ballot;
use rehearsal_protocols_common::events::consensus::NOOP;
use rehearsal_protocols_common::session::{Replica, Request};
use rehearsal_protocols_common::state_machine::Machine;

/// A value that can be chosen in a slot.
#[derive(Clone, PartialEq, Eq, Hash)]
pub enum Value<M: Machine> {
    /// A no-op, which a new leader proposes to fill a gap in the log.
    Noop,
    /// A client's operation.
    Request(Request<M>),
}

impl<M: Machine> Value<M> {
    /// Returns the number of application values, for `value_size`.
    pub(super) fn value_count(&self) -> u64 {
        match self {
            Value::Noop => 0,
            Value::Request(request) => M::values_in_operation(&request.operation),
        }
    }

    /// Returns a stable digest of the value, which invariants use to compare values.
    pub fn digest(&self) -> u64 {
        match self {
            Value::Noop => NOOP,
            Value::Request(request) => request.digest(),
        }
    }

    /// Returns the size on the wire in bytes.
    pub fn size(&self) -> u32 {
        match self {
            Value::Noop => 0,
            Value::Request(request) => request.size(),
        }
    }
}

impl<M: Machine> fmt::Debug for Value<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Noop => f.write_str("noop"),
            Value::Request(request) => write!(f, "{request:?}"),
        }
    }
}

/// A value, and the ballot in which it is proposed.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Proposal<M: Machine> {
    /// The ballot of the leader that proposed the value.
    pub ballot: Ballot,
    /// The proposed value.
    pub value: Value<M>,
}

/// The values of an Accept message. Clones share the values, and the empty batch of a heartbeat
/// does not allocate.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Values<M: Machine>(Option<Arc<[Value<M>]>>);

impl<M: Machine> Values<M> {
    /// Creates a batch from `values`.
    pub fn of(values: Vec<Value<M>>) -> Values<M> {
        Values((!values.is_empty()).then(|| values.into()))
    }

    /// Returns the values.
    pub fn as_slice(&self) -> &[Value<M>] {
        self.0.as_deref().unwrap_or_default()
    }

    /// Returns the number of values.
    pub fn len(&self) -> u64 {
        self.as_slice().len() as u64
    }

    /// Returns whether the batch is empty, as in a heartbeat.
    pub fn is_empty(&self) -> bool {
        self.0.is_none()
    }
}

/// The proposal that a server accepted last in each slot. Slots are numbered from 1. Unlike a Raft
/// log, this log can have gaps.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Log<M: Machine> {
    /// The last compacted slot.
    base: u64,
    slots: VecDeque<Option<Proposal<M>>>,
}

impl<M: Machine> Default for Log<M> {
    fn default() -> Log<M> {
        Log { base: 0, slots: VecDeque::new() }
    }
}

impl<M: Machine> Log<M> {
    /// Returns the last compacted slot, or 0 if the log was never compacted.
    pub fn base(&self) -> u64 {
        self.base
    }

    /// Returns the last slot with an accepted proposal, or the base if there is none.
    pub fn last(&self) -> u64 {
        self.base + self.slots.len() as u64
    }

    /// Returns the proposal accepted in `slot`, or `None` for a gap or a compacted slot.
    pub fn get(&self, slot: u64) -> Option<&Proposal<M>> {
        self.slots.get(self.position(slot)?)?.as_ref()
    }

    /// Stores a proposal in `slot`, replacing any earlier one. Does nothing if the slot was
    /// compacted.
    pub fn put(&mut self, slot: u64, proposal: Proposal<M>) {
        let Some(position) = self.position(slot) else { return };
        while self.slots.len() <= position {
            self.slots.push_back(None);
        }
        self.slots[position] = Some(proposal);
    }

    /// Iterates over the accepted proposals in `slot` and later slots, skipping gaps.
    pub fn from(&self, slot: u64) -> impl Iterator<Item = (u64, &Proposal<M>)> {
        let first = slot.max(self.base + 1);
        (first..=self.last()).filter_map(|slot| Some((slot, self.get(slot)?)))
    }

    /// Discards the slots up to and including `upto`, which a snapshot must cover.
    pub fn compact(&mut self, upto: u64) {
        while self.base < upto {
            self.slots.pop_front();
            self.base += 1;
        }
    }

    fn position(&self, slot: u64) -> Option<usize> {
        usize::try_from(slot.checked_sub(self.base + 1)?).ok()
    }
}

/// The state that results from applying all chosen values up to a slot.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Snapshot<M: Machine> {
    /// The last slot that the snapshot covers.
    pub slot: u64,
    /// The digest of all values up to `slot`, which invariants check.
    pub prefix: u64,
    /// The state machine and the client sessions. Without the sessions, a retried operation would
    /// be applied again.
    pub replica: Replica<M>,
}

#[cfg(test)]
mod tests {
    use rehearsal_sim::protocol::NodeId;

    use super::*;
    use rehearsal_protocols_common::kv::KeyValue;

    #[test]
    fn slots_fill_in_any_order_and_compact_from_the_front() {
        let mut log = Log::<KeyValue>::default();
        let of = |round| Proposal { ballot: Ballot { round, node: NodeId(0) }, value: Value::Noop };
        log.put(3, of(1));
        log.put(1, of(1));
        assert_eq!((log.last(), log.get(2)), (3, None));
        assert_eq!(log.from(1).map(|(slot, _)| slot).collect::<Vec<_>>(), [1, 3]);
        log.put(3, of(2));
        log.compact(2);
        log.put(2, of(9));
        assert_eq!((log.base(), log.last(), log.get(2)), (2, 3, None));
        assert_eq!(log.get(3), Some(&of(2)));
        log.compact(7);
        assert_eq!((log.base(), log.last(), log.get(3)), (7, 7, None));
        log.put(9, of(3));
        assert_eq!(log.from(0).map(|(slot, _)| slot).collect::<Vec<_>>(), [9]);
    }
}
