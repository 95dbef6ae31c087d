//! Raft and Paxos, without the other bundled protocols (feature `consensus`).
//!
//! ```
//! use rehearsal::consensus::RAFT;
//! use rehearsal::essentials::*;
//!
//! # #[cfg(feature = "prop")]
//! Scenarios::new(RAFT).tables("[raft]\npre_vote = true").cases(2).check();
//! ```
//!
//! [`raft::Raft`] and [`multi_paxos::MultiPaxos`] replicate any [`Machine`].

pub use rehearsal_protocols_common::append_log::AppendLog;
pub use rehearsal_protocols_common::digest;
pub use rehearsal_protocols_common::kv::KeyValue;
pub use rehearsal_protocols_common::state_machine::Machine;
pub use rehearsal_protocols_consensus::entries::{MULTI_PAXOS, PAXOS, RAFT};
pub use rehearsal_protocols_consensus::{multi_paxos, paxos, raft};
