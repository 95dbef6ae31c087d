//! The state of a UDP socket.

use std::collections::VecDeque;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::task::Waker;

use super::address::{receives, seen_by};
use super::frame::Datagram;
use super::waiters::Waiters;

/// Linux's default `net.core.rmem_default`.
const RECEIVE_BUFFER: usize = 212_992;
/// What Linux charges a small datagram to that buffer, so that it holds about 256 of them.
const OVERHEAD: usize = 832;

#[derive(Debug)]
pub(super) struct Mailbox {
    pub(super) local: SocketAddr,
    /// The only peer of a connected socket.
    pub(super) remote: Option<SocketAddr>,
    is_refused: bool,
    queue: VecDeque<(SocketAddr, Vec<u8>)>,
    buffered: usize,
    readers: Waiters,
}

impl Mailbox {
    pub(super) fn new(local: SocketAddr) -> Mailbox {
        let (queue, readers) = (VecDeque::new(), Waiters::default());
        Mailbox { local, remote: None, is_refused: false, queue, buffered: 0, readers }
    }

    pub(super) fn matches(&self, datagram: &Datagram) -> bool {
        let from = seen_by(self.local, datagram.from);
        receives(self.local, datagram.to.ip()) && self.remote.is_none_or(|remote| remote == from)
    }

    /// Queues a datagram. Returns `false` if the buffer is full.
    pub(super) fn push(&mut self, datagram: Datagram) -> bool {
        let has_room = self.buffered < RECEIVE_BUFFER;
        if has_room {
            self.buffered += OVERHEAD + datagram.data.len();
            self.queue.push_back((seen_by(self.local, datagram.from), datagram.data));
            self.readers.wake();
        }
        has_room
    }

    pub(super) fn refuse(&mut self) {
        self.is_refused = self.remote.is_some();
        self.readers.wake();
    }

    pub(super) fn take_error(&mut self) -> Option<io::Error> {
        std::mem::take(&mut self.is_refused).then(|| ErrorKind::ConnectionRefused.into())
    }

    pub(super) fn readable(&mut self, task: Option<&Waker>) -> io::Result<()> {
        if self.queue.is_empty() && !self.is_refused { self.readers.block(task) } else { Ok(()) }
    }

    /// The oldest datagram and its sender.
    pub(super) fn peek(&mut self, task: Option<&Waker>) -> io::Result<(&[u8], SocketAddr)> {
        if let Some(error) = self.take_error() {
            return Err(error);
        }
        match self.queue.front() {
            Some((from, data)) => Ok((data, *from)),
            None => self.readers.block(task),
        }
    }

    pub(super) fn pop(&mut self) {
        self.buffered -= self.queue.pop_front().map_or(0, |(_, data)| OVERHEAD + data.len());
    }
}
