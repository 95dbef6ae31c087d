//! A server that acts as primary or backup. Each server decides its role from its own timeouts, so
//! two can be primary at once.

use rehearsal_protocols_common::events::consensus::{Event, Voter};
use rehearsal_protocols_common::kv::KeyValue;
use rehearsal_protocols_common::retrying_client::DedupStatus;
use rehearsal_protocols_common::session::{Replica, Request};
use rehearsal_sim::protocol::{NodeId, NodeStatus};
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::Span;
use rehearsal_sim::view::View;

use super::{Fx, Message, Role, Timer};

/// Maximum number of log entries retransmitted to a backup per heartbeat.
const MAX_RETRANSMIT: usize = 32;

/// The state of a server. Only the log is persisted.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Server {
    log: Vec<Request<KeyValue>>,
    replica: Replica<KeyValue>,
    /// The server that this one believes to be the primary.
    primary: NodeId,
    /// Whether this server acts as the primary.
    is_primary: bool,
    /// The view number: the number of failovers that this server knows of.
    view: u64,
    /// Entries that arrived out of order, by log index.
    out_of_order: SortedMap<u64, Request<KeyValue>>,
    /// On the primary, the backups that must acknowledge each request. For each: its last
    /// acknowledged index, and the number of heartbeats for which it has lagged without progress.
    backups: SortedMap<NodeId, (u64, u32)>,
    /// The log index up to which responses have been sent to clients.
    responded: u64,
}

impl Server {
    /// Replays the log. The first server starts as the primary. After a restart it becomes a
    /// backup, because another server has probably taken over.
    pub(super) fn boot(records: &[&Request<KeyValue>], fx: &mut Fx<'_>) -> Server {
        fx.emit(Event::started(0));
        let first = fx.all(Role::Server).next().unwrap_or(fx.me());
        let mut server = Server {
            log: Vec::new(),
            replica: Replica::default(),
            primary: first,
            is_primary: false,
            view: 0,
            out_of_order: SortedMap::new(),
            backups: SortedMap::new(),
            responded: 0,
        };
        for request in records {
            server.apply((*request).clone(), fx);
        }
        server.responded = server.last_index();
        if first == fx.me() && fx.incarnation() == 0 {
            server.become_primary(fx);
        } else {
            let me = fx.me();
            if first == me {
                let mut others = fx.all(Role::Server).filter(|other| *other != me);
                server.primary = others.next().unwrap_or(first);
            }
            fx.arm(Timer::Failover, server.failover_timeout(fx));
        }
        server
    }

    /// The failover timeout grows with the server's position in the order of succession, so usually
    /// only one backup takes over.
    fn failover_timeout(&self, fx: &Fx<'_>) -> Span {
        let position = fx.all(Role::Server).filter(|other| *other < fx.me()).count() as u64;
        Span(fx.config().failover.0.saturating_mul(position.max(1)))
    }

    /// Becomes the primary after the failover timeout. The old primary is assumed to have crashed,
    /// but it may only be partitioned.
    pub(super) fn take_over(&mut self, fx: &mut Fx<'_>) {
        self.view += 1;
        self.primary = fx.me();
        fx.count("takeovers", 1);
        self.become_primary(fx);
    }

    fn become_primary(&mut self, fx: &mut Fx<'_>) {
        self.is_primary = true;
        let last_index = self.last_index();
        fx.emit(Event::BecameLeader { term: self.view, last_index, last_term: 0 });
        let me = fx.me();
        let others = fx.all(Role::Server).filter(|other| *other != me);
        self.backups = others.map(|other| (other, (0, 0))).collect();
        self.responded = self.last_index();
        self.send_heartbeats(fx);
    }

    pub(super) fn send_heartbeats(&mut self, fx: &mut Fx<'_>) {
        if !self.is_primary {
            return;
        }
        let max_stalled_beats = fx.config().failover.0 / fx.config().heartbeat.0.max(1);
        let (last_index, tracked) = (self.last_index(), self.backups.len());
        self.backups.retain(|_, (acknowledged, stalled_beats)| {
            *stalled_beats += u32::from(*acknowledged < last_index);
            u64::from(*stalled_beats) <= max_stalled_beats
        });
        if self.backups.len() < tracked {
            fx.count("alone", 1);
        }
        let me = fx.me();
        for other in fx.all(Role::Server).filter(|other| *other != me) {
            fx.send(other, Message::Beat { view: self.view });
        }
        for (backup, (acknowledged, _)) in &self.backups {
            let first = usize::try_from(*acknowledged).expect("a log index fits in usize");
            let missing = self.log.iter().skip(first).take(MAX_RETRANSMIT);
            for (index, request) in (*acknowledged + 1..).zip(missing) {
                fx.send(*backup, Message::Copy { index, request: request.clone() });
            }
        }
        self.respond_to_replicated(fx);
        fx.arm(Timer::Beat, fx.config().heartbeat);
    }

