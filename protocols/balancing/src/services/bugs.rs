//! Planted bugs, one for each invariant.

use rehearsal_sim::bug::{BugInfo, PlantedBug};

use super::invariants::{
    BREAKER, CASCADES, FRESHNESS, LEASES, OPTIMISTIC, OVERLOAD, QUORUM, REGULAR,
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
    ];

    fn info(self) -> BugInfo {
        let (slug, sentence, source, property) = match self {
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
        };
        BugInfo { slug, id: None, sentence, source, property, hunt: None }
    }
}
