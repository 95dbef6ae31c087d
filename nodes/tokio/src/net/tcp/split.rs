//! The halves of a stream, and the reading and writing that they share with the whole.

use std::io::{self, IoSlice, IoSliceMut};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::BufMut;
use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf, Ready};

use super::stream::TcpStream;
use crate::net::connection::Connection;
use crate::net::waiters::{poll, wait};

/// The borrowed read half of a [`TcpStream`].
#[derive(Debug)]
pub struct ReadHalf<'a> {
    stream: &'a TcpStream,
}

/// The borrowed write half of a [`TcpStream`].
#[derive(Debug)]
pub struct WriteHalf<'a> {
    stream: &'a TcpStream,
}

/// The owned read half of a [`TcpStream`].
#[derive(Debug)]
pub struct OwnedReadHalf {
    stream: Arc<TcpStream>,
}

/// The owned write half of a [`TcpStream`]. Dropping it shuts down the write direction.
#[derive(Debug)]
pub struct OwnedWriteHalf {
    stream: Arc<TcpStream>,
    shuts_down: bool,
}

/// Two halves of different streams.
#[derive(Debug)]
pub struct ReuniteError(pub OwnedReadHalf, pub OwnedWriteHalf);

impl std::fmt::Display for ReuniteError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("the halves are not from the same stream")
    }
}

impl std::error::Error for ReuniteError {}

impl TcpStream {
    /// Borrows the stream as a read half and a write half.
    pub fn split(&mut self) -> (ReadHalf<'_>, WriteHalf<'_>) {
        (ReadHalf { stream: self }, WriteHalf { stream: self })
    }

    /// Splits the stream into halves that can move to different tasks.
    pub fn into_split(self) -> (OwnedReadHalf, OwnedWriteHalf) {
        let stream = Arc::new(self);
        (OwnedReadHalf { stream: stream.clone() }, OwnedWriteHalf { stream, shuts_down: true })
    }
}

impl OwnedReadHalf {
    /// Joins the halves of one stream.
    pub fn reunite(self, other: OwnedWriteHalf) -> Result<TcpStream, ReuniteError> {
        if !Arc::ptr_eq(&self.stream, &other.stream) {
            return Err(ReuniteError(self, other));
        }
        other.forget();
        Ok(Arc::into_inner(self.stream).expect("a stream has two halves"))
    }
}

impl OwnedWriteHalf {
    /// Joins the halves of one stream.
    pub fn reunite(self, other: OwnedReadHalf) -> Result<TcpStream, ReuniteError> {
        other.reunite(self)
    }

    /// Drops this half without shutting down the write direction.
    pub fn forget(mut self) {
        self.shuts_down = false;
    }
}

impl Drop for OwnedWriteHalf {
    fn drop(&mut self) {
        if self.shuts_down {
            self.stream.with(Connection::shut_down);
        }
    }
}

macro_rules! half {
    ($($type:ty),+) => {$(
        impl AsRef<TcpStream> for $type {
            fn as_ref(&self) -> &TcpStream {
                &self.stream
            }
        }
    )+};
}
half!(ReadHalf<'_>, WriteHalf<'_>, OwnedReadHalf, OwnedWriteHalf);

macro_rules! connected {
    ($($type:ty),+) => {$(
        impl $type {
            /// The address of this end.
            pub fn local_addr(&self) -> io::Result<SocketAddr> {
                Ok(self.as_ref().with(|connection, _| connection.local))
            }

            /// The address of the other end, until the connection has ended.
            pub fn peer_addr(&self) -> io::Result<SocketAddr> {
                self.as_ref().with(|connection, _| connection.peer_addr())
            }

            /// Waits until one of the operations would not block.
            pub async fn ready(&self, interest: Interest) -> io::Result<Ready> {
                wait(|task| self.as_ref().with(|it, _| it.ready(interest, task))).await
            }
        }
    )+};
}
connected!(TcpStream, ReadHalf<'_>, WriteHalf<'_>, OwnedReadHalf, OwnedWriteHalf);

macro_rules! reader {
    ($($type:ty),+) => {$(
        impl $type {
            /// Waits until a read would not block.
            pub async fn readable(&self) -> io::Result<()> {
                self.ready(Interest::READABLE).await.map(drop)
            }

            /// Waits for data, and copies it without consuming it.
            pub async fn peek(&self, buffer: &mut [u8]) -> io::Result<usize> {
                wait(|task| self.as_ref().peek_into(&mut *buffer, task)).await
            }

            /// Polls for data, and copies it without consuming it.
            pub fn poll_peek(
                &self,
                cx: &mut Context<'_>,
                buffer: &mut ReadBuf<'_>,
            ) -> Poll<io::Result<usize>> {
                poll(cx, |task| self.as_ref().peek_into(buffer, task))
            }

            /// Reads the data that has arrived, or returns `WouldBlock`.
            pub fn try_read(&self, buffer: &mut [u8]) -> io::Result<usize> {
                self.as_ref().read_into(buffer, None)
            }

            /// Like `try_read`, but appends to a buffer.
            pub fn try_read_buf<B: BufMut>(&self, buffer: &mut B) -> io::Result<usize> {
                self.as_ref().read_into(buffer, None)
            }

            /// Like `try_read`, but fills several buffers in order.
            pub fn try_read_vectored(&self, buffers: &mut [IoSliceMut<'_>]) -> io::Result<usize> {
                let mut data = vec![0; buffers.iter().map(|buffer| buffer.len()).sum()];
                let count = self.try_read(&mut data)?;
                io::Read::read_vectored(&mut &data[..count], buffers)
            }
        }

        impl AsyncRead for $type {
            fn poll_read(
                self: Pin<&mut Self>,
                cx: &mut Context<'_>,
                buffer: &mut ReadBuf<'_>,
            ) -> Poll<io::Result<()>> {
                poll(cx, |task| (*self).as_ref().read_into(buffer, task).map(drop))
            }
        }
    )+};
}
reader!(TcpStream, ReadHalf<'_>, OwnedReadHalf);

macro_rules! writer {
    ($($type:ty),+) => {$(
        impl $type {
            /// Waits until a write would not block.
            pub async fn writable(&self) -> io::Result<()> {
                self.ready(Interest::WRITABLE).await.map(drop)
            }

            /// Writes as much as the window allows, or returns `WouldBlock`.
            pub fn try_write(&self, buffer: &[u8]) -> io::Result<usize> {
                self.try_write_vectored(&[IoSlice::new(buffer)])
            }

            /// Like `try_write`, for several buffers.
            pub fn try_write_vectored(&self, buffers: &[IoSlice<'_>]) -> io::Result<usize> {
                self.as_ref().write_from(buffers, None)
            }
        }

        impl AsyncWrite for $type {
            fn poll_write(
                self: Pin<&mut Self>,
                cx: &mut Context<'_>,
                buffer: &[u8],
            ) -> Poll<io::Result<usize>> {
                self.poll_write_vectored(cx, &[IoSlice::new(buffer)])
            }

            fn poll_write_vectored(
                self: Pin<&mut Self>,
                cx: &mut Context<'_>,
                buffers: &[IoSlice<'_>],
            ) -> Poll<io::Result<usize>> {
                poll(cx, |task| (*self).as_ref().write_from(buffers, task))
            }

            fn is_write_vectored(&self) -> bool {
                true
            }

            fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
                Poll::Ready(Ok(()))
            }

            fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
                (*self).as_ref().with(Connection::shut_down);
                Poll::Ready(Ok(()))
            }
        }
    )+};
}
writer!(TcpStream, WriteHalf<'_>, OwnedWriteHalf);
