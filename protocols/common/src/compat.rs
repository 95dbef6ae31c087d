//! Former names of methods, which released programs call.

use rehearsal_sim::protocol::NodeId;

use crate::ballot::Ballot;
use crate::configuration::{Configuration, Members};
use crate::retrying_client::DedupStatus;
use crate::session::{Replica, Session};
use crate::state_machine::{Machine, ReplyOf};

impl Ballot {
    #[doc(hidden)]
    pub fn words(self) -> [u64; 2] {
        self.digest_fields()
    }
}

impl Members {
    #[doc(hidden)]
    pub fn beside(self, one: NodeId) -> impl Iterator<Item = NodeId> {
        self.except(one)
    }

    #[doc(hidden)]
    pub fn always_meets(&self, other: &Members) -> bool {
        self.quorums_intersect(other)
    }
}

impl Configuration {
    #[doc(hidden)]
    pub fn everybody(&self) -> Members {
        self.all_voters()
    }

    #[doc(hidden)]
    pub fn always_meets(&self, other: &Configuration) -> bool {
        self.quorums_intersect(other)
    }
}

impl Session {
    #[doc(hidden)]
    pub fn words(&self) -> [u64; 3] {
        self.digest_fields()
    }
}

impl<M: Machine> Replica<M> {
    #[doc(hidden)]
    pub fn recall(&self, session: Session, serial: u64) -> DedupStatus<ReplyOf<M>> {
        self.lookup(session, serial)
    }
}
