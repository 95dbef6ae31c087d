//! A replica's worker pool: the queue in front of it, and the cores that the workers share.

use std::collections::VecDeque;

use rehearsal_protocols_common::station::{self, FULL_SPEED, Station, StationConfig};
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::view::View;

use super::config::{Discipline, Service};
use super::message::Timer;
use super::{Fx, after};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Workers {
    /// Requests with their arrival times, oldest first.
    queue: VecDeque<(u64, LocalTime)>,
    size: u32,
    busy: u32,
    cores: Station<u64>,
    /// When [`Timer::Work`] fires, if it is armed.
    pub(super) timer: Option<LocalTime>,
    /// The last reported numbers of busy workers and waiting requests.
    reported: (u32, usize),
    longest_queue: usize,
}

impl Workers {
    pub(super) fn new(config: &Service) -> Workers {
        let servers = config.cores.unwrap_or(config.concurrency);
        let discipline = station::Discipline::ProcessorSharing;
        Workers {
            queue: VecDeque::new(),
            size: config.concurrency,
            busy: 0,
            cores: Station::new(&StationConfig { servers, discipline, room: None }),
            timer: None,
            reported: (0, 0),
            longest_queue: 0,
        }
    }

    /// Queues a request. Returns the one to shed if the queue is full.
    pub(super) fn enqueue(&mut self, config: &Service, id: u64, now: LocalTime) -> Option<u64> {
        self.queue.push_back((id, now));
        let shed = match config.discipline {
            _ if self.busy < self.size || self.queue.len() <= config.queue as usize => None,
            Discipline::Fifo => self.queue.pop_back(),
            Discipline::Lifo => self.queue.pop_front(),
        };
        shed.map(|(id, _)| id)
    }

    /// Removes a request that has waited for longer than `max_queue_time`.
    pub(super) fn pop_overdue(&mut self, config: &Service, now: LocalTime) -> Option<u64> {
        let limit = config.max_queue_time?;
        self.queue.front().filter(|(_, arrived)| now.since(*arrived) > limit)?;
        self.queue.pop_front().map(|(id, _)| id)
    }

    /// Gives a free worker to the next request.
    pub(super) fn assign(&mut self, config: &Service) -> Option<u64> {
        let (id, _) = match config.discipline {
            _ if self.busy == self.size => None,
            Discipline::Fifo => self.queue.pop_front(),
            Discipline::Lifo => self.queue.pop_back(),
        }?;
        self.busy += 1;
        Some(id)
    }

    pub(super) fn busy(&self) -> u32 {
        self.busy
    }

    /// The busy time of all cores so far.
    pub(super) fn cpu_nanos(&mut self, now: LocalTime) -> u64 {
        self.cores.stats(now).busy
    }

    pub(super) fn release(&mut self) {
        self.busy -= 1;
    }

    pub(super) fn process(&mut self, id: u64, work: Span, now: LocalTime) {
        self.cores.arrive(now, id, work, 0).expect("the station has no capacity limit");
    }

    pub(super) fn pop_processed(&mut self, now: LocalTime) -> Option<u64> {
        self.cores.next_end().filter(|end| *end <= now)?;
        self.cores.finish_next(now).map(|ended| ended.job)
    }

    /// Applies the configured slowdown, and arms the timer for its next change.
    pub(super) fn update_speed(&mut self, service: usize, fx: &mut Fx<'_>) {
        let graph = &fx.config().graph;
        let Some(slowdown) = graph.services[service].slowdown else { return };
        let (now, start) = (fx.now(), LocalTime(slowdown.at.0));
        let end = after(start, slowdown.duration);
        let is_slow = (start..end).contains(&now);
        let speed = if is_slow { slowdown.speed } else { 1.0 };
        self.cores.set_speed(now, (speed * f64::from(FULL_SPEED)).round() as u32);
        if now >= start {
            fx.band(&graph.names[service].as_str().into(), "slowdown", is_slow);
        }
        if now < end {
            fx.arm(Timer::Slowdown, if is_slow { end } else { start }.since(now));
        }
    }

    /// Updates the timer and the metrics at the end of a step.
    pub(super) fn flush(&mut self, fx: &mut Fx<'_>) {
        if let Some(end) = self.cores.next_end().filter(|end| self.timer != Some(*end)) {
            self.timer = Some(end);
            fx.arm(Timer::Work, end.since(fx.now()));
        }
        let waiting = self.queue.len();
        let before = std::mem::replace(&mut self.reported, (self.busy, waiting));
        if before.0 != self.busy {
            fx.level("busy", self.busy.into());
        }
        if before.1 != waiting {
            fx.level("waiting", waiting as u64);
        }
        if waiting > self.longest_queue {
            self.longest_queue = waiting;
            fx.gauge("queue", waiting as i64);
        }
    }

    pub(super) fn view(&self, view: &mut View) {
        view.queue("busy workers", self.busy as usize, Some(self.size.into()));
        view.queue("waiting", self.queue.len(), None);
    }
}
