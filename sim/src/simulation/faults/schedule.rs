//! Schedules fault occurrences: at a fixed time, repeatedly, or on a trigger.

use std::sync::Arc;

use crate::distribution::Sampler;
use crate::plan::{Occurrence, PlannedFault, When};
use crate::protocol::NodeId;
use crate::random::{Purpose, Stream};
use crate::record::FaultScope;
use crate::simulation::Digest;
use crate::simulation::engine::Engine;
use crate::simulation::event::UntypedEvent;
use crate::simulation::network::MessageId;
use crate::time::{SimTime, Span};

/// The minimum gap between two occurrences of a repeating fault, in nanoseconds.
const MIN_GAP: u64 = 1_000;

/// The distributions of a planned fault, compiled once and shared by every seed.
#[derive(Debug)]
pub(crate) struct CompiledFault {
    /// The number that selects the fault's random streams. It is a hash of the fault's `Debug` text
    /// and its position among identical faults, so adding a different fault does not change it.
    key: u32,
    /// The gap between occurrences, or the delay after a trigger.
    delay: Option<Sampler>,
    /// The distributions of the fault's parameters, such as a latency.
    pub(super) samplers: Vec<Arc<Sampler>>,
}

impl CompiledFault {
    pub(crate) fn compile(faults: &[PlannedFault]) -> Vec<CompiledFault> {
        let duplicate_index =
            |index: usize| faults[..index].iter().filter(|f| **f == faults[index]).count();
        let compiled = |(index, planned): (usize, &PlannedFault)| CompiledFault {
            key: key(planned, duplicate_index(index) as u64),
            delay: match &planned.when {
                When::At(_) => None,
                When::Every { gap, .. } => Some(gap.compile_for_few_draws()),
                When::On(trigger) => Some(trigger.after.compile_for_few_draws()),
            },
            samplers: planned
                .fault
                .distributions()
                .into_iter()
                .map(|distribution| Arc::new(distribution.compile_for_few_draws()))
                .collect(),
        };
        faults.iter().enumerate().map(compiled).collect()
    }

    /// The number that selects the random streams of the `nth` occurrence. The numbers of
    /// consecutive occurrences are spread far apart.
    fn rng_key(&self, nth: u32) -> u32 {
        self.key.wrapping_add(nth.wrapping_mul(0x9E37_79B9))
    }
}

#[allow(clippy::cast_possible_truncation, reason = "half of a digest is enough of a name")]
fn key(planned: &PlannedFault, duplicate_index: u64) -> u32 {
    let mut digest = Digest::default();
    digest.text(&format!("{planned:?}"));
    digest.word(duplicate_index);
    digest.value() as u32
}

/// One occurrence of a planned fault.
#[derive(Debug)]
pub(crate) struct ScheduledFault {
    /// The fault's index in the plan.
    pub(super) fault: usize,
    /// The number of earlier occurrences of the same fault.
    pub(super) nth: u32,
    /// The node on which the trigger fired and, for a message, the node at the other end.
    pub(super) subject: Option<(NodeId, Option<NodeId>)>,
    /// The nodes that stay affected until the occurrence ends, even if their processes restart.
    pub(super) targets: Vec<NodeId>,
    /// The nodes that count as unavailable for fault budgets while the occurrence is active.
    pub(super) disabled: Vec<NodeId>,
    /// The occurrence's index in the run record, if it found a target.
    pub(super) record_index: Option<usize>,
    /// The index of the occurrence's `FaultBand`, while it is active.
    pub(super) band: Option<usize>,
    /// The scope and label of the trace row for the occurrence's end.
    pub(super) traced: Option<(Box<FaultScope>, String)>,
}

/// The state of the triggered faults and of the plan's stop condition.
#[derive(Debug, Default)]
pub(crate) struct Triggers {
    armed: Vec<Armed>,
    /// Whether the plan has any trigger or stop condition.
    pub(crate) is_set: bool,
    /// Whether sends and deliveries must be checked against the triggers.
    pub(crate) on_messages: bool,
    /// The number of events that have matched the stop condition.
    endings: u32,
    /// Whether the run was stopped on purpose, and not by a violation.
    pub(crate) ended: bool,
}

#[derive(Debug)]
struct Armed {
    fault: usize,
    /// The number of events that have matched the trigger.
    seen: u32,
    /// The number of occurrences that the trigger has caused.
    fired: u32,
}

