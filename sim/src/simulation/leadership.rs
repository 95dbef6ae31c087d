//! The leadership metrics, computed from the nodes' status changes.

use std::collections::BTreeSet;

use super::environment::Environment;
use crate::record::{Health, StatusChange};
use crate::time::SimTime;

/// The role name of a leader, unless the protocol declares others.
pub(super) const LEADER: &str = "leader";
/// The role name of a node that is seeking election.
pub(super) const CANDIDATE: &str = "candidate";

impl Environment {
    /// The role names that count as leader.
    pub(super) fn leader_roles(&self) -> &'static [&'static str] {
        self.uses.map_or(&[LEADER], |uses| uses.leader_ranks)
    }

    /// Whether a node is a leader, and not down, after a status change.
    pub(super) fn leads(&self, change: &StatusChange) -> bool {
        change.health != Health::Down && self.leader_roles().contains(&change.rank.as_str())
    }
}

/// The leadership metrics of a run.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Leadership {
    /// The longest period without a running leader, including the time before the first one.
    pub(super) leaderless_ns: u64,
    /// The longest time from the last leader's crash until a running node is leader, or until the
    /// end of the run. It is zero if a leader kept running. A freeze counts as a crash, and so does
    /// stepping down after SIGTERM.
    pub(super) failover_ns: u64,
    /// The number of epochs that had a candidate but no leader, before the last epoch with a
    /// leader.
    pub(super) epochs_without_leader: u64,
}

impl Leadership {
    /// `is_one_election` is set for a run with `ends_on`. It can start in the middle of a term, so a
    /// crash before its first leader counts as the previous leader's.
    pub(super) fn of(
        status_changes: &[StatusChange],
        signals: &[(usize, u32)],
        roles: &[&str],
        end: SimTime,
        is_one_election: bool,
    ) -> Leadership {
        let (mut signals, mut signalled) = (signals.iter().peekable(), BTreeSet::new());
        let mut found = Leadership::default();
        let mut leaders: BTreeSet<u32> = BTreeSet::new();
        let (mut contested, mut led) = (BTreeSet::new(), BTreeSet::new());
        // The start of the current period without a leader, and the first crash in that period.
        let (mut leaderless_since, mut crashed_at) = (Some(0), None);
        let mut last_leader = None;
        for (index, change) in status_changes.iter().enumerate() {
            while let Some((_, node)) = signals.next_if(|(next, _)| *next == index) {
                signalled.insert(*node);
            }
            let leads = change.health == Health::Up && roles.contains(&change.rank.as_str());
            if leads {
                leaders.insert(change.node);
                led.insert(change.epoch);
                found.count(leaderless_since.take(), crashed_at.take(), change.at_ns);
            } else {
                let led = leaders.remove(&change.node);
                if led && leaders.is_empty() {
                    leaderless_since = Some(change.at_ns);
                    last_leader = Some(change.node);
                }
                if change.rank == CANDIDATE {
                    contested.insert(change.epoch);
                }
            }
            let is_fault = change.health == Health::Down || signalled.contains(&change.node);
            let has_led = last_leader.map_or(is_one_election, |node| node == change.node);
            if is_fault && has_led && leaders.is_empty() {
                crashed_at = crashed_at.or(Some(change.at_ns));
            }
            if change.health != Health::Up {
                signalled.remove(&change.node);
            }
        }
        if leaders.is_empty() {
            found.count(leaderless_since, crashed_at, end.0);
        }
        let last = led.last().copied().unwrap_or(0);
        found.epochs_without_leader =
            contested.range(..last).filter(|e| !led.contains(e)).count() as u64;
        found
    }

