//! Sketches: answers about a stream that is too long to remember, from a few kilobytes.
//!
//! **Problem.** How many different visitors were there, how often did this one come, was he here before, what
//! does a typical click look like? An exact answer takes memory for every visitor, and sending it to whoever
//! adds up takes as many bytes. **Idea.** Keep what hashes and chance leave, and know how wrong it may be.
//!
//! | | question | memory | how wrong |
//! |---|---|---|---|
//! | [`HyperLogLog`] | how many different ones? | a byte for each of m registers | standard deviation 1.04 / sqrt(m) |
//! | [`CountMin`] | how often this one? | 8 bytes for each of width x depth counters | never too few; more than e/width of all items too many with probability e^-depth |
//! | [`Bloom`] | was this one there? | m bits | never a wrong no; a wrong yes with probability (1 - e^(-kn/m))^k |
//! | [`Reservoir`] | what do they look like? | k items | each item is there with probability k/n |
//!
//! The first three can be merged: of two halves of a stream they give, to the bit, what they would have given
//! for all of it. So each worker keeps its own, and sketches travel instead of items.
//!
//! **What breaks without it.** Numbers of different visitors do not add up: whoever was seen by two workers
//! counts twice. And a bound holds for one question that was asked in advance, not for the largest error among
//! all that could be asked.
//!
//! The numbers of the table are asserted over many seeds by `rehearsal validate sketches`. Estimates are floats:
//! they are told, and nothing of a run may depend on them.

mod bloom;
mod count_min;
mod hyperloglog;
mod reservoir;

pub use bloom::Bloom;
pub use count_min::CountMin;
pub use hyperloglog::HyperLogLog;
pub use reservoir::Reservoir;

use rehearsal_protocols_common::hashing::functions::murmur3_128;

/// Two independent hashes of an item. Sketches that are to be merged need the same seed.
fn hashes(item: &[u8], seed: u32) -> [u64; 2] {
    murmur3_128(item, seed)
}

/// The place of a hash among so many.
fn place(hash: u64, among: usize) -> usize {
    let place = rehearsal_sim::random::scale(hash, among as u64);
    usize::try_from(place).expect("it is below a usize")
}