impl Triggers {
    fn waits_for(&mut self, condition: &Occurrence) {
        self.is_set = true;
        self.on_messages |= condition.involves_message();
    }
}

/// An event that can trigger a fault or the stop condition.
enum TriggerEvent<'a> {
    Noted(usize),
    /// `kinds` has the message's kind, and its subtype or the kind again.
    Sent {
        kinds: [usize; 2],
        to: NodeId,
    },
    Delivered {
        kinds: [usize; 2],
        from: NodeId,
    },
    Rank(&'a str),
    SyncBegins,
}

impl TriggerEvent<'_> {
    /// Whether this event, on `node`, satisfies a trigger's condition.
    fn is(&self, condition: &Occurrence, node: NodeId) -> bool {
        let among = |nodes: &[NodeId], node: NodeId| nodes.is_empty() || nodes.contains(&node);
        match (self, condition) {
            (TriggerEvent::Noted(a), Occurrence::Noted { kind, on }) => {
                a == kind && among(on, node)
            }
            (TriggerEvent::Sent { kinds, to: b }, Occurrence::Sent { kind, from, to }) => {
                kinds.contains(kind) && among(from, node) && among(to, *b)
            }
            (
                TriggerEvent::Delivered { kinds, from: b },
                Occurrence::Delivered { kind, from, to },
            ) => kinds.contains(kind) && among(from, *b) && among(to, node),
            (TriggerEvent::Rank(a), Occurrence::Rank { rank, on }) => a == rank && among(on, node),
            (TriggerEvent::SyncBegins, Occurrence::SyncBegins { on }) => among(on, node),
            _ => false,
        }
    }

    fn peer(&self) -> Option<NodeId> {
        match self {
            TriggerEvent::Sent { to, .. } => Some(*to),
            TriggerEvent::Delivered { from, .. } => Some(*from),
            _ => None,
        }
    }
}

