//! The `[[fault]]` tables of a scenario file.

use std::borrow::Cow;
use std::fmt;
use std::num::NonZero;

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::random::Probability;
use rehearsal_sim::time::Span;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::network::BurstTable;
use super::node_faults::{ClockDrift, ClockShift, CrashLoop, Fire, RollingRestart, Slow};
use crate::data_units::Bandwidth;
use crate::values::Names;

/// The `[[fault]]` keys that select a fault type.
pub(crate) const FAULT_KINDS: [&str; 37] = [
    "crash",
    "power_off",
    "kill",
    "stop",
    "restart",
    "rolling_restart",
    "pause",
    "freeze",
    "partition",
    "one_way",
    "isolate",
    "bridge",
    "ring",
    "cut",
    "loss",
    "latency",
    "duplicate",
    "corrupt",
    "burst",
    "bandwidth",
    "clog",
    "swizzle",
    "slow",
    "crash_loop",
    "clock_jump",
    "clock_drift",
    "clock_offset",
    "clock_freeze",
    "fire",
    "disk_stall",
    "disk_slow",
    "disk_full",
    "write_error",
    "read_error",
    "bit_rot",
    "misdirected_write",
    "wipe",
];

/// The keys that restrict a network condition fault to some nodes.
pub(crate) const ENDPOINT_KEYS: [&str; 3] = ["from", "to", "between"];

/// Instantaneous fault types.
pub(crate) const INSTANT_KINDS: [&str; 10] = [
    "crash",
    "power_off",
    "kill",
    "stop",
    "restart",
    "clock_jump",
    "fire",
    "bit_rot",
    "misdirected_write",
    "wipe",
];

/// The fault types that end a process, and accept `restart_after`.
pub(crate) const FATAL_KINDS: [&str; 5] = ["crash", "power_off", "kill", "stop", "wipe"];

