//! Failed attempts: refusals, connect timeouts, response timeouts and the retries that follow.
//!
//! A request message also stands for the SYN of its connection. If the backend is unreachable, it
//! is retransmitted after 1, 3, 7, ... seconds until the connect timeout expires.
//!
//! Sources: HAProxy 2.6, `stream_choose_redispatch`, `back_handle_st_cer` and `do_l7_retry`;
//! nginx 1.22, `proxy_next_upstream` and `ngx_http_upstream_next`.

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::{ConnectionEvent, Kinds, NodeId};
use rehearsal_sim::time::{LocalTime, Span};

use super::{Balancer, Bug, Fx, Message, PendingRequest, Picker, State, Status, Timer, UNASSIGNED};
use crate::load_balancing::Profile;
use crate::load_balancing::options::{Options, RetryOn};

/// TCP's initial retransmission timeout (RFC 6298).
const INITIAL_RTO: Span = Span::secs(1);

/// Why an attempt failed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Failure {
    Refused,
    ConnectTimeout,
    /// The connection broke before the response.
    Broken,
    ResponseTimeout,
    /// The backend responded with 503.
    Rejected,
}

impl Failure {
    fn was_sent(self) -> bool {
        !matches!(self, Failure::Refused | Failure::ConnectTimeout)
    }

    fn may_have_executed(self) -> bool {
        matches!(self, Failure::Broken | Failure::ResponseTimeout)
    }

    /// Whether the settings allow a retry of `request` after this failure.
    fn is_retryable(self, request: &PendingRequest, fx: &Fx<'_>) -> bool {
        let (profile, options) = (fx.config().profile, Options::of(fx));
        let conditions: &[RetryOn] = match self {
            Failure::Refused => &[RetryOn::ConnFailure, RetryOn::Error],
            Failure::ConnectTimeout => &[RetryOn::ConnFailure, RetryOn::Timeout],
            Failure::Broken => &[RetryOn::EmptyResponse, RetryOn::Error],
            Failure::ResponseTimeout => &[RetryOn::ResponseTimeout, RetryOn::Timeout],
            Failure::Rejected => &[RetryOn::Http503],
        };
        let is_safe = request.is_idempotent() || !self.was_sent();
        profile.retry_on(options).iter().any(|condition| conditions.contains(condition))
            && (is_safe || profile.retries_non_idempotent(options))
    }
}

impl Balancer {
    /// Handles a message that its destination's host refused, because no process was listening.
    pub(in super::super) fn on_refusal(
        &mut self,
        to: NodeId,
        kind: usize,
        id: u64,
        fx: &mut Fx<'_>,
    ) {
        match (Message::KINDS[kind], self.backends.index_of(to)) {
            ("Request", Some(_)) => self.on_refused_request(id, fx),
            ("Check", Some(backend)) => self.on_refused_check(backend, id, fx),
            _ => {} // A client that is down does not need its response.
        }
    }

    fn on_refused_request(&mut self, ticket: u64, fx: &mut Fx<'_>) {
        let Some(request) = self.requests.remove(ticket) else { return };
        let (backend, sent) = (request.backend(), request.sent);
        fx.count("refusals", 1);
        self.fail(request, Failure::Refused, fx);
        self.reset_connections(backend, sent, fx);
    }

    /// Fails the requests that a backend has lost. The backend refused a connection that was opened
    /// at time `opened`, so all earlier connections to it are broken.
    pub(super) fn reset_connections(&mut self, backend: usize, opened: LocalTime, fx: &mut Fx<'_>) {
        self.has_failures = true;
        let was_refusing = std::mem::replace(&mut self.health[backend].is_refusing, true);
        if self.pool.in_flight_to(backend) == 0 {
            return;
        }
        // If the backend was already refusing connections, it cannot have executed the most recent
        // requests. Leave those pending until their own refusals arrive, in any order.
        let grace = if was_refusing { INITIAL_RTO.0 } else { 0 };
        if let Some(until) = opened.0.checked_sub(grace) {
            self.fail_sent(backend, LocalTime(until), Failure::Broken, fx);
        }
    }

