//! One end of a TCP connection: its buffers, half-close and errors. The engine provides the
//! handshake, ordering and retransmission.

use std::collections::VecDeque;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::task::Waker;
use std::time::Duration;

use rehearsal_sim::protocol::{ConnectionEvent, NodeId, StreamId};
use tokio::io::{Interest, Ready};

use super::frame::Frame;
use super::stack::Output;
use super::waiters::Waiters;

/// The bytes that one end may write before the other reads. It stands for both kernel buffers.
const WINDOW: usize = 256 * 1024;
/// A reader returns space to the writer in steps of at least this size.
const WINDOW_STEP: usize = WINDOW / 4;

/// Identifies an end. On loopback, one process has both.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct End {
    pub(super) stream: StreamId,
    pub(super) is_client: bool,
}

impl End {
    pub(super) fn other(self) -> End {
        End { is_client: !self.is_client, ..self }
    }
}

/// What an end asks of the network.
#[derive(Debug)]
pub(super) enum Action {
    Open,
    Send(Frame),
    Close,
    Reset,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Connecting,
    Open,
    /// The peer's socket is gone, but no write has found that out.
    PeerClosed,
    /// Refused, reset or timed out.
    Aborted,
}

#[derive(Debug)]
pub(super) struct Connection {
    end: End,
    peer: NodeId,
    pub(super) local: SocketAddr,
    pub(super) remote: SocketAddr,
    state: State,
    /// Reported once, like `SO_ERROR`.
    error: Option<ErrorKind>,
    unread: VecDeque<u8>,
    /// Bytes that were read since the last `Window` frame.
    freed: usize,
    /// Bytes that may still be written.
    credit: usize,
    sent_fin: bool,
    received_fin: bool,
    /// The program has dropped the socket, and the peer has not closed its end yet.
    pub(super) is_orphan: bool,
    pub(super) nodelay: bool,
    pub(super) linger: Option<Duration>,
    readers: Waiters,
    writers: Waiters,
}

impl Connection {
    pub(super) fn new(end: End, peer: NodeId, local: SocketAddr, remote: SocketAddr) -> Connection {
        Connection {
            end,
            peer,
            local,
            remote,
            state: if end.is_client { State::Connecting } else { State::Open },
            error: None,
            unread: VecDeque::new(),
            freed: 0,
            credit: WINDOW,
            sent_fin: false,
            received_fin: false,
            is_orphan: false,
            nodelay: false,
            linger: None,
            readers: Waiters::default(),
            writers: Waiters::default(),
        }
    }

    pub(super) fn request(&self, action: Action, out: &mut Vec<Output>) {
        if matches!(self.state, State::Connecting | State::Open) {
            out.push(Output::Stream(self.peer, self.end, action));
        }
    }

    pub(super) fn receive(&mut self, frame: Frame) {
        match frame {
            Frame::Data(_, data) => self.unread.extend(data),
            Frame::Fin(_) => self.received_fin = true,
            Frame::Window(_, bytes) => {
                self.credit += bytes;
                return self.writers.wake();
            }
            Frame::Datagram(_) | Frame::Unreachable(_) => unreachable!("not part of a stream"),
        }
        self.readers.wake();
    }

    pub(super) fn on_event(&mut self, event: ConnectionEvent) {
        match event {
            ConnectionEvent::Established => self.state = State::Open,
            // A peer that dies with a full window has unread data, so its host sends a reset.
            ConnectionEvent::Closed if self.credit > 0 || self.sent_fin => {
                (self.state, self.received_fin) = (State::PeerClosed, true);
            }
            ConnectionEvent::Refused => self.abort(ErrorKind::ConnectionRefused),
            ConnectionEvent::ConnectTimeout
            | ConnectionEvent::TimedOut
            | ConnectionEvent::IdleTimeout => self.abort(ErrorKind::TimedOut),
            _ if self.received_fin => self.abort(ErrorKind::BrokenPipe),
            _ => self.abort(ErrorKind::ConnectionReset),
        }
        self.readers.wake();
        self.writers.wake();
    }

    fn abort(&mut self, error: ErrorKind) {
        (self.state, self.error) = (State::Aborted, Some(error));
    }

    pub(super) fn take_error(&mut self) -> Option<io::Error> {
        let (error, remote) = (self.error.take()?, self.remote);
        Some(io::Error::new(error, format!("{error} ({remote})")))
    }

