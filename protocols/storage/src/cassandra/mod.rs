//! Cassandra: leaderless replication with tunable consistency (DeCandia et al., *Dynamo*,
//! SOSP 2007; Lakshman and Malik, *Cassandra*, LADIS 2009).
//!
//! # The idea
//!
//! Any server can coordinate a request. It finds the key's N replicas on the token ring and waits
//! for as many as the consistency level requires: W for a write, R for a read. If R + W > N, every
//! read reaches a replica of every acknowledged write.
//!
//! ```text
//! client        put x=1 --.                        .--> ok
//! coordinator             '-- Write to n1, n2, n3 -'     QUORUM: two acknowledgements suffice
//! n1, n2                      log, apply, WriteAck
//! n3 (down)                   gets the write later, from a hint, a read repair or a repair
//! ```
//!
//! Replicas do not agree on an order of writes. They keep the cell with the highest timestamp,
//! which gives the same result in any order. Hints and repairs therefore only have to deliver what
//! a replica missed. Compare-and-set does need an order, so it runs Paxos per key.
//!
//! # Where each mechanism is implemented
//!
//! | Mechanism | File | Function |
//! |---|---|---|
//! | Token ring, rack-aware placement | `ring.rs` | `TokenRing::replicas` |
//! | Consistency levels | `consistency.rs` | `Level::required`, `Tally::add` |
//! | Write path, unavailable errors | `coordinator.rs` | `start_phase`, `on_response` |
//! | Choice of replicas for a read | `coordinator.rs` | `targets` |
//! | Blocking read repair | `coordinator.rs` | `finish_read` |
//! | Speculative retry | `coordinator.rs` | `speculate` |
//! | Sloppy quorums (Dynamo only) | `coordinator.rs` | `substitute` |
//! | Last write wins | `row.rs` | `Cell::supersedes`, `Row::merge` |
//! | Counters and sets | `coordinator.rs` | `mutation` |
//! | A replica logs, then applies a write | `replica.rs` | `begin_mutation`, `end_mutation` |
//! | Periodic, batch and group sync | `commit_log.rs` | `finish_write` |
//! | Tombstones and `gc_grace_seconds` | `storage.rs` | `gc_horizon`, `compact` |
//! | Hinted handoff | `hints.rs` | `try_hint`, `send_hints` |
//! | Merkle tree repair | `repair.rs` | `start_repair`, `on_repair_message` |
//! | Paxos proposer | `lwt.rs` | `prepare`, `on_promised`, `advance_transaction` |
//! | Paxos acceptor | `lwt.rs` | `on_prepare`, `on_propose` |
//! | Gossip, phi accrual failure detection | `membership.rs` | `gossip`, `on_gossip` |
//! | Dynamic snitch | `latency.rs` | `Snitch::sort` |
//! | Token-aware routing in the driver | `driver/query_plan.rs` | `Planner::plan` |
//!
//! # Reading order
//!
//! 1. `row.rs`, `ring.rs` and `consistency.rs`: the data, its placement and the quorums.
//! 2. `request.rs` and `coordinator.rs`: a read or write, starting at `coordinate`.
//! 3. `replica.rs`, `commit_log.rs` and `storage.rs`: the replica's side.
//! 4. `hints.rs` and `repair.rs`: how replicas converge after a failure.
//! 5. `lwt.rs`: lightweight transactions.
//! 6. `checks/mod.rs`: the guarantees as invariants.
//!
//! `server.rs` dispatches every message and timer to these files. `mutant!(fx, bug, correct,
//! faulty)` marks a planted bug from `bugs.rs`. On a first reading, follow only its `correct`
//! argument.

mod bugs;
mod checks;
mod commit_log;
mod config;
mod consistency;
mod coordinator;
mod driver;
mod hints;
mod key_map;
mod latency;
mod lifecycle;
mod links;
mod lwt;
mod membership;
mod message;
mod port;
mod repair;
mod replica;
mod request;
mod review;
mod ring;
mod row;
mod server;
mod service;
mod storage;
mod text;
mod values;

use rehearsal_protocols_common::disk;
use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::authoring::ClientServer as Role;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::history::CallId;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    Boot, ConnectionEvent, Input, NodeId, NodeStatus, Probe, Protocol, Reachability,
};
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::{declare, kinds};

use self::bugs::Bug;
use self::checks::Event;
use self::driver::Client;
use self::lifecycle::Mode;
use self::message::Message;
use self::server::Server;

type Fx<'a> = Effects<'a, Cassandra>;

fn servers(fx: &Fx<'_>) -> u32 {
    fx.all(Role::Server).last().map_or(1, |last| last.0 + 1)
}

/// Returns the first multiple of `period` after `now`, when a periodic task next runs.
fn next_tick(now: LocalTime, period: Span) -> LocalTime {
    now + Span(period.0 - now.0 % period.0)
}

