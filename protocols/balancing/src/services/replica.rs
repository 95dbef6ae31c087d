//! A replica takes each request through its queue, a worker, the cache or store, and the calls.

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::{Input, NodeId};
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::view::View;

use super::cache::{Cache, Lookup};
use super::caller::{Call, Caller, Completion};
use super::config::{CacheConfig, Handler, Handlers, Invalidation, Service};
use super::message::{Message, Mode, Status, Timer, Value};
use super::operation::{Kind, Operation};
use super::repeats::Repeats;
use super::store::{Record, Store};
use super::timing::{Phase, Timing};
use super::workers::Workers;
use super::{Bug, Fx, Services, after, callers_of, fraction, occurs};
use crate::load_balancing::Slots;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Request {
    from: NodeId,
    attempt: u64,
    operation: Operation,
    mode: Mode,
    /// The position of the request's handler among those of the service.
    handler: usize,
    deadline: Option<LocalTime>,
    has_worker: bool,
    /// The index of the first of the handler's calls that this request has neither started nor
    /// skipped.
    next_call: usize,
    pending_calls: u32,
    value: Option<Value>,
    /// The requests that missed the cache on the same key, and wait for this request's result.
    followers: Vec<u64>,
    phase_start: LocalTime,
    timing: Timing,
}

impl Request {
    fn end_phase(&mut self, service: usize, phase: Phase, now: LocalTime) {
        self.timing.add(service, phase, now.since(self.phase_start));
        self.phase_start = now;
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Replica {
    service: usize,
    requests: Slots<Request>,
    pub(super) workers: Workers,
    cache: Cache,
    store: Store,
    repeats: Repeats,
    pub(super) caller: Caller,
}

impl Replica {
    pub(super) fn new(service: usize, log: Vec<Record>, epoch: u64, fx: &mut Fx<'_>) -> Replica {
        let config = &fx.config().graph.services[service];
        let mut workers = Workers::new(config);
        workers.update_speed(service, fx);
        if let Some(interval) = config.load_reports {
            fx.arm(Timer::LoadReport, interval);
        }
        Replica {
            service,
            requests: Slots::new(epoch),
            workers,
            cache: Cache::default(),
            store: Store::new(log),
            repeats: Repeats::new(epoch),
            caller: Caller::new(Some(service), epoch, fx),
        }
    }

    pub(super) fn warm_up(&mut self, fx: &mut Fx<'_>) {
        if let Some(cache) = &self.config(fx).cache {
            self.cache.warm_up(cache, self.service, fx);
        }
    }

    pub(super) fn is_idle(&self) -> bool {
        self.requests.count() == 0
    }

    /// Ends the process, which resets the connections of its unfinished requests.
    pub(super) fn abort(self, fx: &mut Fx<'_>) {
        for (_, Request { from, attempt, .. }) in self.requests.iter() {
            fx.count("requests_dropped", 1);
            let timing = Timing::default();
            fx.send(*from, Message::Response { id: *attempt, status: Status::Error, timing });
        }
        fx.level("busy", 0);
        fx.level("waiting", 0);
    }

    fn config<'a>(&self, fx: &Fx<'a>) -> &'a Service {
        &fx.config().graph.services[self.service]
    }

