//! Planted bugs, one for each invariant.

use rehearsal_sim::bug::{BugInfo, PlantedBug};

use super::invariants::{
    BREAKER, CASCADES, EJECTION, FRESHNESS, LEASES, OPTIMISTIC, OVERLOAD, POOL, QUORUM, REGULAR,
    ROLLOUT,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    RetryEarnsBudget,
    RetryRestartsDeadline,
    RetryBypassesBreaker,
    QuorumRetriesAnyReplica,
    VersionCheckOffByOne,
    StoreRepliesBeforeSync,
    HitExtendsTtl,
    LeaseSurvivesInvalidation,
    PoolTimeoutFreesConnection,
    EjectionLimitOmitsCandidate,
    RolloutCountsStartingPods,
}

impl PlantedBug for Bug {
    const ALL: &'static [Bug] = &[
        Bug::RetryEarnsBudget,
        Bug::RetryRestartsDeadline,
        Bug::RetryBypassesBreaker,
        Bug::QuorumRetriesAnyReplica,
        Bug::VersionCheckOffByOne,
        Bug::StoreRepliesBeforeSync,
        Bug::HitExtendsTtl,
        Bug::LeaseSurvivesInvalidation,
        Bug::PoolTimeoutFreesConnection,
        Bug::EjectionLimitOmitsCandidate,
        Bug::RolloutCountsStartingPods,
    ];

    fn info(self) -> BugInfo {
        let (slug, sentence, source, property) = self.describe();
        let hunt = [POOL, EJECTION, ROLLOUT].contains(&source).then_some("services/platform-swarm");
        BugInfo { slug, id: None, sentence, source, property, hunt }
    }
}

impl Bug {
    /// The bug's name, description and source, and the invariant that catches it.
    fn describe(self) -> (&'static str, &'static str, &'static str, &'static str) {
        match self {
            Bug::RetryEarnsBudget => (
                "retry-earns-budget",
                "Retries add tokens to the retry budget, like new calls.",
                OVERLOAD,
                "retries_within_budget",
            ),
            Bug::RetryRestartsDeadline => (
                "retry-restarts-deadline",
                "A retry ignores the time that earlier attempts took.",
                CASCADES,
                "deadlines_respected",
            ),
            Bug::RetryBypassesBreaker => (
                "retry-bypasses-breaker",
                "Only the first attempt consults the circuit breaker.",
                BREAKER,
                "open_breaker_blocks",
            ),
            Bug::QuorumRetriesAnyReplica => (
                "quorum-retries-any-replica",
                "A quorum call retries at a replica that has already responded.",
                QUORUM,
                "quorum_is_distinct",
            ),
            Bug::VersionCheckOffByOne => (
                "version-check-off-by-one",
                "A store accepts an optimistic write that is one version behind.",
                OPTIMISTIC,
                "no_lost_update",
            ),
            Bug::StoreRepliesBeforeSync => (
                "store-replies-before-sync",
                "A store responds before its log is durable.",
                REGULAR,
                "uncached_reads_fresh",
            ),
            Bug::HitExtendsTtl => (
                "hit-extends-ttl",
                "A cache hit restarts the TTL, so a hot key never expires.",
                FRESHNESS,
                "cache_respects_ttl",
            ),
            Bug::LeaseSurvivesInvalidation => (
                "lease-survives-invalidation",
                "An invalidation leaves the lease of a pending fetch valid.",
                LEASES,
                "no_stale_fill",
            ),
            Bug::PoolTimeoutFreesConnection => (
                "pool-timeout-frees-connection",
                "A call that times out in the pool's queue returns a connection that it never had.",
                POOL,
                "pool_within_size",
            ),
            Bug::EjectionLimitOmitsCandidate => (
                "ejection-limit-omits-candidate",
                "The ejection limit is checked without the replica that is about to be ejected.",
                EJECTION,
                "ejections_within_limit",
            ),
            Bug::RolloutCountsStartingPods => (
                "rollout-counts-starting-pods",
                "A rollout treats pods as available before they are ready.",
                ROLLOUT,
                "rollout_keeps_pods",
            ),
        }
    }
}
