//! ketama, the ring on which memcached's clients agree.
//!
//! A server has four points in each MD5 digest of `ADDRESS-0`, `ADDRESS-1`, ..., and a key belongs to the
//! first point at or after its own (libketama by Richard Jones, last.fm, 2007). Servers of average weight
//! have 40 digests. As this counts the servers and their weights, a server that leaves may take a few
//! points of the others along, and then some keys move between those who stay; with equal weights none do.

use super::ring::Circle;
use super::{Placement, Server, low};

/// The digests of a server of average weight.
const DIGESTS: u64 = 40;

/// The ring.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Ketama(Circle<u32>);

impl Ketama {
    /// Of servers with their addresses, such as `10.0.1.1:11211`.
    ///
    /// libketama computes the number of digests in single precision. Here it is exact, which can make a
    /// difference of one digest where the weights are no round shares.
    #[must_use]
    pub fn new(servers: &[(&str, Server)]) -> Ketama {
        let weights = servers.iter().map(|(_, server)| u64::from(server.present_weight()));
        let total = weights.clone().sum::<u64>();
        let count = weights.clone().filter(|weight| *weight > 0).count() as u64;
        let mut points = Vec::new();
        for (position, ((address, _), weight)) in servers.iter().zip(weights).enumerate() {
            let digests = (weight * DIGESTS * count).checked_div(total).unwrap_or(0);
            for number in 0..digests {
                let digest = md5::compute(format!("{address}-{number}"));
                let (words, _) = digest.as_chunks::<4>();
                points.extend(words.iter().map(|word| (u32::from_le_bytes(*word), position)));
            }
        }
        Ketama(Circle::new(points))
    }

    /// The hash of a key: the first word of its MD5 digest.
    #[must_use]
    pub fn key_hash(key: &[u8]) -> u64 {
        let [a, b, c, d, ..] = md5::compute(key).0;
        u32::from_le_bytes([a, b, c, d]).into()
    }
}

impl Placement for Ketama {
    fn find(&self, hash: u64, fits: &mut dyn FnMut(usize) -> bool) -> Option<usize> {
        if self.0.len() == 0 {
            return None;
        }
        self.0.walk(self.0.at_or_after(low(hash)), fits)
    }
}
