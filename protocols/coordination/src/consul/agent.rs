//! A client agent. It checks its local apps, keeps their catalog entries current, and relays requests.

use rehearsal_protocols_common::session::Session;
use rehearsal_protocols_common::swim::Swim;
use rehearsal_sim::history::CallId;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::{Input, NodeId};
use rehearsal_sim::service::Outcome;
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::view::View;

use super::bugs::Bug;
use super::leader::QUERY_WAIT;
use super::message::{HttpId, RaftMessage};
use super::server::Rpc;
use super::state::{Instance, Request, Response};
use super::{Consul, Event, Fx, Message, Role, Timer, assigned, assignments, serf};

const ANTI_ENTROPY_INTERVAL: Span = Span::secs(60);
/// Attempts per `rpc_hold_timeout`, after Consul's `jitterFraction`.
const ATTEMPTS: u64 = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Caller {
    Workload(CallId),
    App(NodeId, HttpId),
    /// The registration of the local service with this index.
    Sync(usize),
}

#[derive(Clone, Copy, Debug)]
struct Pending {
    rpc: Rpc,
    caller: Caller,
    server: NodeId,
    deadline: LocalTime,
}

#[derive(Debug)]
struct LocalService {
    instance: Instance,
    is_checking: bool,
    is_syncing: bool,
}

#[derive(Debug)]
pub(crate) struct Agent {
    swim: Swim,
    server: NodeId,
    serial: u64,
    slots: Vec<Option<Pending>>,
    free_slots: Vec<u32>,
    services: Vec<LocalService>,
}

impl Agent {
    pub(super) fn new(fx: &mut Fx<'_>) -> Agent {
        let mut services = Vec::new();
        for (app, node) in assignments(Role::App, Role::Client, fx) {
            if node == fx.me() {
                let is_passing = mutant!(fx, Bug::RegisteredAsPassing, false, true);
                let instance = Instance { app, node, is_passing };
                services.push(LocalService { instance, is_checking: false, is_syncing: false });
                fx.arm(Timer::Check(app), Span::ZERO..fx.config().check_interval);
            }
        }
        fx.arm(Timer::AntiEntropy, Span::millis(100));
        let (swim, server) = (serf::start(fx), assigned(Role::Server, fx));
        Agent { swim, server, serial: 0, slots: Vec::new(), free_slots: Vec::new(), services }
    }

    pub(super) fn step(&mut self, input: Input<Consul>, fx: &mut Fx<'_>) {
        match input {
            Input::Call { id, operation } => {
                self.call(Caller::Workload(id), Request::Kv(operation), fx);
            }
            Input::Message { from, body: Message::Http(id, request) } => {
                let caller = Caller::App(from, id);
                if self.slots.iter().flatten().all(|pending| pending.caller != caller) {
                    self.call(caller, request, fx);
                }
            }
            Input::Message {
                body: Message::Raft(RaftMessage::Response { session, serial, reply }),
                ..
            } => {
                if let Some(&Some(pending)) = self.slots.get(session.slot as usize)
                    && (pending.rpc.sender, pending.rpc.serial) == (session, serial)
                {
                    self.finish(pending, reply, fx);
                }
            }
            Input::Timer(Timer::RpcRetry(slot)) => self.retry(slot, fx),
            Input::Timer(Timer::Check(app)) => {
                for service in self.services.iter_mut().filter(|one| one.instance.app == app) {
                    service.is_checking = true;
                }
                fx.send(app, Message::Check);
                fx.arm(Timer::CheckTimeout(app), fx.config().check_timeout);
            }
            Input::Message { from, body: Message::CheckPassed } => {
                fx.note(Event::CheckPassed(from));
                self.checked(from, true, fx);
            }
            Input::Timer(Timer::CheckTimeout(app)) | Input::Refused { to: app, .. } => {
                self.checked(app, false, fx);
            }
            Input::Timer(Timer::AntiEntropy) => {
                (0..self.services.len()).for_each(|index| self.sync(index, fx));
                fx.arm(Timer::AntiEntropy, ANTI_ENTROPY_INTERVAL);
            }
            other => serf::step(&mut self.swim, other, fx),
        }
    }