    /// With `network.connections`, all requests to a backend share one connection and fail with it.
    pub(in super::super) fn on_connection(
        &mut self,
        peer: NodeId,
        event: ConnectionEvent,
        fx: &mut Fx<'_>,
    ) {
        let Some(backend) = self.backends.index_of(peer) else { return };
        let failure = match event {
            // A refusal needs no handling here: `on_refusal` is called for each refused request.
            ConnectionEvent::Established | ConnectionEvent::Refused => return,
            ConnectionEvent::ConnectTimeout => Failure::ConnectTimeout,
            _ => Failure::Broken,
        };
        self.fail_sent(backend, fx.now(), failure, fx);
    }

    /// Fails the requests that were sent to a backend no later than `until`.
    fn fail_sent(&mut self, backend: usize, until: LocalTime, failure: Failure, fx: &mut Fx<'_>) {
        let sent = self.requests.iter().filter(|(_, request)| {
            request.backend == backend as u32
                && request.state == State::Sent
                && request.sent <= until
        });
        for ticket in sent.map(|(ticket, _)| ticket).collect::<Vec<u64>>() {
            let request = self.requests.remove(ticket).expect("the ticket was just listed");
            if failure == Failure::Broken {
                fx.count("broken", 1);
            }
            self.fail(request, failure, fx);
        }
    }

    /// Fails the attempts whose response timeout has expired.
    pub(super) fn on_timeout(&mut self, fx: &mut Fx<'_>) {
        let now = fx.now();
        while let Some(ticket) = self.timeouts.pop_expired(now) {
            let Some(request) = self.requests.remove(ticket) else { continue };
            fx.count("timeouts", 1);
            self.fail(request, Failure::ResponseTimeout, fx);
        }
        if let Some(delay) = self.timeouts.next_delay(now, |ticket| self.requests.contains(ticket))
        {
            fx.arm(Timer::Timeout, delay);
        }
    }

    /// The timer that fires if a request does not reach its backend's host.
    pub(in super::super) fn unreachable_timer(&self, ticket: u64) -> Option<Timer> {
        (self.connect_timeout.is_some() && self.requests.contains(ticket))
            .then_some(Timer::Retry(ticket))
    }

    /// Handles a request's retry timer: starts the retry after its delay, or continues to connect
    /// to an unreachable backend.
    pub(super) fn on_retry_timer(&mut self, ticket: u64, fx: &mut Fx<'_>) {
        let Some(request) = self.requests.remove(ticket) else { return };
        let elapsed = fx.now().since(request.attempt_start());
        let left = Span(self.connect_timeout.unwrap_or_default().0.saturating_sub(elapsed.0));
        match request.state {
            State::Waiting => self.retry(request, fx),
            State::Sent => self.await_connection(request, left, fx),
            State::Connecting if left > Span::ZERO => self.transmit(request, fx),
            State::Connecting => self.fail(request, Failure::ConnectTimeout, fx),
        }
    }

    /// Waits until the next SYN retransmission, but at most for `left`, the remainder of the
    /// connect timeout. The request gets a new ticket (request ID), which cancels its response
    /// timeout.
    fn await_connection(&mut self, mut request: PendingRequest, left: Span, fx: &mut Fx<'_>) {
        let start = request.attempt_start();
        request.retry_state.get_or_insert_default().connecting_since = Some(start);
        let backoff = request.sent.since(start).0.saturating_add(INITIAL_RTO.0);
        let wait = Span(backoff.saturating_sub(fx.now().since(request.sent).0));
        let ticket = self.requests.insert(PendingRequest { state: State::Connecting, ..request });
        fx.arm(Timer::Retry(ticket), wait.min(left));
    }

    /// Retries a request whose attempt failed, or returns the error to the client.
    pub(super) fn fail(&mut self, mut request: PendingRequest, failure: Failure, fx: &mut Fx<'_>) {
        let backend = request.backend();
        self.record_failure(backend, fx);
        if failure == Failure::ConnectTimeout {
            fx.count("timeouts", 1);
            fx.count("connect_timeouts", 1);
        }
        let is_retryable = failure.is_retryable(&request, fx);
        if failure.may_have_executed() && !is_retryable {
            return self.abandon(&request, fx);
        }
        let is_exhausted = !is_retryable || self.is_out_of_retries(&request);
        // If the last attempt cannot connect, nginx returns 504, as for a response timeout.
        let is_gateway_timeout = failure == Failure::ConnectTimeout
            && fx.config().profile == Profile::Nginx122
            && (is_exhausted || self.is_out_of_backends(&request));
        let state = request.retry_state.get_or_insert_default();
        state.is_ambiguous |= failure.may_have_executed();
        state.is_gateway_timeout |= is_gateway_timeout;
        if is_exhausted {
            self.respond(&request, Status::Unavailable, fx);
            return self.release(backend, fx);
        }
        self.schedule_retry(request, failure, fx);
    }

