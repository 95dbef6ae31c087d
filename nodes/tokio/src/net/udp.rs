//! A program's handle on a UDP socket.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::task::{Context, Poll, Waker};

use bytes::BufMut;
use tokio::io::ReadBuf;

use super::address::{Route, ToSocketAddrs, first_success, invalid, no_address, seen_by};
use super::frame::{Datagram, Frame};
use super::mailbox::Mailbox;
use super::stack::Output;
use super::waiters::{poll, wait};
use crate::host::Host;

/// The largest payload of an IPv4 datagram.
const MAX_PAYLOAD: usize = 65_507;

/// A simulated `tokio::net::UdpSocket`.
///
/// The scenario's network can lose, duplicate and reorder datagrams. Sending never blocks, and a
/// full receive buffer drops what arrives.
pub struct UdpSocket {
    host: Host,
    port: u16,
}

impl UdpSocket {
    /// Binds a socket to an address, usually `0.0.0.0:PORT`. Port 0 selects a free port.
    pub async fn bind<A: ToSocketAddrs>(address: A) -> io::Result<UdpSocket> {
        let host = Host::current()?;
        let local = first_success(&address, |address| host.net().udp_ports.reserve(address))?;
        host.net().mailboxes.insert(local.port(), Mailbox::new(local));
        Ok(UdpSocket { host, port: local.port() })
    }

    /// Sets the peer of [`UdpSocket::send`], and ignores datagrams from other addresses.
    pub async fn connect<A: ToSocketAddrs>(&self, address: A) -> io::Result<()> {
        let hosts = self.host.net().hosts;
        first_success(&address, |address| {
            self.with(|mailbox| {
                let Route { from, to, .. } = hosts.route(mailbox.local, address)?;
                mailbox.remote = Some(seen_by(mailbox.local, to));
                mailbox.local = seen_by(mailbox.local, from);
                Ok(())
            })
        })
    }

