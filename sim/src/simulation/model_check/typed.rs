//! Converts between IDs and a protocol's types, and calls its code.

use std::cell::Cell;
use std::hash::Hash;
use std::panic::{AssertUnwindSafe, catch_unwind};

use super::intern::{Interner, Key, Representatives};
use super::monitors::Monitors;
use super::node::{self, Envelope, Process, Status, Write};
use super::{Coverage, Observed, Property};
use crate::authoring::disk::discard_failed_boot;
use crate::authoring::{Checks, ClusterState};
use crate::check::{Budget, Verdict, linearizable};
use crate::effects::{BufferedEffect, Effect, map_reply};
use crate::history::{Call, CallId, History};
use crate::plan::{Plan, WALL_START};
use crate::protocol::{Kinds as _, NodeId, OperationOf, Protocol, RecoveredRecord, ReplyOf};
use crate::random::{Purpose, Stream};
use crate::service::{OperationParams, Sequential as _, Service};

use crate::simulation::direct::Direct;
use crate::simulation::environment::Environment;
use crate::simulation::host::{Context, Host as _, Input};
use crate::simulation::node::{OuterStreams, pick_streams};
use crate::simulation::setup;
use crate::time::{LocalTime, Span};

pub(super) trait Hashable:
    Protocol<Message: Eq + Hash, Record: Eq + Hash, Event: Eq + Hash> + Clone + Eq + Hash
{
}
impl<P> Hashable for P where
    P: Protocol<Message: Eq + Hash, Record: Eq + Hash, Event: Eq + Hash> + Clone + Eq + Hash
{
}

/// A call into the protocol, with interned arguments.
#[derive(Clone, Copy)]
pub(super) enum Request<'a> {
    Boot(&'a [u32]),
    Message(Envelope),
    Timer(u32),
    Call(CallId, u32),
}

/// Effects, each with whether it waits for the disk.
type Effects = Vec<(node::Effect, bool)>;

/// A node's random streams.
type Streams = (Stream, Option<Box<OuterStreams>>);

/// [`Typed`] without its type parameter.
pub(super) trait Host {
    fn env(&self) -> &Environment;
    fn run(&mut self, process: &mut Process, request: Request<'_>) -> Result<Effects, Property>;
    fn monitor(&mut self, monitors: u32, event: u32) -> Observed;
    fn has_checks(&self) -> bool;
    /// Evaluates the invariants declared with `Checks`. Also returns whether they read a node's
    /// state.
    fn check(
        &mut self,
        checks: u32,
        event: Option<u32>,
        memories: &[Option<u32>],
    ) -> (Observed, bool);
    /// Builds an operation. Returns its interned ID and whether it is read-only.
    fn compose(&mut self, ask: &OperationParams) -> (u32, bool);
    fn linearizable(&self, calls: &[Call<u32, u32>]) -> Verdict;
    fn timer_name(&self, timer: u32) -> String;
    fn coverage(&self) -> Coverage;
    fn bytes(&self) -> usize;
}

/// A generous estimate of the heap size of a random number generator, or of the state of an
/// invariant declared with `Checks`.
const BOXED_BYTES: usize = 512;

pub(super) struct Typed<'a, P: Protocol> {
    /// Provides names and settings. Its clock never advances.
    env: Environment,
    host: Direct<'a, P>,
    buffer: Vec<BufferedEffect<P>>,
    check_budget: u64,
    memories: Interner<P>,
    messages: Interner<P::Message>,
    timers: Interner<P::Timer>,
    records: Interner<P::Record>,
    operations: Interner<OperationOf<P>>,
    replies: Interner<ReplyOf<P>>,
    /// The states of the nodes' random streams. The first IDs are the initial states, in node
    /// order.
    streams: Representatives<Streams>,
    monitors: Monitors<P::Event>,
    /// The distinct states of the invariants declared with `Checks`, each with the number of events
    /// read.
    checks: Representatives<(Checks<P>, u64)>,
    exercised_checks: Vec<(&'static str, bool)>,
}

impl<'a, P: Hashable> Typed<'a, P> {
    pub(super) fn new(plan: &'a Plan, check_budget: u64) -> Self {
        let mut env = setup::environment_of::<P>(plan, plan.seed, 0);
        env.is_scripted = true;
        let checks = Checks::declared();
        let mut typed = Typed {
            check_budget,
            memories: Interner::default(),
            messages: Interner::default(),
            timers: Interner::default(),
            records: Interner::default(),
            operations: Interner::default(),
            replies: Interner::default(),
            streams: Representatives::new(),
            monitors: Monitors::new(P::INVARIANTS, setup::cluster(plan, &env.compiled)),
            checks: Representatives::new(),
            exercised_checks: checks.infos().map(|info| (info.name, false)).collect(),
            host: Direct::new(plan, &env),
            env,
            buffer: Vec::new(),
        };
        let checks = (checks, 0);
        typed.checks.intern(Key::of(&checks), checks);
        for index in 0..plan.nodes.len() {
            let rng_key = typed.env.compiled.rng_keys[index];
            let rng = Stream::new(typed.env.seed, Purpose::Pick, rng_key);
            typed.save_streams(index, (rng, OuterStreams::of(rng_key, &typed.env)));
        }
        typed
    }

