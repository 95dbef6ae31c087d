//! The [`Protocol`] trait: a deterministic state machine that turns inputs into effects.
//!
//! A protocol receives [`Input`]s and acts only through [`Effects`]. It has no access to sockets,
//! files, threads or the global clock, so the same code runs in simulations, scripts and property
//! tests.

use std::fmt::{self, Debug};
use std::hash::Hash;

use rehearsal_core::digest::Digest;
use schemars::JsonSchema;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::assessment::Assessment;
use crate::authoring::Checks;
use crate::bug::PlantedBug;
use crate::effects::Effects;
use crate::extension::Extension;
use crate::history::CallId;
use crate::invariant::Invariant;
use crate::metrics::{MetricDefinitions, as_field};
pub use crate::node_id::NodeId;
use crate::random::Stream;
use crate::service::Service;
use crate::time::Span;
use crate::uses::Uses;
use crate::view::View;
use crate::vocabulary::Vocabulary;

// Former names, kept for compatibility.
#[doc(hidden)]
pub use self::{
    ConfigDiagnostic as Remark, NodeStatus as Standing, Reachability as Reach,
    RecoveredRecord as Survivor,
};

/// Names the variants (*kinds*) of a message, timer or event type. Scripts, traces, fault filters
/// and digests identify values by kind. Implement it with [`kinds!`](crate::kinds).
pub trait Kinds {
    /// The name of each kind, in a fixed order.
    const KINDS: &'static [&'static str];
    /// The number of leading names that belong to an embedded protocol.
    const EMBEDDED: usize = 0;
    /// This value's index in [`Kinds::KINDS`].
    fn kind(&self) -> usize;
}

/// Concatenates two lists of names, the embedded protocol's first.
#[must_use]
pub const fn join<const N: usize>(
    inner: &[&'static str],
    own: &[&'static str],
) -> [&'static str; N] {
    assert!(inner.len() + own.len() == N, "N must be the total number of names");
    let mut names = [""; N];
    let mut at = 0;
    while at < N {
        names[at] = if at < inner.len() { inner[at] } else { own[at - inner.len()] };
        at += 1;
    }
    names
}

/// Implements [`Kinds`] for an enum whose variants are the kinds:
/// `kinds!(Message { Ping, Pong })`. Works for generic enums through a trailing parameter list:
/// `kinds!(Message<O: Clone> { Ping, Pong })`.
///
/// The kinds of an embedded protocol ([`embed`](crate::embed)) come first:
/// `kinds!(Message { in Raft(raft::Message<KeyValue>), Order })`.
#[macro_export]
macro_rules! kinds {
    ($name:ident { in $outer:ident($inner:ty) $(, $kind:ident)* $(,)? }) => {
        impl $crate::embed::Wraps<$inner> for $name {
            fn wrap(inner: $inner) -> $name {
                $name::$outer(inner)
            }
            fn unwrap(self) -> Result<$inner, $name> {
                #[allow(unreachable_patterns)]
                match self {
                    $name::$outer(inner) => Ok(inner),
                    other => Err(other),
                }
            }
        }
        impl $crate::protocol::Kinds for $name {
            const KINDS: &'static [&'static str] = {
                const INNER: &[&str] = <$inner as $crate::protocol::Kinds>::KINDS;
                const OWN: &[&str] = &[$(stringify!($kind)),*];
                const ALL: [&str; INNER.len() + OWN.len()] = $crate::protocol::join(INNER, OWN);
                &ALL
            };
            const EMBEDDED: usize = <$inner as $crate::protocol::Kinds>::KINDS.len();
            fn kind(&self) -> usize {
                #[allow(clippy::enum_variant_names, dead_code)]
                enum Index { $($kind),* }
                match self {
                    Self::$outer(inner) => $crate::protocol::Kinds::kind(inner),
                    $(Self::$kind { .. } => Self::EMBEDDED + Index::$kind as usize),*
                }
            }
        }
    };
    ($name:ident $(<$($p:ident : $b:path),+>)? { $($kind:ident),* $(,)? }) => {
        impl $(<$($p: $b),+>)? $crate::protocol::Kinds for $name $(<$($p),+>)? {
            const KINDS: &'static [&'static str] = &[$(stringify!($kind)),*];
            fn kind(&self) -> usize {
                #[allow(clippy::enum_variant_names, dead_code)]
                enum Index { $($kind),* }
                match self { $(Self::$kind { .. } => Index::$kind as usize),* }
            }
        }
    };
}

