//! A client: sends each request once, as Maelstrom's clients do, and reports what it observes.

use std::collections::VecDeque;
use std::rc::Rc;

use rehearsal_sim::check::model::RegisterReply;
use rehearsal_sim::history::CallId;
use rehearsal_sim::protocol::{Input, NodeId};
use rehearsal_sim::service::Outcome;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::Span;

use super::{Fx, Node, Timer, fail};
use crate::config::Workload;
use crate::event::Event;
use crate::failure::{Failure, excerpt};
use crate::message::{Envelope, Kind, Message};
use crate::request::{Consumer, Reply, Request};
use crate::session::{FINAL_READS, Session};

const FINAL_READ_RETRY: Span = Span::millis(100);
const FINAL_POLL_INTERVAL: Span = Span::millis(500);
/// The error codes that indicate a defect in the program: `not-supported`, `malformed-request` and
/// `crash`. Maelstrom's libraries return `crash` for any exception.
const DEFECTS: [u64; 3] = [10, 12, 13];

struct Pending {
    /// `None` for a final read.
    call: Option<CallId>,
    server: NodeId,
    request: Request,
}

pub(crate) struct Client {
    session: Rc<Session>,
    index: u32,
    next_server: u32,
    last_id: u64,
    pending: SortedMap<u64, Pending>,
    queue: VecDeque<(CallId, Request)>,
    consumer: Consumer,
    /// The servers that have not answered the final read.
    unread: Vec<NodeId>,
    has_rewound: bool,
}

impl Client {
    pub(crate) fn boot(fx: &mut Fx<'_>) -> Client {
        let session = Session::current();
        let index = fx.me().0 - session.servers;
        if index == 0 && session.workload.has_final_reads() {
            // A long Kafka log may need many polls, so its final polls start earlier, at the
            // beginning of the recovery period.
            let is_log = session.workload == Workload::Kafka;
            let period = FINAL_READS + if is_log { session.config.recovery } else { Span::ZERO };
            fx.arm(
                Timer::FinalReads,
                Span((session.duration - period).0.saturating_sub(fx.now().0)),
            );
        }
        Client {
            index,
            next_server: index % session.servers,
            last_id: fx.incarnation() << 24,
            pending: SortedMap::new(),
            queue: VecDeque::new(),
            consumer: Consumer::default(),
            unread: (0..session.servers).map(NodeId).collect(),
            has_rewound: false,
            session,
        }
    }

    pub(crate) fn step(&mut self, input: Input<Node>, fx: &mut Fx<'_>) {
        if matches!(input, Input::Timer(Timer::FinalReads)) {
            self.session.are_final_reads_due.set(true);
        }
        match input {
            Input::Call { id, operation } => self.queue.push_back((id, operation)),
            Input::Message { from, body: Message(_, reply) } => {
                if let Err(expected) = self.receive(&reply, fx) {
                    let text = format!("sent a reply without {expected}: {}", excerpt(&reply.body));
                    fail(&self.session, from, Failure::Invalid(text), fx);
                }
            }
            Input::Timer(Timer::Timeout(id)) => self.complete(id, Outcome::Unknown, fx),
            Input::Timer(Timer::FinalReads) if self.session.workload == Workload::Kafka => {
                self.poll_all(fx);
            }
            Input::Timer(Timer::FinalReads) if !self.unread.is_empty() => {
                for server in self.unread.clone() {
                    self.send(Pending { call: None, server, request: Request::Read }, fx);
                }
                fx.arm(Timer::FinalReads, FINAL_READ_RETRY);
            }
            _ => {}
        }
        // Send the next queued request. A Kafka client waits until its previous call has ended,
        // because the offsets in a request depend on earlier replies.
        if (self.session.workload != Workload::Kafka
            || self.pending.values().all(|sent| sent.call.is_none()))
            && let Some((call, request)) = self.queue.pop_front()
        {
            self.invoke(call, request, fx);
        }
    }

    /// Sends a final poll to every server, continuing where that server's earlier polls ended. When
    /// the recovery period ends, the polls restart once from the beginning of each log.
    fn poll_all(&mut self, fx: &mut Fx<'_>) {
        if !self.has_rewound && fx.now().0 >= (self.session.duration - FINAL_READS).0 {
            self.has_rewound = true;
            self.session.final_polls.borrow_mut().rewind();
        }
        (0..self.session.servers).for_each(|server| self.final_poll(NodeId(server), fx));
        fx.arm(Timer::FinalReads, FINAL_POLL_INTERVAL);
    }

