//! The planted bugs of the pipeline's engines.

use rehearsal_sim::bug::{BugInfo, PlantedBug};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    CommitAtBarrier,
    NoCommitOnRecovery,
    OffsetsOutsideTransaction,
    ProcessBeforeRestore,
    SkipUncommittedBatch,
}

impl PlantedBug for Bug {
    const ALL: &'static [Bug] = &[
        Bug::CommitAtBarrier,
        Bug::NoCommitOnRecovery,
        Bug::OffsetsOutsideTransaction,
        Bug::ProcessBeforeRestore,
        Bug::SkipUncommittedBatch,
    ];

    fn info(self) -> BugInfo {
        let (slug, sentence, source, property) = match self {
            Bug::CommitAtBarrier => (
                "commit-at-barrier",
                "Flink's sink commits its transaction before the checkpoint completes",
                "Flink's two-phase commit sink",
                "no_duplicates",
            ),
            Bug::NoCommitOnRecovery => (
                "no-commit-on-recovery",
                "Flink's sink does not commit the transactions of a restored checkpoint",
                "Flink's two-phase commit sink",
                "no_loss",
            ),
            Bug::OffsetsOutsideTransaction => (
                "offsets-outside-transaction",
                "Kafka Streams commits its input offsets after the transaction",
                "Kafka Streams' exactly-once processing",
                "no_duplicates",
            ),
            Bug::ProcessBeforeRestore => (
                "process-before-restore",
                "a Kafka Streams task starts before its store reaches the end of the changelog",
                "Kafka Streams' state restoration",
                "exact_counts",
            ),
            Bug::SkipUncommittedBatch => (
                "skip-uncommitted-batch",
                "a restarted Spark driver treats every batch in the offset log as committed",
                "Spark's offset and commit logs",
                "no_loss",
            ),
        };
        BugInfo { slug, id: None, sentence, source, property, hunt: Some("pipeline/swarm") }
    }
}
