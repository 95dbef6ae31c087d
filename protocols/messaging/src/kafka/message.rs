//! The messages, timers and disk records that the engine handles for Kafka and its Raft.

use std::fmt;
use std::sync::Arc;

use rehearsal_protocols_consensus::raft;
use rehearsal_sim::embed::Wraps;
use rehearsal_sim::kinds;
use rehearsal_sim::protocol::{self, Kinds, join};
use rehearsal_sim::simulation::Digest;

use super::api::{Fetched, Request, Response};
use super::broker::JournalEntry;
use super::controller::MetadataStore;
use super::network::Header;
use super::text;

pub(super) type RaftMessage = raft::Message<MetadataStore>;

/// A message between Kafka nodes.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Message(pub(super) Frame);

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) enum Frame {
    Raft(RaftMessage),
    Request(Header, Arc<Request>),
    Response(Header, Arc<Response>),
    /// From a broker to itself, when a sync completes.
    Synced,
    /// From a broker to itself, when the operating system has written these bytes to disk.
    WrittenBack(u64),
}

const FIRST_RESPONSE: usize = RaftMessage::KINDS.len() + Request::KINDS.len();
const SYNCED: usize = FIRST_RESPONSE + Response::KINDS.len();

impl Kinds for Message {
    const KINDS: &'static [&'static str] = &{
        let requests = join::<FIRST_RESPONSE>(RaftMessage::KINDS, Request::KINDS);
        join::<{ SYNCED + 2 }>(
            &join::<SYNCED>(&requests, Response::KINDS),
            &["Synced", "WrittenBack"],
        )
    };
    const EMBEDDED: usize = RaftMessage::KINDS.len();

    fn kind(&self) -> usize {
        match &self.0 {
            Frame::Raft(message) => message.kind(),
            Frame::Request(_, request) => Self::EMBEDDED + request.kind(),
            Frame::Response(_, response) => FIRST_RESPONSE + response.kind(),
            Frame::Synced => SYNCED,
            Frame::WrittenBack(_) => SYNCED + 1,
        }
    }
}

impl protocol::Message for Message {
    fn size(&self) -> u32 {
        let records: u64 = match &self.0 {
            Frame::Raft(message) => return message.size(),
            Frame::Request(_, request) => match &**request {
                Request::Produce { batches, .. } => batches.iter().map(|(_, b)| b.bytes).sum(),
                _ => 0,
            },
            Frame::Response(_, response) => match &**response {
                Response::Fetched(results) => results.iter().flatten().map(Fetched::bytes).sum(),
                _ => 0,
            },
            Frame::Synced | Frame::WrittenBack(_) => 0,
        };
        u32::try_from(64 + records).unwrap_or(u32::MAX)
    }

    fn digest(&self, digest: &mut Digest) {
        match &self.0 {
            Frame::Raft(message) => message.digest(digest),
            Frame::Request(header, _) | Frame::Response(header, _) => {
                digest.word(header.correlation_id);
            }
            Frame::Synced | Frame::WrittenBack(_) => {}
        }
    }

    fn fmt_message(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Frame::Raft(message) => text::write_raft(message, f),
            Frame::Request(header, request) => {
                text::write_request(request, f)?;
                write!(f, " | #{}", header.correlation_id)
            }
            Frame::Response(header, response) => {
                text::write_response(response, f)?;
                write!(f, " | #{}", header.correlation_id)
            }
            Frame::Synced | Frame::WrittenBack(_) => write!(f, "{self:?}"),
        }
    }
}

impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Frame::Raft(message) => message.fmt(f),
            Frame::Request(header, body) => write!(f, "{body:?} #{}", header.correlation_id),
            Frame::Response(header, body) => write!(f, "{body:?} #{}", header.correlation_id),
            Frame::Synced => f.write_str("Synced"),
            Frame::WrittenBack(bytes) => write!(f, "WrittenBack bytes={bytes}"),
        }
    }
}

impl Wraps<RaftMessage> for Message {
    fn wrap(inner: RaftMessage) -> Self {
        Message(Frame::Raft(inner))
    }

    fn unwrap(self) -> Result<RaftMessage, Self> {
        if let Frame::Raft(inner) = self.0 { Ok(inner) } else { Err(self) }
    }
}

/// Identifies one of a node's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Timer {
    /// A timer of the controllers' Raft.
    Raft(raft::Timer),
    /// The earliest deadline of the client with this number, or of a server.
    Deadline(u32),
    /// The application ends a transaction, or finishes processing a record.
    Application,
}

kinds!(Timer { in Raft(raft::Timer), Deadline, Application });

/// A record on the disk of a controller or a broker.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DiskRecord(pub(super) Stored);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Stored {
    Controller(raft::Record<MetadataStore>),
    Broker(JournalEntry),
}

impl From<raft::Record<MetadataStore>> for DiskRecord {
    fn from(record: raft::Record<MetadataStore>) -> Self {
        DiskRecord(Stored::Controller(record))
    }
}
