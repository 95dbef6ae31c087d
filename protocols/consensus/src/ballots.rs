//! Formats the shared consensus events for Paxos, which has ballots in place of terms.

use std::fmt;

use rehearsal_protocols_common::events::consensus::Event;

pub(crate) fn fmt_event(event: &Event, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    match event {
        Event::Restored { term: 0, .. } => f.write_str("Restored"),
        Event::Restored { term, .. } => write!(f, "Restored ballot={term}"),
        Event::BecameLeader { term, last_index, .. } => {
            write!(f, "BecameLeader ballot={term} last={last_index}")
        }
        Event::SteppedDown { term } => write!(f, "SteppedDown ballot={term}"),
        _ => fmt::Debug::fmt(event, f),
    }
}
