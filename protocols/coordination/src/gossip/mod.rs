//! Epidemic dissemination and failure detection. Every node spreads rumours and runs one failure
//! detector. The two are independent, and either can be disabled.

mod bugs;
mod config;
mod coverage;
mod detection;
mod heartbeats;
mod membership;
mod rumours;
mod topology;

use std::fmt;
use std::sync::Arc;

use rehearsal_protocols_common::swim::{self, Swim};
use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::authoring::{Checks, Peer};
use rehearsal_sim::effects::Effects;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{self, Boot, Input, NodeId, NodeStatus, Probe, Protocol};
use rehearsal_sim::time::LocalTime;
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::{declare, kinds};

use self::config::{Config, DetectorKind};
use self::heartbeats::Heartbeats;
use self::membership::{Membership, SwimHost};
use self::rumours::{RumourSet, Rumours};

type Fx<'a> = Effects<'a, Gossip>;

#[derive(Clone)]
pub(crate) enum Message {
    Swim(swim::Message),
    Heartbeat,
    Push(RumourSet),
    Pull,
    /// The answer to a push: which of its rumours the receiver needed.
    Feedback {
        needed: RumourSet,
        redundant: RumourSet,
    },
    Flood {
        rumours: RumourSet,
        hops: u32,
    },
}
kinds!(Message { in Swim(swim::Message), Heartbeat, Push, Pull, Feedback, Flood });

impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |set: &RumourSet| Vec::from_iter(rumours::members(*set));
        match self {
            Message::Swim(message) => message.fmt(f),
            Message::Heartbeat => f.write_str("Heartbeat"),
            Message::Push(rumours) => write!(f, "Push({:?})", list(rumours)),
            Message::Pull => f.write_str("Pull"),
            Message::Feedback { needed, .. } => write!(f, "Feedback(needed {:?})", list(needed)),
            Message::Flood { rumours, hops } => write!(f, "Flood({:?}, hop {hops})", list(rumours)),
        }
    }
}

