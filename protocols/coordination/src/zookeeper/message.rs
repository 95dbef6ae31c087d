//! Messages and transactions.

use std::fmt;

use rehearsal_protocols_common::kv;
use rehearsal_sim::kinds;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::Span;

use super::tree::{Child, Path};

/// A transaction ID. The counter restarts in each epoch.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Zxid {
    pub(super) epoch: u32,
    pub(super) counter: u32,
}

/// The zxid of the transaction that created the session.
pub(super) type SessionId = Zxid;

impl fmt::Debug for Zxid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:#x}", u64::from(self.epoch) << 32 | u64::from(self.counter))
    }
}

/// An operation that is ordered by atomic broadcast.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Update {
    CreateSession {
        timeout: Span,
    },
    CloseSession,
    Data(kv::Operation),
    /// Creates an ephemeral, sequential child of `/lock`.
    Create,
    Delete {
        sequence: u64,
    },
}

/// An operation that a server answers from its own replica.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Query {
    Ping,
    GetData {
        key: u64,
        watch: bool,
    },
    GetChildren,
    /// Watches a znode. The watch fires at once unless the znode exists with this version.
    SetWatch {
        path: Path,
        version: u64,
    },
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Request {
    Update(Update),
    Query(Query),
    /// Completes once the client's server has applied the leader's outstanding proposals.
    Sync,
    /// Asks the leader whether the session of a reconnecting client is alive.
    Revalidate,
}

#[derive(Clone, Debug)]
pub(crate) enum Response {
    Done,
    SessionCreated(SessionId),
    SessionExpired,
    Data { key: u64, version: u64, reply: kv::Reply },
    Children(Vec<Child>),
}

/// The session and client connection that a request came from.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Origin {
    pub(super) session: SessionId,
    pub(super) client: NodeId,
    pub(super) channel: u64,
}

#[derive(Clone, Copy)]
pub(crate) struct Transaction {
    pub(super) zxid: Zxid,
    pub(super) origin: Origin,
    pub(super) update: Update,
}

impl fmt::Debug for Transaction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} {:?}", self.zxid, self.update)
    }
}

/// Votes compare by epoch, then zxid, then server ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Vote {
    pub(super) epoch: u32,
    pub(super) zxid: Zxid,
    pub(super) leader: NodeId,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Notification {
    pub(super) round: u64,
    pub(super) vote: Vote,
    pub(super) is_looking: bool,
}

/// The transactions that follow the first `keep` of the leader's history.
#[derive(Clone)]
pub(crate) struct Diff {
    pub(super) keep: usize,
    pub(super) transactions: Vec<Transaction>,
}

impl fmt::Debug for Diff {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "keep {}, append {}", self.keep, self.transactions.len())
    }
}

#[derive(Clone, Debug)]
pub(crate) enum Message {
    Notification(Notification),
    FollowerInfo {
        accepted_epoch: u32,
    },
    LeaderInfo {
        epoch: u32,
    },
    /// `is_first` is false if the follower had already accepted this epoch, possibly from another
    /// leader. Such an acknowledgement does not count towards the quorum.
    AckEpoch {
        current_epoch: u32,
        last: Zxid,
        is_first: bool,
    },
    NewLeader(Diff),
    AckNewLeader(Zxid),
    UpToDate(Zxid),
    Proposal(Transaction),
    Ack(Zxid),
    /// The leader's acknowledgement to itself, delivered once its own log is synced.
    Logged {
        epoch: u32,
        zxid: Zxid,
    },
    Commit(Zxid),
    Ping,
    Pong {
        active_sessions: Vec<SessionId>,
    },
    Forward(Origin, Request),
    SyncPoint(Origin, Zxid),
    /// The response to `Request::Revalidate`: the session's timeout, or `None` if it has expired.
    Revalidated(Origin, Option<Span>),
    Connect {
        session: Option<SessionId>,
        timeout: Span,
        last_seen: Zxid,
    },
    Connected {
        session: SessionId,
        timeout: Span,
    },
    Expired,
    Request {
        xid: u64,
        request: Request,
    },
    Response {
        xid: u64,
        zxid: Zxid,
        response: Response,
    },
    WatchEvent(Path),
    Close,
    /// A write to the store, which acknowledges only the last one before a release.
    Write {
        token: u64,
        is_last: bool,
    },
    Written {
        token: u64,
    },
}

impl Message {
    /// Like `Debug`, but a read or write of a znode's data comes before the IDs.
    pub(super) fn fmt_data_first(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Message::Request { xid, request: Request::Update(Update::Data(operation)) } => {
                write!(f, "Request {operation:?} | xid={xid}")
            }
            Message::Request { xid, request: Request::Query(Query::GetData { key, watch }) } => {
                write!(f, "Request get(k{key}) | xid={xid}{}", if *watch { " watch" } else { "" })
            }
            Message::Response { xid, zxid, response: Response::Data { key, version, reply } } => {
                write!(f, "Response k{key} {reply:?} | version={version} xid={xid} zxid={zxid:?}")
            }
            Message::Proposal(Transaction { zxid, update: Update::Data(operation), .. }) => {
                write!(f, "Proposal {operation:?} | zxid={zxid:?}")
            }
            _ => fmt::Debug::fmt(self, f),
        }
    }
}

kinds!(Message {
    Notification,
    FollowerInfo,
    LeaderInfo,
    AckEpoch,
    NewLeader,
    AckNewLeader,
    UpToDate,
    Proposal,
    Ack,
    Logged,
    Commit,
    Ping,
    Pong,
    Forward,
    SyncPoint,
    Connect,
    Connected,
    Expired,
    Request,
    Response,
    WatchEvent,
    Close,
    Write,
    Written,
    Revalidated,
});
