//! Finds outages that affect only some servers, keys or requests, and that an error rate would hide.

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::history::CallId;
use rehearsal_sim::invariant::{Evidence, InvariantViolation, Monitor, ObservedEvent};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::service::{Operation, Outcome};
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{SimTime, Span};

use crate::config::Workload;
use crate::event::Event;
use crate::nemesis::Partition;
use crate::session::Session;

pub(crate) const AVAILABLE: &str = "available";
pub(crate) const PARTIAL_OUTAGE: &str = "partial_outage_ns";

/// The shortest partition during which availability is checked. A shorter one may end before a
/// correct program has timed out or elected a leader.
const LONG_PARTITION: Span = Span::secs(8);
/// A request that takes longer is part of an outage, even if it succeeds.
const SLOW: Span = Span::secs(1);
const MIN_READS: usize = 5;
/// The fewest lin-kv requests in a group for it to be checked. Followers may refuse requests, so
/// all of a smaller group could fail by chance.
const MIN_MAJORITY_REQUESTS: usize = 20;
const MIN_UPDATES: usize = 20;
/// The same for blocking clients, each of which waits for a timeout before its next request.
const MIN_BLOCKING_UPDATES: usize = 3;

struct Attempt {
    server: NodeId,
    key: u64,
    is_read: bool,
    called: SimTime,
    succeeded: Option<SimTime>,
}

/// A group of requests. The check requires at least one success in each group.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Group {
    Key(u64),
    Reads,
    Updates,
    ReadsOf(NodeId),
}

impl Attempt {
    fn groups(&self) -> [Group; 2] {
        [Group::Key(self.key), if self.is_read { Group::Reads } else { Group::Updates }]
    }
}

#[derive(Default)]
pub(crate) struct Availability {
    attempts: Vec<Attempt>,
    index: SortedMap<CallId, usize>,
    partitions_checked: u64,
}

impl Monitor<Event> for Availability {
    fn read(&mut self, note: &ObservedEvent<'_, Event>) -> Result<(), InvariantViolation> {
        match note.event {
            Event::Invoked(call, server, request) => {
                self.index.insert(*call, self.attempts.len());
                self.attempts.push(Attempt {
                    server: *server,
                    key: request.object(),
                    is_read: request.kind() == 0,
                    called: note.at,
                    succeeded: None,
                });
            }
            Event::Completed(call, Outcome::Ok(_)) => {
                self.attempts[self.index[call]].succeeded = Some(note.at);
            }
            _ => {}
        }
        Ok(())
    }

    fn examined(&self) -> Option<Evidence> {
        Some(Evidence::new(self.partitions_checked, "partitions"))
    }

    fn finish(&mut self, run: &mut Assessment) -> Result<(), InvariantViolation> {
        run.set_metric(PARTIAL_OUTAGE, self.longest_outage().0);
        let session = Session::current();
        // Other faults can make a correct program unavailable.
        if session.has_other_faults || session.pacer.lagged_badly(run.elapsed()) {
            return Ok(());
        }
        let partitions = session.nemesis.as_ref().map_or(&[][..], |nemesis| &nemesis.partitions);
        let is_due = |one: &&Partition| {
            one.to.since(one.from) >= LONG_PARTITION && one.to.0 <= run.elapsed().0
        };
        let mut due = partitions.iter().filter(|one| session.config.nemesis && is_due(one));
        due.try_for_each(|partition| self.check(partition, &session))?;
        if session.workload.converges() && session.failure.get().is_none() {
            let least =
                if session.config.blocking_clients { MIN_BLOCKING_UPDATES } else { MIN_UPDATES };
            self.check_updates(partitions, least)?;
        }
        Ok(())
    }
}

impl Availability {
    /// The longest time between two requests of a group that were slow or failed, with no success of
    /// that group between them.
    fn longest_outage(&self) -> Span {
        let mut groups = SortedMap::<Group, Vec<(SimTime, bool)>>::new();
        for attempt in &self.attempts {
            for group in attempt.groups() {
                let events = groups.entry(group).or_default();
                events.extend(attempt.succeeded.map(|at| (at, true)));
                if attempt.succeeded.is_none_or(|at| at.since(attempt.called) > SLOW) {
                    events.push((attempt.called, false));
                }
            }
        }
        let longest = |mut events: Vec<(SimTime, bool)>| {
            events.sort_unstable();
            let outages = events.split(|(_, is_success)| *is_success);
            outages.filter_map(|calls| Some(calls.last()?.0.since(calls[0].0))).max()
        };
        groups.into_values().filter_map(longest).max().unwrap_or_default()
    }