    /// Whether a 503 response is retried. If not, it is relayed like any other response, and does
    /// not count towards `max_fails`.
    pub(super) fn retries_rejection(&self, request: &PendingRequest, fx: &Fx<'_>) -> bool {
        Failure::Rejected.is_retryable(request, fx)
            && !self.is_out_of_retries(request)
            && !self.is_out_of_backends(request)
    }

    /// If `retries` is unset, the request may try each backend once. Without redispatch it cannot
    /// change backends, so it gets no retry.
    fn is_out_of_retries(&self, request: &PendingRequest) -> bool {
        let limit = self.rules.retries.unwrap_or(if self.rules.redispatch { u32::MAX } else { 0 });
        request.retry_state.as_ref().map_or(0, |state| state.retries) >= limit
    }

    /// Whether the request may try each backend only once, and is at the last one.
    fn is_out_of_backends(&self, request: &PendingRequest) -> bool {
        self.rules.avoids_all && request.tried().len() + 1 >= self.backends.count()
    }

    /// Gives up on a request that the backend may have executed, because a retry could execute it
    /// twice.
    fn abandon(&mut self, request: &PendingRequest, fx: &mut Fx<'_>) {
        let backend = request.backend();
        self.respond(request, Status::Unknown, fx);
        mutant!(fx, Bug::PlaceNotGivenBack, self.decrement_in_flight(backend, fx), ());
        self.on_slot_free(backend, fx);
    }

    /// Handles a response to an attempt that has already failed. Its connection slot has been
    /// released or reused, so it must not be released here.
    pub(super) fn on_late_response(&mut self, backend: usize, fx: &mut Fx<'_>) {
        fx.count("late_answers", 1);
        mutant!(fx, Bug::PlaceGivenBackTwice, (), self.release(backend, fx));
    }

    /// Retries a request on the same backend or on a newly picked one, either immediately or after
    /// the retry delay (`turn_around`).
    fn schedule_retry(&mut self, mut request: PendingRequest, failure: Failure, fx: &mut Fx<'_>) {
        let (backend, rules) = (request.backend(), self.rules);
        // A request that has tried every backend fails in `dispatch`, without another attempt.
        let is_sent = u64::from(!(rules.redispatch && self.is_out_of_backends(&request)));
        fx.count("retries", is_sent);
        let state = request.retry_state.get_or_insert_default();
        state.retries += 1;
        state.connecting_since = None;
        // HAProxy waits only after a refusal.
        let mut is_immediate = failure == Failure::ConnectTimeout
            || (failure.was_sent() && fx.config().profile == Profile::Haproxy26);
        if self.redispatches(backend, state.retries) {
            fx.count("redispatches", is_sent);
            self.release(backend, fx);
            if !rules.avoids_all {
                state.tried.clear();
            }
            state.tried.push(backend as u32);
            request.backend = UNASSIGNED;
            is_immediate |= rules.turn_around == Span::ZERO || self.pool.usable().len() > 1;
        }
        if is_immediate {
            return self.retry(request, fx);
        }
        let ticket = self.requests.insert(PendingRequest { state: State::Waiting, ..request });
        fx.arm(Timer::Retry(ticket), rules.turn_around);
    }

    /// Starts the next attempt. A request that is not redispatched still holds its connection slot.
    fn retry(&mut self, request: PendingRequest, fx: &mut Fx<'_>) {
        match request.backend {
            UNASSIGNED => self.dispatch(request, fx),
            _ => self.attempt(request, fx),
        }
    }

    /// Whether the policy picks again for this retry. HAProxy keeps a hashed request on its backend
    /// until the last retry, unless the backend is marked down.
    fn redispatches(&self, backend: usize, retry: u32) -> bool {
        let has_alternative =
            !matches!(self.picker, Picker::ByKey(_)) && self.pool.usable().len() > 1;
        let is_last = self.rules.retries == Some(retry);
        let is_down = !self.pool.members()[backend].is_usable;
        self.rules.redispatch && (self.rules.avoids_all || has_alternative || is_last || is_down)
    }
}
