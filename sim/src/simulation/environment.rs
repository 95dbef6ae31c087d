//! The state of a run outside its nodes: time, network, workload, faults, counters, digest and
//! trace. None of it depends on the protocol's types.

use std::borrow::Cow;
use std::fmt::Debug;
use std::sync::Arc;

use super::Digest;
use super::causes::Causes;
use super::checksum::Checksum;
use super::component_series::ComponentSeriesSet;
use super::held_messages::HeldMessages;
use super::littles_law::LittlesLawCheck;
use super::message_text::{MessageText, TracedMessage};
use super::named_counters::NamedCounters;
use super::network::{MessageId, Network};
use super::node_metrics::NodeMetrics;
use super::operation_log::OperationLog;
use super::run::PROGRESS_INTERVAL;
use super::trace::Tracer;
use super::transport::Transport;
use super::work::{BusyTimes, OutputLog};
use super::workload::Workload;
use super::{CompiledPlan, Faults};
use crate::node_id::{with_names, write_with_names};
use crate::plan::{Plan, RunOptions};
use crate::protocol::{Message, NodeId, NodeStatus, Probe};
use crate::random::{Keyed, Seed};
use crate::record::{
    Detail, DropReason, FaultBand, FaultOccurrence, Health, MessageCounts, NodeFault, RowKind,
    StatusChange, Violation, ViolationKind, Wait,
};
use crate::time::SimTime;
use crate::uses::Uses;
use crate::view::PackedFields;
use crate::vocabulary::Vocabulary;

/// Identifies a kind of event in the digest. Changing a value changes the digests of stored runs.
#[derive(Clone, Copy, Debug)]
#[repr(u64)]
pub(crate) enum Tag {
    Boot = 1,
    Send = 2,
    Deliver = 3,
    Drop = 4,
    SelfMessage = 5,
    Timer = 6,
    Sync = 7,
    Call = 8,
    Reply = 9,
    Note = 10,
    FaultBegins = 11,
    FaultEnds = 12,
    Crash = 13,
    Pause = 14,
    Resume = 15,
    Duplicate = 16,
    Refused = 17,
    Swizzle = 18,
    WriteFailed = 32,
    Exit = 33,
    CrashOutcome = 34,
    Damage = 35,
    Served = 40,
    Connection = 41,
    Kill = 42,
    Terminate = 43,
}

/// A protocol's name, the names of its kinds and metrics, and other static declarations.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ProtocolMetadata {
    pub(crate) protocol: &'static str,
    pub(crate) messages: &'static [&'static str],
    pub(crate) timers: &'static [&'static str],
    pub(crate) digested_events: usize,
    /// The number of leading timer kinds that belong to an embedded protocol.
    pub(crate) embedded_timers: usize,
    pub(crate) operations: &'static [&'static str],
    pub(crate) statuses: &'static [&'static str],
    pub(crate) metrics: &'static [&'static str],
    pub(crate) probes: &'static [Probe],
    pub(crate) vocabulary: &'static Vocabulary,
    pub(crate) uses_connections: bool,
}

