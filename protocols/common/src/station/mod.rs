//! A queueing station: servers, and a queue in front of them. Pure data, without a protocol around it.
//!
//! Whoever owns one tells it what comes and arms one timer:
//!
//! ```text
//!   a request comes      station.arrive(now, job, demand, priority)?      Err(job): there is no room
//!   then, always         arm the timer for station.next_end()             None: nothing will end
//!   the timer rings      for ended in station.finish(now) { reply }
//! ```
//!
//! It does not matter how late `finish` is called: jobs end, and others begin, when they do.
//!
//! # Exact sharing
//!
//! Everybody in service gets the same (*processor sharing*), so it is enough to count one number, the
//! `share` that a job has got which is there from the beginning. A job that comes at a share of 7 with a
//! demand of 5 is done at 12, whatever happens in between: the first to end is the smallest such number,
//! and a change of the speed or of how many share changes none of them. Nothing is rounded away: work is
//! counted in thousandths of a nanosecond, and what can not be split evenly among n jobs, less than n such
//! parts, is kept and split with the next. Jobs that have a server of their own are the case where there
//! are not more of them than servers. This is the virtual time of fair queueing (Parekh & Gallager, *A
//! Generalized Processor Sharing Approach to Flow Control*, IEEE/ACM ToN 1993), with a remainder.
//!
//! Instants are whole nanoseconds. A job that is done within one leaves at its end; whoever takes over its
//! server begins where it was done, so that no work is lost however many follow each other.
//!
//! A job needs at most 106 days at full speed; one that needs more counts as that.
//!
//! Not simulated: servers of different speeds (take several stations), work that is interrupted for a more
//! urgent job, switching from job to job that takes time.

mod books;
mod config;
mod line;
mod serving;

use std::collections::VecDeque;

use rehearsal_sim::prefetch;
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::view::View;

pub use books::Books;
pub use config::{Discipline, StationConfig};

use books::Now;
use line::Line;
use serving::Serving;

/// The speed of a server that does a nanosecond of work in a nanosecond. Speeds are in thousandths of it.
pub const FULL_SPEED: u32 = 1000;

/// A share of so much work is counted from a later beginning; no job needs more.
const FAR: u64 = 1 << 63;

/// Servers with a queue in front of them, with jobs of the type `J`. See the [module](self).
///
/// What every call needs comes first, side by side: a run can have a thousand stations, too many for the
/// nearest cache.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[repr(C)]
pub struct Station<J> {
    /// Everything up to here has happened.
    now: LocalTime,
    /// The work that a job has got which is in service since the beginning that this is counted from.
    share: u64,
    /// Work done that is not shared out yet: less than a part for each in service.
    crumbs: u64,
    /// When the first of them is done. Time alone does not change that.
    first_end: Option<LocalTime>,
    /// How many have begun.
    begun: u64,
    servers: u32,
    speed: u32,
    shares: bool,
    in_service: Serving<Served<J>>,
    books: Books,
    waiting: Line<Inside<J>>,
    room: usize,
    /// Jobs that were done before somebody asked for them.
    ended: VecDeque<Ended<J>>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Inside<J> {
    job: J,
    demand: Span,
    came: LocalTime,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Served<J> {
    job: J,
    came: LocalTime,
    began: LocalTime,
}

/// A job that is done.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Ended<J> {
    /// What was done.
    pub job: J,
    /// When it came in.
    pub came: LocalTime,
    /// When its service began: it waited from `came` to here.
    pub began: LocalTime,
    /// When it was done.
    pub ended: LocalTime,
}

impl<J> Station<J> {
    /// Fetches what a call reads, where many stations take turns.
    #[inline]
    pub fn prefetch(&self) {
        prefetch::value(&self.now);
        prefetch::value(&self.servers);
        prefetch::value(&self.in_service);
        prefetch::value(&self.books);
        prefetch::value(&self.waiting);
        prefetch::value(&self.room);
        prefetch::value(&self.ended);
    }

    /// An empty station at full speed. Panics without servers, which
    /// [`StationConfig::review`] calls an error.
    #[must_use]
    pub fn new(config: &StationConfig) -> Station<J> {
        assert!(config.servers > 0, "a station without servers");
        Station {
            servers: config.servers,
            room: config.room.map_or(usize::MAX, |room| room as usize),
            shares: config.discipline == Discipline::ProcessorSharing,
            speed: FULL_SPEED,
            now: LocalTime(0),
            share: 0,
            crumbs: 0,
            in_service: Serving::default(),
            first_end: None,
            begun: 0,
            waiting: Line::new(config.discipline),
            ended: VecDeque::new(),
            books: Books::default(),
        }
    }

