//! A balancer: picks a backend for each request and forwards the response.
//!
//! It knows only its own requests, and not those that other balancers send to the same backends.

mod queues;
mod retries;

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::view::{self, Queue};

use super::health::Health;
use super::message::{Event, Measure, Message, Promise, Status, Timer};
use super::options::Options;
use super::policy::random::with_room;
use super::policy::{Ask, Picker, View};
use super::profile::Rules;
use super::slots::{Deadlines, Slots};
use super::{Bug, Config, Fx, Nodes, Policy};
use queues::Queues;

/// What a balancer remembers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Balancer {
    pub(super) backends: Nodes,
    pub(super) rules: Rules,
    /// `None` if the response timeout also covers connecting.
    connect_timeout: Option<Span>,
    pub(super) view: View,
    pub(super) picker: Picker,
    pub(super) health: Vec<Health>,
    /// Whether a request ever failed. Until then no answer needs to look at a backend's health.
    pub(super) has_failures: bool,
    requests: Slots<Pending>,
    timeouts: Deadlines,
    queues: Queues,
    queue_waits: Deadlines,
}

/// A client's request. Together with its slot header it fills one cache line.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Pending {
    client: NodeId,
    /// The client's number for it.
    ticket: u64,
    demand: Span,
    key: u64,
    size: u32,
    class: u8,
    /// The assigned backend, or [`NOWHERE`].
    backend: u32,
    state: State,
    sent: LocalTime,
    /// `None` until something fails.
    history: Option<Box<History>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum State {
    /// Queued, or waiting for a retry.
    Waiting,
    /// The backend's host has not acknowledged the connection.
    Connecting,
    Sent,
}

/// A request's failures so far.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct History {
    /// The backends to avoid.
    tried: Vec<u32>,
    retries: u32,
    /// Whether an error must be reported as an unknown outcome.
    is_ambiguous: bool,
    /// The start of the current attempt, if it found the backend unreachable.
    connecting_since: Option<LocalTime>,
}

/// No backend has this number.
const NOWHERE: u32 = u32::MAX;

impl Pending {
    /// The backend that counts it.
    fn place(&self) -> usize {
        assert!(self.backend != NOWHERE, "the request has a place at a backend");
        self.backend as usize
    }

    fn tried(&self) -> &[u32] {
        self.history.as_ref().map_or(&[], |history| &history.tried)
    }

    fn attempt_start(&self) -> LocalTime {
        self.history.as_ref().and_then(|history| history.connecting_since).unwrap_or(self.sent)
    }
}

impl Balancer {
    pub(super) fn boot(backends: Nodes, fx: &mut Fx<'_>) -> Balancer {
        let config = fx.config();
        let options = Options::of(fx);
        let rules = config.profile.rules(config).with(options);
        let most = config.max_connections.unwrap_or(u32::MAX);
        let weights = (0..backends.count()).map(|backend| config.weight(backend));
        let view = View::new(weights, most, config.reports.is_some());
        let mut picker = Picker::with_options(config, options, &view);
        if let Picker::Choices(choices) = &mut picker {
            choices.may_repeat = mutant!(fx, Bug::SameDrawnTwice, false, true);
        }
        let promise = promise(config);
        fx.note(Event::Began { promise, by_reports: config.reports.is_some() });
        let balancer = Balancer {
            backends,
            rules,
            connect_timeout: options.connect_timeout.or(config.profile.connect_timeout(&rules)),
            picker,
            health: Health::all(&view),
            has_failures: false,
            requests: Slots::new(fx.incarnation()),
            timeouts: Deadlines::new(rules.timeout),
            queues: Queues::default(),
            queue_waits: Deadlines::new(rules.queue.unwrap_or_default()),
            view,
        };
        for backend in 0..balancer.backends.count() {
            balancer.note_standing(backend, fx);
        }
        balancer.begin_checks(fx);
        balancer
    }