    /// Ends a period without a leader, because a node became leader or the run ended.
    fn count(&mut self, leaderless_since: Option<u64>, crashed_at: Option<u64>, now: u64) {
        let since = |at: Option<u64>| at.map_or(0, |at| now - at);
        self.leaderless_ns = self.leaderless_ns.max(since(leaderless_since));
        self.failover_ns = self.failover_ns.max(since(crashed_at));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each change is a time, node, role and epoch. `(role)` marks a node that is down, and `~role`
    /// one that is paused.
    fn found(changes: &[(u64, u32, &str, u64)]) -> Leadership {
        signalled(changes, &[])
    }

    fn signalled(changes: &[(u64, u32, &str, u64)], signals: &[(usize, u32)]) -> Leadership {
        let change = |(at_ns, node, rank, epoch): &(u64, u32, &str, u64)| StatusChange {
            at_ns: *at_ns,
            node: *node,
            health: match rank.chars().next() {
                Some('(') => Health::Down,
                Some('~') => Health::Paused,
                _ => Health::Up,
            },
            rank: rank.trim_matches(['(', ')', '~']).to_owned(),
            epoch: *epoch,
        };
        let status_changes: Vec<StatusChange> = changes.iter().map(change).collect();
        Leadership::of(&status_changes, signals, &[LEADER], SimTime(1_000), false)
    }

    #[test]
    fn a_failover_ends_when_a_node_becomes_leader() {
        let changes = [
            (0, 0, "follower", 0),
            (0, 1, "follower", 0),
            (10, 0, "candidate", 1),
            (12, 0, "leader", 1),
            (100, 0, "(leader)", 1),
            (150, 1, "candidate", 2),
            (160, 2, "(follower)", 1), // a second crash does not restart the failover
            (190, 1, "candidate", 3),
            (200, 1, "leader", 3),
            (300, 2, "(follower)", 1), // the leader keeps running
        ];
        let expected =
            Leadership { leaderless_ns: 100, failover_ns: 100, epochs_without_leader: 1 };
        assert_eq!(found(&changes), expected);
        let cut_short =
            Leadership { leaderless_ns: 900, failover_ns: 900, ..Leadership::default() };
        assert_eq!(found(&changes[..6]), cut_short);
    }

    #[test]
    fn the_crash_of_a_node_that_did_not_lead_starts_no_failover() {
        assert_eq!(found(&[(1, 1, "(follower)", 0), (50, 0, "leader", 1)]).failover_ns, 0);
        let deposed = [(5, 0, "leader", 1), (50, 0, "follower", 2), (60, 1, "(follower)", 2)];
        assert_eq!(found(&deposed).failover_ns, 0);
    }

    #[test]
    fn a_paused_leader_does_not_lead() {
        let changes = [(5, 0, "leader", 1), (100, 0, "~leader", 1), (400, 0, "leader", 1)];
        assert_eq!(found(&changes), Leadership { leaderless_ns: 300, ..Leadership::default() });
    }

    #[test]
    fn a_freeze_and_a_stop_start_a_failover() {
        let frozen = [(5, 0, "leader", 1), (100, 0, "~leader", 1), (400, 1, "leader", 2)];
        assert_eq!(signalled(&frozen, &[(1, 0)]).failover_ns, 300);
        let stopped =
            [(5, 0, "leader", 1), (50, 0, "idle", 1), (70, 1, "leader", 2), (90, 0, "(idle)", 1)];
        assert_eq!(signalled(&stopped, &[(1, 0)]).failover_ns, 20);
    }

    #[test]
    fn overlapping_leaders_leave_no_gap() {
        let changes = [(5, 0, "leader", 1), (50, 1, "leader", 2), (60, 0, "follower", 2)];
        assert_eq!(found(&changes), Leadership { leaderless_ns: 5, ..Leadership::default() });
        let steps_down = [(5, 0, "leader", 1), (50, 0, "follower", 2), (90, 0, "leader", 3)];
        assert_eq!(found(&steps_down).leaderless_ns, 40);
        assert_eq!(found(&[]), Leadership { leaderless_ns: 1_000, ..Leadership::default() });
    }
}