/// A message between nodes. Keep the `Debug` form short, because traces and scripts print it.
pub trait Message: Clone + Debug + Kinds + 'static {
    /// Whether messages have a [`Message::subtype`]. Not a stable API.
    #[doc(hidden)]
    const HAS_SUBTYPES: bool = false;

    /// A second name for the message's kind that is known only at run time. Faults, triggers and
    /// the search can select it. It affects neither random numbers nor the digest. Not a stable API.
    #[doc(hidden)]
    fn subtype(&self) -> Option<&str> {
        None
    }

    /// The size on the wire in bytes, used for bandwidth and queueing.
    fn size(&self) -> u32 {
        64
    }

    /// The number of application values in the message. Each adds
    /// [`value_size`](crate::extension::ConfigExtension::value_size) bytes. Not a stable API.
    #[doc(hidden)]
    fn value_count(&self) -> u64 {
        0
    }

    /// A correlation ID, such as a request ID, that [`Input::Refused`] returns to the sender. ICMP
    /// errors quote the original datagram for the same purpose (RFC 792).
    fn quote(&self) -> u64 {
        0
    }

    /// Whether the message is sent outside any connection, like a UDP datagram. Scripts ignore this
    /// and send it on the connection.
    fn is_datagram(&self) -> bool {
        false
    }

    /// The stream that carries the message, in a protocol that declares [`Uses::streams`]. The
    /// message is dropped if that stream is not open. Without a stream, it is a datagram.
    fn stream(&self) -> Option<StreamId> {
        None
    }

    /// Adds the contents to the run's digest. Encode each field explicitly to keep the digest
    /// stable. By default, the digest covers only the message's time, link, kind, sequence number
    /// and size.
    fn digest(&self, _digest: &mut Digest) {}

    /// Formats the message for traces and the replay. Scripts always use `Debug`. Write the kind
    /// and then the most important content, because the stage shows only about 50 characters.
    /// It omits any details after ` | `.
    fn fmt_message(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        Debug::fmt(self, f)
    }
}

/// Identifies one of a node's timers. Arming a timer again replaces its deadline.
pub trait Timer: Copy + Ord + Hash + Debug + Kinds + 'static {}
impl<T: Copy + Ord + Hash + Debug + Kinds + 'static> Timer for T {}

/// An event that a node emits for invariants, traces and reports.
pub trait Event: Debug + Kinds + 'static {}
impl<T: Debug + Kinds + 'static> Event for T {}

/// A node's fixed role, such as server or client. `[cluster]` sets the node count of each role.
pub trait Role: Copy + Debug + Eq + 'static {
    /// All roles with their metadata. Nodes of the first role are named `n1`, `n2`, ...; other
    /// nodes are named after their role, such as `client1`.
    const ALL: &'static [(Self, RoleInfo)];

    /// Returns this role's metadata. Panics if [`Role::ALL`] omits the role.
    fn info(self) -> &'static RoleInfo {
        let found = Self::ALL.iter().find(|(role, _)| *role == self);
        found.map_or_else(|| panic!("{self:?} is missing in Role::ALL"), |(_, info)| info)
    }
}

/// Metadata for a role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RoleInfo {
    /// The singular name, such as `server`.
    pub singular: &'static str,
    /// The plural name, such as `servers`. This is the role's key in `[cluster]`.
    pub plural: &'static str,
    /// The default number of nodes.
    pub default_count: u32,
    /// Whether the workload calls operations on nodes of this role.
    pub takes_calls: bool,
}

impl RoleInfo {
    /// Creates a role that receives no calls from the workload.
    pub const fn new(singular: &'static str, plural: &'static str, default_count: u32) -> RoleInfo {
        RoleInfo { singular, plural, default_count, takes_calls: false }
    }
    /// Makes the workload call operations on nodes of this role.
    #[must_use]
    pub const fn called(self) -> RoleInfo {
        RoleInfo { takes_calls: true, ..self }
    }
}

