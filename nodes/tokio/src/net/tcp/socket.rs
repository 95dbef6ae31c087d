//! A TCP socket before it connects or listens.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use super::listener::TcpListener;
use super::stream::TcpStream;
use crate::host::Host;
use crate::net::address::invalid;

/// A TCP port, which is reserved until this is dropped.
pub(super) struct Port {
    host: Host,
    pub(super) address: SocketAddr,
}

impl Drop for Port {
    fn drop(&mut self) {
        self.host.net().tcp_ports.release(self.address.port());
    }
}

/// A simulated `tokio::net::TcpSocket`.
pub struct TcpSocket {
    host: Host,
    /// The address of a socket that is not bound.
    wildcard: SocketAddr,
    port: OnceLock<Port>,
    nodelay: AtomicBool,
}

impl TcpSocket {
    /// Creates an IPv4 socket.
    pub fn new_v4() -> io::Result<TcpSocket> {
        TcpSocket::new((Ipv4Addr::UNSPECIFIED, 0).into())
    }

    /// Creates an IPv6 socket, which also serves IPv4.
    pub fn new_v6() -> io::Result<TcpSocket> {
        TcpSocket::new((Ipv6Addr::UNSPECIFIED, 0).into())
    }

    fn new(wildcard: SocketAddr) -> io::Result<TcpSocket> {
        let (port, nodelay) = (OnceLock::new(), AtomicBool::new(false));
        Ok(TcpSocket { host: Host::current()?, wildcard, port, nodelay })
    }

    pub(super) fn for_address(address: SocketAddr) -> io::Result<TcpSocket> {
        if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }
    }

    /// Has no effect: there is no `TIME_WAIT`, so a port is free as soon as its socket is dropped.
    pub fn set_reuseaddr(&self, _reuseaddr: bool) -> io::Result<()> {
        Ok(())
    }

    /// Has no effect. The scenario key `network.keepalive` sets keepalives for all connections.
    pub fn set_keepalive(&self, _keepalive: bool) -> io::Result<()> {
        Ok(())
    }

    /// See [`TcpStream::set_nodelay`].
    pub fn set_nodelay(&self, nodelay: bool) -> io::Result<()> {
        self.nodelay.store(nodelay, Relaxed);
        Ok(())
    }

    /// The address to which the socket is bound.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.port.get().map_or(self.wildcard, |port| port.address))
    }

    /// Binds the socket. Port 0 selects a free port.
    pub fn bind(&self, address: SocketAddr) -> io::Result<()> {
        if address.is_ipv4() != self.wildcard.is_ipv4() {
            return Err(invalid(format!("{address} is not of the socket's IP version")));
        }
        self.port.set(self.reserve(address)?).map_err(|_| invalid("the socket is already bound"))
    }

    fn reserve(&self, address: SocketAddr) -> io::Result<Port> {
        let address = self.host.net().tcp_ports.reserve(address)?;
        Ok(Port { host: self.host.clone(), address })
    }

    fn take_port(&mut self) -> io::Result<Port> {
        self.port.take().map_or_else(|| self.reserve(self.wildcard), Ok)
    }

    /// Connects, which takes one round trip.
    pub async fn connect(mut self, address: SocketAddr) -> io::Result<TcpStream> {
        let port = self.take_port()?;
        let end = self.host.net().connect(port.address, address)?;
        let stream = TcpStream::new(self.host, end, Some(port));
        stream.set_nodelay(self.nodelay.into_inner())?;
        stream.finish_connect().await?;
        Ok(stream)
    }

    /// Starts to accept connections. The backlog is unlimited.
    pub fn listen(mut self, _backlog: u32) -> io::Result<TcpListener> {
        let port = self.take_port()?;
        Ok(TcpListener::new(self.host, port))
    }
}

impl std::fmt::Debug for TcpSocket {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TcpSocket").field("addr", &self.local_addr().ok()).finish()
    }
}
