//! Planted bugs.

use rehearsal_sim::bug::{BugInfo, PlantedBug};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    RemovalMarginSkipped,
    TieKeepsBothSides,
    FailedMessageRequeued,
    StashReversed,
}

impl PlantedBug for Bug {
    const ALL: &'static [Bug] = &[
        Bug::RemovalMarginSkipped,
        Bug::TieKeepsBothSides,
        Bug::FailedMessageRequeued,
        Bug::StashReversed,
    ];

    fn info(self) -> BugInfo {
        let (slug, property, sentence, source) = match self {
            Bug::RemovalMarginSkipped => (
                "removal-margin-skipped",
                "one_singleton",
                "the next singleton starts as soon as the oldest member is removed",
                "a violation of the Akka documentation, Split Brain Resolver",
            ),
            Bug::TieKeepsBothSides => (
                "tie-keeps-both-sides",
                "one_singleton",
                "both halves of an even split consider themselves the majority",
                "a violation of the Akka documentation, Split Brain Resolver",
            ),
            Bug::FailedMessageRequeued => (
                "failed-message-requeued",
                "delivered_at_most_once",
                "the message that caused a failure returns to the mailbox",
                "a violation of the Akka documentation, Supervision",
            ),
            Bug::StashReversed => (
                "stash-reversed",
                "sender_order",
                "messages that arrive during a backoff are delivered newest first",
                "a violation of the Akka documentation, Message Delivery Reliability",
            ),
        };
        BugInfo { slug, id: None, sentence, source, property, hunt: None }
    }
}
