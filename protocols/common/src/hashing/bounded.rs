//! Bounded loads: no server takes more than so many percent of its share.
//!
//! A key whose server is full goes on to the next candidate that is not (Mirrokni, Thorup & Zadimoghaddam,
//! *Consistent Hashing with Bounded Loads*, SODA 2018, section 2). With a factor of 1 + e of the average load
//! there is always room, and the cost of a server that comes or goes is O(1/e^2) moves. What the limit costs is
//! that a key's place now depends on the other keys.
//!
//! HAProxy does this with requests under way: [`super::haproxy::Ring::bounded`].

use super::{Placement, Server};

/// The most that each server may hold of `load` things: its share by weight, times `factor` percent, all
/// together rounded up once. With equal weights and a factor of 125 that is the paper's ceil(1.25 m / n) or
/// one less. 0 for those that are absent.
#[must_use]
pub fn capacities(servers: &[Server], load: u64, factor: u32) -> Vec<u64> {
    let weights = servers.iter().map(|server| u128::from(server.present_weight()));
    let total: u128 = weights.clone().sum();
    let room = (u128::from(load) * u128::from(factor)).div_ceil(100);
    let (mut before, mut capacities) = (0, Vec::with_capacity(servers.len()));
    for weight in weights {
        let until = |weight: u128| (weight * room).checked_div(total).unwrap_or(0);
        let capacity = until(before + weight) - until(before);
        capacities.push(u64::try_from(capacity).unwrap_or(u64::MAX));
        before += weight;
    }
    capacities
}

/// Places keys one after the other, given by their hashes: the server of each, or `None` where all were
/// full.
pub fn place(
    placement: &dyn Placement,
    hashes: impl IntoIterator<Item = u64>,
    capacities: &[u64],
) -> Vec<Option<usize>> {
    let mut room = capacities.to_vec();
    let mut one = |hash| {
        let server = placement.find(hash, &mut |server| room[server] > 0)?;
        room[server] -= 1;
        Some(server)
    };
    hashes.into_iter().map(&mut one).collect()
}
