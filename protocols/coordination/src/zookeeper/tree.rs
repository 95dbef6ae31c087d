//! The replicated state: sessions, a persistent znode per key, and the children of `/lock`.

use std::fmt;

use rehearsal_protocols_common::kv::{self, KeyValue};
use rehearsal_protocols_common::state_machine::Machine;
use rehearsal_sim::service::Operation;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::Span;
use rehearsal_sim::view::View;

use super::message::{Response, SessionId, Transaction, Update, Zxid};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Path {
    Key(u64),
    Lock(u64),
}

impl fmt::Debug for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Path::Key(key) => write!(f, "/k{key}"),
            Path::Lock(sequence) => write!(f, "/lock/lock-{sequence:010}"),
        }
    }
}

/// An ephemeral, sequential znode.
#[derive(Clone, Copy, Default)]
pub(crate) struct Child {
    pub(super) sequence: u64,
    pub(super) session: SessionId,
}

impl fmt::Debug for Child {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Path::Lock(self.sequence).fmt(f)
    }
}

#[derive(Debug, Default)]
pub(super) struct Tree {
    /// The last applied transaction.
    pub(super) zxid: Zxid,
    /// The open sessions and their timeouts.
    pub(super) sessions: SortedMap<SessionId, Span>,
    pub(super) children: Vec<Child>,
    next_sequence: u64,
    data: KeyValue,
    versions: SortedMap<u64, u64>,
}

impl Tree {
    /// Applies a transaction, and calls `changed` for each znode that it modifies or deletes.
    pub(super) fn apply(&mut self, txn: &Transaction, changed: &mut dyn FnMut(Path)) -> Response {
        self.zxid = txn.zxid;
        let session = txn.origin.session;
        match txn.update {
            Update::CreateSession { timeout } => {
                self.sessions.insert(txn.zxid, timeout);
                return Response::SessionCreated(txn.zxid);
            }
            _ if !self.sessions.contains_key(&session) => return Response::SessionExpired,
            Update::Data(operation) => return self.execute(operation, changed),
            Update::CloseSession => {
                self.sessions.remove(&session);
                self.delete(&|child| child.session == session, changed);
            }
            Update::Create => {
                self.children.push(Child { sequence: self.next_sequence, session });
                self.next_sequence += 1;
            }
            Update::Delete { sequence } => {
                self.delete(&|child| child.sequence == sequence, changed);
            }
        }
        Response::Done
    }

    pub(super) fn get(&mut self, key: u64) -> Response {
        self.execute(kv::Operation::Get { key }, &mut |_| {})
    }

    /// Shows the first znodes with their data, and the session that holds the lock.
    pub(super) fn view(&self, view: &mut View) {
        let holder = self.children.first();
        let lock = holder.map(|child| ("/lock".to_owned(), format!("{:?}", child.session)));
        let data = self.data.values();
        let data = data.map(|(key, value)| (format!("{:?}", Path::Key(key)), format!("{value:?}")));
        view.values(lock.into_iter().chain(data));
    }

    /// The number of writes to a znode, or `None` if it does not exist.
    pub(super) fn version(&self, path: Path) -> Option<u64> {
        match path {
            Path::Key(key) => Some(self.versions.get(&key).copied().unwrap_or(0)),
            Path::Lock(sequence) => {
                self.children.iter().any(|child| child.sequence == sequence).then_some(0)
            }
        }
    }

    fn execute(&mut self, operation: kv::Operation, changed: &mut dyn FnMut(Path)) -> Response {
        let (key, reply) = (operation.object(), self.data.apply(&operation));
        let version = self.versions.entry(key).or_default();
        if matches!(reply, kv::Reply::Done) {
            *version += 1;
            changed(Path::Key(key));
        }
        Response::Data { key, version: *version, reply }
    }

    fn delete(&mut self, matches: &dyn Fn(&Child) -> bool, changed: &mut dyn FnMut(Path)) {
        while let Some(index) = self.children.iter().position(matches) {
            changed(Path::Lock(self.children.remove(index).sequence));
        }
    }
}