    /// Fails if the cluster stopped acknowledging updates early in the run. The history check
    /// misses this, because unacknowledged updates allow any final value. Updates sent during a
    /// partition do not count, because a correct program may wait for every server.
    fn check_updates(
        &self,
        partitions: &[Partition],
        least: usize,
    ) -> Result<(), InvariantViolation> {
        let updates = || self.attempts.iter().filter(|one| !one.is_read);
        // If no update ever succeeded, the history check already reports the run as inconclusive.
        let Some(last) = updates().filter_map(|one| one.succeeded).max() else { return Ok(()) };
        let is_connected =
            |at: &SimTime| !partitions.iter().any(|one| (one.from..one.to).contains(at));
        let calls = Vec::from_iter(updates().map(|one| one.called).filter(is_connected));
        let unserved = calls.iter().filter(|at| **at > last).count();
        if unserved < least || unserved * 3 < calls.len() * 2 {
            return Ok(());
        }
        let message = format!(
            "no update succeeded after {last}, although {unserved} more were sent while all servers \
             were connected"
        );
        Err(InvariantViolation { message, nodes: Vec::new() })
    }

    fn check(
        &mut self,
        partition: &Partition,
        session: &Session,
    ) -> Result<(), InvariantViolation> {
        let workload = session.workload;
        let Partition { from, to, isolated } = partition;
        let mut counts = SortedMap::<Group, (usize, bool)>::new();
        for attempt in self.attempts.iter().filter(|one| (*from..*to).contains(&one.called)) {
            let groups = match workload {
                Workload::LinKv if !isolated.contains(&attempt.server) => attempt.groups().to_vec(),
                _ if workload.converges() && attempt.is_read => {
                    vec![Group::ReadsOf(attempt.server)]
                }
                _ => Vec::new(),
            };
            for group in groups {
                let (count, is_served) = counts.entry(group).or_default();
                *count += 1;
                *is_served |= attempt.succeeded.is_some_and(|at| at < *to);
            }
        }
        let enough = if workload.converges() { MIN_READS } else { MIN_MAJORITY_REQUESTS };
        counts.retain(|_, (count, _)| *count >= enough);
        self.partitions_checked += u64::from(!counts.is_empty());
        let Some((group, (count, _))) = counts.into_iter().find(|(_, (_, is_served))| !is_served)
        else {
            return Ok(());
        };
        let name = |server: &NodeId| session.server_id(*server);
        let (who, requests) = match group {
            Group::ReadsOf(server) => (name(&server), "reads".to_owned()),
            Group::Key(key) => ("the majority".to_owned(), format!("requests for key {key}")),
            Group::Reads => ("the majority".to_owned(), "reads".to_owned()),
            Group::Updates => ("the majority".to_owned(), "updates".to_owned()),
        };
        let message = format!(
            "{who} served none of its {count} {requests} while a partition isolated {}, from \
             {from} to {to}",
            Vec::from_iter(isolated.iter().map(name)).join(" and ")
        );
        Err(InvariantViolation { message, nodes: isolated.clone() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The longest outage among writes, each given as its key and the times of its call and its
    /// success, in seconds.
    fn outage(writes: &[(u64, u64, Option<u64>)]) -> Span {
        let at = |second| SimTime(Span::secs(second).0);
        let attempts = writes.iter().map(|&(key, called, succeeded)| Attempt {
            server: NodeId(0),
            key,
            is_read: false,
            called: at(called),
            succeeded: succeeded.map(at),
        });
        Availability { attempts: attempts.collect(), ..Availability::default() }.longest_outage()
    }

    #[test]
    fn only_a_success_of_the_same_key_ends_an_outage() {
        assert_eq!(outage(&[(0, 1, None), (1, 3, Some(3)), (0, 7, None)]), Span::secs(6));
        assert_eq!(outage(&[(0, 1, None), (0, 3, Some(3)), (0, 7, None)]), Span::ZERO);
    }

    #[test]
    fn slow_successes_count_and_idle_time_does_not() {
        assert_eq!(outage(&[(0, 1, Some(6)), (0, 4, Some(6))]), Span::secs(3));
        assert_eq!(outage(&[(0, 1, None), (0, 60, Some(60))]), Span::ZERO);
    }
}