    pub(super) fn on_message(&mut self, from: NodeId, message: Message, fx: &mut Fx<'_>) {
        if let Message::Request { ticket, demand, key, size, class } = message {
            let request = Pending {
                client: from,
                ticket,
                demand,
                key,
                size,
                class,
                backend: NOWHERE,
                state: State::Waiting,
                sent: fx.now(),
                history: None,
            };
            return self.dispatch(request, fx);
        }
        let Some(backend) = self.backends.place(from) else { return };
        if self.has_failures {
            self.health[backend].is_refusing = false;
        }
        match message {
            Message::Response { ticket, status } => self.on_response(backend, ticket, status, fx),
            Message::Healthy { number, drains } => self.on_healthy(backend, number, drains, fx),
            Message::Load { requests } => self.on_load(backend, requests, fx),
            Message::Idle => self.picker.policy().idles(backend),
            Message::Drain => self.set_drains(backend, true, fx),
            Message::Ready => self.set_drains(backend, false, fx),
            Message::Request { .. } | Message::Check { .. } => {}
        }
    }

    /// Fetches what a message will be about: the request that was answered, or the backend that is next.
    #[inline]
    pub(super) fn prefetch(&self, from: NodeId, message: &Message) {
        if let Message::Response { ticket, .. } = message {
            self.requests.prefetch(*ticket);
            self.backends.place(from).into_iter().for_each(|backend| self.view.prefetch(backend));
        } else if let Picker::HaproxyRoundRobin(turns) = &self.picker {
            turns.prefetch(&self.view);
        }
    }

    /// Finds a backend for a request.
    fn dispatch(&mut self, request: Pending, fx: &mut Fx<'_>) {
        let (key, now) = (request.key, fx.now());
        let dice = &mut |n| fx.pick(n);
        let mut ask = Ask { key, tried: request.tried(), now, dice };
        let is_settled = !self.picker.is_recovering();
        let has_queue = self.rules.queue.is_some();
        let mut picked = match &mut self.picker {
            Picker::ByKey(policy) if has_queue => policy.assign(&self.view, &ask),
            picker => picker.policy().pick(&self.view, &mut ask),
        };
        if !has_queue {
            // nginx tries each backend once, and skips those that are full.
            picked = picked.filter(|backend| !ask.avoids(*backend));
            picked = picked.or_else(|| with_room(&self.view, &mut ask));
        } else if let (None, &[only]) = (picked, self.view.usable()) {
            // HAProxy returns to the backend that failed if there is no other.
            picked = Some(only as usize).filter(|only| self.view.has_room(*only));
        }
        match picked {
            Some(backend) if self.view.has_room(backend) => {
                // A retry may have to skip the best backend.
                let is_picked = request.tried().is_empty() && is_settled;
                self.send(request, backend, is_picked, fx);
            }
            _ if has_queue && !self.view.usable().is_empty() => self.enqueue(request, picked, fx),
            _ => {
                fx.count("unavailable", 1);
                self.answer(&request, Status::Unavailable, fx);
            }
        }
    }

    fn send(&mut self, request: Pending, backend: usize, is_picked: bool, fx: &mut Fx<'_>) {
        let in_flight = self.view.carried(backend) + 1;
        self.view.carries(backend, in_flight);
        self.picker.policy().load_changed(&self.view, backend);
        let to = self.backends.at(backend);
        fx.note(Event::Dispatched { backend: to, in_flight, is_picked });
        self.picked(backend, fx);
        self.attempt(Pending { backend: backend as u32, ..request }, fx);
    }

    /// Starts an attempt on the backend whose connection slot the request holds.
    fn attempt(&mut self, request: Pending, fx: &mut Fx<'_>) {
        fx.count("dispatched", 1);
        self.transmit(request, fx);
    }

    fn transmit(&mut self, request: Pending, fx: &mut Fx<'_>) {
        let (now, to) = (fx.now(), self.backends.at(request.place()));
        let Pending { demand, key, size, class, .. } = request;
        let ticket = self.requests.insert(Pending { state: State::Sent, sent: now, ..request });
        let requests = &self.requests;
        if let Some(span) = self.timeouts.begin(now, ticket, |ticket| requests.has(ticket)) {
            fx.arm(Timer::Timeout, span);
        }
        fx.send(to, Message::Request { ticket, demand, key, size, class });
    }

