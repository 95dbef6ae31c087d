//! The standard names of this protocol's items, and hints for unknown keys.

use rehearsal_sim::vocabulary::Vocabulary;

pub(super) const VOCABULARY: Vocabulary = Vocabulary {
    properties: &[("one_value_a_ballot", "one_value_per_ballot")],
    notation: &[
        (".n", "2.n1: ballot 2 of n1"),
        rehearsal_protocols_common::session::Session::NOTATION,
    ],
    hints: &[
        (
            "quorum quorum_size",
            "write `prepare_quorum = 2` and `accept_quorum = 2`; both default to a majority",
        ),
        ("batch_size", "max_batch"),
        ("leader_timeout", "election_timeout"),
        ("expect.safety expect.consensus single_value", "expect.agreement"),
    ],
    ..Vocabulary::NONE
};
