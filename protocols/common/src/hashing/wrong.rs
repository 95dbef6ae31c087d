//! What is sometimes taught as consistent hashing, and is not. For lessons, and for the tests that tell the
//! difference: nothing else may use it.

use super::{Placement, Server};

/// "Consistent hashing: C(x) = (h(x) + d) mod p, with p servers": a shift changes nothing about a remainder.
/// It is [`modulo`](super::modulo), and like that it moves three quarters of the keys when one of four
/// servers leaves. It lacks the ring.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ShiftedModulo {
    present: Vec<usize>,
    shift: u64,
}

impl ShiftedModulo {
    /// Of these servers, which have no weights here; `shift` is the formula's d.
    #[must_use]
    pub fn new(servers: &[Server], shift: u64) -> ShiftedModulo {
        let present = (0..servers.len()).filter(|position| servers[*position].present).collect();
        ShiftedModulo { present, shift }
    }
}

impl Placement for ShiftedModulo {
    fn find(&self, hash: u64, fits: &mut dyn FnMut(usize) -> bool) -> Option<usize> {
        let shifted = hash.wrapping_add(self.shift);
        let first = shifted.checked_rem(self.present.len() as u64)?;
        let (before, after) = self.present.split_at(usize::try_from(first).unwrap_or_default());
        after.iter().chain(before).copied().find(|server| fits(*server))
    }
}

/// "A hash function: h(x) = x mod p": no hash function, as it keeps every pattern of the keys. If they are
/// multiples of the number of servers, one server gets them all.
#[must_use]
pub fn identity(key: u64) -> u64 {
    key
}