/// A fault to inject: its timing, its duration and exactly one fault type.
///
/// A fault is injected once (`at`), repeatedly (`every`) or on a trigger (`on`). Its target is a
/// node (`"n3"`), a list of nodes, a cluster role (`"servers"`) or a dynamic target, which is
/// resolved at injection time.
///
/// The dynamic targets are `"leader"` (the live leader with the highest epoch, term or ballot, or
/// the protocol's equivalent, such as the active NameNode),
/// `"followers"` (the other live nodes that report a current role), any other current role that the
/// protocol defines (`"candidate"`), `"minority"`, `"majority"` and `"any"` (chosen at random from
/// the servers, the nodes of the first cluster role), `"it"` (the node that triggered `on`) and
/// `"peer"` (the other endpoint of the triggering message).
///
/// In a network fault, `"any"` is chosen from the running servers that the fault does not otherwise
/// name, and it may be repeated: `partition = [["any", "any"], ["others"]]`. In a partition,
/// `"others"` means the servers in no other group. A fault whose target matches no node has no
/// effect and is counted in `metric.faults_missed`. A fault that never has an effect makes a run
/// with expectations inconclusive.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct FaultTable {
    /// Injection time. With `every`, the time of the first injection. With `on`, the time from
    /// which triggers are counted.
    pub(crate) at: Option<Span>,
    /// Interval between repeated injections, fixed or random. Without `at`, the first injection is
    /// one interval after the run starts.
    #[schemars(extend("x-range" = "above 0; samples are raised to at least 1us"))]
    pub(crate) every: Option<Distribution>,
    /// Trigger that injects the fault.
    pub(crate) on: Option<OnTable>,
    /// Delay between the `on` trigger and the injection. By default, the fault is injected
    /// immediately after the triggering step.
    pub(crate) after: Option<Distribution>,
    /// Maximum number of injections. Defaults to unlimited with `every` and to 1 with `on`. With
    /// `on`, each later occurrence of the trigger injects the fault again, up to this limit.
    #[schemars(range(min = 1))]
    pub(crate) times: Option<u32>,
    /// With `every` or `on`, the time at which injections stop (exclusive).
    pub(crate) until: Option<Span>,
    /// Whether the fault may happen to have no effect, as when its trigger does not occur with every
    /// seed. By default, that makes a run with expectations inconclusive.
    #[schemars(extend("default" = false))]
    pub(crate) optional: Option<bool>,
    /// Fault budget. An injection is skipped, and counted in `metric.faults_missed`, if it would leave
    /// more than this many nodes of a role down, paused, recovering from a restart or cut off, or if
    /// the protocol would then report a missing quorum.
    #[schemars(range(min = 1))]
    pub(crate) budget: Option<NonZero<u32>>,
    /// Duration of the fault. By default, it lasts until `heal` or the end of the run. Not allowed
    /// with the instantaneous faults `crash`, `power_off`, `kill`, `stop`, `restart`,
    /// `clock_jump`, `fire`, `bit_rot`, `misdirected_write` and `wipe`.
    #[serde(rename = "for")]
    #[schemars(extend("x-range" = "above 0"))]
    pub(crate) lasts: Option<Span>,
    /// Crashes processes. They lose their memory and any disk writes that are not yet durable (see
    /// `[disk] survives` and `torn`). Messages already sent are still delivered, and operations in
    /// progress end with an unknown outcome. Use `restart_after` to restart them. Not simulated: a
    /// crash in the middle of a step.
    pub(crate) crash: Option<Names>,
    /// Like `crash`, but the host also goes down, so senders get no refusal even with
    /// `[network] refuse`. `restart_after` restarts both host and process. Not simulated: other
    /// processes on the host.
    pub(crate) power_off: Option<Names>,
    /// Kills processes with SIGKILL. They lose their memory, but their writes survive in the page
    /// cache. The host resets their connections and refuses messages, even without
    /// `[network] refuse`. Use `restart_after` to restart them. Not simulated: losing the page cache
    /// while the process is down.
    pub(crate) kill: Option<Names>,
    /// Sends processes SIGTERM. A protocol with a graceful shutdown hands over its work and then
    /// exits; any other exits at once. The rest is as for `kill`, and `restart_after` counts from
    /// the exit. Not simulated: the time that a runtime takes to exit.
    pub(crate) stop: Option<Names>,
    /// With `stop` or `rolling_restart`, the time after which a process that has not exited is
    /// killed. `"0s"` kills it without SIGTERM.
    #[schemars(extend("default" = "30s"))]
    pub(crate) grace: Option<Span>,
    /// Delay before the affected processes restart after a `crash`, `power_off`, `kill`, `stop` or
    /// `wipe`. By default, they stay down.
    pub(crate) restart_after: Option<Span>,
    /// Stops and restarts processes one at a time, in order: `{ nodes = "servers", down = "2s" }`.
    /// Before each stop, it waits until all targets are healthy and the protocol has its quorum,
    /// checking every 100 ms. `metric.rolling_restarts` counts those that finished, and one that
    /// is unfinished at the end causes a warning. `for` and `heal` cancel it. Not simulated:
    /// restarting several nodes at once, or with new settings.
    pub(crate) rolling_restart: Option<RollingRestart>,
    /// Restarts stopped processes from their disks. This is a repair, so it is also allowed after
    /// `heal`. Not simulated: restarting a running process.
    pub(crate) restart: Option<Names>,
    /// Pauses processes and their monotonic clocks. Incoming messages are queued in order, and disk
    /// syncs continue. Overlapping pauses last until the last one ends; a crash ends them all. Not
    /// simulated: pausing only some threads of a process.
    pub(crate) pause: Option<Names>,
    /// Freezes processes, like SIGSTOP or a garbage collection pause. Unlike with `pause`, their
    /// clocks keep running. Afterwards, a process handles its queued messages, and then its overdue
    /// timers. Not simulated: freezing only some threads of a process.
    pub(crate) freeze: Option<Names>,
    /// Splits the network into groups that cannot communicate: `[["n1", "n2"], ["n3"]]`. Nodes in
    /// no group can reach all nodes. Messages in flight are still delivered. Not simulated: partial
    /// loss between groups (use `loss` with `from` and `to`).
    #[schemars(extend("minItems" = 2))]
    pub(crate) partition: Option<Vec<Vec<String>>>,
    /// Blocks messages in one direction only: `{ from = "n1", to = "leader" }`. Not simulated:
    /// connection-level failure detection.
    pub(crate) one_way: Option<OneWay>,
    /// Partitions these nodes from the other nodes of the protocol's first role. Nodes of other
    /// roles can reach all nodes. Not simulated: isolation from clients (use `partition`).
    pub(crate) isolate: Option<Names>,
    /// Partitions the other nodes of the first role into two random halves, while these nodes stay
    /// connected to both. Nodes of other roles can reach all nodes. Not simulated: automatic
    /// message forwarding by the bridge.
    pub(crate) bridge: Option<Names>,
    /// Each node of the first role receives messages from a different majority: its neighbors in a
    /// randomly ordered ring (Jepsen's `majorities-ring`). If the majority size is even, some links
    /// may work in only one direction. Nodes of other roles can reach all nodes. Requires at least
    /// three nodes. Not simulated: majorities that change during the fault.
    #[schemars(extend("const" = true))]
    pub(crate) ring: Option<bool>,
    /// Cuts the topology link between two places in both directions: `["rack1", "core"]`. Later
    /// messages are rerouted, or dropped if no route exists (`dropped.no_route`). Messages queued
    /// for the link are dropped when their turn comes (`dropped.cut`); those in flight are
    /// delivered. Not simulated: routing convergence time.
    #[schemars(extend("minItems" = 2, "maxItems" = 2))]
    pub(crate) cut: Option<Vec<String>>,
    /// Drops this fraction of messages, in addition to the configured loss. If such faults overlap,
    /// the highest probability applies. On a route between places, it applies once, on the first
    /// link. Not simulated: correlated loss (use `burst`).
    pub(crate) loss: Option<Probability>,
    /// Replaces the network latency; on a route between places, that of every link. If such faults
    /// overlap, the most recent applies. Messages in flight are unaffected. Not simulated:
    /// correlated latency (use `bandwidth` for queueing delay).
    pub(crate) latency: Option<Distribution>,
    /// Duplicates this fraction of messages, in addition to the configured duplication. The
    /// duplicate travels independently, with its own latency. Not simulated: more than two copies
    /// of a message.
    pub(crate) duplicate: Option<Probability>,
    /// Corrupts this fraction of messages, in addition to the configured corruption. They fail
    /// their checksum and are dropped (`dropped.corrupt`). Not simulated: undetected corruption.
    pub(crate) corrupt: Option<Probability>,
    /// Adds burst loss to the configured loss, independently on each link:
    /// `{ begins = 0.01, ends = 0.2, loss = 0.9 }`. Every link starts outside a burst. Not
    /// simulated: time-based bursts; the state changes per message (Gilbert 1960, Elliott 1963).
    pub(crate) burst: Option<BurstTable>,
    /// Overrides link bandwidth. Transmissions in progress switch to the new rate, and back when
    /// the fault ends. Links that are normally unlimited then release their whole queue. Topology
    /// links are affected only if the fault has no `from`, `to` or `between`. Not simulated: header
    /// and framing overhead; the protocol defines each message's size.
    #[schemars(extend("x-range" = "above 0"))]
    pub(crate) bandwidth: Option<Bandwidth>,
    /// Holds back all messages to and from these nodes (`"n2"`), or those in one direction
    /// (`{ from = "n1", to = "n2" }`). When the fault ends, they are released in send order and
    /// then incur their latency. None is lost, and messages already in flight are delivered. Not
    /// simulated: buffer overflow.
    pub(crate) clog: Option<ClogEnds>,
    /// Clogs each of these nodes for a separate interval, from a random time in the first half of
    /// `for` to a random time in the second half (FoundationDB's swizzle-clogging). Both times come
    /// from the fault's own random stream. Not simulated: clogging individual links.
    pub(crate) swizzle: Option<Names>,
    /// Overrides the processing time of each message, timer and operation:
    /// `{ nodes = "leader", step = "5ms" }`. Inputs that arrive meanwhile are queued in order. If
    /// such faults overlap on a node, the most recent applies. After the fault, the backlog is
    /// processed at normal speed. Not simulated: slowing down work that is already in progress.
    pub(crate) slow: Option<Slow>,
    /// Crashes and restarts processes repeatedly: `{ nodes = "n2", up = "1s", down = "200ms" }`.
    /// The first crash is one `up` interval after injection. When the fault ends, it restarts the
    /// processes that it left down. It ignores processes crashed by other faults. Not simulated: a
    /// supervisor that stops retrying.
    pub(crate) crash_loop: Option<CrashLoop>,
    /// Steps wall clocks instantly and permanently: `{ nodes = "n2", by = "-5s" }`. Monotonic
    /// clocks and timers are unaffected. Not simulated: slewing back to the correct time.
    pub(crate) clock_jump: Option<ClockShift>,
    /// Speeds up or slows down both clocks of a node, and therefore its timers:
    /// `{ nodes = "n2", by = "500ppm" }`. The accumulated offset remains after the fault. Not
    /// simulated: temperature effects.
    pub(crate) clock_drift: Option<ClockDrift>,
    /// Steps wall clocks by an offset, and back when the fault ends: `{ nodes = "n2", by = "2s" }`.
    /// Monotonic clocks and timers are unaffected. Not simulated: slewing.
    pub(crate) clock_offset: Option<ClockShift>,
    /// Freezes wall clocks. When the fault ends, they jump to the time they would otherwise show.
    /// Monotonic clocks and timers are unaffected. Not simulated: clocks that stop with the process
    /// (use `pause`).
    pub(crate) clock_freeze: Option<Names>,
    /// Fires a pending timer immediately: `{ nodes = "n2", timer = "Election" }`. If several of
    /// that type are pending, the earliest fires. Nodes that are down, are paused or have no such
    /// timer are unaffected. Not simulated: a corresponding jump of the monotonic clock.
    pub(crate) fire: Option<Fire>,
    /// Stalls the disks of these nodes: a sync due to complete during the fault completes when the
    /// fault ends. No error is reported. The stall persists across crashes. Not simulated: stalled
    /// reads.
    pub(crate) disk_stall: Option<Names>,
    /// Overrides the latency of syncs that start during the fault:
    /// `{ nodes = "n1", sync_latency = "50ms" }`. If such faults overlap, the most recent applies.
    /// Not simulated: slow reads.
    pub(crate) disk_slow: Option<DiskSlow>,
    /// Leaves no free space on the disks of these nodes. A sync that needs more space fails
    /// entirely, and the node receives an error. Truncation and rewrites with fewer records
    /// succeed. For a fixed limit, use `[disk] capacity`. Not simulated: records of different
    /// sizes.
    pub(crate) disk_full: Option<Names>,
    /// Fails every sync on these nodes that completes during the fault. Its writes and all writes
    /// submitted since are lost from both disk and cache, and the node receives an error (Rebello
    /// et al., USENIX ATC 2020). Not simulated: silent write errors, other than
    /// `misdirected_write`.
    pub(crate) write_error: Option<Names>,
    /// Makes one record, chosen at random on injection, unreadable for nodes that start during the
    /// fault. The record is intact and is readable again afterwards. Not simulated: read errors on
    /// a running node; nodes read their disks only at startup.
    pub(crate) read_error: Option<Names>,
    /// Makes durable records unreadable until they are overwritten or truncated:
    /// `{ nodes = "n1", records = 2 }`. Checksums detect the damage at startup. Subject to the
    /// `[disk] damage` budget. Not simulated: undetected corruption.
    pub(crate) bit_rot: Option<BitRot>,
    /// Writes the next record that each of these nodes appends over a random earlier record,
    /// without reporting an error. Both positions are unreadable at the next startup because
    /// checksums cover the address. Subject to the `[disk] damage` budget. Not simulated: writes
    /// misdirected to another node's disk.
    pub(crate) misdirected_write: Option<Names>,
    /// Erases the disks of these nodes. Running nodes crash first; `restart_after` restarts them
    /// with empty state and the same identity. Subject to the `[disk] damage` budget. Not
    /// simulated: an operator assigning a new identity.
    pub(crate) wipe: Option<Names>,
    /// Restricts `loss`, `latency`, `duplicate`, `corrupt`, `burst` or `bandwidth` to messages from
    /// these nodes. Resolved at injection time.
    pub(crate) from: Option<Names>,
    /// Like `from`, but selects the receivers.
    pub(crate) to: Option<Names>,
    /// Like `from`, but selects both directions between two endpoints.
    #[schemars(extend("minItems" = 2, "maxItems" = 2))]
    pub(crate) between: Option<Vec<String>>,
    /// Restricts `loss`, `latency`, `duplicate`, `corrupt`, `burst` or `clog` to these message
    /// types.
    pub(crate) messages: Option<Names>,
}

