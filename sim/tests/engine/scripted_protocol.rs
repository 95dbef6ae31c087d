//! A test protocol whose behaviour is a table of rules: for each node and trigger, a list of
//! actions.
//!
//! Nodes emit an event for every input, with the local clock, so that tests can assert on the
//! trace.

use rehearsal_sim::bug::{BugInfo, PlantedBug};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::history::CallId;
use rehearsal_sim::invariant::{Cluster, Invariant, InvariantViolation, Monitor, ObservedEvent};
use rehearsal_sim::protocol::{
    Boot, ConnectionEvent, Input, Message as IsMessage, NodeId, NodeStatus, Protocol, Reachability,
    RecoveredRecord, RoleInfo,
};
use rehearsal_sim::service::{Operation, OperationParams, Outcome, Sequential, Service};
use rehearsal_sim::time::Span;
use rehearsal_sim::view::View;
use rehearsal_sim::{kinds, mutant};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub(crate) const SCRIPTED: Entry = Entry::of::<Scripted>();

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) enum Body {
    Ping(u32),
    Pong(u32),
    /// A message of this many bytes.
    Bulk(u32),
}
kinds!(Body { Ping, Pong, Bulk });
impl IsMessage for Body {
    fn size(&self) -> u32 {
        match self {
            Body::Bulk(bytes) => *bytes,
            _ => 64,
        }
    }
}

/// Two kinds of timer. They are declared out of alphabetical order, to show that names do not affect
/// the firing order.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
pub(crate) enum Timer {
    Zulu(u8),
    Alpha(u8),
}
kinds!(Timer { Zulu, Alpha });

/// The events that nodes emit. Tests read the fields only through their `Debug` text in the trace.
#[allow(dead_code)]
#[derive(Clone, Debug)]
pub(crate) enum Event {
    Booted {
        clock: u64,
        incarnation: u64,
        disk: Vec<u32>,
    },
    /// The node received a message.
    Heard {
        from: u32,
        body: Body,
        clock: u64,
    },
    /// A timer fired.
    Rang {
        bell: Timer,
        clock: u64,
    },
    Called {
        call: u64,
        clock: u64,
    },
    Refused {
        to: u32,
        kind: usize,
        clock: u64,
    },
    /// A numbered marker. The number 666 violates the invariant, and 999 makes its monitor panic.
    Said(u32),
    Picked(u64),
    /// The node booted from a disk with unreadable records.
    Found {
        torn: usize,
        damaged: usize,
    },
    Wall(u64),
    Connection(ConnectionEvent),
    Failed {
        lost: u64,
    },
}
kinds!(Event {
    Booted,
    Heard,
    Rang,
    Called,
    Said,
    Picked,
    Found,
    Wall,
    Failed,
    Refused,
    Connection
});

/// The trigger of a rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) enum On {
    /// Every boot.
    Boot,
    /// Only the boot of this incarnation, counted from 0.
    Incarnation(u64),
    Timer(Timer),
    Body(Body),
    Call,
    Refused,
    WriteFailed,
    Established,
    Stop,
}