/// The state of a run outside its nodes.
#[derive(Debug)]
pub(crate) struct Environment {
    pub(crate) now: SimTime,
    pub(crate) end: SimTime,
    /// Whether a script drives the run, so that messages, timers and syncs wait for commands.
    pub(crate) is_scripted: bool,
    pub(crate) network: Network,
    /// The messages in flight whose arrival is not in the event queue.
    pub(crate) held_messages: HeldMessages,
    /// The connections, if they are enabled.
    pub(crate) transport: Option<Box<Transport>>,
    pub(crate) messages: MessageCounts,
    /// The number of messages in flight beyond which the run stops with `message_storm`.
    pub(crate) in_flight_limit: u64,
    /// See [`Settings::later_in_flight_limit`](crate::plan::Settings::later_in_flight_limit).
    pub(crate) later_in_flight_limit: Option<(u64, u64)>,
    pub(crate) littles_law: LittlesLawCheck,
    pub(crate) workload: Option<Workload>,
    pub(crate) operation_log: OperationLog,
    /// The simulator's and the protocol's counters.
    pub(crate) metrics: NamedCounters,
    /// The largest values of the protocol's gauges.
    pub(crate) gauges: NamedCounters,
    /// The protocol's per-node metrics.
    pub(crate) node_metrics: NodeMetrics,
    /// The protocol's per-component time series. Kept only if the run is plotted.
    pub(crate) component_series: Option<ComponentSeriesSet>,
    pub(crate) output_log: OutputLog,
    /// Kept only if the plan measures its steady state.
    pub(crate) busy_times: Option<BusyTimes>,
    pub(crate) faults: Faults,
    pub(crate) bands: Vec<FaultBand>,
    pub(crate) fault_log: Vec<FaultOccurrence>,
    pub(crate) status_changes: Vec<StatusChange>,
    /// For each `freeze` fault and SIGTERM, the length of `status_changes` at that time and the
    /// affected node. The failover metric uses these.
    pub(crate) signals: Vec<(usize, u32)>,
    pub(crate) violations: Vec<Violation>,
    pub(crate) last_fault_end: SimTime,
    pub(crate) digest: Digest,
    pub(crate) events: u64,
    /// Whether a violation or the plan's stop condition has ended the run.
    pub(crate) stopped: bool,
    /// The progress callback. It is next called when `events` reaches `next_progress_at`.
    pub(crate) progress: Option<fn(SimTime)>,
    pub(crate) next_progress_at: u64,
    pub(crate) tracer: Option<Tracer>,
    pub(crate) checksum: Option<Checksum>,
    /// Whether there is a tracer or a checksum.
    pub(crate) is_observed: bool,
    /// When the latest delivered message was sent, and its subtype or kind, if steps are recorded.
    pub(crate) last_delivery: Option<(SimTime, usize)>,
    /// See [`Settings::message_subtypes`](crate::plan::Settings::message_subtypes).
    pub(crate) subtypes: Vec<String>,
    pub(crate) seed: Seed,
    pub(crate) compiled: Arc<CompiledPlan>,
    pub(crate) metadata: ProtocolMetadata,
    pub(crate) uses: Option<Uses>,
}

impl Environment {
    pub(crate) fn new(
        plan: &Plan,
        seed: Seed,
        compiled: Arc<CompiledPlan>,
        metadata: ProtocolMetadata,
        trace_rows: usize,
    ) -> Environment {
        let is_hashed = trace_rows == RunOptions::CHECKSUM_ROWS;
        Environment {
            now: SimTime::ZERO,
            end: SimTime::ZERO + plan.duration,
            is_scripted: false,
            network: Network::new(Keyed::new(seed), &compiled, metadata.messages.len()),
            held_messages: HeldMessages::default(),
            transport: None,
            messages: MessageCounts::default(),
            in_flight_limit: plan.limits.in_flight,
            later_in_flight_limit: plan.settings().later_in_flight_limit,
            littles_law: LittlesLawCheck::default(),
            workload: None,
            operation_log: OperationLog::default(),
            metrics: NamedCounters::default(),
            gauges: NamedCounters::default(),
            node_metrics: NodeMetrics::default(),
            component_series: None,
            output_log: OutputLog::default(),
            busy_times: plan.settings().measures_steady_state.then(BusyTimes::default),
            faults: Faults::default(),
            bands: Vec::new(),
            fault_log: Vec::new(),
            status_changes: Vec::with_capacity(compiled.names.len()),
            signals: Vec::new(),
            violations: Vec::new(),
            last_fault_end: SimTime::ZERO,
            digest: Digest::default(),
            events: 0,
            stopped: false,
            progress: None,
            next_progress_at: u64::MAX,
            tracer: (trace_rows > 0 && !is_hashed).then(|| Tracer::new(trace_rows)),
            checksum: is_hashed.then(Checksum::default),
            is_observed: trace_rows > 0,
            last_delivery: None,
            subtypes: plan.settings().message_subtypes.clone(),
            seed,
            compiled,
            metadata,
            uses: None,
        }
    }

    /// Adds an event to the digest: the current time, a tag and three numbers that describe it.
    #[inline]
    pub(crate) fn digest(&mut self, tag: Tag, a: u64, b: u64, c: u64) {
        self.digest.pair(self.now.0, a | (tag as u64) << 56);
        self.digest.word(b << 32 ^ c);
    }

    /// Adds the firing of a timer to the digest.
    #[inline(always)]
    pub(crate) fn digest_timer(&mut self, id: NodeId, kind: usize) {
        let what = u64::from(id.0) | (kind as u64) << 32;
        self.digest.pair(self.now.0, what | (Tag::Timer as u64) << 56);
    }

