//! A client: sends each application call to a balancer, with optional retries and hedging.
//!
//! A call consists of one or more *attempts*. An attempt sends one *copy* of the request, and a
//! second copy if it is hedged.

use rehearsal_sim::history::CallId;
use rehearsal_sim::protocol::{ConnectionEvent, NodeId};
use rehearsal_sim::service::Outcome;
use rehearsal_sim::time::{Span, SpanRange};
use rehearsal_sim::view::View;

use super::message::{Message, NON_IDEMPOTENT, Status, Timer};
use super::options::{HedgeDemand, Options};
use super::service::Request;
use super::slots::{Deadlines, Slots};
use super::{Fx, NodeRange, ServiceTime};

/// The state of a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Client {
    balancers: NodeRange,
    /// The round-robin counter that selects the balancer for the next copy.
    next_balancer: u64,
    requests: Slots<PendingRequest>,
    timeouts: Deadlines,
    /// The deadlines at which pending attempts send a hedged copy, or `None` if hedging is
    /// disabled.
    hedges: Option<Deadlines>,
}

/// An application call that has not completed.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct PendingRequest {
    call: CallId,
    key: u64,
    size: u32,
    class: u8,
    /// The service time at full speed, which is the same for every retry.
    demand: Span,
    /// The service time of a hedged copy.
    hedge_demand: Span,
    /// Whether any copy or attempt may have been executed without a response.
    is_ambiguous: bool,
    retries: u32,
    /// The number of copies of the current attempt that have no response yet.
    copies: u32,
    /// The balancers that still owe a response to the first copy and to the hedged copy.
    awaited: [Option<NodeId>; 2],
}

impl Client {
    pub(super) fn boot(balancers: NodeRange, fx: &mut Fx<'_>) -> Client {
        let config = &fx.config().client;
        Client {
            balancers,
            // Start at the node ID, so that clients do not all begin with the same balancer.
            next_balancer: u64::from(fx.me().0),
            requests: Slots::new(fx.incarnation()),
            timeouts: Deadlines::new(config.timeout),
            hedges: config.hedge_after.map(Deadlines::new),
        }
    }

    /// Samples a request's class and service time, and starts its first attempt.
    pub(super) fn on_call(&mut self, call: CallId, request: Request, fx: &mut Fx<'_>) {
        let Request { key, size } = request;
        let config = fx.config();
        let (class, distribution) = match config.total_class_share() {
            0 => (0, &config.demand),
            total => config.class_for(fx.pick(total)),
        };
        // Sample both service times now, so that later samples do not depend on which requests
        // end up being hedged.
        let demand = service_time(distribution, size, fx);
        let hedge_demand = match config.client.hedge_after.and(Options::of(fx).hedge_demand) {
            Some(HedgeDemand::Independent) => service_time(distribution, size, fx),
            Some(HedgeDemand::Same) | None => demand,
        };
        let is_non_idempotent =
            Options::of(fx).non_idempotent.is_some_and(|share| share.hits(fx.pick(u64::MAX)));
        let class = if is_non_idempotent { class | NON_IDEMPOTENT } else { class };
        let request = PendingRequest {
            call,
            key,
            size,
            class,
            demand,
            hedge_demand,
            is_ambiguous: false,
            retries: 0,
            copies: 0,
            awaited: [None; 2],
        };
        self.start_attempt(request, fx);
    }

    /// Sends a request under a new ticket (request ID), so that responses to earlier attempts are
    /// ignored.
    fn start_attempt(&mut self, request: PendingRequest, fx: &mut Fx<'_>) {
        let is_idempotent = request.class & NON_IDEMPOTENT == 0;
        let ticket = self.requests.insert(request);
        let is_pending = |ticket| self.requests.contains(ticket);
        if let Some(delay) = self.timeouts.start(fx.now(), ticket, is_pending) {
            fx.arm(Timer::Timeout, delay);
        }
        if is_idempotent {
            self.schedule_hedge(ticket, fx);
        }
        self.send_copy(ticket, fx);
    }

    /// Sends a copy of a request to the next balancer.
    fn send_copy(&mut self, ticket: u64, fx: &mut Fx<'_>) {
        let Some(request) = self.requests.get_mut(ticket) else { return };
        let demand = if request.copies == 0 { request.demand } else { request.hedge_demand };
        request.copies += 1;
        let PendingRequest { key, size, class, .. } = *request;
        let Some(balancer) = self.balancers.wrapping_nth(self.next_balancer) else {
            return self.end_attempt(ticket, Status::Unavailable, fx);
        };
        self.next_balancer += 1;
        request.awaited[usize::from(request.copies > 1)] = Some(balancer);
        fx.send(balancer, Message::Request { ticket, demand, key, size, class });
    }

    /// Handles a response. An attempt ends with the first success, or when all copies have failed.
    pub(super) fn on_message(&mut self, from: NodeId, message: Message, fx: &mut Fx<'_>) {
        let Message::Response { ticket, status } = message else { return };
        let Some(request) = self.requests.get_mut(ticket) else { return };
        request.copies -= 1;
        if let Some(awaited) = request.awaited.iter_mut().find(|node| **node == Some(from)) {
            *awaited = None;
        }
        request.is_ambiguous |= status == Status::Unknown;
        if status == Status::Done || request.copies == 0 {
            self.end_attempt(ticket, status, fx);
        }
    }

