//! The planted bugs of [`LoadBalancing`](super::LoadBalancing).

use rehearsal_sim::bug::{BugInfo, PlantedBug};

/// One wrong decision each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// A request that timed out counts for ever.
    PlaceNotGivenBack,
    /// The policy hears of requests that begin, and not of those that end.
    LoadOnlyGrows,
    /// A backend that is down stays in the list.
    DownStaysInList,
    /// A backend that drains gets requests all the same.
    DrainIgnored,
    /// The schedule begins anew with each answer to a check.
    ScheduleBeginsAnew,
    /// An answer that comes after its timeout gives a place back that was given back already.
    PlaceGivenBackTwice,
    /// Whoever waits for room is sent as soon as anything ends.
    QueueIgnoresRoom,
    /// Two choices may be the same backend twice.
    SameDrawnTwice,
}

impl PlantedBug for Bug {
    const ALL: &'static [Bug] = &[
        Bug::PlaceNotGivenBack,
        Bug::LoadOnlyGrows,
        Bug::DownStaysInList,
        Bug::DrainIgnored,
        Bug::ScheduleBeginsAnew,
        Bug::PlaceGivenBackTwice,
        Bug::QueueIgnoresRoom,
        Bug::SameDrawnTwice,
    ];
    fn info(self) -> BugInfo {
        let bug = |slug, sentence, source, property| BugInfo {
            slug,
            id: None,
            sentence,
            source,
            property,
            hunt: None,
        };
        match self {
            Bug::PlaceNotGivenBack => bug(
                "place-not-given-back",
                "a request that timed out is counted at its backend for ever",
                "leaks of connection counters, which starve a backend under least connections",
                "requests_add_up",
            ),
            Bug::LoadOnlyGrows => bug(
                "load-only-grows",
                "the policy hears of requests that begin, and not of those that end",
                "a list by load that is sorted again on one side only",
                "least_is_least",
            ),
            Bug::DownStaysInList => bug(
                "down-stays-in-list",
                "a backend that failed its checks stays in the list that the policy picks from",
                "a health check whose result is only shown",
                "none_to_the_down",
            ),
            Bug::DrainIgnored => bug(
                "drain-ignored",
                "a backend that drains gets new requests all the same",
                "deployments that fail the requests of their last seconds",
                "none_to_the_draining",
            ),
            Bug::ScheduleBeginsAnew => BugInfo {
                id: Some("bug:B1"),
                ..bug(
                    "schedule-begins-anew",
                    "the schedule begins anew with each answer to a check, always at the same backend",
                    "envoy#31378, #32233, #3271, #10064",
                    "turns_are_even",
                )
            },
            Bug::PlaceGivenBackTwice => bug(
                "place-given-back-twice",
                "an answer that comes after its timeout takes another request off the backend's count",
                "restify/clients#200, llm-d#1950, envoy#22390",
                "requests_add_up",
            ),
            Bug::QueueIgnoresRoom => bug(
                "queue-ignores-room",
                "when a request ends, all that wait are sent to its backend, and not as many as have room",
                "a queue that is emptied where one place was free",
                "none_to_the_full",
            ),
            Bug::SameDrawnTwice => bug(
                "same-drawn-twice",
                "the backends that a request can choose from may be one and the same",
                "envoy#14859, #20420: LEAST_REQUEST draws with replacement",
                "never_the_fullest",
            ),
        }
    }
}
