//! The state of one node: its process, disk, timers, random streams and inbox.

use std::collections::VecDeque;
use std::sync::Arc;

use super::clock::Clocks;
use super::disk::{Disk, DynDisk};
use super::engine::DynNode;
use super::environment::Environment;
use super::host::{Context, Input, State};
use super::node_overrides::NodeOverrides;
use super::processor::{Cores, Processor};
use super::queue::Handle;
use super::timers::Timers;
use crate::distribution::Sampler;
use crate::effects::Effect;
use crate::prefetch;
use crate::protocol::{Kinds as _, NodeId, NodeStatus};
use crate::random::{Purpose, Stream};
use crate::record::{Health, Wait};
use crate::skew::{Drift, Offset};
use crate::time::{LocalTime, SimTime, Span};
use crate::view::View;

/// A simulated node. The fields that every step reads come first and share cache lines, because a
/// thousand nodes do not fit in the L1 cache.
#[derive(Debug)]
#[repr(C, align(64))]
pub(crate) struct Node<P: State> {
    /// `None` while the process is down.
    pub(crate) state: Option<P>,
    pub(crate) paused: Option<SimTime>,
    /// `None` unless the node has a processor, a clock error, or its own settings or bugs.
    pub(crate) overrides: Option<Box<NodeOverrides<P>>>,
    /// The total time for which pauses have stopped the monotonic clock, excluding the current
    /// pause.
    pub(crate) paused_total: Span,
    /// The number of this node's processes that have ended so far.
    pub(crate) incarnation: u64,
    pub(crate) disk: Disk<P::Record, Effect<P>>,
    pub(crate) status: NodeStatus,
    pub(crate) timers: Timers<P::Timer>,
    pub(crate) timer_rng: Stream,
    pub(crate) rng: Stream,
    /// If the protocol embeds another, the outer protocol's random streams. The embedded protocol
    /// then uses `timer_rng` and `rng`.
    pub(crate) outer: Option<Box<OuterStreams>>,
    pub(crate) sync: Option<Handle>,
    pub(crate) disk_rng: Stream,
    pub(crate) inbox: VecDeque<Input<P>>,
    /// Whether the monotonic clock runs although the node is paused.
    is_frozen: bool,
}

/// The random streams of a protocol that embeds another.
#[derive(Clone, Debug)]
pub(crate) struct OuterStreams {
    pub(crate) rng: Stream,
    pub(crate) timers: Stream,
}

impl OuterStreams {
    /// Returns `None` unless the protocol embeds another.
    pub(super) fn of(rng_key: u32, env: &Environment) -> Option<Box<OuterStreams>> {
        (env.metadata.embedded_timers > 0).then(|| {
            Box::new(OuterStreams {
                rng: Stream::new(env.seed, Purpose::OuterPick, rng_key),
                timers: Stream::new(env.seed, Purpose::OuterTimer, rng_key),
            })
        })
    }
}

/// Returns the random stream of a node's protocol, and that of the protocol embedded in it.
#[inline(always)]
pub(super) fn pick_streams<'a>(
    rng: &'a mut Stream,
    outer: Option<&'a mut OuterStreams>,
) -> (&'a mut Stream, Option<&'a mut Stream>) {
    match outer {
        Some(outer) => (&mut outer.rng, Some(rng)),
        None => (rng, None),
    }
}

impl<P: State> Node<P> {
    pub(crate) fn new(rng_key: u32, env: &Environment) -> Node<P> {
        let seed = env.seed;
        Node {
            state: None,
            paused: None,
            overrides: None,
            paused_total: Span::ZERO,
            incarnation: 0,
            disk: Disk::default(),
            sync: None,
            timers: Timers::default(),
            inbox: VecDeque::new(),
            is_frozen: false,
            status: NodeStatus::NONE,
            rng: Stream::new(seed, Purpose::Pick, rng_key),
            timer_rng: Stream::new(seed, Purpose::Timer, rng_key),
            outer: OuterStreams::of(rng_key, env),
            disk_rng: Stream::new(seed, Purpose::Disk, rng_key),
        }
    }

    /// Prefetches the memory that delivering a message will read: the fields that every step uses,
    /// and the data that the protocol asks for.
    #[inline(always)]
    pub(crate) fn prefetch(&self, from: NodeId, message: &P::Message) {
        prefetch::value(&self.state);
        prefetch::value(&self.status);
        prefetch::value(&self.timers);
        prefetch::value(&self.timer_rng);
        prefetch::value(&self.rng);
        self.state.iter().for_each(|state| state.prefetch(from, message));
    }

