//! The names, addresses and ports of nodes.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, SocketAddrV6};

use rehearsal_sim::protocol::NodeId;

use crate::host::Host;

const FIRST_ADDRESS: u32 = Ipv4Addr::new(10, 0, 0, 1).to_bits();
/// Linux's default `ip_local_port_range`.
const FIRST_EPHEMERAL: u16 = 32_768;
const EPHEMERAL_PORTS: u16 = 28_232;

pub(super) fn ip_of(node: NodeId) -> IpAddr {
    Ipv4Addr::from_bits(FIRST_ADDRESS + node.0).into()
}

/// The cluster, as one node sees it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Hosts {
    pub(super) me: NodeId,
    pub(super) servers: u32,
    pub(super) clients: u32,
}

/// The path of a packet from this node.
pub(super) struct Route {
    pub(super) peer: NodeId,
    pub(super) from: SocketAddr,
    pub(super) to: SocketAddr,
}

impl Hosts {
    fn lookup(self, name: &str) -> io::Result<IpAddr> {
        let lowercase = name.to_ascii_lowercase();
        let index = |prefix: &str, count: u32| {
            let digits = lowercase.strip_prefix(prefix).filter(|it| !it.starts_with(['0', '+']))?;
            digits.parse::<u32>().ok().filter(|number| *number <= count).map(|number| number - 1)
        };
        let client = || Some(self.servers + index("client", self.clients)?);
        match index("n", self.servers).or_else(client) {
            Some(node) => Ok(ip_of(NodeId(node))),
            None if lowercase == "localhost" => Ok(Ipv4Addr::LOCALHOST.into()),
            None => {
                let Hosts { servers, clients, .. } = self;
                let message = format!(
                    "no node is named `{name}`: the cluster has {servers} servers (n1, ...) and \
                     {clients} clients (client1, ...)"
                );
                Err(io::Error::new(ErrorKind::NotFound, message))
            }
        }
    }

    /// Finds the node that has the address `to`, for a socket that is bound to `local`.
    pub(super) fn route(self, local: SocketAddr, to: SocketAddr) -> io::Result<Route> {
        let nodes = self.servers + self.clients;
        let (peer, source, target): (_, IpAddr, IpAddr) = match to.ip().to_canonical() {
            _ if local.is_ipv4() && to.is_ipv6() => {
                return Err(invalid(format!("the IPv4 socket {local} cannot send to {to}")));
            }
            IpAddr::V4(ip) if ip.is_loopback() || ip.is_unspecified() => {
                let target = if ip.is_loopback() { ip } else { Ipv4Addr::LOCALHOST };
                (self.me, Ipv4Addr::LOCALHOST.into(), target.into())
            }
            IpAddr::V6(ip) if ip.is_loopback() || ip.is_unspecified() => {
                (self.me, Ipv6Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into())
            }
            IpAddr::V4(ip) if ip.to_bits().wrapping_sub(FIRST_ADDRESS) < nodes => {
                (NodeId(ip.to_bits() - FIRST_ADDRESS), ip_of(self.me), ip.into())
            }
            ip => {
                let (first, last) = (ip_of(NodeId(0)), ip_of(NodeId(nodes - 1)));
                let message = format!("no node has the address {ip}: they have {first} to {last}");
                return Err(io::Error::new(ErrorKind::NetworkUnreachable, message));
            }
        };
        let source = if local.ip().is_unspecified() { source } else { local.ip().to_canonical() };
        if source.is_loopback() && peer != self.me {
            return Err(invalid(format!("a socket bound to {local} cannot reach the node {to}")));
        }
        Ok(Route { peer, from: (source, local.port()).into(), to: (target, to.port()).into() })
    }
}

/// Whether a socket that is bound to `local` receives packets for the address `to`.
pub(super) fn receives(local: SocketAddr, to: IpAddr) -> bool {
    let is_wildcard = local.ip().is_unspecified() && (local.is_ipv6() || to.is_ipv4());
    is_wildcard || local.ip().to_canonical() == to
}

/// An IPv6 socket reports IPv4 addresses in their mapped form.
pub(super) fn seen_by(local: SocketAddr, address: SocketAddr) -> SocketAddr {
    match address {
        SocketAddr::V4(v4) if local.is_ipv6() => (v4.ip().to_ipv6_mapped(), v4.port()).into(),
        address => address,
    }
}

/// The ports that a process uses for one transport protocol.
#[derive(Debug)]
pub(super) struct Ports {
    ip: IpAddr,
    used: BTreeSet<u16>,
    next: u16,
}

