//! The client of a leader-based replicated service: leader discovery, retries and sessions (Ongaro
//! & Ousterhout 2014, Section 8; Ongaro's thesis, 6.2 and 6.3). It works with any consensus
//! protocol.
//!
//! ```text
//!   client1  --put--.            .--put--.      (no response) --put--.            .--> ok
//!   n1       .......*--Redirect--'       |   (timeout: next server)  |            |
//!   n2 (leader) ........................x crashed                    |            |
//!   n3 (new leader) .................................................*--commit----'
//! ```
//!
//! A session allows one operation at a time, so each concurrent operation uses its own session. A
//! call reuses a free session or opens a new one.
//!
//! The client avoids three failure modes:
//!
//! - **Redirect loops.** Two servers can each name the other as leader, so the client follows only
//!   a few consecutive redirects.
//! - **Retry storms during elections.** After those redirects, or if a server knows no leader, the
//!   client waits with randomized exponential backoff, up to the request timeout.
//! - **Staying in a minority partition.** Followers keep naming a leader that cannot commit. The
//!   client therefore ignores a hint to the server that last timed out, and tries the next server.
//!
//! The client retries until its deadline, or indefinitely if it has none.

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::history::CallId;
use rehearsal_sim::protocol::{NodeId, Protocol};
use rehearsal_sim::record::WarningKind;
use rehearsal_sim::service::Outcome;
use rehearsal_sim::time::{LocalTime, Span, SpanRange};
use rehearsal_sim::view::View;

use crate::events::consensus::Voter;
use crate::session::Session;
use crate::state_machine::{Machine, OperationOf, ReplyOf};

/// The definitions of the client's metrics. Not a stable API.
#[doc(hidden)]
pub const METRICS: &str = include_str!("leader_client.txt");

/// A protocol whose clients find the leader through a [`LeaderClient`].
pub trait LeaderBased<M: Machine>: Protocol<Service = M::Service> {
    /// The role of the servers.
    const SERVER: Self::Role;
    /// Builds the request message.
    fn request(session: Session, serial: u64, operation: OperationOf<M>) -> Self::Message;
    /// Returns the retry timer of the session in `slot`.
    fn retry(slot: u32) -> Self::Timer;
    /// Returns the request timeout, and the range of the initial backoff that applies when the
    /// client cannot find a leader.
    fn patience(config: &Self::Config) -> (Span, SpanRange);
    /// Returns the time after which an operation ends with an unknown outcome. Not a stable API.
    #[doc(hidden)]
    fn call_deadline(_fx: &Effects<'_, Self>) -> Option<Span> {
        None
    }
}

/// Warns if servers had long queues while most of their requests were retries. Not a stable API.
#[doc(hidden)]
pub fn warn_about_retry_storm(run: &mut Assessment) {
    let useful = ["entries_appended", "read_by_round", "read_by_lease"].map(|it| run.metric(it));
    if run.metric("processor_queue_max") >= 100
        && run.metric("retries") > 10 * useful.iter().sum::<i64>()
    {
        let text =
            "client retries overloaded the servers (set `deadline`, or raise `request_timeout`)";
        run.warn_as(WarningKind::Fault, text);
    }
}

/// The maximum number of consecutive redirects or refusals before the client backs off.
const MAX_HOPS: u32 = 3;

/// A client that sends each operation to the presumed leader and retries until it gets a response.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct LeaderClient<M: Machine> {
    /// The presumed leader.
    leader: NodeId,
    /// The sessions. A slot is reused when its operation completes.
    slots: Vec<Slot<M>>,
    /// The indices of the idle sessions.
    free: Vec<u32>,
    /// The server at which operations have reached their deadline since the last response, and when
    /// the first did.
    silent: Option<(NodeId, LocalTime)>,
}

/// The state of one session.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Slot<M: Machine> {
    /// The serial number of the session's latest operation, starting at 1.
    serial: u64,
    /// The latest operation, while it is pending.
    pending: Option<PendingOperation<M>>,
}

/// An operation that has not received a response.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct PendingOperation<M: Machine> {
    /// The application call to reply to.
    call: CallId,
    /// The operation. Retries send it with the same serial number, so servers can deduplicate it.
    operation: OperationOf<M>,
    /// The server that received the latest attempt, or `None` during backoff.
    target: Option<NodeId>,
    /// The number of immediate retries since the retry timer last fired.
    hops: u32,
    /// The number of backoffs so far.
    backoffs: u32,
    /// The server that last timed out or refused the request. Redirects to it are not followed.
    unresponsive: Option<NodeId>,
    /// When the client gives up.
    deadline: Option<LocalTime>,
}

