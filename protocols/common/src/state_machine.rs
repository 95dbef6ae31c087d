//! The interface between a consensus protocol and the state machine that it replicates.
//!
//! A protocol that is generic over [`Machine`] can replicate a key-value store, a lock service or a
//! queue. The state machine must be deterministic, so `apply` has no access to the node's
//! `Effects`. If it could read the clock, a random number or the node ID, replicas that apply the
//! same log would diverge.

use std::fmt::Debug;
use std::hash::Hash;

use rehearsal_sim::service::{Sequential, Service};

/// A deterministic state machine that implements a [`Service`].
pub trait Machine: Clone + Debug + Default + Eq + Hash + 'static {
    /// The operations and replies that applications see.
    type Service: Service;

    /// The catalog name of Raft with this state machine.
    const RAFT: &'static str;

    /// The catalog name of Multi-Paxos with this state machine.
    const MULTI_PAXOS: &'static str;

    /// Applies an operation and returns its reply.
    fn apply(&mut self, operation: &OperationOf<Self>) -> ReplyOf<Self>;

    /// Evaluates a read-only operation. Returns `None` for any other operation, which is the
    /// default.
    fn read(&self, _operation: &OperationOf<Self>) -> Option<ReplyOf<Self>> {
        None
    }

    /// A stable [`digest`](crate::digest) of an operation. Invariant monitors use it to compare the
    /// logs of different replicas.
    fn digest(operation: &OperationOf<Self>) -> u64;

    /// The size of a snapshot of this state, in bytes.
    fn snapshot_size(&self) -> u64 {
        64
    }

    /// The encoded size of an operation, in bytes.
    fn size(_operation: &OperationOf<Self>) -> u32 {
        24
    }

    /// The number of application values in this state, for `value_size`. Not a stable API.
    #[doc(hidden)]
    fn stored_values(&self) -> u64 {
        0
    }

    /// Like [`Machine::stored_values`], for an operation. Not a stable API.
    #[doc(hidden)]
    fn values_in_operation(operation: &OperationOf<Self>) -> u64 {
        u64::from(!<Self::Service as Service>::Model::is_read(operation))
    }

    /// Like [`Machine::stored_values`], for a reply. Not a stable API.
    #[doc(hidden)]
    fn values_in_reply(_reply: &ReplyOf<Self>) -> u64 {
        0
    }
}

/// The operation type of a state machine.
pub type OperationOf<M> = <<M as Machine>::Service as Service>::Operation;
/// The reply type of a state machine.
pub type ReplyOf<M> = <<M as Machine>::Service as Service>::Reply;
