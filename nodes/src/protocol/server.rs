//! A server: passes the engine's inputs to a program, and turns its output into effects.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use rehearsal_sim::log_facts::Fact;
use rehearsal_sim::protocol::{Input, NodeId, NodeStatus, Protocol, RecoveredRecord};
use rehearsal_sim::time::{LocalTime, Span};
use serde_json::{Value, json};

use super::{Fx, Node, Timer, fail};
use crate::config::Workload;
use crate::driver::Driver;
use crate::event::Event;
use crate::failure::{Failure, excerpt};
use crate::log_report;
use crate::message::{Envelope, Kind, Message, Step};
use crate::session::Session;

/// The sender of `init` and `topology`, which bypass the network.
const SETUP_CLIENT: &str = "c0";
/// The node's own storage and status service.
const LOCAL_SERVICE: &str = "rehearsal";
/// A program counts as hung if it has printed nothing for this long when the run ends, despite a
/// setup request or at least `IGNORED_REQUESTS` client requests.
const SILENCE: Span = Span::secs(5);
const IGNORED_REQUESTS: u32 = 3;
/// A message counts as one more event towards `max_events` for each multiple of this size, which
/// bounds the memory of a run.
const BYTES_PER_EVENT: usize = 2048;

pub(crate) struct Server {
    session: Rc<Session>,
    me: NodeId,
    id: String,
    pub(crate) status: NodeStatus,
    /// Whether the program has written asynchronously. Its messages then no longer wait for the disk.
    waits_for_disk: bool,
    /// The replies to asynchronous writes that are not durable yet, by number.
    syncs: BTreeMap<u64, Envelope>,
    /// The setup request that awaits its reply, and when it was sent.
    setup: Option<(&'static str, LocalTime)>,
    /// Client requests that arrived during setup.
    held: Vec<Envelope>,
    inbox: VecDeque<Envelope>,
    records: Vec<Value>,
    wake: Option<LocalTime>,
    /// The arrival of the first request since the last output, and the number of such requests.
    ignored: Option<(LocalTime, u32)>,
}

impl Server {
    pub(crate) fn boot(disk: &[RecoveredRecord<Value>], fx: &mut Fx<'_>) -> Server {
        let (session, me) = (Session::current(), fx.me());
        let records = disk.iter().filter_map(|record| match record {
            RecoveredRecord::Intact(value) => Some(value.clone()),
            RecoveredRecord::Damaged => Some(Value::Null),
            RecoveredRecord::Torn => None,
        });
        let id = session.server_id(me);
        // Keep the seed below 2^53, so that languages whose JSON numbers are doubles read it
        // exactly.
        let driver = |program| Driver::new(program, id.clone(), fx.pick(1 << 53));
        session.drivers.borrow_mut()[me.index()] = session.program.clone().map(driver);
        fx.arm(Timer::HealthCheck, Span(session.duration.0.saturating_sub(fx.now().0 + 1)));
        let init = json!({ "msg_id": 1, "node_id": id, "node_ids": session.server_ids() });
        let mut server = Server {
            session,
            me,
            id,
            status: NodeStatus::NONE,
            waits_for_disk: false,
            syncs: BTreeMap::new(),
            setup: None,
            held: Vec::new(),
            inbox: VecDeque::new(),
            records: records.collect(),
            wake: None,
            ignored: None,
        };
        server.request_setup("init", init, fx);
        server.run(fx);
        server
    }

    pub(crate) fn step(&mut self, input: Input<Node>, fx: &mut Fx<'_>) {
        match input {
            Input::Message { body: Message(Kind::Request, request), .. }
                if self.setup.is_some() =>
            {
                self.held.push(request);
            }
            Input::Message { body: Message(kind, message), .. } => {
                if kind == Kind::Request {
                    self.ignored.get_or_insert((fx.now(), 0)).1 += 1;
                }
                self.inbox.push_back(message);
                self.run(fx);
            }
            Input::Timer(Timer::Wake) => {
                self.wake = None;
                self.run(fx);
            }
            Input::Timer(Timer::Synced(number)) => {
                self.inbox.extend(self.syncs.remove(&number));
                self.run(fx);
            }
            Input::Timer(_) => self.check_health(fx),
            Input::WriteFailed { .. } => fx.exit("a disk write failed"),
            _ => {}
        }
    }