    /// A job comes that a server works on for `demand` at full speed. `priority` is its class, 0 the most
    /// urgent; only [`Discipline::Priority`] looks at it. Without room the job is given back.
    pub fn arrive(&mut self, now: LocalTime, job: J, demand: Span, priority: u8) -> Result<(), J> {
        self.pass(now);
        if self.inside() >= self.room {
            self.books.refused += 1;
            return Err(job);
        }
        self.books.arrive(self.now);
        let inside = Inside { job, demand, came: self.now };
        if self.shares || self.has_free_server() {
            self.begin(inside, self.share);
            self.first_end = self.look_ahead();
        } else {
            self.waiting.push(priority, inside);
        }
        Ok(())
    }

    /// When the next job is done as things stand, which is when [`Station::finish`] gives it; `None` when
    /// nothing is in service or nothing moves. Changes with every call that changes the station.
    #[must_use]
    pub fn next_end(&self) -> Option<LocalTime> {
        self.ended.front().map(|ended| ended.ended).or(self.first_end)
    }

    /// Takes out the jobs that are done by now, in the order in which they ended.
    pub fn finish(&mut self, now: LocalTime) -> impl Iterator<Item = Ended<J>> + use<J> {
        self.pass(now);
        std::mem::take(&mut self.ended).into_iter()
    }

    /// The same one by one: the first job that is done by now, without a list of them.
    pub fn finish_next(&mut self, now: LocalTime) -> Option<Ended<J>> {
        if let Some(first) = self.ended.pop_front() {
            return Some(first);
        }
        match self.first_end.filter(|end| *end <= now) {
            Some(end) => {
                self.work_until(end);
                let ended = self.end_first();
                self.check();
                ended
            }
            None => {
                self.pass(now);
                None
            }
        }
    }

    /// Takes out the first job that is meant and not done yet, waiting or in service; what was done for it
    /// is done in vain. Looks at each job inside.
    pub fn cancel(&mut self, now: LocalTime, is_meant: impl Fn(&J) -> bool) -> Option<J> {
        self.pass(now);
        if let Some(Inside { job, .. }) = self.waiting.remove(|inside| is_meant(&inside.job)) {
            self.books.cancelled += 1;
            self.books.waited(self.now);
            self.books.leave(self.now);
            return Some(job);
        }
        let served = self.in_service.remove(|served| is_meant(&served.job))?;
        self.books.cancelled += 1;
        self.books.end(self.share);
        self.books.leave(self.now);
        self.succeed(self.share);
        Some(served.job)
    }

    /// All servers work at this speed from now on, in thousandths of the full one: 0 stands still.
    pub fn set_speed(&mut self, now: LocalTime, speed: u32) {
        self.pass(now);
        self.speed = speed;
        self.first_end = self.look_ahead();
    }

    /// The speed of the servers, in thousandths of the full one.
    #[must_use]
    pub fn speed(&self) -> u32 {
        self.speed
    }

    /// How many jobs are worked on, as of the last call that was told the time.
    #[must_use]
    pub fn in_service(&self) -> usize {
        self.in_service.len()
    }

    /// How many jobs wait for a server, as of the last call that was told the time.
    #[must_use]
    pub fn waiting(&self) -> usize {
        self.waiting.len()
    }

    /// Shows how many servers work, and how many jobs wait.
    pub fn view(&self, view: &mut View) {
        // Those that share the servers are all in service, however many they are.
        view.queue("in service", self.in_service(), (!self.shares).then_some(self.servers.into()));
        let room = (self.room as u64).saturating_sub(self.servers.into());
        view.queue("waiting", self.waiting(), (self.room < usize::MAX).then_some(room));
    }

    /// How many jobs are inside: in service or waiting.
    #[must_use]
    pub fn inside(&self) -> usize {
        self.in_service() + self.waiting()
    }

    /// What went through by now.
    pub fn books(&mut self, now: LocalTime) -> &Books {
        self.pass(now);
        &self.books
    }

    /// Everything happens that happens by `now`: jobs end and others begin, each at its time.
    fn pass(&mut self, now: LocalTime) {
        let is_due = |end: &LocalTime| *end <= now;
        let mut first = self.first_end.filter(is_due);
        if first.is_none() && now == self.now {
            return;
        }
        while let Some(end) = first {
            self.work_until(end);
            let ended = self.end_first();
            self.ended.extend(ended);
            first = self.first_end.filter(is_due);
        }
        self.work_until(now);
        self.check();
    }