impl<'a> dyn Engine<'a> + '_ {
    /// Schedules the first occurrence of each timed fault, and arms the triggers.
    pub(in crate::simulation) fn schedule_faults(&mut self) {
        let plan = self.plan();
        for (fault, planned) in plan.faults.iter().enumerate() {
            match &planned.when {
                When::At(at) => self.schedule_occurrence(fault, 0, *at, None),
                When::Every { first, until, .. } => {
                    let at =
                        first.unwrap_or_else(|| SimTime::ZERO.after(self.sample_delay(fault, 0)));
                    if until.is_none_or(|until| at < until) {
                        self.schedule_occurrence(fault, 0, at, None);
                    }
                }
                When::On(trigger) => {
                    let triggers = &mut self.faults_mut().triggers;
                    triggers.waits_for(&trigger.occurrence);
                    triggers.armed.push(Armed { fault, seen: 0, fired: 0 });
                }
            }
        }
        if let Some(ending) = &plan.ends_on {
            self.faults_mut().triggers.waits_for(&ending.occurrence);
        }
    }

    /// Schedules the occurrence after the `nth`, if the fault repeats and has not reached its
    /// limits.
    pub(super) fn schedule_next(&mut self, fault: usize, nth: u32) {
        let plan = self.plan();
        let When::Every { times, until, .. } = &plan.faults[fault].when else { return };
        let fired = nth + 1;
        let at = self.now().after(self.sample_delay(fault, fired));
        if times.is_none_or(|times| fired < times) && until.is_none_or(|until| at < until) {
            self.schedule_occurrence(fault, fired, at, None);
        }
    }

    fn schedule_occurrence(
        &mut self,
        fault: usize,
        nth: u32,
        at: SimTime,
        subject: Option<(NodeId, Option<NodeId>)>,
    ) {
        let healed = self.plan().heal.is_some_and(|heal| at >= heal);
        if healed && !self.plan().faults[fault].fault.repairs() {
            return;
        }
        let number = u32::try_from(self.faults().occurrences.len())
            .expect("fewer than 2^32 fault occurrences");
        let (targets, disabled, traced) = (Vec::new(), Vec::new(), None);
        let occurrence = ScheduledFault {
            fault,
            nth,
            subject,
            targets,
            disabled,
            record_index: None,
            band: None,
            traced,
        };
        self.faults_mut().occurrences.push(occurrence);
        self.schedule(at, UntypedEvent::FaultBegins(number));
        if subject.is_some() {
            self.env_mut().causes(|causes| causes.on_trigger(number));
        }
    }

    /// The random stream of one occurrence. Its first number determines the occurrence's time, and
    /// later numbers determine its other choices.
    fn rng(&self, fault: usize, nth: u32) -> Stream {
        Stream::new(self.env().seed, Purpose::Fault, self.env().compiled.faults[fault].rng_key(nth))
    }

    /// The number that selects an occurrence's random streams.
    pub(super) fn rng_key_of(&self, occurrence: usize) -> u32 {
        let ScheduledFault { fault, nth, .. } = self.faults().occurrences[occurrence];
        self.env().compiled.faults[fault].rng_key(nth)
    }

    /// Samples the delay before the `nth` occurrence of a fault.
    fn sample_delay(&self, fault: usize, nth: u32) -> Span {
        let Some(delay) = &self.env().compiled.faults[fault].delay else { return Span::ZERO };
        let span = delay.draw(self.rng(fault, nth).next_u64());
        let is_repeated = matches!(self.plan().faults[fault].when, When::Every { .. });
        Span(if is_repeated { span.max(MIN_GAP) } else { span })
    }

    /// The random stream for an occurrence's choices other than its time, such as its targets.
    pub(super) fn choices(&self, occurrence: usize) -> Stream {
        let ScheduledFault { fault, nth, .. } = self.faults().occurrences[occurrence];
        let mut rng = self.rng(fault, nth);
        rng.skip();
        rng
    }

    /// Schedules the faults that an event triggers, and stops the run if it meets the stop
    /// condition.
    fn check_triggers(&mut self, event: &TriggerEvent<'_>, node: NodeId) {
        let (plan, now) = (self.plan(), self.now());
        if let Some(ending) = plan.ends_on.as_ref().filter(|end| event.is(&end.occurrence, node)) {
            let env = self.env_mut();
            let triggers = &mut env.faults.triggers;
            triggers.endings = triggers.endings.saturating_add(1);
            triggers.ended |= triggers.endings >= ending.nth;
            env.stopped |= triggers.ended;
        }
        for index in 0..self.faults().triggers.armed.len() {
            let armed = &mut self.faults_mut().triggers.armed[index];
            let fault = armed.fault;
            let When::On(trigger) = &plan.faults[fault].when else { continue };
            let in_time = now >= trigger.from && trigger.until.is_none_or(|until| now < until);
            if armed.fired >= trigger.times || !in_time || !event.is(&trigger.occurrence, node) {
                continue;
            }
            armed.seen = armed.seen.saturating_add(1);
            if armed.seen < trigger.nth {
                continue;
            }
            let nth = armed.fired;
            armed.fired += 1;
            let at = now.after(self.sample_delay(fault, nth));
            self.schedule_occurrence(fault, nth, at, Some((node, event.peer())));
        }
    }

    /// Checks the triggers after a node has emitted a protocol event.
    #[cold]
    pub(in crate::simulation) fn on_protocol_event(&mut self, kind: usize, node: NodeId) {
        self.check_triggers(&TriggerEvent::Noted(kind), node);
    }

    #[cold]
    pub(in crate::simulation) fn message_sent(&mut self, msg_id: MessageId) {
        let kinds = [msg_id.kind(), self.env().selector(msg_id.kind(), msg_id.subtype())];
        self.check_triggers(&TriggerEvent::Sent { kinds, to: msg_id.to() }, msg_id.from());
    }

    #[cold]
    pub(in crate::simulation) fn message_delivered(&mut self, msg_id: MessageId) {
        let kinds = [msg_id.kind(), self.env().selector(msg_id.kind(), msg_id.subtype())];
        self.check_triggers(&TriggerEvent::Delivered { kinds, from: msg_id.from() }, msg_id.to());
    }

    /// Checks the triggers after a node has changed its role.
    #[cold]
    pub(in crate::simulation) fn on_role_change(&mut self, rank: &str, node: NodeId) {
        self.check_triggers(&TriggerEvent::Rank(rank), node);
    }

    /// Checks the triggers after a node's disk has begun a sync.
    #[cold]
    pub(in crate::simulation) fn sync_began(&mut self, node: NodeId) {
        self.check_triggers(&TriggerEvent::SyncBegins, node);
    }
}
