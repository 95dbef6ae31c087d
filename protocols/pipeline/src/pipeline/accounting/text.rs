//! The text of the pipeline's events in scripts and in traces.

use std::fmt;

use super::{Event, Setup};
use crate::pipeline::job::lineage;

impl Event {
    /// Formats the event for a trace: like `Debug`, plus the fields needed to compute lag and loss.
    pub(crate) fn fmt_traced(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Event::Kafka(event) => {
                f.write_str("Kafka(")?;
                event.fmt_traced(f)?;
                f.write_str(")")
            }
            Event::ProducerStarted(setup) => write!(f, "ProducerStarted({setup:?})"),
            Event::InputSent { id, partition, rows, .. } => {
                write!(f, "InputSent {{ id: {id}, partition: {partition:?}, rows: {rows:?} }}")
            }
            Event::ResultsConsumed { partition, offset, results } => {
                let items = Vec::from_iter(results.iter().flat_map(lineage).map(|(id, _)| id));
                write!(f, "ResultsConsumed {{ partition: {partition}, offset: {offset}, ")?;
                write!(f, "results: {results:?} of items {items:?} }}")
            }
            Event::JobCommitted { offsets, written } => {
                write!(f, "JobCommitted {{ offsets: {offsets:?}, written: {written:?} }}")
            }
            _ => write!(f, "{self:?}"),
        }
    }
}

/// Script files record this `Debug` output as expected output, so it must not change.
impl fmt::Debug for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Event::Kafka(event) => write!(f, "Kafka({event:?})"),
            Event::ProducerStarted(Setup {
                no_loss,
                no_duplicates,
                exact_counts,
                has_counts,
                ..
            }) => {
                write!(f, "ProducerStarted(Guarantees {{ no_loss: {no_loss}, ")?;
                write!(f, "no_duplicates: {no_duplicates}, exact_counts: {exact_counts}, ")?;
                write!(f, "has_counts: {has_counts} }})")
            }
            Event::InputSent { id, rows, .. } => {
                write!(f, "InputSent {{ id: {id}, rows: {rows:?} }}")
            }
            Event::InputAcked { partition, offset, records } => {
                write!(f, "InputAcked {{ partition: {partition}, offset: {offset:?}, ")?;
                write!(f, "records: {records:?} }}")
            }
            Event::InputFailed(records) => write!(f, "InputFailed({records:?})"),
            Event::InputRead { partition, offset, records } => {
                write!(f, "InputRead {{ partition: {partition}, offset: {offset}, ")?;
                write!(f, "records: {records:?} }}")
            }
            Event::DroppedLate { item } => write!(f, "DroppedLate {{ item: {item} }}"),
            Event::ResultsWritten(items) => write!(f, "ResultsWritten({items:?})"),
            Event::ResultsConsumed { partition, offset, results } => {
                write!(f, "ResultsConsumed {{ partition: {partition}, offset: {offset}, ")?;
                write!(f, "results: {results:?} }}")
            }
            Event::SnapshotTaken { checkpoint } => {
                write!(f, "SnapshotTaken {{ checkpoint: {checkpoint} }}")
            }
            Event::StoreRestored { partition } => {
                write!(f, "StoreRestored {{ partition: {partition} }}")
            }
            Event::BatchPlanned => f.write_str("BatchPlanned"),
            Event::RestartLoop => f.write_str("RestartLoop"),
            Event::JobCommitted { .. } => f.write_str("JobCommitted"),
        }
    }
}