/// A protocol's settings, read from one table of a scenario file. Derive the required traits and
/// use `#[serde(deny_unknown_fields, default)]`. Document each field's unit, range, default and
/// source: the scenario reference is generated from these comments.
///
/// The scenario loader enforces these `#[schemars(...)]` attributes before it calls
/// [`Config::review`]:
///
/// | attribute | effect |
/// |---|---|
/// | `range(max = 1000)` | rejects a larger number |
/// | `extend("x-shortest" = "1us")` | rejects a shorter duration other than zero |
/// | `extend("x-unit" = "ms")` | on an integer: also accepts a duration, and converts it to this unit; with `"B"`, a size such as `"128m"` |
/// | `extend("x-node" = true)` | rejects a string that names no node |
/// | `extend("x-properties" = "log.dirs ssl.*")` | on a struct: loads `.properties` files, and ignores the listed settings with a warning |
/// | `extend("x-requires" = { "policy": ["ewma"] })` | warns if the key is set and its sibling has none of these values; `true` stands for any value but false, zero or empty |
/// | `extend("x-unsupported" = { "ttl": "is not modelled: use ..." })` | on the root struct: explains an unknown key or value of this name |
/// | `extend("x-former-name" = "timeout_ms")` | also accepts this name |
/// | `extend("x-alias" = "service_time")` | also accepts this name, and prefers it in hints |
/// | `extend("x-expected-by" = "rows_match")` | marks the expected result of one schedule; guided search omits it and this invariant |
/// | `extend("x-search-sets" = { "pre_vote": true })` | guided search sets these siblings whenever [`Config::vary`] sets the key |
/// | `extend("x-varied-by-tests" = true)` | on a root struct without nested tables: property tests call [`Config::vary`] |
/// | `extend("x-per-node" = true)` | warns if a count or a list exceeds the nodes of the first role |
/// | `extend("x-role" = "client")` | on a top-level key: warns if it is overridden for a node of another role |
/// | `extend("x-cluster-wide" = true)` | on a top-level key: rejects an override for a single node |
pub trait Config:
    Serialize + DeserializeOwned + JsonSchema + Default + Clone + Debug + Send + Sync + 'static
{
    /// Declares additional keys that are kept in a separate struct:
    /// `Some(Extension::of::<More>())`.
    fn extension() -> Option<Extension<Self>> {
        None
    }

    /// Validates the settings, returning errors for invalid values and warnings for likely
    /// mistakes. `round_trip` is the median round-trip time of the scenario's network.
    fn review(&self, _round_trip: Span) -> Vec<ConfigDiagnostic> {
        Vec::new()
    }

    /// Like [`Config::review`], for tables that the user names. Each diagnostic comes with the path
    /// of the table that holds its key, such as `graph.web.calls[0]`.
    fn review_nested(&self, _round_trip: Span) -> Vec<(String, ConfigDiagnostic)> {
        Vec::new()
    }

    /// Declares the nodes of the first role in these settings instead of in `[cluster]`.
    const NODE_GROUPS: Option<fn(&Self) -> NodeGroups> = None;

    /// Renames nodes in results. Scenarios accept both the new name and the default one.
    #[doc(hidden)]
    const NODE_NAME: Option<fn(&Self, NodePosition) -> Option<String>> = None;

    /// The TOML tables that `rehearsal new` writes instead of listing every default.
    const STARTER: Option<&'static str> = None;

    /// Validates the settings against the cluster size. `counts` holds the node count of each role,
    /// in the order of [`Role::ALL`].
    fn review_cluster(&self, _counts: &[u32]) -> Vec<ConfigDiagnostic> {
        Vec::new()
    }

    /// The longest time that a client waits for a lost response before it retries or gives up.
    /// Operations pending for less than this are not considered stalled. Defaults to zero.
    fn longest_wait(&self) -> Span {
        Span::ZERO
    }

    /// Validates per-node overrides, reporting settings that must be the same on all nodes. `self`
    /// holds one node's settings, and `common` the cluster-wide settings.
    fn review_beside(&self, _common: &Self) -> Vec<ConfigDiagnostic> {
        Vec::new()
    }

    /// Generates random, valid settings for a swarm run. Include extremes such as small batches,
    /// small windows and tight timeouts, which expose bugs just as faults do. `round_trip` is the
    /// median round-trip time of the generated network.
    fn vary(self, _rng: &mut Stream, _round_trip: Span) -> Self {
        self
    }

    /// Randomises the settings that depend on cluster size, after [`Config::vary`]. `count` is the
    /// node count of the first role.
    fn vary_cluster(self, _rng: &mut Stream, _count: u32) -> Self {
        self
    }
}

