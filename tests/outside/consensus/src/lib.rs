//! Adapters that run unmodified libraries from crates.io, most of them on
//! [`rehearsal::replicated_log`]. `docs/guides/outside-implementations.md` reports the results.

pub mod foca_adapter;
mod ids;
pub mod noraft_adapter;
pub mod omni;
#[cfg(not(all(target_os = "macos", target_arch = "aarch64")))]
pub mod raft_rs;
#[cfg(not(all(target_os = "macos", target_arch = "aarch64")))]
pub mod raft_rs_blocking;
pub mod search;

use ::noraft;
use rehearsal::prelude::Entry;
use rehearsal::replicated_log::ReplicatedLog;

/// The protocols that this crate adds to the bundled ones.
pub static OWN: &[Entry] = &[
    #[cfg(not(all(target_os = "macos", target_arch = "aarch64")))]
    Entry::shared::<ReplicatedLog<raft_rs::RaftRs>>(),
    Entry::shared::<ReplicatedLog<omni::Omni>>(),
    Entry::shared::<ReplicatedLog<noraft_adapter::Noraft>>(),
    #[cfg(not(all(target_os = "macos", target_arch = "aarch64")))]
    Entry::shared::<ReplicatedLog<raft_rs_blocking::RaftRsBlocking>>(),
    Entry::shared::<foca_adapter::Member>(),
];