/// The messages that a `clog` fault holds back.
pub(crate) enum ClogEnds {
    /// All messages to or from these nodes.
    At(Names),
    /// Messages in one direction.
    OneWay(OneWay),
}

impl<'de> Deserialize<'de> for ClogEnds {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<ClogEnds, D::Error> {
        struct EndsVisitor;
        impl<'de> Visitor<'de> for EndsVisitor {
            type Value = ClogEnds;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a name in quotes, a list of them, or { from = \"n1\", to = \"n2\" }")
            }
            fn visit_str<E: Error>(self, name: &str) -> Result<ClogEnds, E> {
                Ok(ClogEnds::At(Names { names: vec![name.to_owned()], is_list: false }))
            }
            fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<ClogEnds, A::Error> {
                Names::deserialize(SeqAccessDeserializer::new(list)).map(ClogEnds::At)
            }
            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<ClogEnds, A::Error> {
                OneWay::deserialize(MapAccessDeserializer::new(map)).map(ClogEnds::OneWay)
            }
        }
        deserializer.deserialize_any(EndsVisitor)
    }
}

impl JsonSchema for ClogEnds {
    fn schema_name() -> Cow<'static, str> {
        "ClogEnds".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let names = generator.subschema_for::<Names>();
        let one_way = generator.subschema_for::<OneWay>();
        json_schema!({ "anyOf": [names, one_way] })
    }
}

