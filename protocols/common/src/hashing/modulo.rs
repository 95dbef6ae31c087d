//! The hash modulo the number of servers: the baseline that moves almost everything.
//!
//! When one of n servers leaves, a key stays only where its hash has the same remainder for n and for
//! n - 1, so that all but about 1/n of the keys move: 75 % from 4 servers to 3, 90 % from 10 to 9. In
//! return the shares are as even as the hash function, and a look-up is one division.
//!
//! With weights it is a table with as many entries as all weights together. This is the table of HAProxy's
//! `hash-type map-based` (`lb_map.c` of 2.6.12): weights are first divided by what they have in common;
//! then, entry by entry, every server gains its weight in credit, and the one that can pay most whole
//! rounds pays one and gets the entry, the first of the list if several can.

use super::{Placement, Server, low};

/// The table: the position of the server of each remainder.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Modulo(Vec<usize>);

impl Modulo {
    /// Fills the table.
    #[must_use]
    pub fn new(servers: &[Server]) -> Modulo {
        let common = servers.iter().fold(0, |divisor, server| gcd(divisor, server.weight)).max(1);
        let mut present: Vec<(usize, i64, i64)> = Vec::new();
        for (position, server) in servers.iter().enumerate() {
            let weight = server.present_weight() / common;
            if weight > 0 {
                present.push((position, i64::from(weight), 0));
            }
        }
        let total = present.iter().map(|(_, weight, _)| weight).sum();
        let mut table = Vec::new();
        for _ in 0..total {
            let mut best = (0, i64::MIN);
            for (index, (_, weight, credit)) in present.iter_mut().enumerate() {
                *credit += *weight;
                let rounds = (*credit + total) / total;
                if rounds > best.1 {
                    best = (index, rounds);
                }
            }
            let (position, _, credit) = &mut present[best.0];
            *credit -= total;
            table.push(*position);
        }
        Modulo(table)
    }

    /// The position of the server of each remainder.
    #[must_use]
    pub fn entries(&self) -> &[usize] {
        &self.0
    }
}

fn gcd(a: u32, b: u32) -> u32 {
    if b == 0 { a } else { gcd(b, a % b) }
}

impl Placement for Modulo {
    /// After the owner come the servers of the next remainders. HAProxy does not look for them.
    fn find(&self, hash: u64, fits: &mut dyn FnMut(usize) -> bool) -> Option<usize> {
        let size = u32::try_from(self.0.len()).ok().filter(|size| *size > 0)?;
        let first = (low(hash) % size) as usize;
        let servers = self.0[first..].iter().chain(&self.0[..first]);
        servers.copied().find(|server| fits(*server))
    }
}