/// Named groups of nodes. The group `web` has the nodes `web1`, `web2`, ..., and faults can target
/// the group or a node.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeGroups {
    /// The setting whose keys are the groups' names.
    pub table: &'static str,
    /// The name and size of each group, in the order of the node IDs.
    pub groups: Vec<(String, u32)>,
}

impl NodeGroups {
    /// Creates the groups that the setting `table` declares.
    pub fn new(table: &'static str, groups: Vec<(String, u32)>) -> NodeGroups {
        NodeGroups { table, groups }
    }
}

/// A node's role as an index into [`Role::ALL`], its number within that role starting at 1, and the
/// size of the role.
#[doc(hidden)]
pub type NodePosition = (usize, usize, usize);

/// The configuration of a protocol without settings.
#[derive(Clone, Debug, Default, Serialize, serde::Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NoConfig {}
impl Config for NoConfig {}

/// An error or warning about one configuration key, returned by [`Config::review`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigDiagnostic {
    /// `true` for an error, which prevents the run; `false` for a warning.
    pub is_error: bool,
    /// The key inside the protocol's table (`election_timeout`), or a role's count
    /// (`cluster.stores`).
    pub key: &'static str,
    /// A description of the problem.
    pub message: String,
    /// A suggested fix.
    pub help: String,
}

/// A coverage probe: a rare condition that a sweep should reach at least once. Probes show whether
/// the runs exercised the cases that a property is meant to check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Probe {
    /// The counter name passed to [`Effects::count`], such as `split_vote`.
    pub name: &'static str,
    /// A one-sentence description.
    pub sentence: &'static str,
}

