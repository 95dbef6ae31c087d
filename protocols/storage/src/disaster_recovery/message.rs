//! Messages, timers, log records and events.

use std::sync::Arc;

use rehearsal_protocols_common::kv::{KeyValue, Reply};
use rehearsal_protocols_common::session::{Request, Session};
use rehearsal_sim::{kinds, protocol};

use super::config::Mirror;
use super::database::{Database, Entry};

#[derive(Clone, Debug)]
pub(crate) enum Message {
    Request(Request<KeyValue>),
    /// `write` is the token of a write that took effect.
    Response {
        session: Session,
        serial: u64,
        reply: Reply,
        write: Option<u64>,
    },
    NotActive {
        session: Session,
        serial: u64,
    },
    Heartbeat,
    /// Log entries, from this index on.
    Ship(usize, Vec<Entry>),
    Backup(Arc<Database>),
    /// The log positions of the mirror and of the newest backup.
    Stored {
        mirrored: usize,
        backed_up: usize,
    },
    /// Asks for the newest backup from before the delete.
    FetchBackup,
    Fetched(Option<Arc<Database>>),
    Fence,
}
kinds!(Message {
    Request,
    Response,
    NotActive,
    Heartbeat,
    Ship,
    Backup,
    Stored,
    FetchBackup,
    Fetched,
    Fence
});

impl protocol::Message for Message {
    fn size(&self) -> u32 {
        let payload = match self {
            Message::Ship(_, entries) => entries.iter().map(Entry::size).sum(),
            Message::Backup(backup) | Message::Fetched(Some(backup)) => backup.size(),
            _ => 0,
        };
        u32::try_from(64 + payload).unwrap_or(u32::MAX)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Timer {
    Retry(u32),
    Heartbeat,
    Backup,
    Failover,
    Delete,
    Detect,
    Restored,
}
kinds!(Timer { Retry, Heartbeat, Backup, Failover, Delete, Detect, Restored });

#[derive(Clone, Debug)]
pub(crate) enum Record {
    /// The site became active with this database.
    Activated(Arc<Database>),
    Entry(Entry),
    Backup(Arc<Database>),
    Fenced,
}

#[derive(Debug)]
pub(crate) enum Event {
    /// A client issued the write with this token.
    Issued(u64),
    Retried,
    /// A client received a response.
    Served {
        by_recovery_site: bool,
        write: Option<u64>,
    },
    Written(u64),
    /// The recovery site confirmed this log position to the primary.
    Confirmed(usize),
    /// A site started or resumed serving.
    Activated(Arc<Database>, Mirror),
    Deleted(Arc<Database>),
    Restored(Arc<Database>),
}
kinds!(Event { Issued, Retried, Served, Written, Confirmed, Activated, Deleted, Restored });
