//! Consensus protocols for rehearsal: Raft, Paxos and Multi-Paxos.

mod ballots;
pub mod invariants;
pub mod multi_paxos;
pub mod naive_broadcast;
pub mod paxos;
pub mod raft;

// An entry instantiates the engine, which unit tests do not need.
#[cfg(not(test))]
pub mod entries;
