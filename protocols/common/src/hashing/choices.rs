//! The power of d choices: a key has d servers to choose from and goes to the least loaded.
//!
//! With one choice the fullest of n servers that hold n keys has about ln n / ln ln n of them, with two only
//! ln ln n / ln 2, and more choices gain little (Azar, Broder, Karlin & Upfal, *Balanced Allocations*,
//! SIAM Journal on Computing 29(1), 1999). To find a key again one has to ask all d, or remember the choice.

use crate::digest;

/// The servers among which the key with this hash can choose: `choices` of `servers`, by as many hash
/// functions. They may coincide.
pub fn choices(hash: u64, servers: u64, choices: u64) -> impl Iterator<Item = usize> {
    let choose = move |which| (digest::of(&[hash, which]) % servers.max(1)).try_into();
    (0..choices).filter_map(move |which| choose(which).ok())
}

/// The least loaded of them, the first of equals; `loads` has a number for each server.
#[must_use]
pub fn least_loaded(loads: &[u64], candidates: impl Iterator<Item = usize>) -> Option<usize> {
    candidates.min_by_key(|server| loads[*server])
}