    fn check_health(&self, fx: &mut Fx<'_>) {
        let is_overdue = |since| fx.now().since(since) >= SILENCE;
        let text = match (self.setup, self.ignored) {
            (Some((request, since)), _) if is_overdue(since) => {
                format!("did not reply to {request}")
            }
            (_, Some((since, IGNORED_REQUESTS..))) if is_overdue(since) => {
                format!("received requests but printed nothing in the last {SILENCE} of the run")
            }
            _ => return,
        };
        fail(&self.session, self.me, Failure::Silent(text), fx);
    }

    /// Runs one step, and more until the inbox is empty.
    fn run(&mut self, fx: &mut Fx<'_>) {
        while self.session.failure.get().is_none() {
            if let Err(failure) = self.run_step(fx) {
                fail(&self.session, self.me, failure, fx);
            }
            if self.inbox.is_empty() {
                break;
            }
        }
    }

    fn run_step(&mut self, fx: &mut Fx<'_>) -> Result<(), Failure> {
        let (now, wall, message) = (fx.now(), fx.wall(), self.inbox.pop_front());
        let mut step = Step { now, wall, message: message.as_ref(), sent: Vec::new(), wake: None };
        let session = &self.session;
        session.report_progress(step.now);
        session.drivers.borrow_mut()[self.me.index()]
            .as_mut()
            .ok_or_else(|| Failure::Exited("has no program; name one with --bin".to_owned()))?
            .step(&mut step, &session.runtime())?;
        // A timer step whose next timer is at least 1 ms away does not count towards `max_events`,
        // because the duration of the run already bounds the number of such steps.
        let is_tick = message.is_none() && step.wake >= Some(now + Span::millis(1));
        let messages: usize =
            step.sent.iter().map(|sent| 1 + sent.body.len() / BYTES_PER_EVENT).sum();
        session.events.set(session.events.get() + messages as u64 + u64::from(!is_tick));
        let limit = session.config.max_events;
        if session.events.get() > limit {
            let text =
                format!("took the run past {limit} steps and messages (maelstrom.max_events)");
            return Err(Failure::Flooded(text));
        }
        if std::mem::replace(&mut self.wake, step.wake) != step.wake {
            match step.wake.map(|at| Span(at.0.saturating_sub(now.0))) {
                Some(delay) if delay <= session.duration => fx.arm(Timer::Wake, delay),
                _ => fx.disarm(Timer::Wake),
            }
        }
        step.sent.into_iter().try_for_each(|message| self.send(message, fx))
    }

    fn send(&mut self, message: Envelope, fx: &mut Fx<'_>) -> Result<(), Failure> {
        self.ignored = None;
        match (message.dest.as_str(), self.session.route(&message.dest)) {
            (SETUP_CLIENT, _) => self.continue_setup(&message, fx),
            (LOCAL_SERVICE, _) => self.serve_locally(&message, fx).map_err(|why| {
                let body = excerpt(&message.body);
                Failure::Invalid(format!(
                    "sent an invalid request to `{LOCAL_SERVICE}`: {body} ({why})"
                ))
            }),
            (_, Some((to, kind))) => {
                self.session.note_type(&message);
                fx.count("server_messages", u64::from(kind == Kind::Peer));
                if kind != Kind::Reply {
                    self.session.count_internal_message();
                }
                let send = if self.waits_for_disk { Fx::send } else { Fx::send_synced };
                send(fx, to, Message(kind, message));
                Ok(())
            }
            (dest, None) => {
                let hint = if dest == "n0" { "; set maelstrom.zero_based_ids" } else { "" };
                let dest = excerpt(dest);
                Err(Failure::Invalid(format!("sent a message to the unknown node `{dest}`{hint}")))
            }
        }
    }

