//! Hadoop's planted bugs.

use rehearsal_sim::bug::{BugInfo, PlantedBug};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    JournalIgnoresEpoch,
    EditCommittedWithoutQuorum,
    FileLeaseNotChecked,
    PacketAckedBeforeSync,
    ExcessDeletedEverywhere,
    PacketStampNotChecked,
    StaleReplicaAccepted,
    MapOutputMergedTwice,
    LostMapOutputSkipped,
}

impl PlantedBug for Bug {
    const ALL: &'static [Bug] = &[
        Bug::JournalIgnoresEpoch,
        Bug::EditCommittedWithoutQuorum,
        Bug::FileLeaseNotChecked,
        Bug::PacketAckedBeforeSync,
        Bug::ExcessDeletedEverywhere,
        Bug::PacketStampNotChecked,
        Bug::StaleReplicaAccepted,
        Bug::MapOutputMergedTwice,
        Bug::LostMapOutputSkipped,
    ];

    fn info(self) -> BugInfo {
        let (slug, property, sentence, source) = match self {
            Bug::JournalIgnoresEpoch => (
                "journal-ignores-epoch",
                "edit_logs_agree",
                "a JournalNode accepts edits from a deposed NameNode",
                "the split brain that the Quorum Journal Manager prevents",
            ),
            Bug::EditCommittedWithoutQuorum => (
                "edit-committed-without-quorum",
                "edit_logs_agree",
                "a NameNode commits an edit before any JournalNode has it",
                "a violation of the write-ahead rule",
            ),
            Bug::FileLeaseNotChecked => (
                "file-lease-not-checked",
                "single_writer",
                "a NameNode opens a file for a second writer",
                "a violation of the HDFS single-writer model",
            ),
            Bug::PacketAckedBeforeSync => (
                "packet-acked-before-sync",
                "no_block_lost",
                "a DataNode acknowledges a packet before it is durable",
                "hflush in place of hsync",
            ),
            Bug::ExcessDeletedEverywhere => (
                "excess-deleted-everywhere",
                "no_block_lost",
                "every replica of an over-replicated block is deleted",
                "invalidating a block in place of one replica",
            ),
            Bug::PacketStampNotChecked => (
                "packet-stamp-not-checked",
                "acknowledged_data_kept",
                "a DataNode accepts packets from a writer whose lease was recovered",
                "a lease without a fencing token",
            ),
            Bug::StaleReplicaAccepted => (
                "stale-replica-accepted",
                "reads_are_current",
                "a replica that dropped out of its pipeline counts as complete",
                "ignoring the generation stamp and length",
            ),
            Bug::MapOutputMergedTwice => (
                "map-output-merged-twice",
                "word_count",
                "a reduce task merges a map's output each time it arrives",
                "a retry without deduplication",
            ),
            Bug::LostMapOutputSkipped => (
                "lost-map-output-skipped",
                "word_count",
                "a reduce task continues without output that it could not fetch",
                "omitting the re-execution of completed maps",
            ),
        };
        BugInfo { slug, id: None, sentence, source, property, hunt: None }
    }
}