    pub(super) fn on_message(&mut self, from: NodeId, body: Message, fx: &mut Fx<'_>) {
        match body {
            Message::Beat { view } => self.on_heartbeat(from, view, fx),
            Message::Copy { index, request } => self.on_replicate(from, index, request, fx),
            Message::Have { index } => {
                if let Some((acknowledged, stalled_beats)) = self.backups.get_mut(&from) {
                    *stalled_beats = if index > *acknowledged { 0 } else { *stalled_beats };
                    *acknowledged = index.max(*acknowledged);
                }
                self.respond_to_replicated(fx);
            }
            Message::Request(request) => self.on_request(&request, fx),
            Message::Response { .. } | Message::Redirect { .. } => {}
        }
    }

    /// Follows the sender of a heartbeat unless its view is older. The higher node ID breaks ties.
    fn on_heartbeat(&mut self, from: NodeId, view: u64, fx: &mut Fx<'_>) {
        if (view, from) < (self.view, self.primary) {
            return;
        }
        if self.is_primary {
            fx.emit(Event::SteppedDown { term: view });
            fx.disarm(Timer::Beat);
        }
        self.is_primary = false;
        self.view = view;
        self.primary = from;
        self.backups.clear();
        fx.arm(Timer::Failover, self.failover_timeout(fx));
    }

    fn on_replicate(
        &mut self,
        from: NodeId,
        index: u64,
        request: Request<KeyValue>,
        fx: &mut Fx<'_>,
    ) {
        if from != self.primary {
            return;
        }
        if index > self.last_index() {
            self.out_of_order.insert(index, request);
        }
        while let Some(request) = self.out_of_order.remove(&(self.last_index() + 1)) {
            fx.append(request.clone());
            self.apply(request, fx);
        }
        fx.send_synced(from, Message::Have { index: self.last_index() });
    }

    fn on_request(&mut self, request: &Request<KeyValue>, fx: &mut Fx<'_>) {
        let (session, serial) = (request.session, request.serial);
        if !self.is_primary {
            let primary = self.primary;
            fx.send(session.client, Message::Redirect { session, serial, primary });
            return;
        }
        match self.replica.lookup(session, serial) {
            DedupStatus::New => {
                fx.append(request.clone());
                self.apply(request.clone(), fx);
                let index = self.last_index();
                for backup in self.backups.keys() {
                    let request = request.clone();
                    fx.send_synced(*backup, Message::Copy { index, request });
                }
                self.respond_to_replicated(fx);
            }
            // Resend the response to a duplicate only if the whole log is replicated. Otherwise the
            // backups may still lack this request.
            DedupStatus::Done(reply) if self.responded == self.last_index() => {
                fx.send_synced(session.client, Message::Response { session, serial, reply });
            }
            DedupStatus::Done(_) | DedupStatus::Over => {}
        }
    }

    /// Responds to the requests that all tracked backups have acknowledged.
    fn respond_to_replicated(&mut self, fx: &mut Fx<'_>) {
        let replicated = self
            .backups
            .values()
            .map(|(acknowledged, _)| *acknowledged)
            .min()
            .unwrap_or(self.last_index());
        while self.responded < replicated.min(self.last_index()) {
            let position = usize::try_from(self.responded).expect("a log index fits in usize");
            self.responded += 1;
            let (session, serial) = (self.log[position].session, self.log[position].serial);
            if let DedupStatus::Done(reply) = self.replica.lookup(session, serial) {
                fx.send_synced(session.client, Message::Response { session, serial, reply });
            }
        }
    }

    fn apply(&mut self, request: Request<KeyValue>, fx: &mut Fx<'_>) {
        let index = self.last_index() + 1;
        fx.emit(Event::applied(index, request.digest()));
        self.replica.apply(request.session, request.serial, &request.operation);
        self.log.push(request);
    }

    fn last_index(&self) -> u64 {
        self.log.len() as u64
    }

    /// The current role and view number.
    pub(super) fn standing(&self) -> NodeStatus {
        NodeStatus { rank: if self.is_primary { "leader" } else { "backup" }, epoch: self.view }
    }

    pub(super) fn view(&self, view: &mut View) {
        view.field("primary", Voter(self.primary));
        view.field("view", self.view);
        view.field("applied", self.last_index());
        view.field("answered", self.responded);
        view.field("waits_for", format!("{:?}", self.backups));
    }
}