impl<M: Machine> PendingOperation<M> {
    /// Shortens a wait so that it ends by the deadline.
    fn limit(&self, wait: SpanRange, now: LocalTime) -> SpanRange {
        let Some(deadline) = self.deadline else { return wait };
        let left = Span(deadline.0.saturating_sub(now.0));
        SpanRange { lo: wait.lo.min(left), hi: wait.hi.min(left) }
    }
}

impl<M: Machine> LeaderClient<M> {
    /// Creates a client that presumes the first server to be the leader.
    ///
    /// # Panics
    /// If there is no server.
    pub fn boot<P: LeaderBased<M>>(fx: &Effects<'_, P>) -> LeaderClient<M> {
        let first = fx.all(P::SERVER).next().unwrap_or_else(|| panic!("no server to ask"));
        LeaderClient { leader: first, slots: Vec::new(), free: Vec::new(), silent: None }
    }

    /// Starts an operation in a free session, or in a new one.
    ///
    /// Servers create a session on its first operation. Ongaro's thesis (6.3) registers sessions
    /// explicitly so that they can expire, which is not modelled.
    pub fn on_call<P: LeaderBased<M>>(
        &mut self,
        call: CallId,
        operation: OperationOf<M>,
        fx: &mut Effects<'_, P>,
    ) {
        let slot = self.free.pop().unwrap_or_else(|| {
            self.slots.push(Slot { serial: 0, pending: None });
            u32::try_from(self.slots.len() - 1).expect("fewer than 2^32 operations in flight")
        });
        let unresponsive = self.long_silent(fx);
        let session = &mut self.slots[slot as usize];
        session.serial += 1;
        session.pending = Some(PendingOperation {
            call,
            operation,
            target: None,
            hops: 0,
            backoffs: 0,
            unresponsive,
            deadline: P::call_deadline(fx)
                .map(|limit| LocalTime(fx.now().0.saturating_add(limit.0))),
        });
        self.send_request(slot, fx);
    }

    /// Whether the operation that a response names is still pending. Returns `false` for a
    /// completed operation, or for one from an earlier incarnation of this client.
    fn is_pending<P: LeaderBased<M>>(
        &self,
        session: Session,
        serial: u64,
        fx: &Effects<'_, P>,
    ) -> bool {
        session.incarnation == fx.incarnation()
            && self
                .slots
                .get(session.slot as usize)
                .is_some_and(|slot| slot.serial == serial && slot.pending.is_some())
    }

    /// Sends a session's operation to the presumed leader and arms the retry timer.
    fn send_request<P: LeaderBased<M>>(&mut self, slot: u32, fx: &mut Effects<'_, P>) {
        let session = Session { client: fx.me(), incarnation: fx.incarnation(), slot };
        let Slot { serial, pending } = &mut self.slots[slot as usize];
        let Some(pending) = pending else { return };
        pending.target = Some(self.leader);
        let operation = pending.operation.clone();
        fx.send(self.leader, P::request(session, *serial, operation));
        fx.arm(P::retry(slot), pending.limit(P::patience(fx.config()).0.into(), fx.now()));
    }

    /// Handles the retry timer, which ends a request timeout, a backoff or the whole operation.
    ///
    /// After a timeout, the client moves on to the next server only if the one that timed out is
    /// still the presumed leader. Otherwise, ten concurrent timeouts would skip ten servers.
    pub fn on_retry<P: LeaderBased<M>>(&mut self, slot: u32, fx: &mut Effects<'_, P>) {
        let Some(pending) = &mut self.slots[slot as usize].pending else { return };
        if pending.deadline.is_some_and(|deadline| fx.now() >= deadline) {
            return self.give_up(slot, fx);
        }
        pending.hops = 0;
        pending.unresponsive = pending.target.or(pending.unresponsive);
        if pending.target == Some(self.leader) {
            self.leader = server_after(self.leader, fx);
        }
        fx.count("retries", 1);
        self.send_request(slot, fx);
    }

    /// Ends an operation at its deadline. That may be too short to judge a server by, so the client
    /// moves on only after a request timeout without any response.
    fn give_up<P: LeaderBased<M>>(&mut self, slot: u32, fx: &mut Effects<'_, P>) {
        let Some(pending) = self.slots[slot as usize].pending.take() else { return };
        fx.reply(pending.call, Outcome::Unknown);
        self.free.push(slot);
        if pending.target != Some(self.leader) {
            return;
        }
        if self.silent.is_none_or(|(server, _)| server != self.leader) {
            self.silent = Some((self.leader, fx.now()));
        } else if self.long_silent(fx).is_some() {
            self.leader = server_after(self.leader, fx);
        }
    }

    /// Returns the server that has let deadlines pass for a whole request timeout.
    fn long_silent<P: LeaderBased<M>>(&self, fx: &Effects<'_, P>) -> Option<NodeId> {
        let (server, since) = self.silent?;
        (fx.now().since(since) >= P::patience(fx.config()).0).then_some(server)
    }

