//! Request correlation, timeouts and deadlines.
//!
//! Kafka opens several sockets between two processes, so that a long poll does not block a
//! heartbeat. The engine has one connection per pair of nodes, which these sockets share as lanes.

use std::sync::Arc;

use rehearsal_sim::protocol::{ConnectionEvent, Input, NodeId};
use rehearsal_sim::time::{LocalTime, Span};

use super::api::{Error, Request, Response};
use super::config::Acks;
use super::message::Frame;
use super::{Fx, Kafka, Message, Timer};

/// The shortest backoff or long poll, so that retries on a zero-latency link let time advance.
pub(super) const MIN_WAIT: Span = Span::millis(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Lane {
    Data,
    Metadata,
    Coordinator,
    Heartbeat,
    AlterPartition,
    Markers,
}

/// A broker handles the requests of one socket one at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Socket {
    pub(super) node: NodeId,
    incarnation: u64,
    client: u32,
    lane: Lane,
    /// The number of earlier disconnections from this peer.
    generation: u64,
}

/// Identifies a request and its sender. The response repeats it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Header {
    pub(super) socket: Socket,
    pub(super) correlation_id: u64,
}

impl Header {
    pub(super) fn respond(self, response: Response, fx: &mut Fx<'_>) {
        fx.send(self.socket.node, Message(Frame::Response(self, Arc::new(response))));
    }
}

/// An input for the producers and consumers of a node. Each ignores the inputs of the others.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ClientInput(Signal);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Signal {
    Response(Header, Arc<Response>),
    Deadline(u32),
    Disconnected(NodeId),
}

impl ClientInput {
    /// Converts a response or a client's timer.
    pub fn from_input(input: Input<Kafka>) -> Option<Self> {
        match input {
            Input::Message { body: Message(Frame::Response(header, response)), .. } => {
                Some(ClientInput(Signal::Response(header, response)))
            }
            Input::Timer(Timer::Deadline(client)) => Some(ClientInput(Signal::Deadline(client))),
            _ => None,
        }
    }

    pub(super) fn disconnected(&self) -> Option<NodeId> {
        if let Signal::Disconnected(peer) = self.0 { Some(peer) } else { None }
    }

    /// Converts the end of a connection.
    pub fn from_connection(peer: NodeId, event: ConnectionEvent) -> Option<Self> {
        (event != ConnectionEvent::Established).then_some(ClientInput(Signal::Disconnected(peer)))
    }
}

/// One timer for any number of deadlines. Its owner checks them all after every input.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Alarm {
    client: u32,
    armed: Option<LocalTime>,
}

impl Alarm {
    /// Whether `deadline` has passed. If not, the timer will fire by then.
    #[inline]
    pub(super) fn is_due(&mut self, deadline: LocalTime, fx: &mut Fx<'_>) -> bool {
        if deadline > fx.now() && self.armed.is_none_or(|armed| deadline < armed) {
            self.armed = Some(deadline);
            fx.arm(Timer::Deadline(self.client), deadline.since(fx.now()));
        }
        deadline <= fx.now()
    }

    /// Whether `deadline` and all later ones can be skipped, because the timer fires by then.
    pub(super) fn covers(&self, deadline: LocalTime, fx: &Fx<'_>) -> bool {
        deadline > fx.now() && self.armed.is_some_and(|armed| armed <= deadline)
    }

    /// Whether a periodic task that ran at `last` is due. If so, this starts its next period.
    pub(super) fn every(&mut self, period: Span, last: &mut LocalTime, fx: &mut Fx<'_>) -> bool {
        let period = period.max(MIN_WAIT);
        let is_due = *last + period <= fx.now();
        if is_due {
            *last = fx.now();
        }
        self.is_due(*last + period, fx);
        is_due
    }

    pub(super) fn fired(&mut self) {
        self.armed = None;
    }
}

/// An outgoing request.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Call {
    pub(super) to: NodeId,
    pub(super) header: Header,
    pub(super) request: Arc<Request>,
    deadline: LocalTime,
}

/// The requests that a client, or a broker acting as one, has in flight.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Network {
    pub(super) alarm: Alarm,
    in_flight: Vec<Call>,
    /// [`Socket::generation`] by peer.
    generations: Vec<u64>,
    sent: u64,
}

impl Network {
    pub(super) fn new(client: u32) -> Network {
        Network { alarm: Alarm { client, armed: None }, ..Network::default() }
    }

    pub(super) fn send(
        &mut self,
        to: NodeId,
        lane: Lane,
        request: Request,
        timeout: Span,
        fx: &mut Fx<'_>,
    ) -> Header {
        self.sent += 1;
        let (node, incarnation, client) = (fx.me(), fx.incarnation(), self.alarm.client);
        let socket = Socket { node, incarnation, client, lane, generation: *self.generation(to) };
        let header = Header { socket, correlation_id: self.sent };
        let request = Arc::new(request);
        fx.send(to, Message(Frame::Request(header, request.clone())));
        if !matches!(*request, Request::Produce { acks: Acks::None, .. }) {
            let deadline = fx.now() + timeout;
            self.alarm.is_due(deadline, fx);
            self.in_flight.push(Call { to, header, request, deadline });
        }
        header
    }

    pub(super) fn calls(&self, lane: Lane) -> impl Iterator<Item = &Call> {
        self.in_flight.iter().filter(move |call| call.header.socket.lane == lane)
    }

    pub(super) fn is_idle(&self, lane: Lane) -> bool {
        self.calls(lane).next().is_none()
    }

    /// The number of unanswered produce or fetch requests to a broker.
    pub(super) fn load(&self, broker: NodeId) -> usize {
        self.calls(Lane::Data).filter(|call| call.to == broker).count()
    }

    /// Returns the calls that `input` completes, or `None` if it belongs to another client.
    pub(super) fn receive(
        &mut self,
        input: &ClientInput,
        fx: &mut Fx<'_>,
    ) -> Option<Vec<(Call, Arc<Response>)>> {
        match &input.0 {
            Signal::Response(header, response) => {
                let index = self.in_flight.iter().position(|call| call.header == *header)?;
                Some(vec![(self.in_flight.remove(index), response.clone())])
            }
            Signal::Disconnected(peer) => Some(self.fail(*peer, Error::Disconnected)),
            Signal::Deadline(client) if *client == self.alarm.client => {
                self.alarm.fired();
                let mut failed = Vec::new();
                while let Some(call) =
                    self.in_flight.iter().find(|call| self.alarm.is_due(call.deadline, fx))
                {
                    fx.close(call.to);
                    failed.extend(self.fail(call.to, Error::RequestTimedOut));
                }
                Some(failed)
            }
            Signal::Deadline(_) => None,
        }
    }

    /// Abandons all requests and deadlines.
    pub(super) fn close(&mut self, fx: &mut Fx<'_>) {
        self.in_flight.clear();
        fx.disarm(Timer::Deadline(self.alarm.client));
    }

    fn fail(&mut self, peer: NodeId, error: Error) -> Vec<(Call, Arc<Response>)> {
        *self.generation(peer) += 1;
        let failed = self.in_flight.extract_if(.., |call| call.to == peer);
        failed.map(|call| (call, Arc::new(Response::Failed(error)))).collect()
    }

    fn generation(&mut self, peer: NodeId) -> &mut u64 {
        self.generations.resize(self.generations.len().max(peer.index() + 1), 0);
        &mut self.generations[peer.index()]
    }
}