    fn check(&self) {
        self.books.check(&Now {
            time: self.now,
            in_service: self.in_service.len(),
            waiting: self.waiting.len(),
            share: self.share,
            crumbs: self.crumbs,
        });
    }

    fn has_free_server(&self) -> bool {
        self.in_service.len() < self.servers as usize
    }

    /// How many servers work.
    fn busy(&self) -> u64 {
        u64::from(self.servers).min(self.in_service.len() as u64)
    }

    /// When the first of those in service is done, as things stand.
    fn look_ahead(&self) -> Option<LocalTime> {
        let (done_at, _) = self.in_service.first()?;
        let each = u128::from(done_at.saturating_sub(self.share));
        let missing = each * self.in_service.len() as u128;
        let missing = missing.saturating_sub(self.crumbs.into());
        if missing == 0 {
            return Some(self.now);
        }
        let per_nano = Some(self.busy() * u64::from(self.speed)).filter(|rate| *rate > 0)?;
        // Dividing 128 bits takes as long as the rest of the step.
        let nanos = match u64::try_from(missing) {
            Ok(missing) => missing.div_ceil(per_nano),
            Err(_) => u64::try_from(missing.div_ceil(per_nano.into())).ok()?,
        };
        self.now.0.checked_add(nanos).map(LocalTime)
    }

    /// The servers work, and nobody comes or goes.
    fn work_until(&mut self, now: LocalTime) {
        let nanos = now.since(self.now).0;
        if nanos == 0 {
            return;
        }
        self.now = now;
        let busy = self.busy();
        self.books.pass(nanos, (self.in_service.len(), self.waiting.len()), busy);
        let work = u128::from(nanos) * u128::from(busy * u64::from(self.speed));
        self.share_out(work);
        if self.share >= FAR {
            self.count_anew();
        }
    }

    /// Counts shares from a later beginning, before they outgrow their 64 bits.
    #[cold]
    fn count_anew(&mut self) {
        let first = self.in_service.first().map_or(0, |(done_at, _)| done_at);
        let earlier = self.share.min(first);
        self.share -= earlier;
        self.in_service.count_from(earlier);
        // Each of those in service began at a share that is so much less now.
        self.books.end(earlier.wrapping_mul(self.in_service.len() as u64));
    }

    /// Gives everybody in service the same of the work that was done, and keeps what can not be split.
    #[allow(clippy::cast_possible_truncation, reason = "the books are kept modulo 2^64")]
    fn share_out(&mut self, work: u128) {
        self.books.work(work as u64);
        let work = work + u128::from(self.crumbs);
        let sharing = self.in_service.len() as u64;
        let (each, left) = match (sharing, u64::try_from(work)) {
            (0, _) => (0, work),
            (1, _) => (work, 0),
            (_, Ok(work)) => ((work / sharing).into(), (work % sharing).into()),
            _ => (work / u128::from(sharing), work % u128::from(sharing)),
        };
        let fits = |work| u64::try_from(work).expect("no job needs so much");
        self.share += fits(each);
        self.crumbs = fits(left);
    }

    /// The first of those in service is done, and leaves.
    fn end_first(&mut self) -> Option<Ended<J>> {
        let ((done_at, _), Served { job, came, began }) = self.in_service.pop_first()?;
        self.books.completed += 1;
        self.books.end(done_at);
        self.books.leave(self.now);
        self.succeed(done_at);
        Some(Ended { job, came, began, ended: self.now })
    }

    /// A server has become free when the share was `since`, which can be a part of a nanosecond ago.
    fn succeed(&mut self, since: u64) {
        let beyond = self.share - since;
        if let Some(next) = self.waiting.pop() {
            self.begin(next, since);
        } else if self.has_free_server() {
            self.books.idle(beyond);
        } else {
            // The others share what was done for a job that needed it no more.
            self.crumbs += beyond;
        }
        if self.in_service.len() == 0 {
            self.books.idle(std::mem::take(&mut self.crumbs));
            self.share = 0; // nobody counts by it
        } else if self.crumbs > 0 {
            self.share_out(0);
        }
        self.first_end = self.look_ahead();
    }

    fn begin(&mut self, next: Inside<J>, from: u64) {
        let Inside { job, demand, came } = next;
        self.books.waited(self.now);
        self.books.begin(from);
        let done_at = from.saturating_add(demand.0.saturating_mul(FULL_SPEED.into()).min(FAR));
        self.in_service.insert((done_at, self.begun), Served { job, came, began: self.now });
        self.begun += 1;
    }
}