    fn save_streams(&mut self, index: usize, streams: Streams) -> u32 {
        let (rng, outer) = &streams;
        let drawn = (index, rng.drawn(), outer.as_ref().map(|outer| outer.rng.drawn()));
        self.streams.intern(Key::of(&drawn), streams)
    }

    /// Returns the node's next in-memory state, and leaves its effects in the buffer.
    fn call_protocol(
        &mut self,
        process: &Process,
        streams: &mut Streams,
        request: Request<'_>,
    ) -> P {
        let (rng, inner_rng) = pick_streams(&mut streams.0, streams.1.as_deref_mut());
        let context = Context {
            me: process.id,
            now: LocalTime(0),
            wall: LocalTime(WALL_START),
            elapsed: Span::ZERO,
            incarnation: process.incarnation,
            may_differ: true,
            rng,
            inner_rng,
        };
        let input = match request {
            Request::Boot(records) => {
                let intact = |record: &u32| RecoveredRecord::Intact(self.records[*record].clone());
                let disk: Vec<_> = records.iter().map(intact).collect();
                let memory = self.host.boot(&disk, context, &mut self.buffer);
                discard_failed_boot(&mut self.buffer);
                return memory;
            }
            Request::Message(Envelope { from, body, .. }) => {
                Input::Message { from, body: self.messages[body].clone() }
            }
            Request::Timer(timer) => Input::Timer(self.timers[timer]),
            Request::Call(id, operation) => {
                Input::Call { id, operation: self.operations[operation].clone() }
            }
        };
        let mut memory = self.memories[process.status.memory().expect("the node is up")].clone();
        self.host.step(&mut memory, input, context, &mut self.buffer);
        memory
    }

    fn intern_effects(&mut self, from: NodeId) -> Effects {
        let mut effects = Vec::new();
        for BufferedEffect { effect, held } in self.buffer.drain(..) {
            let mut write = |keep, records: Vec<P::Record>| {
                let records = records.into_iter().map(|one| self.records.intern(one)).collect();
                node::Effect::Write(Write { keep, records })
            };
            let effect = match effect {
                Effect::Send { to, body } => {
                    let kind = body.kind();
                    node::Effect::Send(Envelope {
                        from,
                        to,
                        kind,
                        body: self.messages.intern(body),
                    })
                }
                Effect::Reply { call, outcome } => node::Effect::Reply(
                    call,
                    map_reply(outcome, |reply| self.replies.intern(reply)),
                ),
                Effect::Note(event) => {
                    node::Effect::Note(self.monitors.events.intern((from, event)))
                }
                Effect::Arm { timer, .. } => node::Effect::Arm(self.timers.intern(timer)),
                Effect::Disarm(timer) => node::Effect::Disarm(self.timers.intern(timer)),
                Effect::Append(record) => write(usize::MAX, vec![record]),
                Effect::Truncate { keep } => write(keep, Vec::new()),
                Effect::Rewrite(records) => write(0, records),
                Effect::Exit(_) => node::Effect::Exit,
                Effect::Count { .. }
                | Effect::Gauge { .. }
                | Effect::Level { .. }
                | Effect::Share { .. }
                | Effect::Tell { .. }
                | Effect::Connect(_)
                | Effect::Close(_)
                | Effect::Stream(_)
                | Effect::Work(_)
                | Effect::Done => continue,
            };
            effects.push((effect, held));
        }
        effects
    }
}

impl<P: Hashable> Host for Typed<'_, P> {
    fn env(&self) -> &Environment {
        &self.env
    }

