//! The singleton manager. The oldest member starts the actor when the previous one has handed it
//! over, or when all older members have been removed for `down-removal-margin`.

use std::sync::Arc;

use rehearsal_sim::protocol::NodeId;

use super::actor::Actor;
use super::cluster::Cluster;
use super::membership::Status;
use super::{Fx, Message, Timer};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum HandOver {
    None,
    /// This member has asked for the singleton, and will ask again.
    Requested,
    Granted,
    /// The actor is draining its mailbox. This member and UID get the confirmation.
    InProgress(Option<(NodeId, u64)>),
    Done,
}

#[derive(Debug)]
pub(super) struct Manager {
    pub(super) actor: Option<Actor>,
    hand_over: HandOver,
    host: Arc<str>,
}

impl Manager {
    pub(super) fn new(fx: &Fx<'_>) -> Manager {
        Manager {
            actor: None,
            hand_over: HandOver::None,
            host: format!("n{}", fx.me().0 + 1).into(),
        }
    }

    pub(super) fn update(
        &mut self,
        cluster: &Cluster,
        status: Status,
        is_oldest: bool,
        fx: &mut Fx<'_>,
    ) {
        if status >= Status::Down || (status != Status::Exiting && !is_oldest) {
            if let Some(mut actor) = self.actor.take() {
                actor.stop(fx);
            }
        } else if self.actor.as_ref().is_some_and(Actor::has_terminated) {
            self.shut_down(cluster, fx);
        } else if self.actor.is_none() && is_oldest && self.hand_over != HandOver::Done {
            self.become_oldest(cluster, fx);
        }
    }

    fn become_oldest(&mut self, cluster: &Cluster, fx: &mut Fx<'_>) {
        // Any older member is exiting.
        let previous = cluster.by_age().first().copied().filter(|(node, _)| *node != fx.me());
        // Akka addresses its request to the oldest member that it remembers, even a removed one.
        let removed =
            previous.and_then(|(_, entry)| cluster.departures.removed_before(entry, fx.now()));
        let has_restarted =
            removed.is_some_and(|node| cluster.membership.get(node).status == Status::Up);
        let is_granted = self.hand_over == HandOver::Granted;
        if is_granted || (previous.is_none() && fx.now() >= cluster.margin_ends) {
            fx.count("hand_overs", is_granted.into());
            self.hand_over = HandOver::None;
            self.actor = Some(Actor::new(self.host.clone(), fx));
        } else if let (Some((node, entry)), HandOver::None) = (previous, self.hand_over)
            && (removed.is_none() || has_restarted)
        {
            // A new process at that address would confirm at once, while the singleton still runs.
            fx.count("unsafe_hand_overs", has_restarted.into());
            fx.send(node, Message::HandOverToMe { from_uid: fx.incarnation(), to_uid: entry.uid });
            self.hand_over = HandOver::Requested;
            fx.arm(Timer::HandOverRetry, fx.config().gossip_interval);
        }
    }

    pub(super) fn retry(&mut self) {
        if self.hand_over == HandOver::Requested {
            self.hand_over = HandOver::None;
        }
    }

    pub(super) fn granted(&mut self) {
        if self.actor.is_none() && self.hand_over != HandOver::Done {
            self.hand_over = HandOver::Granted;
        }
    }

    /// Only the member that runs the actor can hand it over, and only once.
    pub(super) fn hand_over(&mut self, to: Option<(NodeId, u64)>) {
        if let (Some(actor), HandOver::None) = (&mut self.actor, self.hand_over) {
            self.hand_over = HandOver::InProgress(to);
            actor.terminate();
        }
    }

    /// Stops the actor for good. Proxies watch it, and buffer their messages from then on.
    pub(super) fn shut_down(&mut self, cluster: &Cluster, fx: &mut Fx<'_>) {
        let Some(mut actor) = self.actor.take() else { return };
        if let (HandOver::InProgress(Some((node, to_uid))), true) =
            (self.hand_over, actor.has_terminated())
        {
            fx.send(node, Message::HandOverDone { to_uid });
        }
        actor.stop(fx);
        self.hand_over = HandOver::Done;
        for (node, _) in cluster.membership.through(Status::Down) {
            fx.send(node, Message::Terminated { from_uid: fx.incarnation() });
        }
    }
}
