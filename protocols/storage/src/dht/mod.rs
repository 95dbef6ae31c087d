//! Distributed hash tables: Chord (Stoica et al., SIGCOMM 2001) and Kademlia (Maymounkov & Mazières,
//! IPTPS 2002). They share the iterative lookup and the storage, and differ in their distance metric
//! and routing table.

mod bugs;
mod checks;
mod chord;
mod config;
mod departure;
mod kademlia;
mod lookup;
mod maintenance;
mod rpc;
mod service;
mod space;
mod storage;

use std::sync::Arc;

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::authoring::Peer;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{Boot, Input, NodeId, NodeStatus, Probe, Protocol};
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::Span;
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::{declare, kinds};

use self::chord::Chord;
use self::config::{Algorithm, Config};
use self::kademlia::Kademlia;
use self::lookup::{Lookup, Purpose};
use self::rpc::{Body, Message, Requests, Task};
use self::space::{Id, Space};

type Fx<'a> = Effects<'a, Dht>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Timer {
    Timeout(u64),
    Stabilize,
    Refresh,
    Republish,
}
kinds!(Timer { Timeout, Stabilize, Refresh, Republish });

#[derive(Debug)]
pub(crate) enum Event {
    /// The node started without a routing table.
    Joining,
    /// The node serves requests from now on.
    Joined(Id),
    /// The node reached no member and started its own overlay.
    Founded,
    TimedOut,
    /// The node removed an unresponsive successor, or skipped it while joining.
    Evicted(NodeId),
    Successors {
        list: Vec<NodeId>,
        capacity: usize,
    },
    Resolved {
        target: Id,
        owner: NodeId,
        algorithm: Algorithm,
    },
    Stored(u64),
    Discarded(u64),
    Written(u64),
    NotFound {
        key: u64,
        after: Span,
    },
    /// The node began a voluntary departure.
    Leaving,
}
kinds!(Event {
    Joining,
    Joined,
    Founded,
    TimedOut,
    Evicted,
    Successors,
    Resolved,
    Stored,
    Discarded,
    Written,
    NotFound,
    Leaving
});

#[derive(Debug)]
enum Routing {
    Chord(Chord),
    Kademlia(Kademlia),
}

#[derive(Debug)]
pub(crate) struct Dht {
    space: Space,
    routing: Routing,
    is_member: bool,
    is_leaving: bool,
    failed_joins: u32,
    refreshes: u32,
    requests: Requests,
    lookups: SortedMap<u64, Lookup>,
    store: SortedMap<u64, storage::Item>,
    /// The target and path of the latest client lookup, for the replay.
    latest_lookup: Option<(Id, Vec<NodeId>)>,
    lane: Arc<str>,
}

impl Protocol for Dht {
    declare!(
        "dht",
        "The Chord and Kademlia distributed hash tables, with replication and churn.",
        Config = Config,
        Service = service::Access,
        Message = Message,
        Timer = Timer,
        Event = Event,
        Bug = bugs::Bug;
        INVARIANTS = checks::ALL
    );
    const RANKS: &'static [&'static str] = &["joining", "member", "leaving"];
    const METRICS: &'static [&'static str] = &[
        "lookups",
        "wrong_lookups",
        "last_wrong_lookup_ms",
        "failed_lookups",
        "wrong_successors",
        "timeouts",
        "keys_lost",
        "missed_reads",
        "keys_transferred",
        "hops_total",
        "hops_mean_milli",
        "hops_max",
        "hops_1",
        "hops_2",
        "hops_3",
        "hops_4",
        "hops_5",
        "hops_6",
        "hops_7",
        "hops_8",
        "hops_9",
        "hops_10",
    ];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[
        ("hops_mean_milli", "mean hops"),
        ("wrong_lookups", "wrong lookups"),
        ("failed_lookups", "failed lookups"),
        ("timeouts", "timeouts"),
        ("missed_reads", "missed reads"),
        ("keys_lost", "keys lost"),
    ];
    const PROBES: &'static [Probe] = &[
        Probe { name: "joins", sentence: "a node joined through a lookup" },
        Probe { name: "overlays_founded", sentence: "a node started an overlay of its own" },
        Probe { name: "keys_discarded", sentence: "a node deleted a key that had moved" },
    ];

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(Uses::default().with(Feature::Keys))
    }

    fn boot(_: Boot<'_, Self>, fx: &mut Fx<'_>) -> Self {
        let nodes = u32::try_from(fx.all(Peer).count()).expect("node IDs have 32 bits");
        let space = Space::new(fx.me(), nodes, fx.config());
        let mut node = Dht {
            space,
            routing: match space.algorithm {
                Algorithm::Chord => Routing::Chord(Chord::new(space, fx.config().successors)),
                Algorithm::Kademlia => Routing::Kademlia(Kademlia::new(space, fx.config().k)),
            },
            is_member: false,
            is_leaving: false,
            failed_joins: 0,
            refreshes: 0,
            requests: Requests::new(fx.incarnation()),
            lookups: SortedMap::new(),
            store: SortedMap::new(),
            latest_lookup: None,
            lane: "cluster".into(),
        };
        node.start(fx);
        node
    }

    fn step(&mut self, input: Input<Self>, fx: &mut Fx<'_>) {
        match input {
            _ if self.is_leaving => self.step_while_leaving(&input, fx),
            Input::Call { id, operation } => self.call(id, operation, fx),
            Input::Message { from, body: Message { id, body } } => {
                self.observe(from, fx);
                if body.is_response() {
                    if let Some(task) = self.requests.complete(id, fx) {
                        self.resume(task, from, Some(body), fx);
                    }
                } else if let Some(body) = self.serve(from, body, fx) {
                    fx.send(from, Message { id, body });
                }
            }
            Input::Timer(Timer::Timeout(id)) => {
                if let Some((peer, task)) = self.requests.time_out(id, fx) {
                    self.forget(peer, fx);
                    self.resume(task, peer, None, fx);
                }
            }
            Input::Timer(timer) => self.maintain(timer, fx),
            _ => {}
        }
    }

    fn stop(&mut self, fx: &mut Fx<'_>) {
        self.leave(fx);
    }

    /// Whether the node has joined. A Chord node also needs a predecessor unless it is alone,
    /// because lookups reach it only through that node.
    fn is_healthy(&self) -> bool {
        let is_linked =
            |chord: &Chord| chord.predecessor().is_some() || chord.successors().is_empty();
        self.is_member && !matches!(&self.routing, Routing::Chord(chord) if !is_linked(chord))
    }

    fn standing(&self) -> NodeStatus {
        let rank = match (self.is_member, self.is_leaving) {
            (true, _) => "member",
            (_, true) => "leaving",
            _ => "joining",
        };
        NodeStatus { rank, epoch: 0 }
    }

    /// The replay draws the fields `position` and `lookup` as a ring with a path.
    fn view(&self, view: &mut View) {
        let position = self.space.own_id();
        match &self.routing {
            Routing::Chord(chord) => chord.view(view),
            Routing::Kademlia(kademlia) => {
                view.field("position", format_args!("{position:?} of ring"));
                view.field("contacts", kademlia.contacts().count());
            }
        }
        view.field("keys", self.store.len());
        if let Some((target, path)) = &self.latest_lookup {
            view.field("lookup", format_args!("{target:?} of ring via {path:?}"));
        }
    }

    fn assess(config: &Config, run: &mut Assessment) {
        run.accepts_any_reply();
        let mean = run.metric("hops_total") * 1000 / run.metric("lookups").max(1);
        run.set_metric("hops_mean_milli", mean.unsigned_abs());
        if run.metric("lookups") == 0 {
            run.unchecked(&["hops_mean_milli"], "no lookup completed");
        }
        if config.algorithm == Algorithm::Kademlia {
            run.unchecked(&["ring_connected"], "Kademlia has no successor lists");
        }
        run.warn_metric("wrong_lookups", "wrong lookups");
        run.warn_metric("missed_reads", "reads that missed a stored key");
        run.warn_metric("keys_lost", "keys lost");
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}

