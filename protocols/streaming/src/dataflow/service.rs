//! What applications may call: a look at the results.

use std::fmt;

use rehearsal_sim::service::{Ask, Operation, Sequential, Service};

/// The only operation: what is known of this key?
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Lookup {
    /// The key.
    pub key: u64,
    /// Which question this is; each is an object of its own.
    pub serial: u64,
}

impl fmt::Debug for Lookup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "lookup({})", self.key)
    }
}

impl Operation for Lookup {
    const KINDS: &'static [&'static str] = &["lookup"];
    fn kind(&self) -> usize {
        0
    }
    fn object(&self) -> u64 {
        self.serial
    }
}

/// The last result of a key, 0 where there is none. Results are late by nature, so any is a legal answer,
/// and all of them are equal to the model; whether they are right the oracle judges at the end.
#[derive(Clone, Copy)]
pub struct Found(pub i64);

impl fmt::Debug for Found {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}
impl PartialEq for Found {
    fn eq(&self, _: &Found) -> bool {
        true
    }
}
impl Eq for Found {}
impl PartialOrd for Found {
    fn partial_cmp(&self, other: &Found) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}
impl Ord for Found {
    fn cmp(&self, _: &Found) -> std::cmp::Ordering {
        std::cmp::Ordering::Equal
    }
}
impl std::hash::Hash for Found {
    fn hash<H: std::hash::Hasher>(&self, _: &mut H) {}
}

/// Looks results up.
#[derive(Clone, Copy, Debug)]
pub enum Results {}

impl Service for Results {
    type Operation = Lookup;
    type Reply = Found;
    type Model = ResultsModel;
    fn compose(ask: &Ask) -> Lookup {
        Lookup { key: ask.key, serial: ask.serial }
    }
    fn digest(reply: &Found, digest: &mut rehearsal_sim::simulation::Digest) {
        digest.word(reply.0.cast_unsigned());
    }
}

/// The sequential specification: there is no state.
#[derive(Clone, Copy, Debug)]
pub enum ResultsModel {}

impl Sequential for ResultsModel {
    type Operation = Lookup;
    type Reply = Found;
    type State = ();
    fn initial() {}
    fn apply((): &(), _: &Lookup) -> ((), Found) {
        ((), Found(0))
    }
    fn is_read(_: &Lookup) -> bool {
        true
    }
}
