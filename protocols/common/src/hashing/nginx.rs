//! nginx's `hash KEY`, `hash KEY consistent` and `ip_hash`.
//!
//! They follow the upstream modules of 1.22.1, and so do their picks, one by one
//! (`tests/golden/nginx-1.22.1/`). In all three a server that is absent keeps its place, and its keys look
//! further: `hash` and `ip_hash` hash them once more, so that even without a ring only the leaver's keys
//! move. They move like [`modulo`](super::modulo) when a server is taken out of the configuration.
//!
//! After 21 attempts that found nobody the key no longer counts, and servers take [`Turns`]. On a ring those
//! are 21 *points*, which is not many: where a server with most of the weight is down, one request in ten goes
//! to whoever has the turn, and its key has no place.
//!
//! Not here: several servers behind one name.

use super::functions::{Crc32, crc32};
use super::ring::Circle;
use super::{Placement, Server, low};

/// How many attempts a key has before servers take turns.
const ATTEMPTS: u32 = 21;

/// Who comes next where no key decides: smooth weighted round robin.
///
/// Each time every server that can gains its weight, and the one with most, the first of equals, pays what all
/// have gained.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Turns(Vec<i64>);

impl Turns {
    /// Of so many servers, none of which has had a turn.
    #[must_use]
    pub fn new(servers: usize) -> Turns {
        Turns(vec![0; servers])
    }

    /// The server whose turn it is, among those that are present and fit.
    pub fn next(
        &mut self,
        servers: &[Server],
        fits: &mut dyn FnMut(usize) -> bool,
    ) -> Option<usize> {
        let (mut gained, mut best) = (0, None);
        for (position, server) in servers.iter().enumerate() {
            if !server.present || !fits(position) {
                continue;
            }
            let weight = i64::from(server.weight);
            self.0[position] += weight;
            gained += weight;
            if best.is_none_or(|best: usize| self.0[position] > self.0[best]) {
                best = Some(position);
            }
        }
        self.0[best?] -= gained;
        best
    }
}

/// `hash KEY` and `ip_hash`: remainders that are shared out by weight, in the order of the configuration.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Remainders(Vec<Server>);

impl Remainders {
    /// Of these servers.
    #[must_use]
    pub fn new(servers: &[Server]) -> Remainders {
        Remainders(servers.to_vec())
    }

    /// The first server that fits, by `hash KEY`. `None` when servers take [`Turns`].
    ///
    /// The upper half of a CRC without its sign, to which each further attempt adds that of its number
    /// followed by the key: what `Cache::Memcached` does.
    pub fn hash(&self, key: &[u8], fits: &mut dyn FnMut(usize) -> bool) -> Option<usize> {
        let mut hash = 0;
        (0..ATTEMPTS).find_map(|attempt| {
            let number = if attempt == 0 { String::new() } else { attempt.to_string() };
            let sum = Crc32::EMPTY.then(number.as_bytes()).then(key).value();
            hash += (sum >> 16) & 0x7fff;
            self.server(hash).filter(|server| fits(*server))
        })
    }

    /// The first server that fits, by `ip_hash`: of an IPv4 address only the first three bytes count. `None`
    /// when servers take [`Turns`].
    pub fn ip_hash(&self, address: &[u8], fits: &mut dyn FnMut(usize) -> bool) -> Option<usize> {
        let counted = if address.len() == 4 { &address[..3] } else { address };
        let mut hash = 89;
        (0..ATTEMPTS).find_map(|_| {
            hash = counted.iter().fold(hash, |hash, byte| (hash * 113 + u32::from(*byte)) % 6_271);
            self.server(hash).filter(|server| fits(*server))
        })
    }

    /// The server of a hash, if it is present.
    fn server(&self, hash: u32) -> Option<usize> {
        let total = self.0.iter().map(|server| server.weight).sum();
        let mut rest = hash.checked_rem(total)?;
        let position = self.0.iter().position(|server| match rest.checked_sub(server.weight) {
            Some(less) => {
                rest = less;
                false
            }
            None => true,
        });
        position.filter(|position| self.0[*position].present)
    }
}

/// `hash KEY consistent`: a ring with 160 points for each unit of weight, made of the server's address.
///
/// A key is hashed by [`crc32`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Ring {
    circle: Circle<u32>,
    present: Vec<bool>,
}

impl Ring {
    /// Of servers with their addresses as the configuration writes them: `10.0.0.1:80`, `backend:8080`,
    /// `unix:/run/backend`. Each point is the CRC of host, a zero, port and the point before: what
    /// `Cache::Memcached::Fast` does.
    #[must_use]
    pub fn new(servers: &[(&str, Server)]) -> Ring {
        let mut points = Vec::new();
        for (position, (address, server)) in servers.iter().enumerate() {
            let (host, port) = split(address);
            let name = Crc32::EMPTY.then(host.as_bytes()).then(&[0]).then(port.as_bytes());
            let mut point = 0_u32;
            for _ in 0..server.weight * 160 {
                point = name.then(&point.to_le_bytes()).value();
                points.push((point, position));
            }
        }
        let present = servers.iter().map(|(_, server)| server.present).collect();
        Ring { circle: Circle::new(points).distinct(), present }
    }

    /// The first server that fits among 21 points; `None` when servers take [`Turns`].
    pub fn attempt(&self, hash: u64, fits: &mut dyn FnMut(usize) -> bool) -> Option<usize> {
        let mut attempts = 0;
        // The walk ends at the first point that is accepted, which the last attempt always is.
        let mut fitting = None;
        self.walk(hash, &mut |server| {
            attempts += 1;
            if self.present[server] && fits(server) {
                fitting = Some(server);
            }
            fitting.is_some() || attempts == ATTEMPTS
        });
        fitting
    }

    fn walk(&self, hash: u64, fits: &mut dyn FnMut(usize) -> bool) -> Option<usize> {
        if self.circle.len() == 0 {
            return None;
        }
        self.circle.walk(self.circle.at_or_after(low(hash)), fits)
    }

    /// The hash of a key.
    #[must_use]
    pub fn key_hash(key: &[u8]) -> u64 {
        crc32(key).into()
    }
}

/// Host and port of an address; the port is digits behind the last colon.
fn split(address: &str) -> (&str, &str) {
    let is_socket = address.get(..5).is_some_and(|scheme| scheme.eq_ignore_ascii_case("unix:"));
    if is_socket {
        return (&address[5..], "");
    }
    match address.rsplit_once(':') {
        Some((host, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => (host, port),
        _ => (address, ""),
    }
}

impl Placement for Ring {
    /// All around the ring, so that every key has its place: what [`attempt`](Ring::attempt) is without its
    /// limit.
    fn find(&self, hash: u64, fits: &mut dyn FnMut(usize) -> bool) -> Option<usize> {
        self.walk(hash, &mut |server| self.present[server] && fits(server))
    }
}
