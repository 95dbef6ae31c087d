//! The control plane's table of one service's pods, and the Deployment controller that changes it.

use std::cmp::Reverse;
use std::sync::Arc;

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::{LocalTime, Span};

use super::metrics::{Meter, Reading};
use super::{Phase, PodSpec, PodStatus, seconds};
use crate::services::config::Deployment;
use crate::services::message::Event;
use crate::services::store::Record;
use crate::services::{Bug, Fx, after};

/// One node, and the pod that it hosts or last hosted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Entry {
    pub(super) node: NodeId,
    pub(super) spec: PodSpec,
    /// The number of rollouts that had begun when the pod was created.
    revision: u32,
    phase: Phase,
    /// When the pod has been ready for `min_ready_seconds`.
    available_at: LocalTime,
    last_report: LocalTime,
    pub(super) meter: Meter,
    /// The last [`Entry::encode`] that was written to disk, and sent to the node.
    saved: u64,
}

impl Entry {
    fn is_ready(&self) -> bool {
        !self.spec.is_deleted && self.phase == Phase::Ready
    }

    fn encode(&self) -> u64 {
        let flags = u64::from(self.is_ready()) << 1 | u64::from(self.spec.is_deleted);
        u64::from(self.spec.number) << 32 | u64::from(self.revision) << 2 | flags
    }

    fn restore(&mut self, saved: u64) {
        self.spec = PodSpec { number: (saved >> 32) as u32, is_deleted: saved & 1 != 0 };
        self.phase = if saved & 2 != 0 { Phase::Ready } else { Phase::Starting };
        (self.revision, self.saved) = (saved as u32 >> 2, saved);
    }

    /// Appends a change to the log. Returns whether there was one.
    pub(super) fn save(&mut self, fx: &mut Fx<'_>) -> bool {
        let before = self.saved;
        self.saved = self.encode();
        if before != self.saved {
            fx.append((self.node.0.into(), self.saved));
        }
        before != self.saved
    }

    pub(super) fn on_status(&mut self, status: PodStatus, config: &Deployment, now: LocalTime) {
        if status.number != self.spec.number {
            return;
        }
        if self.phase != Phase::Ready {
            self.available_at = after(now, seconds(config.min_ready_seconds));
            self.meter = Meter::default();
        }
        (self.phase, self.last_report) = (status.phase, now);
        self.meter.latest = Some(status.usage).filter(|_| status.phase == Phase::Ready);
    }

    /// Marks the pod as unready until its next report.
    pub(super) fn lose(&mut self) {
        if self.phase == Phase::Ready {
            self.phase = Phase::Starting;
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Pods(pub(super) Vec<Entry>);

impl Pods {
    pub(super) fn new(service: usize, log: &[Record], fx: &Fx<'_>) -> Pods {
        let (graph, now) = (&fx.config().graph, fx.now());
        let entry = |(index, node): (u32, NodeId)| {
            let is_deleted = index >= graph.services[service].replicas;
            let mut entry = Entry {
                node,
                spec: PodSpec { number: 0, is_deleted },
                revision: 0,
                phase: if is_deleted { Phase::Absent } else { Phase::Ready },
                available_at: now,
                last_report: now,
                meter: if fx.incarnation() == 0 { Meter::initial() } else { Meter::default() },
                saved: 0,
            };
            entry.saved = entry.encode();
            entry
        };
        let mut pods = Pods((0..).zip(graph.nodes(service)).map(entry).collect());
        for (node, saved) in log {
            if let Some(entry) = u32::try_from(*node).ok().and_then(|node| pods.at(NodeId(node))) {
                entry.restore(*saved);
            }
        }
        pods
    }

    pub(super) fn at(&mut self, node: NodeId) -> Option<&mut Entry> {
        let index = node.0.checked_sub(self.0.first()?.node.0)?;
        self.0.get_mut(index as usize)
    }

    fn live(&self) -> impl Iterator<Item = &Entry> {
        self.0.iter().filter(|entry| !entry.spec.is_deleted)
    }

    fn count(&self, matches: impl Fn(&Entry) -> bool) -> u32 {
        self.live().filter(|entry| matches(entry)).count() as u32
    }

    pub(super) fn endpoints(&self) -> Arc<[bool]> {
        self.0.iter().map(Entry::is_ready).collect()
    }

    pub(super) fn ready(&self) -> u32 {
        self.count(Entry::is_ready)
    }

    pub(super) fn readings(&self) -> Vec<Reading> {
        let reading =
            |one: &Entry| if one.is_ready() { one.meter.reading } else { Reading::Unready };
        self.live().map(reading).collect()
    }

    pub(super) fn expire(&mut self, silence: Span, now: LocalTime) {
        self.0.iter_mut().filter(|one| now.since(one.last_report) >= silence).for_each(Entry::lose);
    }

    pub(super) fn has_old(&self, revision: u32) -> bool {
        self.live().any(|entry| entry.revision < revision)
    }

    /// Whether all pods have this revision and are ready.
    pub(super) fn is_rolled_out(&self, revision: u32) -> bool {
        self.live().all(|entry| entry.revision >= revision && entry.is_ready())
    }

    /// Creates and deletes pods, to approach `replicas` pods of the given revision.
    pub(super) fn reconcile(
        &mut self,
        config: &Deployment,
        replicas: u32,
        revision: u32,
        fx: &mut Fx<'_>,
    ) {
        let is_new = |entry: &Entry| entry.revision >= revision;
        self.delete(self.count(is_new).saturating_sub(replicas), is_new);
        let (surge, unavailable) = config.rollout_limits(replicas);
        if self.has_old(revision) {
            self.delete_old(replicas - unavailable, revision, fx);
        }
        let room = (replicas + surge).saturating_sub(self.count(|_| true));
        let wanted = room.min(replicas - self.count(is_new));
        let first = self.0.iter().map(|entry| entry.spec.number).max().unwrap_or(0) + 1;
        let free =
            self.0.iter_mut().filter(|one| one.spec.is_deleted && one.phase == Phase::Absent);
        for (number, entry) in (first..first + wanted).zip(free) {
            entry.spec = PodSpec { number, is_deleted: false };
            (entry.revision, entry.phase) = (revision, Phase::Starting);
        }
    }

    /// Deletes the pods of earlier revisions, as far as `minimum` pods stay available.
    fn delete_old(&mut self, minimum: u32, revision: u32, fx: &mut Fx<'_>) {
        let (now, is_old) = (fx.now(), |entry: &Entry| entry.revision < revision);
        let counts_any = mutant!(fx, Bug::RolloutCountsStartingPods, false, true);
        let is_available = |one: &Entry| counts_any || one.is_ready() && one.available_at <= now;
        let spare =
            self.count(|entry| is_old(entry) || is_available(entry)).saturating_sub(minimum);
        self.delete(spare, |entry| is_old(entry) && !is_available(entry));
        let ready = self.ready();
        self.delete(self.count(is_available).saturating_sub(minimum), is_old);
        if self.ready() < ready {
            fx.emit(Event::RolledForward { ready: self.ready(), minimum });
        }
    }

    /// Deletes up to `count` matching pods: first the unready ones, and then the newest.
    fn delete(&mut self, count: u32, matches: impl Fn(&Entry) -> bool) {
        for _ in 0..count {
            let candidates = self.0.iter_mut().filter(|one| !one.spec.is_deleted && matches(one));
            let rank = |one: &&mut Entry| (one.is_ready(), Reverse((one.spec.number, one.node)));
            let Some(victim) = candidates.min_by_key(rank) else { return };
            victim.spec.is_deleted = true;
        }
    }
}
