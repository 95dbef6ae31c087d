//! A test protocol that keeps the engine busy with random choices, timers, disk writes and synced
//! effects.
//!
//! Servers gossip, write a log and become leader at random. Clients send each call to a random
//! server, and retry until they get a reply.

use std::collections::BTreeSet;

use rehearsal_sim::bug::NoBugs;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::history::CallId;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::kinds;
use rehearsal_sim::protocol::{Boot, Input, Message, NoConfig, NodeId, NodeStatus, Protocol};
use rehearsal_sim::time::Span;

use crate::scripted_protocol::{Registers, Role};

pub(crate) const BUSY: Entry = Entry::of::<Busy>();

#[derive(Clone, Copy, Debug)]
pub(crate) enum Payload {
    /// A gossip message, with the number of times that it is still to be forwarded.
    Rumour(u32),
    Ask(CallId),
    Answer(CallId),
}
kinds!(Payload { Rumour, Ask, Answer });
impl Message for Payload {}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Timer {
    Morning,
    Patience,
}
kinds!(Timer { Morning, Patience });

/// The events that nodes emit. Their fields are read only through their `Debug` text.
#[allow(dead_code)]
#[derive(Debug)]
pub(crate) enum Event {
    Written(u64),
    Boots(usize),
}
kinds!(Event { Written, Boots });

#[derive(Debug)]
pub(crate) struct Busy {
    role: Role,
    log: u64,
    epoch: u64,
    leads: bool,
    pending: BTreeSet<CallId>,
}

type Fx<'a> = Effects<'a, Busy>;

impl Protocol for Busy {
    const NAME: &'static str = "town";
    const SUMMARY: &'static str = "is never quiet";
    const INVARIANTS: &'static [Invariant<Event>] = &[];
    type Bug = NoBugs;
    type Config = NoConfig;
    type Role = Role;
    type Service = Registers;
    type Message = Payload;
    type Timer = Timer;
    type Record = u64;
    type Event = Event;

    fn boot(boot: Boot<'_, Busy>, fx: &mut Fx<'_>) -> Busy {
        fx.emit(Event::Boots(boot.disk.len()));
        let log = boot.disk.len() as u64;
        if boot.role == Role::Server {
            fx.arm(Timer::Morning, Span::ZERO..Span::millis(50));
            fx.send(fx.me(), Payload::Rumour(1));
        }
        Busy {
            role: boot.role,
            log,
            epoch: fx.incarnation(),
            leads: false,
            pending: BTreeSet::new(),
        }
    }

    fn step(&mut self, input: Input<Busy>, fx: &mut Fx<'_>) {
        match input {
            Input::Timer(Timer::Morning) => {
                fx.arm(Timer::Morning, Span::millis(5)..Span::millis(40));
                self.leads = fx.pick(3) == 0;
                self.epoch += u64::from(self.leads);
                fx.gauge("epoch", i64::try_from(self.epoch).unwrap());
                self.gossip(3, fx);
            }
            Input::Timer(Timer::Patience) => {
                let pending: Vec<CallId> = self.pending.iter().copied().collect();
                for call in pending {
                    self.send_request(call, fx);
                }
            }
            Input::Call { id, .. } => {
                self.pending.insert(id);
                self.send_request(id, fx);
            }
            Input::WriteFailed { .. } => {}
            Input::Message { from, body } => self.receive(from, body, fx),
            Input::Refused { .. } => {}
        }
    }

    fn standing(&self) -> NodeStatus {
        match (self.role, self.leads) {
            (Role::Client, _) => NodeStatus::NONE,
            (_, true) => NodeStatus { rank: "leader", epoch: self.epoch },
            (_, false) => NodeStatus { rank: "follower", epoch: self.epoch },
        }
    }
}

impl Busy {
    fn gossip(&mut self, times: u32, fx: &mut Fx<'_>) {
        let servers: Vec<NodeId> = fx.all(Role::Server).collect();
        let server = usize::try_from(fx.pick(servers.len() as u64)).unwrap();
        self.write(fx);
        fx.send_synced(servers[server], Payload::Rumour(times));
    }

    fn write(&mut self, fx: &mut Fx<'_>) {
        self.log += 1;
        if self.log > 50 {
            self.log = 2;
            fx.rewrite(vec![1, 2]);
        } else if fx.pick(9) == 0 {
            self.log = self.log.min(5);
            fx.truncate(usize::try_from(self.log).unwrap());
        } else {
            fx.append(self.log);
        }
        fx.emit_synced(Event::Written(self.log));
        fx.count("writes", 1);
    }

    fn send_request(&mut self, call: CallId, fx: &mut Fx<'_>) {
        let servers: Vec<NodeId> = fx.all(Role::Server).collect();
        let Some(last) = servers.len().checked_sub(1) else {
            self.pending.remove(&call);
            fx.reply(call, 0);
            return;
        };
        let server = usize::try_from(fx.pick(last as u64 + 1)).unwrap();
        fx.send(servers[server], Payload::Ask(call));
        fx.arm(Timer::Patience, Span::millis(20)..Span::millis(60));
    }

    fn receive(&mut self, from: NodeId, payload: Payload, fx: &mut Fx<'_>) {
        match payload {
            Payload::Rumour(0) => fx.disarm(Timer::Patience),
            Payload::Rumour(times) => self.gossip(times - 1, fx),
            Payload::Ask(call) => {
                self.write(fx);
                fx.send_synced(from, Payload::Answer(call));
            }
            Payload::Answer(call) => {
                if self.pending.remove(&call) {
                    fx.reply(call, 7);
                }
                if self.pending.is_empty() {
                    fx.disarm(Timer::Patience);
                }
            }
        }
    }
}