    fn run(&mut self, process: &mut Process, request: Request<'_>) -> Result<Effects, Property> {
        let mut streams = self.streams.get(process.streams).clone();
        self.buffer.clear();
        let memory =
            catch_unwind(AssertUnwindSafe(|| self.call_protocol(process, &mut streams, request)))
                .map_err(|_| "panicked")?;
        process.status = Status::Up(self.memories.intern(memory));
        process.streams = self.save_streams(process.id.index(), streams);
        Ok(self.intern_effects(process.id))
    }

    fn monitor(&mut self, monitors: u32, event: u32) -> Observed {
        self.monitors.read(monitors, event)
    }

    fn has_checks(&self) -> bool {
        P::CHECKS.is_some()
    }

    fn check(
        &mut self,
        checks: u32,
        event: Option<u32>,
        memories: &[Option<u32>],
    ) -> (Observed, bool) {
        let mut next = self.checks.get(checks).clone();
        let (checks, events) = &mut next;
        *events += u64::from(event.is_some());
        let observed = event.map(|event| self.monitors.observed_event(*events, event));
        let reads_nodes = Cell::new(false);
        let cluster = ClusterState {
            roles: &self.host.roles,
            config: self.host.versions.common.config,
            state: &|node| {
                reads_nodes.set(true);
                memories[node.index()].map(|memory| &self.memories[memory])
            },
        };
        if let Some((property, ..)) = checks.evaluate(observed.as_ref(), &cluster).first() {
            return (Err(property.name), reads_nodes.get());
        }
        for ((_, evidence), (_, is_exercised)) in checks.evidence().zip(&mut self.exercised_checks)
        {
            *is_exercised |= evidence.count > 0;
        }
        (Ok(self.checks.intern(Key::of(&next), next)), reads_nodes.get())
    }

    fn compose(&mut self, ask: &OperationParams) -> (u32, bool) {
        let operation = P::Service::compose(ask);
        let is_read = <P::Service as Service>::Model::is_read(&operation);
        (self.operations.intern(operation), is_read)
    }

    fn linearizable(&self, calls: &[Call<u32, u32>]) -> Verdict {
        let typed = |Call { id, client, operation, called, ended, outcome }: Call<u32, u32>| {
            let outcome = map_reply(outcome, |reply| self.replies[reply].clone());
            Call {
                id,
                client,
                operation: self.operations[operation].clone(),
                called,
                ended,
                outcome,
            }
        };
        let history = History { calls: calls.iter().cloned().map(typed).collect() };
        linearizable::<P::Service>(&history, Budget { configurations: self.check_budget })
    }

    fn timer_name(&self, timer: u32) -> String {
        format!("{:?}", self.timers[timer])
    }

    fn coverage(&self) -> Coverage {
        Coverage {
            properties: [&self.monitors.exercised[..], &self.exercised_checks].concat(),
            is_random: self.streams.len() > self.host.roles.len(),
            misses_bug: self.host.versions.bugs().has_unreached(),
            undecided: None,
        }
    }

    fn bytes(&self) -> usize {
        self.memories.bytes()
            + self.messages.bytes()
            + self.records.bytes()
            + self.streams.bytes(BOXED_BYTES)
            + self.monitors.bytes()
            + self.checks.bytes(BOXED_BYTES * self.exercised_checks.len())
    }
}