    /// Adds a message event to the digest. The meaning of `extra` depends on the tag.
    #[inline(always)]
    pub(crate) fn digest_message(&mut self, tag: Tag, msg_id: MessageId, extra: u64) {
        self.digest.pair(self.now.0, msg_id.link | (tag as u64) << 56);
        self.digest.pair(msg_id.key(), extra);
    }

    /// Adds a dropped message to the digest and the trace. `why` encodes the reason in the digest.
    #[cold]
    pub(crate) fn record_drop(&mut self, msg_id: MessageId, why: u64, reason: DropReason) {
        self.digest_message(Tag::Drop, msg_id, why);
        self.trace_message(
            RowKind::Drop,
            msg_id,
            Detail::Drop { reason, is_duplicate: msg_id.is_copy() },
        );
    }

    /// Calls the progress callback with the current simulated time.
    #[cold]
    pub(crate) fn report_progress(&mut self) {
        self.progress.iter().for_each(|report| report(self.now));
        self.next_progress_at += PROGRESS_INTERVAL;
        if let Some((_, limit)) =
            self.later_in_flight_limit.filter(|(events, _)| self.events >= *events)
        {
            self.in_flight_limit = self.in_flight_limit.min(limit);
        }
    }

    pub(crate) fn count(&mut self, metric: &'static str, by: u64) {
        let by = i64::try_from(by).unwrap_or(i64::MAX);
        let sum = self.metrics.entry(metric, 0);
        *sum = sum.saturating_add(by);
    }

    pub(crate) fn name(&self, node: NodeId) -> &str {
        &self.compiled.names[node.index()]
    }

    pub(crate) fn names(&self, nodes: &[NodeId]) -> Vec<String> {
        nodes.iter().map(|node| self.name(*node).to_owned()).collect()
    }

    /// Replaces the node IDs in a text with node names.
    pub(crate) fn with_node_names(&self, text: &str) -> String {
        with_names(text, &self.compiled.names).into_owned()
    }

    /// The index of a message's subtype among those that the plan names.
    #[inline(always)]
    pub(crate) fn subtype_of<M: Message>(&self, body: &M) -> Option<usize> {
        let name = (M::HAS_SUBTYPES && !self.subtypes.is_empty()).then(|| body.subtype())??;
        self.subtypes.iter().position(|known| known == name)
    }

    /// The number by which faults select a message most specifically: its subtype, or else its kind.
    pub(crate) fn selector(&self, kind: usize, subtype: Option<usize>) -> usize {
        subtype.map_or(kind, |subtype| self.metadata.messages.len() + subtype)
    }

    /// Formats a message ID, such as `n1->n2 AppendEntries#3`.
    pub(crate) fn format_message_id(&self, msg_id: MessageId) -> String {
        let (from, to) = (self.name(msg_id.from()), self.name(msg_id.to()));
        format!("{from}->{to} {}#{}", self.metadata.messages[msg_id.kind()], msg_id.nth())
    }

    /// Adds a row to the trace, if there is one.
    #[cold]
    #[inline(never)]
    pub(crate) fn trace(
        &mut self,
        kind: RowKind,
        node: Option<NodeId>,
        detail: Detail,
        payload: &str,
    ) {
        if let Some(tracer) = &mut self.tracer {
            tracer.add(self.now.0, kind, node, detail, &with_names(payload, &self.compiled.names));
        } else if let Some(checksum) = &mut self.checksum {
            // Only the payload is hashed, because the run's digest already covers `detail`.
            checksum.add(payload);
        }
    }

    pub(crate) fn trace_fault(&mut self, node: NodeId, fault: NodeFault, payload: &str) {
        self.trace(RowKind::Fault, Some(node), Detail::NodeFault(fault), payload);
    }

    /// Adds a row whose payload is a value of the protocol. Callers check `is_observed` first.
    #[cold]
    #[inline(never)]
    pub(crate) fn trace_value(
        &mut self,
        kind: RowKind,
        node: NodeId,
        detail: Detail,
        value: &dyn Debug,
    ) {
        match &mut self.checksum {
            Some(checksum) => checksum.add_debug(value),
            None => self.trace_with(kind, node, detail, |payload, names| {
                write_with_names(payload, value, names);
            }),
        }
    }

