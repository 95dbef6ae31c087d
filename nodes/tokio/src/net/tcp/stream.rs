//! A program's handle on a TCP connection.

use std::io::{self, IoSlice};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use bytes::BufMut;
use tokio::io::Interest;

use super::socket::{Port, TcpSocket};
use crate::host::Host;
use crate::net::address::{ToSocketAddrs, no_address};
use crate::net::connection::{Connection, End};
use crate::net::stack::{Net, Output};
use crate::net::waiters::{poll, wait};

/// A simulated `tokio::net::TcpStream`.
///
/// Writes wait once the peer has 256 KiB unread. Reads do not follow the boundaries of writes.
/// Dropping the stream closes it after the written data, or resets it if data is unread.
pub struct TcpStream {
    host: Host,
    end: End,
    /// An accepted connection uses its listener's port.
    _port: Option<Port>,
}

impl TcpStream {
    /// Connects to an address such as `n2:80`, which takes one round trip.
    pub async fn connect<A: ToSocketAddrs>(address: A) -> io::Result<TcpStream> {
        // Without this, a loop that retries an unknown host would never yield.
        tokio::task::coop::consume_budget().await;
        let mut error = None;
        for address in address.resolve_in_simulation()? {
            match TcpSocket::for_address(address)?.connect(address).await {
                Ok(stream) => return Ok(stream),
                Err(last) => error = Some(last),
            }
        }
        Err(error.unwrap_or_else(no_address))
    }

    pub(super) fn new(host: Host, end: End, port: Option<Port>) -> TcpStream {
        TcpStream { host, end, _port: port }
    }

    pub(super) async fn finish_connect(&self) -> io::Result<()> {
        wait(|task| self.with(|connection, _| connection.finish_connect(task))).await
    }

    /// Returns and clears the pending error.
    pub fn take_error(&self) -> io::Result<Option<io::Error>> {
        Ok(self.with(|connection, _| connection.take_error()))
    }

    /// The value given to [`TcpStream::set_nodelay`].
    pub fn nodelay(&self) -> io::Result<bool> {
        Ok(self.with(|connection, _| connection.nodelay))
    }

    /// Only stores the option. Nagle's algorithm is not modelled, so writes are never delayed.
    pub fn set_nodelay(&self, nodelay: bool) -> io::Result<()> {
        self.with(|connection, _| connection.nodelay = nodelay);
        Ok(())
    }

    /// The value given to [`TcpStream::set_linger`].
    pub fn linger(&self) -> io::Result<Option<Duration>> {
        Ok(self.with(|connection, _| connection.linger))
    }

    /// With zero, dropping the stream resets the connection. Dropping never blocks.
    pub fn set_linger(&self, linger: Option<Duration>) -> io::Result<()> {
        self.with(|connection, _| connection.linger = linger);
        Ok(())
    }

    /// Makes dropping the stream reset the connection.
    pub fn set_zero_linger(&self) -> io::Result<()> {
        self.set_linger(Some(Duration::ZERO))
    }

    /// Polls until a read would not block.
    pub fn poll_read_ready(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        poll(cx, |task| self.with(|it, _| it.ready(Interest::READABLE, task).map(drop)))
    }

    /// Polls until a write would not block.
    pub fn poll_write_ready(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        poll(cx, |task| self.with(|it, _| it.ready(Interest::WRITABLE, task).map(drop)))
    }

    pub(super) fn with<R>(&self, code: impl FnOnce(&mut Connection, &mut Vec<Output>) -> R) -> R {
        let Net { connections, out, .. } = &mut *self.host.net();
        code(connections.get_mut(&self.end).expect("a stream keeps its connection"), out)
    }

    pub(super) fn peek_into(
        &self,
        mut buffer: impl BufMut,
        task: Option<&Waker>,
    ) -> io::Result<usize> {
        let limit = buffer.remaining_mut();
        self.with(|connection, _| connection.peek(limit, |bytes| buffer.put_slice(bytes), task))
    }

    pub(super) fn read_into(&self, buffer: impl BufMut, task: Option<&Waker>) -> io::Result<usize> {
        let count = self.peek_into(buffer, task)?;
        self.with(|connection, out| connection.consume(count, out));
        Ok(count)
    }

    pub(super) fn write_from(
        &self,
        buffers: &[IoSlice<'_>],
        task: Option<&Waker>,
    ) -> io::Result<usize> {
        self.with(|connection, out| connection.write(buffers, out, task))
    }
}

impl Drop for TcpStream {
    fn drop(&mut self) {
        self.host.net().update(self.end, |connection| connection.is_orphan = true);
    }
}

impl AsRef<TcpStream> for TcpStream {
    fn as_ref(&self) -> &TcpStream {
        self
    }
}

impl std::fmt::Debug for TcpStream {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (local, remote) = self.with(|it, _| (it.local, it.remote));
        f.debug_struct("TcpStream").field("addr", &local).field("peer", &remote).finish()
    }
}
