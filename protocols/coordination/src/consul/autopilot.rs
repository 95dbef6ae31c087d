//! The leader's changes to the Raft configuration: it removes servers that left or failed, and adds
//! those that have returned.

use rehearsal_protocols_common::configuration::Members;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::Span;

use super::message::RaftMessage;
use super::replica::Replica;
use super::serf::{Serf, Stage};
use super::{Fx, Role, Timer};

/// Both `AutopilotInterval` and the default `server_stabilization_time`.
const INTERVAL: Span = Span::secs(10);

#[derive(Debug)]
pub(super) struct Autopilot {
    /// The voters that were last requested.
    target: Members,
    /// The servers that were alive at the previous check.
    were_alive: Vec<NodeId>,
}

impl Autopilot {
    pub(super) fn new(replica: &Replica, serf: &Serf, fx: &mut Fx<'_>) -> Autopilot {
        fx.arm(Timer::Autopilot, INTERVAL);
        let were_alive = fx.all(Role::Server).filter(|server| serf.is_alive(*server)).collect();
        Autopilot { target: replica.voters.clone(), were_alive }
    }

    /// Runs after every step. A leader that leaves removes itself first.
    pub(super) fn remove_left(&mut self, replica: &mut Replica, serf: &Serf, fx: &mut Fx<'_>) {
        let (me, is_leaving) = (fx.me(), serf.stage > Stage::Member);
        let has_left =
            |server: &NodeId| serf.swim.has_left(*server) || (*server == me && is_leaving);
        let left = self.target.iter().find(has_left);
        if let Some(server) = left.filter(|_| self.target.len() > 1) {
            self.request(self.target.without(server), replica, fx);
        }
    }

    /// Promotes stable servers, and removes failed ones unless they are half of the voters or more.
    pub(super) fn check(&mut self, replica: &mut Replica, serf: &Serf, fx: &mut Fx<'_>) {
        let previous = std::mem::replace(self, Autopilot::new(replica, serf, fx));
        self.target = previous.target;
        let voters = &replica.voters;
        let failed = voters.iter().filter(|server| !serf.is_alive(*server)).count();
        let prunes = fx.config().autopilot.cleanup_dead_servers && 2 * failed < voters.len();
        let is_voter = |server: &NodeId| match (voters.contains(*server), serf.is_alive(*server)) {
            (true, is_alive) => is_alive || !prunes,
            (false, is_alive) => is_alive && previous.were_alive.contains(server),
        };
        let target = Members::of(fx.all(Role::Server).filter(is_voter));
        if target != self.target && serf.stage == Stage::Member {
            self.request(target, replica, fx);
        }
    }

    fn request(&mut self, members: Members, replica: &mut Replica, fx: &mut Fx<'_>) {
        self.target = members.clone();
        replica.receive(fx.me(), RaftMessage::ChangeMembers { step: 0, members }, fx);
    }
}
