//! Three products, three rules for what is late: they all compare a record with how far the stream has come,
//! and differ in what they take for that.
//!
//! | profile | how far the stream has come | when that moves |
//! |---|---|---|
//! | `flink-2.3` | the watermark that the sources tell | with every watermark |
//! | `kafka-streams-3.9` | the latest record that this task has seen | with every record, which may make itself late |
//! | `spark-4.0` | the latest record of the batches before | between batches |

use std::fmt::Debug;
use std::hash::Hash;

use rehearsal_sim::time::{LocalTime, Span};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    Batches, Early, EventTime, Fired, Fold, OnTime, Rules, StreamTime, Time, Trigger, Windowing,
    Windows,
};

/// The product whose handling of late records is emulated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Profile {
    /// A record is late once the source watermark passes its window's end plus `lateness`
    /// (Flink 2.3, `WindowOperator.isWindowLate`).
    #[default]
    #[serde(rename = "flink-2.3")]
    Flink,
    /// Windows close by stream time: the highest timestamp that the task has seen, including the
    /// current record. `lateness` is the grace period. Every record emits an update, and no result
    /// is marked final (Kafka Streams 3.9, `KStreamWindowAggregate`).
    #[serde(rename = "kafka-streams-3.9")]
    KafkaStreams,
    /// The watermark is the highest event time of earlier batches minus `lateness`, the
    /// `withWatermark` threshold, which therefore also delays results. Windows still open at the
    /// end of the input are never emitted (Spark 4.0, append mode).
    #[serde(rename = "spark-4.0")]
    Spark,
}

impl Rules {
    /// How long after the watermark a window still takes records. Spark's delay is in its watermark.
    pub(super) fn keeps(&self) -> Span {
        match self.profile {
            Profile::Spark => Span::ZERO,
            Profile::Flink | Profile::KafkaStreams => self.lateness,
        }
    }

    /// The latest window end that a watermark closes. A Kafka Streams session includes the instant
    /// one gap after its last record (`KStreamSessionWindowAggregate`).
    pub(super) fn closed_by(&self, watermark: EventTime) -> EventTime {
        let includes_end = self.profile == Profile::KafkaStreams && self.windows.are_sessions();
        watermark.minus(Span::millis(includes_end.into()))
    }

    /// The watermark from which on no window takes a record any more that happened at `time`.
    #[must_use]
    pub fn kept_until(&self, time: EventTime) -> EventTime {
        let ends = self.windows.of(time).map(|window| window.end);
        ends.max().unwrap_or(time).plus(self.keeps())
    }

    /// The same with the trigger of the product, where none is asked for.
    #[must_use]
    pub fn settled(mut self) -> Rules {
        if self.profile == Profile::KafkaStreams && self.trigger == Trigger::default() {
            let (early, on_time) = (Some(Early::Records(1)), OnTime::Never);
            self.trigger = Trigger { early, on_time, ..self.trigger };
        }
        self
    }

    /// Whether a window may tell more than one result.
    #[must_use]
    pub fn tells_again(&self) -> bool {
        let is_late = self.trigger.late && self.keeps() > Span::ZERO;
        self.trigger.early.is_some() || is_late
    }

    /// What makes these rules impossible, and what to do in their place.
    #[must_use]
    pub fn mistake(&self) -> Option<(String, &'static str)> {
        if self.has_clock() {
            if matches!(self.windows, Windows::Count(_) | Windows::Global) {
                return Some((
                    "count and global windows cannot use processing time".to_owned(),
                    "remove `time`",
                ));
            }
            let by_clock = Rules { time: Time::Processing, ..Rules::of(self.windows.clone()) };
            if *self != by_clock {
                let what = "processing-time windows do not support triggers, lateness or \
                     other options";
                return Some((what.to_owned(), "keep only `windows` and `time`"));
            }
        }
        if self.batch.is_some() && self.profile != Profile::Spark || self.batch == Some(0) {
            let what = "`batch` requires the `spark-4.0` profile and must be at least 1".to_owned();
            return Some((what, "remove `batch`, or use a positive size with that profile"));
        }
        if self.profile == Profile::Spark && matches!(self.windows, Windows::Count(_)) {
            return Some((
                "Spark does not support count windows".to_owned(),
                "use another window type or profile",
            ));
        }
        if self.trigger.early == Some(Early::Every(Span::ZERO)) {
            return Some(("`early.every` must be above zero".to_owned(), "use 1ms or more"));
        }
        self.windows.mistake()
    }
}

/// A windowed operator that keeps time as a product does.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Paced<K, F: Fold> {
    /// What its windows hold.
    pub windows: Windowing<K, F>,
    latest: StreamTime,
    batches: Batches,
    /// Records of the batch that is under way.
    records: u32,
}

impl<K, F: Fold> Default for Paced<K, F> {
    fn default() -> Paced<K, F> {
        let (latest, batches) = (StreamTime::default(), Batches::default());
        Paced { windows: Windowing::default(), latest, batches, records: 0 }
    }
}

impl<K: Clone + Debug + Ord + Hash, F: Fold> Paced<K, F> {
    /// Takes a record, as [`Windowing::take`].
    pub fn take(
        &mut self,
        rules: &Rules,
        record: (&K, &F::Value),
        time: EventTime,
        now: LocalTime,
        fired: &mut Vec<Fired<K, F::State>>,
    ) -> bool {
        if rules.profile == Profile::KafkaStreams {
            self.latest.see(time);
            self.windows.pass(rules, self.latest.watermark(Span::ZERO), fired);
        }
        let is_taken = self.windows.take(rules, record, time, now, fired);
        if let Some(size) = rules.batch {
            self.batches.see(time);
            self.records += 1;
            if self.records >= size {
                self.end_batch(rules, EventTime::MIN, fired);
            }
        }
        is_taken
    }

    /// Hears the sources' watermark; only Flink listens to it.
    pub fn pass(
        &mut self,
        rules: &Rules,
        watermark: EventTime,
        fired: &mut Vec<Fired<K, F::State>>,
    ) {
        if rules.profile == Profile::Flink && !rules.has_clock() {
            self.windows.pass(rules, watermark, fired);
        }
    }

    /// A batch is over, in which `latest` was the latest event time anywhere; only Spark has batches.
    pub fn end_batch(
        &mut self,
        rules: &Rules,
        latest: EventTime,
        fired: &mut Vec<Fired<K, F::State>>,
    ) {
        if rules.profile == Profile::Spark {
            self.batches.see(latest);
            self.records = 0;
            let watermark = self.batches.end(rules.lateness);
            self.windows.pass(rules, watermark, fired);
        }
    }

    /// The stream is over: Flink's watermark passes everything, and Spark runs a batch without records as long
    /// as its watermark moves. What a clock would have closed is closed now; Flink stops its timers instead, and
    /// never tells these windows (FLINK-14231).
    pub fn end(&mut self, rules: &Rules, fired: &mut Vec<Fired<K, F::State>>) {
        if rules.has_clock() {
            self.windows.ring(rules, LocalTime(u64::MAX), fired);
        }
        self.pass(rules, EventTime::MAX, fired);
        (0..2).for_each(|_| self.end_batch(rules, EventTime::MIN, fired));
    }
    /// Takes what another operator had: other keys. Neither knows of later records than both.
    pub fn absorb(&mut self, other: Paced<K, F>) {
        self.windows.absorb(other.windows);
        self.latest = self.latest.min(other.latest);
        self.batches = self.batches.min(other.batches);
        self.records = 0;
    }
}
