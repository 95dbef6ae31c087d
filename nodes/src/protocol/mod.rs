//! The protocol that the engine runs: programs as servers, with built-in clients and services.

mod client;
mod server;

use std::fmt;

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::bug::NoBugs;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::invariant::{Evidence, Invariant, InvariantViolation, Monitor, ObservedEvent};
use rehearsal_sim::kinds;
use rehearsal_sim::log_facts::HasFacts;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{self, Boot, Input, Kinds, NodeId, NodeStatus, Protocol, RoleInfo};
use rehearsal_sim::uses::{Feature, Uses};
use serde_json::Value;

use self::client::Client;
use self::server::Server;
use crate::config::{Config, Workload};
use crate::event::Event;
use crate::failure::{ALIVE, Failure, PROTOCOL, RESPONSIVE};
use crate::message::{Kind, Message};
use crate::session::Session;
use crate::workload::{
    AVAILABLE, Api, Availability, Checker, PARTIAL_OUTAGE, VALID_HISTORY, figures,
};

pub(crate) type Fx<'a> = Effects<'a, Node>;

pub(crate) enum Node {
    Server(Server),
    Client(Client),
    Service,
}

impl fmt::Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Node").finish_non_exhaustive()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Server,
    Client,
    Service,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Server, RoleInfo::new("server", "servers", 3)),
        (Role::Client, RoleInfo::new("client", "clients", 3).called()),
        (Role::Service, RoleInfo::new("service", "services", 1)),
    ];
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Timer {
    Wake,
    HealthCheck,
    Timeout(u64),
    FinalReads,
    /// The asynchronous write with this number is durable.
    Synced(u64),
}
kinds!(Timer { Wake, HealthCheck, Timeout, FinalReads, Synced });

/// Kills a server's program and reports its failure, which ends the run. Only the first failure is
/// reported.
pub(crate) fn fail(session: &Session, server: NodeId, failure: Failure, fx: &mut Fx<'_>) {
    let driver = session.drivers.borrow_mut().get_mut(server.index()).and_then(Option::take);
    let stderr = driver.map(|mut driver| driver.kill()).unwrap_or_default();
    if session.failure.set((failure.clone(), stderr)).is_ok() {
        fx.emit(Event::Failed(server, failure));
    }
}

