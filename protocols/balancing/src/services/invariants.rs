//! The invariants of callers, stores and caches.

use rehearsal_sim::authoring::{Checked, Checks, EventRef};
use rehearsal_sim::holds;
use rehearsal_sim::invariant::ObservedEvent;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::{SortedMap, SortedSet};
use rehearsal_sim::time::LocalTime;

use super::Services;
use super::message::Event;

pub(super) const OVERLOAD: &str = "Google, Site Reliability Engineering, 2016, chapter 21";
pub(super) const CASCADES: &str = "Google, Site Reliability Engineering, 2016, chapter 22";
pub(super) const BREAKER: &str = "Nygard, Release It!, 2007, Circuit Breaker";
pub(super) const QUORUM: &str = "Gifford, Weighted Voting for Replicated Data, 1979";
pub(super) const OPTIMISTIC: &str =
    "Kung and Robinson, On Optimistic Methods for Concurrency Control, 1981";
pub(super) const REGULAR: &str = "Lamport, On Interprocess Communication, 1986 (regular registers)";
pub(super) const FRESHNESS: &str = "RFC 9111, HTTP Caching, section 4.2";
pub(super) const LEASES: &str =
    "Nishtala et al., Scaling Memcache at Facebook, 2013, section 3.2.1";

pub(super) const POOL: &str = "HikariCP 6.3, maximumPoolSize";
pub(super) const EJECTION: &str = "Envoy 1.32, OutlierDetection.max_ejection_percent";
pub(super) const ROLLOUT: &str = "Kubernetes 1.31, RollingUpdateDeployment.maxUnavailable";

pub(super) fn register(checks: &mut Checks<Services>) {
    macro_rules! add {
        ($check:ident, $source:ident, $sentence:literal) => {
            let name = stringify!($check);
            checks.events(name, $sentence, |memory, note, _| $check(memory, note));
            checks.cite($source);
        };
    }
    add!(retries_within_budget, OVERLOAD, "Retries and hedges never exceed the retry budget.");
    add!(deadlines_respected, CASCADES, "No attempt outlasts the deadline of its call.");
    add!(open_breaker_blocks, BREAKER, "No attempt is sent while the circuit breaker is open.");
    add!(quorum_is_distinct, QUORUM, "The responses in a quorum come from distinct replicas.");
    add!(no_lost_update, OPTIMISTIC, "An optimistic write replaces the version that it read.");
    add!(uncached_reads_fresh, REGULAR, "Only a cache hides an acknowledged write from a read.");
    add!(cache_respects_ttl, FRESHNESS, "A cache never serves an expired or invalidated entry.");
    add!(
        no_stale_fill,
        LEASES,
        "With leases, a fetch that an invalidation overtook is not cached."
    );
    add!(pool_within_size, POOL, "A pool never has more attempts in flight than connections.");
    add!(ejections_within_limit, EJECTION, "An ejection never exceeds `max_ejection_percent`.");
    add!(rollout_keeps_pods, ROLLOUT, "A rollout never deletes pods beyond `max_unavailable`.");
}

/// An invariant's state, indexed by node and by `K`, which is an edge index or a data key.
type PerNode<K, V> = SortedMap<(NodeId, K), V>;

/// A version, and the event that acknowledged it.
type Write = (u64, EventRef);

fn retries_within_budget(
    counts: &mut PerNode<usize, (u64, u64)>,
    note: &ObservedEvent<'_, Event>,
) -> Checked {
    let ObservedEvent { node, event, .. } = *note;
    match *event {
        Event::Restarted => counts.retain(|(of, _), _| *of != node),
        Event::BudgetEarned { edge } => counts.entry((node, edge)).or_default().0 += 1,
        Event::BudgetSpent { edge, budget } => {
            let (calls, retries) = counts.entry((node, edge)).or_default();
            *retries += 1;
            let earned = (budget.ratio.to_f64() * *calls as f64).ceil() as u64;
            let limit = earned + u64::from(budget.max_tokens);
            return holds!(
                *retries <= limit,
                "{node:?} made {retries} retries for {calls} calls, but its budget allows {limit}"
            );
        }
        _ => {}
    }
    Checked::Skipped
}

fn deadlines_respected((): &mut (), note: &ObservedEvent<'_, Event>) -> Checked {
    let ObservedEvent { node, event, .. } = *note;
    let Event::Sent { at, timeout, deadline: Some(deadline), .. } = *event else {
        return Checked::Skipped;
    };
    let left = deadline.since(at);
    holds!(timeout <= left, "{node:?} gave an attempt {timeout}, with {left} left to its deadline")
}

fn open_breaker_blocks(
    open: &mut PerNode<usize, (LocalTime, EventRef)>,
    note: &ObservedEvent<'_, Event>,
) -> Checked {
    let ObservedEvent { node, event, .. } = *note;
    match *event {
        Event::Restarted => open.retain(|(of, _), _| *of != node),
        Event::BreakerOpened { edge, until } => {
            open.insert((node, edge), (until, note.reference()));
        }
        Event::Sent { edge, at, .. } => {
            if let Some((until, opened)) = open.remove(&(node, edge)) {
                let left = until.since(at);
                return holds!(
                    at >= until,
                    "{node:?} sent an attempt while its circuit breaker was open for another {left}"
                )
                .citing([opened]);
            }
        }
        _ => {}
    }
    Checked::Skipped
}

fn quorum_is_distinct((): &mut (), note: &ObservedEvent<'_, Event>) -> Checked {
    let ObservedEvent { node, event, .. } = *note;
    let Event::QuorumReached { replicas } = event else { return Checked::Skipped };
    let mut seen = SortedSet::new();
    let is_distinct = replicas.iter().all(|replica| seen.insert(replica));
    holds!(is_distinct, "{node:?} counted a replica twice in the quorum {replicas:?}")
}

