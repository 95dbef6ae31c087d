//! The `[dataflow.operators.NAME]` tables of a scenario file, which define the job's operators.

use std::collections::BTreeMap;

use rehearsal_sim::distribution::{Distribution, KeyDistribution};
use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::graph::{Graph, MAX_PARALLELISM};
use crate::windowing::{Rules, Windows};

/// One operator of the job: a `[dataflow.operators.NAME]` table. Set its inputs and exactly one of
/// `source`, `split`, `filter`, `spread`, `gather`, `sum`, `window`, `join`, `join_table`,
/// `silence` and `sink`.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Operator {
    /// Upstream operators: none for a source, and exactly two for `join` and `join_table`.
    /// `"NAME/late"` selects the side output of late records from the window operator `NAME`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub from: Vec<String>,
    /// The number of tasks: up to `max_parallelism` for a keyed operator, otherwise up to 1000. Default 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = MAX_PARALLELISM))]
    pub parallelism: Option<u32>,
    /// Parallelism after each of the job's `savepoints`, in order. Default: unchanged.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(inner(range(min = 1, max = MAX_PARALLELISM)))]
    #[schemars(extend("x-requires" = { "/dataflow.savepoints": true }))]
    pub rescale: Vec<u32>,
    /// Number of key groups, which limits a keyed operator's parallelism and stays fixed across
    /// savepoints. 1 to 32768. Default: 1.5 times the initial parallelism, rounded up to a power of
    /// two, and at least 128 (Flink 2.3).
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = MAX_PARALLELISM))]
    pub max_parallelism: Option<u32>,
    /// Processing time per input record. Has no effect on a source, whose rate is set by
    /// `source.every`. Default 0s.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cost: Option<Span>,
    /// Reads records from a replayable log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub source: Option<Source>,
    /// Flat map: emits this many records with distinct keys for each input record, like splitting a
    /// line into words.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1_000_000))]
    pub split: Option<u32>,
    /// Keeps only records whose key is a multiple of this number.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub filter: Option<u64>,
    /// Key salting: assigns each record to one of this many subkeys, so that several tasks can
    /// share a hot key.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub spread: Option<u32>,
    /// Restores the original keys after a `spread` with the same number.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub gather: Option<u32>,
    /// Running sum per key. Emits an update for every record or, in batch and micro-batch
    /// execution, for every updated key once per batch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sum: Option<Sum>,
    /// Sums values per key and window, by event time unless `time` is set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub window: Option<Rules>,
    /// Window join of two streams. Emits the product of the values for every pair of records with
    /// the same key and window.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub join: Option<Windows>,
    /// Temporal stream-table join. The second input is the table's changelog. Each record of the
    /// first input is multiplied by its key's table value as of the record's event time. Records
    /// without a match are dropped.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub join_table: Option<JoinTable>,
    /// Inactivity timer per key. Emits the sum of a key's values after this much event time without
    /// a record.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub silence: Option<Span>,
    /// Writes results to an external system.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sink: Option<Sink>,
    /// Expected final output of a `sink` whose sources use `times`. Each row gives a window's end
    /// and the numbers of its records: `"10s: 1 2 3 4"`. The row of a late record starts with its
    /// event time. A global window's row starts with `end`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-expected-by" = "rows_as_written"))]
    pub rows: Option<Vec<String>>,
}

/// A running sum; it has no parameters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Sum {}

/// A stream-table join; it has no parameters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct JoinTable {}