/// A distributed protocol that the engine can simulate.
///
/// The implementing type is the in-memory state of one node. A crash drops it, and
/// [`Protocol::boot`] rebuilds it from the records on disk.
///
/// # Required items
///
/// Write two methods, [`boot`](Self::boot) and [`step`](Self::step). The macro
/// [`declare!`](crate::declare) supplies the required constants and types, with defaults for those
/// that you omit.
///
/// # Optional items
///
/// | To | Items |
/// |---|---|
/// | Check safety | [`CHECKS`](Self::CHECKS) for closures, or [`INVARIANTS`](Self::INVARIANTS) for monitors |
/// | Let faults target a leader | [`standing`](Self::standing), [`RANKS`](Self::RANKS) |
/// | Show state in traces and the replay | [`view`](Self::view), [`fmt_event`](Self::fmt_event) |
/// | Report metrics | [`METRICS`](Self::METRICS), [`KEY_FIGURES`](Self::KEY_FIGURES), [`PROBES`](Self::PROBES), [`define_metrics`](Self::define_metrics) |
/// | Qualify the verdict | [`missing_quorum`](Self::missing_quorum), [`uses`](Self::uses), [`assess`](Self::assess) |
/// | Use connections | [`USES_CONNECTIONS`](Self::USES_CONNECTIONS), [`connection`](Self::connection), [`stream_event`](Self::stream_event), [`unreachable_timer`](Self::unreachable_timer) |
/// | Shut down gracefully | [`stop`](Self::stop), [`is_healthy`](Self::is_healthy) |
/// | Model files without checksums | [`page_cache`](Self::page_cache), [`salvage`](Self::salvage) |
/// | Name it, and shape its starter scenario | [`ALIASES`](Self::ALIASES), [`PREFERS_FIFO`](Self::PREFERS_FIFO), [`IS_CONNECTED`](Self::IS_CONNECTED) |
/// | Speed up large clusters | [`prefetch`](Self::prefetch) |
pub trait Protocol: Sized + Debug + 'static {
    /// The kebab-case name: `raft`, `load-balancing`.
    const NAME: &'static str;
    /// A one-sentence description.
    const SUMMARY: &'static str;
    /// The invariants checked during a run.
    const INVARIANTS: &'static [Invariant<Self::Event>];
    /// The bugs that can be planted, or [`NoBugs`](crate::bug::NoBugs) if there are none.
    type Bug: PlantedBug;
    /// The settings, available through [`Effects::config`].
    type Config: Config;
    /// The node roles.
    type Role: Role;
    /// The client operations and the sequential model used to check their replies.
    type Service: Service;
    /// A message between nodes.
    type Message: Message;
    /// Identifies one of a node's timers.
    type Timer: Timer;
    /// One durable record of a node's log on disk.
    type Record: Clone + Debug + 'static;
    /// An event that a node emits for invariants, traces and reports.
    type Event: Event;

    /// Creates the node's state, at the first start and at every restart.
    fn boot(boot: Boot<'_, Self>, fx: &mut Effects<'_, Self>) -> Self;

    /// Handles one input atomically. Effects are applied after the method returns.
    fn step(&mut self, input: Input<Self>, fx: &mut Effects<'_, Self>);

    /// Other names that scenarios and the command line accept for [`Protocol::NAME`].
    const ALIASES: &'static [&'static str] = &[];
    /// The standard names of properties, messages and other items. Not a stable API.
    #[doc(hidden)]
    const VOCABULARY: Vocabulary = Vocabulary::NONE;
    /// The path of a job's input tables in its settings, where `*` is any key. Such a table has an
    /// interval `every`, and may have a count `records` or fixed `times`. Not a stable API.
    #[doc(hidden)]
    const INPUT_TABLES: &'static [&'static str] = &[];
    /// A protocol that embeds this one to add messages and timers, and runs in its place if the
    /// config's extension selects it. It has the same name, settings, roles and bugs. Not a stable API.
    #[doc(hidden)]
    const WRAPPER: Option<&'static crate::catalog::Entry> = None;
    /// The number of leading event kinds that are part of the digest. A protocol can add later ones
    /// without changing the digests of a release. Not a stable API.
    #[doc(hidden)]
    const DIGESTED_EVENTS: usize = usize::MAX;
    /// Whether reordered messages make the protocol slow. If so, `rehearsal new` configures FIFO
    /// links.
    const PREFERS_FIFO: bool = false;
    /// Registers further invariants, written as closures over events or node states.
    const CHECKS: Option<fn(&mut Checks<Self>)> = None;
    /// The declared metrics: counters, gauges as `<name>_max`, and per-node metrics without the
    /// node name (`served`, `served_fairness_milli`, `busy_mean_milli`). They are reported even
    /// when zero. An expectation on an undeclared metric is an error.
    const METRICS: &'static [&'static str] = &[];
    /// The metrics to show first in the summary and the report, each with its label: `("elections",
    /// "elections won")`.
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[];
    /// Coverage probes. They are counted and reported like metrics, and a sweep lists those it
    /// reached.
    const PROBES: &'static [Probe] = &[];
    /// The current roles that a node can report in [`NodeStatus::rank`], such as `leader`. Faults
    /// can target nodes by current role.
    const RANKS: &'static [&'static str] = &[];
    /// Whether the protocol assumes a reliable transport such as TCP. If so, `rehearsal new`
    /// configures no message loss, and hosts refuse messages to crashed processes.
    const IS_CONNECTED: bool = false;
    /// Whether messages travel over simulated TCP-like connections by default. A scenario overrides
    /// this with `network.connections`.
    const USES_CONNECTIONS: bool = false;

    /// Handles a change in the current connection to `peer`. Like any input, the event queues while
    /// the node is paused or busy. If connections are disabled, it is called only for
    /// [`Uses::resets_on_kill`].
    fn connection(&mut self, _peer: NodeId, _event: ConnectionEvent, _fx: &mut Effects<'_, Self>) {}

    /// Like [`Protocol::connection`], for a stream. The accepting node learns of a new stream from
    /// its `Established` event, which precedes its messages.
    fn stream_event(
        &mut self,
        _peer: NodeId,
        _stream: StreamId,
        _event: ConnectionEvent,
        _fx: &mut Effects<'_, Self>,
    ) {
    }

    /// Handles the SIGTERM of a `stop` fault or a rolling restart. The node can hand over its work,
    /// and keeps receiving inputs until it calls [`Effects::exit`] or its grace period ends. By
    /// default, it exits at once.
    fn stop(&mut self, fx: &mut Effects<'_, Self>) {
        fx.exit("SIGTERM");
    }

    /// Whether the node has recovered, so that a rolling restart may stop the next one. By default,
    /// any running node is healthy.
    fn is_healthy(&self) -> bool {
        true
    }

    /// Returns the records that a node keeps in its own state to model the operating system's page
    /// cache. They are appended to its disk when the process is killed or stopped. Records already
    /// passed to [`Effects::append`] survive a kill or stop without this method.
    fn page_cache(&self) -> Vec<Self::Record> {
        Vec::new()
    }

    /// Returns what a node reads in place of a defective record, given the record as it was
    /// written. Use it to model storage without checksums, such as plain files. By default, the node
    /// reads [`RecoveredRecord::Torn`] or [`RecoveredRecord::Damaged`].
    fn salvage(_written: &Self::Record, _defect: Defect) -> Option<Self::Record> {
        None
    }

    /// Like [`Message::value_count`], for a record on disk. Not a stable API.
    #[doc(hidden)]
    fn values_in_record(_record: &Self::Record) -> u64 {
        0
    }

    /// Returns a timer that fires at once if a message from this node is dropped because the
    /// receiver is unreachable: the receiver is partitioned, or is down and does not refuse
    /// messages. `kind` and `quote` are as in [`Input::Refused`]. The timer does not fire for
    /// random loss, for messages on connections, or in scripts.
    ///
    /// This models a connect timeout where a message stands for a new connection, without the cost
    /// of handshake messages. A real node would detect only silence. So use this timer only to
    /// start the timeout, and change nothing that other nodes can observe until the timeout
    /// expires.
    fn unreachable_timer(&self, _kind: usize, _quote: u64) -> Option<Self::Timer> {
        None
    }

    /// Prefetches the state needed to handle an upcoming message, using
    /// [`prefetch`](crate::prefetch). This optimization is called only in large clusters and does
    /// not affect results. It helps when a node's state exceeds a few cache lines.
    fn prefetch(&self, _from: NodeId, _message: &Self::Message) {}

    /// Returns the node's current status. Called after every step, so it must be cheap.
    fn standing(&self) -> NodeStatus {
        NodeStatus::NONE
    }

    /// Describes the node's state for traces, scripts and the replay. Called only on demand.
    fn view(&self, _view: &mut View) {}

    /// Formats an event for traces and causal chains. A protocol that shares its event type with
    /// others can use its own terms here, such as `ballot` for `term`. Start with the variant's
    /// name. Scripts always print an event with `Debug`.
    ///
    /// # Errors
    /// If the formatter fails.
    fn fmt_event(event: &Self::Event, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        Debug::fmt(event, f)
    }

    /// Describes the missing quorum if the live nodes and links cannot make progress. Returns
    /// `None` if progress is expected.
    fn missing_quorum(_reach: &Reachability<'_, Self>) -> Option<String> {
        None
    }

    /// Declares which parts of the environment matter with these settings. With a declaration, keys
    /// that cannot matter get a warning, and a scripted fault without effect makes a run
    /// inconclusive. By default, nothing is declared or checked.
    fn uses(_config: &Self::Config) -> Option<Uses> {
        None
    }

    /// Adds context to the verdict when the run ends, such as a failed job, dropped data, or a
    /// check that could not be made.
    fn assess(_config: &Self::Config, _run: &mut Assessment) {}

    /// Like [`Protocol::assess`], for the final state of each node that is up. Not a stable API.
    #[doc(hidden)]
    fn assess_node(&self, _run: &mut Assessment) {}

    /// Defines the labels, units and meanings of the metrics, for reports and `list metrics`. By
    /// default, a metric's name gives its label and unit.
    fn define_metrics(_metrics: &mut MetricDefinitions) {}
}