    /// Adds a row with the fields of a node that changed.
    pub(crate) fn trace_changes(
        &mut self,
        node: NodeId,
        now: &PackedFields,
        before: &PackedFields,
    ) {
        self.trace_with(RowKind::View, node, Detail::Plain, |payload, names| {
            now.pack_changes(before, payload);
            if let Cow::Owned(named) = with_names(payload, names) {
                *payload = named;
            }
        });
    }

    fn trace_with(
        &mut self,
        kind: RowKind,
        node: NodeId,
        detail: Detail,
        write: impl FnOnce(&mut String, &[String]),
    ) {
        let Some(tracer) = &mut self.tracer else { return };
        let mut payload = std::mem::take(&mut tracer.buffer);
        payload.clear();
        write(&mut payload, &self.compiled.names);
        tracer.add(self.now.0, kind, Some(node), detail, &payload);
        tracer.buffer = payload;
    }

    /// Adds a row about a message, without its contents.
    #[cold]
    #[inline(never)]
    pub(crate) fn trace_message(&mut self, kind: RowKind, msg_id: MessageId, detail: Detail) {
        self.keep_message(kind, msg_id, detail, None);
    }

    /// Traces a sent message. If the run keeps a checksum instead of a trace, the body is hashed
    /// only at the send, because the run's digest already covers the delivery or loss.
    #[inline(always)]
    pub(crate) fn trace_send(&mut self, msg_id: MessageId, body: &dyn TracedMessage) {
        if self.is_observed {
            self.keep_send(msg_id, body);
        }
    }

    #[cold]
    #[inline(never)]
    fn keep_send(&mut self, msg_id: MessageId, body: &dyn TracedMessage) {
        match &mut self.checksum {
            Some(checksum) => checksum.add_debug(body),
            None => {
                let body = MessageText { body, is_scripted: self.is_scripted };
                self.keep_message(RowKind::Send, msg_id, Detail::Plain, Some(&body));
            }
        }
    }

    /// Adds the row of a delivered message. Callers check for a tracer first.
    #[cold]
    #[inline(never)]
    pub(crate) fn trace_delivery(
        &mut self,
        msg_id: MessageId,
        body: &dyn TracedMessage,
        wait: Option<Wait>,
    ) {
        let body = &MessageText { body, is_scripted: self.is_scripted };
        self.keep_message(
            RowKind::Deliver,
            msg_id,
            wait.map_or(Detail::Plain, Detail::Queued),
            Some(body),
        );
    }

    fn keep_message(
        &mut self,
        kind: RowKind,
        msg_id: MessageId,
        detail: Detail,
        body: Option<&dyn Debug>,
    ) {
        if let Some(tracer) = &mut self.tracer {
            let names = (&self.compiled.names[..], self.metadata.messages);
            tracer.add_message(self.now.0, kind, msg_id, detail, body, names);
        }
    }

    /// Updates the tracker of trace row causes, if the run is traced.
    #[inline]
    pub(crate) fn causes(&mut self, write: impl FnOnce(&mut Causes)) {
        if let Some(tracer) = &mut self.tracer {
            write(&mut tracer.causes);
        }
    }

    pub(crate) fn violate(
        &mut self,
        property: &str,
        kind: ViolationKind,
        nodes: &[NodeId],
        message: String,
        citation: &str,
    ) {
        let detail = Detail::Violation { property: property.to_owned() };
        self.trace(RowKind::Violation, nodes.first().copied(), detail, &message);
        let mut distinct = Vec::new();
        for node in nodes {
            if !distinct.contains(node) {
                distinct.push(*node);
            }
        }
        self.violations.push(Violation {
            property: property.to_owned(),
            kind,
            at_ns: self.now.0,
            nodes: self.names(&distinct),
            message,
            citation: citation.to_owned(),
            explanation: None,
        });
        if let Some(tracer) = &mut self.tracer {
            tracer.mark_violation(property);
        }
    }

    pub(crate) fn record_status(&mut self, node: NodeId, health: Health, status: NodeStatus) {
        self.status_changes.push(StatusChange {
            at_ns: self.now.0,
            node: node.0,
            health,
            rank: status.rank.to_owned(),
            epoch: status.epoch,
        });
    }
}
