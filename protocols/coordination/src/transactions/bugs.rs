//! The planted bugs.

use rehearsal_sim::bug::{BugInfo, PlantedBug};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    CommitSentBeforeSync,
    DecisionExpires,
    PreparedNeverResolved,
    CommitAckedBeforeSync,
    LastParticipantCommitsEarly,
    PreparedAbortsOnTimeout,
    YesSentBeforeSync,
    LocksNotRecovered,
    NewLeaderPresumesAbort,
    PrecommitNotLogged,
    SagaStepRepeated,
    SagaNotResumed,
}

impl PlantedBug for Bug {
    const ALL: &'static [Bug] = &[
        Bug::CommitSentBeforeSync,
        Bug::DecisionExpires,
        Bug::PreparedNeverResolved,
        Bug::CommitAckedBeforeSync,
        Bug::LastParticipantCommitsEarly,
        Bug::PreparedAbortsOnTimeout,
        Bug::YesSentBeforeSync,
        Bug::LocksNotRecovered,
        Bug::NewLeaderPresumesAbort,
        Bug::PrecommitNotLogged,
        Bug::SagaStepRepeated,
        Bug::SagaNotResumed,
    ];

    #[expect(clippy::too_many_lines, reason = "a table")]
    fn info(self) -> BugInfo {
        const WRITE_AHEAD: &str = "a violation of the write-ahead rule";
        let (slug, id, property, sentence, source) = match self {
            Bug::CommitSentBeforeSync => (
                "commit-sent-before-sync",
                Some("bug:T1"),
                "atomicity",
                "the coordinator sends Commit before its decision is durable",
                "horizontal-scaling-convex#101",
            ),
            Bug::DecisionExpires => (
                "decision-expires",
                Some("bug:T2"),
                "atomicity",
                "the coordinator forgets a commit that is not yet acknowledged",
                "horizontal-scaling-convex#151",
            ),
            Bug::PreparedNeverResolved => (
                "prepared-never-resolved",
                Some("bug:T3"),
                "progress",
                "a participant in doubt never asks for the decision",
                "horizontal-scaling-convex#158; bitronix btm#59",
            ),
            Bug::CommitAckedBeforeSync => (
                "commit-acked-before-sync",
                Some("bug:T4"),
                "durable_promises",
                "a participant acknowledges a commit before it is durable",
                "facebook/mysql-5.6#1370",
            ),
            Bug::LastParticipantCommitsEarly => (
                "last-participant-commits-early",
                Some("bug:T5"),
                "atomicity",
                "the last participant commits in one phase, before the decision",
                "CUBRID PR#7542",
            ),
            Bug::PreparedAbortsOnTimeout => (
                "prepared-aborts-on-timeout",
                Some("bug:T7"),
                "atomicity",
                "a participant in doubt aborts when it times out",
                "heuristic rollback in X/Open XA",
            ),
            Bug::YesSentBeforeSync => (
                "yes-sent-before-sync",
                None,
                "durable_promises",
                "a participant votes yes before its prepare record is durable",
                WRITE_AHEAD,
            ),
            Bug::LocksNotRecovered => (
                "locks-not-recovered",
                None,
                "strict_serializable",
                "a restart releases the locks of prepared transactions",
                "a violation of strict two-phase locking",
            ),
            Bug::NewLeaderPresumesAbort => (
                "new-leader-presumes-abort",
                None,
                "atomicity",
                "a new Raft leader aborts a transaction without consulting the log",
                "presumed abort applied to a replicated log",
            ),
            Bug::PrecommitNotLogged => (
                "precommit-not-logged",
                None,
                "atomicity",
                "a participant keeps its pre-commit state only in memory",
                WRITE_AHEAD,
            ),
            Bug::SagaStepRepeated => (
                "saga-step-repeated",
                None,
                "atomicity",
                "a participant runs a retried saga step again",
                "at-least-once delivery without deduplication",
            ),
            Bug::SagaNotResumed => (
                "saga-not-resumed",
                None,
                "atomicity",
                "a restarted orchestrator aborts sagas without compensating them",
                "presumed abort applied to a saga",
            ),
        };
        BugInfo { slug, id, sentence, source, property, hunt: None }
    }
}
