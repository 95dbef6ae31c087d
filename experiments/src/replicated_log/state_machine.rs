//! The replicated key-value store, which applies a retried command only once.

use std::collections::BTreeMap;
use std::fmt;

use rehearsal_sim::authoring::KeyValueService;
use rehearsal_sim::authoring::kv::{Reply, Value};
use rehearsal_sim::service::Operation as _;
use serde::{Deserialize, Serialize};

use super::Command;

/// The state machine after the entry at [`Snapshot::index`]. Store and send it as it is, with
/// serde, or as bytes.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshot {
    pub(super) index: u64,
    pub(super) term: u64,
    values: BTreeMap<u64, Vec<u64>>,
    sessions: BTreeMap<u32, Session>,
}

/// The recent writes of one server's client.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Session {
    /// The client's incarnation and serial number before which it awaits no reply.
    oldest_pending: (u64, u64),
    /// Whether each write since then took effect, by serial number.
    results: BTreeMap<u64, bool>,
}

impl Snapshot {
    /// The index of the last entry that the snapshot covers.
    pub fn index(&self) -> u64 {
        self.index
    }

    /// The term of that entry.
    pub fn term(&self) -> u64 {
        self.term
    }

    /// Encodes the snapshot.
    pub fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("a snapshot is plain data")
    }

    /// Decodes a snapshot. Returns `None` for other bytes.
    pub fn from_bytes(bytes: &[u8]) -> Option<Snapshot> {
        serde_json::from_slice(bytes).ok()
    }

    /// Runs a command, and returns its reply unless its client no longer waits for one.
    pub(super) fn execute(&mut self, command: Command) -> Option<Reply> {
        let (operation, (node, incarnation)) = (command.operation(), command.client);
        let tokens = self.values.get(&operation.object()).map_or(&[][..], Vec::as_slice);
        let (value, reply) = KeyValueService::apply(&Value::of(tokens), &operation);
        if command.is_read() {
            return Some(reply);
        }
        let session = self.sessions.entry(node).or_default();
        if (incarnation, command.serial) < session.oldest_pending {
            return None;
        }
        let is_same_process = incarnation == session.oldest_pending.0;
        session.results.retain(|serial, _| is_same_process && *serial >= command.oldest_pending);
        session.oldest_pending = session.oldest_pending.max((incarnation, command.oldest_pending));
        let took_effect = *session.results.entry(command.serial).or_insert_with(|| {
            self.values.insert(operation.object(), value.tokens().to_vec());
            reply == Reply::Done
        });
        Some(if took_effect { Reply::Done } else { Reply::Mismatch })
    }
}

impl fmt::Debug for Snapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Snapshot index={} term={}", self.index, self.term)
    }
}

#[cfg(test)]
mod tests {
    use rehearsal_sim::authoring::kv::Operation;
    use rehearsal_sim::protocol::NodeId;

    use super::*;

    #[test]
    fn a_retried_write_is_applied_once_even_after_a_snapshot() {
        let append = |incarnation, serials, token| {
            Command::new((NodeId(0), incarnation), serials, Operation::Append { key: 0, token })
        };
        let mut state = Snapshot::default();
        assert_eq!(state.execute(append(0, [1, 1], 10)), Some(Reply::Done));
        let mut state = Snapshot::from_bytes(&state.to_bytes()).unwrap();
        assert_eq!(state.execute(append(0, [1, 1], 10)), Some(Reply::Done));
        assert_eq!(state.execute(append(0, [2, 2], 20)), Some(Reply::Done));
        assert_eq!(state.execute(append(0, [1, 1], 10)), None);
        assert_eq!(state.execute(append(1, [2, 1], 30)), Some(Reply::Done));
        assert_eq!(state.execute(append(0, [2, 2], 20)), None);
        assert_eq!(state.values[&0], [10, 20, 30]);
    }
}
