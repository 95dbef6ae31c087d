//! The sockets of one process, and their exchange with the engine.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::net::SocketAddr;

use rehearsal_sim::effects::Effects;
use rehearsal_sim::protocol::{ConnectionEvent, NodeId, StreamId};
use rehearsal_sim::time::Span;

use super::address::{Hosts, Ports, Route, ip_of, receives, seen_by};
use super::connection::{Action, Connection, End};
use super::frame::{Datagram, Frame, client_port, stream_number};
use super::mailbox::Mailbox;
use super::waiters::Waiters;
use crate::host::{Engine, Timer, lock};
use crate::session::Session;

/// The payload of a TCP segment on Ethernet.
const SEGMENT: usize = 1460;
/// Above zero, so that time passes while a program talks to itself.
const LOOPBACK_LATENCY: Span = Span::micros(20);

/// A request that waits for the end of the step.
#[derive(Debug)]
pub(super) enum Output {
    Listen(u16),
    StopListening(u16),
    Stream(NodeId, End, Action),
    Datagram(NodeId, Frame),
}

#[derive(Debug)]
pub(super) struct Listener {
    local: SocketAddr,
    pub(super) backlog: VecDeque<End>,
    pub(super) acceptors: Waiters,
}

#[derive(Debug)]
pub(crate) struct Net {
    pub(super) hosts: Hosts,
    pub(super) tcp_ports: Ports,
    pub(super) udp_ports: Ports,
    pub(super) listeners: BTreeMap<u16, Listener>,
    pub(super) connections: BTreeMap<End, Connection>,
    pub(super) mailboxes: BTreeMap<u16, Mailbox>,
    pub(super) out: Vec<Output>,
    /// What the node has sent to itself. A timer is armed while this is not empty.
    loopback: Vec<Output>,
    serial: u64,
}

impl Net {
    pub(crate) fn boot<P: Engine>(servers: u32, clients: u32, fx: &Effects<'_, P>) -> Net {
        let (me, incarnation) = (fx.me(), fx.incarnation());
        Net {
            hosts: Hosts { me, servers, clients },
            tcp_ports: Ports::new(me, incarnation),
            udp_ports: Ports::new(me, incarnation),
            listeners: BTreeMap::new(),
            connections: BTreeMap::new(),
            mailboxes: BTreeMap::new(),
            out: Vec::new(),
            loopback: Vec::new(),
            serial: incarnation << 28,
        }
    }

    pub(super) fn listen(&mut self, local: SocketAddr) {
        let listener = Listener { local, backlog: VecDeque::new(), acceptors: Waiters::default() };
        self.listeners.insert(local.port(), listener);
        if receives(local, ip_of(self.hosts.me)) {
            self.out.push(Output::Listen(local.port()));
        } else if let Some(session) = Session::try_current() {
            lock(&session.local_listeners).insert((self.hosts.me, local.port()), local);
        }
    }

    pub(super) fn stop_listening(&mut self, port: u16) {
        self.out.push(Output::StopListening(port));
        let backlog = self.listeners.remove(&port).into_iter().flat_map(|it| it.backlog);
        for connection in backlog.filter_map(|end| self.connections.remove(&end)) {
            connection.request(Action::Reset, &mut self.out);
        }
    }

    /// Starts a handshake.
    pub(super) fn connect(&mut self, local: SocketAddr, to: SocketAddr) -> io::Result<End> {
        let Route { peer, from, to } = self.hosts.route(local, to)?;
        self.serial += 1;
        let number = stream_number(self.serial, from.port());
        let end = End { stream: StreamId::new(self.hosts.me, to.port(), number), is_client: true };
        let connection = Connection::new(end, peer, seen_by(local, from), seen_by(local, to));
        connection.request(Action::Open, &mut self.out);
        self.connections.insert(end, connection);
        Ok(end)
    }

    /// Queues a new connection for its listener. Returns `false` if there is none.
    fn accept(&mut self, end: End, from: SocketAddr, to: SocketAddr) -> bool {
        let listener = self.listeners.get_mut(&to.port());
        let Some(listener) = listener.filter(|it| receives(it.local, to.ip())) else {
            return false;
        };
        let (local, remote) = (seen_by(listener.local, to), seen_by(listener.local, from));
        self.connections.insert(end, Connection::new(end, end.stream.client, local, remote));
        listener.backlog.push_back(end);
        listener.acceptors.wake();
        true
    }

    /// Changes a connection, unless it is gone, and closes it if it is an orphan that has ended.
    pub(super) fn update(&mut self, end: End, change: impl FnOnce(&mut Connection)) {
        let Some(connection) = self.connections.get_mut(&end) else { return };
        change(connection);
        if connection.is_orphan && connection.close(&mut self.out) {
            self.connections.remove(&end);
        }
    }

    fn end_of(&self, stream: StreamId) -> End {
        End { stream, is_client: stream.client == self.hosts.me }
    }