impl Dht {
    /// Handles a request. A node that has not joined answers no routing request.
    fn serve(&mut self, from: NodeId, request: Body, fx: &mut Fx<'_>) -> Option<Body> {
        match (request, &mut self.routing) {
            (Body::Store(items), _) => {
                self.accept(from, &items, fx);
                Some(Body::Done)
            }
            (Body::Fetch(key), _) => Some(Body::Value(self.store.get(&key).map(|item| item.value))),
            _ if !self.is_member => None,
            (Body::FindNode(target), Routing::Chord(chord)) => Some(chord.route(target)),
            (Body::FindNode(target), Routing::Kademlia(kademlia)) => Some(kademlia.route(target)),
            (Body::GetNeighbours, Routing::Chord(chord)) => Some(chord.neighbours()),
            (Body::Notify, _) => {
                self.notified(from, fx);
                None
            }
            (Body::Leave { predecessor, successors }, _) => {
                self.neighbour_left(from, predecessor, successors, fx);
                None
            }
            _ => Some(Body::Done),
        }
    }

    /// Continues a task with a peer's response, or with `None` after a timeout.
    fn resume(&mut self, task: Task, peer: NodeId, response: Option<Body>, fx: &mut Fx<'_>) {
        match task {
            Task::Route(id) => self.routed(id, peer, response, fx),
            Task::Confirm(id) => self.confirmed(id, response.is_some(), fx),
            Task::Access(id) => self.accessed(id, response.as_ref(), fx),
            Task::Stabilize => self.stabilized(peer, response, fx),
            Task::Join => {
                self.stabilized(peer, response, fx);
                self.retry_join(fx);
            }
            Task::HandOver(_) | Task::Background => {}
        }
    }

    /// Uses the result of a lookup: the nodes responsible for its target, best first.
    fn resolved(&mut self, id: u64, lookup: Lookup, owners: &[NodeId], fx: &mut Fx<'_>) {
        match (lookup.purpose, &mut self.routing, owners.first()) {
            (Purpose::Client { .. } | Purpose::Republish { .. }, ..) => {
                self.access(id, lookup, owners, fx);
            }
            (Purpose::Refresh(bit), Routing::Chord(chord), Some(owner)) => {
                chord.set_finger(bit, *owner);
            }
            (Purpose::Join, Routing::Chord(_), Some(owner)) => {
                self.requests.send(*owner, Body::GetNeighbours, Task::Join, fx);
            }
            (Purpose::Merge, Routing::Chord(_), Some(owner)) => self.consider_successor(*owner, fx),
            (Purpose::Join, Routing::Kademlia(_), Some(_)) => self.joined(fx),
            (Purpose::Join, _, None) => self.retry_join(fx),
            (Purpose::Refresh(_) | Purpose::Merge, ..) => {}
        }
    }
}
