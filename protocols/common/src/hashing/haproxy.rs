//! HAProxy's ring: `hash-type consistent`, `hash-balance-factor` and `balance random`.
//!
//! It follows `lb_chash.c` of 2.6.12, and so do its picks, one by one (`tests/golden/haproxy-2.6.12/`).
//! What sets it apart from the [ring](super::ring) of the papers:
//!
//! - a server has 16 points for each unit of weight, made of its `id`, so that the order in the
//!   configuration does not matter;
//! - a key belongs to the *nearest* point, before or after it, and to the one before it if both are as near;
//! - whoever can not take a key passes it on clockwise.
//!
//! The hash of a key is one of `sdbm` (the default), `djb2`, `wt6` and `crc32`, followed by
//! [`full_hash`] where the configuration says `avalanche` or names no function.
//!
//! Not here: backup servers, which take everything when no other is left, and servers that were disabled
//! when HAProxy started, whose limits under `hash-balance-factor` are a little off until it starts again.

use super::functions::{crc32, djb2, full_hash, sdbm, wt6};
use super::ring::Circle;
use super::{Placement, Server, low};

/// The points of a server for each unit of its weight (`BE_WEIGHT_SCALE`).
const SCALE: u32 = 16;

/// The largest weight a server can have.
pub const MAX_WEIGHT: u32 = 256;

/// The function in `hash-type map-based|consistent FUNCTION`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Function {
    /// The default.
    Sdbm,
    /// Bernstein's.
    Djb2,
    /// HAProxy's own.
    Wt6,
    /// The CRC of Ethernet.
    Crc32,
}

impl Function {
    /// The hash of a key, with the step `avalanche` behind it or without. `hash-type consistent` alone
    /// means sdbm with it, `hash-type map-based` alone sdbm without.
    #[must_use]
    pub fn of(self, key: &[u8], avalanche: bool) -> u32 {
        let hash = match self {
            Function::Sdbm => sdbm(key),
            Function::Djb2 => djb2(key),
            Function::Wt6 => wt6(key),
            Function::Crc32 => crc32(key),
        };
        if avalanche { full_hash(hash) } else { hash }
    }
}

/// What `balance uri` hashes: the path without its query.
#[must_use]
pub fn uri_key(uri: &[u8]) -> &[u8] {
    uri.split(|byte| *byte == b'?').next().unwrap_or(uri)
}

/// What `balance source` makes of an address, 4 bytes or 16 long: its words XORed. No function comes
/// after it, but `avalanche` does.
#[must_use]
pub fn source_hash(address: &[u8], avalanche: bool) -> u32 {
    let (words, _) = address.as_chunks::<4>();
    let hash = words.iter().fold(0, |hash, word| hash ^ u32::from_be_bytes(*word));
    if avalanche { full_hash(hash) } else { hash }
}

/// The ring.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Ring {
    circle: Circle<u32>,
    /// Of each server: the points of those before it in the configuration, and its own.
    points: Vec<(u32, u32)>,
    /// The points of all that are present.
    total: u32,
}

impl Ring {
    /// Puts the points of those that are present on it. Weights are at most [`MAX_WEIGHT`]; larger
    /// ones count as that.
    #[must_use]
    pub fn new(servers: &[Server]) -> Ring {
        Ring::with_point_limits(servers, |_| u32::MAX)
    }

    /// Like [`Ring::new`], but the server at each position has at most `limit(position)` of its
    /// points. HAProxy's `slowstart` adds a server's points gradually.
    #[must_use]
    pub fn with_point_limits(servers: &[Server], limit: impl Fn(usize) -> u32) -> Ring {
        let (mut circle, mut points) = (Vec::new(), Vec::new());
        let (mut before, mut total) = (0, 0);
        for (position, server) in servers.iter().enumerate() {
            let own = |weight: u32| weight.min(MAX_WEIGHT) * SCALE;
            let first = server.id.wrapping_mul(MAX_WEIGHT * SCALE);
            let present = own(server.present_weight()).min(limit(position));
            circle.extend((0..present).map(|i| (full_hash(first.wrapping_add(i)), position)));
            points.push((before, own(server.weight).min(limit(position))));
            // Servers that go down after the start stay in the sums of those behind them.
            before += own(server.weight);
            total += present;
        }
        Ring { circle: Circle::new(circle), points, total }
    }

    /// How many requests a server may have at once under `hash-balance-factor`, when all servers
    /// together have `served` without the one to be placed. `factor` is in percent of an equal load, above
    /// 100.
    ///
    /// It is the capacity of [bounded loads](super::bounded), shared out by weight. Like HAProxy it
    /// computes in 32 bits, which are too few for a remainder times more than 65536 points: that is 17
    /// servers of weight 256.
    #[must_use]
    pub fn slots(&self, server: usize, served: u32, factor: u32) -> u32 {
        let slots = served.wrapping_add(1).wrapping_mul(factor).wrapping_add(99) / 100;
        let Some((each, rest)) = slots.checked_div(self.total).zip(slots.checked_rem(self.total))
        else {
            return 0;
        };
        let (before, own) = self.points[server];
        let upto = |points: u32| points.wrapping_mul(rest) / self.total;
        let share = own * each + upto(before.wrapping_add(own)).wrapping_sub(upto(before));
        share.max(1)
    }

    /// Who gets a request under `hash-balance-factor`, when `served` says how many each server has.
    #[must_use]
    pub fn bounded(&self, hash: u32, served: &[u32], factor: u32) -> Option<usize> {
        let all = served.iter().sum();
        let fits = &mut |server: usize| served[server] < self.slots(server, all, factor);
        // Where 32 bits were too few and nobody fits, the search ends with the last point.
        let last = || Some(self.circle.get(self.circle.len().checked_sub(1)?).1);
        self.find(hash.into(), fits).or_else(last)
    }
}

impl Placement for Ring {
    fn find(&self, hash: u64, fits: &mut dyn FnMut(usize) -> bool) -> Option<usize> {
        if self.circle.len() == 0 {
            return None;
        }
        let hash = low(hash);
        let after = self.circle.at_or_after(hash);
        let before = after.checked_sub(1).unwrap_or(self.circle.len() - 1);
        let to_after = self.circle.get(after).0.wrapping_sub(hash);
        let to_before = hash.wrapping_sub(self.circle.get(before).0);
        self.circle.walk(if to_before <= to_after { before } else { after }, fits)
    }
}
