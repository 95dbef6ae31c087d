//! The service: `get(key)`, whose answer never changes.

use std::fmt;

use rehearsal_protocols_common::digest;
use rehearsal_sim::service::{Ask, Operation, Sequential, Service};

/// The only operation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Get {
    /// The key whose value is wanted.
    pub key: u64,
}

impl fmt::Debug for Get {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "get({})", self.key)
    }
}

impl Operation for Get {
    const KINDS: &'static [&'static str] = &["get"];
    fn kind(&self) -> usize {
        0
    }
    fn object(&self) -> u64 {
        self.key
    }
}

/// What is stored under a key, wherever the caches load it from.
#[must_use]
pub(super) fn stored(key: u64) -> u64 {
    digest::of(&[key, 0]) >> 32
}

/// `get(key)` gives what is stored under the key.
#[derive(Clone, Copy, Debug)]
pub enum GetService {}

impl Service for GetService {
    type Operation = Get;
    type Reply = u64;
    type Model = GetModel;
    fn compose(ask: &Ask) -> Get {
        Get { key: ask.key }
    }
}

/// The sequential specification: values do not change.
#[derive(Clone, Copy, Debug)]
pub enum GetModel {}

impl Sequential for GetModel {
    type Operation = Get;
    type Reply = u64;
    type State = ();
    fn initial() {}
    fn apply((): &(), operation: &Get) -> ((), u64) {
        ((), stored(operation.key))
    }
    fn is_read(_: &Get) -> bool {
        true
    }
}
