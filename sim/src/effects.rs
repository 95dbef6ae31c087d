//! The effects of a step, which are recorded during the step and applied after it returns.
//!
//! **Durability.** `append` starts a write that becomes durable later. The `_synced` effects wait
//! until all earlier writes are durable, and a crash discards them. Use `send_synced` to
//! acknowledge a write: `send` would acknowledge it before it is durable.

use std::fmt::Debug;
use std::hash::Hash;
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;

use crate::bug::{BugSet, PlantedBug};
use crate::distribution::Sampler;
use crate::extension::{AnyExtension, ConfigExtension};
use crate::history::CallId;
use crate::protocol::{Event, Kinds, Message, NodeId, Protocol, ReplyOf, StreamId};
use crate::random::Stream;
use crate::service::Outcome;
use crate::time::{LocalTime, Span, SpanRange};

/// The types of the values that effects carry: either a protocol's own types or their type-erased,
/// boxed forms.
pub(crate) trait Payloads: 'static {
    type Message: Message;
    type Timer: Clone + Ord + Hash + Debug + Kinds + 'static;
    type Record: Clone + Debug + 'static;
    type Event: Event;
    type Reply: Debug + 'static;
}

impl<P: Protocol> Payloads for P {
    type Message = P::Message;
    type Timer = P::Timer;
    type Record = P::Record;
    type Event = P::Event;
    type Reply = ReplyOf<P>;
}