    /// The node's state, and the context for its next step.
    #[inline(always)]
    pub(super) fn enter(&mut self, me: NodeId, now: SimTime) -> (&mut Option<P>, Context<'_>) {
        let (now, wall, elapsed) = (self.clock(now), self.wall(now), now.since(SimTime::ZERO));
        let outer = if P::MAY_EMBED { self.outer.as_deref_mut() } else { None };
        let (rng, inner_rng) = pick_streams(&mut self.rng, outer);
        let (incarnation, may_differ) = (self.incarnation, self.overrides.is_some());
        (
            &mut self.state,
            Context { me, now, wall, elapsed, incarnation, may_differ, rng, inner_rng },
        )
    }

    pub(crate) fn is_up(&self) -> bool {
        self.state.is_some()
    }

    /// Why a new input would be queued, or `None` if it would be handled immediately.
    pub(crate) fn wait_reason(&self) -> Option<Wait> {
        if self.paused.is_some() {
            Some(Wait::Paused)
        } else if self.processor().is_some_and(Processor::is_busy) {
            Some(Wait::Busy)
        } else {
            None
        }
    }

    pub(crate) fn health(&self) -> Health {
        match (self.is_up(), self.paused) {
            (false, _) => Health::Down,
            (true, Some(_)) => Health::Paused,
            (true, None) => Health::Up,
        }
    }

    /// The time at which the monotonic clock stopped, if it is not running.
    #[inline(always)]
    pub(super) fn clock_stopped(&self) -> Option<SimTime> {
        self.paused.filter(|_| !self.is_frozen)
    }

    /// Reads the node's monotonic clock: simulated time minus pauses, adjusted for drift.
    #[inline(always)]
    pub(crate) fn clock(&self, now: SimTime) -> LocalTime {
        let running_time = self.running_time(now).0;
        if self.overrides.is_some() {
            self.drifting_clock(running_time)
        } else {
            LocalTime(running_time)
        }
    }
}

impl<P: State> DynNode for Node<P> {
    fn is_up(&self) -> bool {
        self.state.is_some()
    }

    fn is_starting(&self) -> bool {
        self.overrides.as_ref().is_some_and(|overrides| overrides.starting.is_some())
    }

    fn incarnation(&self) -> u64 {
        self.incarnation
    }

    fn status(&self) -> NodeStatus {
        self.status
    }

    fn paused(&self) -> Option<SimTime> {
        self.paused
    }

    fn pause(&mut self, since: Option<SimTime>, now: SimTime) {
        if let Some(stopped) = self.clock_stopped() {
            self.paused_total = self.paused_total + now.since(stopped);
        }
        (self.paused, self.is_frozen) = (since, false);
    }

    fn keep_clock_running(&mut self, runs: bool, now: SimTime) {
        if self.paused.is_some() && self.is_frozen != runs {
            self.pause(Some(now), now);
            self.is_frozen = runs;
        }
    }

    fn is_healthy(&self) -> bool {
        self.paused.is_none() && self.state.as_ref().is_some_and(State::is_healthy)
    }

    fn wait_reason(&self) -> Option<Wait> {
        Node::wait_reason(self)
    }

    fn running_time(&self, now: SimTime) -> SimTime {
        Node::running_time(self, now)
    }

    fn clocks(&mut self) -> &mut Clocks {
        self.overrides().clocks.get_or_insert_with(|| Clocks::new(Offset(0), Drift(0)))
    }

    fn disk(&self) -> &dyn DynDisk {
        &self.disk
    }

    fn disk_mut(&mut self) -> &mut dyn DynDisk {
        &mut self.disk
    }

    fn view(&self) -> Option<View> {
        let mut view = View::default();
        self.state.as_ref()?.view(&mut view);
        Some(view)
    }

    fn timers(&self) -> Vec<(usize, String)> {
        let names = self.timers.names();
        names.into_iter().map(|timer| (timer.kind(), format!("{timer:?}"))).collect()
    }

    fn cold_start(&mut self) -> Option<Span> {
        self.processor_mut()?.cold_start()
    }

    fn set_starting(&mut self, band: Option<usize>) -> Option<usize> {
        std::mem::replace(&mut self.overrides().starting, band)
    }

    fn slow_down(&mut self, occurrence: usize, sampler: Arc<Sampler>) {
        if let Some(processor) = self.processor_mut() {
            processor.slow_down(occurrence, sampler);
        }
    }

    fn speed_up(&mut self, occurrence: usize) {
        self.processor_mut().into_iter().for_each(|processor| processor.speed_up(occurrence));
    }

    fn cores(&mut self) -> Option<&mut Cores> {
        Some(&mut self.processor_mut()?.cores)
    }

    fn close(&mut self, name: &str, now: SimTime) -> Span {
        self.disk.close(name, now);
        self.processor_mut().map_or(Span::ZERO, |processor| processor.close(name, now))
    }
}
