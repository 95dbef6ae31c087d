//! Planted bugs.

use rehearsal_sim::bug::{BugInfo, PlantedBug};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    LeadershipNotVerified,
    AcquireResultIgnored,
    LockIndexIgnored,
    LockDelayOnLeaderOnly,
    TtlNotResetOnFailover,
    RegisteredAsPassing,
}

impl PlantedBug for Bug {
    const ALL: &'static [Bug] = &[
        Bug::LeadershipNotVerified,
        Bug::AcquireResultIgnored,
        Bug::LockIndexIgnored,
        Bug::LockDelayOnLeaderOnly,
        Bug::TtlNotResetOnFailover,
        Bug::RegisteredAsPassing,
    ];

    fn info(self) -> BugInfo {
        let (slug, property, sentence, source) = match self {
            Bug::LeadershipNotVerified => (
                "leadership-not-verified",
                "linearizable",
                "a leader serves consistent reads without contacting a majority",
                "a violation of the Consul documentation, Consistency Modes",
            ),
            Bug::AcquireResultIgnored => (
                "acquire-result-ignored",
                "one_session_per_grant",
                "an app that loses the race for the lock treats the response as success",
                "Consul's KV API, which reports a failed acquire with HTTP status 200",
            ),
            Bug::LockIndexIgnored => (
                "lock-index-ignored",
                "holders_write_in_order",
                "the store does not compare lock indexes",
                "Kleppmann, How to do distributed locking, 2016",
            ),
            Bug::LockDelayOnLeaderOnly => (
                "lock-delay-on-leader-only",
                "lock_delay_observed",
                "followers do not track the lock-delay, so a failover ends it",
                "a violation of the Consul documentation, Sessions",
            ),
            Bug::TtlNotResetOnFailover => (
                "ttl-not-reset-on-failover",
                "ttl_is_lower_bound",
                "a new leader expires sessions whose renewals it never received",
                "a violation of the Consul documentation, Sessions",
            ),
            Bug::RegisteredAsPassing => (
                "registered-as-passing",
                "checked_before_discovery",
                "an instance is registered as healthy before its first check",
                "a violation of the Consul documentation, Checks",
            ),
        };
        let hunt = (self == Bug::LeadershipNotVerified).then_some("consul/swarm-reads");
        BugInfo { slug, id: None, sentence, source, property, hunt }
    }
}
