//! A backend: a queueing station that responds to each request when its service completes.

use rehearsal_protocols_common::station::{CompletedJob, Station};
use rehearsal_sim::prefetch;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::view::View;

use super::message::{CHECK_REJECTED, Message, NON_IDEMPOTENT, Status, Timer};
use super::options::Options;
use super::{Deploy, Fx, NodeRange, Policy};

/// The metric names of each request class: its requests served, and their total waiting time.
pub(super) const CLASS_METRICS: [[&str; 2]; 4] = [
    ["class1_served", "class1_waited_ns"],
    ["class2_served", "class2_waited_ns"],
    ["class3_served", "class3_waited_ns"],
    ["class4_served", "class4_waited_ns"],
];

/// The exit reason of a backend that shuts down for a deployment.
const NEW_VERSION: &str = "it gets a new version";

/// A request or an HTTP health check at a backend.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Job {
    balancer: NodeId,
    /// The request's ticket, or the check's sequence number.
    id: u64,
    class: u8,
    is_check: bool,
}

/// The state of a backend.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[repr(align(64))]
pub struct Backend {
    station: Station<Job>,
    /// The time at which [`Timer::Service`] fires, if it is armed.
    armed_for: Option<LocalTime>,
    /// When a request first found that timer overdue, unless it has fired since.
    overdue_at: Option<LocalTime>,
    /// The numbers of busy servers and of queued requests that were last reported as metrics.
    reported_levels: (u32, u32),
    /// The largest number of requests that the station has held at once.
    peak_requests: u32,
    is_draining: bool,
    balancers: NodeRange,
}

impl Backend {
    pub(super) fn boot(balancers: NodeRange, fx: &mut Fx<'_>) -> Backend {
        let config = fx.config();
        let index = fx.me().index();
        let mut station = Station::new(&config.station);
        station.set_speed(fx.now(), config.speed(index));
        let backend = Backend {
            balancers,
            station,
            armed_for: None,
            overdue_at: None,
            is_draining: false,
            peak_requests: 0,
            reported_levels: (0, 0),
        };
        if let Some(interval) = config.reports {
            fx.arm(Timer::Report, interval);
        }
        backend.report_idle(fx);
        if let Some(deploy) = &config.deploy {
            backend.join_deployment(deploy, index as u64, fx);
        }
        backend
    }

    pub(super) fn on_message(&mut self, from: NodeId, message: Message, fx: &mut Fx<'_>) {
        match message {
            Message::Request { ticket, demand, class, .. } => {
                let class = class & !NON_IDEMPOTENT;
                let job = Job { balancer: from, id: ticket, class, is_check: false };
                self.on_request(job, demand, fx);
            }
            Message::Check { number } => {
                let job = Job { balancer: from, id: number, class: 0, is_check: true };
                match Options::of(fx).http_check() {
                    Some(demand) => self.on_request(job, demand, fx),
                    None => self.respond(job, Status::Done, fx),
                }
            }
            _ => {}
        }
    }

    pub(super) fn on_timer(&mut self, timer: Timer, fx: &mut Fx<'_>) {
        match timer {
            Timer::Service => {
                self.overdue_at = None;
                self.complete_requests(fx);
            }
            Timer::Report => self.report_load(fx),
            Timer::Deploy => self.start_shutdown(fx),
            Timer::End => fx.exit(NEW_VERSION),
            _ => {}
        }
    }

    /// Admits a request to the station, or rejects it with 503 if the station is full.
    fn on_request(&mut self, job: Job, demand: Span, fx: &mut Fx<'_>) {
        // On a slow processor, the timer waits behind every queued request. Replies must not.
        if self.armed_for.is_some_and(|due| due < fx.now())
            && *self.overdue_at.get_or_insert(fx.now()) < fx.now()
        {
            self.complete_requests(fx);
        }
        if self.station.arrive(fx.now(), job, demand, job.class).is_err() {
            fx.count("overflows", (!job.is_check).into());
            self.respond(job, Status::Unavailable, fx);
        }
        self.record_peak(fx);
        self.record_levels(fx);
        self.arm_completion_timer(fx);
    }

    /// Responds to the requests whose service has completed.
    fn complete_requests(&mut self, fx: &mut Fx<'_>) {
        self.armed_for = None;
        while let Some(completed) = self.station.finish_next(fx.now()) {
            self.respond(completed.job, Status::Done, fx);
            if !completed.job.is_check {
                record_served(&completed, fx);
            }
        }
        self.record_levels(fx);
        self.arm_completion_timer(fx);
        if self.station.inside() == 0 {
            self.report_idle(fx);
        }
    }