    fn on_response(&mut self, backend: usize, ticket: u64, status: Status, fx: &mut Fx<'_>) {
        let Some(request) = self.requests.remove(ticket) else {
            // The client has been told something else, and the place was given back then.
            fx.count("late_answers", 1);
            return mutant!(fx, Bug::PlaceGivenBackTwice, (), self.release(backend, fx));
        };
        self.picker.policy().answered(backend, fx.now().since(request.attempt_start()), fx.now());
        self.succeeded(backend, fx);
        self.answer(&request, status, fx);
        self.release(backend, fx);
    }

    /// A request has ended at a backend, one way or another.
    fn release(&mut self, backend: usize, fx: &mut Fx<'_>) {
        self.give_back(backend, fx);
        self.ended(backend, fx);
    }

    /// A backend has one request less.
    fn give_back(&mut self, backend: usize, fx: &mut Fx<'_>) {
        // `requests_add_up` detects a slot that is released twice.
        let in_flight = self.view.carried(backend).saturating_sub(1);
        self.view.carries(backend, in_flight);
        mutant!(fx, Bug::LoadOnlyGrows, self.picker.policy().load_changed(&self.view, backend), ());
    }

    /// It may have room for one that waits.
    fn ended(&mut self, backend: usize, fx: &mut Fx<'_>) {
        let in_flight = self.view.carried(backend);
        fx.note(Event::Ended { backend: self.backends.at(backend), in_flight });
        self.fill(backend, fx);
    }

    fn answer(&self, request: &Pending, status: Status, fx: &mut Fx<'_>) {
        let is_ambiguous = request.history.as_ref().is_some_and(|history| history.is_ambiguous);
        let status = if is_ambiguous && status != Status::Done { Status::Unknown } else { status };
        fx.send(request.client, Message::Response { ticket: request.ticket, status });
    }

    pub(super) fn on_timer(&mut self, timer: Timer, fx: &mut Fx<'_>) {
        match timer {
            Timer::Timeout => self.on_timeout(fx),
            Timer::Queue => self.on_queue_timeout(fx),
            Timer::Retry(ticket) => self.on_retry_timer(ticket, fx),
            _ => self.on_health_timer(timer, fx),
        }
    }

    fn on_load(&mut self, backend: usize, requests: u32, fx: &mut Fx<'_>) {
        self.view.reports(backend, requests);
        self.picker.policy().load_changed(&self.view, backend);
        fx.note(Event::Heard { backend: self.backends.at(backend), load: requests });
    }

    pub(super) fn view(&self, view: &mut view::View) {
        let members = self.view.members();
        if members.len() <= MOST_SHOWN {
            let room = (self.view.most() < u32::MAX).then_some(self.view.most().into());
            let queue = |place| {
                let length = self.view.carried(place).into();
                (self.backends.at(place), Queue { length, room })
            };
            view.queues("in flight", (0..members.len()).map(queue));
        } else {
            view.queue("in flight", self.view.in_flight() as usize, None);
        }
        view.field("usable", self.view.usable().len());
        view.queue("queue", self.queues.total, None);
    }
}

/// Of more backends only the sum is shown.
const MOST_SHOWN: usize = 24;

/// What a policy can be held to.
fn promise(config: &Config) -> Promise {
    match config.profile.policy(config.policy) {
        Policy::RoundRobin
        | Policy::HaproxyRoundrobin
        | Policy::HaproxyStaticRr
        | Policy::NginxRoundRobin
        | Policy::BlockRoundRobin => Promise::Turns,
        Policy::LeastConnections | Policy::HaproxyLeastconn => {
            Promise::Least(Measure::WeightedUnlessIdle)
        }
        Policy::NginxLeastConn => Promise::Least(Measure::Weighted),
        Policy::ShortestQueue => Promise::Least(Measure::Plain),
        Policy::PowerOfD if config.choices > 1 => Promise::NeverTheFullest,
        _ => Promise::Nothing,
    }
}
