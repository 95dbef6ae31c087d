//! The controller quorum. The Raft leader is the active controller: it tracks broker sessions,
//! edits a draft of the metadata, and publishes each version only after Raft has committed it.

mod active;
mod election;
mod peers;
mod store;

use std::sync::Arc;

use rehearsal_protocols_common::disk::DAMAGED;
use rehearsal_protocols_common::session::Session;
use rehearsal_protocols_consensus::raft;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::protocol::{Boot, Input, NodeStatus, Protocol, Reachability, RecoveredRecord};
use rehearsal_sim::time::{Span, SpanRange};
use rehearsal_sim::view::View;

pub(super) use store::MetadataStore;

use super::api::{Error, Response};
use super::event::{Observed, observe};
use super::message::{Frame, RaftMessage, Stored};
use super::metadata::Metadata;
use super::network::Alarm;
use super::{DiskRecord, Fx, Kafka, Message, Role, Timer};
use active::{Active, report};

pub(super) type Raft = raft::Raft<MetadataStore>;

/// The node status of the active controller.
pub(super) const ACTIVE: &str = "active-controller";

const STOPPED: &str = "the controller shut down";

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Controller {
    raft: Raft,
    alarm: Alarm,
    /// The number of the latest proposal to Raft.
    serial: u64,
    is_proposing: bool,
    active: Option<Active>,
    peers: peers::Peers,
    is_stopping: bool,
}

fn with_raft<R>(fx: &mut Fx<'_>, code: impl FnOnce(&mut Effects<'_, Raft>) -> R) -> R {
    let role =
        |role| if role == Role::Controller { raft::Role::Server } else { raft::Role::Client };
    fx.nest(&fx.config().raft(), role, code).0
}

/// Samples a duration from a range. A range with a single value consumes no random number.
fn time_in(range: SpanRange, fx: &mut Fx<'_>) -> Span {
    let width = range.hi.0.saturating_sub(range.lo.0);
    if width == 0 { range.lo } else { range.lo + Span(fx.pick(width)) }
}

impl Controller {
    pub(super) fn boot(disk: &[RecoveredRecord<DiskRecord>], fx: &mut Fx<'_>) -> Controller {
        let unwrap = |record: &RecoveredRecord<DiskRecord>| match record {
            RecoveredRecord::Intact(DiskRecord(Stored::Controller(record))) => {
                RecoveredRecord::Intact(record.clone())
            }
            RecoveredRecord::Torn => RecoveredRecord::Torn,
            _ => RecoveredRecord::Damaged,
        };
        let disk: Vec<_> = disk.iter().map(unwrap).collect();
        let raft =
            with_raft(fx, |fx| Raft::boot(Boot { role: raft::Role::Server, disk: &disk }, fx));
        // The run starts with a working cluster, so the first election does not wait for a timeout.
        if fx.incarnation() == 0 && fx.all(Role::Controller).next() == Some(fx.me()) {
            fx.arm(Timer::Raft(raft::Timer::Election), Span::millis(1));
        }
        Controller {
            raft,
            alarm: Alarm::default(),
            serial: 0,
            is_proposing: false,
            active: None,
            peers: Default::default(),
            is_stopping: false,
        }
    }

    /// The leader resigns in favour of the follower that responded last. Others exit at once.
    pub(super) fn stop(&mut self, fx: &mut Fx<'_>) {
        let is_leader = self.raft.standing().rank == "leader";
        let Some(to) = self.peers.latest.filter(|_| is_leader) else { return fx.exit(STOPPED) };
        self.is_stopping = true;
        let body = RaftMessage::TransferLeadership { step: 0, to };
        self.step_raft(Input::Message { from: fx.me(), body }, fx);
    }

    /// Whether this controller is active or has received a message from another one.
    pub(super) fn is_healthy(&self) -> bool {
        self.raft.is_healthy() && (self.active.is_some() || self.peers.latest.is_some())
    }

