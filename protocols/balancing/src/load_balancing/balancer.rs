//! A balancer: takes requests, picks a backend for each, and hands back the answers.
//!
//! Everything here goes by the balancer's own view. Others send to the same backends, and nobody tells it.

use std::collections::VecDeque;

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::view::{self, Queue};

use super::health::Health;
use super::message::{Event, Measure, Message, Promise, Status, Timer};
use super::policy::random::with_room;
use super::policy::{Ask, Picker, View};
use super::profile::Rules;
use super::slots::{Deadlines, Slots};
use super::{Bug, Config, Fx, Nodes, Policy};

/// What a balancer remembers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Balancer {
    pub(super) backends: Nodes,
    pub(super) rules: Rules,
    pub(super) view: View,
    pub(super) picker: Picker,
    pub(super) health: Vec<Health>,
    /// Whether a request ever failed. Until then no answer needs to look at a backend's health.
    pub(super) has_failures: bool,
    requests: Slots<Taken>,
    timeouts: Deadlines,
    /// Requests that nobody has room for, the oldest in front.
    queue: VecDeque<u64>,
    queue_waits: Deadlines,
}

/// A request that a client sent. With its place in the list it fills a line of memory.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Taken {
    client: NodeId,
    /// The client's number for it.
    ticket: u64,
    demand: Span,
    key: u64,
    size: u32,
    class: u8,
    /// Where it is; [`NOWHERE`] while it waits for room.
    backend: u32,
    /// Whether that backend has it: not while it waits to be tried again.
    is_sent: bool,
    sent: LocalTime,
    /// What became of it before; nothing in most cases.
    past: Option<Box<Past>>,
}

/// What became of a request that was tried again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Past {
    /// The backends that it failed at, in order.
    tried: Vec<u32>,
    /// How often it was tried again.
    retries: u32,
}

/// No backend has this number.
const NOWHERE: u32 = u32::MAX;

impl Taken {
    /// The backend that counts it.
    fn place(&self) -> usize {
        assert!(self.backend != NOWHERE, "the request has a place at a backend");
        self.backend as usize
    }

    fn tried(&self) -> &[u32] {
        self.past.as_ref().map_or(&[], |past| &past.tried)
    }
}