/// A partitioned log that can be replayed from any offset. Records are appended at a constant rate
/// from the start of the run.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Source {
    /// Interval between records, across all partitions. Must be positive. Default 1ms.
    pub every: Span,
    /// Total number of records, across all partitions. Default: unbounded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub records: Option<u64>,
    /// Explicit event times of up to 62 records, in arrival order. The records share one key and
    /// have the values 1, 2, 4 and so on, so a sum identifies its records. Overrides `records`,
    /// `keys`, `worth` and `delay`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub times: Vec<Span>,
    /// Key distribution. Default: uniform over 100 keys.
    pub keys: KeyDistribution,
    /// Maximum record value. Values are uniformly distributed from 1 to this number. Default 1.
    #[schemars(range(min = 1))]
    #[schemars(extend("x-alias" = "value"))]
    pub worth: u32,
    /// Distribution of the delay from a record's event time until it is appended to the log.
    /// Default 0s.
    pub delay: Distribution,
    /// Bounded out-of-orderness: the watermark trails the highest event time by this duration.
    /// Default 0s.
    pub disorder: Span,
    /// Number of log partitions. Each is read by one task. Default: the source's initial
    /// parallelism.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = MAX_PARALLELISM))]
    pub partitions: Option<u32>,
    /// Interval between watermarks. 0s emits one after every record. Default 200ms (Flink 2.3,
    /// `pipeline.auto-watermark-interval`).
    pub watermark_every: Span,
    /// Time without records after which a partition is marked idle and no longer holds back the
    /// watermark. Default: never, as in Flink.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub idle_after: Option<Span>,
    /// Maximum watermark drift. A task pauses when its watermark is more than this far ahead of the
    /// slowest source that sets `drift` (Flink 2.3, `withWatermarkAlignment`). Sources exchange
    /// watermarks every `resend`. Applies only to streaming execution. Default: no alignment.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub drift: Option<Span>,
    /// Period in which the log's first partition receives no records.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pause: Option<Pause>,
}

/// A period in which a partition receives no records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Pause {
    /// Start time of the pause.
    pub from: Span,
    /// Duration of the pause.
    pub lasts: Span,
}

impl Default for Source {
    fn default() -> Source {
        Source {
            every: Span::millis(1),
            records: None,
            times: Vec::new(),
            keys: KeyDistribution::Uniform { count: 100 },
            worth: 1,
            delay: Span::ZERO.into(),
            disorder: Span::ZERO,
            partitions: None,
            watermark_every: Span::millis(200),
            idle_after: None,
            drift: None,
            pause: None,
        }
    }
}

impl Source {
    /// Returns the total number of records, or `None` if the source is unbounded.
    pub(super) fn count(&self) -> Option<u64> {
        if self.times.is_empty() { self.records } else { Some(self.times.len() as u64) }
    }
}

/// The way a sink writes to the external system.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Sink {
    /// Appends results immediately. Replay after a failure produces duplicates.
    Plain,
    /// Upserts results by key immediately, so replay produces no duplicates.
    Idempotent,
    /// Writes results in transactions that commit when a checkpoint completes, so each becomes
    /// visible exactly once.
    Transactional,
}

/// The job's operators, by name.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(from = "BTreeMap<String, Operator>", into = "BTreeMap<String, Operator>")]
#[schemars(with = "BTreeMap<String, Operator>")]
pub struct Operators {
    pub(super) named: BTreeMap<String, Operator>,
    /// The initial task graph and the graph after each savepoint, built once for all runs of a
    /// plan.
    pub(super) graphs: Result<Vec<Graph>, (String, String)>,
}

impl From<BTreeMap<String, Operator>> for Operators {
    fn from(named: BTreeMap<String, Operator>) -> Operators {
        let graphs = Graph::all(&named);
        Operators { named, graphs }
    }
}

impl From<Operators> for BTreeMap<String, Operator> {
    fn from(operators: Operators) -> BTreeMap<String, Operator> {
        operators.named
    }
}

impl Default for Operators {
    /// Returns a word count job.
    fn default() -> Operators {
        let operator = |from: &[&str]| Operator {
            from: from.iter().map(|name| (*name).to_owned()).collect(),
            ..Operator::default()
        };
        let words = [
            ("lines", Operator { source: Some(Source::default()), ..operator(&[]) }),
            ("words", Operator { split: Some(4), ..operator(&["lines"]) }),
            (
                "counts",
                Operator { sum: Some(Sum {}), parallelism: Some(2), ..operator(&["words"]) },
            ),
            ("out", Operator { sink: Some(Sink::Plain), ..operator(&["counts"]) }),
        ];
        let words: BTreeMap<String, Operator> =
            words.into_iter().map(|(name, operator)| (name.to_owned(), operator)).collect();
        words.into()
    }
}
