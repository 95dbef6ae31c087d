//! Plan settings for connections, processing cost and process faults.

use std::collections::BTreeMap;
use std::num::NonZeroU64;

use super::ProcessFault;
use crate::distribution::Distribution;
use crate::time::{SimTime, Span};

/// The settings returned by [`Plan::settings`](super::Plan::settings).
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Settings {
    /// The connection model.
    pub connections: Connections,
    /// Whether a partition also drops the messages that are in flight across it when it begins.
    pub drop_in_flight: bool,
    /// The default cores and message costs.
    pub cpu: Cpu,
    /// Replacements for `cpu`, by node name.
    pub node_cpus: BTreeMap<String, Cpu>,
    /// The write bandwidth of disks in bits per second, by node name. Not a stable API.
    #[doc(hidden)]
    pub disk_bandwidths: BTreeMap<String, NonZeroU64>,
    /// The faults that are a `kill`, `stop`, `freeze` or rolling restart, by their index in
    /// [`Plan::faults`](super::Plan::faults). Update the keys when you remove or insert a fault.
    pub process_faults: BTreeMap<usize, ProcessFault>,
    /// The limit on affected nodes for each fault, by index in
    /// [`Plan::faults`](super::Plan::faults). An injection is skipped if it would leave more than
    /// this many nodes of a role down, recovering or partitioned.
    pub fault_budgets: BTreeMap<usize, u32>,
    /// Whether an open-loop workload calls only clients without a pending operation. While all are
    /// busy, the next arrival waits, so the rate is an upper bound.
    pub blocking_clients: bool,
    /// Operations at fixed times, in addition to those that the plan's workload generates. A plan
    /// without a workload makes no requests.
    pub requests: Vec<TimedRequest>,
    /// Whether a longer run has shown that a stall at the end of this one is temporary. Not a stable
    /// API.
    #[doc(hidden)]
    pub recovers_later: bool,
    /// A number of events, and the limit on messages in flight that applies soon after it. Not a
    /// stable API.
    #[doc(hidden)]
    pub later_in_flight_limit: Option<(u64, u64)>,
    /// Whether the run reports its [`SteadyState`](crate::record::SteadyState). Not a stable API.
    #[doc(hidden)]
    pub measures_steady_state: bool,
    /// Whether syncs take no time in such a run. Not a stable API.
    #[doc(hidden)]
    pub has_instant_disks: bool,
    /// Whether the topology's links are round trips that were measured end to end. A message then
    /// takes the direct link even if a detour is faster. Not a stable API.
    #[doc(hidden)]
    pub has_round_trips: bool,
    /// The message subtypes that faults and triggers select, at most 255. They are
    /// numbered after the protocol's message kinds. Not a stable API.
    #[doc(hidden)]
    pub message_subtypes: Vec<String>,
}

/// One operation at a fixed time.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TimedRequest {
    /// The time of the call.
    pub at: SimTime,
    /// The name of a node that accepts operations.
    pub client: String,
    /// The operation type, as an index into the service's kinds.
    pub kind: usize,
    /// The key.
    pub key: u64,
}

impl TimedRequest {
    /// Creates a request.
    pub fn new(at: SimTime, client: String, kind: usize, key: u64) -> TimedRequest {
        TimedRequest { at, client, kind, key }
    }
}

/// Settings of the TCP-like transport.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Connections {
    /// Overrides [`Protocol::USES_CONNECTIONS`](crate::protocol::Protocol::USES_CONNECTIONS).
    pub enabled: Option<bool>,
    /// The time limit of a handshake.
    pub connect_timeout: Span,
    /// Closes a connection that carries no message for this long.
    pub idle_timeout: Option<Span>,
    /// Probes a peer that has been silent for this long.
    pub keepalive: Option<Span>,
    /// Aborts a connection whose outstanding data gets no acknowledgement for this long.
    pub user_timeout: Span,
    /// The first retransmission timeout, in addition to the round-trip time.
    pub retransmit_timeout: Span,
    /// The limit of the exponential retransmission backoff.
    pub max_retransmit_timeout: Span,
}

impl Connections {
    /// The shortest interval between keepalive probes or retransmission timeouts.
    pub const MIN_TIMEOUT: Span = Span::millis(1);

    /// The defaults of Linux, which gives up after 6 retries of a SYN (`tcp_syn_retries`) and 15 of
    /// data (`tcp_retries2`).
    pub fn linux() -> Connections {
        Connections {
            connect_timeout: Span::secs(127),
            user_timeout: Span::millis(924_600),
            max_retransmit_timeout: Span::secs(120),
            ..Connections::default()
        }
    }
}

impl Default for Connections {
    fn default() -> Connections {
        Connections {
            enabled: None,
            connect_timeout: Span::secs(3),
            idle_timeout: None,
            keepalive: None,
            user_timeout: Span::secs(30),
            retransmit_timeout: Span::millis(200),
            max_retransmit_timeout: Span::secs(1),
        }
    }
}

/// The cores and message costs of a [`Processor`](super::Processor).
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Cpu {
    /// The number of inputs processed at the same time; at least 1.
    pub cores: u32,
    /// Processing time by message kind. It replaces the processor's `step` for that kind.
    pub costs: BTreeMap<usize, Distribution>,
    /// How long a killed process keeps its sockets open.
    pub exit_time: Span,
}

impl Default for Cpu {
    fn default() -> Cpu {
        Cpu { cores: 1, costs: BTreeMap::new(), exit_time: Span::ZERO }
    }
}
