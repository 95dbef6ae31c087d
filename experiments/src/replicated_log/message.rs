//! The messages between servers: those of the library, and those of the clients.

use std::fmt;

use rehearsal_sim::authoring::kv::Reply;
use rehearsal_sim::protocol::{self, Kinds};

use super::{Command, Library, MAX_NAMES};

const CLIENT_KINDS: [&str; 2] = ["ClientRequest", "ClientResponse"];

pub enum Message<L: Library> {
    Request(Command),
    Response(Command, Reply),
    /// A message of the library, with the index of its kind.
    Library(usize, L::Message),
}

impl<L: Library> Message<L> {
    const NAMES: &'static [&'static str; MAX_NAMES] = &{
        assert!(L::MESSAGE_KINDS.len() + 2 <= MAX_NAMES, "a library has at most 62 message kinds");
        let mut names = [""; MAX_NAMES];
        let (own, rest) = names.split_at_mut(2);
        own.copy_from_slice(&CLIENT_KINDS);
        rest.split_at_mut(L::MESSAGE_KINDS.len()).0.copy_from_slice(L::MESSAGE_KINDS);
        names
    };

    pub(super) fn of(message: L::Message) -> Message<L> {
        let name = L::kind(&message);
        let Some(kind) = L::MESSAGE_KINDS.iter().position(|known| *known == name) else {
            panic!("add {name:?} to `Library::MESSAGE_KINDS`");
        };
        Message::Library(kind, message)
    }
}

impl<L: Library> Kinds for Message<L> {
    const KINDS: &'static [&'static str] = Self::NAMES.split_at(L::MESSAGE_KINDS.len() + 2).0;

    fn kind(&self) -> usize {
        match self {
            Message::Request(_) => 0,
            Message::Response(..) => 1,
            Message::Library(kind, _) => CLIENT_KINDS.len() + kind,
        }
    }
}

impl<L: Library> protocol::Message for Message<L> {}

impl<L: Library> Clone for Message<L> {
    fn clone(&self) -> Self {
        match self {
            Message::Request(command) => Message::Request(*command),
            Message::Response(command, reply) => Message::Response(*command, reply.clone()),
            Message::Library(kind, message) => Message::Library(*kind, message.clone()),
        }
    }
}

impl<L: Library> fmt::Debug for Message<L> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Message::Request(command) => write!(f, "ClientRequest {command:?}"),
            Message::Response(command, reply) => write!(f, "ClientResponse {command:?}: {reply:?}"),
            Message::Library(_, message) => L::fmt_message(message, f),
        }
    }
}