impl MetricDefinitions {
    /// Adds the definitions of a protocol that this one embeds.
    pub fn include<P: Protocol>(&mut self) {
        self.add_probes(P::PROBES);
        P::define_metrics(self);
        for (name, label) in P::KEY_FIGURES {
            self.set_label(name, label);
        }
    }

    pub(crate) fn add_probes(&mut self, probes: &[Probe]) {
        for probe in probes {
            self.add([probe.name, "||Times that ", &as_field(probe.sentence)].concat());
        }
    }

    pub(crate) fn of<P: Protocol>() -> MetricDefinitions {
        let mut all = MetricDefinitions::default();
        all.include::<P>();
        all
    }
}

/// A protocol whose state can be cloned, compared and hashed for state-space exploration. The
/// bounds exclude hash maps, floats and cells.
pub trait Explorable: Protocol + Clone + Eq + Hash + Send {}
impl<P: Protocol + Clone + Eq + Hash + Send> Explorable for P {}

/// Asserts at compile time that `P` is [`Explorable`]: `const _: () = explorable::<Raft>();`
pub const fn explorable<P: Explorable>() {}

/// The operation type of a protocol's service.
pub type OperationOf<P> = <<P as Protocol>::Service as Service>::Operation;
/// The reply type of a protocol's service.
pub type ReplyOf<P> = <<P as Protocol>::Service as Service>::Reply;

