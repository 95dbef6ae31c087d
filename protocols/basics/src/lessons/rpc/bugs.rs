//! The planted bugs of [`Rpc`](super::Rpc).

use rehearsal_sim::bug::{BugInfo, PlantedBug};

/// One wrong decision each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// The second try looks like another request.
    NewNumber,
    /// A server that starts again knows what it counted, and not for whom.
    AnswersForgotten,
}

impl PlantedBug for Bug {
    const ALL: &'static [Bug] = &[Bug::NewNumber, Bug::AnswersForgotten];
    fn info(self) -> BugInfo {
        match self {
            Bug::NewNumber => BugInfo {
                slug: "new-number",
                id: None,
                sentence: "a client asks again under a new number",
                source: "Birrell & Nelson 1984, section 3.2: a call identifier is for all tries of a call",
                property: "done_once",
                hunt: Some("lessons/lost-answer"),
            },
            Bug::AnswersForgotten => BugInfo {
                slug: "answers-forgotten",
                id: None,
                sentence: "a server that starts again has its counters, and has forgotten whom it answered",
                source: "Ongaro's thesis, section 6.3: sessions are a part of the state",
                property: "done_once",
                hunt: Some("lessons/rpc-swarm"),
            },
        }
    }
}
