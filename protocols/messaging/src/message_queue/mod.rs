//! A message queue with at-least-once delivery, modelled on an Amazon SQS standard queue.
//!
//! A delivered message is hidden for the visibility timeout. Unless its consumer deletes it in that
//! time, it is delivered again, and after too many deliveries it moves to the dead-letter queue.

mod broker;
mod bugs;
mod checks;
mod config;
mod consumer;
mod delivery;
mod service;

use rehearsal_protocols_common::disk::missing_server;
use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::authoring::{Checks, Received, Requests, Retry, Rpc, recover};
use rehearsal_sim::effects::Effects;
use rehearsal_sim::history::CallId;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, ConnectionEvent, Input, NodeId, Protocol, Reachability, RoleInfo,
};
use rehearsal_sim::sorted::SortedSet;
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::{declare, kinds, message};

use self::broker::Broker;
use self::consumer::Consumer;

type Fx<'a> = Effects<'a, MessageQueue>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Broker,
    Producer,
    Consumer,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Broker, RoleInfo::new("broker", "brokers", 1)),
        (Role::Producer, RoleInfo::new("producer", "producers", 1).called()),
        (Role::Consumer, RoleInfo::new("consumer", "consumers", 2)),
    ];
}

/// A queued message. IDs increase in the order of the workload's calls.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Item {
    id: u64,
    key: u64,
    created: LocalTime,
    is_poison: bool,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Message {
    Send(Item),
    /// A poll for one message, with its wait time.
    Receive(Span),
    Deliver(Item),
    /// The consumer's acknowledgement.
    Delete(u64),
    Done,
    /// The response to a poll that found no message in its wait time.
    Empty,
}
message!(Message { Send, Receive, Deliver, Delete, Done, Empty });

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Timer {
    Retry(Retry),
    VisibilityTimeout(u64),
    /// On a broker, this consumer's poll expires. On a consumer, the next poll of this broker is due.
    Poll(NodeId),
    Processed,
}
kinds!(Timer { in Retry(Retry), VisibilityTimeout, Poll, Processed });

#[derive(Debug)]
pub(crate) enum Event {
    /// The producer has received the broker's confirmation.
    Accepted {
        id: u64,
        broker: NodeId,
    },
    Delivered(u64),
    Processed {
        id: u64,
        key: u64,
    },
    /// The broker has dropped the message from memory.
    Removed(u64),
    /// The broker has confirmed a consumer's deletion.
    Deleted(u64),
    DeadLettered(u64),
    /// The messages that a broker found on disk, including dead letters.
    Recovered(SortedSet<u64>),
}
kinds!(Event { Accepted, Delivered, Processed, Removed, Deleted, DeadLettered, Recovered });

#[derive(Debug)]
pub(crate) enum MessageQueue {
    Broker(Broker),
    Producer(Requests<Message, (CallId, u64)>),
    Consumer(Consumer),
}

