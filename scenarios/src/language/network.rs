//! The `[network]` and `[topology]` tables of a scenario file, and their links.

use std::collections::BTreeMap;

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::{Burst, Order, Sharing};
use rehearsal_sim::random::Probability;
use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::data_units::{Bandwidth, Size};
use crate::values::Names;

/// The maximum number of places in a topology. The routing table has an entry for every pair.
pub(crate) const MAX_PLACES: usize = 2_000;

/// Network model.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NetworkTable {
    /// One-way latency, sampled for each copy of a message.
    #[schemars(extend("default" = "1ms"))]
    pub(crate) latency: Option<Distribution>,
    /// Loss probability for each copy of a message.
    #[schemars(extend("default" = 0))]
    pub(crate) loss: Option<Probability>,
    /// Probability that a message is duplicated.
    #[schemars(extend("default" = 0))]
    pub(crate) duplicate: Option<Probability>,
    /// Whether messages on a link can be reordered.
    #[schemars(extend("default" = "reordering"))]
    pub(crate) order: Option<OrderName>,
    /// Corruption probability for each copy of a message. A corrupt copy fails its checksum and is
    /// dropped on arrival (`dropped.corrupt`), so nodes never receive corrupt data.
    #[schemars(extend("default" = 0))]
    pub(crate) corrupt: Option<Probability>,
    /// Burst loss, applied independently to each link in addition to `loss`.
    pub(crate) burst: Option<BurstTable>,
    /// Bandwidth of each link in each direction. A message waits for earlier ones, takes size /
    /// bandwidth to transmit, and then incurs the latency. Unlimited by default.
    #[schemars(extend("x-range" = "above 0"))]
    pub(crate) bandwidth: Option<Bandwidth>,
    /// Queue capacity of each link in bytes, including messages being transmitted. A message that
    /// does not fit is dropped (`dropped.overflow`). Requires `bandwidth`. Unlimited by default.
    pub(crate) queue: Option<Size>,
    /// Queueing discipline. Requires `bandwidth`.
    #[schemars(extend("default" = "fifo"))]
    pub(crate) sharing: Option<SharingName>,
    /// Whether a running host refuses messages for a stopped process (`dropped.refused`). The
    /// sender is notified one network latency after its message arrives. If this is disabled or the
    /// host is down, the message is dropped silently (`dropped.down`).
    #[schemars(extend("default" = false))]
    pub(crate) refuse: Option<bool>,
    /// Whether a partition also drops the messages that are in flight across it when it begins.
    #[schemars(extend("default" = false))]
    pub(crate) drop_in_flight: Option<bool>,
    /// Whether messages travel over TCP-like connections, which deliver them in order and turn loss
    /// into delay. Defaults to true if the protocol uses connections, or if `keepalive` or a
    /// timeout is set in this table.
    pub(crate) connections: Option<bool>,
    /// Time limit of a connection handshake. With Linux's TCP defaults, as in `kafka`, 127s.
    #[schemars(extend("default" = "3s", "x-range" = "1ms or more"))]
    pub(crate) connect_timeout: Option<Span>,
    /// Closes a connection that carries no message for this long. Disabled by default.
    #[schemars(extend("x-range" = "1ms or more"))]
    pub(crate) idle_timeout: Option<Span>,
    /// Probes a peer that has been silent for this long, which detects half-open connections.
    /// Disabled by default.
    #[schemars(extend("x-range" = "1ms or more"))]
    pub(crate) keepalive: Option<Span>,
    /// Aborts a connection whose outstanding data gets no acknowledgement for this long, like
    /// `TCP_USER_TIMEOUT`. With Linux's TCP defaults, 924.6s.
    #[schemars(extend("default" = "30s", "x-range" = "1ms or more"))]
    pub(crate) user_timeout: Option<Span>,
    /// First retransmission timeout of a connection, in addition to the round-trip time. It doubles
    /// after each failure.
    #[schemars(extend("default" = "200ms", "x-range" = "1ms or more"))]
    pub(crate) retransmit_timeout: Option<Span>,
    /// Limit of the retransmission backoff. With Linux's TCP defaults, 120s.
    #[schemars(extend("default" = "1s", "x-range" = "1ms or more"))]
    pub(crate) max_retransmit_timeout: Option<Span>,
}

/// Two-state burst loss model (Gilbert 1960, Elliott 1963). A link can enter or leave a burst with
/// each message copy that it carries. The fraction sent during bursts is
/// `begins / (begins + ends)`, and the mean burst length is `1 / ends` messages.
#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Burst")]
pub(crate) struct BurstTable {
    /// Per-message probability of entering a burst.
    pub(crate) begins: Probability,
    /// Per-message probability of leaving a burst.
    pub(crate) ends: Probability,
    /// Loss probability during a burst.
    #[schemars(extend("default" = 1))]
    pub(crate) loss: Option<Probability>,
}

impl From<BurstTable> for Burst {
    fn from(BurstTable { begins, ends, loss }: BurstTable) -> Burst {
        Burst { begins, ends, loss: loss.unwrap_or(Probability::ALWAYS) }
    }
}