    pub(super) fn step(&mut self, input: Input<Kafka>, fx: &mut Fx<'_>) {
        match input {
            Input::Message { from, body: Message(frame) } => match (frame, &mut self.active) {
                // Log replay also produces responses to earlier incarnations' proposals, which must
                // be ignored.
                (Frame::Raft(RaftMessage::Response { session, serial, reply }), _)
                    if session.incarnation == fx.incarnation() =>
                {
                    self.on_committed(serial, reply, fx);
                }
                // The transfer of the leadership failed.
                (Frame::Raft(RaftMessage::AdminDone { .. }), _) => return fx.exit(STOPPED),
                (Frame::Raft(body), _) => {
                    if from != fx.me() {
                        self.peers.heard(from);
                    }
                    self.step_raft(Input::Message { from, body }, fx);
                }
                (Frame::Request(header, request), Some(active)) => {
                    active.handle(header, &request, fx);
                }
                (Frame::Request(header, _), None) => {
                    header.respond(Response::Failed(Error::NotController), fx);
                }
                _ => {}
            },
            Input::Timer(Timer::Raft(timer)) => {
                self.peers.ask_all(fx);
                self.step_raft(Input::Timer(timer), fx);
            }
            Input::Timer(_) => self.alarm.fired(),
            Input::WriteFailed { lost } => self.step_raft(Input::WriteFailed { lost }, fx),
            Input::Call { .. } | Input::Refused { .. } => {}
        }
        if self.raft.standing().rank != "leader" {
            self.is_proposing = false;
            for (header, ..) in self.active.take().into_iter().flat_map(|active| active.waiting) {
                header.respond(Response::Failed(Error::NotController), fx);
            }
            if self.is_stopping {
                fx.exit(STOPPED);
            }
        } else if let Some(active) = &mut self.active {
            active.check_deadlines(&mut self.alarm, fx);
            if !self.is_proposing && active.draft != *active.committed {
                active.draft.version += 1;
                active.draft.delay = time_in(fx.config().metadata_delay, fx);
                active.draft.apply_time = time_in(fx.config().metadata_apply_time, fx);
                let draft = active.draft.clone();
                self.propose(draft, fx);
            }
        } else if !self.is_proposing {
            // A new leader must first read the current metadata. The store ignores an old version
            // and returns the stored one, so proposing the initial version acts as a read.
            self.propose(Metadata::initial(fx), fx);
        }
    }

    fn step_raft(&mut self, input: Input<Raft>, fx: &mut Fx<'_>) {
        with_raft(fx, |fx| self.raft.step(input, fx));
    }

    fn propose(&mut self, metadata: Metadata, fx: &mut Fx<'_>) {
        (self.serial, self.is_proposing) = (self.serial + 1, true);
        let session = Session { client: fx.me(), incarnation: fx.incarnation(), slot: 0 };
        let operation = store::Publish(Arc::new(metadata));
        let body = RaftMessage::Request { session, serial: self.serial, operation };
        self.step_raft(Input::Message { from: fx.me(), body }, fx);
    }

    fn on_committed(&mut self, serial: u64, metadata: Arc<Metadata>, fx: &mut Fx<'_>) {
        if !self.is_proposing || serial != self.serial {
            return;
        }
        self.is_proposing = false;
        let active = self.active.get_or_insert_with(|| Active::new(&metadata, fx.now()));
        report(&active.committed, &metadata, fx);
        observe(Observed::MetadataCommitted(metadata.clone()), fx);
        active.committed = metadata;
    }

    pub(super) fn standing(&self) -> NodeStatus {
        match self.raft.standing() {
            status if self.active.is_some() => NodeStatus { rank: ACTIVE, ..status },
            status if status.rank == DAMAGED => status,
            _ => NodeStatus::NONE,
        }
    }

    /// Describes a partition that cannot commit until a broker restarts.
    pub(super) fn unavailable_partition(&self, reach: &Reachability<'_, Kafka>) -> Option<String> {
        let metadata = &self.active.as_ref()?.committed;
        let (id, _) = metadata.partitions.iter().find(|(id, state)| {
            let up = state.replicas.iter().filter(|broker| (reach.up)(**broker)).count();
            up < state.min_isr(&metadata.policy(id.topic, reach.config))
                || (state.leader.is_none() && up < state.replicas.len())
        })?;
        Some(format!("{} needs a replica that is down", reach.config.partition_name(id)))
    }

    pub(super) fn view(&self, view: &mut View) {
        let NodeStatus { rank, epoch } = self.raft.standing();
        view.field("raft", format_args!("{rank} in term {epoch}"));
        if let Some(active) = &self.active {
            view.field("metadata_version", active.committed.version);
        }
    }
}
