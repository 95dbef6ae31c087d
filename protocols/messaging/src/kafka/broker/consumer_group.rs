//! The membership of one group under the consumer protocol (KIP-848).
//!
//! A change of members or partitions raises the group epoch, and the next heartbeat computes a
//! target assignment for it. Each member then converges on its own: it revokes what it must give
//! up, moves to the assignment epoch, and gains partitions as their previous owners release them.

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sort::CompactSort;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::LocalTime;

use crate::kafka::api::{Error, GroupHeartbeat, MemberSettings, Response};
use crate::kafka::config::{RemoteAssignor, Strategy};
use crate::kafka::metadata::Metadata;
use crate::kafka::network::Alarm;
use crate::kafka::partition_map::sorted;
use crate::kafka::{Fx, GroupMember, Subscription, TopicPartition};

/// What a coordinator writes to its log after every change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(in crate::kafka) struct ConsumerGroupState {
    epoch: u64,
    assignment_epoch: u64,
    /// The partitions of the subscribed topics.
    partitions: Vec<TopicPartition>,
    members: SortedMap<u64, Member>,
}

/// A member of the group. Its lists of partitions are sorted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Member {
    settings: MemberSettings,
    epoch: u64,
    previous_epoch: u64,
    /// Whether this static member has left temporarily (Kafka's member epoch -2).
    is_away: bool,
    target: Vec<TopicPartition>,
    assigned: Vec<TopicPartition>,
    /// Partitions whose revocation the member has yet to acknowledge.
    revoking: Vec<TopicPartition>,
}

