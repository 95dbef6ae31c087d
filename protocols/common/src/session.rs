//! Client sessions, which let a replica apply an operation only once even if the log contains it
//! twice (Ongaro's thesis, 6.3).

use std::fmt;

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;

use crate::digest;
use crate::retrying_client::DedupStatus;
use crate::state_machine::{Machine, OperationOf, ReplyOf};

/// Identifies a client session. A session has at most one operation in flight, and numbers its
/// operations serially.
///
/// The incarnation distinguishes a restarted client's sessions from its earlier ones. Without it,
/// the first operation after a crash would reuse serial 1 and be taken for a duplicate.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Session {
    /// The client node.
    pub client: NodeId,
    /// The number of times that the client has restarted.
    pub incarnation: u64,
    /// The index of the session within the client.
    pub slot: u32,
}

impl Session {
    /// Explains a request's ID on the stage. Not a stable API.
    #[doc(hidden)]
    pub const NOTATION: (&str, &str) = ("#", "client1.0.0#1: request 1 of session 0.0 of client1");

    /// The values to include in a digest.
    #[doc(hidden)]
    pub fn digest_fields(&self) -> [u64; 3] {
        [u64::from(self.client.0), self.incarnation, u64::from(self.slot)]
    }
}

/// Appears in traces as `client1.0.2`, meaning slot 2 of `client1` in incarnation 0.
impl fmt::Debug for Session {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}.{}.{}", self.client, self.incarnation, self.slot)
    }
}

/// A client operation with its session and serial number, as it appears in messages and logs.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Request<M: Machine> {
    /// The session that issued the operation.
    pub session: Session,
    /// The operation's serial number within its session.
    pub serial: u64,
    /// The operation.
    pub operation: OperationOf<M>,
}

impl<M: Machine> Request<M> {
    /// The stable digest by which invariant monitors compare requests.
    #[must_use]
    pub fn digest(&self) -> u64 {
        let Session { client, incarnation, slot } = self.session;
        let operation = M::digest(&self.operation);
        digest::of(&[client.0.into(), incarnation, slot.into(), self.serial, operation])
    }

    /// The encoded size in bytes: 24 for the session and serial number, plus the operation.
    #[must_use]
    pub fn size(&self) -> u32 {
        24 + M::size(&self.operation)
    }
}

impl<M: Machine> fmt::Debug for Request<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.operation)
    }
}

/// The state that each server builds from the log: the state machine and the session table. It has
/// no access to the node's effects, so equal logs give equal replicas.
///
/// Sessions never expire. Each incarnation of a client adds as many as its peak number of
/// concurrent operations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Replica<M: Machine> {
    machine: M,
    /// The session table. One reply per session is enough, because a client starts the next
    /// operation only after it has received the previous reply.
    answers: SortedMap<Session, Answer<M>>,
}

/// The reply to a session's latest operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Answer<M: Machine> {
    serial: u64,
    /// The reply from the operation's first execution. It is stored because executing a duplicate
    /// could give a different reply.
    reply: ReplyOf<M>,
}

impl<M: Machine> Replica<M> {
    /// Applies an operation unless it is a duplicate, and returns its reply. Returns `None` if the
    /// session has already applied a later operation.
    pub fn apply(
        &mut self,
        session: Session,
        serial: u64,
        operation: &OperationOf<M>,
    ) -> Option<ReplyOf<M>> {
        let mut execute = || Answer { serial, reply: self.machine.apply(operation) };
        let answer = self.answers.entry(session).or_insert_with(&mut execute);
        if answer.serial < serial {
            *answer = execute();
        }
        (answer.serial == serial).then(|| answer.reply.clone())
    }

    /// Looks up whether a session's operation has already been applied.
    pub fn lookup(&self, session: Session, serial: u64) -> DedupStatus<ReplyOf<M>> {
        match self.answers.get(&session) {
            Some(answer) if answer.serial == serial => DedupStatus::Done(answer.reply.clone()),
            Some(answer) if answer.serial > serial => DedupStatus::Over,
            _ => DedupStatus::New,
        }
    }

    /// The state machine.
    pub fn machine(&self) -> &M {
        &self.machine
    }

    /// Drops a session, which breaks deduplication. This exists for planted bugs.
    pub fn forget(&mut self, session: Session) {
        self.answers.remove(&session);
    }

    /// Evaluates a read-only operation on the current state. Returns `None` for any other
    /// operation.
    pub fn read(&self, operation: &OperationOf<M>) -> Option<ReplyOf<M>> {
        self.machine.read(operation)
    }

    /// Returns a copy without the session table, which breaks deduplication. This exists for
    /// planted bugs.
    #[must_use]
    pub fn without_sessions(&self) -> Replica<M> {
        Replica { machine: self.machine.clone(), answers: SortedMap::new() }
    }

    /// The size of a snapshot in bytes: the state machine, plus 32 per session.
    pub fn size(&self) -> u64 {
        self.machine.snapshot_size().saturating_add(32 * self.answers.len() as u64)
    }

    /// The number of sessions in the table.
    pub fn sessions(&self) -> usize {
        self.answers.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kv::{KeyValue, Operation, Reply, Value};

    #[test]
    fn a_duplicate_operation_is_applied_once() {
        let mut replica = Replica::<KeyValue>::default();
        let session = Session { client: NodeId(5), incarnation: 0, slot: 0 };
        let append = |token| Operation::Append { key: 1, token };
        let first = replica.apply(session, 1, &append(7));
        assert_eq!(first, Some(Reply::Done));
        assert_eq!(
            first,
            replica.apply(session, 1, &append(7)),
            "a duplicate gets the saved reply"
        );
        replica.apply(session, 2, &append(8));
        assert_eq!(replica.apply(session, 1, &append(7)), None, "a later serial was applied");
        let read = replica.apply(session, 3, &Operation::Get { key: 1 });
        assert_eq!(read, Some(Reply::Value(Value::of(&[7, 8]))));
        assert_eq!(replica.sessions(), 1);
    }
}
