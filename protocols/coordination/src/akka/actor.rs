//! The singleton actor with its mailbox and supervisor. It handles one message at a time and counts
//! them. A failure loses the current message; a restart also resets the count, but keeps the mailbox.

use std::collections::VecDeque;
use std::sync::Arc;

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::Input;
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::view::View;

use super::bugs::Bug;
use super::config::Supervision;
use super::message::Envelope;
use super::{Akka, Event, Fx, Message, Role, Timer};

const WRITE_TIMEOUT: Span = Span::secs(1);
/// `akka.actor.typed.restart-stash-capacity`: the messages that are kept during a backoff.
const STASH_CAPACITY: usize = 1000;

#[derive(Clone, Copy, Debug)]
enum State {
    Idle,
    Processing(Envelope),
    Writing(Envelope),
    BackingOff,
    Stopped,
}

#[derive(Debug)]
pub(super) struct Actor {
    state: State,
    mailbox: VecDeque<Envelope>,
    /// Whether a `PoisonPill` is at the end of the mailbox.
    is_terminating: bool,
    /// The ID of the last envelope from each member.
    last_ids: Vec<(u64, u64)>,
    count: u64,
    writes: u64,
    /// The last backoff, without jitter.
    backoff: Span,
    started: LocalTime,
    host: Arc<str>,
}

pub(super) fn dead_letters(reason: &str, count: usize, fx: &mut Fx<'_>) {
    if count > 0 {
        fx.count("dead_letters", count as u64);
        fx.series_add(&reason.into(), "Dead letters (messages)", count as u64);
    }
}

impl Actor {
    pub(super) fn new(host: Arc<str>, fx: &mut Fx<'_>) -> Actor {
        fx.emit(Event::SingletonStarted);
        fx.count("singleton_starts", 1);
        Actor {
            state: State::Idle,
            mailbox: VecDeque::new(),
            is_terminating: false,
            last_ids: vec![(0, 0); fx.all(Role::Member).count()],
            count: 0,
            writes: 0,
            backoff: Span::ZERO,
            started: fx.now(),
            host,
        }
    }

    pub(super) fn enqueue(&mut self, envelope: Envelope, fx: &mut Fx<'_>) {
        // Preserve per-sender order: drop a message from an old connection that arrives after a
        // newer one.
        let last = &mut self.last_ids[envelope.sender.index()];
        if envelope.id <= *last {
            return dead_letters("out of order", 1, fx);
        }
        *last = envelope.id;
        let is_backing_off = matches!(self.state, State::BackingOff);
        let capacity =
            if is_backing_off { STASH_CAPACITY } else { fx.config().mailbox_capacity as usize };
        if self.is_terminating || matches!(self.state, State::Stopped) {
            dead_letters("no actor", 1, fx);
        } else if (1..=self.mailbox.len()).contains(&capacity) {
            dead_letters("mailbox full", 1, fx);
        } else if is_backing_off && mutant!(fx, Bug::StashReversed, false, true) {
            self.mailbox.push_front(envelope);
        } else {
            self.mailbox.push_back(envelope);
        }
        self.dispatch(fx);
    }

    pub(super) fn step(&mut self, input: &Input<Akka>, fx: &mut Fx<'_>) {
        match (self.state, input) {
            (State::Processing(envelope), Input::Timer(Timer::Processed)) => {
                if fx.config().failure_rate.hits(fx.pick(u64::MAX)) {
                    self.fail(envelope, fx);
                } else if let Some(store) = fx.all(Role::Store).next() {
                    self.writes += 1;
                    self.state = State::Writing(envelope);
                    fx.send(store, Message::Write(self.writes));
                    fx.arm(Timer::WriteTimeout, WRITE_TIMEOUT);
                } else {
                    self.succeed(envelope, fx);
                }
            }
            (State::Writing(envelope), Input::Message { body: Message::Written(id), .. })
                if *id == self.writes =>
            {
                self.succeed(envelope, fx);
            }
            (State::Writing(envelope), Input::Timer(Timer::WriteTimeout)) => {
                self.fail(envelope, fx);
            }
            (State::Writing(envelope), Input::Refused { to, .. })
                if fx.role_of(*to) == Role::Store =>
            {
                self.fail(envelope, fx);
            }
            (State::BackingOff, Input::Timer(Timer::Backoff)) => self.restart(fx),
            _ => return,
        }
        self.dispatch(fx);
    }

    fn dispatch(&mut self, fx: &mut Fx<'_>) {
        if let State::Idle = self.state
            && let Some(envelope) = self.mailbox.pop_front()
        {
            self.state = State::Processing(envelope);
            fx.emit(Event::Received(envelope));
            let delay = fx.config().processing_time.next(fx);
            fx.arm(Timer::Processed, delay);
        }
        fx.gauge("mailbox", self.mailbox.len() as i64);
        fx.series_max_level(
            &"singleton".into(),
            "Mailbox size (messages)",
            self.mailbox.len() as u64,
        );
    }

    fn succeed(&mut self, envelope: Envelope, fx: &mut Fx<'_>) {
        self.state = State::Idle;
        self.count += 1;
        fx.count("processed", 1);
        fx.series_add(&self.host, "Processed by the singleton (messages)", 1);
        fx.send(envelope.sender, Message::Reply(envelope.id));
    }

    fn fail(&mut self, envelope: Envelope, fx: &mut Fx<'_>) {
        fx.emit(Event::ActorFailed);
        fx.count("actor_failures", 1);
        fx.series_add(&self.host, "Actor failures (failures)", 1);
        mutant!(fx, Bug::FailedMessageRequeued, (), self.mailbox.push_front(envelope));
        let config = fx.config();
        match config.supervision {
            Supervision::Stop => self.stop(fx),
            Supervision::Resume => self.state = State::Idle,
            Supervision::Restart => self.restart(fx),
            Supervision::RestartWithBackoff => {
                let (min, max) = (config.min_backoff, config.max_backoff);
                let has_recovered = fx.now().since(self.started) >= Span(min.0.midpoint(max.0));
                self.backoff = if has_recovered { min } else { (self.backoff * 2).clamp(min, max) };
                #[expect(clippy::cast_possible_truncation, reason = "at most one day")]
                let jitter = Span((self.backoff.0 as f64 * config.random_factor) as u64);
                self.state = State::BackingOff;
                fx.arm(Timer::Backoff, self.backoff..self.backoff + jitter);
            }
        }
    }

    fn restart(&mut self, fx: &mut Fx<'_>) {
        (self.state, self.count, self.started) = (State::Idle, 0, fx.now());
        fx.count("actor_restarts", 1);
    }

    /// Requests termination. The actor first handles the messages already in its mailbox.
    pub(super) fn terminate(&mut self) {
        self.is_terminating = true;
    }

    /// Whether termination was requested and no message is in progress. A backoff does not delay
    /// it.
    pub(super) fn has_terminated(&self) -> bool {
        self.is_terminating && !matches!(self.state, State::Processing(_) | State::Writing(_))
    }

    pub(super) fn stop(&mut self, fx: &mut Fx<'_>) {
        self.state = State::Stopped;
        dead_letters("no actor", std::mem::take(&mut self.mailbox).len(), fx);
        self.dispatch(fx);
    }

    pub(super) fn view(&self, view: &mut View) {
        let state = match self.state {
            State::Idle => "idle",
            State::Processing(_) | State::Writing(_) => "busy",
            State::BackingOff => "backing off",
            State::Stopped => "stopped",
        };
        view.field("actor", state);
        view.field("count", self.count);
        view.queue("mailbox", self.mailbox.len(), None);
    }
}