/// An action that a rule performs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) enum Do {
    Send(u32, Body),
    SendSynced(u32, Body),
    Connect(u32),
    Close(u32),
    /// Occupies the processor for this many milliseconds.
    Work(u64),
    /// Emits a numbered marker, which tests look for in the trace.
    Mark(u32),
    MarkSynced(u32),
    /// Arms a timer to fire after this many milliseconds.
    Arm(Timer, u64),
    ArmRange(Timer, u64, u64),
    ArmSynced(Timer, u64),
    Disarm(Timer),
    Append(u32),
    Truncate(usize),
    Clear,
    Pick(u64),
    /// Emits the current wall-clock time.
    Wall,
    Count(u64),
    Gauge(i64),
    Level(u64),
    Share(u64),
    /// Replies to the oldest pending call.
    Reply,
    ReplyTwice,
    /// Replies to the call with this ID, even if it was made on another node.
    End(u64),
    ReplySynced,
    Fail,
    GiveUp,
    /// Becomes the leader of this term.
    Lead(u64),
    Follow(u64),
    Panic,
    /// Emits marker 1, or marker 666 if the planted bug is enabled.
    Decide,
    Exit,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Config {
    pub(crate) rules: Vec<(u32, On, Vec<Do>)>,
    pub(crate) needs_majority: bool,
}
impl rehearsal_sim::protocol::Config for Config {}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Server,
    Client,
}
impl rehearsal_sim::protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Server, RoleInfo::new("server", "servers", 3)),
        (Role::Client, RoleInfo::new("client", "clients", 3).called()),
    ];
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Op {
    Get(u64),
    Put(u64, u64),
}
impl Operation for Op {
    const KINDS: &'static [&'static str] = &["get", "put"];
    fn kind(&self) -> usize {
        matches!(self, Op::Put(..)).into()
    }
    fn object(&self) -> u64 {
        match self {
            Op::Get(key) | Op::Put(key, _) => *key,
        }
    }
}
/// A service with one register per key.
#[derive(Debug)]
pub(crate) struct Registers;
impl Service for Registers {
    type Operation = Op;
    type Reply = u64;
    type Model = Registers;
    fn compose(params: &OperationParams) -> Op {
        if params.kind == 0 { Op::Get(params.key) } else { Op::Put(params.key, params.serial) }
    }
}
impl Sequential for Registers {
    type Operation = Op;
    type Reply = u64;
    type State = u64;
    /// Scripted nodes always reply 7, so histories of reads are linearizable.
    fn initial() -> u64 {
        7
    }
    fn apply(state: &u64, operation: &Op) -> (u64, u64) {
        match operation {
            Op::Get(_) => (*state, *state),
            Op::Put(_, value) => (*value, *value),
        }
    }
    fn is_read(operation: &Op) -> bool {
        operation.kind() == 0
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    Seen,
    /// A bug that no code checks for.
    Never,
}
impl PlantedBug for Bug {
    const ALL: &'static [Bug] = &[Bug::Seen, Bug::Never];
    fn info(self) -> BugInfo {
        BugInfo {
            slug: "says-666",
            id: None,
            sentence: "a decision says what must not be said",
            source: "this test",
            property: "nothing_evil",
            hunt: None,
        }
    }
}

struct NothingEvil(Cluster);
impl Monitor<Event> for NothingEvil {
    fn read(&mut self, note: &ObservedEvent<'_, Event>) -> Result<(), InvariantViolation> {
        match note.event {
            Event::Said(666) => Err(InvariantViolation {
                message: format!("{} says 666", self.0.name(note.node)),
                nodes: vec![note.node],
            }),
            Event::Said(999) => panic!("the monitor itself is broken"),
            _ => Ok(()),
        }
    }
}

#[derive(Debug)]
pub(crate) struct Scripted {
    calls: Vec<CallId>,
    status: NodeStatus,
    heard: u64,
}

impl Protocol for Scripted {
    const NAME: &'static str = "puppet";
    const SUMMARY: &'static str = "does what it is told";
    const INVARIANTS: &'static [Invariant<Event>] = &[Invariant {
        name: "nothing_evil",
        sentence: "nobody says 666",
        citation: "Revelation 13:18",
        new: |cluster| Box::new(NothingEvil(cluster.clone())),
    }];
    type Bug = Bug;
    type Config = Config;
    type Role = Role;
    type Service = Registers;
    type Message = Body;
    type Timer = Timer;
    type Record = u32;
    type Event = Event;

    fn boot(boot: Boot<'_, Scripted>, fx: &mut Effects<'_, Scripted>) -> Scripted {
        let value = |record: &RecoveredRecord<u32>| match record {
            RecoveredRecord::Intact(value) => Some(*value),
            RecoveredRecord::Torn | RecoveredRecord::Damaged => None,
        };
        let disk = boot.disk.iter().filter_map(value).collect();
        let count = |what| boot.disk.iter().filter(|record| **record == what).count();
        let (torn, damaged) = (count(RecoveredRecord::Torn), count(RecoveredRecord::Damaged));
        let incarnation = fx.incarnation();
        fx.emit(Event::Booted { clock: fx.now().0, incarnation, disk });
        if torn + damaged > 0 {
            fx.emit(Event::Found { torn, damaged });
        }
        let mut node = Scripted { calls: Vec::new(), status: NodeStatus::NONE, heard: 0 };
        node.apply_rules(On::Boot, fx);
        node.apply_rules(On::Incarnation(incarnation), fx);
        node
    }

    fn step(&mut self, input: Input<Scripted>, fx: &mut Effects<'_, Scripted>) {
        let clock = fx.now().0;
        match input {
            Input::Message { from, body } => {
                self.heard += 1;
                fx.emit(Event::Heard { from: from.0, body, clock });
                self.apply_rules(On::Body(body), fx);
            }
            Input::Timer(bell) => {
                fx.emit(Event::Rang { bell, clock });
                self.apply_rules(On::Timer(bell), fx);
            }
            Input::Call { id, .. } => {
                fx.emit(Event::Called { call: id.0, clock });
                self.calls.push(id);
                self.apply_rules(On::Call, fx);
            }
            Input::Refused { to, kind, .. } => {
                fx.emit(Event::Refused { to: to.0, kind, clock });
                self.apply_rules(On::Refused, fx);
            }
            Input::WriteFailed { lost } => {
                fx.emit(Event::Failed { lost });
                self.apply_rules(On::WriteFailed, fx);
            }
        }
    }

    fn connection(&mut self, _: NodeId, event: ConnectionEvent, fx: &mut Effects<'_, Scripted>) {
        fx.emit(Event::Connection(event));
        if event == ConnectionEvent::Established {
            self.apply_rules(On::Established, fx);
        }
    }

    /// Handles SIGTERM. Without an `On::Stop` rule, the node exits immediately.
    fn stop(&mut self, fx: &mut Effects<'_, Scripted>) {
        let me = fx.me().0;
        if fx.config().rules.iter().any(|(node, on, _)| (*node, *on) == (me, On::Stop)) {
            self.apply_rules(On::Stop, fx);
        } else {
            fx.exit("SIGTERM");
        }
    }

    /// A node is healthy unless its latest role change was `Do::Follow(0)`.
    fn is_healthy(&self) -> bool {
        self.status != NodeStatus { rank: "follower", epoch: 0 }
    }

    fn standing(&self) -> NodeStatus {
        self.status
    }

    fn view(&self, view: &mut View) {
        view.field("heard", self.heard);
        view.log("calls", 0, self.calls.iter().map(|call| call.0.to_string()), 1);
    }

    fn missing_quorum(reach: &Reachability<'_, Scripted>) -> Option<String> {
        reach.config.needs_majority.then(|| reach.missing_majority(Role::Server)).flatten()
    }
}

