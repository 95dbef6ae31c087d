//! Planted bugs, most of them from Kafka's history.
//!
//! Three are adapted, because the model cannot express the original:
//!
//! - `StaleLastStableOffset` was a race between threads, and simulated steps are atomic. Here a
//!   fetch looks for open transactions when it arrives, but reads the high watermark when it
//!   completes.
//! - `TruncatesBelowHighWatermark` was a missing guard, which has no effect unless a truncation
//!   offset is wrong. The planted bug computes one.
//! - `ProducerEpochReused` is how Kafka 3.9 behaves. The planted bug restores that behaviour under
//!   `transaction.version = 2`.

use rehearsal_sim::bug::{BugInfo, PlantedBug};

/// A bug that a scenario can enable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Bug {
    /// A new follower truncates its log to its own high watermark.
    TruncatesToHighWatermark,
    /// A follower truncates once to the leader's end offset, even if that belongs to another epoch.
    TruncatesOnce,
    /// Fetches and their responses are accepted regardless of the leader epoch.
    FetchNotFenced,
    /// A diverging follower raises its high watermark before it truncates.
    CommitsBeforeTruncating,
    /// A leader counts the fetch offset of a diverging follower.
    CountsDivergingFetch,
    /// A fenced broker may join an ISR.
    FencedJoinsIsr,
    /// A fetch misses a transaction that opens while it waits.
    StaleLastStableOffset,
    /// Transaction version 2 keeps the producer epoch at EndTxn.
    ProducerEpochReused,
    /// A follower truncates a whole epoch, ignoring its high watermark.
    TruncatesBelowHighWatermark,
    /// A broker keeps appending after a failed disk write.
    AppendsAfterFailedWrite,
    /// A leader responds to acks=all before the ISR has the records.
    AcksBeforeReplication,
    /// A leader appends a batch whose sequence number it has seen.
    RetryAppendedAgain,
}

impl PlantedBug for Bug {
    const ALL: &'static [Bug] = &[
        Bug::TruncatesToHighWatermark,
        Bug::TruncatesOnce,
        Bug::FetchNotFenced,
        Bug::CommitsBeforeTruncating,
        Bug::CountsDivergingFetch,
        Bug::FencedJoinsIsr,
        Bug::StaleLastStableOffset,
        Bug::ProducerEpochReused,
        Bug::TruncatesBelowHighWatermark,
        Bug::AppendsAfterFailedWrite,
        Bug::AcksBeforeReplication,
        Bug::RetryAppendedAgain,
    ];

    fn info(self) -> BugInfo {
        INFO[self as usize]
    }
}

const INFO: [BugInfo; Bug::ALL.len()] = [
    BugInfo {
        slug: "truncates-to-high-watermark",
        id: Some("bug:K1"),
        sentence: "a new follower truncates its log to its own high watermark",
        source: "KIP-101",
        property: "committed_survives",
        hunt: None,
    },
    BugInfo {
        slug: "truncates-once",
        id: Some("bug:K2"),
        sentence: "a follower trusts the first end offset, even of another epoch",
        source: "KIP-279; KAFKA-6361",
        property: "replicas_agree",
        hunt: None,
    },
    BugInfo {
        slug: "fetch-not-fenced",
        id: Some("bug:K3"),
        sentence: "fetches and their responses count in any leader epoch",
        source: "KIP-320",
        property: "replicas_agree",
        hunt: None,
    },
    BugInfo {
        slug: "commits-before-truncating",
        id: Some("bug:K4"),
        sentence: "a diverging follower raises its high watermark before it truncates",
        source: "KAFKA-14704",
        property: "replicas_agree",
        hunt: None,
    },
    BugInfo {
        slug: "counts-diverging-fetch",
        id: Some("bug:K5"),
        sentence: "a leader counts the fetch offset of a diverging follower",
        source: "KAFKA-13141",
        property: "isr_has_committed",
        hunt: None,
    },
    BugInfo {
        slug: "fenced-joins-isr",
        id: Some("bug:K6"),
        sentence: "a fenced broker may join an ISR",
        source: "KIP-841; KAFKA-13916",
        property: "isr_is_unfenced",
        hunt: None,
    },
    BugInfo {
        slug: "stale-last-stable-offset",
        id: Some("bug:K7"),
        sentence: "a fetch misses a transaction that opens while it waits",
        source: "KAFKA-9807",
        property: "no_log_anomalies",
        hunt: None,
    },
    BugInfo {
        slug: "producer-epoch-reused",
        id: Some("bug:K8"),
        sentence: "transaction version 2 keeps the producer epoch at EndTxn",
        source: "KIP-890; KAFKA-17754",
        property: "no_log_anomalies",
        hunt: Some("kafka/swarm-transactions"),
    },
    BugInfo {
        slug: "truncates-below-high-watermark",
        id: Some("bug:K9"),
        sentence: "a follower truncates a whole epoch, ignoring its high watermark",
        source: "KAFKA-12460",
        property: "high_watermark_kept",
        hunt: None,
    },
    BugInfo {
        slug: "appends-after-failed-write",
        id: Some("bug:K10"),
        sentence: "a broker keeps appending after a failed disk write",
        source: "KAFKA-10778",
        property: "committed_survives",
        hunt: Some("kafka/swarm-disks"),
    },
    BugInfo {
        slug: "acks-before-replication",
        id: None,
        sentence: "a leader responds to acks=all before the ISR has the records",
        source: "the behaviour of acks=1",
        property: "acknowledged_survives",
        hunt: None,
    },
    BugInfo {
        slug: "retry-appended-again",
        id: None,
        sentence: "a leader appends a batch whose sequence number it has seen",
        source: "the behaviour before KIP-98",
        property: "no_log_anomalies",
        hunt: None,
    },
];