    /// Handles a redirect from a server that is not the leader. `hint` is the leader that the
    /// server knows of, if any. Retries immediately if there is a hint and the redirect limit has
    /// not been reached, and otherwise backs off.
    pub fn on_redirect<P: LeaderBased<M>>(
        &mut self,
        from: NodeId,
        (session, serial): (Session, u64),
        hint: Option<NodeId>,
        fx: &mut Effects<'_, P>,
    ) {
        if !self.is_pending(session, serial, fx) {
            return;
        }
        let slot = session.slot;
        let Some(pending) = &mut self.slots[slot as usize].pending else { return };
        if pending.target != Some(from) {
            return; // The redirect is stale: a later attempt went to another server.
        }
        fx.count("redirects", 1);
        let trusted_hint = hint.filter(|server| pending.unresponsive != Some(*server));
        if self.leader == from {
            self.leader = trusted_hint.unwrap_or_else(|| server_after(from, fx));
        }
        if hint.is_some() && pending.hops < MAX_HOPS {
            pending.hops += 1;
            self.send_request(slot, fx);
        } else {
            self.retry_later(slot, fx);
        }
    }

    /// Handles a refused connection. The operations sent to `from` go to the next server without
    /// waiting for their timeout. The redirect limit prevents a busy loop while all servers are
    /// down.
    pub fn on_refusal<P: LeaderBased<M>>(&mut self, from: NodeId, fx: &mut Effects<'_, P>) {
        fx.count("refusals", 1);
        if self.leader == from {
            self.leader = server_after(from, fx);
        }
        for slot in 0u32..self.slots.len().try_into().expect("few operations in flight") {
            let Some(pending) = &mut self.slots[slot as usize].pending else { continue };
            if pending.target != Some(from) {
                continue;
            }
            pending.unresponsive = Some(from);
            if pending.hops < MAX_HOPS {
                pending.hops += 1;
                self.send_request(slot, fx);
            } else {
                self.retry_later(slot, fx);
            }
        }
    }

    /// Schedules a retry with randomized exponential backoff.
    fn retry_later<P: LeaderBased<M>>(&mut self, slot: u32, fx: &mut Effects<'_, P>) {
        let Some(pending) = &mut self.slots[slot as usize].pending else { return };
        pending.target = None;
        let wait = backoff(P::patience(fx.config()), pending.backoffs);
        fx.arm(P::retry(slot), pending.limit(wait, fx.now()));
        pending.backoffs += 1;
    }

    /// Completes an operation, and records the responding server as the presumed leader.
    pub fn on_response<P: LeaderBased<M>>(
        &mut self,
        from: NodeId,
        (session, serial): (Session, u64),
        reply: ReplyOf<M>,
        fx: &mut Effects<'_, P>,
    ) {
        if self.silent.take().is_some() {
            self.leader = from; // Even a late response shows who leads.
        }
        if !self.is_pending(session, serial, fx) {
            return;
        }
        let slot = session.slot;
        let Some(pending) = self.slots[slot as usize].pending.take() else { return };
        self.leader = from;
        self.free.push(slot);
        fx.disarm(P::retry(slot));
        fx.reply(pending.call, reply);
    }

    /// Adds the client's state to a node's view.
    pub fn view(&self, view: &mut View) {
        view.field("leader", Voter(self.leader));
        view.field("sessions", self.slots.len());
        view.field("in_flight", self.slots.len() - self.free.len());
    }
}

/// The backoff range after `backoffs` earlier backoffs. It doubles each time, as long as it stays
/// within the request timeout.
fn backoff((request_timeout, mut backoff): (Span, SpanRange), backoffs: u32) -> SpanRange {
    for _ in 0..backoffs {
        if backoff.hi * 2 > request_timeout {
            break;
        }
        backoff = SpanRange { lo: backoff.lo * 2, hi: backoff.hi * 2 };
    }
    backoff
}

/// Returns the server with the next higher node ID, wrapping around to the first.
pub fn server_after<M: Machine, P: LeaderBased<M>>(server: NodeId, fx: &Effects<'_, P>) -> NodeId {
    let mut servers = fx.all(P::SERVER);
    servers.find(|next| *next > server).or(fx.all(P::SERVER).next()).unwrap_or(server)
}

// Former names, kept for compatibility.
#[doc(hidden)]
pub use LeaderBased as Led;
#[doc(hidden)]
pub use LeaderClient as Seeker;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_backoff_doubles_up_to_the_request_timeout() {
        let range = SpanRange { lo: Span::millis(10), hi: Span::millis(50) };
        let backoffs = [0, 1, 2, 3, 99]
            .map(|backoffs| backoff((Span::millis(250), range), backoffs).to_string());
        assert_eq!(
            backoffs,
            ["10ms..50ms", "20ms..100ms", "40ms..200ms", "40ms..200ms", "40ms..200ms"]
        );
    }
}
