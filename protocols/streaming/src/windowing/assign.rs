//! Which windows a record belongs to.

use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::time::millis;
use super::{EventTime, Window};

/// How a stream is cut into windows. Lengths are whole milliseconds, above zero.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Windows {
    /// One after the other, each of this length; every record belongs to one.
    Tumbling(Span),
    /// Windows that overlap: a record belongs to about `size / every` of them. Kafka Streams calls them
    /// hopping.
    Sliding {
        /// How long each is.
        size: Span,
        /// How much later the next one begins.
        every: Span,
    },
    /// As long as records of a key follow each other within this gap.
    Session(Span),
    /// So many records of a key, whenever they happened.
    Count(u64),
    /// One window for everything, which ends with the stream.
    Global,
}

impl Windows {
    /// The windows of a record that happened at `time`, latest first. Of a session it is the part that
    /// this record makes.
    pub(super) fn of(&self, time: EventTime) -> impl Iterator<Item = Window> + use<> {
        let (size, every) = match self {
            Windows::Tumbling(size) => (*size, millis(*size)),
            Windows::Sliding { size, every } => (*size, millis(*every)),
            Windows::Session(gap) => (*gap, 0),
            Windows::Count(_) | Windows::Global => (Span::ZERO, 0),
        };
        let one = match self {
            Windows::Session(gap) => Some(Window::starting(time, *gap)),
            Windows::Count(_) | Windows::Global => Some(Window::ALL),
            Windows::Tumbling(_) | Windows::Sliding { .. } => None,
        };
        let last = if every > 0 { time.0 - time.0.rem_euclid(every) } else { time.0 };
        let starts = std::iter::successors(Some(last), move |start| start.checked_sub(every));
        let several = starts.take_while(move |start| every > 0 && time.0 - start < millis(size));
        one.into_iter().chain(several.map(move |start| Window::starting(EventTime(start), size)))
    }

    /// Whether windows of a key grow together.
    pub(super) fn are_sessions(&self) -> bool {
        matches!(self, Windows::Session(_))
    }

    /// What makes these windows impossible, and what to take in its place.
    #[must_use]
    pub fn mistake(&self) -> Option<(String, &'static str)> {
        let lengths = match self {
            Windows::Tumbling(size) => vec![*size],
            Windows::Sliding { size, every } => vec![*size, *every],
            Windows::Session(gap) => vec![*gap],
            Windows::Count(0) => {
                return Some(("a window of no records never ends".to_owned(), "take 1 or more"));
            }
            Windows::Count(_) | Windows::Global => Vec::new(),
        };
        if let Some(odd) = lengths.iter().find(|span| span.0 == 0 || span.0 % 1_000_000 != 0) {
            let what = format!("windows are whole milliseconds long, and {odd} is not");
            return Some((what, "take 1ms or more, without a fraction"));
        }
        match self {
            Windows::Sliding { size, every } if every > size => {
                let what =
                    format!("between windows of {size} every {every} records belong to none");
                Some((what, "let them begin at least as often as they are long"))
            }
            _ => None,
        }
    }
}
