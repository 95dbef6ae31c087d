//! The guarantees of sessions, locks and discovery. The history checker covers the key-value store.

use rehearsal_protocols_common::events::consensus::Event::Restored;
use rehearsal_sim::authoring::{Checked, Checks, EventRef};
use rehearsal_sim::holds;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{LocalTime, SimTime};

use super::{Consul, Event};
use crate::fenced_store::WriteOrder;

const SESSIONS: &str = "Consul documentation, Sessions";

pub(super) const HOLDERS_WRITE_IN_ORDER: Invariant<Event> = Invariant {
    name: "holders_write_in_order",
    sentence: "the store accepts no write from a lock holder after a write from its successor",
    citation: "Burrows, The Chubby lock service, OSDI 2006, section 2.4",
    new: |cluster| {
        Box::new(WriteOrder::<Event>::new(
            cluster,
            |note| match *note.event {
                Event::Written(index) => Some((note.node, index)),
                _ => None,
            },
            |store, index, latest| {
                format!(
                    "{store} accepted a write from a former lock holder (modify index {index}) \
                     after one from its successor ({latest})"
                )
            },
        ))
    },
};

pub(super) fn register(checks: &mut Checks<Consul>) {
    checks
        .events(
            "one_session_per_grant",
            "each grant of the lock is used by one session",
            |holders: &mut SortedMap<u64, (u64, EventRef)>, note, _| {
                let Event::LockAcquired(id, lock) = *note.event else { return Checked::Skipped };
                let (first, event) =
                    *holders.entry(lock.modify_index).or_insert((id, note.reference()));
                holds!(first == id, "sessions {first} and {id} both hold lock index {}", lock.index)
                    .citing([event])
            },
        )
        .cite(SESSIONS);
    checks
        .events(
            "checked_before_discovery",
            "discovery returns only instances that have passed a health check",
            |passed: &mut Vec<NodeId>, note, _| match *note.event {
                Event::CheckPassed(app) if !passed.contains(&app) => {
                    passed.push(app);
                    Checked::Skipped
                }
                Event::Discovered(app) => {
                    holds!(passed.contains(&app), "{app:?} was discovered before it passed a check")
                }
                _ => Checked::Skipped,
            },
        )
        .cite("Consul documentation, Checks: initial health check status");
    register_timing(checks);
}

fn register_timing(checks: &mut Checks<Consul>) {
    checks
        .events(
            "lock_delay_observed",
            "a leader admits no acquire within `lock_delay` of invalidating the holder's session",
            |revoked: &mut SortedMap<u64, (u64, EventRef)>, note, cluster| {
                let server = note.node.0.into();
                match (note.event, revoked.get(&server)) {
                    (Event::Raft(Restored { .. }), _) => _ = revoked.remove(&server),
                    (Event::LockRevoked(now), _) => {
                        revoked.insert(server, (now.0, note.reference()));
                    }
                    (Event::AcquireProposed(now), Some((since, event))) => {
                        let (waited, delay) =
                            (now.since(LocalTime(*since)), cluster.config().lock_delay);
                        return holds!(
                            waited >= delay,
                            "{:?} admitted an acquire {waited} into a lock-delay of {delay}",
                            note.node
                        )
                        .citing([*event]);
                    }
                    _ => {}
                }
                Checked::Skipped
            },
        )
        .cite(SESSIONS);
    checks
        .events(
            "ttl_is_lower_bound",
            "a session does not expire within its TTL of a renewal by the current leader",
            |(current, renewed): &mut (u64, SortedMap<u64, (u64, EventRef)>), note, cluster| {
                match *note.event {
                    Event::LeaderEstablished { term } => *current = term.max(*current),
                    Event::SessionRenewed { id, term } if term == *current => {
                        renewed.insert(id, (note.at.0, note.reference()));
                    }
                    Event::SessionExpired { id, term } if term == *current => {
                        let (since, renewal) = renewed.remove(&id).unwrap_or_default();
                        let age = note.at.since(SimTime(since));
                        let ttl = cluster.config().session_ttl;
                        return holds!(
                            age >= ttl,
                            "session {id} expired {age} into a TTL of {ttl}"
                        )
                        .citing([renewal]);
                    }
                    _ => {}
                }
                Checked::Skipped
            },
        )
        .cite(SESSIONS);
}