    fn checked(&mut self, app: NodeId, is_passing: bool, fx: &mut Fx<'_>) {
        let is_awaited = |one: &LocalService| one.instance.app == app && one.is_checking;
        let Some(index) = self.services.iter().position(is_awaited) else { return };
        let service = &mut self.services[index];
        service.is_checking = false;
        fx.disarm(Timer::CheckTimeout(app));
        fx.arm(Timer::Check(app), fx.config().check_interval);
        if std::mem::replace(&mut service.instance.is_passing, is_passing) != is_passing {
            self.sync(index, fx);
        }
    }

    fn sync(&mut self, index: usize, fx: &mut Fx<'_>) {
        if !std::mem::replace(&mut self.services[index].is_syncing, true) {
            self.call(Caller::Sync(index), Request::Register(self.services[index].instance), fx);
        }
    }

    fn call(&mut self, caller: Caller, request: Request, fx: &mut Fx<'_>) {
        let slot = self.free_slots.pop().unwrap_or_else(|| {
            self.slots.push(None);
            u32::try_from(self.slots.len() - 1).expect("fewer than 2^32 pending requests")
        });
        self.serial += 1;
        let sender = Session { client: fx.me(), incarnation: fx.incarnation(), slot };
        let deadline = fx.now() + fx.config().rpc_hold_timeout;
        self.send(Rpc { sender, serial: self.serial, request }, caller, deadline, fx);
    }

    fn send(&mut self, rpc: Rpc, caller: Caller, deadline: LocalTime, fx: &mut Fx<'_>) {
        let (slot, server) = (rpc.sender.slot, self.server);
        self.slots[slot as usize] = Some(Pending { rpc, caller, server, deadline });
        fx.send(server, Message::Raft(rpc.message()));
        // The leader notices the end of the wait only at its next step.
        let wait =
            if let Request::WatchLock(_) = rpc.request { QUERY_WAIT * 2 } else { Span::ZERO };
        fx.arm(Timer::RpcRetry(slot), wait + Span(fx.config().rpc_hold_timeout.0 / ATTEMPTS));
    }

    fn retry(&mut self, slot: u32, fx: &mut Fx<'_>) {
        let Some(pending) = self.slots[slot as usize] else { return };
        if pending.server == self.server {
            self.server =
                fx.all(Role::Server).find(|next| *next > self.server).unwrap_or(NodeId(0));
        }
        if fx.now() >= pending.deadline {
            return self.finish(pending, Response::Error, fx);
        }
        fx.count("rpc_retries", 1);
        self.send(pending.rpc, pending.caller, pending.deadline, fx);
    }

    fn finish(&mut self, pending: Pending, response: Response, fx: &mut Fx<'_>) {
        let slot = pending.rpc.sender.slot;
        self.slots[slot as usize] = None;
        self.free_slots.push(slot);
        fx.disarm(Timer::RpcRetry(slot));
        match (pending.caller, response) {
            (Caller::Workload(call), Response::Kv(reply)) => fx.reply(call, reply),
            (Caller::Workload(call), _) => fx.reply(call, Outcome::Unknown),
            (Caller::App(app, id), response) => fx.send(app, Message::HttpResponse(id, response)),
            (Caller::Sync(index), response) => {
                let service = &mut self.services[index];
                service.is_syncing = false;
                if response != Response::Done
                    || pending.rpc.request != Request::Register(service.instance)
                {
                    self.sync(index, fx);
                }
            }
        }
    }

    pub(super) fn view(&self, view: &mut View) {
        view.field("server", format_args!("{:?}", self.server));
        view.field(
            "passing checks",
            self.services.iter().filter(|one| one.instance.is_passing).count(),
        );
        view.queue("requests", self.slots.len() - self.free_slots.len(), None);
    }
}