/// An input to [`Protocol::step`].
pub enum Input<P: Protocol> {
    /// A message arrived.
    Message {
        /// The sender.
        from: NodeId,
        /// The message.
        body: P::Message,
    },
    /// A timer fired.
    Timer(P::Timer),
    /// The workload called an operation on this node. Complete it with [`Effects::reply`].
    Call {
        /// The call's ID.
        id: CallId,
        /// The operation.
        operation: OperationOf<P>,
    },
    /// The destination host refused a message because its process is down. This occurs only on
    /// networks with `refuse`; otherwise the message is silently dropped. Notification is best
    /// effort: a sender that has crashed in the meantime does not receive it.
    ///
    /// With connections, it occurs for each message that was waiting for a refused handshake.
    Refused {
        /// The destination.
        to: NodeId,
        /// The message's kind, as an index into [`Kinds::KINDS`].
        kind: usize,
        /// The message's correlation ID, from [`Message::quote`].
        quote: u64,
    },
    /// A disk sync failed. All appends, truncations and rewrites since the last successful sync are
    /// lost from the disk and its cache, and effects waiting for them are discarded. Later writes
    /// follow the durable records and may succeed, so ignoring this input can acknowledge lost
    /// data.
    ///
    /// A protocol that cannot determine what was lost should call [`Effects::exit`] and recover
    /// from disk (Rebello et al., *Can Applications Recover from fsync Failures?*, USENIX ATC
    /// 2020).
    WriteFailed {
        /// The number of lost appends, truncations and rewrites.
        lost: u64,
    },
}

impl<P: Protocol> Debug for Input<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Input::Message { from, body } => write!(f, "message from {}: {body:?}", from.0),
            Input::Timer(timer) => write!(f, "timer {timer:?}"),
            Input::Call { id, operation } => write!(f, "call {}: {operation:?}", id.0),
            Input::Refused { to, kind, .. } => {
                write!(f, "refused by {}: {}", to.0, <P::Message as Kinds>::KINDS[*kind])
            }
            Input::WriteFailed { lost } => write!(f, "{lost} writes failed"),
        }
    }
}

/// Identifies a stream: one of any number of independent connections between two nodes. Both ends
/// use the same ID. See [`Uses::streams`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub struct StreamId {
    /// The node that opens the stream.
    pub client: NodeId,
    /// The port on which the other node listens.
    pub port: u16,
    /// Chosen by the client. It should not repeat, even after a restart.
    pub number: u64,
}

impl StreamId {
    /// Creates an ID for [`Effects::open_stream`].
    pub const fn new(client: NodeId, port: u16, number: u64) -> StreamId {
        StreamId { client, port, number }
    }
}

/// An input to [`Protocol::connection`]. After any event but `Established`, the connection is gone,
/// its last messages may be lost, and the next send uses a new one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ConnectionEvent {
    /// The handshake completed. Both ends receive this event.
    Established,
    /// The peer's host is up, but its process is not, or does not listen on the stream's port. No
    /// message was delivered.
    Refused,
    /// The handshake did not complete in time. No message was delivered.
    ConnectTimeout,
    /// The peer's process died, or the peer has lost or replaced the connection.
    Reset,
    /// The peer closed the connection, and all its messages were delivered.
    Closed,
    /// This end closed the connection because it carried no message for the idle timeout.
    IdleTimeout,
    /// A message or a keepalive probe was not acknowledged in time.
    TimedOut,
}

/// The arguments to [`Protocol::boot`].
pub struct Boot<'a, P: Protocol> {
    /// The node's role.
    pub role: P::Role,
    /// The records recovered from the node's disk, oldest first. Empty at the first start.
    pub disk: &'a [RecoveredRecord<P::Record>],
}