    /// The address to which the socket is bound.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.with(|mailbox| mailbox.local))
    }

    /// The address to which the socket is connected.
    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.with(|mailbox| mailbox.remote).ok_or_else(|| ErrorKind::NotConnected.into())
    }

    /// Returns and clears the pending error.
    pub fn take_error(&self) -> io::Result<Option<io::Error>> {
        Ok(self.with(Mailbox::take_error))
    }

    /// Sends a datagram to an address such as `n2:53`.
    pub async fn send_to<A: ToSocketAddrs>(&self, data: &[u8], target: A) -> io::Result<usize> {
        let target = target.resolve_in_simulation()?.first().copied().ok_or_else(no_address)?;
        wait(|_| self.try_send_to(data, target)).await
    }

    /// Like [`UdpSocket::send_to`].
    pub fn poll_send_to(
        &self,
        cx: &mut Context<'_>,
        data: &[u8],
        target: SocketAddr,
    ) -> Poll<io::Result<usize>> {
        poll(cx, |_| self.try_send_to(data, target))
    }

    /// Like [`UdpSocket::send_to`].
    pub fn try_send_to(&self, data: &[u8], target: SocketAddr) -> io::Result<usize> {
        if data.len() > MAX_PAYLOAD {
            let length = data.len();
            return Err(invalid(format!("a datagram holds {MAX_PAYLOAD} bytes, not {length}")));
        }
        if target.port() == 0 {
            return Err(invalid("cannot send to port 0"));
        }
        let net = &mut *self.host.net();
        let mailbox = net.mailboxes.get_mut(&self.port).expect("a socket keeps its mailbox");
        let Route { peer, from, to } = net.hosts.route(mailbox.local, target)?;
        mailbox.take_error().map_or(Ok(()), Err)?;
        let is_connected = mailbox.remote == Some(seen_by(mailbox.local, to));
        let datagram = Datagram { from, to, is_connected, data: data.to_vec() };
        net.out.push(Output::Datagram(peer, Frame::Datagram(datagram)));
        Ok(data.len())
    }

    /// Sends a datagram to the connected peer.
    pub async fn send(&self, data: &[u8]) -> io::Result<usize> {
        wait(|_| self.try_send(data)).await
    }

    /// Like [`UdpSocket::send`].
    pub fn poll_send(&self, cx: &mut Context<'_>, data: &[u8]) -> Poll<io::Result<usize>> {
        poll(cx, |_| self.try_send(data))
    }

    /// Like [`UdpSocket::send`].
    pub fn try_send(&self, data: &[u8]) -> io::Result<usize> {
        self.try_send_to(data, self.peer_addr()?)
    }

    /// Returns at once, because sending never blocks.
    pub async fn writable(&self) -> io::Result<()> {
        wait(|_| Ok(())).await
    }

    /// Like [`UdpSocket::writable`].
    pub fn poll_send_ready(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        poll(cx, |_| Ok(()))
    }

    /// Waits until receiving would not block.
    pub async fn readable(&self) -> io::Result<()> {
        wait(|task| self.with(|mailbox| mailbox.readable(task))).await
    }

    /// Like [`UdpSocket::readable`].
    pub fn poll_recv_ready(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        poll(cx, |task| self.with(|mailbox| mailbox.readable(task)))
    }

    /// Waits for a datagram, and discards what does not fit the buffer. It is cancel safe.
    pub async fn recv_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        wait(|task| self.receive(&mut *buffer, task)).await
    }

    /// Like [`UdpSocket::recv_from`], but appends to a buffer.
    pub async fn recv_buf_from<B: BufMut>(
        &self,
        buffer: &mut B,
    ) -> io::Result<(usize, SocketAddr)> {
        wait(|task| self.receive(&mut *buffer, task)).await
    }

    /// Like [`UdpSocket::recv_from`].
    pub fn poll_recv_from(
        &self,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<SocketAddr>> {
        poll(cx, |task| Ok(self.receive(buffer, task)?.1))
    }

    /// Like [`UdpSocket::recv_from`], but returns `WouldBlock` instead of waiting.
    pub fn try_recv_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        self.receive(buffer, None)
    }

    /// Like [`UdpSocket::try_recv_from`], but appends to a buffer.
    pub fn try_recv_buf_from<B: BufMut>(&self, buffer: &mut B) -> io::Result<(usize, SocketAddr)> {
        self.receive(buffer, None)
    }

    /// Like [`UdpSocket::recv_from`], without the sender.
    pub async fn recv(&self, buffer: &mut [u8]) -> io::Result<usize> {
        Ok(self.recv_from(buffer).await?.0)
    }

    /// Like [`UdpSocket::recv_buf_from`], without the sender.
    pub async fn recv_buf<B: BufMut>(&self, buffer: &mut B) -> io::Result<usize> {
        Ok(self.recv_buf_from(buffer).await?.0)
    }

    /// Like [`UdpSocket::poll_recv_from`], without the sender.
    pub fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.poll_recv_from(cx, buffer).map_ok(drop)
    }

    /// Like [`UdpSocket::try_recv_from`], without the sender.
    pub fn try_recv(&self, buffer: &mut [u8]) -> io::Result<usize> {
        Ok(self.try_recv_from(buffer)?.0)
    }

    /// Like [`UdpSocket::try_recv_buf_from`], without the sender.
    pub fn try_recv_buf<B: BufMut>(&self, buffer: &mut B) -> io::Result<usize> {
        Ok(self.try_recv_buf_from(buffer)?.0)
    }

    /// Like [`UdpSocket::recv_from`], but leaves the datagram queued.
    pub async fn peek_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        wait(|task| self.with(|mailbox| copy(mailbox, &mut *buffer, task))).await
    }

    /// Like [`UdpSocket::peek_from`], without the sender.
    pub async fn peek(&self, buffer: &mut [u8]) -> io::Result<usize> {
        Ok(self.peek_from(buffer).await?.0)
    }

    /// Waits for a datagram, and returns only its sender.
    pub async fn peek_sender(&self) -> io::Result<SocketAddr> {
        Ok(self.peek_from(&mut []).await?.1)
    }

    fn receive(
        &self,
        buffer: impl BufMut,
        task: Option<&Waker>,
    ) -> io::Result<(usize, SocketAddr)> {
        self.with(|mailbox| copy(mailbox, buffer, task).inspect(|_| mailbox.pop()))
    }

    fn with<R>(&self, code: impl FnOnce(&mut Mailbox) -> R) -> R {
        code(self.host.net().mailboxes.get_mut(&self.port).expect("a socket keeps its mailbox"))
    }
}

fn copy(
    mailbox: &mut Mailbox,
    mut buffer: impl BufMut,
    task: Option<&Waker>,
) -> io::Result<(usize, SocketAddr)> {
    let (data, from) = mailbox.peek(task)?;
    let count = data.len().min(buffer.remaining_mut());
    buffer.put_slice(&data[..count]);
    Ok((count, from))
}

impl Drop for UdpSocket {
    fn drop(&mut self) {
        let mut net = self.host.net();
        net.mailboxes.remove(&self.port);
        net.udp_ports.release(self.port);
    }
}

impl std::fmt::Debug for UdpSocket {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("UdpSocket").field("addr", &self.with(|mailbox| mailbox.local)).finish()
    }
}