impl Protocol for MessageQueue {
    declare!(
        "message-queue",
        "A queue with acknowledgements, visibility timeouts, redelivery limits and a dead-letter queue.",
        Config = config::Config,
        Role = Role,
        Service = service::SendMessage,
        Message = Rpc<Message>,
        Timer = Timer,
        Record = broker::Record,
        Event = Event,
        Bug = bugs::Bug;
        INVARIANTS = &[delivery::AT_LEAST_ONCE]
    );
    const CHECKS: Option<fn(&mut Checks<Self>)> = Some(checks::register);
    const IS_CONNECTED: bool = true;
    const USES_CONNECTIONS: bool = true;
    const METRICS: &'static [&'static str] = &[
        "sent",
        "accepted",
        "deliveries",
        "processed",
        "processed_again",
        "processed_out_of_order",
        "redeliveries",
        "dead_letters",
        "backlog_max",
        "latency_p50_ns",
        "latency_p99_ns",
    ];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[
        ("accepted", "messages accepted"),
        ("processed", "times processed"),
        ("processed_again", "duplicates"),
        ("processed_out_of_order", "out of key order"),
        ("redeliveries", "redeliveries"),
        ("dead_letters", "dead letters"),
        ("backlog_max", "largest backlog"),
    ];

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(
            Uses::default()
                .on(Feature::Disk, &[Role::Broker])
                .on(Feature::WallClock, &[Role::Producer, Role::Consumer])
                .with(Feature::Keys),
        )
    }

    fn boot(boot: Boot<'_, Self>, fx: &mut Fx<'_>) -> Self {
        match boot.role {
            Role::Broker => Self::Broker(Broker::new(&recover(boot.disk, fx), fx)),
            Role::Producer => Self::Producer(Requests::new()),
            Role::Consumer => Self::Consumer(Consumer::new(fx)),
        }
    }

    fn step(&mut self, input: Input<Self>, fx: &mut Fx<'_>) {
        match self {
            Self::Broker(broker) => broker.step(&input, fx),
            Self::Consumer(consumer) => consumer.step(input, fx),
            Self::Producer(requests) => match requests.receive(input, fx) {
                Received::Call(call, service::SendMessage { id, key }) => {
                    let is_poison = fx.config().poison.hits(fx.pick(u64::MAX));
                    let broker = fx.pick(fx.all(Role::Broker).count() as u64);
                    let broker = fx.all(Role::Broker).find(|node| u64::from(node.0) == broker);
                    let item = Item { id, key, created: fx.wall(), is_poison };
                    fx.count("sent", 1);
                    requests.send(broker, 1, Message::Send(item), (call, id), fx);
                }
                Received::Quorum((call, id), brokers) => {
                    for broker in brokers.into_keys() {
                        fx.emit(Event::Accepted { id, broker });
                    }
                    fx.count("accepted", 1);
                    fx.reply(call, ());
                }
                _ => {}
            },
        }
    }

    fn connection(&mut self, peer: NodeId, event: ConnectionEvent, fx: &mut Fx<'_>) {
        match self {
            _ if event == ConnectionEvent::Established => {}
            Self::Broker(broker) => broker.end_poll(peer, fx),
            Self::Consumer(consumer) => consumer.disconnected(peer, fx),
            Self::Producer(_) => {}
        }
    }

    fn stop(&mut self, fx: &mut Fx<'_>) {
        if let Self::Consumer(consumer) = self { consumer.stop(fx) } else { fx.exit("SIGTERM") }
    }

    fn view(&self, view: &mut View) {
        match self {
            Self::Broker(broker) => broker.view(view),
            Self::Consumer(consumer) => consumer.view(view),
            Self::Producer(_) => {}
        }
    }

    fn missing_quorum(reach: &Reachability<'_, Self>) -> Option<String> {
        missing_server(reach, Role::Broker)
    }

    fn assess(config: &config::Config, run: &mut Assessment) {
        run.accepts_any_reply();
        run.warn_metric("dead_letters", "messages in the dead-letter queue");
        run.warn_metric("processed_again", "duplicates processed");
        let sent = run.metric("sent").unsigned_abs();
        let processed = (run.metric("processed") - run.metric("processed_again")).unsigned_abs();
        let reason = "too many messages were never processed to measure this percentile";
        crate::kafka::checks::exclude_missing(run, sent.saturating_sub(processed), sent, reason);
        let has_stalled = delivery::has_stalled(config, run);
        run.output().distinct = processed;
        run.output().reader = Some("consumer");
        run.output().open_partitions.extend(has_stalled.then_some(0));
        if run.metric("processed") == 0 {
            run.warn("no message was processed");
            run.lower_bound(
                &["processed_again", "processed_out_of_order"],
                "no message was processed",
            );
        } else if has_stalled {
            run.warn("messages were waiting at the end, but no consumer was receiving them");
        }
        if run.metric("deliveries") == 0 {
            run.unchecked(&["redeliveries", "dead_letters"], "no message was delivered");
        } else if config.max_receive_count == 0 {
            run.lower_bound(&["dead_letters"], "there is no dead-letter queue");
        }
        if run.metric("backlog_max") == 0 {
            run.unchecked(&["backlog_max"], "no message reached the queue");
        }
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}
