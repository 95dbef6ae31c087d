//! The standard names of this protocol's items, and hints for unknown keys.

use rehearsal_sim::vocabulary::Vocabulary;

pub(super) const VOCABULARY: Vocabulary = Vocabulary {
    properties: &[("one_value_a_ballot", "one_value_per_ballot")],
    timers: &[("Again", "Retry"), ("Ask", "Query")],
    notation: &[(".proposer", "1.proposer2: ballot 1 of proposer2")],
    keywords: &["synod"],
    hints: &[
        (
            "quorum quorum_size",
            "write `prepare_quorum = 2` and `accept_quorum = 2`; both default to a majority",
        ),
        (
            "expect.safety expect.consensus single_value one_value_chosen single_value_chosen",
            "expect.agreement",
        ),
        ("expect.decided expect.termination", "expect.progress"),
        ("decided_within decision_within", "expect.p99_at_most"),
    ],
    ..Vocabulary::NONE
};
