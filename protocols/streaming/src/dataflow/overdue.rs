//! The latency of window results that a job computes while it catches up.
//!
//! Their latency counts from the watermark that closes the window. After an outage, one watermark
//! closes many windows, and counting from it would hide the outage.

use rehearsal_sim::time::{LocalTime, Span};

use super::Fx;
use super::graph::Action;
use super::record::{IngestTimes, Record};
use super::task::Task;
use crate::windowing::EventTime;

impl Task {
    /// Emits the results of the windows that `watermark` closed, each dated back to when a source
    /// without a backlog would have closed it.
    pub(super) fn emit_closed(&mut self, results: &[Record], watermark: EventTime, fx: &Fx<'_>) {
        let ingested = self.outputs.first().map(|output| output.input_ingested);
        let ingested = ingested.filter(|times| !results.is_empty() && times.first <= times.last);
        let Some((ingested, (step, disorder))) = ingested.zip(self.watermark_steps(fx)) else {
            return self.emit(results, false, fx);
        };
        let reached = match watermark {
            EventTime::MAX => EventTime::from_local_time(ingested.last).minus(disorder),
            _ => watermark,
        };
        for window in results.chunk_by(|a, b| a.time == b.time) {
            let late_ms = reached.minus(step).0.saturating_sub(window[0].time.0).max(0);
            let late = late_ms.cast_unsigned().saturating_mul(1_000_000);
            let due = IngestTimes::at(LocalTime(ingested.last.0.saturating_sub(late)));
            self.set_ingest_times(if late > 0 { due } else { ingested }, false);
            self.emit(window, false, fx);
        }
        self.set_ingest_times(ingested, false);
    }

    /// The longest usual time between two watermarks, and the most by which they trail the records.
    /// `None` if event time does not follow the clock.
    fn watermark_steps(&self, fx: &Fx<'_>) -> Option<(Span, Span)> {
        let (mut step, mut disorder) = (0, Span::ZERO);
        for vertex in &self.graph(fx).operators {
            let Action::Source(log) = &vertex.action else { continue };
            if !log.source.times.is_empty() || fx.config().has_batches() {
                return None;
            }
            let round = log.source.every.0.saturating_mul(log.partitions);
            step = round.saturating_add(log.source.watermark_every.0).max(step);
            disorder = disorder.max(log.source.disorder);
        }
        Some((Span(step.saturating_add(fx.config().buffer_timeout.0)), disorder))
    }
}
