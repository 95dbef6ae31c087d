//! The planted bugs of [`Dataflow`](super::Dataflow).

use rehearsal_sim::bug::{BugInfo, PlantedBug};

/// One wrong decision each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// A task saves its state at the first barrier.
    NoAlignment,
    /// A sink saves nothing of what barriers overtook.
    SinkAssumesAlignment,
    /// A window's watermark is not in the checkpoint.
    WatermarkNotSaved,
    /// A sink commits when it saves its state.
    CommitsAtSnapshot,
    /// Transactions are given up after the time of one checkpoint.
    TransactionTimesOut,
    /// A sink fails when there is nothing to commit.
    CommitNeedsTransaction,
    /// An idle input holds the watermark.
    IdleHoldsWatermark,
    /// A window goes on with the watermark from before the failure.
    LateAfterRestore,
    /// A sink that should overwrite appends.
    OverwritesAppend,
    /// A sink saves its state before its results are safe outside.
    SavedBeforeFlushed,
    /// A checkpoint is complete without the last task.
    CompleteWithoutOne,
    /// A source saves the offset behind the next record.
    OffsetBeforeState,
    /// Timers are not in the checkpoint.
    TimersNotSaved,
    /// A task believes the latest watermark.
    LatestWatermark,
    /// A window has its end in it.
    WindowHasItsEnd,
    /// What is late the wall clock says.
    LateByTheClock,
    /// A coordinator that takes over begins the job anew.
    SuccessorBeginsAnew,
}

/// The slug, the number in the catalogue of known bugs, what is wrong, where that was seen, and what it breaks.
type Row = (&'static str, Option<&'static str>, &'static str, &'static str, &'static str);

impl Bug {
    /// Of checkpoints and of what comes back from them.
    fn row(self) -> Row {
        match self {
            Bug::NoAlignment => (
                "no-alignment",
                Some("F1"),
                "a task saves its state at the first barrier, and does not wait for the others",
                "Carbone et al. 2015, Lightweight Asynchronous Snapshots for Distributed Dataflows",
                "consistent_cut",
            ),
            Bug::SinkAssumesAlignment => (
                "sink-assumes-alignment",
                Some("F2"),
                "a sink does not save the records that barriers overtook on their way to it",
                "apache/iceberg#15846",
                "consistent_cut",
            ),
            Bug::WatermarkNotSaved => (
                "watermark-not-saved",
                Some("F3"),
                "a windowed operator does not save how far its stream was complete",
                "FLINK-18064, FLINK-36663",
                "restored_as_saved",
            ),
            Bug::OffsetBeforeState => (
                "offset-before-state",
                None,
                "a source saves the offset behind a record that no state has in it",
                "Kafka's auto-commit, where records are handed to another thread",
                "restored_as_saved",
            ),
            Bug::TimersNotSaved => (
                "timers-not-saved",
                None,
                "timers are not in the checkpoint",
                "the contract of Flink's KeyedProcessFunction: timers are state",
                "restored_as_saved",
            ),
            Bug::LateAfterRestore => (
                "late-after-restore",
                Some("F8"),
                "a windowed operator goes on with the watermark from before the failure, and drops what is read again",
                "volga#169",
                "restored_as_saved",
            ),
            Bug::CompleteWithoutOne => (
                "complete-without-one",
                None,
                "a checkpoint is complete though the part of one task is missing",
                "Chandy & Lamport 1985, termination of the algorithm",
                "consistent_cut",
            ),
            Bug::SuccessorBeginsAnew => (
                "successor-begins-anew",
                None,
                "a coordinator that takes over does not find the newest checkpoint, and starts the job from its beginning",
                "FLINK-22502",
                "results_exactly_once",
            ),
            _ => self.row_of_streams(),
        }
    }

    /// Of sinks, watermarks and windows.
    fn row_of_streams(self) -> Row {
        match self {
            Bug::CommitsAtSnapshot => (
                "commits-at-snapshot",
                Some("F4"),
                "a sink commits its transaction when it saves its state, not when the checkpoint is complete",
                "apache/iceberg#9694",
                "results_exactly_once",
            ),
            Bug::TransactionTimesOut => (
                "transaction-times-out",
                Some("F5"),
                "transactions are given up after the time between two checkpoints",
                "FLINK-7784; pravega/flink-connectors#5",
                "results_exactly_once",
            ),
            Bug::CommitNeedsTransaction => (
                "commit-needs-transaction",
                Some("F6"),
                "a sink fails when it hears of a complete checkpoint and has nothing to commit",
                "FLINK-10377",
                "tasks_do_not_fail",
            ),
            Bug::IdleHoldsWatermark => (
                "idle-holds-watermark",
                Some("F7"),
                "an idle input holds the watermark of a task",
                "FLINK-20947, FLINK-32496",
                "watermark_is_the_least",
            ),
            Bug::OverwritesAppend => (
                "overwrites-append",
                Some("F9"),
                "results that should overwrite are written beside each other",
                "delta-io/connectors#467",
                "results_exactly_once",
            ),
            Bug::SavedBeforeFlushed => (
                "saved-before-flushed",
                None,
                "a sink saves its state before the world outside has the results that belong to it",
                "the pre-commit of Flink's TwoPhaseCommitSinkFunction, whose javadoc asks for a flush",
                "results_exactly_once",
            ),
            Bug::LatestWatermark => (
                "latest-watermark",
                None,
                "a task believes the latest watermark that it hears, not the least",
                "Akidau et al. 2015, The Dataflow Model, section 2",
                "watermark_is_the_least",
            ),
            Bug::WindowHasItsEnd => (
                "window-has-its-end",
                None,
                "a record at the very end of a window is counted in it, and not in the next",
                "windows are half open: Flink's TimeWindow, Beam's IntervalWindow",
                "results_exactly_once",
            ),
            Bug::LateByTheClock => (
                "late-by-the-clock",
                None,
                "records are late when the clock has passed their window, not the watermark",
                "Akidau et al. 2015, The Dataflow Model, section 1.2",
                "only_late_records_are_dropped",
            ),
            _ => unreachable!("it is about checkpoints"),
        }
    }
}

impl PlantedBug for Bug {
    const ALL: &'static [Bug] = &[
        Bug::NoAlignment,
        Bug::SinkAssumesAlignment,
        Bug::WatermarkNotSaved,
        Bug::CommitsAtSnapshot,
        Bug::TransactionTimesOut,
        Bug::CommitNeedsTransaction,
        Bug::IdleHoldsWatermark,
        Bug::LateAfterRestore,
        Bug::OverwritesAppend,
        Bug::SavedBeforeFlushed,
        Bug::CompleteWithoutOne,
        Bug::OffsetBeforeState,
        Bug::TimersNotSaved,
        Bug::LatestWatermark,
        Bug::WindowHasItsEnd,
        Bug::LateByTheClock,
        Bug::SuccessorBeginsAnew,
    ];
    fn info(self) -> BugInfo {
        let (slug, id, sentence, source, property) = self.row();
        let hunt = match self {
            Bug::IdleHoldsWatermark => "streams/idle-source",
            Bug::SavedBeforeFlushed => "streams/sink-out-of-reach",
            Bug::SuccessorBeginsAnew => "streams/standby",
            _ => "streams/swarm",
        };
        BugInfo { slug, id, sentence, source, property, hunt: Some(hunt) }
    }
}
