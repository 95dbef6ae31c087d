//! Accepts TCP connections.

use std::io;
use std::net::SocketAddr;
use std::task::{Context, Poll};

use super::socket::{Port, TcpSocket};
use super::stream::TcpStream;
use crate::host::Host;
use crate::net::address::{ToSocketAddrs, first_success};
use crate::net::waiters::poll;

/// A simulated `tokio::net::TcpListener`. Dropping it resets the connections that it has not
/// accepted.
pub struct TcpListener {
    host: Host,
    port: Port,
}

impl TcpListener {
    /// Listens on an address, usually `0.0.0.0:PORT`. Port 0 selects a free port.
    pub async fn bind<A: ToSocketAddrs>(address: A) -> io::Result<TcpListener> {
        first_success(&address, |address| {
            let socket = TcpSocket::for_address(address)?;
            socket.bind(address)?;
            socket.listen(u32::MAX)
        })
    }

    pub(super) fn new(host: Host, port: Port) -> TcpListener {
        host.net().listen(port.address);
        TcpListener { host, port }
    }

    /// Waits for a connection, and returns it with the peer's address. It is cancel safe.
    pub async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        std::future::poll_fn(|cx| self.poll_accept(cx)).await
    }

    /// Polls for a connection.
    pub fn poll_accept(&self, cx: &mut Context<'_>) -> Poll<io::Result<(TcpStream, SocketAddr)>> {
        poll(cx, |task| {
            let mut net = self.host.net();
            let listener = net.listeners.get_mut(&self.port.address.port()).expect("it listens");
            let Some(end) = listener.backlog.pop_front() else {
                return listener.acceptors.block(task);
            };
            let remote = net.connections[&end].remote;
            Ok((TcpStream::new(self.host.clone(), end, None), remote))
        })
    }

    /// The address to which the listener is bound.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.port.address)
    }
}

impl Drop for TcpListener {
    fn drop(&mut self) {
        self.host.net().stop_listening(self.port.address.port());
    }
}

impl std::fmt::Debug for TcpListener {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TcpListener").field("addr", &self.port.address).finish()
    }
}
