//! The service: an application sends a request, and it is served or it is not.

use std::fmt;

use rehearsal_sim::service::{Ask, Operation, Sequential, Service};

/// The only operation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Request {
    /// What it is about: a URI, a user, a source address.
    pub key: u64,
    /// How many bytes are sent with it: an upload, a form. None where the workload has no `size`.
    pub size: u32,
}

impl fmt::Debug for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "request({})", self.key)
    }
}

impl Operation for Request {
    const KINDS: &'static [&'static str] = &["request"];
    fn kind(&self) -> usize {
        0
    }
    fn object(&self) -> u64 {
        self.key
    }
}

/// Requests have no effect that another could see.
#[derive(Clone, Copy, Debug)]
pub enum Requests {}

impl Service for Requests {
    type Operation = Request;
    type Reply = ();
    type Model = Requests;
    fn compose(ask: &Ask) -> Request {
        let size = ask.size.unwrap_or(0);
        Request { key: ask.key, size: u32::try_from(size).unwrap_or(u32::MAX) }
    }
}

impl Sequential for Requests {
    type Operation = Request;
    type Reply = ();
    type State = ();
    fn initial() {}
    fn apply((): &(), _: &Request) -> ((), ()) {
        ((), ())
    }
    fn is_read(_: &Request) -> bool {
        true
    }
}
