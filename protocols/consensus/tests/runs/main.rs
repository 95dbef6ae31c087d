//! Runs each protocol in the engine: without faults, with faults, and with its planted bugs.

mod any_target;
mod family;
mod missing_quorum;
mod multi_paxos;
mod naive_broadcast;
mod paxos;
mod raft;