fn shuffle<T>(items: &mut [T], fx: &mut Fx<'_>) {
    for last in 1..items.len() {
        items.swap(last, usize::try_from(fx.pick(last as u64 + 1)).unwrap_or(last));
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Timer {
    ClientTimeout(CallId),
    Connection(NodeId),
    RequestTimeout(u64),
    SpeculativeRetry(u64),
    Gossip,
    CommitLogSync,
    Compaction,
    Repair,
    Replace,
    CommitLogSynced,
    CommitLogMarker,
    FlushHints,
    DispatchHints,
    SendHints(NodeId),
    Lifecycle,
}
kinds!(Timer {
    ClientTimeout,
    Connection,
    RequestTimeout,
    SpeculativeRetry,
    Gossip,
    CommitLogSync,
    Compaction,
    Repair,
    Replace,
    CommitLogSynced,
    CommitLogMarker,
    FlushHints,
    DispatchHints,
    SendHints,
    Lifecycle,
});

#[derive(Debug)]
pub(crate) enum Cassandra {
    Server(Box<Server>),
    Client(Box<Client>),
    /// A server with a corrupt commit log, which stays out of the cluster.
    Damaged,
}

impl Protocol for Cassandra {
    declare!(
        "cassandra",
        "A Dynamo-style store with tunable consistency, hints, repair, CRDTs and lightweight transactions.",
        Config = config::Config,
        Role = Role,
        Service = service::Tables,
        Message = Message,
        Timer = Timer,
        Record = storage::Record,
        Event = Event,
        Bug = Bug;
        INVARIANTS = checks::INVARIANTS
    );
    const IS_CONNECTED: bool = true;
    const USES_CONNECTIONS: bool = true;
    const RANKS: &'static [&'static str] = &[disk::DAMAGED];
    const METRICS: &'static [&'static str] = &[
        "reads",
        "stale_reads",
        "reads_2_behind",
        "reads_3_behind",
        "reads_5_behind",
        "reads_10_behind",
        "first_reads",
        "stale_first_reads",
        "longest_staleness_ns",
        "resurrected_reads",
        "shadowed_writes",
        "divergent_rows",
        "timeouts",
        "speculative_retries",
        "hints_stored",
        "hints_dropped",
        "tombstones_purged",
        "cas_contentions",
        "counter_max",
        "cas_unknown_results",
        "client_timeouts",
        "driver_retries",
        "connections_lost",
        "dropped_messages",
        "overloads",
        "marked_down",
        "detection_ms_max",
    ];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[
        ("stale_reads", "stale reads"),
        ("longest_staleness_ns", "longest staleness"),
        ("shadowed_writes", "writes lost to clock skew"),
        ("resurrected_reads", "reads of deleted data"),
        ("divergent_rows", "divergent rows at the end"),
        ("timeouts", "timeouts"),
        ("unavailables", "unavailable errors"),
        ("hints_delivered", "hints delivered"),
        ("read_repairs", "read repairs"),
    ];
    const PROBES: &'static [Probe] = &[
        Probe { name: "hints_delivered", sentence: "a replica acknowledged a hint" },
        Probe { name: "read_repairs", sentence: "a read updated a stale replica" },
        Probe { name: "rows_repaired", sentence: "a Merkle repair changed a row" },
        Probe { name: "sloppy_writes", sentence: "a substitute accepted a write for a replica" },
        Probe { name: "unavailables", sentence: "a call failed for lack of live replicas" },
        Probe {
            name: "unfinished_proposal",
            sentence: "a lightweight transaction found an accepted proposal that was not committed",
        },
        Probe { name: "node_replaced", sentence: "a server took over another server's tokens" },
    ];

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(
            Uses::default()
                .on(Feature::Disk, &[Role::Server])
                .with(Feature::WallClock)
                .with(Feature::Keys)
                .linux_tcp(),
        )
    }

    fn boot(boot: Boot<'_, Self>, fx: &mut Fx<'_>) -> Self {
        if boot.role == Role::Client {
            return Self::Client(Box::new(Client::new(fx)));
        }
        let Some(records) = disk::restore(boot.disk, fx) else {
            fx.emit(Event::Damaged);
            return Self::Damaged;
        };
        Self::Server(Box::new(Server::new(&records, fx)))
    }

    fn step(&mut self, input: Input<Self>, fx: &mut Fx<'_>) {
        match self {
            Self::Server(server) => server.step(input, fx),
            Self::Client(client) => client.step(input, fx),
            Self::Damaged => {
                if let Input::Message { from, body: Message::Connect | Message::Query { .. } } =
                    input
                {
                    fx.send(from, Message::Closed);
                }
            }
        }
    }

    fn connection(&mut self, peer: NodeId, event: ConnectionEvent, fx: &mut Fx<'_>) {
        match self {
            Self::Server(server) => server.links.on_event(peer, event),
            Self::Client(client) => client.connection(peer, event, fx),
            Self::Damaged => {}
        }
    }

    fn stop(&mut self, fx: &mut Fx<'_>) {
        if let Self::Server(server) = self { server.stop(fx) } else { fx.exit("SIGTERM") }
    }

    fn is_healthy(&self) -> bool {
        match self {
            Self::Server(server) => {
                server.mode == Mode::Serving && server.membership.marked_down().next().is_none()
            }
            Self::Client(_) => true,
            Self::Damaged => false,
        }
    }

    fn page_cache(&self) -> Vec<Self::Record> {
        if let Self::Server(server) = self { server.log.page_cache() } else { Vec::new() }
    }

    fn standing(&self) -> NodeStatus {
        if matches!(self, Self::Damaged) { disk::DAMAGED_STATUS } else { NodeStatus::NONE }
    }

    fn view(&self, view: &mut View) {
        match self {
            Self::Server(server) => server.view(view),
            Self::Client(client) => client.view(view),
            Self::Damaged => {}
        }
    }

    fn missing_quorum(reach: &Reachability<'_, Self>) -> Option<String> {
        let reason = "a server is down or damaged, so some keys may have too few replicas";
        disk::missing_server(reach, Role::Server).map(|_| reason.to_owned())
    }

    fn assess(config: &config::Config, run: &mut Assessment) {
        run.warn_metric("shadowed_writes", "acknowledged writes lost to clock skew");
        run.warn_metric("resurrected_reads", "reads of deleted data");
        run.scheduled("node replacements", config.replace_after.into_iter());
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}