impl Scripted {
    fn apply_rules(&mut self, on: On, fx: &mut Effects<'_, Scripted>) {
        let me = fx.me().0;
        let config = fx.config();
        for (_, _, actions) in
            config.rules.iter().filter(|(node, when, _)| (*node, *when) == (me, on))
        {
            for action in actions {
                self.perform(*action, fx);
            }
        }
    }

    fn perform(&mut self, action: Do, fx: &mut Effects<'_, Scripted>) {
        let call = self.calls.first().copied();
        match action {
            Do::Send(to, body) => fx.send(NodeId(to), body),
            Do::SendSynced(to, body) => fx.send_synced(NodeId(to), body),
            Do::Connect(peer) => fx.connect(NodeId(peer)),
            Do::Close(peer) => fx.close(NodeId(peer)),
            Do::Work(ms) => fx.work(Span::millis(ms)),
            Do::Mark(what) => fx.emit(Event::Said(what)),
            Do::MarkSynced(what) => fx.emit_synced(Event::Said(what)),
            Do::Arm(bell, after) => fx.arm(bell, Span(after.saturating_mul(1_000_000))),
            Do::ArmRange(bell, lo, hi) => fx.arm(bell, Span::millis(lo)..Span::millis(hi)),
            Do::ArmSynced(bell, after) => fx.arm_synced(bell, Span::millis(after)),
            Do::Disarm(bell) => fx.disarm(bell),
            Do::Append(value) => fx.append(value),
            Do::Truncate(keep) => fx.truncate(keep),
            Do::Clear => fx.rewrite(Vec::new()),
            Do::Pick(n) => {
                let picked = fx.pick(n);
                fx.emit(Event::Picked(picked));
            }
            Do::Wall => {
                let wall = fx.wall().0;
                fx.emit(Event::Wall(wall));
            }
            Do::Count(by) => fx.count("things", by),
            Do::Gauge(value) => fx.gauge("depth", value),
            Do::Level(value) => fx.level("busy", value),
            Do::Share(by) => fx.count_per_node("served", by),
            Do::Lead(epoch) => self.status = NodeStatus { rank: "leader", epoch },
            Do::Follow(epoch) => self.status = NodeStatus { rank: "follower", epoch },
            Do::Panic => panic!("told to panic"),
            Do::Decide => fx.emit(Event::Said(mutant!(fx, Bug::Seen, 1, 666))),
            Do::Exit => fx.exit("told to end"),
            Do::End(call) => fx.reply(CallId(call), 7),
            Do::ReplyTwice => {
                fx.reply(call.expect("a call is open"), 7);
                fx.reply(call.expect("a call is open"), Outcome::Unknown);
                self.calls.clear();
            }
            Do::Reply | Do::ReplySynced | Do::Fail | Do::GiveUp => {
                let Some(call) = call else { return };
                self.calls.remove(0);
                match action {
                    Do::Reply => fx.reply(call, 7),
                    Do::ReplySynced => fx.reply_synced(call, 7),
                    Do::Fail => fx.reply(call, Outcome::Failed),
                    _ => fx.reply(call, Outcome::Unknown),
                }
            }
        }
    }
}