/// An action that a step requested. The engine applies effects in the order of the requests.
#[derive(Debug)]
pub(crate) enum Effect<P: Payloads> {
    Send {
        to: NodeId,
        body: P::Message,
    },
    Reply {
        call: CallId,
        outcome: Outcome<P::Reply>,
    },
    Connect(NodeId),
    Close(NodeId),
    Stream(StreamEffect),
    Work(Span),
    Note(P::Event),
    Arm {
        timer: P::Timer,
        after: SpanRange,
    },
    Disarm(P::Timer),
    Append(P::Record),
    Truncate {
        keep: usize,
    },
    Rewrite(Vec<P::Record>),
    Count {
        name: &'static str,
        by: u64,
    },
    Gauge {
        name: &'static str,
        value: i64,
    },
    Level {
        name: &'static str,
        value: u64,
    },
    Share {
        of: NodeId,
        name: &'static str,
        by: u64,
    },
    Tell {
        of: Arc<str>,
        told: SeriesUpdate,
    },
    Exit(&'static str),
    /// A placeholder for an effect that was moved out of the buffer.
    Done,
}

impl<P: Payloads> Effect<P> {
    /// Converts the effect's payload.
    #[inline]
    pub(crate) fn map<Q: Payloads>(
        self,
        message: impl FnOnce(P::Message) -> Q::Message,
        timer: impl FnOnce(P::Timer) -> Q::Timer,
        record: impl Fn(P::Record) -> Q::Record,
        event: impl FnOnce(P::Event) -> Q::Event,
        reply: impl FnOnce(P::Reply) -> Q::Reply,
    ) -> Effect<Q> {
        match self {
            Effect::Send { to, body } => Effect::Send { to, body: message(body) },
            Effect::Reply { call, outcome } => {
                Effect::Reply { call, outcome: map_reply(outcome, reply) }
            }
            Effect::Note(one) => Effect::Note(event(one)),
            Effect::Arm { timer: one, after } => Effect::Arm { timer: timer(one), after },
            Effect::Disarm(one) => Effect::Disarm(timer(one)),
            Effect::Append(one) => Effect::Append(record(one)),
            Effect::Rewrite(old) => {
                let mut new = Vec::new();
                for one in old {
                    new.push(record(one));
                }
                Effect::Rewrite(new)
            }
            Effect::Connect(peer) => Effect::Connect(peer),
            Effect::Close(peer) => Effect::Close(peer),
            Effect::Stream(effect) => Effect::Stream(effect),
            Effect::Work(span) => Effect::Work(span),
            Effect::Truncate { keep } => Effect::Truncate { keep },
            Effect::Count { name, by } => Effect::Count { name, by },
            Effect::Gauge { name, value } => Effect::Gauge { name, value },
            Effect::Level { name, value } => Effect::Level { name, value },
            Effect::Share { of, name, by } => Effect::Share { of, name, by },
            Effect::Tell { of, told } => Effect::Tell { of, told },
            Effect::Exit(reason) => Effect::Exit(reason),
            Effect::Done => Effect::Done,
        }
    }
}

/// A change to a node's streams or listening ports.
#[derive(Clone, Copy, Debug)]
pub(crate) enum StreamEffect {
    Listen(u16),
    StopListening(u16),
    Open(NodeId, StreamId),
    Close(NodeId, StreamId),
    Reset(NodeId, StreamId),
}

pub(crate) fn map_reply<A, B>(outcome: Outcome<A>, convert: impl FnOnce(A) -> B) -> Outcome<B> {
    match outcome {
        Outcome::Ok(reply) => Outcome::Ok(convert(reply)),
        Outcome::Failed => Outcome::Failed,
        Outcome::Unknown => Outcome::Unknown,
    }
}

/// An update to the report data of a component other than a node, such as a pipeline stage.
#[derive(Clone, Copy, Debug)]
pub(crate) enum SeriesUpdate {
    Busy(Span),
    Sum {
        name: &'static str,
        by: u64,
    },
    /// Counts the items with sequence numbers `from..to`, some of which may be reprocessed.
    Numbered {
        name: &'static str,
        line: u64,
        from: u64,
        to: u64,
    },
    Most {
        name: &'static str,
        value: u64,
    },
    /// A gauge that keeps its value until the next report.
    Level {
        name: &'static str,
        value: u64,
        is_min: bool,
    },
    /// `count` samples, spaced evenly from `least` to `most`.
    Spread {
        name: &'static str,
        partition: u32,
        count: u64,
        least: u64,
        most: u64,
    },
    Stage(&'static str),
    /// One labelled part of a slow request's latency. Only the first part carries the `total`.
    Part {
        nanos: u64,
        total: Option<u64>,
    },
    /// The start or end of an interval that reports shade across all plots.
    Band {
        name: &'static str,
        begins: bool,
    },
    /// A line for the trace, in place of the component's name. It updates no series.
    Log,
}

/// A buffered effect. If `held` is set, it is applied only once all earlier writes are durable.
#[derive(Debug)]
pub(crate) struct BufferedEffect<P: Payloads> {
    pub(crate) effect: Effect<P>,
    pub(crate) held: bool,
}

/// A node's interface to the network, timers, disk, clocks and metrics during one step.
pub struct Effects<'a, P: Protocol> {
    pub(crate) me: NodeId,
    pub(crate) config: &'a P::Config,
    pub(crate) extension: Option<&'a AnyExtension>,
    pub(crate) roles: &'a [P::Role],
    pub(crate) now: LocalTime,
    pub(crate) wall: LocalTime,
    pub(crate) elapsed: Span,
    pub(crate) incarnation: u64,
    pub(crate) bugs: &'a BugSet,
    pub(crate) rng: &'a mut Stream,
    /// The random stream of an embedded protocol, if there is one.
    pub(crate) inner_rng: Option<&'a mut Stream>,
    pub(crate) out: &'a mut Vec<BufferedEffect<P>>,
}

impl<'a, P: Protocol> Effects<'a, P> {
    /// This node's ID.
    pub fn me(&self) -> NodeId {
        self.me
    }
    /// The protocol's settings.
    pub fn config(&self) -> &'a P::Config {
        self.config
    }
    /// The config's extension, or `None` if the scenario sets none of its keys.
    pub fn config_extension<E: ConfigExtension>(&self) -> Option<&'a E> {
        (self.extension? as &dyn std::any::Any).downcast_ref()
    }
    /// Every node of a role, in order.
    pub fn all(&self, role: P::Role) -> impl Iterator<Item = NodeId> + use<'a, P> {
        let roles = self.roles;
        (0u32..).zip(roles).filter(move |(_, r)| **r == role).map(|(id, _)| NodeId(id))
    }
    /// Every node of a role except this one, in order. The iterator does not borrow `self`, so a
    /// loop over it can send.
    pub fn others(&self, role: P::Role) -> impl Iterator<Item = NodeId> + use<'a, P> {
        let me = self.me;
        self.all(role).filter(move |node| *node != me)
    }
    /// A node's role.
    pub fn role_of(&self, node: NodeId) -> P::Role {
        self.roles[node.index()]
    }
    /// This node's monotonic clock, which drives its timers. It may drift, and it stops during
    /// a `pause` fault, though not during a `freeze`.
    pub fn now(&self) -> LocalTime {
        self.now
    }
    /// This node's wall clock, in nanoseconds since the Unix epoch. A run starts at 2001-09-09
    /// 01:46:40 UTC. The clock may be offset, drift, jump or freeze.
    pub fn wall(&self) -> LocalTime {
        self.wall
    }
    /// The true time since the start of the run, which no real node knows. It is only for modelling
    /// the outside world, such as a log that grows while its reader is paused. Not a stable API.
    #[doc(hidden)]
    pub fn elapsed(&self) -> Span {
        self.elapsed
    }
    /// The number of times this node has booted before. The count survives crashes.
    pub fn incarnation(&self) -> u64 {
        self.incarnation
    }
    /// Returns a uniform number in `0..n` from this node's random stream. Panics if `n` is zero.
    pub fn pick(&mut self, n: u64) -> u64 {
        self.rng.below(n)
    }
    /// Like [`Effects::pick`], but the number depends only on the seed, the node and `key`. Removing
    /// a fault from a scenario then changes no other draw. Not a stable API.
    #[doc(hidden)]
    pub fn pick_by_key(&self, key: u32, n: u64) -> u64 {
        self.rng.keyed(key) % n
    }
    /// Samples a distribution using this node's random stream.
    pub fn sample(&mut self, sampler: &Sampler) -> u64 {
        sampler.draw(self.rng.next_u64())
    }
    /// Whether a planted bug is enabled on this node. Use it through [`mutant!`](crate::mutant).
    pub fn planted(&self, bug: P::Bug) -> bool {
        self.bugs.any()
            && P::Bug::ALL.iter().position(|b| *b == bug).is_some_and(|i| self.bugs.planted(i))
    }

    /// Sends a message. A message to the node itself bypasses network faults and arrives at the
    /// same instant, after inputs that are already queued.
    pub fn send(&mut self, to: NodeId, body: P::Message) {
        self.assert_exists(to);
        self.record(Effect::Send { to, body }, false);
    }
    /// Sends a message once everything appended so far is durable.
    pub fn send_synced(&mut self, to: NodeId, body: P::Message) {
        self.assert_exists(to);
        self.record(Effect::Send { to, body }, true);
    }
    /// Sends a message to every node of a role except this one.
    pub fn broadcast(&mut self, role: P::Role, body: P::Message) {
        self.send_to_others(role, body, false);
    }
    /// Like [`Effects::broadcast`], once everything appended so far is durable.
    pub fn broadcast_synced(&mut self, role: P::Role, body: P::Message) {
        self.send_to_others(role, body, true);
    }
    /// Opens a connection to `peer`. Without this call, the first send opens it. Does nothing if a
    /// connection exists, or if connections are disabled.
    pub fn connect(&mut self, peer: NodeId) {
        self.assert_exists(peer);
        self.record(Effect::Connect(peer), false);
    }
    /// Closes the connection to `peer`, if there is one, and discards what arrives on it later.
    /// Messages already sent are still delivered, possibly after those of a newer connection,
    /// unless the handshake is incomplete.
    pub fn close(&mut self, peer: NodeId) {
        self.assert_exists(peer);
        self.record(Effect::Close(peer), false);
    }
    /// Accepts streams to `port` until [`Effects::stop_listening`] or the end of the process. The
    /// host refuses streams to other ports. Requires [`Uses::streams`](crate::uses::Uses::streams).
    pub fn listen(&mut self, port: u16) {
        self.record(Effect::Stream(StreamEffect::Listen(port)), false);
    }
    /// Refuses new streams to `port`. Those already accepted stay open.
    pub fn stop_listening(&mut self, port: u16) {
        self.record(Effect::Stream(StreamEffect::StopListening(port)), false);
    }
    /// Opens a stream to `peer`, unless it is open. [`Protocol::stream_event`] receives the result.
    /// Requires [`Uses::streams`](crate::uses::Uses::streams).
    ///
    /// # Panics
    /// If this node is `peer`, or is not the stream's client.
    pub fn open_stream(&mut self, peer: NodeId, stream: StreamId) {
        self.assert_exists(peer);
        assert!(stream.client == self.me, "only the client of a stream can open it");
        assert!(peer != self.me, "a node cannot open a stream to itself");
        self.record(Effect::Stream(StreamEffect::Open(peer, stream)), false);
    }
    /// Like [`Effects::close`], for a stream.
    pub fn close_stream(&mut self, peer: NodeId, stream: StreamId) {
        self.record(Effect::Stream(StreamEffect::Close(peer, stream)), false);
    }
    /// Like [`Effects::close_stream`], but the peer receives `Reset` instead of `Closed`.
    pub fn reset_stream(&mut self, peer: NodeId, stream: StreamId) {
        self.record(Effect::Stream(StreamEffect::Reset(peer, stream)), false);
    }
    /// Occupies one of the node's cores for `span`. The step's later sends, replies, connects and
    /// closes wait for the work, and a crash or exit discards them. Other effects apply at once.
    pub fn work(&mut self, span: Span) {
        if span > Span::ZERO {
            self.record(Effect::Work(span), false);
        }
    }
    /// Completes a call with a reply, [`Outcome::Failed`] or [`Outcome::Unknown`].
    pub fn reply(&mut self, call: CallId, outcome: impl Into<Outcome<ReplyOf<P>>>) {
        self.record(Effect::Reply { call, outcome: outcome.into() }, false);
    }
    /// Completes a call once everything appended so far is durable.
    pub fn reply_synced(&mut self, call: CallId, outcome: impl Into<Outcome<ReplyOf<P>>>) {
        self.record(Effect::Reply { call, outcome: outcome.into() }, true);
    }
    /// Emits an event to invariant monitors and the trace.
    pub fn emit(&mut self, event: P::Event) {
        self.record(Effect::Note(event), false);
    }
    /// Emits an event once everything appended so far is durable.
    pub fn emit_synced(&mut self, event: P::Event) {
        self.record(Effect::Note(event), true);
    }
    /// Sets a timer on this node's clock, replacing any earlier deadline. Given a range, the engine
    /// picks a random delay in it.
    pub fn arm(&mut self, timer: P::Timer, after: impl Into<SpanRange>) {
        self.record(Effect::Arm { timer, after: checked_range(after.into()) }, false);
    }
    /// Sets a timer once everything appended so far is durable.
    pub fn arm_synced(&mut self, timer: P::Timer, after: impl Into<SpanRange>) {
        self.record(Effect::Arm { timer, after: checked_range(after.into()) }, true);
    }
    /// Cancels a timer. Does nothing if the timer is not armed.
    pub fn disarm(&mut self, timer: P::Timer) {
        self.record(Effect::Disarm(timer), false);
    }
    /// Appends a record to the log on disk.
    pub fn append(&mut self, record: P::Record) {
        self.record(Effect::Append(record), false);
    }
    /// Truncates the log on disk to its first `keep` records.
    pub fn truncate(&mut self, keep: usize) {
        self.record(Effect::Truncate { keep }, false);
    }
    /// Replaces the whole log on disk, atomically (compaction).
    pub fn rewrite(&mut self, records: Vec<P::Record>) {
        self.record(Effect::Rewrite(records), false);
    }
    /// Exits the process after this step's other effects are applied. As in a crash, memory and
    /// unsynced writes are lost. The node stays down until a `restart` fault or the scenario's
    /// supervisor restarts it. After [`Protocol::stop`], this completes the shutdown instead, and
    /// no write is lost.
    pub fn exit(&mut self, reason: &'static str) {
        self.record(Effect::Exit(reason), false);
    }
    /// Adds to a counter of the protocol, summed over all nodes: `metric.<name>` in `[[expect]]`.
    pub fn count(&mut self, name: &'static str, by: u64) {
        self.record(Effect::Count { name, by }, false);
    }
    /// Sets a gauge of this node; the largest value of all nodes is reported as `<name>_max`.
    pub fn gauge(&mut self, name: &'static str, value: i64) {
        self.record(Effect::Gauge { name, value }, false);
    }
    /// Sets a time-weighted gauge, such as a queue length. Its mean is reported in thousandths:
    /// `<name>_mean_milli` for all nodes together and `<name>_<node>_mean_milli` for each. The
    /// value is zero initially and after a crash.
    pub fn level(&mut self, name: &'static str, value: u64) {
        self.record(Effect::Level { name, value }, false);
    }
    /// Adds to a per-node counter. Reports the total as `<name>`, each node's count as
    /// `<name>_<node>`, and Jain's fairness index over the nodes of this role as
    /// `<name>_fairness_milli` (1000 if all counts are equal, 1000/n if one of n nodes has
    /// everything).
    pub fn count_per_node(&mut self, name: &'static str, by: u64) {
        self.count_for_node(self.me, name, by);
    }
    /// Like [`Effects::count_per_node`], but attributes the count to another node.
    pub fn count_for_node(&mut self, of: NodeId, name: &'static str, by: u64) {
        self.assert_exists(of);
        self.record(Effect::Share { of, name, by }, false);
    }

    /// Adds to the time series `name` of the component `of`, such as a pipeline stage or partition.
    /// It is used only by reports, which plot one lane per component. Names ending in `_ns` are
    /// durations. The name is the plot's title, and may end with a unit: `Retries (requests)`.
    pub fn series_add(&mut self, of: &Arc<str>, name: &'static str, by: u64) {
        self.record(Effect::Tell { of: of.clone(), told: SeriesUpdate::Sum { name, by } }, false);
    }
    /// Like [`Effects::series_add`], but plots the maximum per time bucket. Use it for gauges such
    /// as lag.
    pub fn series_max(&mut self, of: &Arc<str>, name: &'static str, value: u64) {
        self.record(
            Effect::Tell { of: of.clone(), told: SeriesUpdate::Most { name, value } },
            false,
        );
    }
    /// Like [`Effects::series_max`], for a gauge that keeps its value until it is reported again.
    pub fn series_max_level(&mut self, of: &Arc<str>, name: &'static str, value: u64) {
        let told = SeriesUpdate::Level { name, value, is_min: false };
        self.record(Effect::Tell { of: of.clone(), told }, false);
    }
    /// Like [`Effects::series_max_level`], but plots the minimum per time bucket, so that short
    /// dips stay visible. The series is stored as `<name>:min`.
    pub fn series_min_level(&mut self, of: &Arc<str>, name: &'static str, value: u64) {
        let told = SeriesUpdate::Level { name, value, is_min: true };
        self.record(Effect::Tell { of: of.clone(), told }, false);
    }
    /// Like [`Effects::series_add`], for items with sequence numbers. `line` identifies the
    /// sequence, such as a partition. Items below the highest number reported so far count as
    /// reprocessed and are plotted in another colour.
    pub fn series_add_numbered(
        &mut self,
        of: &Arc<str>,
        name: &'static str,
        line: u64,
        numbers: Range<u64>,
    ) {
        let told = SeriesUpdate::Numbered { name, line, from: numbers.start, to: numbers.end };
        self.record(Effect::Tell { of: of.clone(), told }, false);
    }
    /// Records samples spread evenly over a range, such as the latencies of a batch. Reports plot
    /// their p50, p95 and p99.
    pub fn series_samples(
        &mut self,
        of: &Arc<str>,
        name: &'static str,
        count: u64,
        values: RangeInclusive<u64>,
    ) {
        let (least, most) = values.into_inner();
        let told = SeriesUpdate::Spread { name, partition: 0, count, least, most };
        self.record(Effect::Tell { of: of.clone(), told }, false);
    }
    /// Reports the latencies of records that one partition of a sink has made visible. Not a stable
    /// API.
    #[doc(hidden)]
    pub fn output(&mut self, of: &Arc<str>, partition: u32, count: u64, ages: RangeInclusive<u64>) {
        let (least, most) = ages.into_inner();
        let told = SeriesUpdate::Spread { name: "latency_ns", partition, count, least, most };
        self.record(Effect::Tell { of: of.clone(), told }, false);
    }
    /// Reports that a task of this node, which times its own work, is busy for a while. Not a stable
    /// API.
    #[doc(hidden)]
    pub fn busy(&mut self, task: &Arc<str>, time: Span) {
        self.record(Effect::Tell { of: task.clone(), told: SeriesUpdate::Busy(time) }, false);
    }
    /// Starts or ends an interval, such as a recovery, that is shaded across all plots. `name`
    /// labels the lane and `of` labels the interval.
    pub fn band(&mut self, of: &Arc<str>, name: &'static str, begins: bool) {
        self.record(
            Effect::Tell { of: of.clone(), told: SeriesUpdate::Band { name, begins } },
            false,
        );
    }
    /// Records that the activity `of`, such as a checkpoint, entered a stage. Reports show one bar
    /// per activity, divided into stages. The last stage is its outcome.
    pub fn stage(&mut self, of: &Arc<str>, stage: &'static str) {
        self.record(Effect::Tell { of: of.clone(), told: SeriesUpdate::Stage(stage) }, false);
    }

    /// Reports where a request spent its time, as labelled parts in nanoseconds. The report shows
    /// only the request with the largest total, so a node need not report a request that was faster
    /// than one it has already reported.
    pub fn slow_request(&mut self, parts: &[(Arc<str>, u64)]) {
        let mut total = Some(parts.iter().map(|part| part.1).fold(0, u64::saturating_add));
        for (label, nanos) in parts {
            let told = SeriesUpdate::Part { nanos: *nanos, total: total.take() };
            self.record(Effect::Tell { of: label.clone(), told }, false);
        }
    }

    /// Adds a line to the trace, even if the step then panics. Unlike an event, it does not affect
    /// the digest. Unstable.
    #[doc(hidden)]
    pub fn log(&mut self, line: Arc<str>) {
        self.record(Effect::Tell { of: line, told: SeriesUpdate::Log }, false);
    }

    fn send_to_others(&mut self, role: P::Role, body: P::Message, held: bool) {
        for (to, body) in self.others(role).zip(std::iter::repeat(body)) {
            self.record(Effect::Send { to, body }, held);
        }
    }

    fn record(&mut self, effect: Effect<P>, held: bool) {
        self.out.push(BufferedEffect { effect, held });
    }

    /// Panics if `node` does not exist. Checking during the step, rather than when the effect is
    /// applied, attributes the panic to the protocol and not to the engine.
    fn assert_exists(&self, node: NodeId) {
        let nodes = self.roles.len();
        assert!(node.index() < nodes, "node {} does not exist: there are {nodes}", node.0);
    }
}

fn checked_range(range: SpanRange) -> SpanRange {
    assert!(range.lo <= range.hi, "the range {range} ends before it begins");
    range
}
