//! Maglev hashing: a table that is even to one entry.
//!
//! Every server lists all entries of the table in an order of its own and, in turns, takes the first of its
//! list that is still free (Eisenbud et al., *Maglev: A Fast and Reliable Software Network Load Balancer*,
//! NSDI 2016, section 3.4). Look-ups are one division, and shares differ by one entry at most. When a server
//! leaves, the others take its entries, and on the way a few of each other's: under 1 % of them if the table
//! has a hundred entries a server or more.

use super::{Placement, Server};
use crate::digest;

/// The size of the paper's small table.
pub const SMALL: u32 = 65_537;

/// The table: the position of the server of each entry.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Maglev(Vec<usize>);

/// A server while the table is filled.
struct Turns {
    position: usize,
    /// Where its list begins, and how far it is from one of its entries to the next.
    next: u64,
    skip: u64,
    weight: u64,
}

impl Maglev {
    /// Fills a table of at least `size` entries: their number must be a prime, so that every list has
    /// every entry, and the next prime is taken. A server with half the largest weight has every second
    /// turn, and so on.
    #[must_use]
    pub fn new(servers: &[Server], size: u32) -> Maglev {
        let size = u64::from(next_prime(size));
        let mut present = Vec::new();
        for (position, server) in servers.iter().enumerate() {
            let hash = |which| digest::of(&[u64::from(server.id), which]);
            let (next, skip) = (hash(0) % size, hash(1) % (size - 1).max(1) + 1);
            present.push(Turns { position, next, skip, weight: server.present_weight().into() });
        }
        let heaviest = present.iter().map(|turns| turns.weight).max().unwrap_or(0);
        if heaviest == 0 {
            return Maglev(Vec::new());
        }
        let mut table = vec![usize::MAX; usize::try_from(size).unwrap_or_default()];
        let mut free = table.len();
        for round in 0.. {
            for turns in &mut present {
                let until = |round: u64| round * turns.weight / heaviest;
                if until(round) == until(round + 1) {
                    continue;
                }
                let entry = loop {
                    let entry = usize::try_from(turns.next).unwrap_or_default();
                    turns.next = (turns.next + turns.skip) % size;
                    if table[entry] == usize::MAX {
                        break entry;
                    }
                };
                table[entry] = turns.position;
                free -= 1;
                if free == 0 {
                    return Maglev(table);
                }
            }
        }
        unreachable!("the heaviest server takes an entry each round")
    }

    /// The servers of the entries.
    #[must_use]
    pub fn entries(&self) -> &[usize] {
        &self.0
    }
}

fn next_prime(from: u32) -> u32 {
    let is_prime = |number: &u32| {
        let divisors = (2..).take_while(|divisor| u64::from(*divisor).pow(2) <= u64::from(*number));
        *number > 1 && divisors.into_iter().all(|divisor| !number.is_multiple_of(divisor))
    };
    (from..).find(is_prime).unwrap_or(SMALL)
}

impl Placement for Maglev {
    /// After the owner come the servers of the next entries.
    fn find(&self, hash: u64, fits: &mut dyn FnMut(usize) -> bool) -> Option<usize> {
        let first = usize::try_from(hash.checked_rem(self.0.len() as u64)?).unwrap_or_default();
        let (before, after) = self.0.split_at(first);
        after.iter().chain(before).copied().find(|server| fits(*server))
    }
}
