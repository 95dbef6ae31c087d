//! The bundled protocols of rehearsal, as deterministic state machines.
//!
//! Each protocol family is a crate of its own. This crate re-exports them and lists every protocol in
//! the [`catalog`]. [`parts`] has reusable components, and [`events`] has event types that several
//! protocols share so that the same invariants check them all. The code is meant to be read beside
//! the papers that it cites, and uses their names.
//!
//! A bundled protocol imports from `rehearsal_sim::authoring` and the other modules of that crate,
//! and each of its invariants cites a source. Declare its entry with `Entry::shared`, and put its
//! tests in its family's `tests/runs/` folder. `CONTRIBUTING.md` lists the other steps.

pub mod catalog;

pub use rehearsal_protocols_balancing::{key_placement, load_balancing, services};
pub use rehearsal_protocols_basics::{canary, clock_sync, lessons, ping, transfer};
pub use rehearsal_protocols_common::events;
pub use rehearsal_protocols_consensus::{invariants, multi_paxos, naive_broadcast, paxos, raft};
pub use rehearsal_protocols_coordination::{bank, controller, lock};
pub use rehearsal_protocols_messaging::{kafka, work_queue};
pub use rehearsal_protocols_storage::{counter, primary_backup, shared_set};
pub use rehearsal_protocols_streaming::{chandy_lamport, dataflow};

/// Reusable components of protocols.
pub mod parts {
    pub use rehearsal_protocols_common::{
        append_log, ballot, configuration, detector, digest, disk, gossiper, hashing, kv,
        leader_client, quorum, retry, retrying_client, roles, session, state_machine, station,
        swim,
    };
    pub use rehearsal_protocols_streaming::{sketches, windowing};

    // Former names, kept for compatibility.
    #[doc(hidden)]
    pub use self::{
        leader_client as seeker, retry as patience, retrying_client as clerk,
        state_machine as machine,
    };
}