    pub(crate) fn stream_event(&mut self, peer: NodeId, stream: StreamId, event: ConnectionEvent) {
        let end = self.end_of(stream);
        if end.is_client || event != ConnectionEvent::Established {
            return self.update(end, |connection| connection.on_event(event));
        }
        let (from, to) = ((ip_of(peer), client_port(stream)), (ip_of(self.hosts.me), stream.port));
        if !self.accept(end, from.into(), to.into()) {
            self.out.push(Output::Stream(peer, end, Action::Reset));
        }
    }

    pub(crate) fn receive<P: Engine>(
        &mut self,
        from: NodeId,
        frame: Frame,
        fx: &mut Effects<'_, P>,
    ) {
        match frame {
            Frame::Datagram(datagram) => self.receive_datagram(from, datagram, fx),
            Frame::Unreachable(port) => self.refused(port.into()),
            Frame::Data(stream, _) | Frame::Fin(stream) | Frame::Window(stream, _) => {
                self.update(self.end_of(stream), |connection| connection.receive(frame));
            }
        }
    }

    fn receive_datagram<P: Engine>(
        &mut self,
        from: NodeId,
        datagram: Datagram,
        fx: &mut Effects<'_, P>,
    ) {
        let mailbox = self.mailboxes.get_mut(&datagram.to.port());
        if let Some(mailbox) = mailbox.filter(|mailbox| mailbox.matches(&datagram)) {
            if !mailbox.push(datagram) {
                fx.count("udp_buffer_overflows", 1);
            }
            return;
        }
        fx.count("udp_no_socket", 1);
        if datagram.is_connected {
            self.out.push(Output::Datagram(from, Frame::Unreachable(datagram.from.port())));
        }
    }

    /// Handles the refusal of a message with this `Message::quote`.
    pub(crate) fn refused(&mut self, quote: u64) {
        let mailbox = u16::try_from(quote).ok().and_then(|port| self.mailboxes.get_mut(&port));
        mailbox.into_iter().for_each(Mailbox::refuse);
    }

    /// Delivers what the node has sent to itself.
    pub(crate) fn deliver_loopback<P: Engine>(&mut self, fx: &mut Effects<'_, P>) {
        for output in std::mem::take(&mut self.loopback) {
            match output {
                Output::Datagram(me, frame) => self.receive(me, frame, fx),
                Output::Stream(_, end, action) => self.loop_back(end, action),
                Output::Listen(_) | Output::StopListening(_) => unreachable!("not a packet"),
            }
        }
    }

    fn loop_back(&mut self, sender: End, action: Action) {
        let (end, event) = match action {
            Action::Send(frame) => return self.update(sender.other(), |it| it.receive(frame)),
            Action::Close => (sender.other(), ConnectionEvent::Closed),
            Action::Reset => (sender.other(), ConnectionEvent::Reset),
            Action::Open => {
                let Some(client) = self.connections.get(&sender) else { return };
                let [from, to] = [client.local, client.remote]
                    .map(|address| SocketAddr::new(address.ip().to_canonical(), address.port()));
                if self.accept(sender.other(), from, to) {
                    (sender, ConnectionEvent::Established)
                } else {
                    (sender, ConnectionEvent::Refused)
                }
            }
        };
        self.update(end, |connection| connection.on_event(event));
    }

    /// Passes the step's output to the engine.
    pub(crate) fn flush<P: Engine>(&mut self, fx: &mut Effects<'_, P>) {
        let mut outputs = self.out.drain(..).peekable();
        while let Some(output) = outputs.next() {
            match output {
                Output::Stream(peer, ..) | Output::Datagram(peer, _) if peer == self.hosts.me => {
                    if self.loopback.is_empty() {
                        fx.arm(Timer::Loopback, LOOPBACK_LATENCY);
                    }
                    self.loopback.push(output);
                }
                Output::Listen(port) => fx.listen(port),
                Output::StopListening(port) => fx.stop_listening(port),
                Output::Stream(peer, _, Action::Send(Frame::Data(stream, mut data))) => {
                    // TCP keeps no boundaries between writes, so the seed decides which to merge.
                    while let Some(Output::Stream(_, _, Action::Send(Frame::Data(next, more)))) =
                        outputs.peek()
                        && *next == stream
                        && fx.pick(2) == 0
                    {
                        data.extend_from_slice(more);
                        outputs.next();
                    }
                    for segment in data.chunks(SEGMENT) {
                        fx.send(peer, Frame::Data(stream, segment.to_vec()));
                    }
                }
                Output::Stream(peer, _, Action::Send(frame)) | Output::Datagram(peer, frame) => {
                    fx.send(peer, frame);
                }
                Output::Stream(peer, end, Action::Open) => fx.open_stream(peer, end.stream),
                Output::Stream(peer, end, Action::Close) => fx.close_stream(peer, end.stream),
                Output::Stream(peer, end, Action::Reset) => fx.reset_stream(peer, end.stream),
            }
        }
    }
}