    pub(super) fn peer_addr(&self) -> io::Result<SocketAddr> {
        let has_ended = self.state == State::Aborted || (self.sent_fin && self.received_fin);
        if has_ended { Err(ErrorKind::NotConnected.into()) } else { Ok(self.remote) }
    }

    pub(super) fn finish_connect(&mut self, task: Option<&Waker>) -> io::Result<()> {
        if self.state == State::Connecting {
            return self.writers.block(task);
        }
        self.take_error().map_or(Ok(()), Err)
    }

    pub(super) fn ready(&mut self, interest: Interest, task: Option<&Waker>) -> io::Result<Ready> {
        let is_aborted = self.state == State::Aborted;
        let is_at_end = self.received_fin || is_aborted;
        let is_writable = self.credit > 0 || self.sent_fin || is_aborted;
        let conditions = [
            (interest.is_readable() && (is_at_end || !self.unread.is_empty()), Ready::READABLE),
            (interest.is_readable() && is_at_end, Ready::READ_CLOSED),
            (interest.is_writable() && is_writable, Ready::WRITABLE),
            (interest.is_writable() && is_aborted, Ready::WRITE_CLOSED),
            (interest.is_error() && self.error.is_some(), Ready::ERROR),
        ];
        let met = conditions.into_iter().filter(|(is_met, _)| *is_met).map(|(_, ready)| ready);
        if let Some(ready) = met.reduce(|all, ready| all | ready) {
            return Ok(ready);
        }
        self.writers.add(task.filter(|_| interest.is_writable()));
        self.readers.block(task)
    }

    /// Passes up to `limit` unread bytes to `sink`, and returns their number.
    pub(super) fn peek(
        &mut self,
        limit: usize,
        mut sink: impl FnMut(&[u8]),
        task: Option<&Waker>,
    ) -> io::Result<usize> {
        if self.unread.is_empty() && !self.received_fin {
            if self.state != State::Aborted {
                return self.readers.block(task);
            }
            return self.take_error().map_or(Ok(0), Err);
        }
        let (count, (front, back)) = (limit.min(self.unread.len()), self.unread.as_slices());
        sink(&front[..count.min(front.len())]);
        sink(&back[..count.saturating_sub(front.len())]);
        Ok(count)
    }

    pub(super) fn consume(&mut self, count: usize, out: &mut Vec<Output>) {
        self.unread.drain(..count);
        self.freed += count;
        if self.freed >= WINDOW_STEP {
            let frame = Frame::Window(self.end.stream, std::mem::take(&mut self.freed));
            self.request(Action::Send(frame), out);
        }
    }

    pub(super) fn write(
        &mut self,
        buffers: &[io::IoSlice<'_>],
        out: &mut Vec<Output>,
        task: Option<&Waker>,
    ) -> io::Result<usize> {
        if let Some(error) = self.take_error() {
            return Err(error);
        }
        if self.sent_fin || self.state == State::Aborted {
            return Err(ErrorKind::BrokenPipe.into());
        }
        if self.credit == 0 {
            return self.writers.block(task);
        }
        let mut data = Vec::new();
        for buffer in buffers {
            data.extend_from_slice(&buffer[..buffer.len().min(self.credit - data.len())]);
        }
        let count = data.len();
        if count > 0 {
            self.credit -= count;
            self.request(Action::Send(Frame::Data(self.end.stream, data)), out);
            if self.state == State::PeerClosed {
                self.on_event(ConnectionEvent::Reset);
            }
        }
        Ok(count)
    }

    pub(super) fn shut_down(&mut self, out: &mut Vec<Output>) {
        if !std::mem::replace(&mut self.sent_fin, true) {
            self.request(Action::Send(Frame::Fin(self.end.stream)), out);
            self.writers.wake();
        }
    }

    /// Closes the socket, and returns whether it can be forgotten. Until the peer closes too, it
    /// remains as an orphan, which answers data with a reset.
    pub(super) fn close(&mut self, out: &mut Vec<Output>) -> bool {
        if !self.unread.is_empty() || self.linger == Some(Duration::ZERO) {
            self.request(Action::Reset, out);
        } else if self.state != State::Open || self.received_fin {
            self.request(Action::Close, out);
        } else {
            self.shut_down(out);
            self.is_orphan = true;
            return false;
        }
        true
    }
}
