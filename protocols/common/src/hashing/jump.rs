//! Jump consistent hash: no table at all, and even shares.
//!
//! A key draws, from a generator seeded with itself, at which numbers of buckets it would have moved into
//! the newest one; the last of these jumps tells where it is (Lamping & Veach, *A Fast, Minimal Memory,
//! Consistent Hash Algorithm*, arXiv:1406.2294, Figure 1). The price is that buckets are numbers: only the
//! last one can go without leaving a hole.

use super::{Placement, Server};
use crate::digest;

/// The bucket of a key among `buckets`, of which there must be one at least.
///
/// The paper's code computes in double precision. So does this: a division and a product are the same to
/// the last bit on every machine.
#[must_use]
pub fn jump(mut key: u64, buckets: u32) -> u32 {
    let (mut bucket, mut next) = (0, 0);
    while next < u64::from(buckets) {
        bucket = next;
        key = key.wrapping_mul(2_862_933_555_777_941_757).wrapping_add(1);
        let draw = (key >> 33) + 1;
        #[allow(
            clippy::cast_precision_loss,
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss
        )]
        let landing = ((bucket + 1) as f64 * (f64::from(1_u32 << 31) / draw as f64)) as u64;
        next = landing;
    }
    u32::try_from(bucket).expect("it is below the number of buckets")
}

/// How often a key that fell on an absent server is drawn again before the search goes on in order.
const DRAWS: u64 = 64;

/// Servers as buckets: one for each unit of weight, in the order of the list.
///
/// A server at the end may be taken off the list, and new ones are put there. One in the middle is marked
/// as absent: it keeps its buckets, and its keys are drawn once more until they fall on another, so that no
/// other key moves.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Jump {
    buckets: Vec<usize>,
    present: Vec<bool>,
}

impl Jump {
    /// Of these servers.
    #[must_use]
    pub fn new(servers: &[Server]) -> Jump {
        let of = |(position, server): (usize, &Server)| (0..server.weight).map(move |_| position);
        Jump {
            buckets: servers.iter().enumerate().flat_map(of).collect(),
            present: servers.iter().map(|server| server.present).collect(),
        }
    }
}

impl Placement for Jump {
    fn find(&self, hash: u64, fits: &mut dyn FnMut(usize) -> bool) -> Option<usize> {
        let count = u32::try_from(self.buckets.len()).ok().filter(|count| *count > 0)?;
        let mut fits = |server: usize| self.present[server] && fits(server);
        let mut key = hash;
        for draw in 0..DRAWS {
            let server = self.buckets[jump(key, count) as usize];
            if fits(server) {
                return Some(server);
            }
            key = digest::mix(hash, draw);
        }
        // Where few are left, draws may miss them for ever.
        let first = jump(key, count) as usize;
        let (before, after) = self.buckets.split_at(first);
        after.iter().chain(before).copied().find(|server| fits(*server))
    }
}
