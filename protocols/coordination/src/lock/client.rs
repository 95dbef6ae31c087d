//! A client that increments a counter under a lock: acquire, read, write, release.
//!
//! ```text
//!   Locks --Granted--> Reads --Fetched--> Writes --Written--> reply, release
//!     ^                  |                  |
//!     '---- Refused -----'                  '--- Refused ---> outcome unknown
//! ```

use rehearsal_protocols_common::retry;
use rehearsal_protocols_common::roles::home;
use rehearsal_sim::check::model::{CounterOp, CounterReply, Keyed};
use rehearsal_sim::history::CallId;
use rehearsal_sim::protocol::{Input, NodeId};
use rehearsal_sim::service::Outcome;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::view::View;

use super::{Event, Fx, Lock, Message, Role, Timer};

/// The state of a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Client {
    last_number: u64,
    /// Attempts in progress, by attempt number.
    attempts: SortedMap<u64, Attempt>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Attempt {
    call: CallId,
    /// The key that names both the lock and the cell that it protects.
    name: u64,
    tries: u32,
    phase: Phase,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Phase {
    /// Waits for the lock to be granted.
    Locks,
    /// Waits for the cell's value. A plain read takes no lock and uses token 0.
    Reads { token: u64 },
    /// Waits for the store to acknowledge the incremented value.
    Writes { token: u64, value: i64 },
}

impl Client {
    pub(super) fn boot(fx: &Fx<'_>) -> Client {
        Client { last_number: fx.incarnation() << 32, attempts: SortedMap::new() }
    }

    pub(super) fn step(&mut self, input: &Input<Lock>, fx: &mut Fx<'_>) {
        match *input {
            Input::Call { id, operation: Keyed { key, operation } } => {
                let phase = match operation {
                    CounterOp::Read => Phase::Reads { token: 0 },
                    CounterOp::Add(_) | CounterOp::AddAndGet(_) => Phase::Locks,
                };
                self.begin(Attempt { call: id, name: key, tries: 0, phase }, fx);
            }
            Input::Timer(Timer::Again(number)) => {
                fx.count("asked_again", 1);
                self.send_request(number, fx);
            }
            Input::Message { from, body } => self.on_message(from, body, fx),
            // The retry timer handles refused connections, and a client has no disk writes.
            Input::Refused { .. } | Input::WriteFailed { .. } => {}
        }
    }

    fn begin(&mut self, attempt: Attempt, fx: &mut Fx<'_>) {
        self.last_number += 1;
        self.attempts.insert(self.last_number, attempt);
        self.send_request(self.last_number, fx);
    }

    fn send_request(&mut self, number: u64, fx: &mut Fx<'_>) {
        let Some(attempt) = self.attempts.get_mut(&number) else { return };
        let name = attempt.name;
        let (role, message) = match attempt.phase {
            Phase::Locks => (Role::Server, Message::Acquire { number, lock: name }),
            Phase::Reads { token } => (Role::Store, Message::Fetch { number, cell: name, token }),
            Phase::Writes { token, value } => {
                (Role::Store, Message::Write { number, cell: name, token, value })
            }
        };
        fx.send(home(role, name, fx), message);
        fx.arm(Timer::Again(number), retry::backoff(fx.config().timeout, attempt.tries));
        attempt.tries = attempt.tries.saturating_add(1);
    }

    fn enter_phase(&mut self, number: u64, phase: Phase, fx: &mut Fx<'_>) {
        if let Some(attempt) = self.attempts.get_mut(&number) {
            (attempt.phase, attempt.tries) = (phase, 0);
            self.send_request(number, fx);
        }
    }

    fn on_message(&mut self, from: NodeId, body: Message, fx: &mut Fx<'_>) {
        let phase = |number: u64| self.attempts.get(&number).map(|attempt| attempt.phase);
        match body {
            Message::Granted { number, lock, token } => match phase(number) {
                Some(Phase::Locks) => self.enter_phase(number, Phase::Reads { token }, fx),
                Some(_) => {}                           // duplicate grant
                None => release(from, lock, token, fx), // the attempt has ended
            },
            Message::Fetched { number, token, value } => match phase(number) {
                Some(Phase::Reads { token: 0 }) => {
                    self.finish(number, CounterReply::Value(value), fx);
                }
                Some(Phase::Reads { token: own }) if own == token => {
                    let value = value.saturating_add(1);
                    self.enter_phase(number, Phase::Writes { token, value }, fx);
                }
                _ => {}
            },
            Message::Written { number, token } => match phase(number) {
                Some(Phase::Writes { token: own, value }) if own == token => {
                    self.finish(number, CounterReply::Value(value), fx);
                }
                _ => {}
            },
            Message::Refused { number, token } => match phase(number) {
                Some(Phase::Reads { token: own }) if own == token => {
                    self.restart_attempt(number, fx);
                }
                // The outcome is unknown: an earlier transmission of this write may have succeeded
                // before the token became stale.
                Some(Phase::Writes { token: own, .. }) if own == token => {
                    self.finish(number, Outcome::Unknown, fx);
                }
                _ => {}
            },
            // Only servers and stores handle these messages.
            Message::Acquire { .. }
            | Message::Release { .. }
            | Message::Fetch { .. }
            | Message::Write { .. } => {}
        }
    }

    /// Retries under a new attempt number after the store rejected the read. This is safe because
    /// nothing was written.
    fn restart_attempt(&mut self, number: u64, fx: &mut Fx<'_>) {
        fx.disarm(Timer::Again(number));
        if let Some(attempt) = self.attempts.remove(&number) {
            self.begin(Attempt { phase: Phase::Locks, tries: 0, ..attempt }, fx);
        }
    }

    fn finish(&mut self, number: u64, outcome: impl Into<Outcome<CounterReply>>, fx: &mut Fx<'_>) {
        let Some(attempt) = self.attempts.remove(&number) else { return };
        fx.disarm(Timer::Again(number));
        fx.reply(attempt.call, outcome);
        if let Phase::Writes { token, .. } = attempt.phase {
            release(home(Role::Server, attempt.name, fx), attempt.name, token, fx);
        }
    }

    pub(super) fn view(&self, view: &mut View) {
        view.joined("attempts", "; ", self.attempts.values(), |out, attempt| {
            write!(out, "{}: {:?}", attempt.name, attempt.phase)
        });
    }
}

/// Releases a lock. The message is not retransmitted: if it is lost, the lease expires.
fn release(server: NodeId, lock: u64, token: u64, fx: &mut Fx<'_>) {
    fx.emit(Event::Released { lock, token });
    fx.send(server, Message::Release { lock, token });
}
