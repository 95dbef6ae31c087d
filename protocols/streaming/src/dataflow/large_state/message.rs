//! The messages about declared state. The released [`Message`] cannot gain variants, so they travel
//! in the variants for snapshots, marked by a bit that no checkpoint or attempt number has.

use std::fmt;
use std::sync::Arc;

use crate::dataflow::message::{Message, Snapshot, StoreAck, StoreRequest};
use crate::dataflow::operator::State;

const MARK: u64 = 1 << 63;

/// A piece of a transfer, as in a multipart upload or a ranged read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Part {
    /// Unique among the parts of one worker node.
    pub(super) id: u64,
    pub(super) bytes: u32,
    pub(super) is_upload: bool,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum StateMessage {
    /// Worker to store: write or read a part.
    Request(Part),
    /// Store to worker: the part was written or read.
    Response(Part),
    /// Worker to coordinator: the size of a task's upload. If the checkpoint has ended, the
    /// coordinator responds with its outcome.
    Size { checkpoint: u64, task: usize, bytes: u64 },
}

impl StateMessage {
    pub(crate) fn of(message: &Message) -> Option<StateMessage> {
        let part = |id: u64, bytes: usize, is_upload| {
            Some(Part { id: id.checked_sub(MARK)?, bytes: bytes.try_into().ok()?, is_upload })
        };
        Some(match *message {
            Message::Put(StoreRequest::Snapshot { checkpoint, task, .. }) => {
                Self::Request(part(checkpoint, task, true)?)
            }
            Message::Kept(StoreAck::Snapshot { checkpoint, task }) => {
                Self::Response(part(checkpoint, task, true)?)
            }
            Message::Get { checkpoint, task } => Self::Request(part(checkpoint, task, false)?),
            Message::Got { checkpoint, task, .. } => Self::Response(part(checkpoint, task, false)?),
            Message::Saved { attempt, checkpoint, task } => {
                Self::Size { checkpoint, task, bytes: attempt.checked_sub(MARK)? }
            }
            _ => return None,
        })
    }

    /// The bytes of state that the message carries over the network.
    pub(crate) fn payload(self) -> u32 {
        match self {
            Self::Request(part) if part.is_upload => part.bytes,
            Self::Response(part) if !part.is_upload => part.bytes,
            _ => 0,
        }
    }
}

impl From<StateMessage> for Message {
    fn from(message: StateMessage) -> Message {
        let (part, is_request) = match message {
            StateMessage::Request(part) => (part, true),
            StateMessage::Response(part) => (part, false),
            StateMessage::Size { checkpoint, task, bytes } => {
                return Message::Saved { attempt: MARK | bytes, checkpoint, task };
            }
        };
        let (checkpoint, task, base) = (MARK | part.id, part.bytes as usize, None);
        let empty = || Arc::new(Snapshot::of(State::Nothing, 0, 0));
        match (part.is_upload, is_request) {
            (true, true) => {
                Message::Put(StoreRequest::Snapshot { checkpoint, task, base, snapshot: empty() })
            }
            (true, false) => Message::Kept(StoreAck::Snapshot { checkpoint, task }),
            (false, true) => Message::Get { checkpoint, task },
            (false, false) => Message::Got { checkpoint, task, snapshot: empty() },
        }
    }
}

impl fmt::Display for StateMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Request(part) | Self::Response(part) => {
                write!(f, "part {} with {} bytes of state", part.id, part.bytes)
            }
            Self::Size { checkpoint, task, bytes } => {
                write!(f, "size only: checkpoint {checkpoint} of task {task} has {bytes} bytes")
            }
        }
    }
}
