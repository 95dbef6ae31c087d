//! When windows tell their results.

use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// When a window tells its result, and how much of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Trigger {
    /// Before the watermark has passed the window's end. Default: never.
    pub early: Option<Early>,
    /// When the watermark passes the window's end. Default `new`.
    pub on_time: OnTime,
    /// For every record that comes after that, as long as the allowed lateness keeps the window. Default
    /// `true`.
    pub late: bool,
    /// Whether each result has only what came since the one before; otherwise it has everything. Default
    /// `false`.
    pub discarding: bool,
}

impl Default for Trigger {
    fn default() -> Trigger {
        Trigger { early: None, on_time: OnTime::New, late: true, discarding: false }
    }
}

/// When a window tells results before it is complete.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Early {
    /// After so many records.
    Records(u64),
    /// So long after the first record that no result has told yet.
    After(Span),
    /// At the next multiple of this span, by the worker's clock: all windows at once, as in batches.
    Every(Span),
}

/// Whether a window tells a result when the watermark passes its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum OnTime {
    /// If records came since the result before, as Flink does.
    New,
    /// In any case, as Beam does.
    Always,
    /// No.
    Never,
}
