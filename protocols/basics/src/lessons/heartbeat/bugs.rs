//! The planted bugs of [`Heartbeat`](super::Heartbeat).

use rehearsal_sim::bug::{BugInfo, PlantedBug};

/// One wrong decision each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// A beat does not start the wait anew.
    TimerRunsOn,
    /// Whoever beats, beats for all.
    AnyBeatCounts,
}

impl PlantedBug for Bug {
    const ALL: &'static [Bug] = &[Bug::TimerRunsOn, Bug::AnyBeatCounts];
    fn info(self) -> BugInfo {
        match self {
            Bug::TimerRunsOn => BugInfo {
                slug: "timer-runs-on",
                id: None,
                sentence: "a watcher that hears a beat does not set its timer again",
                source: "Chandra & Toueg 1996, section 2.2 (accuracy)",
                property: "suspicion_has_a_cause",
                hunt: Some("lessons/slow-or-dead"),
            },
            Bug::AnyBeatCounts => BugInfo {
                slug: "any-beat-counts",
                id: None,
                sentence: "a watcher takes the beat of one server for a sign of all",
                source: "Chandra & Toueg 1996, section 2.2 (completeness)",
                property: "silence_is_noticed",
                hunt: Some("lessons/slow-or-dead"),
            },
        }
    }
}
