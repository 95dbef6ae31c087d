//! What can come next.

use super::host::State;
use super::network::Address;
use super::transport::SocketId;
use crate::protocol::NodeId;
use crate::time::SimTime;

/// One pending event, with all that it needs: it lies in the queue's arena by value, so that neither
/// scheduling nor popping one allocates.
#[derive(Debug)]
pub(crate) enum Event<P: State> {
    /// A copy of a message arrives.
    Arrive(Flight<P::Message>),
    /// A message to oneself arrives.
    ArriveSelf(SelfMessage<P::Message>),
    /// A node's timer rings.
    Ring(NodeId, P::Timer),
    /// Something happens that does not depend on the protocol's types.
    Due(Due),
}

/// An event that does not depend on the protocol's types.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Due {
    /// A copy that is aside reaches a place, or is seen to be corrupt.
    Parcel(u32),
    /// A wire has sent a copy.
    Wire(u32),
    /// A socket's retransmission timer fires.
    Retransmit(SocketId),
    /// A socket's connect, user, idle or keepalive timeout may have expired.
    SocketTimeout(SocketId),
    /// The sender of a copy hears that it was turned away, if it is in the same incarnation, with what
    /// is quoted of the message.
    Refused(Address, u64, u64),
    /// Without connections, a reset from a killed peer reaches a node, if it is in this incarnation.
    Reset { node: NodeId, peer: NodeId, incarnation: u64 },
    /// A fault that clogs nodes one by one begins with one of them, or ends.
    Swizzle { strike: u32, node: NodeId, clogs: bool },
    /// A node's disk finishes a sync.
    Synced(NodeId),
    /// A node's processor is done with an input.
    Served(NodeId),
    /// A process that took its time is ready to boot.
    Started(NodeId),
    /// The next operation of an open loop.
    Arrival,
    /// A user of a closed loop calls.
    User(u32),
    /// A process in a loop of crashes crashes, or starts again.
    LoopTurns(u32, NodeId),
    /// A fault of the plan begins.
    FaultBegins(u32),
    /// A fault of the plan ends.
    FaultEnds(u32),
    /// A process that ended itself is started again, unless it was before. With its incarnation.
    StartAgain(NodeId, u64),
    /// The grace period of a process, given with its incarnation, ends.
    GraceEnds(NodeId, u64),
    /// An occurrence of a fault restarts a process that it stopped.
    RestartStopped(u32, NodeId),
    /// A rolling restart checks whether it can stop the next process.
    Rollout(u32),
}

impl<P: State> Event<P> {
    /// The node that it happens on.
    pub(crate) fn node(&self) -> Option<NodeId> {
        match self {
            Event::Arrive(flight) => Some(flight.at.to()),
            Event::ArriveSelf(message) => Some(message.node),
            Event::Ring(id, _) => Some(*id),
            Event::Due(due) => due.node(),
        }
    }

    /// What happens, for people.
    pub(crate) fn what(&self) -> &'static str {
        match self {
            Event::Arrive(_) => "a message arrives",
            Event::ArriveSelf(_) => "a message to oneself arrives",
            Event::Ring(..) => "a timer fires",
            Event::Due(due) => due.what(),
        }
    }
}

impl Due {
    fn node(&self) -> Option<NodeId> {
        match self {
            Due::Synced(id)
            | Due::StartAgain(id, _)
            | Due::GraceEnds(id, _)
            | Due::RestartStopped(_, id)
            | Due::Served(id)
            | Due::Started(id)
            | Due::LoopTurns(_, id) => Some(*id),
            Due::Swizzle { node, .. } | Due::Reset { node, .. } => Some(*node),
            Due::Refused(at, ..) => Some(at.from()),
            Due::Parcel(_)
            | Due::Wire(_)
            | Due::Retransmit(_)
            | Due::SocketTimeout(_)
            | Due::Arrival
            | Due::User(_)
            | Due::Rollout(_)
            | Due::FaultBegins(_)
            | Due::FaultEnds(_) => None,
        }
    }

    fn what(&self) -> &'static str {
        match self {
            Due::Parcel(_) => "a message reaches a network hop",
            Due::Wire(_) => "a link has sent a message",
            Due::Retransmit(_) | Due::SocketTimeout(_) => "a connection timer fires",
            Due::Reset { .. } => "a connection is reset",
            Due::Refused(..) => "a message was refused",
            Due::Swizzle { .. } => "a clog begins or ends",
            Due::Synced(_) => "a sync ends",
            Due::Served(_) => "a processor finishes an input",
            Due::Started(_) => "a process is ready",
            Due::LoopTurns(..) => "a crash loop continues",
            Due::Arrival => "an operation arrives",
            Due::User(_) => "a user calls",
            Due::FaultBegins(_) => "a fault begins",
            Due::FaultEnds(_) => "a fault ends",
            Due::StartAgain(..) => "a supervisor restarts a process",
            Due::GraceEnds(..) => "a grace period ends",
            Due::RestartStopped(..) => "a stopped process restarts",
            Due::Rollout(_) => "a rolling restart continues",
        }
    }
}

/// A copy of a message under way.
#[derive(Debug)]
pub(crate) struct Flight<M> {
    pub(crate) at: Address,
    pub(crate) sent: SimTime,
    /// Until it arrives.
    pub(crate) body: Option<M>,
}

impl<M> Flight<M> {
    /// What it says.
    pub(crate) fn body(&self) -> &M {
        self.body.as_ref().expect("the message has not arrived yet")
    }
}

/// A message of a node to itself; it dies with the process.
#[derive(Debug)]
pub(crate) struct SelfMessage<M> {
    pub(crate) node: NodeId,
    pub(crate) incarnation: u64,
    pub(crate) body: M,
}