    fn handlers<'a>(&self, fx: &Fx<'a>) -> &'a Handlers {
        &fx.config().graph.handlers[self.service]
    }

    /// Picks a handler by weight, among those that the request asks for.
    fn pick_handler(&self, mode: Mode, fx: &mut Fx<'_>) -> usize {
        let handlers = self.handlers(fx);
        if handlers.all.len() == 1 {
            return 0;
        }
        let name =
            if let Mode::Operation(at) = mode { Some(&*handlers.all[at].name) } else { None };
        let (mut point, mut picked) = (fraction(fx), 0);
        for (at, share) in handlers.shares(name) {
            if point >= 0.0 {
                (point, picked) = (point - share, at);
            }
        }
        picked
    }

    pub(super) fn step(&mut self, input: Input<Services>, fx: &mut Fx<'_>) {
        let (config, now) = (self.config(fx), fx.now());
        match input {
            Input::Message { from, body: Message::Request { id, operation, mode, remaining } } => {
                // First complete any work that ends at this instant, so that the new request can
                // use the freed worker.
                self.advance(fx);
                let handler = self.pick_handler(mode, fx);
                let id = self.requests.insert(Request {
                    from,
                    attempt: id,
                    operation,
                    mode,
                    handler,
                    deadline: remaining.map(|remaining| after(now, remaining)),
                    has_worker: false,
                    next_call: self.handlers(fx).all[handler].calls.start,
                    pending_calls: 0,
                    value: None,
                    followers: Vec::new(),
                    phase_start: now,
                    timing: Timing::default(),
                });
                if let Some(shed) = self.workers.enqueue(config, id, now) {
                    self.reject(shed, "shed", fx);
                }
            }
            Input::Message { body: Message::Invalidate { key }, .. } => {
                config.cache.iter().for_each(|cache| self.cache.invalidate(cache, key, fx));
            }
            Input::Message { from, body: Message::Connect } => fx.send(from, Message::Accept),
            Input::Timer(Timer::Work) => self.workers.timer = None,
            Input::Timer(Timer::Slowdown) => self.workers.update_speed(self.service, fx),
            Input::Timer(Timer::LoadReport) => self.report_load(fx),
            _ => self.caller.step(input, fx),
        }
    }

    pub(super) fn settle(&mut self, fx: &mut Fx<'_>) {
        self.advance(fx);
        self.workers.flush(fx);
    }

    /// Advances all requests until each is waiting for a worker, a timer or a response.
    fn advance(&mut self, fx: &mut Fx<'_>) {
        let (config, now) = (self.config(fx), fx.now());
        loop {
            if let Some(completion) = self.caller.completed.pop_front() {
                let edge = &self.handlers(fx).edges[completion.call.edge];
                let ended = self.repeats.on_completion(completion, edge, &mut self.caller, fx);
                if let Some(completion) = ended.filter(|_| !edge.is_async) {
                    self.on_completion(&completion, fx);
                }
            } else if let Some(id) = self.workers.pop_processed(now) {
                self.on_processed(id, fx);
            } else if let Some(id) = self.workers.pop_overdue(config, now) {
                self.reject(id, "shed", fx);
            } else if let Some(id) = self.workers.assign(config) {
                self.process(id, fx);
            } else {
                return;
            }
        }
    }

    fn process(&mut self, id: u64, fx: &mut Fx<'_>) {
        let request = self.requests.get_mut(id).expect("a queued request exists");
        request.has_worker = true;
        request.end_phase(self.service, Phase::Queue, fx.now());
        if request.deadline.is_some_and(|deadline| deadline <= fx.now()) {
            return self.reject(id, "deadline_exceeded", fx);
        }
        let handler = request.handler;
        let work = Span(fx.sample(self.handlers(fx).all[handler].service_time.sampler()));
        self.workers.process(id, work, fx.now());
    }

    fn on_processed(&mut self, id: u64, fx: &mut Fx<'_>) {
        let (config, handlers) = (self.config(fx), self.handlers(fx));
        let request = self.requests.get_mut(id).expect("a running request exists");
        request.end_phase(self.service, Phase::Processing, fx.now());
        fx.count_per_node("served", 1);
        if !config.blocking {
            request.has_worker = false;
            self.workers.release();
        }
        let operation = request.operation;
        if occurs(handlers.all[request.handler].error_rate, fx) {
            return self.respond(id, Status::Error, fx);
        }
        if config.store.is_some() {
            let status = self.store.execute(operation, request.mode, fx);
            return self.respond(id, status, fx);
        }
        let cache = config.cache.as_ref().filter(|_| operation.kind == Kind::Read);
        match cache.map(|cache| self.cache.lookup(cache, operation.key, id, fx)) {
            Some(Lookup::Hit(value)) => self.respond(id, Status::Ok(value), fx),
            Some(Lookup::Join(first)) => {
                self.requests.get_mut(first).expect("a fetching request exists").followers.push(id);
            }
            Some(Lookup::Fetch) | None => self.start_calls(id, fx),
        }
    }

    /// Starts the next group of parallel calls, or finishes the request if none is left.
    fn start_calls(&mut self, id: u64, fx: &mut Fx<'_>) {
        let (config, handlers) = (self.config(fx), self.handlers(fx));
        let request = self.requests.get_mut(id).expect("a calling request exists");
        let Handler { calls, .. } = &handlers.all[request.handler];
        let Request { operation, deadline, .. } = *request;
        let mut point = config.exclusive.then(|| fraction(fx));
        for edge in request.next_call..calls.end {
            let call = &handlers.edges[edge];
            if request.pending_calls > 0 && !call.parallel && !config.exclusive {
                break;
            }
            request.next_call += 1;
            let is_made = match &mut point {
                _ if !call.applies_to(operation.kind) => false,
                Some(point) => {
                    let is_undecided = *point >= 0.0;
                    *point -= call.probability.to_f64();
                    is_undecided && *point < 0.0
                }
                None => occurs(call.probability, fx),
            };
            if is_made {
                // An asynchronous call outlives the request, so it does not inherit the deadline.
                let deadline = deadline.filter(|_| !call.is_async);
                let first = Call { owner: id, edge, operation, deadline };
                let is_started = self.repeats.start(first, call, &mut self.caller, fx);
                request.pending_calls += u32::from(is_started && !call.is_async);
            }
        }
        if request.pending_calls == 0 {
            let status = Status::Ok(request.value);
            self.finish(id, status, fx);
        }
    }

    fn on_completion(&mut self, completion: &Completion, fx: &mut Fx<'_>) {
        let Call { owner: id, edge, .. } = completion.call;
        let is_optional = self.handlers(fx).edges[edge].optional;
        // If a parallel call has failed, the request has already been answered and removed.
        let Some(request) = self.requests.get_mut(id) else { return };
        match completion.status {
            Status::Ok(value) => request.value = request.value.or(value),
            _ if is_optional => {}
            _ => return self.finish(id, Status::Error, fx),
        }
        request.pending_calls -= 1;
        if request.pending_calls == 0 {
            // Of a group of parallel calls, only the last to finish adds to the latency.
            request.timing.merge(&completion.timing);
            self.start_calls(id, fx);
        }
    }

    /// Ends a request that has made its calls.
    fn finish(&mut self, id: u64, status: Status, fx: &mut Fx<'_>) {
        if let Some(cache) = &self.config(fx).cache {
            self.update_cache(cache, id, status, fx);
        }
        self.respond(id, status, fx);
    }

    fn update_cache(&mut self, config: &CacheConfig, id: u64, mut status: Status, fx: &mut Fx<'_>) {
        let request = self.requests.get_mut(id).expect("a finishing request exists");
        let Operation { kind, key, .. } = request.operation;
        if kind == Kind::Write {
            // Invalidate the key even if the write failed, because it may have been applied.
            return self.invalidate(config, key, fx);
        }
        if let Status::Ok(Some(value)) = &mut status {
            value.is_cached = true;
        }
        if let (true, Status::Ok(value)) = (self.cache.end_fetch(config, key, id), status) {
            self.cache.fill(config, key, value, request.phase_start, fx);
        }
        for id in std::mem::take(&mut request.followers) {
            let follower = self.requests.get_mut(id).expect("a coalesced request exists");
            follower.end_phase(self.service, Phase::CoalescedFetch, fx.now());
            self.respond(id, status, fx);
        }
    }

    fn invalidate(&mut self, config: &CacheConfig, key: u64, fx: &mut Fx<'_>) {
        if config.invalidation != Invalidation::None {
            self.cache.invalidate(config, key, fx);
        }
        if config.invalidation == Invalidation::Broadcast {
            let me = fx.me();
            for peer in fx.config().graph.nodes(self.service).filter(|peer| *peer != me) {
                fx.send(peer, Message::Invalidate { key });
            }
        }
    }

    fn reject(&mut self, id: u64, metric: &'static str, fx: &mut Fx<'_>) {
        fx.count(metric, 1);
        self.respond(id, Status::Error, fx);
    }

    fn respond(&mut self, id: u64, status: Status, fx: &mut Fx<'_>) {
        let request = self.requests.remove(id).expect("a request gets one response");
        if request.has_worker {
            self.workers.release();
        }
        let response = Message::Response { id: request.attempt, status, timing: request.timing };
        let has_data = self.config(fx).store.is_some() && status != Status::Error;
        if has_data && mutant!(fx, Bug::StoreRepliesBeforeSync, true, false) {
            fx.send_synced(request.from, response);
        } else {
            fx.send(request.from, response);
        }
    }

    fn report_load(&self, fx: &mut Fx<'_>) {
        for caller in callers_of(self.service, fx) {
            fx.send(caller, Message::Load { requests: self.requests.count() as u32 });
        }
        if let Some(interval) = self.config(fx).load_reports {
            fx.arm(Timer::LoadReport, interval);
        }
    }

    pub(super) fn view(&self, view: &mut View) {
        self.workers.view(view);
        self.caller.view(view);
        if self.cache.len() > 0 {
            view.field("cached keys", self.cache.len());
        }
    }
}