impl protocol::Message for Message {
    fn size(&self) -> u32 {
        if let Message::Swim(message) = self { message.size() } else { 64 }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Timer {
    Swim(swim::Timer),
    Heartbeat,
    Deadline(NodeId),
    Round,
    Originate(u32),
}
kinds!(Timer { in Swim(swim::Timer), Heartbeat, Deadline, Round, Originate });

#[derive(Debug)]
pub(crate) enum Event {
    Restarted,
    Originated(u32),
    Delivered(u32),
    /// The node sent its heartbeats. It had sent the previous ones at `previous`.
    HeartbeatsSent {
        previous: LocalTime,
    },
    /// SWIM suspects a peer, which has at least `until` to refute.
    Suspected {
        peer: NodeId,
        until: LocalTime,
    },
    SuspicionTimerSet {
        peer: NodeId,
        expires: LocalTime,
    },
    MarkedDown(NodeId),
    MarkedUp(NodeId),
}
kinds!(Event {
    Restarted,
    Originated,
    Delivered,
    HeartbeatsSent,
    Suspected,
    SuspicionTimerSet,
    MarkedDown,
    MarkedUp
});

#[derive(Debug)]
enum Detection {
    None,
    Heartbeats(Heartbeats),
    Swim(Box<Swim>),
}

#[derive(Debug)]
pub(crate) struct Gossip {
    rumours: Rumours,
    membership: Membership,
    detection: Detection,
}

impl Protocol for Gossip {
    declare!(
        "gossip",
        "Rumour spreading, SWIM membership, and timeout and phi-accrual failure detectors.",
        Config = Config,
        Message = Message,
        Timer = Timer,
        Event = Event,
        Bug = bugs::Bug;
        INVARIANTS = &[coverage::DELIVERED_ONCE, detection::TIME_TO_REFUTE]
    );
    const CHECKS: Option<fn(&mut Checks<Self>)> = Some(heartbeats::register_check);
    const RANKS: &'static [&'static str] = &["susceptible", "infective", "removed"];
    const METRICS: &'static [&'static str] = &[
        "deliveries",
        "uninformed",
        "rumours_sent",
        "spread_ns",
        "rounds",
        "hops_max",
        "latency_p50_ns",
        "latency_p99_ns",
        "detections",
        "detection_mean_ns",
        "detection_max_ns",
        "false_positives",
        "undetected",
        "wrongly_down",
        "heartbeats",
        "timeouts",
        "silence_total_ms",
        "silence_mean_ms",
        "probes",
        "probes_failed",
    ];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[
        ("rounds", "rounds to spread"),
        ("uninformed", "missed deliveries"),
        ("rumours_sent", "rumours sent"),
        ("detection_mean_ns", "mean detection time"),
        ("false_positives", "false positives"),
        ("undetected", "undetected crashes"),
    ];
    const PROBES: &'static [Probe] = &[
        Probe { name: "suspicion_refuted", sentence: "a suspected member proved that it is alive" },
        Probe { name: "member_returned", sentence: "a member that was marked down came back" },
    ];

    fn uses(config: &Self::Config) -> Option<Uses> {
        let uses = Uses::default();
        Some(if config.rumours > 0 { uses.with(Feature::WallClock) } else { uses })
    }

    fn boot(_: Boot<'_, Self>, fx: &mut Fx<'_>) -> Self {
        let (me, restarts, config) = (fx.me(), fx.incarnation(), fx.config());
        if restarts > 0 {
            fx.emit(Event::Restarted);
        }
        let count = u32::try_from(fx.all(Peer).count()).expect("node IDs have 32 bits");
        let lane: Arc<str> = "cluster".into();
        let mut membership = Membership::new(count, lane.clone());
        let detection = if config.detector == DetectorKind::None {
            Detection::None
        } else if config.detector.is_swim() {
            let host = &mut SwimHost { membership: &mut membership, fx };
            Detection::Swim(Box::new(Swim::new(
                me,
                count,
                restarts,
                &config.effective_swim(),
                host,
            )))
        } else {
            Detection::Heartbeats(Heartbeats::new(count, fx))
        };
        Gossip { rumours: Rumours::new(count, lane, fx), membership, detection }
    }

    fn step(&mut self, input: Input<Self>, fx: &mut Fx<'_>) {
        let membership = &mut self.membership;
        match (input, &mut self.detection) {
            (Input::Message { from, body: Message::Swim(message) }, Detection::Swim(swim)) => {
                swim.receive(from, message, &mut SwimHost { membership, fx });
            }
            (Input::Timer(Timer::Swim(timer)), Detection::Swim(swim)) => {
                swim.timer(timer, &mut SwimHost { membership, fx });
            }
            (Input::Message { from, body: Message::Heartbeat }, Detection::Heartbeats(beats)) => {
                beats.receive(from, membership, fx);
            }
            (Input::Timer(Timer::Heartbeat), Detection::Heartbeats(beats)) => beats.send(fx),
            (Input::Timer(Timer::Deadline(peer)), Detection::Heartbeats(beats)) => {
                beats.expire(peer, membership, fx);
            }
            (input, _) => self.rumours.step(&input, fx),
        }
    }

    fn standing(&self) -> NodeStatus {
        NodeStatus { rank: self.rumours.status(), epoch: 0 }
    }

    fn view(&self, view: &mut View) {
        self.rumours.view(view);
        self.membership.view(view);
    }

    fn assess(config: &Config, run: &mut Assessment) {
        run.needs_role("peer");
        let [spread, silence, timeouts] = ["spread_ns", "silence_total_ms", "timeouts"]
            .map(|name| run.metric(name).unsigned_abs());
        // Anti-entropy never gives up on a rumour, so one that a node lacks is still spreading.
        let unfinished =
            if config.stop_after == 0 { run.metric("unfinished_spread_ns") } else { 0 };
        run.set_metric("rounds", spread.max(unfinished.unsigned_abs()).div_ceil(config.round.0));
        run.set_metric("silence_mean_ms", silence / timeouts.max(1));
        run.scheduled("rumours", (0..config.rumours).map(|rumour| config.start_of(rumour)));
        if config.rumours == 0 {
            run.unchecked(&["rounds", "uninformed", "rumours_sent"], "there are no rumours");
        } else if config.spread == config::Spread::Flood {
            run.unchecked(&["rounds"], "flooding has no rounds");
        } else if run.metric("deliveries") == 0 {
            run.unchecked(&["rounds"], "no rumour was delivered");
        }
        if config.detector.is_swim() {
            run.unchecked(&["completeness"], "SWIM sends no heartbeats");
        }
        if run.metric("detections") == 0 {
            run.unchecked(&["detection_mean_ns", "detection_max_ns"], "no crash was detected");
        }
        if config.detector == DetectorKind::None {
            run.unchecked(
                &["false_positives", "undetected", "wrongly_down"],
                "there is no detector",
            );
        }
        run.warn_metric("uninformed", "missed deliveries");
        run.warn_fault_metric("false_positives", "false positives");
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}
