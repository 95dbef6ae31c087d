//! The balancer's request path: pick a backend, forward the request, and relay the response.
//!
//! This file is the whole algorithm for a request that finds a free backend and succeeds. The
//! submodules add queueing, retries and health checks, and the [parent module](super) lists them.
//!
//! A balancer counts only its own requests. It does not know what other balancers have sent to the
//! same backends, unless the backends report their load.

mod active_checks;
mod health;
mod passive_checks;
mod queues;
mod request;
mod retries;
mod setup;
mod slow_start;

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::Span;

use super::message::{Event, Message, Status, Timer};
use super::policy::random::sample_with_room;
use super::policy::{PickContext, Picker, Pool};
use super::profile::FailureRules;
use super::slots::{Deadlines, Slots};
use super::{Bug, Fx, NodeRange};
pub use health::Health;
use queues::Queues;
use request::{PendingRequest, State, UNASSIGNED};
use retries::Failure;

/// The state of a load balancer. It is all in memory, so a restart resets it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Balancer {
    backends: NodeRange,
    rules: FailureRules,
    /// The time limit for connecting to a backend, or `None` if the response timeout also covers
    /// connecting.
    connect_timeout: Option<Span>,
    /// The weight, availability and in-flight count of each backend.
    pool: Pool,
    /// The policy, which picks from `pool`.
    picker: Picker,
    health: Vec<Health>,
    /// Whether any attempt has failed yet. Until then, requests and responses skip `health`.
    has_failures: bool,
    /// The requests that the balancer has not answered yet, by ticket (request ID).
    requests: Slots<PendingRequest>,
    /// The response timeouts of the requests that were sent to a backend.
    timeouts: Deadlines,
    queues: Queues,
    queue_timeouts: Deadlines,
}

impl Balancer {
    pub(super) fn on_message(&mut self, from: NodeId, message: Message, fx: &mut Fx<'_>) {
        if let Message::Request { ticket, demand, key, size, class } = message {
            let request = PendingRequest {
                client: from,
                ticket,
                demand,
                key,
                size,
                class,
                backend: UNASSIGNED,
                state: State::Waiting,
                sent: fx.now(),
                retry_state: None,
            };
            return self.dispatch(request, fx);
        }
        let Some(backend) = self.backends.index_of(from) else { return };
        self.mark_reachable(backend);
        match message {
            Message::Response { ticket, status } => self.on_response(backend, ticket, status, fx),
            Message::Healthy { number, drains } => self.on_healthy(backend, number, drains, fx),
            Message::Load { requests } => self.on_load_report(backend, requests, fx),
            Message::Idle => self.picker.policy().idles(backend),
            Message::Drain => self.set_draining(backend, true, fx),
            Message::Ready => self.set_draining(backend, false, fx),
            Message::Request { .. } | Message::Check { .. } => {}
        }
    }

    /// Sends a request to the backend that the policy picks. If there is none, or that backend has
    /// no free connection slot, queues or rejects the request.
    fn dispatch(&mut self, request: PendingRequest, fx: &mut Fx<'_>) {
        // The invariants check the policy's choice only for a first attempt, and only while no
        // backend's weight is reduced after a failure.
        let is_picked = request.tried().is_empty() && !self.picker.is_recovering();
        match self.pick(&request, fx) {
            Some(backend) if self.pool.has_room(backend) => {
                self.assign(request, backend, is_picked, fx);
            }
            picked => self.enqueue_or_reject(request, picked, fx),
        }
    }

    /// Asks the policy for a backend. HAProxy and nginx differ only if the policy's first choice is
    /// full, or if this request has already failed there.
    fn pick(&mut self, request: &PendingRequest, fx: &mut Fx<'_>) -> Option<usize> {
        let (key, tried, now) = (request.key, request.tried(), fx.now());
        let ctx = &mut PickContext { key, tried, now, dice: &mut |n| fx.pick(n) };
        let has_queue = self.rules.queue.is_some();
        if has_queue { self.pick_like_haproxy(ctx) } else { self.pick_like_nginx(ctx) }
    }

    /// Takes one of the backend's connection slots and starts an attempt. `is_picked` indicates to
    /// the invariants whether the policy's guarantee applies to this choice, and has no other
    /// effect.
    fn assign(
        &mut self,
        request: PendingRequest,
        backend: usize,
        is_picked: bool,
        fx: &mut Fx<'_>,
    ) {
        let in_flight = self.pool.in_flight_to(backend) + 1;
        self.pool.set_in_flight(backend, in_flight);
        self.picker.policy().load_changed(&self.pool, backend);
        fx.emit(Event::Dispatched { backend: self.backends.at(backend), in_flight, is_picked });
        self.record_dispatch(backend, fx);
        self.attempt(PendingRequest { backend: backend as u32, ..request }, fx);
    }

    /// Starts an attempt on the backend whose connection slot the request holds.
    fn attempt(&mut self, request: PendingRequest, fx: &mut Fx<'_>) {
        fx.count("dispatched", 1);
        if !request.is_idempotent() && request.is_ambiguous() {
            fx.count("unsafe_retries", 1);
        }
        self.transmit(request, fx);
    }

