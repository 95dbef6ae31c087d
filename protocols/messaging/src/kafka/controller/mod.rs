//! The controller quorum. The Raft leader is the active controller: it tracks broker sessions, edits
//! a draft of the metadata, and reveals each version only after Raft has committed it.

mod election;
mod store;

use std::sync::Arc;

use rehearsal_protocols_common::disk::DAMAGED;
use rehearsal_protocols_common::session::Session;
use rehearsal_protocols_consensus::raft;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::protocol::{Boot, Input, NodeId, Protocol, Reach, Standing, Survivor};
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::view::View;

pub(super) use store::MetadataStore;

use super::api::{Error, Request, Response};
use super::event::{Observed, observe};
use super::message::{Frame, RaftMessage, Stored};
use super::metadata::Metadata;
use super::network::{Alarm, Header};
use super::{DiskRecord, Fx, Kafka, Message, Role, Timer};

type Raft = raft::Raft<MetadataStore>;

/// The node status of the active controller.
pub(super) const ACTIVE: &str = "active-controller";

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Controller {
    raft: Raft,
    alarm: Alarm,
    /// The number of the latest proposal to Raft.
    serial: u64,
    is_proposing: bool,
    active: Option<Active>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Active {
    committed: Arc<Metadata>,
    draft: Metadata,
    /// Each broker's last heartbeat. A new active controller grants everyone a full session.
    heartbeats: Vec<LocalTime>,
    rebalanced: LocalTime,
    /// Requests that wait, until a deadline, for a version above the given one.
    waiting: Vec<(Header, u64, LocalTime)>,
}

fn with_raft<R>(fx: &mut Fx<'_>, code: impl FnOnce(&mut Effects<'_, Raft>) -> R) -> R {
    let role =
        |role| if role == Role::Controller { raft::Role::Server } else { raft::Role::Client };
    fx.nest(&fx.config().raft(), role, code).0
}

impl Controller {
    pub(super) fn boot(disk: &[Survivor<DiskRecord>], fx: &mut Fx<'_>) -> Controller {
        let unwrap = |record: &Survivor<DiskRecord>| match record {
            Survivor::Intact(DiskRecord(Stored::Controller(record))) => {
                Survivor::Intact(record.clone())
            }
            Survivor::Torn => Survivor::Torn,
            _ => Survivor::Damaged,
        };
        let disk: Vec<_> = disk.iter().map(unwrap).collect();
        let raft =
            with_raft(fx, |fx| Raft::boot(Boot { role: raft::Role::Server, disk: &disk }, fx));
        // The run starts with a working cluster, so the first election does not wait for a timeout.
        if fx.incarnation() == 0 && fx.all(Role::Controller).next() == Some(fx.me()) {
            fx.arm(Timer::Raft(raft::Timer::Election), Span::millis(1));
        }
        Controller { raft, alarm: Alarm::default(), serial: 0, is_proposing: false, active: None }
    }

