//! The events in the simulator's queue.

use super::host::State;
use super::network::MessageId;
use super::transport::SocketId;
use crate::protocol::NodeId;
use crate::time::SimTime;

/// A scheduled event. The queue stores it by value in an arena, so pushing and popping do not
/// allocate.
#[derive(Debug)]
pub(crate) enum Event<P: State> {
    /// A message arrives from the network.
    Arrive(InFlightMessage<P::Message>),
    /// A node receives a message that it sent to itself.
    ArriveSelf(SelfMessage<P::Message>),
    /// A node's timer fires.
    Timer(NodeId, P::Timer),
    /// Any event that does not depend on the protocol's types.
    Untyped(UntypedEvent),
}

/// An event that does not depend on the protocol's types.
#[derive(Clone, Copy, Debug)]
pub(crate) enum UntypedEvent {
    /// A held message reaches the end of a link, where it is forwarded, delivered or dropped.
    HopEnds(u32),
    /// A link queue finishes transmitting a message.
    Transmitted(u32),
    /// A socket's retransmission timer fires.
    Retransmit(SocketId),
    /// A socket's connect, user, idle or keepalive timeout may have expired.
    SocketTimeout(SocketId),
    /// A refusal reaches the sender of a message. The numbers are the sender's incarnation, which
    /// must still be current, and the message's correlation ID.
    Refused(MessageId, u64, u64),
    /// A reset from a killed peer reaches a node, and is ignored if its incarnation has changed.
    /// Used only when connections are not simulated.
    Reset { node: NodeId, peer: NodeId, incarnation: u64 },
    /// A `swizzle` fault starts or stops holding back one node's messages.
    Swizzle { occurrence: u32, node: NodeId, clogs: bool },
    /// A node's disk finishes a sync.
    Synced(NodeId),
    /// A node's processor finishes an input.
    Served(NodeId),
    /// A process's startup delay ends.
    Started(NodeId),
    /// The next operation of an open-loop workload arrives.
    Arrival,
    /// A user of a closed-loop workload invokes an operation.
    User(u32),
    /// A client receives the plan's timed request with this index.
    Request(NodeId, u32),
    /// A `crash-loop` fault crashes or restarts a process.
    CrashLoopStep(u32, NodeId),
    /// A fault occurrence begins.
    FaultBegins(u32),
    /// A fault occurrence ends.
    FaultEnds(u32),
    /// The supervisor restarts a process that exited, unless the node has left this incarnation.
    SupervisorRestart(NodeId, u64),
    /// The SIGTERM grace period ends for the process with this incarnation.
    GraceEnds(NodeId, u64),
    /// An occurrence of a fault restarts a process that it stopped.
    RestartStopped(u32, NodeId),
    /// A rolling restart checks whether it can stop the next process.
    Rollout(u32),
}

impl<P: State> Event<P> {
    /// The node that the event belongs to, if any.
    pub(crate) fn node(&self) -> Option<NodeId> {
        match self {
            Event::Arrive(in_flight) => Some(in_flight.msg_id.to()),
            Event::ArriveSelf(message) => Some(message.node),
            Event::Timer(id, _) => Some(*id),
            Event::Untyped(event) => event.node(),
        }
    }

    /// A description of the event, for divergence reports.
    pub(crate) fn what(&self) -> &'static str {
        match self {
            Event::Arrive(_) => "a message arrives",
            Event::ArriveSelf(_) => "a message to oneself arrives",
            Event::Timer(..) => "a timer fires",
            Event::Untyped(event) => event.what(),
        }
    }
}

impl UntypedEvent {
    fn node(&self) -> Option<NodeId> {
        match self {
            UntypedEvent::Synced(id)
            | UntypedEvent::SupervisorRestart(id, _)
            | UntypedEvent::GraceEnds(id, _)
            | UntypedEvent::RestartStopped(_, id)
            | UntypedEvent::Served(id)
            | UntypedEvent::Started(id)
            | UntypedEvent::Request(id, _)
            | UntypedEvent::CrashLoopStep(_, id) => Some(*id),
            UntypedEvent::Swizzle { node, .. } | UntypedEvent::Reset { node, .. } => Some(*node),
            UntypedEvent::Refused(msg_id, ..) => Some(msg_id.from()),
            UntypedEvent::HopEnds(_)
            | UntypedEvent::Transmitted(_)
            | UntypedEvent::Retransmit(_)
            | UntypedEvent::SocketTimeout(_)
            | UntypedEvent::Arrival
            | UntypedEvent::User(_)
            | UntypedEvent::Rollout(_)
            | UntypedEvent::FaultBegins(_)
            | UntypedEvent::FaultEnds(_) => None,
        }
    }

    fn what(&self) -> &'static str {
        match self {
            UntypedEvent::HopEnds(_) => "a message reaches a network hop",
            UntypedEvent::Transmitted(_) => "a link has sent a message",
            UntypedEvent::Retransmit(_) | UntypedEvent::SocketTimeout(_) => {
                "a connection timer fires"
            }
            UntypedEvent::Reset { .. } => "a connection is reset",
            UntypedEvent::Refused(..) => "a message was refused",
            UntypedEvent::Swizzle { .. } => "a clog begins or ends",
            UntypedEvent::Synced(_) => "a sync ends",
            UntypedEvent::Served(_) => "a processor finishes an input",
            UntypedEvent::Started(_) => "a process is ready",
            UntypedEvent::CrashLoopStep(..) => "a crash loop continues",
            UntypedEvent::Arrival | UntypedEvent::Request(..) => "an operation arrives",
            UntypedEvent::User(_) => "a user calls",
            UntypedEvent::FaultBegins(_) => "a fault begins",
            UntypedEvent::FaultEnds(_) => "a fault ends",
            UntypedEvent::SupervisorRestart(..) => "a supervisor restarts a process",
            UntypedEvent::GraceEnds(..) => "a grace period ends",
            UntypedEvent::RestartStopped(..) => "a stopped process restarts",
            UntypedEvent::Rollout(_) => "a rolling restart continues",
        }
    }
}

/// A message in flight. The original and its duplicate are separate values.
#[derive(Debug)]
pub(crate) struct InFlightMessage<M> {
    pub(crate) msg_id: MessageId,
    pub(crate) sent: SimTime,
    /// Taken when the message arrives.
    pub(crate) body: Option<M>,
}

impl<M> InFlightMessage<M> {
    pub(crate) fn body(&self) -> &M {
        self.body.as_ref().expect("the message has not arrived yet")
    }
}

/// A message from a node to itself. It is dropped if the process ends before it arrives.
#[derive(Debug)]
pub(crate) struct SelfMessage<M> {
    pub(crate) node: NodeId,
    pub(crate) incarnation: u64,
    pub(crate) body: M,
}
