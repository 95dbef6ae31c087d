//! The order in which a client tries the servers, and its sleeps between them.

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::{Span, SpanRange};

use crate::zookeeper::{Fx, Role};

/// The extra sleep after every server has been tried (`StaticHostProvider.next`).
const SPIN_DELAY: Span = Span::secs(1);

#[derive(Debug)]
pub(super) struct Hosts {
    /// Shuffled once, then tried in rotation.
    servers: Vec<NodeId>,
    /// The last server that accepted the session, or else the first one tried.
    last: NodeId,
    /// The client does not sleep between attempts until a TCP handshake has succeeded.
    pub(super) has_connected: bool,
}

impl Hosts {
    pub(super) fn new(fx: &mut Fx<'_>) -> Hosts {
        let mut servers = Vec::new();
        for server in fx.all(Role::Server) {
            let index = fx.pick(servers.len() as u64 + 1);
            servers.insert(usize::try_from(index).unwrap_or(0), server);
        }
        Hosts { last: servers[0], servers, has_connected: false }
    }

    pub(super) fn count(&self) -> u64 {
        self.servers.len() as u64
    }

    pub(super) fn current(&self) -> NodeId {
        self.servers[0]
    }

    pub(super) fn established(&mut self) {
        self.last = self.current();
    }

    /// Moves to the next server, and returns the delay before connecting to it.
    pub(super) fn advance(&mut self, fx: &Fx<'_>) -> SpanRange {
        self.servers.rotate_left(1);
        let spin = if self.current() == self.last { SPIN_DELAY } else { Span::ZERO };
        let sleep = fx.config().reconnect_delay;
        if self.has_connected { (sleep.lo + spin..sleep.hi + spin).into() } else { spin.into() }
    }
}
