//! Event time, and the stretches of it that windows are.

use std::fmt;

use rehearsal_sim::time::{LocalTime, Span};

/// When something happened, by the clock of whoever saw it: milliseconds since 1970, also negative.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EventTime(pub i64);

impl EventTime {
    /// Before everything.
    pub const MIN: EventTime = EventTime(i64::MIN);
    /// After everything: the watermark of a stream that has ended.
    pub const MAX: EventTime = EventTime(i64::MAX);

    /// What a clock says that began at zero.
    #[must_use]
    pub fn by_clock(now: LocalTime) -> EventTime {
        EventTime::default().plus(Span(now.0))
    }

    /// When such a clock says this.
    #[must_use]
    pub fn on_clock(self) -> LocalTime {
        let millis = u64::try_from(self.0).unwrap_or(0);
        LocalTime(millis.saturating_mul(1_000_000))
    }

    /// So much later. [`EventTime::MIN`] and [`EventTime::MAX`] stay what they are.
    #[must_use]
    pub fn plus(self, span: Span) -> EventTime {
        match self {
            EventTime::MIN => self,
            EventTime(time) => EventTime(time.saturating_add(millis(span))),
        }
    }

    /// So much earlier. [`EventTime::MIN`] and [`EventTime::MAX`] stay what they are.
    #[must_use]
    pub fn minus(self, span: Span) -> EventTime {
        match self {
            EventTime::MAX => self,
            EventTime(time) => EventTime(time.saturating_sub(millis(span))),
        }
    }
}

/// As a number of milliseconds.
impl fmt::Debug for EventTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            EventTime::MIN => f.write_str("never"),
            EventTime::MAX => f.write_str("the end"),
            EventTime(time) => write!(f, "{time}"),
        }
    }
}

/// Whole milliseconds; what is less is cut off.
pub(super) fn millis(span: Span) -> i64 {
    i64::try_from(span.0 / 1_000_000).expect("2^64 ns are fewer milliseconds than 2^63")
}

/// The moments from `start` to before `end`. Windows are ordered by their ends, which is the order in
/// which watermarks pass them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Window {
    /// The first moment after it.
    pub end: EventTime,
    /// Its first moment.
    pub start: EventTime,
}

impl Window {
    /// All of time.
    pub const ALL: Window = Window { start: EventTime::MIN, end: EventTime::MAX };

    /// From a moment on, so long.
    #[must_use]
    pub fn starting(start: EventTime, size: Span) -> Window {
        Window { start, end: start.plus(size) }
    }

    /// Whether they have a moment in common; with `touching` also whether one ends where the other begins.
    #[must_use]
    pub fn meets(self, other: Window, touching: bool) -> bool {
        let overlap = self.start < other.end && other.start < self.end;
        overlap || touching && (self.start == other.end || other.start == self.end)
    }

    /// The shortest window that has both in it.
    #[must_use]
    pub fn joined(self, other: Window) -> Window {
        Window { start: self.start.min(other.start), end: self.end.max(other.end) }
    }
}

impl fmt::Debug for Window {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "[{:?}, {:?})", self.start, self.end)
    }
}