impl Balancer {
    pub(super) fn boot(backends: Nodes, fx: &mut Fx<'_>) -> Balancer {
        let config = fx.config();
        let rules = config.profile.rules(config);
        let most = config.max_connections.unwrap_or(u32::MAX);
        let weights = (0..backends.count()).map(|backend| config.weight(backend));
        let view = View::new(weights, most, config.reports.is_some());
        let mut picker = Picker::new(config, &view);
        if let Picker::Choices(choices) = &mut picker {
            choices.may_repeat = mutant!(fx, Bug::SameDrawnTwice, false, true);
        }
        let promise = promise(config);
        fx.note(Event::Began { promise, by_reports: config.reports.is_some() });
        let balancer = Balancer {
            backends,
            rules,
            picker,
            health: Health::all(&view),
            has_failures: false,
            requests: Slots::new(fx.incarnation()),
            timeouts: Deadlines::new(rules.timeout),
            queue: VecDeque::new(),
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
            let taken = Taken {
                client: from,
                ticket,
                demand,
                key,
                size,
                class,
                backend: NOWHERE,
                is_sent: false,
                sent: fx.now(),
                past: None,
            };
            return self.dispatch(taken, fx);
        }
        let Some(backend) = self.backends.place(from) else { return };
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
    fn dispatch(&mut self, taken: Taken, fx: &mut Fx<'_>) {
        let (key, now) = (taken.key, fx.now());
        let dice = &mut |n| fx.pick(n);
        let mut ask = Ask { key, tried: taken.tried(), now, dice };
        let is_tried = |backend: &u32| taken.tried().contains(backend);
        let is_settled = !self.picker.is_recovering();
        let mut picked = self.picker.policy().pick(&self.view, &mut ask);
        if self.rules.queue.is_none() {
            // Each backend is tried once, and where nobody waits, whoever finds one full looks for another.
            picked = picked.filter(|backend| !is_tried(&(*backend as u32)));
            picked = picked.or_else(|| with_room(&self.view, &mut ask));
        }
        match picked {
            Some(backend) => {
                // Who avoids a backend may have to pass over the best.
                let is_picked = taken.tried().is_empty() && is_settled;
                self.send(taken, backend, is_picked, fx);
            }
            None if self.view.usable().iter().all(is_tried) => {
                fx.count("unavailable", 1);
                self.answer(&taken, Status::Unavailable, fx);
            }
            None => self.wait_for_room(taken, fx),
        }
    }

    fn wait_for_room(&mut self, taken: Taken, fx: &mut Fx<'_>) {
        if self.rules.queue.is_none() {
            fx.count("unavailable", 1);
            return self.answer(&taken, Status::Unavailable, fx);
        }
        let ticket = self.requests.insert(Taken { backend: NOWHERE, ..taken });
        self.queue.push_back(ticket);
        fx.count("queued", 1);
        fx.gauge("balancer_queue", self.queue.len() as i64);
        let requests = &self.requests;
        if let Some(span) = self.queue_waits.begin(fx.now(), ticket, |ticket| requests.has(ticket))
        {
            fx.arm(Timer::Queue, span);
        }
    }

    fn send(&mut self, taken: Taken, backend: usize, is_picked: bool, fx: &mut Fx<'_>) {
        let in_flight = self.view.carried(backend) + 1;
        self.view.carries(backend, in_flight);
        self.picker.policy().load_changed(&self.view, backend);
        let to = self.backends.at(backend);
        fx.note(Event::Dispatched { backend: to, in_flight, is_picked });
        self.picked(backend, fx);
        self.transmit(taken, backend, fx);
    }

    /// Sends a request to the backend that counts it already.
    fn transmit(&mut self, taken: Taken, backend: usize, fx: &mut Fx<'_>) {
        let now = fx.now();
        let Taken { demand, key, size, class, .. } = taken;
        let taken = Taken { backend: backend as u32, is_sent: true, sent: now, ..taken };
        let ticket = self.requests.insert(taken);
        let requests = &self.requests;
        if let Some(span) = self.timeouts.begin(now, ticket, |ticket| requests.has(ticket)) {
            fx.arm(Timer::Timeout, span);
        }
        fx.count("dispatched", 1);
        let to = self.backends.at(backend);
        fx.send(to, Message::Request { ticket, demand, key, size, class });
    }

    fn on_response(&mut self, backend: usize, ticket: u64, status: Status, fx: &mut Fx<'_>) {
        let Some(taken) = self.requests.remove(ticket) else {
            // The client has been told something else, and the place was given back then.
            fx.count("late_answers", 1);
            return mutant!(fx, Bug::PlaceGivenBackTwice, (), self.release(backend, fx));
        };
        self.picker.policy().answered(backend, fx.now().since(taken.sent), fx.now());
        self.succeeded(backend, fx);
        self.answer(&taken, status, fx);
        self.release(backend, fx);
    }

    /// A request has ended at a backend, one way or another.
    fn release(&mut self, backend: usize, fx: &mut Fx<'_>) {
        self.give_back(backend, fx);
        self.ended(backend, fx);
    }

    /// A backend has one request less.
    fn give_back(&mut self, backend: usize, fx: &mut Fx<'_>) {
        // `requests_add_up` catches whoever gives back what was not taken.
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

    /// Gives a backend requests that wait, as long as it has room.
    pub(super) fn fill(&mut self, backend: usize, fx: &mut Fx<'_>) {
        while !self.queue.is_empty()
            && self.view.members()[backend].is_usable
            && mutant!(fx, Bug::QueueIgnoresRoom, self.view.has_room(backend), true)
        {
            let ticket = self.queue.pop_front().expect("somebody waits");
            if let Some(taken) = self.requests.remove(ticket) {
                self.send(taken, backend, false, fx);
            }
        }
    }

    fn answer(&self, taken: &Taken, status: Status, fx: &mut Fx<'_>) {
        fx.send(taken.client, Message::Response { ticket: taken.ticket, status });
    }

    /// A backend's host refused a request: the process there is down, and whatever it was sent before
    /// is lost with it.
    pub(super) fn on_refused_request(&mut self, ticket: u64, fx: &mut Fx<'_>) {
        let Some(taken) = self.requests.remove(ticket) else { return };
        let (backend, sent) = (taken.place(), taken.sent);
        fx.count("refusals", 1);
        self.failed(backend, fx);
        self.try_again(taken, backend, Status::Unavailable, fx);
        if self.view.carried(backend) > 0 {
            self.lose(backend, sent, fx);
        }
    }

    /// The connections break of all requests that a backend was sent up to an instant.
    pub(super) fn lose(&mut self, backend: usize, until: LocalTime, fx: &mut Fx<'_>) {
        let is_lost =
            |taken: &Taken| taken.backend == backend as u32 && taken.sent <= until && taken.is_sent;
        let lost = self.requests.iter().filter(|(_, taken)| is_lost(taken));
        for ticket in lost.map(|(ticket, _)| ticket).collect::<Vec<u64>>() {
            let taken = self.requests.remove(ticket).expect("it was just there");
            fx.count("broken", 1);
            self.fail(taken, backend, fx);
        }
    }

    /// A request was sent, and no answer will come.
    fn fail(&mut self, taken: Taken, backend: usize, fx: &mut Fx<'_>) {
        self.failed(backend, fx);
        if self.rules.retries_silence {
            return self.try_again(taken, backend, Status::Unknown, fx);
        }
        self.answer(&taken, Status::Unknown, fx);
        mutant!(fx, Bug::PlaceNotGivenBack, self.give_back(backend, fx), ());
        self.ended(backend, fx);
    }

    /// Tries a request again that failed at a backend, or gives it up with this status.
    fn try_again(&mut self, mut taken: Taken, backend: usize, status: Status, fx: &mut Fx<'_>) {
        // Without another number every backend is tried once, and that is one without redispatch.
        let most = self.rules.retries.unwrap_or(if self.rules.redispatch { u32::MAX } else { 0 });
        let retries = taken.past.as_ref().map_or(0, |past| past.retries);
        if retries >= most {
            self.answer(&taken, status, fx);
            return self.release(backend, fx);
        }
        fx.count("retries", 1);
        let redispatches = self.redispatches(&taken, retries + 1);
        let past = taken.past.get_or_insert_default();
        past.retries += 1;
        if redispatches {
            fx.count("redispatches", 1);
            self.release(backend, fx);
            if !self.rules.avoids_all {
                past.tried.clear();
            }
            past.tried.push(backend as u32);
            return self.dispatch(taken, fx);
        }
        // The backend's place stays taken meanwhile.
        taken.is_sent = false;
        let ticket = self.requests.insert(taken);
        fx.arm(Timer::Retry(ticket), self.rules.turn_around);
    }

    /// Whether a request that failed goes to another backend now. HAProxy does that at once where the
    /// policy takes turns anyway or the backend is known to be down, and else with the last retry.
    fn redispatches(&self, taken: &Taken, retries: u32) -> bool {
        let takes_turns = matches!(
            self.picker,
            Picker::HaproxyRoundRobin(_) | Picker::StaticRoundRobin(_) | Picker::NginxRoundRobin(_)
        );
        let is_last = self.rules.retries.is_some_and(|most| retries == most);
        let is_at_once = self.rules.turn_around == Span::ZERO;
        let has_others = self.view.usable().len() > 1;
        let is_gone = !self.view.members()[taken.place()].is_usable;
        self.rules.redispatch && (is_at_once || is_last || is_gone || takes_turns && has_others)
    }

    pub(super) fn on_timer(&mut self, timer: Timer, fx: &mut Fx<'_>) {
        match timer {
            Timer::Timeout => self.on_timeout(fx),
            Timer::Queue => self.on_queue_timeout(fx),
            Timer::Retry(ticket) => {
                let Some(taken) = self.requests.remove(ticket) else { return };
                let backend = taken.place();
                self.transmit(taken, backend, fx);
            }
            _ => self.on_health_timer(timer, fx),
        }
    }

    fn on_timeout(&mut self, fx: &mut Fx<'_>) {
        let now = fx.now();
        while let Some(ticket) = self.timeouts.over(now) {
            let Some(taken) = self.requests.remove(ticket) else { continue };
            let backend = taken.place();
            fx.count("timeouts", 1);
            self.fail(taken, backend, fx);
        }
        let requests = &self.requests;
        if let Some(span) = self.timeouts.next(now, |ticket| requests.has(ticket)) {
            fx.arm(Timer::Timeout, span);
        }
    }

    fn on_queue_timeout(&mut self, fx: &mut Fx<'_>) {
        let now = fx.now();
        while let Some(ticket) = self.queue_waits.over(now) {
            if let Some(taken) = self.requests.remove(ticket) {
                fx.count("unavailable", 1);
                self.answer(&taken, Status::Unavailable, fx);
            }
        }
        while self.queue.front().is_some_and(|first| !self.requests.has(*first)) {
            self.queue.pop_front();
        }
        let requests = &self.requests;
        if let Some(span) = self.queue_waits.next(now, |ticket| requests.has(ticket)) {
            fx.arm(Timer::Queue, span);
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
        view.queue("queue", self.queue.len(), None);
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