    fn request_setup(&mut self, request: &'static str, mut body: Value, fx: &Fx<'_>) {
        body["type"] = request.into();
        self.setup = Some((request, fx.now()));
        self.inbox.push_back(Envelope::new(SETUP_CLIENT, &self.id, &body));
    }

    fn continue_setup(&mut self, reply: &Envelope, fx: &Fx<'_>) -> Result<(), Failure> {
        let Some((request, _)) = self.setup else { return Ok(()) };
        let kind = reply.json()["type"].take();
        if kind != format!("{request}_ok") {
            // A second init_ok is harmless.
            let text = format!("replied to {request} with {}", excerpt(&reply.body));
            return if kind == "init_ok" { Ok(()) } else { Err(Failure::Invalid(text)) };
        }
        if request == "init" && self.session.workload == Workload::Broadcast {
            let (ids, shape) = (self.session.server_ids(), self.session.config.topology);
            let mut topology = json!({});
            for (a, id) in ids.iter().enumerate() {
                let neighbors = (0..ids.len()).filter(|b| shape.links(a, *b, ids.len()));
                topology[id] = neighbors.map(|b| ids[b].as_str()).collect();
            }
            self.request_setup("topology", json!({ "msg_id": 2, "topology": topology }), fx);
        } else {
            self.setup = None;
            self.inbox.extend(self.held.drain(..));
        }
        Ok(())
    }

    /// Passes a fact to the invariants at the time at which a message would leave.
    fn report(&self, fact: Fact, fx: &mut Fx<'_>) {
        let emit = if self.waits_for_disk { Fx::emit } else { Fx::emit_synced };
        emit(fx, Event::Log(fact));
    }

    /// Handles a request to the node's own storage and status service, or returns why it is invalid.
    fn serve_locally(&mut self, request: &Envelope, fx: &mut Fx<'_>) -> Result<(), String> {
        let body = request.json();
        let kind = body["type"].as_str().ok_or("`type` must be a string")?;
        let is_async = body.get("async").map_or(Some(false), Value::as_bool);
        let is_async = is_async.ok_or("`async` must be true or false")?;
        let mut reply = json!({ "type": format!("{kind}_ok") });
        match kind {
            "load" => reply["values"] = self.records.clone().into(),
            "append" => {
                self.records.push(body.get("value").ok_or("`value` is missing")?.clone());
                fx.append(body["value"].clone());
            }
            "rewrite" => {
                self.records
                    .clone_from(body["values"].as_array().ok_or("`values` must be an array")?);
                fx.rewrite(self.records.clone());
            }
            "status" => {
                let rank = Node::RANKS.iter().find(|role| body["role"] == **role);
                let rank = rank.ok_or("`role` must be `leader`, `candidate` or `follower`")?;
                let epoch = body["term"].as_u64().ok_or("`term` must be a whole number")?;
                let status = NodeStatus { rank, epoch };
                let is_new = std::mem::replace(&mut self.status, status) != status;
                let has_terms = status.epoch > 0 && self.session.config.one_leader_per_term;
                if is_new && has_terms && *rank == "leader" {
                    self.report(Fact::Elected(status.epoch), fx);
                }
            }
            _ => self.report(log_report::read(&body, self.status)?, fx),
        }
        if is_async && matches!(kind, "append" | "rewrite") {
            let number = self.syncs.last_key_value().map_or(0, |(last, _)| last + 1);
            self.syncs.insert(number, request.reply(reply));
            self.waits_for_disk = true;
            fx.arm_synced(Timer::Synced(number), Span::ZERO);
        } else if kind == "load" || !body["msg_id"].is_null() {
            self.inbox.push_back(request.reply(reply));
        }
        Ok(())
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.session.drivers.borrow_mut()[self.me.index()] = None;
    }
}
