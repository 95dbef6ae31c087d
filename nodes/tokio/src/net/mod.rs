//! Simulated counterparts of the types in `tokio::net`.
//!
//! Servers are named `n1`, `n2`, ... and clients `client1`, `client2`, .... In that order, they
//! have the addresses `10.0.0.1`, `10.0.0.2`, .... Listen on `0.0.0.0`: as on a real host, other
//! nodes cannot reach a socket that is bound to `127.0.0.1`.
//!
//! Results and error kinds are those of Linux. `docs/guides/tokio-sockets.md` lists the
//! differences.

mod address;
mod connection;
#[cfg(feature = "hyper")]
mod connector;
mod frame;
mod mailbox;
#[cfg(any(feature = "axum", feature = "tonic"))]
mod servers;
mod stack;
pub mod tcp;
mod udp;
mod waiters;

pub use self::address::{ToSocketAddrs, lookup_host};
#[cfg(feature = "hyper")]
pub use self::connector::Connector;
pub(crate) use self::frame::Frame;
pub(crate) use self::stack::Net;
pub use self::tcp::listener::TcpListener;
pub use self::tcp::socket::TcpSocket;
pub use self::tcp::stream::TcpStream;
pub use self::udp::UdpSocket;