    fn respond(&self, job: Job, status: Status, fx: &mut Fx<'_>) {
        let response = if job.is_check {
            let number = if status == Status::Done { job.id } else { job.id | CHECK_REJECTED };
            Message::Healthy { number, drains: self.is_draining }
        } else {
            Message::Response { ticket: job.id, status }
        };
        fx.send(job.balancer, response);
    }

    /// Keeps [`Timer::Service`] armed for the station's next completion.
    fn arm_completion_timer(&mut self, fx: &mut Fx<'_>) {
        let next = self.station.next_end();
        if next != self.armed_for {
            self.armed_for = next;
            match next {
                Some(at) => fx.arm(Timer::Service, at.since(fx.now())),
                None => fx.disarm(Timer::Service),
            }
        }
    }
}

// Load reports and rolling deployments.
impl Backend {
    /// Sends the number of requests to every balancer, and schedules the next report.
    fn report_load(&self, fx: &mut Fx<'_>) {
        let requests = self.station.inside() as u32;
        self.broadcast(Message::Load { requests }, fx);
        fx.arm(Timer::Report, fx.config().reports.expect("reports are enabled"));
    }

    /// Under the `idle_queue` policy, joins the idle queue of one random balancer.
    fn report_idle(&self, fx: &mut Fx<'_>) {
        if fx.config().policy == Policy::IdleQueue
            && let Some(balancer) = self.balancers.random(fx)
        {
            fx.send(balancer, Message::Idle);
        }
    }

    /// Starts this backend's part in a rolling deployment. On its first start, the backend runs the
    /// old version and schedules its shutdown. After any restart, it runs the new version and
    /// announces that it is ready.
    fn join_deployment(&self, deploy: &Deploy, index: u64, fx: &mut Fx<'_>) {
        if fx.incarnation() == 0 {
            let delay = deploy.begin.0.saturating_add(deploy.every.0.saturating_mul(index));
            fx.arm(Timer::Deploy, Span(delay));
        } else {
            self.broadcast(Message::Ready, fx);
        }
    }

    /// Starts draining, or exits immediately if the deployment has no draining period.
    fn start_shutdown(&mut self, fx: &mut Fx<'_>) {
        let drain = fx.config().deploy.as_ref().expect("a deployment is configured").drain;
        if drain == Span::ZERO {
            return fx.exit(NEW_VERSION);
        }
        self.is_draining = true;
        self.broadcast(Message::Drain, fx);
        fx.arm(Timer::End, drain);
    }

    fn broadcast(&self, message: Message, fx: &mut Fx<'_>) {
        for balancer in self.balancers.iter() {
            fx.send(balancer, message);
        }
    }
}

// Metrics, and the simulator's hooks for prefetching and display.
impl Backend {
    fn record_peak(&mut self, fx: &mut Fx<'_>) {
        if self.station.inside() as u32 > self.peak_requests {
            self.peak_requests = self.station.inside() as u32;
            fx.gauge("backend_requests", self.peak_requests.into());
        }
    }

    /// Reports the numbers of busy servers and of queued requests, if they have changed.
    fn record_levels(&mut self, fx: &mut Fx<'_>) {
        let busy = (self.station.in_service() as u32).min(fx.config().station.servers);
        let waiting = self.station.waiting() as u32;
        let before = std::mem::replace(&mut self.reported_levels, (busy, waiting));
        if busy != before.0 {
            fx.level("busy", busy.into());
        }
        if waiting != before.1 {
            fx.level("waiting", waiting.into());
        }
    }

    /// Prefetches the state that handling a request will read. This affects only the run's speed.
    pub(super) fn prefetch(&self) {
        self.station.prefetch();
        prefetch::value(&self.balancers);
    }

    pub(super) fn view(&self, view: &mut View) {
        self.station.view(view);
        if self.is_draining {
            view.field("drains", true);
        }
    }
}

fn record_served(completed: &CompletedJob<Job>, fx: &mut Fx<'_>) {
    fx.count_per_node("served", 1);
    if !fx.config().classes.is_empty() {
        let [served, waited] = CLASS_METRICS[usize::from(completed.job.class)];
        fx.count(served, 1);
        fx.count(waited, completed.began.since(completed.came).0);
    }
}
