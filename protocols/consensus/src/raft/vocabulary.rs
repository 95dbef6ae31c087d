//! The standard names of this protocol's items, and hints for unknown keys.

use rehearsal_sim::vocabulary::Vocabulary;

pub(super) const VOCABULARY: Vocabulary = Vocabulary {
    properties: &[
        ("configurations_meet", "quorum_intersection"),
        ("terms_grow", "monotonic_terms"),
    ],
    notation: &[
        ("@", "2@1: log index 2, term 1"),
        rehearsal_protocols_common::session::Session::NOTATION,
    ],
    keywords: &["etcd", "consensus", "leader-election"],
    hints: &[
        (
            "election_timeout_min election_timeout_max min_election_timeout max_election_timeout",
            "write one range: `election_timeout = \"150ms..300ms\"`",
        ),
        ("snapshot_threshold snapshot_interval snapshot_count", "snapshot_after"),
        ("batch_size", "max_batch"),
        ("single_leader one_leader no_split_brain", "expect.election_safety"),
        ("no_data_loss no_lost_writes durability", "expect.acknowledged_survive"),
        ("expect.safety expect.agreement", "expect.state_machine_safety"),
    ],
    ..Vocabulary::NONE
};
