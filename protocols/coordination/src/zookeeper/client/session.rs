//! The client library: keeps a session alive and moves it between servers.

use std::collections::VecDeque;
use std::mem;

use rehearsal_sim::history::CallId;
use rehearsal_sim::protocol::{Input, NodeId};
use rehearsal_sim::service::Outcome;
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::view::View;

use crate::zookeeper::channel::Channel;
use crate::zookeeper::message::{Message, Query, Request, Response, SessionId, Zxid};
use crate::zookeeper::tree::Path;
use crate::zookeeper::{Event, Fx, Role, Timer, ZooKeeper};

pub(super) enum SessionEvent {
    Connected,
    /// A connection or an attempt failed. Unanswered updates may still take effect.
    Disconnected,
    /// The next connection starts a new session.
    Expired,
    Response(Request, Response),
    Watch(Path),
}

#[derive(Debug)]
pub(super) struct Session {
    pub(super) id: Option<SessionId>,
    pub(super) is_connected: bool,
    /// Shuffled once, then tried in rotation.
    servers: Vec<NodeId>,
    channel: Channel,
    timeout: Span,
    last_seen: Zxid,
    last_xid: u64,
    last_sent: LocalTime,
    last_received: LocalTime,
    pending: VecDeque<(Request, Option<CallId>)>,
}

impl Session {
    pub(super) fn new(fx: &mut Fx<'_>) -> Session {
        let mut servers = Vec::new();
        for server in fx.all(Role::Server) {
            let index = fx.pick(servers.len() as u64 + 1);
            servers.insert(usize::try_from(index).unwrap_or(0), server);
        }
        fx.arm(Timer::Connect, Span::ZERO);
        Session {
            id: None,
            is_connected: false,
            servers,
            channel: Channel::closed(fx.me()),
            timeout: fx.config().requested_timeout(),
            last_seen: Zxid::default(),
            last_xid: 0,
            last_sent: fx.now(),
            last_received: fx.now(),
            pending: VecDeque::new(),
        }
    }

    /// Sends a request whose response completes `call`. Does nothing while disconnected.
    pub(super) fn send(&mut self, request: Request, call: Option<CallId>, fx: &mut Fx<'_>) {
        if self.is_connected {
            self.last_xid += 1;
            self.last_sent = fx.now();
            self.pending.push_back((request, call));
            self.channel.send(Message::Request { xid: self.last_xid, request }, fx);
        }
    }

    pub(super) fn query(&mut self, query: Query, fx: &mut Fx<'_>) {
        self.send(Request::Query(query), None, fx);
    }

    pub(super) fn step(
        &mut self,
        input: Input<ZooKeeper>,
        fx: &mut Fx<'_>,
    ) -> Option<SessionEvent> {
        match input {
            Input::Timer(Timer::Connect) => {
                self.servers.rotate_left(1);
                let timeout = fx.config().requested_timeout();
                let greeting =
                    Message::Connect { session: self.id, timeout, last_seen: self.last_seen };
                self.channel.connect(self.servers[0], greeting, fx);
                fx.arm(Timer::KeepAlive, Span(self.timeout.0 / self.servers.len() as u64));
                None
            }
            Input::Timer(Timer::KeepAlive) => self.keep_alive(fx),
            Input::Message { from, body } if self.channel.owns(from, &body) => {
                self.last_received = fx.now();
                let message = self.channel.receive(body, fx);
                self.receive(message, fx)
            }
            _ => None,
        }
    }

    fn receive(&mut self, message: Message, fx: &mut Fx<'_>) -> Option<SessionEvent> {
        Some(match message {
            Message::Connected { session, timeout } => {
                (self.id, self.timeout, self.is_connected) = (Some(session), timeout, true);
                // The ID is a zxid, and a server that lacks it would report the session as expired.
                self.last_seen = self.last_seen.max(session);
                self.last_sent = fx.now();
                self.keep_alive(fx);
                SessionEvent::Connected
            }
            Message::Expired => {
                self.id = None;
                self.disconnect(fx);
                SessionEvent::Expired
            }
            Message::Response { xid, zxid, response } => {
                fx.note(Event::Response { session: self.id?, xid, zxid });
                self.last_seen = zxid;
                let (request, call) = self.pending.pop_front()?;
                match (call, &response) {
                    (Some(call), Response::Data { reply, .. }) => fx.reply(call, reply.clone()),
                    (Some(call), _) => fx.reply(call, Outcome::Failed),
                    (None, _) => {}
                }
                SessionEvent::Response(request, response)
            }
            Message::WatchEvent(path) => {
                fx.count("watch_events", 1);
                SessionEvent::Watch(path)
            }
            Message::Close => self.disconnect(fx),
            _ => return None,
        })
    }

    /// Pings after a third of the timeout, and leaves a server that is silent for two thirds.
    fn keep_alive(&mut self, fx: &mut Fx<'_>) -> Option<SessionEvent> {
        let (third, silence) = (Span(self.timeout.0 / 3), fx.now().since(self.last_received));
        if !self.is_connected || silence >= third * 2 {
            return Some(self.disconnect(fx));
        }
        if fx.now().since(self.last_sent) >= third {
            self.query(Query::Ping, fx);
        }
        let until_ping = third - fx.now().since(self.last_sent);
        fx.arm(Timer::KeepAlive, until_ping.min(third * 2 - silence));
        None
    }

    fn disconnect(&mut self, fx: &mut Fx<'_>) -> SessionEvent {
        fx.count("disconnects", mem::take(&mut self.is_connected).into());
        self.channel.close(fx);
        for pending in self.pending.drain(..) {
            match pending {
                (Request::Update(_), Some(call)) => fx.reply(call, Outcome::Unknown),
                (_, Some(call)) => fx.reply(call, Outcome::Failed),
                (_, None) => {}
            }
        }
        fx.disarm(Timer::KeepAlive);
        fx.arm(Timer::Connect, fx.config().reconnect_delay);
        SessionEvent::Disconnected
    }

    pub(super) fn view(&self, view: &mut View) {
        if let Some(id) = self.id {
            view.field("session", format_args!("{id:?}"));
        }
        if self.is_connected {
            view.field("server", format_args!("{:?}", self.channel.peer));
        }
        view.field("last zxid", format_args!("{:?}", self.last_seen));
    }
}