    /// Sends a request to its backend under a new ticket (request ID), and starts the response
    /// timeout.
    fn transmit(&mut self, request: PendingRequest, fx: &mut Fx<'_>) {
        let (now, to) = (fx.now(), self.backends.at(request.backend()));
        let PendingRequest { demand, key, size, class, .. } = request;
        let request = PendingRequest { state: State::Sent, sent: now, ..request };
        let ticket = self.requests.insert(request);
        let is_pending = |ticket| self.requests.contains(ticket);
        if let Some(delay) = self.timeouts.start(now, ticket, is_pending) {
            fx.arm(Timer::Timeout, delay);
        }
        fx.send(to, Message::Request { ticket, demand, key, size, class });
    }

    /// Relays a backend's response to the client, and releases the request's connection slot.
    fn on_response(&mut self, backend: usize, ticket: u64, status: Status, fx: &mut Fx<'_>) {
        let Some(request) = self.requests.remove(ticket) else {
            return self.on_late_response(backend, fx);
        };
        if status == Status::Unavailable && self.retries_rejection(&request, fx) {
            return self.fail(request, Failure::Rejected, fx);
        }
        let latency = fx.now().since(request.attempt_start());
        self.picker.policy().answered(backend, latency, fx.now());
        self.record_success(backend, fx);
        self.respond(&request, status, fx);
        self.release(backend, fx);
    }

    /// Sends the final response to the client.
    fn respond(&self, request: &PendingRequest, status: Status, fx: &mut Fx<'_>) {
        let status = request.final_status(status);
        fx.send(request.client, Message::Response { ticket: request.ticket, status });
    }

    /// Releases a connection slot. This must happen exactly once for each call of `assign`, or the
    /// load that the policy sees drifts away from the real one.
    fn release(&mut self, backend: usize, fx: &mut Fx<'_>) {
        self.decrement_in_flight(backend, fx);
        self.on_slot_free(backend, fx);
    }

    fn decrement_in_flight(&mut self, backend: usize, fx: &mut Fx<'_>) {
        // Saturate instead of panicking, so that `requests_add_up` can report a double release.
        let in_flight = self.pool.in_flight_to(backend).saturating_sub(1);
        self.pool.set_in_flight(backend, in_flight);
        mutant!(fx, Bug::LoadOnlyGrows, self.picker.policy().load_changed(&self.pool, backend), ());
    }

    /// Reports the end of a request, and offers its connection slot to the queues.
    fn on_slot_free(&mut self, backend: usize, fx: &mut Fx<'_>) {
        let in_flight = self.pool.in_flight_to(backend);
        fx.emit(Event::Ended { backend: self.backends.at(backend), in_flight });
        self.dispatch_queued(backend, fx);
    }

    /// Picks a backend as HAProxy does. Under a hash policy, the result can be a full backend,
    /// because HAProxy then queues the request for that backend.
    fn pick_like_haproxy(&mut self, ctx: &mut PickContext<'_>) -> Option<usize> {
        let picked = match &mut self.picker {
            Picker::ByKey(policy) => policy.assign(&self.pool, ctx),
            picker => picker.policy().pick(&self.pool, ctx),
        };
        match (picked, self.pool.usable()) {
            // A retry returns to the backend that failed if there is no other.
            (None, &[only]) => Some(only as usize).filter(|only| self.pool.has_room(*only)),
            _ => picked,
        }
    }

    /// Picks a backend as nginx does. nginx has no queue, so it skips full backends. It also skips
    /// those that the request has already tried.
    fn pick_like_nginx(&mut self, ctx: &mut PickContext<'_>) -> Option<usize> {
        let picked = self.picker.policy().pick(&self.pool, ctx);
        let untried = picked.filter(|backend| !ctx.has_tried(*backend));
        untried.or_else(|| sample_with_room(&self.pool, ctx))
    }

    /// Records a backend's reported load, which policies then use instead of the in-flight count.
    fn on_load_report(&mut self, backend: usize, requests: u32, fx: &mut Fx<'_>) {
        self.pool.set_reported_load(backend, requests);
        self.picker.policy().load_changed(&self.pool, backend);
        fx.emit(Event::Heard { backend: self.backends.at(backend), load: requests });
    }

    pub(super) fn on_timer(&mut self, timer: Timer, fx: &mut Fx<'_>) {
        match timer {
            Timer::Timeout => self.on_timeout(fx),
            Timer::Queue => self.on_queue_timeout(fx),
            Timer::Retry(ticket) => self.on_retry_timer(ticket, fx),
            Timer::Check(backend) => self.send_check(backend as usize, fx),
            Timer::NoHealth(backend) => self.on_check_result(backend as usize, false, fx),
            Timer::Return(backend) => self.on_fail_timeout(backend as usize, fx),
            Timer::Warm(backend) => self.on_slow_start_timer(backend as usize, fx),
            // Only clients and backends arm these.
            Timer::Hedge | Timer::Service | Timer::Report | Timer::Deploy | Timer::End => {}
        }
    }
}