fn no_lost_update(
    versions: &mut PerNode<u64, (u64, EventRef)>,
    note: &ObservedEvent<'_, Event>,
) -> Checked {
    let ObservedEvent { node, event, .. } = *note;
    let Event::Committed { key, read, wrote } = *event else { return Checked::Skipped };
    let (latest, overwritten) =
        versions.insert((node, key), (wrote, note.reference())).unwrap_or_default();
    holds!(
        read >= latest,
        "{node:?} overwrote version {latest} of key {key} with a write based on version {read}"
    )
    .citing([overwritten])
}

#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct Reads {
    /// The newest version that any client saw acknowledged, by key and store.
    acknowledged: SortedMap<(u64, NodeId), Write>,
    /// The acknowledged versions at the start of each pending read.
    pending: SortedMap<u64, Vec<(NodeId, Write)>>,
}

fn uncached_reads_fresh(reads: &mut Reads, note: &ObservedEvent<'_, Event>) -> Checked {
    let ObservedEvent { node, event, .. } = *note;
    match *event {
        Event::WriteAcknowledged { key, value } => {
            let newest = reads.acknowledged.entry((key, value.store)).or_default();
            *newest = (value.version, note.reference()).max(*newest);
        }
        Event::ReadStarted { call, key } => {
            let stores = reads.acknowledged.range((key, NodeId(0))..=(key, NodeId(u32::MAX)));
            reads
                .pending
                .insert(call, stores.map(|((_, store), newest)| (*store, *newest)).collect());
        }
        Event::ReadEnded { call, key, value } => {
            let mut before = reads.pending.remove(&call).into_iter().flatten();
            if let Some(value) = value
                && let Some((store, (newest, write))) =
                    before.find(|(store, _)| *store == value.store)
            {
                let read = value.version;
                if !value.is_cached {
                    return holds!(
                        read >= newest,
                        "{node:?} read version {read} of key {key} from {store:?} after version \
                         {newest} was acknowledged"
                    )
                    .citing([write]);
                } else if read < newest {
                    return Checked::Counted("stale_reads");
                }
            }
        }
        _ => {}
    }
    Checked::Skipped
}

/// The end of each entry's life. `None` stands for the keys with which a cache started.
fn cache_respects_ttl(
    expiry: &mut PerNode<Option<u64>, (LocalTime, EventRef)>,
    note: &ObservedEvent<'_, Event>,
) -> Checked {
    let ObservedEvent { node, event, .. } = *note;
    match *event {
        Event::CacheFilled { key, expires: end, .. } | Event::Invalidated { key, at: end } => {
            expiry.insert((node, Some(key)), (end, note.reference()));
            Checked::Skipped
        }
        Event::CacheWarmed { expires } => {
            expiry.insert((node, None), (expires, note.reference()));
            Checked::Skipped
        }
        Event::CacheHit { key, at } => {
            let (end, ended) =
                *expiry.get(&(node, Some(key))).unwrap_or_else(|| &expiry[&(node, None)]);
            holds!(
                at < end,
                "{node:?} served key {key} from an entry that expired {} earlier",
                at.since(end)
            )
            .citing([ended])
        }
        _ => Checked::Skipped,
    }
}

fn no_stale_fill(
    invalidated: &mut PerNode<u64, (LocalTime, EventRef)>,
    note: &ObservedEvent<'_, Event>,
) -> Checked {
    let ObservedEvent { node, event, .. } = *note;
    match *event {
        Event::Restarted => invalidated.retain(|(of, _), _| *of != node),
        Event::Invalidated { key, at } => {
            invalidated.insert((node, key), (at, note.reference()));
        }
        Event::CacheFilled { key, leased: Some(start), .. } => {
            if let Some((at, invalidation)) = invalidated.get(&(node, key)) {
                return holds!(
                    *at <= start,
                    "{node:?} cached key {key} although it was invalidated during the fetch"
                )
                .citing([*invalidation]);
            }
        }
        _ => {}
    }
    Checked::Skipped
}

fn pool_within_size(in_use: &mut PerNode<usize, u32>, note: &ObservedEvent<'_, Event>) -> Checked {
    let ObservedEvent { node, event, .. } = *note;
    match *event {
        Event::Restarted => in_use.retain(|(of, _), _| *of != node),
        Event::Returned { callee } => *in_use.entry((node, callee)).or_default() -= 1,
        Event::Borrowed { callee, size } => {
            let count = in_use.entry((node, callee)).or_default();
            *count += 1;
            return holds!(*count <= size, "{node:?} uses {count} connections of a pool of {size}");
        }
        _ => {}
    }
    Checked::Skipped
}

fn ejections_within_limit((): &mut (), note: &ObservedEvent<'_, Event>) -> Checked {
    let ObservedEvent { node, event, .. } = *note;
    let Event::Ejected { ejected, hosts, max_percent, always_one } = *event else {
        return Checked::Skipped;
    };
    let limit = (hosts * max_percent / 100).max(always_one.into());
    holds!(
        ejected <= limit,
        "{node:?} has ejected {ejected} of {hosts} replicas; its limit is {limit}"
    )
}

fn rollout_keeps_pods((): &mut (), note: &ObservedEvent<'_, Event>) -> Checked {
    let Event::RolledForward { ready, minimum } = *note.event else { return Checked::Skipped };
    holds!(ready >= minimum, "a rollout left {ready} ready pods, but must keep {minimum}")
}
