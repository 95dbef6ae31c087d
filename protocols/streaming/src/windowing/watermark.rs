//! Where watermarks come from, and what becomes of several.

use rehearsal_sim::time::Span;

use super::EventTime;

/// Flink's `forBoundedOutOfOrderness`: records are at most so much older than the latest one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Disorder {
    latest: EventTime,
}

impl Default for Disorder {
    fn default() -> Disorder {
        Disorder { latest: EventTime::MIN }
    }
}

impl Disorder {
    /// Sees a record.
    pub fn see(&mut self, time: EventTime) {
        self.latest = self.latest.max(time);
    }
    /// The watermark, where records may be `bound` older than the latest one.
    #[must_use]
    pub fn watermark(&self, bound: Span) -> EventTime {
        self.latest.minus(bound)
    }
}

/// The stream time of Kafka Streams: the latest record counts at once, also against itself, and records
/// alone move it. What other engines allow as disorder is allowed as lateness there (its *grace*).
pub type StreamTime = Disorder;

/// Spark's watermark, which moves between batches: what a batch brings counts from the batch after the
/// next on for what is late, and from the next on for what is complete.
///
/// Spark runs a batch without records when a watermark moved and nothing came; that is an empty batch
/// here, and the caller's decision.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Batches {
    before: Disorder,
    now: Disorder,
}

impl Batches {
    /// Sees a record of this batch.
    pub fn see(&mut self, time: EventTime) {
        self.now.see(time);
    }
    /// Ends the batch: the watermark by which its windows are complete.
    pub fn end(&mut self, bound: Span) -> EventTime {
        let watermark = self.before.watermark(bound);
        self.before.see(self.now.latest);
        watermark
    }
}

/// The watermark of a task that hears several: the least of them, without those that are idle. It never
/// falls: an input that wakes up behind the others counts again when it has caught up.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Watermarks {
    inputs: Vec<Heard>,
    least: EventTime,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Heard {
    watermark: EventTime,
    is_idle: bool,
}

impl Watermarks {
    /// So many inputs, of which nothing has been heard.
    #[must_use]
    pub fn new(inputs: usize) -> Watermarks {
        let silent = Heard { watermark: EventTime::MIN, is_idle: false };
        Watermarks { inputs: vec![silent; inputs], least: EventTime::MIN }
    }

    /// The least.
    #[must_use]
    pub fn least(&self) -> EventTime {
        self.least
    }

    /// An input's watermark; gives back the least when that grows.
    pub fn hear(&mut self, input: usize, watermark: EventTime) -> Option<EventTime> {
        let heard = &mut self.inputs[input];
        heard.watermark = heard.watermark.max(watermark);
        heard.is_idle = false;
        self.grow()
    }

    /// An input has nothing to say for now; gives back the least when that grows. Where all are idle the
    /// greatest counts: nobody holds it back.
    pub fn idle(&mut self, input: usize) -> Option<EventTime> {
        self.inputs[input].is_idle = true;
        self.grow()
    }

    /// Whether all inputs are idle.
    #[must_use]
    pub fn are_idle(&self) -> bool {
        self.inputs.iter().all(|input| input.is_idle)
    }

    fn grow(&mut self) -> Option<EventTime> {
        let counts = |input: &&Heard| !input.is_idle && input.watermark >= self.least;
        let least = if self.are_idle() {
            self.inputs.iter().map(|input| input.watermark).max()
        } else {
            self.inputs.iter().filter(counts).map(|input| input.watermark).min()
        };
        let least = least.filter(|least| *least > self.least)?;
        self.least = least;
        Some(least)
    }
}
