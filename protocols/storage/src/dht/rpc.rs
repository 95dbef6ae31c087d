//! Messages, and requests that give up on a silent peer. Timeouts are a DHT's only failure detector.

use std::fmt;

use rehearsal_sim::kinds;
use rehearsal_sim::protocol::{self, Kinds, NodeId};
use rehearsal_sim::sorted::SortedMap;

use super::space::Id;
use super::{Fx, Timer};

#[derive(Clone, Debug)]
pub(super) enum Body {
    FindNode(Id),
    /// Nodes to ask next and, in Chord, the successors at or after the target.
    Nodes {
        closer: Vec<NodeId>,
        owners: Vec<NodeId>,
    },
    GetNeighbours,
    Neighbours {
        predecessor: Option<NodeId>,
        successors: Vec<NodeId>,
    },
    /// The sender may be the receiver's predecessor. There is no response.
    Notify,
    Ping,
    /// Keys with their values.
    Store(Vec<(u64, u64)>),
    Done,
    Fetch(u64),
    Value(Option<u64>),
    /// The sender departs, and these were its neighbours. There is no response.
    Leave {
        predecessor: Option<NodeId>,
        successors: Vec<NodeId>,
    },
}
kinds!(Body {
    FindNode,
    Nodes,
    GetNeighbours,
    Neighbours,
    Notify,
    Ping,
    Store,
    Done,
    Fetch,
    Value,
    Leave
});

impl Body {
    pub(super) fn is_response(&self) -> bool {
        matches!(self, Body::Nodes { .. } | Body::Neighbours { .. } | Body::Done | Body::Value(_))
    }
}

#[derive(Clone)]
pub(crate) struct Message {
    pub(super) id: u64,
    pub(super) body: Body,
}

impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.body.fmt(f)
    }
}

impl Kinds for Message {
    const KINDS: &'static [&'static str] = Body::KINDS;
    fn kind(&self) -> usize {
        self.body.kind()
    }
}

impl protocol::Message for Message {
    fn size(&self) -> u32 {
        let entries = match &self.body {
            Body::Nodes { closer, owners } => closer.len() + owners.len(),
            Body::Neighbours { successors, .. } | Body::Leave { successors, .. } => {
                successors.len()
            }
            Body::Store(items) => items.len(),
            _ => 0,
        };
        u32::try_from(64 + 16 * entries).unwrap_or(u32::MAX)
    }
}

/// The reason for a request.
#[derive(Clone, Copy, Debug)]
pub(super) enum Task {
    /// A step of the lookup with this ID.
    Route(u64),
    /// A check that the owner which the lookup with this ID found is alive.
    Confirm(u64),
    /// A read or write at a node that the lookup with this ID found.
    Access(u64),
    Stabilize,
    Join,
    /// The transfer of a departing node's keys to the successor at this index.
    HandOver(usize),
    Background,
}

#[derive(Debug)]
struct Pending {
    peer: NodeId,
    body: Body,
    task: Task,
    attempts: u32,
}

#[derive(Debug)]
pub(super) struct Requests {
    last_id: u64,
    pending: SortedMap<u64, Pending>,
}

impl Requests {
    pub(super) fn new(incarnation: u64) -> Requests {
        Requests { last_id: incarnation << 32, pending: SortedMap::new() }
    }

    /// A number that is unique on this node, even across restarts.
    pub(super) fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    pub(super) fn send(&mut self, peer: NodeId, body: Body, task: Task, fx: &mut Fx<'_>) {
        let id = self.next_id();
        self.transmit(id, Pending { peer, body, task, attempts: 1 }, fx);
    }

    fn transmit(&mut self, id: u64, request: Pending, fx: &mut Fx<'_>) {
        fx.send(request.peer, Message { id, body: request.body.clone() });
        fx.arm(Timer::Timeout(id), fx.config().timeout);
        self.pending.insert(id, request);
    }

    pub(super) fn complete(&mut self, id: u64, fx: &mut Fx<'_>) -> Option<Task> {
        fx.disarm(Timer::Timeout(id));
        self.pending.remove(&id).map(|request| request.task)
    }

    /// Resends a request or, after the last attempt, returns its peer and task.
    pub(super) fn time_out(&mut self, id: u64, fx: &mut Fx<'_>) -> Option<(NodeId, Task)> {
        let request = self.pending.remove(&id)?;
        if request.attempts >= fx.config().attempts {
            return Some((request.peer, request.task));
        }
        self.transmit(id, Pending { attempts: request.attempts + 1, ..request }, fx);
        None
    }
}