impl Ports {
    pub(super) fn new(me: NodeId, incarnation: u64) -> Ports {
        // A restarted process should not receive the replies to its predecessor.
        let next = u16::try_from(incarnation % 28 * 1000).expect("at most 27,000");
        Ports { ip: ip_of(me), used: BTreeSet::new(), next }
    }

    /// Reserves the port of an address, or an ephemeral port if it is zero.
    pub(super) fn reserve(&mut self, mut address: SocketAddr) -> io::Result<SocketAddr> {
        let ip = address.ip().to_canonical();
        if !(ip.is_unspecified() || ip.is_loopback() || ip == self.ip) {
            let message = format!("cannot bind {address}: this node's address is {}", self.ip);
            return Err(io::Error::new(ErrorKind::AddrNotAvailable, message));
        }
        if address.port() == 0 {
            let mut offsets = (self.next..EPHEMERAL_PORTS).chain(0..self.next);
            let free = offsets.find(|offset| !self.used.contains(&(FIRST_EPHEMERAL + offset)));
            let free = free.ok_or(ErrorKind::AddrNotAvailable)?;
            self.next = free + 1;
            address.set_port(FIRST_EPHEMERAL + free);
        }
        if !self.used.insert(address.port()) {
            let message = format!("cannot bind {address}: the port is in use");
            return Err(io::Error::new(ErrorKind::AddrInUse, message));
        }
        Ok(address)
    }

    pub(super) fn release(&mut self, port: u16) {
        self.used.remove(&port);
    }
}

pub(super) fn invalid(message: impl Into<String>) -> io::Error {
    io::Error::new(ErrorKind::InvalidInput, message.into())
}

pub(super) fn no_address() -> io::Error {
    invalid("could not resolve to any address")
}

/// Returns the first success for one of the addresses, or else the last error.
pub(super) fn first_success<T>(
    addresses: &impl ToSocketAddrs,
    mut attempt: impl FnMut(SocketAddr) -> io::Result<T>,
) -> io::Result<T> {
    let mut error = None;
    for address in addresses.resolve_in_simulation()? {
        match attempt(address) {
            Ok(value) => return Ok(value),
            Err(last) => error = Some(last),
        }
    }
    Err(error.unwrap_or_else(no_address))
}

/// Resolves a name such as `n2:80`. It takes no time, and no fault affects it.
///
/// # Errors
/// `InvalidInput` without a valid port, and `NotFound` if no node has the name.
pub async fn lookup_host<T: ToSocketAddrs>(
    host: T,
) -> io::Result<impl Iterator<Item = SocketAddr>> {
    tokio::task::coop::consume_budget().await;
    Ok(host.resolve_in_simulation()?.into_iter())
}

/// An address, or a node's name and a port. It has the same implementations as tokio's trait.
pub trait ToSocketAddrs {
    #[doc(hidden)]
    fn resolve_in_simulation(&self) -> io::Result<Vec<SocketAddr>>;
}

macro_rules! resolves {
    ($($type:ty),+ => |$this:ident| $addresses:expr) => {$(
        impl ToSocketAddrs for $type {
            fn resolve_in_simulation(&self) -> io::Result<Vec<SocketAddr>> {
                let $this = self;
                Ok($addresses)
            }
        }
    )+};
}

resolves!(SocketAddr => |address| vec![*address]);
resolves!(SocketAddrV4, SocketAddrV6 => |address| vec![SocketAddr::from(*address)]);
resolves!((IpAddr, u16), (Ipv4Addr, u16), (Ipv6Addr, u16) => |pair| vec![SocketAddr::from(*pair)]);
resolves!(&[SocketAddr] => |addresses| addresses.to_vec());
resolves!((&str, u16) => |pair| vec![resolve(pair.0, pair.1)?]);
resolves!((String, u16) => |pair| vec![resolve(&pair.0, pair.1)?]);
resolves!(str, String => |text| vec![parse(text)?]);

impl<T: ToSocketAddrs + ?Sized> ToSocketAddrs for &T {
    fn resolve_in_simulation(&self) -> io::Result<Vec<SocketAddr>> {
        (**self).resolve_in_simulation()
    }
}

fn parse(text: &str) -> io::Result<SocketAddr> {
    text.parse().or_else(|_| {
        let parts = text.rsplit_once(':').and_then(|(name, port)| Some((name, port.parse().ok()?)));
        let problem = || invalid(format!("`{text}` is not a host and a port, such as `n1:80`"));
        let (name, port) = parts.ok_or_else(problem)?;
        resolve(name, port)
    })
}

fn resolve(name: &str, port: u16) -> io::Result<SocketAddr> {
    let ip = name.parse().or_else(|_| Host::current()?.net().hosts.lookup(name))?;
    Ok(SocketAddr::new(ip, port))
}
