//! What applications may call: an audit, which is a snapshot.

use std::fmt;

use rehearsal_sim::service::{Ask, Operation, Sequential, Service};
use rehearsal_sim::simulation::Digest;

/// The only operation: how much money is there? Each question is an object of its own.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Audit {
    /// Which question this is.
    pub serial: u64,
}

impl fmt::Debug for Audit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("audit")
    }
}

impl Operation for Audit {
    const KINDS: &'static [&'static str] = &["audit"];
    fn kind(&self) -> usize {
        0
    }
    fn object(&self) -> u64 {
        self.serial
    }
}

/// How much more the snapshot has than there is: nothing, unless something is wrong.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Surplus(pub i64);

impl fmt::Debug for Surplus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            0 => f.write_str("all of it"),
            more @ 1.. => write!(f, "{more} too much"),
            less => write!(f, "{} too little", less.unsigned_abs()),
        }
    }
}

/// The service.
#[derive(Clone, Copy, Debug)]
pub enum Audits {}

impl Service for Audits {
    type Operation = Audit;
    type Reply = Surplus;
    type Model = AuditModel;
    // Every snapshot that is open is a part of what each process writes down.
    const STARTS_CLOSED: bool = true;
    fn compose(ask: &Ask) -> Audit {
        Audit { serial: ask.serial }
    }
    fn digest(reply: &Surplus, digest: &mut Digest) {
        digest.word(reply.0.cast_unsigned());
    }
}

/// The sequential specification: money is neither made nor lost.
#[derive(Clone, Copy, Debug)]
pub enum AuditModel {}

impl Sequential for AuditModel {
    type Operation = Audit;
    type Reply = Surplus;
    type State = ();
    fn initial() {}
    fn apply((): &(), _: &Audit) -> ((), Surplus) {
        ((), Surplus(0))
    }
    fn is_read(_: &Audit) -> bool {
        true
    }
}