    /// Replies to the application, unless the attempt failed and a safe retry is left.
    fn end_attempt(&mut self, ticket: u64, status: Status, fx: &mut Fx<'_>) {
        let Some(mut request) = self.requests.remove(ticket) else { return };
        request.is_ambiguous |= status == Status::Unknown;
        let is_safe = request.class & NON_IDEMPOTENT == 0 || !request.is_ambiguous;
        if status != Status::Done && is_safe && request.retries < fx.config().client.retries {
            return self.schedule_retry(&request, fx);
        }
        let outcome = match status {
            Status::Done => Outcome::Ok(()),
            Status::Unavailable if !request.is_ambiguous => Outcome::Failed,
            Status::Unavailable | Status::Unknown => Outcome::Unknown,
        };
        fx.reply(request.call, outcome);
    }

    pub(super) fn on_timer(&mut self, timer: Timer, fx: &mut Fx<'_>) {
        match timer {
            Timer::Timeout => self.on_timeout(fx),
            Timer::Hedge => self.on_hedge_timer(fx),
            Timer::Retry(ticket) => self.on_retry_timer(ticket, fx),
            _ => {}
        }
    }

    /// Prefetches the request that a response refers to. This affects only the run's speed.
    #[inline]
    pub(super) fn prefetch(&self, message: &Message) {
        if let Message::Response { ticket, .. } = message {
            self.requests.prefetch(*ticket);
        }
    }

    pub(super) fn view(&self, view: &mut View) {
        view.field("waits for", self.requests.count());
    }
}

// Failures and retries.
impl Client {
    /// Ends the attempts that have timed out. Their outcome is unknown.
    fn on_timeout(&mut self, fx: &mut Fx<'_>) {
        let now = fx.now();
        while let Some(ticket) = self.timeouts.pop_expired(now) {
            if self.requests.contains(ticket) {
                fx.count("client_timeouts", 1);
                self.end_attempt(ticket, Status::Unknown, fx);
            }
        }
        let is_pending = |ticket| self.requests.contains(ticket);
        if let Some(delay) = self.timeouts.next_delay(now, is_pending) {
            fx.arm(Timer::Timeout, delay);
        }
    }

    /// Handles a refused connection like a 503 response: the request was certainly not executed.
    pub(super) fn on_refusal(&mut self, balancer: NodeId, ticket: u64, fx: &mut Fx<'_>) {
        self.on_message(balancer, Message::Response { ticket, status: Status::Unavailable }, fx);
    }

    /// Fails the copies that were sent over a connection that has ended.
    pub(super) fn on_connection(
        &mut self,
        balancer: NodeId,
        event: ConnectionEvent,
        fx: &mut Fx<'_>,
    ) {
        let status = match event {
            // A refusal needs no handling here: `on_refusal` is called for each refused request.
            ConnectionEvent::Established | ConnectionEvent::Refused => return,
            ConnectionEvent::ConnectTimeout => Status::Unavailable,
            _ => Status::Unknown,
        };
        let copies = self
            .requests
            .iter()
            .flat_map(|(ticket, request)| request.awaited.map(|node| (ticket, node)));
        for (ticket, _) in Vec::from_iter(copies.filter(|(_, node)| *node == Some(balancer))) {
            self.on_message(balancer, Message::Response { ticket, status }, fx);
        }
    }

    /// Schedules the next attempt with exponential backoff. A range of delays adds random jitter.
    fn schedule_retry(&mut self, request: &PendingRequest, fx: &mut Fx<'_>) {
        fx.count("client_retries", 1);
        let factor = 1 << request.retries.min(16);
        let scaled = |span: Span| Span(span.0.saturating_mul(factor));
        let SpanRange { lo, hi } = fx.config().client.backoff;
        let retries = request.retries + 1;
        let retry = PendingRequest { retries, copies: 0, awaited: [None; 2], ..*request };
        let ticket = self.requests.insert(retry);
        fx.arm(Timer::Retry(ticket), SpanRange { lo: scaled(lo), hi: scaled(hi) });
    }

    fn on_retry_timer(&mut self, ticket: u64, fx: &mut Fx<'_>) {
        if let Some(request) = self.requests.remove(ticket) {
            self.start_attempt(request, fx);
        }
    }
}

// Hedged requests (Dean & Barroso, The Tail at Scale, 2013).
impl Client {
    fn schedule_hedge(&mut self, ticket: u64, fx: &mut Fx<'_>) {
        let is_pending = |ticket| self.requests.contains(ticket);
        if let Some(hedges) = &mut self.hedges
            && let Some(delay) = hedges.start(fx.now(), ticket, is_pending)
        {
            fx.arm(Timer::Hedge, delay);
        }
    }

    /// Sends a second copy of each attempt that is still pending after `hedge_after`.
    fn on_hedge_timer(&mut self, fx: &mut Fx<'_>) {
        let now = fx.now();
        while let Some(ticket) = self.hedges.as_mut().and_then(|hedges| hedges.pop_expired(now)) {
            if self.requests.contains(ticket) {
                fx.count("hedges", 1);
                self.send_copy(ticket, fx);
            }
        }
        let is_pending = |ticket| self.requests.contains(ticket);
        if let Some(hedges) = &mut self.hedges
            && let Some(delay) = hedges.next_delay(now, is_pending)
        {
            fx.arm(Timer::Hedge, delay);
        }
    }
}

/// Samples the service time at full speed of a request of `size` bytes.
fn service_time(distribution: &ServiceTime, size: u32, fx: &mut Fx<'_>) -> Span {
    let sample = fx.sample(distribution.sampler());
    let by_size = u128::from(fx.config().per_kilobyte.0) * u128::from(size) / 1_000;
    Span(sample.saturating_add(u64::try_from(by_size).unwrap_or(u64::MAX)))
}
