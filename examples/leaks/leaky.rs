//! A deliberately nondeterministic protocol. Nodes in a ring send consecutive numbers to their
//! neighbour. The setting `leak` mixes in a value that differs between two runs of the same seed,
//! and `into` chooses what that value affects.

use std::collections::HashMap;
use std::fmt;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use rehearsal::prelude::*;
use rehearsal::protocols::ping::{Echo, EchoService};
use rehearsal::sim::simulation::Digest;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The protocol's catalog entry.
pub(crate) const ENTRY: Entry = Entry::of::<Leaky>();

/// The source of nondeterminism.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Leak {
    /// None: the protocol is deterministic.
    #[default]
    Nothing,
    /// The iteration order of a hash map.
    HashOrder,
    /// The host's monotonic clock.
    Instant,
    /// The host's wall clock.
    SystemTime,
    /// The address of a heap allocation.
    Address,
    /// The ID of the thread that runs the simulation.
    Thread,
    /// A global counter that all simulations in the process share.
    Counter,
    /// A global cache, which only the first simulation in the process misses.
    Cache,
    /// The environment variable `LEAK`, which is the same for all runs in one process.
    Environment,
}

/// The part of the run that the leaked value affects.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Into {
    /// A message field that appears in the trace but is not part of the digest.
    #[default]
    Contents,
    /// The delay before a node sends its next number.
    Delay,
    /// A message field that is part of the digest but does not appear in the trace.
    Digest,
    /// A metric, which appears only in the run's record.
    Metric,
    /// The node's reported status.
    Rank,
    /// Whether the node panics.
    Panic,
}

/// The `[leaky]` table of a scenario.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Config {
    /// The source of nondeterminism. Default `nothing`.
    pub leak: Leak,
    /// The part of the run that the leaked value affects. Default `contents`.
    pub into: Into,
}
impl protocol::Config for Config {}

/// The only role: a node of the ring.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Member;
impl protocol::Role for Member {
    const ALL: &'static [(Member, RoleInfo)] =
        &[(Member, RoleInfo::new("member", "members", 3).called())];
}

/// The message that a node sends to its successor in the ring.
#[derive(Clone, Copy)]
pub(crate) enum Message {
    /// `number` appears only in the trace, and `hidden` only in the digest.
    Number { number: u64, hidden: u64 },
}
kinds!(Message { Number });
impl protocol::Message for Message {
    fn digest(&self, digest: &mut Digest) {
        let Message::Number { hidden, .. } = self;
        digest.word(*hidden);
    }
}
impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Message::Number { number, .. } = self;
        write!(f, "Number({number})")
    }
}

/// The timer that makes a node send its next number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Timer {
    Next,
}
kinds!(Timer { Next });

/// An empty event type: the protocol emits no events.
#[derive(Clone, Copy, Debug)]
pub(crate) enum NoEvents {}
impl Kinds for NoEvents {
    const KINDS: &'static [&'static str] = &[];
    fn kind(&self) -> usize {
        match *self {}
    }
}

/// A node of the ring.
#[derive(Debug)]
pub(crate) struct Leaky {
    count: u64,
    epoch: u64,
    /// The map whose address and iteration order can leak.
    #[allow(clippy::box_collection, reason = "the address of the box is what leaks")]
    map: Box<HashMap<u64, u64>>,
    booted: Instant,
}

/// The number of messages that a node sends before the leak starts. Tests use it to check that a
/// divergence is reported at the step where it begins.
const STEPS_BEFORE_LEAK: u64 = 5;

impl Protocol for Leaky {
    const NAME: &'static str = "leaky";
    const SUMMARY: &'static str = "passes numbers on into which the machine leaks";
    const INVARIANTS: &'static [Invariant<NoEvents>] = &[];
    const METRICS: &'static [&'static str] = &["leaked"];
    type Bug = NoBugs;
    type Config = Config;
    type Role = Member;
    type Service = EchoService;
    type Message = Message;
    type Timer = Timer;
    type Record = ();
    type Event = NoEvents;

    fn boot(_: Boot<'_, Leaky>, fx: &mut Effects<'_, Leaky>) -> Leaky {
        fx.arm(Timer::Next, Span::millis(5)..Span::millis(15));
        let map = (0..64).map(|key| (key, key * key)).collect();
        Leaky { count: 0, epoch: 0, map: Box::new(map), booted: Instant::now() }
    }

    fn step(&mut self, input: Input<Leaky>, fx: &mut Effects<'_, Leaky>) {
        match input {
            Input::Message { .. } | Input::Refused { .. } | Input::WriteFailed { .. } => {}
            Input::Call { id, operation: Echo { token } } => fx.reply(id, token),
            Input::Timer(Timer::Next) => self.send_next(fx),
        }
    }

    fn standing(&self) -> NodeStatus {
        NodeStatus { rank: "member", epoch: self.epoch }
    }
}

impl Leaky {
    fn send_next(&mut self, fx: &mut Effects<'_, Leaky>) {
        self.count += 1;
        let Config { leak, into } = *fx.config();
        let leaked = if self.count > STEPS_BEFORE_LEAK { self.leaked(leak) } else { 0 };
        let (mut number, mut hidden) = (self.count, 0);
        let mut wait = Span::millis(10);
        match into {
            Into::Contents => number += leaked,
            Into::Digest => hidden = leaked,
            Into::Delay => wait = Span(wait.0 + leaked % 1_000),
            Into::Metric => fx.count("leaked", leaked % 1_000),
            Into::Rank => self.epoch = leaked,
            Into::Panic => assert!(leaked.is_multiple_of(2), "an odd number leaked"),
        }
        let next = NodeId((fx.me().0 + 1) % u32::try_from(fx.all(Member).count()).unwrap_or(1));
        fx.send(next, Message::Number { number, hidden });
        fx.arm(Timer::Next, wait);
    }

    /// Reads the nondeterministic value. It is below 2^60, so adding a count to it cannot overflow.
    fn leaked(&self, leak: Leak) -> u64 {
        // A first value of 0 would look like no leak, so a test would depend on those before it.
        static COUNTER: AtomicU64 = AtomicU64::new(2);
        static CACHE: OnceLock<u64> = OnceLock::new();
        let number = match leak {
            Leak::Nothing => 0,
            Leak::HashOrder => self.map.keys().fold(0, |sum, key| (sum * 65 + key) % 1_000_003),
            Leak::Instant => nanos(self.booted.elapsed()),
            Leak::SystemTime => {
                nanos(SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default())
            }
            Leak::Address => std::ptr::from_ref(&*self.map).addr() as u64,
            Leak::Thread => digits(&format!("{:?}", std::thread::current().id())),
            Leak::Counter => COUNTER.fetch_add(1, Ordering::Relaxed),
            Leak::Cache => {
                let mut missed = 0;
                CACHE.get_or_init(|| {
                    missed = 1;
                    0
                });
                missed
            }
            Leak::Environment => std::env::var("LEAK").map_or(0, |value| digits(&value)),
        };
        number % (1 << 60)
    }
}

fn nanos(duration: std::time::Duration) -> u64 {
    duration.as_secs() * 1_000_000_000 + u64::from(duration.subsec_nanos())
}

fn digits(text: &str) -> u64 {
    let digits = text.chars().filter_map(|letter| letter.to_digit(10));
    digits.fold(0, |number, digit| number * 10 + u64::from(digit))
}