/// Parameters of a `disk_slow` fault.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct DiskSlow {
    /// A node, a list of nodes, a role or a dynamic target.
    pub(crate) nodes: Names,
    /// Sync latency during the fault.
    pub(crate) sync_latency: Distribution,
}

/// Parameters of a `bit_rot` fault.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct BitRot {
    /// A node, a list of nodes, a role or a dynamic target.
    pub(crate) nodes: Names,
    /// Number of records to corrupt per disk, chosen at random from the durable, readable ones. If
    /// a disk has fewer, all are corrupted.
    #[schemars(range(min = 1), extend("default" = 1))]
    pub(crate) records: Option<u64>,
}

/// One direction of communication.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct OneWay {
    /// Sending nodes.
    pub(crate) from: Names,
    /// Receiving nodes.
    pub(crate) to: Names,
}

/// A trigger: exactly one of `event`, `message`, `delivered`, `rank` and `sync`.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct OnTable {
    /// Triggers when a node emits an event of this type: `event = "VoteGranted"`.
    /// `rehearsal list protocols` shows the types.
    pub(crate) event: Option<String>,
    /// Triggers when a message of this type is sent to another node: `message = "AppendEntries"`.
    pub(crate) message: Option<String>,
    /// Triggers when a message of this type is delivered to another node.
    pub(crate) delivered: Option<String>,
    /// Triggers when a node's current role changes to this one: `role = "leader"`.
    #[schemars(extend("x-alias" = "role"))]
    pub(crate) rank: Option<String>,
    /// Triggers when a disk sync starts.
    #[schemars(extend("const" = true))]
    pub(crate) sync: Option<bool>,
    /// Restricts `event`, `rank` or `sync` to a node, a role or a list of them. Defaults to all
    /// nodes.
    pub(crate) node: Option<Names>,
    /// Restricts `message` or `delivered` to these senders. Defaults to all nodes.
    pub(crate) from: Option<Names>,
    /// Restricts `message` or `delivered` to these receivers. Defaults to all nodes.
    pub(crate) to: Option<Names>,
    /// The first occurrence to trigger on, counted from 1 across all selected nodes.
    #[schemars(range(min = 1), extend("default" = 1))]
    pub(crate) nth: Option<u32>,
}