    fn final_poll(&mut self, server: NodeId, fx: &mut Fx<'_>) {
        let request = self.session.final_polls.borrow().request(server);
        let is_waiting =
            self.pending.values().any(|sent| sent.call.is_none() && sent.server == server);
        if let Some(request) = request.filter(|_| !is_waiting) {
            self.send(Pending { call: None, server, request }, fx);
        }
    }

    fn invoke(&mut self, call: CallId, mut request: Request, fx: &mut Fx<'_>) {
        let Session { servers, clients, workload, .. } = *self.session;
        let server = NodeId(self.next_server);
        // With fewer clients than servers, each client rotates among several servers, so that all
        // of them get requests. In the Kafka and transaction workloads, a client keeps one server.
        if workload != Workload::Kafka && !workload.has_transactions() {
            let next = self.next_server + clients;
            self.next_server = if next < servers { next } else { self.index % servers };
        }
        self.consumer.prepare(&mut request);
        if let Request::Send { key, .. } = request {
            self.session.final_polls.borrow_mut().add_key(key);
        }
        fx.emit(Event::Invoked(call, server, request.clone()));
        self.send(Pending { call: Some(call), server, request }, fx);
    }

    fn send(&mut self, pending: Pending, fx: &mut Fx<'_>) {
        self.last_id += 1;
        let mut body = pending.request.encode();
        body["msg_id"] = self.last_id.into();
        let (src, dest) = (format!("c{}", self.index + 1), self.session.server_id(pending.server));
        fx.send(pending.server, Message(Kind::Request, Envelope::new(&src, &dest, &body)));
        fx.arm(Timer::Timeout(self.last_id), self.session.config.timeout);
        self.pending.insert(self.last_id, pending);
    }

    /// Completes the pending request that `reply` answers, and ignores any other message. For a
    /// malformed reply, the error names the missing part.
    fn receive(&mut self, reply: &Envelope, fx: &mut Fx<'_>) -> Result<(), String> {
        let body = reply.json();
        let Some(id) = body["in_reply_to"].as_u64() else {
            let is_reply =
                self.pending.values().any(|sent| body["type"] == sent.request.reply_type());
            return if is_reply { Err("an integer `in_reply_to`".to_owned()) } else { Ok(()) };
        };
        if let Some(pending) = self.pending.get(&id) {
            let outcome = pending.request.decode(&body, self.session.workload)?;
            if let Some(code) = body["code"].as_u64().filter(|code| DEFECTS.contains(code)) {
                let text = excerpt(body["text"].as_str().unwrap_or("no text"));
                self.session
                    .first_error
                    .get_or_init(|| format!("a node returned error {code} ({text})"));
            }
            fx.disarm(Timer::Timeout(id));
            self.complete(id, outcome, fx);
        }
        Ok(())
    }

    fn complete(&mut self, id: u64, outcome: Outcome<Reply>, fx: &mut Fx<'_>) {
        let Some(Pending { call, server, request }) = self.pending.remove(&id) else { return };
        let has_advanced = matches!(&outcome, Outcome::Ok(reply)
            if self.session.final_polls.borrow_mut().advance(server, reply));
        let Some(call) = call else {
            if let Outcome::Ok(reply) = outcome {
                self.unread.retain(|other| *other != server);
                fx.emit(Event::FinalRead(server, request, reply));
            }
            if has_advanced || self.session.final_polls.borrow_mut().turn_page(server) {
                self.final_poll(server, fx);
            }
            return;
        };
        let result = match &outcome {
            Outcome::Ok(Reply::Register(reply)) => Outcome::Ok(*reply),
            Outcome::Ok(reply) => {
                self.consumer.update(reply);
                Outcome::Ok(RegisterReply::Done)
            }
            Outcome::Failed => Outcome::Failed,
            Outcome::Unknown => Outcome::Unknown,
        };
        fx.emit(Event::Completed(call, outcome));
        fx.reply(call, result);
    }
}