/// A record recovered from disk after a crash.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum RecoveredRecord<R> {
    /// An intact record.
    Intact(R),
    /// A torn write: a crash interrupted it, and its checksum is invalid. It was never durable, so
    /// no effect that waited for it was applied. It is the last record unless the node appended
    /// after it.
    Torn,
    /// A record that was durable but is now corrupt. The node may have acknowledged its contents.
    Damaged,
}

/// What is wrong with a record on disk, for [`Protocol::salvage`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Defect {
    /// A crash interrupted the write.
    Torn,
    /// Bit rot or a misdirected write damaged the record permanently.
    Corrupt,
    /// A read error hides the record at this boot.
    Unreadable,
}

/// A node's status: its current role, such as leader, and its epoch. Unlike [`Role`], it changes
/// during a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct NodeStatus {
    /// The current role (`leader`, `candidate`, `follower`), or empty. The fault target `leader`
    /// selects the live [leader](Uses::leader) with the highest epoch. `followers` selects all
    /// other live nodes with a non-empty value.
    pub rank: &'static str,
    /// The current term, ballot or epoch.
    pub epoch: u64,
}

impl NodeStatus {
    /// The status of a node that has no current role.
    pub const NONE: NodeStatus = NodeStatus { rank: "", epoch: 0 };

    /// A faster `==`, because the engine compares statuses after every step. It skips the byte
    /// comparison of empty strings, whose dangling pointers can make `memcmp` take 100 ns on some
    /// machines.
    #[inline(always)]
    pub(crate) fn fast_eq(self, other: NodeStatus) -> bool {
        self.epoch == other.epoch
            && self.rank.len() == other.rank.len()
            && (self.rank.is_empty() || self.rank == other.rank)
    }
}

/// Node liveness and network reachability, for [`Protocol::missing_quorum`].
pub struct Reachability<'a, P: Protocol> {
    /// Every node's role.
    pub roles: &'a [P::Role],
    /// The protocol's settings.
    pub config: &'a P::Config,
    /// Whether a node is up.
    pub up: &'a dyn Fn(NodeId) -> bool,
    /// A node's status, or its last status if it is down.
    pub standing: &'a dyn Fn(NodeId) -> NodeStatus,
    /// A node's state, or `None` if it is down.
    pub state: &'a dyn Fn(NodeId) -> Option<&'a P>,
    /// Whether the first node can reach the second.
    pub passes: &'a dyn Fn(NodeId, NodeId) -> bool,
}

impl<P: Protocol> Reachability<'_, P> {
    /// Returns an explanation if no node of `role` can communicate with a majority of that role.
    pub fn missing_majority(&self, role: P::Role) -> Option<String> {
        self.missing_majority_without(role, "")
    }

    /// Like [`Reachability::missing_majority`], but nodes whose current role is `excluded` cannot
    /// vote, for example because their disks are corrupt.
    pub fn missing_majority_without(&self, role: P::Role, excluded: &str) -> Option<String> {
        let all: Vec<NodeId> = (0u32..)
            .zip(self.roles)
            .filter(|(_, r)| **r == role)
            .map(|(id, _)| NodeId(id))
            .collect();
        let needed = all.len() / 2 + 1;
        let linked = |a: NodeId, b: NodeId| a == b || ((self.passes)(a, b) && (self.passes)(b, a));
        let is_excluded =
            |id: &NodeId| !excluded.is_empty() && (self.standing)(*id).rank == excluded;
        let takes_part = |id: &NodeId| (self.up)(*id) && !is_excluded(id);
        let best = all
            .iter()
            .filter(|a| takes_part(a))
            .map(|a| all.iter().filter(|b| takes_part(b) && linked(*a, **b)).count())
            .max()
            .unwrap_or(0);
        let left_out = all.iter().filter(|id| (self.up)(**id) && is_excluded(id)).count();
        (best < needed).then(|| {
            let mut text = format!(
                "a majority of {needed} of {} {} is needed, at most {best} are up and connected",
                all.len(),
                role.info().plural
            );
            if left_out > 0 {
                text += &format!(", and {left_out} more cannot participate: {excluded}");
            }
            text
        })
    }
}