/// Reports the program failures that violate the invariant with this name.
struct Health(&'static str);

impl Monitor<Event> for Health {
    fn read(&mut self, note: &ObservedEvent<'_, Event>) -> Result<(), InvariantViolation> {
        match note.event {
            Event::Failed(server, failure) if failure.property() == self.0 => {
                let message = failure.describe(&Session::current().server_id(*server));
                Err(InvariantViolation { message, nodes: vec![*server] })
            }
            _ => Ok(()),
        }
    }

    fn examined(&self) -> Option<Evidence> {
        Some(Evidence::new(Session::current().events.get(), "events"))
    }
}

const GUIDE: &str = "docs/guides/any-language.md";

impl Protocol for Node {
    const NAME: &'static str = "maelstrom";
    const SUMMARY: &'static str =
        "Your own program (--bin), in any language, speaking Maelstrom's JSON protocol.";
    const INVARIANTS: &'static [Invariant<Event>] = &[
        Invariant {
            name: VALID_HISTORY,
            sentence: "The replies satisfy the workload's guarantee; lin-kv uses `linearizable` instead.",
            citation: "Maelstrom, doc/workloads.md",
            new: |_| Box::new(Checker::default()),
        },
        Invariant {
            name: ALIVE,
            sentence: "No program exits by itself.",
            citation: GUIDE,
            new: |_| Box::new(Health(ALIVE)),
        },
        Invariant {
            name: RESPONSIVE,
            sentence: "Every program finishes its steps and responds to requests.",
            citation: GUIDE,
            new: |_| Box::new(Health(RESPONSIVE)),
        },
        Invariant {
            name: PROTOCOL,
            sentence: "Programs print only valid messages, within the limits of the run.",
            citation: GUIDE,
            new: |_| Box::new(Health(PROTOCOL)),
        },
        Invariant {
            name: AVAILABLE,
            sentence: "During a long partition of the nemesis, every server of a set, counter or \
                       broadcast serves reads, and the majority of lin-kv serves every key.",
            citation: GUIDE,
            new: |_| Box::new(Availability::default()),
        },
        Event::ELECTION_SAFETY,
        Event::LEADER_COMPLETENESS,
        Event::STATE_MACHINE_SAFETY,
        Event::APPLIED_IN_ORDER,
        Event::MONOTONIC_COMMIT,
    ];
    const DIGESTED_EVENTS: usize = 4;
    const METRICS: &'static [&'static str] = &[
        "server_messages",
        "service_requests",
        "host_dependent",
        "real_time_lag_ns",
        PARTIAL_OUTAGE,
        figures::MESSAGES_PER_OP,
        figures::STABLE_LATENCY[0].0,
        figures::STABLE_LATENCY[1].0,
        figures::STABLE_LATENCY[2].0,
        figures::STABLE_LATENCY[3].0,
        figures::STABLE,
        figures::STALE,
        figures::LOST,
        figures::NEVER_READ,
    ];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[
        ("server_messages", "messages between servers"),
        (figures::MESSAGES_PER_OP, "messages per operation"),
        (figures::STABLE_LATENCY[0].0, "median stable latency"),
        (figures::STABLE_LATENCY[3].0, "maximum stable latency"),
        (figures::STALE, "stale values"),
        (figures::LOST, "lost values"),
        ("real_time_lag_ns", "lag behind the real clock"),
    ];
    const RANKS: &'static [&'static str] = &["leader", "candidate", "follower"];

    type Bug = NoBugs;
    type Config = Config;
    type Role = Role;
    type Service = Api;
    type Message = Message;
    type Timer = Timer;
    type Record = Value;
    type Event = Event;

    fn uses(config: &Config) -> Option<Uses> {
        let uses = Uses::default()
            .on(Feature::Disk, &[Role::Server])
            .on(Feature::WallClock, &[Role::Server])
            .leader(&["leader"])
            .first_kinds(Message::KINDS.len(), 4, Node::DIGESTED_EVENTS);
        Some(if config.workload.is_none_or(Workload::has_keys) {
            uses.with(Feature::Keys)
        } else {
            uses
        })
    }

    fn boot(boot: Boot<'_, Node>, fx: &mut Fx<'_>) -> Node {
        match boot.role {
            Role::Server => Node::Server(Server::boot(boot.disk, fx)),
            Role::Client => Node::Client(Client::boot(fx)),
            Role::Service => Node::Service,
        }
    }

    fn step(&mut self, input: Input<Node>, fx: &mut Fx<'_>) {
        match (self, input) {
            (Node::Server(server), input) => server.step(input, fx),
            (Node::Client(client), input) => client.step(input, fx),
            (Node::Service, Input::Message { from, body: Message(_, request) }) => {
                let session = Session::current();
                let reply = session.services.borrow_mut().handle(&request, &mut |n| fx.pick(n));
                let to = session.route(&request.src).filter(|(to, _)| *to != fx.me());
                fx.count("service_requests", 1);
                if to.is_none_or(|(_, kind)| kind != Kind::Reply) {
                    session.count_internal_message();
                }
                fx.send(
                    to.map_or(from, |(to, _)| to),
                    Message(Kind::ServiceReply, request.reply(reply)),
                );
            }
            (Node::Service, _) => {}
        }
    }

    fn standing(&self) -> NodeStatus {
        if let Node::Server(server) = self { server.status } else { NodeStatus::NONE }
    }

    fn assess(_: &Config, run: &mut Assessment) {
        let session = Session::current();
        let was_killed =
            matches!(session.failure.get(), Some((Failure::Hung(_) | Failure::Flooded(_), _)));
        run.set_metric("host_dependent", u64::from(was_killed || session.is_real_time));
        if session.is_real_time {
            run.warn("not repeatable: the program ran in real time");
            run.set_metric("real_time_lag_ns", session.pacer.lag().0);
        }
        if session.pacer.lagged_badly(run.elapsed()) {
            run.warn("the simulation lagged far behind the real clock");
        }
        if session.nemesis.as_ref().is_some_and(|nemesis| nemesis.partitions.is_empty()) {
            run.warn("the run is too short for a partition");
        }
        session.first_error.get().inspect(|error| run.warn(error));
        if session.workload == Workload::LinKv {
            run.unchecked(&[VALID_HISTORY], "lin-kv is checked with `linearizable = true`");
        } else {
            run.unchecked(
                &["linearizable"],
                "this workload is checked with `valid_history = true`",
            );
        }
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}