/// Per-link overrides. If several entries match a link, the last value of each key applies.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct LinkTable {
    /// Senders: a node, a role or a list of them. Requires `to`. With `messages`, both may be
    /// omitted.
    pub(crate) from: Option<Names>,
    /// Receivers: a node, a role or a list of them. Requires `from`.
    pub(crate) to: Option<Names>,
    /// Two endpoints, each a node or a role. Matches both directions.
    #[schemars(extend("minItems" = 2, "maxItems" = 2))]
    pub(crate) between: Option<Vec<String>>,
    /// Message types to match, as named by the protocol. Defaults to all. Not allowed with `burst`,
    /// `bandwidth`, `queue` or `sharing`, which apply to the whole link.
    #[schemars(extend("minItems" = 1))]
    pub(crate) messages: Option<Names>,
    /// One-way latency.
    pub(crate) latency: Option<Distribution>,
    /// Loss probability.
    pub(crate) loss: Option<Probability>,
    /// Duplication probability.
    pub(crate) duplicate: Option<Probability>,
    /// Message ordering.
    pub(crate) order: Option<OrderName>,
    /// Corruption probability.
    pub(crate) corrupt: Option<Probability>,
    /// Burst loss.
    pub(crate) burst: Option<BurstTable>,
    /// Link bandwidth.
    #[schemars(extend("x-range" = "above 0"))]
    pub(crate) bandwidth: Option<Bandwidth>,
    /// Queue capacity in bytes.
    pub(crate) queue: Option<Size>,
    /// Queueing discipline.
    pub(crate) sharing: Option<SharingName>,
}

/// Node locations (places) and the links between them. Messages between places follow the route
/// with the lowest mean latency; ties are broken by hop count, then by file order. The route is
/// recomputed at each hop over the links that are not cut. Messages within a place use `[network]`.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct TopologyTable {
    /// Places, such as racks, zones or switches, each with its nodes or roles. Every node must be
    /// in exactly one place, here or through `spread`.
    #[schemars(extend("examples" = [{ "rack1": ["n1", "n2"], "rack2": ["n3", "clients"], "core": [] }]))]
    #[schemars(extend("maxProperties" = MAX_PLACES))]
    pub(crate) places: Option<BTreeMap<String, Names>>,
    /// Roles, each with the places that its nodes are assigned to in turn, whatever their number.
    /// These places need no entry in `places`.
    #[schemars(extend("examples" = [{ "servers": ["us-east-1", "eu-west-1"], "clients": "us-east-1" }]))]
    pub(crate) spread: Option<BTreeMap<String, Names>>,
    /// Round-trip times that link every pair of places: the cloud regions of `"aws-2020"` or
    /// `"azure-2026"`, the name of a CSV matrix, or a table such as `{ paris.tokyo = "230ms" }`.
    /// These links have the loss, corruption and bandwidth of `[network]`. Messages take the direct
    /// link unless it is cut.
    #[schemars(with = "Option<String>", extend("type" = ["string", "object"], "examples" = ["aws-2020"]))]
    #[allow(dead_code)] // The value is read from the tree, which has its source locations.
    pub(crate) round_trips: Option<IgnoredAny>,
    /// Named groups of places, such as zones or regions, for use as fault targets.
    #[schemars(extend("examples" = [{ "zone1": ["rack1", "rack2"] }]))]
    pub(crate) groups: Option<BTreeMap<String, Names>>,
}

/// A link between two places. Latency, loss and queueing apply separately on each link of a route.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct PlaceLinkTable {
    /// Source place. Requires `to`.
    pub(crate) from: Option<String>,
    /// Destination place. Requires `from`.
    pub(crate) to: Option<String>,
    /// Two places. Creates an independent link in each direction, with the same settings.
    #[schemars(extend("minItems" = 2, "maxItems" = 2))]
    pub(crate) between: Option<Vec<String>>,
    /// One-way latency, sampled for each copy of a message. If `round_trips` has these places, the
    /// default is half of their time.
    #[schemars(extend("default" = "1ms"))]
    pub(crate) latency: Option<Distribution>,
    /// Probability that a message is lost on this link.
    #[schemars(extend("default" = 0))]
    pub(crate) loss: Option<Probability>,
    /// Probability that a message is corrupted, and dropped at the end of this link.
    #[schemars(extend("default" = 0))]
    pub(crate) corrupt: Option<Probability>,
    /// Burst loss.
    pub(crate) burst: Option<BurstTable>,
    /// Link bandwidth. Unlimited by default.
    #[schemars(extend("x-range" = "above 0"))]
    pub(crate) bandwidth: Option<Bandwidth>,
    /// Queue capacity in bytes, including messages being transmitted. Requires `bandwidth`.
    pub(crate) queue: Option<Size>,
    /// Queueing discipline. Requires `bandwidth`.
    #[schemars(extend("default" = "fifo"))]
    pub(crate) sharing: Option<SharingName>,
}

#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "Sharing")]
pub(crate) enum SharingName {
    /// Messages are transmitted one at a time, in arrival order.
    Fifo,
    /// Messages are transmitted concurrently and share the bandwidth equally.
    Fair,
}

impl From<SharingName> for Sharing {
    fn from(name: SharingName) -> Sharing {
        match name {
            SharingName::Fifo => Sharing::Fifo,
            SharingName::Fair => Sharing::Fair,
        }
    }
}

#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "Order")]
pub(crate) enum OrderName {
    /// Each message has an independent latency, so it can overtake earlier ones.
    Reordering,
    /// Messages on a link arrive in send order.
    Fifo,
}

impl From<OrderName> for Order {
    fn from(name: OrderName) -> Order {
        match name {
            OrderName::Reordering => Order::Reordering,
            OrderName::Fifo => Order::Fifo,
        }
    }
}
