//! The planted bugs of rumour spreading and failure detection.

use rehearsal_sim::bug::{BugInfo, PlantedBug};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    RumourDeliveredTwice,
    SuspicionSkipped,
    DeadlineNotRearmed,
}

impl PlantedBug for Bug {
    const ALL: &'static [Bug] =
        &[Bug::RumourDeliveredTwice, Bug::SuspicionSkipped, Bug::DeadlineNotRearmed];

    fn info(self) -> BugInfo {
        let (slug, property, sentence, source) = match self {
            Bug::RumourDeliveredTwice => (
                "rumour-delivered-twice",
                "delivered_once",
                "a rumour is marked as seen only at the end of the round",
                "a check-then-act race",
            ),
            Bug::SuspicionSkipped => (
                "suspicion-skipped",
                "time_to_refute",
                "one failed probe declares a member dead",
                "the basic protocol of Das et al. 2002, section 3",
            ),
            Bug::DeadlineNotRearmed => (
                "deadline-not-rearmed",
                "completeness",
                "the heartbeat that marks a peer up again does not restart its timer",
                "a missed case in timer handling",
            ),
        };
        BugInfo { slug, id: None, sentence, source, property, hunt: None }
    }
}
