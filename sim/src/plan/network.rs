//! The network model: latency, loss, bandwidth and topology.

use crate::distribution::Distribution;
use crate::node_id::NodeId;
use crate::random::Probability;
use crate::time::Span;

/// The model of the network between nodes.
///
/// By default, every message takes 1 ms and none is lost, duplicated or corrupted.
#[derive(Clone, Debug, PartialEq)]
pub struct Network {
    /// One-way latency.
    pub latency: Distribution,
    /// The probability that a message is lost.
    pub loss: Probability,
    /// The probability that a message is duplicated. The duplicate is delayed and lost
    /// independently.
    pub duplicate: Probability,
    /// Whether messages on a link can be reordered.
    pub order: Order,
    /// The probability that a message is corrupted. It then fails its checksum and is dropped on
    /// arrival.
    pub corrupt: Probability,
    /// Burst loss, which each link applies independently.
    pub burst: Option<Burst>,
    /// The bandwidth and queue of each link, or `None` for unlimited bandwidth.
    pub wire: Option<LinkCapacity>,
    /// Overrides for selected links. For each setting, the last matching rule that sets it applies.
    pub links: Vec<LinkRule>,
    /// The sites of the nodes and the links between sites. With `None`, all nodes are directly
    /// connected.
    pub topology: Option<Topology>,
    /// Whether a live host refuses messages to a process that is down. See
    /// [`Input::Refused`](crate::protocol::Input::Refused).
    pub refuse: bool,
}

impl Default for Network {
    fn default() -> Network {
        Network {
            latency: Distribution::Constant(Span::millis(1)),
            loss: Probability::NEVER,
            duplicate: Probability::NEVER,
            order: Order::Reordering,
            corrupt: Probability::NEVER,
            burst: None,
            wire: None,
            links: Vec::new(),
            topology: None,
            refuse: false,
        }
    }
}

/// The delivery order of messages on a link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Order {
    /// Each message's latency is sampled independently, so later messages can overtake earlier
    /// ones.
    #[default]
    Reordering,
    /// Messages on a link arrive in the order in which they were sent.
    Fifo,
}

/// Burst loss, modelled by the two-state Markov chain of Gilbert (1960, "Capacity of a burst-noise
/// channel") and Elliott (1963, "Estimates of error rates for codes on burst-noise channels").
///
/// A link is either in a burst or not. Each message first updates that state and is then subject to
/// loss. In the long run, the fraction `begins / (begins + ends)` of messages is sent during a
/// burst, and a burst lasts `1 / ends` messages on average. The link's normal loss applies in both
/// states.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Burst {
    /// The probability that a message sent outside a burst starts one.
    pub begins: Probability,
    /// The probability that a message sent during a burst ends it.
    pub ends: Probability,
    /// The probability that a message sent during a burst is lost.
    pub loss: Probability,
}

/// The bandwidth and send queue of a link. A message's latency starts once it has been transmitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LinkCapacity {
    /// The bandwidth in bits per second, above zero.
    pub bandwidth: u64,
    /// The queue capacity in bytes, including messages that are being transmitted, or `None` if
    /// unbounded. A message that does not fit is dropped.
    pub queue: Option<u64>,
    /// The queueing discipline.
    pub sharing: Sharing,
}

/// How concurrent messages share a link's bandwidth.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Sharing {
    /// Messages are transmitted one at a time, in the order in which they were sent.
    #[default]
    Fifo,
    /// All queued messages are transmitted at once, with equal shares of the bandwidth (processor
    /// sharing).
    Fair,
}

/// Overrides network settings for selected links. A field that is `None` leaves its setting
/// unchanged.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LinkRule {
    /// The senders of the selected links.
    pub from: Vec<NodeId>,
    /// The receivers of the selected links.
    pub to: Vec<NodeId>,
    /// The selected message kinds, as indexes into the protocol's kinds. An empty list selects all.
    /// A rule that selects only some kinds cannot override the settings of a whole link: `burst`,
    /// `bandwidth`, `queue` and `sharing`.
    pub messages: Vec<usize>,
    /// Overrides the one-way latency.
    pub latency: Option<Distribution>,
    /// Overrides the loss probability.
    pub loss: Option<Probability>,
    /// Overrides the duplication probability.
    pub duplicate: Option<Probability>,
    /// Overrides the delivery order.
    pub order: Option<Order>,
    /// Overrides the corruption probability.
    pub corrupt: Option<Probability>,
    /// Overrides the burst loss model.
    pub burst: Option<Burst>,
    /// Overrides the bandwidth, in bits per second. It must be above zero.
    pub bandwidth: Option<u64>,
    /// Overrides the queue capacity, in bytes. It has no effect on a link with unlimited bandwidth.
    pub queue: Option<u64>,
    /// Overrides the queueing discipline.
    pub sharing: Option<Sharing>,
}

/// A network of sites ([`Place`]s), such as racks or zones, and the links between them.
///
/// A message between two sites follows the route with the lowest mean latency. Ties prefer fewer
/// hops, and then links that come first in the plan. Each hop applies its own latency, loss and
/// bandwidth, and recomputes the route to avoid links that are cut. Messages within a site behave
/// as without a topology.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Topology {
    /// The sites. Every node belongs to exactly one.
    pub places: Vec<Place>,
    /// The directed links between sites.
    pub links: Vec<PlaceLink>,
}

/// A site in the topology, such as a rack, a zone or a switch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    /// The site's name.
    pub name: String,
    /// The nodes at this site. A site that only forwards messages has none.
    pub nodes: Vec<NodeId>,
}

/// A directed link between two sites.
#[derive(Clone, Debug, PartialEq)]
pub struct PlaceLink {
    /// The source, as an index into [`Topology::places`].
    pub from: usize,
    /// The destination, as an index into [`Topology::places`].
    pub to: usize,
    /// One-way latency.
    pub latency: Distribution,
    /// The probability that a message is lost on this link.
    pub loss: Probability,
    /// The probability that a message is corrupted on this link. It is then dropped at the link's
    /// destination.
    pub corrupt: Probability,
    /// The burst loss model, if any.
    pub burst: Option<Burst>,
    /// The bandwidth and queue, or `None` for unlimited bandwidth.
    pub wire: Option<LinkCapacity>,
}