    pub(super) fn step(&mut self, input: Input<Kafka>, fx: &mut Fx<'_>) {
        match input {
            Input::Message { from, body: Message(frame) } => match (frame, &mut self.active) {
                // Replaying the log also answers the proposals of earlier incarnations.
                (Frame::Raft(RaftMessage::Response { session, serial, reply }), _)
                    if session.incarnation == fx.incarnation() =>
                {
                    self.on_committed(serial, reply, fx);
                }
                (Frame::Raft(body), _) => self.step_raft(Input::Message { from, body }, fx),
                (Frame::Request(header, request), Some(active)) => {
                    active.handle(header, &request, fx);
                }
                (Frame::Request(header, _), None) => {
                    header.respond(Response::Failed(Error::NotController), fx);
                }
                _ => {}
            },
            Input::Timer(Timer::Raft(timer)) => self.step_raft(Input::Timer(timer), fx),
            Input::Timer(_) => self.alarm.fired(),
            Input::WriteFailed { lost } => self.step_raft(Input::WriteFailed { lost }, fx),
            Input::Call { .. } | Input::Refused { .. } => {}
        }
        if self.raft.standing().rank != "leader" {
            self.is_proposing = false;
            for (header, ..) in self.active.take().into_iter().flat_map(|active| active.waiting) {
                header.respond(Response::Failed(Error::NotController), fx);
            }
        } else if let Some(active) = &mut self.active {
            active.check_deadlines(&mut self.alarm, fx);
            if !self.is_proposing && active.draft != *active.committed {
                active.draft.version += 1;
                let draft = active.draft.clone();
                self.propose(draft, fx);
            }
        } else if !self.is_proposing {
            // The store ignores an old version, so this reads the current metadata.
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
        let active = self.active.get_or_insert_with(|| Active {
            committed: metadata.clone(),
            draft: (*metadata).clone(),
            heartbeats: vec![fx.now(); metadata.brokers.len()],
            rebalanced: fx.now(),
            waiting: Vec::new(),
        });
        report(&active.committed, &metadata, fx);
        observe(Observed::MetadataCommitted(metadata.clone()), fx);
        active.committed = metadata;
    }

    pub(super) fn standing(&self) -> Standing {
        match self.raft.standing() {
            status if self.active.is_some() => Standing { rank: ACTIVE, ..status },
            status if status.rank == DAMAGED => status,
            _ => Standing::NONE,
        }
    }

    /// Describes a partition that cannot commit until a broker restarts.
    pub(super) fn unavailable_partition(&self, reach: &Reach<'_, Kafka>) -> Option<String> {
        let metadata = &self.active.as_ref()?.committed;
        let (id, _) = metadata.partitions.iter().find(|(id, state)| {
            let up = state.replicas.iter().filter(|broker| (reach.up)(**broker)).count();
            up < metadata.policy(id.topic, reach.config).min_isr
                || (state.leader.is_none() && up < state.replicas.len())
        })?;
        Some(format!("{} needs a replica that is down", reach.config.partition_name(id)))
    }

    pub(super) fn view(&self, view: &mut View) {
        let Standing { rank, epoch } = self.raft.standing();
        view.field("raft", format_args!("{rank} in term {epoch}"));
        if let Some(active) = &self.active {
            view.field("metadata_version", active.committed.version);
        }
    }
}

impl Active {
    fn handle(&mut self, header: Header, request: &Request, fx: &Fx<'_>) {
        let broker = header.socket.node;
        let known_version = match *request {
            Request::BrokerHeartbeat { epoch, may_have_lost_writes } => {
                // A restarted broker cannot register until its previous session has expired.
                let registered = self.draft.brokers[broker.index()];
                if registered.is_fenced && epoch >= registered.epoch {
                    self.draft.unfence(broker, epoch, may_have_lost_writes, fx.config());
                }
                if epoch == self.draft.brokers[broker.index()].epoch {
                    self.heartbeats[broker.index()] = fx.now();
                }
                0
            }
            Request::AlterPartition(ref proposals) => {
                for (partition, proposal) in proposals {
                    self.draft.alter(*partition, proposal, fx);
                }
                if self.draft == *self.committed { 0 } else { self.committed.version }
            }
            Request::FetchMetadata { known_version } => known_version,
            _ => unreachable!("not a request for a controller"),
        };
        let timeout = fx.config().broker.controller_quorum_request_timeout_ms.span();
        self.waiting.push((header, known_version, fx.now() + Span(timeout.0 / 2)));
    }

    fn check_deadlines(&mut self, alarm: &mut Alarm, fx: &mut Fx<'_>) {
        let config = fx.config();
        let session = config.broker.broker_session_timeout_ms.span();
        for (broker, heartbeat) in (0..).map(NodeId).zip(&self.heartbeats) {
            if !self.draft.brokers[broker.index()].is_fenced
                && alarm.is_due(*heartbeat + session, fx)
            {
                self.draft.fence(broker, config);
            }
        }
        let period = Span::secs(config.broker.leader_imbalance_check_interval_seconds.into());
        if config.broker.auto_leader_rebalance_enable
            && alarm.every(period, &mut self.rebalanced, fx)
        {
            self.draft.elect_preferred(config);
        }
        for (id, topic) in config.topics() {
            if let Some(grow) = &topic.grow
                && alarm.is_due(LocalTime(grow.at.0), fx)
            {
                self.draft.grow(id, grow.partitions, config);
            }
        }
        self.waiting.retain(|(header, known_version, deadline)| {
            let is_ready = self.committed.version > *known_version || alarm.is_due(*deadline, fx);
            if is_ready {
                header.respond(Response::Cluster(self.committed.clone()), fx);
            }
            !is_ready
        });
    }
}

/// Updates the metrics and plots. Of internal topics, only unclean elections count.
fn report(old: &Metadata, new: &Metadata, fx: &mut Fx<'_>) {
    for (partition, state) in new.partitions.iter() {
        let before = old.partitions.get(&partition).unwrap_or(state);
        fx.count("unclean_elections", (state.unclean_epoch != before.unclean_epoch).into());
        if partition.is_internal() {
            continue;
        }
        let is_elected = state.leader.is_some() && state.leader_epoch != before.leader_epoch;
        fx.count("leader_elections", is_elected.into());
        fx.count(
            "elr_elections",
            state.leader.is_some_and(|id| before.isr.is_empty() && before.elr.contains(&id)).into(),
        );
        fx.count("isr_shrinks", (state.isr.len() < before.isr.len()).into());
        fx.count("isr_expands", (state.isr.len() > before.isr.len()).into());
        let size = state.leader.map_or(0, |_| state.isr.len() as u64);
        fx.min_level_of(&fx.config().partition_name(partition).into(), "ISR size (replicas)", size);
    }
}