impl Member {
    fn is_reconciled(&self, epoch: u64) -> bool {
        self.epoch == epoch && self.revoking.is_empty() && self.assigned == self.target
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct ConsumerGroup {
    pub(super) state: ConsumerGroupState,
    /// When each member last sent a heartbeat. A new coordinator grants a full session.
    last_seen: SortedMap<u64, LocalTime>,
    /// Since when each member has been revoking, and in which epoch.
    revoking_since: SortedMap<u64, (u64, LocalTime)>,
    /// Whether the report shows a rebalance in progress.
    is_marked: bool,
}

impl ConsumerGroup {
    pub(super) fn restore(state: &ConsumerGroupState) -> Self {
        ConsumerGroup { state: state.clone(), ..Self::default() }
    }

    pub(super) fn renew_session(&mut self, id: u64, now: LocalTime) {
        self.last_seen.insert(id, now);
    }

    /// Removes members whose session or rebalance timeout has passed, and returns whether any had.
    pub(super) fn expire(&mut self, alarm: &mut Alarm, fx: &mut Fx<'_>) -> bool {
        let (now, session) = (fx.now(), fx.config().broker.consumer_session());
        let (members, mut expired) = (&self.state.members, Vec::new());
        self.last_seen.retain(|id, _| members.contains_key(id));
        self.revoking_since.retain(|id, (epoch, _)| {
            members.get(id).is_some_and(|it| it.epoch == *epoch && !it.revoking.is_empty())
        });
        for (&id, member) in members {
            let mut deadline = *self.last_seen.entry(id).or_insert(now) + session;
            if !member.revoking.is_empty() {
                let (_, since) = *self.revoking_since.entry(id).or_insert((member.epoch, now));
                deadline = deadline.min(since + member.settings.rebalance_timeout);
            }
            if alarm.is_due(deadline, fx) {
                fx.count("members_expired", 1);
                expired.push(id);
            }
        }
        for id in &expired {
            self.state.remove(*id);
        }
        !expired.is_empty()
    }

    /// Marks the start or the end of a rebalance in the report.
    pub(super) fn mark(&mut self, id: u64, is_coordinator: bool, fx: &mut Fx<'_>) {
        let state = &self.state;
        let is_rebalancing =
            is_coordinator && !state.members.values().all(|it| it.is_reconciled(state.epoch));
        if std::mem::replace(&mut self.is_marked, is_rebalancing) != is_rebalancing {
            fx.band(&format!("group {id}").into(), "rebalance", is_rebalancing);
        }
    }
}

impl ConsumerGroupState {
    pub(super) fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// Accepts an offset request only in the member's current epoch.
    pub(super) fn validate(&self, sender: GroupMember) -> Result<(), Error> {
        let member = self.members.get(&sender.id).ok_or(Error::UnknownMemberId)?;
        let is_current = member.epoch == sender.generation && !member.is_away;
        if is_current { Ok(()) } else { Err(Error::StaleMemberEpoch) }
    }

    pub(super) fn heartbeat(
        &mut self,
        sender: GroupMember,
        heartbeat: &GroupHeartbeat,
        metadata: &Metadata,
        fx: &Fx<'_>,
    ) -> Result<Response, Error> {
        let GroupHeartbeat::Active { settings, owned } = heartbeat else {
            return self.leave(sender.id);
        };
        if sender.generation == 0 {
            self.join(sender.id, settings)?;
        } else {
            let member = self.members.get(&sender.id).ok_or(Error::UnknownMemberId)?;
            // Accept the previous epoch too, because the response that raised the epoch may have
            // been lost.
            let is_retry = sender.generation == member.previous_epoch
                && owned.iter().all(|id| member.assigned.binary_search(id).is_ok());
            if member.is_away || sender.generation != member.epoch && !is_retry {
                return Err(Error::FencedMemberEpoch);
            }
        }
        let is_wanted = |id: &TopicPartition| {
            self.members.values().any(|member| member.settings.topics.contains(&id.topic))
        };
        let partitions = Vec::from_iter(metadata.partitions.keys().filter(is_wanted));
        if partitions != self.partitions {
            self.epoch = self.epoch.max(self.assignment_epoch + 1);
            self.partitions = partitions;
        }
        if self.assignment_epoch < self.epoch {
            self.assign();
        }
        self.reconcile(sender.id, owned);
        let member = &self.members[&sender.id];
        Ok(Response::MemberAssignment {
            epoch: member.epoch,
            interval: fx.config().broker.consumer_heartbeat(),
            partitions: member.assigned.clone(),
        })
    }

    /// Adds or updates a member. A static member replaces the one with the same instance ID, but
    /// only if that member has left.
    fn join(&mut self, id: u64, settings: &MemberSettings) -> Result<(), Error> {
        let predecessor = self.members.iter().find(|(_, member)| {
            settings.instance.is_some() && member.settings.instance == settings.instance
        });
        if let Some((&old, member)) = predecessor {
            if !member.is_away {
                return Err(Error::UnreleasedInstanceId);
            }
            let member = Member { epoch: 0, previous_epoch: 0, is_away: false, ..member.clone() };
            self.members.remove(&old);
            self.members.insert(id, member);
        }
        let member = self.members.entry(id).or_default();
        if member.settings != *settings {
            member.settings = settings.clone();
            self.epoch += 1;
        }
        Ok(())
    }

    /// Handles a member's departure. A static member keeps its partitions until its session
    /// expires.
    fn leave(&mut self, id: u64) -> Result<Response, Error> {
        let member = self.members.get_mut(&id).ok_or(Error::UnknownMemberId)?;
        if member.settings.instance.is_some() {
            member.is_away = true;
            member.revoking.clear();
        } else {
            self.remove(id);
        }
        Ok(Response::Done)
    }

    fn remove(&mut self, id: u64) {
        self.members.remove(&id);
        self.epoch += 1;
    }

    /// Computes the target assignment with the assignor that most members name.
    fn assign(&mut self) {
        let votes = |assignor| {
            self.members.values().filter(|it| it.settings.assignor == Some(assignor)).count()
        };
        let is_range = votes(RemoteAssignor::Range) > votes(RemoteAssignor::Uniform);
        let strategy = if is_range { Strategy::Range } else { Strategy::Sticky };
        let mut order = Vec::from_iter(self.members.keys().copied());
        order.compact_sort_by_key(|id| self.members[id].settings.instance);
        let subscriptions = Vec::from_iter(order.iter().map(|id| {
            let Member { settings, target, .. } = &self.members[id];
            let node = settings.instance.unwrap_or(NodeId(0));
            Subscription {
                owned: target.clone(),
                ..Subscription::new(node, settings.topics.clone())
            }
        }));
        for (id, share) in order.iter().zip(strategy.assign(&subscriptions, &self.partitions)) {
            self.members.entry(*id).and_modify(|member| member.target = sorted(&share));
        }
        self.assignment_epoch = self.epoch;
    }

    /// Counts a rebalance if the target assignment is newer than that of `earlier`.
    pub(super) fn count_rebalance(&self, earlier: &Self, fx: &mut Fx<'_>) {
        if self.assignment_epoch > earlier.assignment_epoch {
            let sizes = || self.members.values().map(|member| member.target.len());
            let skew = sizes().max().unwrap_or(0) - sizes().min().unwrap_or(0);
            fx.gauge("assignment_skew", i64::try_from(skew).unwrap_or(i64::MAX));
            fx.count("rebalances", 1);
        }
    }

    /// Moves a member one step towards its target, given the partitions that it still owns.
    fn reconcile(&mut self, id: u64, owned: &[TopicPartition]) {
        let owns_any =
            |all: &[TopicPartition]| all.iter().any(|it| owned.binary_search(it).is_ok());
        let mut member = self.members[&id].clone();
        if member.is_reconciled(self.assignment_epoch) || owns_any(&member.revoking) {
            return;
        }
        let (kept, revoked): (Vec<TopicPartition>, Vec<TopicPartition>) =
            member.assigned.iter().partition(|it| member.target.binary_search(it).is_ok());
        member.previous_epoch = member.epoch;
        if owns_any(&revoked) {
            member.epoch += u64::from(!member.revoking.is_empty());
            (member.assigned, member.revoking) = (kept, revoked);
        } else {
            let others = self.members.iter().filter(|(other, _)| **other != id);
            let held = others.flat_map(|(_, other)| other.assigned.iter().chain(&other.revoking));
            let held = sorted(&Vec::from_iter(held.copied()));
            member.assigned.clone_from(&member.target);
            member.assigned.retain(|it| held.binary_search(it).is_err());
            member.revoking.clear();
            member.epoch = self.assignment_epoch;
        }
        self.members.insert(id, member);
    }
}
