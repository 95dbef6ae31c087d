//! The `[[step]]` and `[stage]` tables, which narrate a run.

use std::collections::BTreeMap;

use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use crate::values::Names;

/// The views that `stage.views` can name.
pub(crate) const VIEWS: [&str; 7] = ["cluster", "events", "logs", "queues", "job", "ring", "load"];

/// A narrated step: a caption for the first instant, not before the previous step, at which `event`
/// occurs and `state` holds. At least one of the two is required. A step that does not occur is
/// marked in the replay, and does not change the verdict. See `docs/guides/narration.md`.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct StepTable {
    /// The caption, in one or two sentences.
    pub(crate) say: String,
    /// The trace row that the caption describes.
    pub(crate) event: Option<EventTable>,
    /// Conditions on view fields, by node: `state.n1.rank = "leader"`. A value is the exact text,
    /// `">= 10"`, `"<= 10"` or `"has PHRASE"`. The field `process` is `up`, `down` or `paused`.
    /// `state.workload` has `calls`, `sent`, `ok`, `failed`, `p50_ms` and `p99_ms` over the last
    /// second.
    #[schemars(extend("additionalProperties" = {
        "type": "object",
        "additionalProperties": { "type": ["string", "number", "boolean"] },
    }))]
    pub(crate) state: Option<BTreeMap<String, BTreeMap<String, Value>>>,
    /// The exact time at which `state` must hold. Not with `event`, `after` or `before`.
    pub(crate) at: Option<Span>,
    /// The earliest time of the step.
    pub(crate) after: Option<Span>,
    /// The latest time of the step.
    pub(crate) before: Option<Span>,
    /// The nodes to highlight. Defaults to those that `event` and `state` name.
    pub(crate) highlight: Option<Names>,
    /// Message types to draw if they were sent since the previous step. By default, the stage draws
    /// the messages in flight.
    pub(crate) messages: Option<Names>,
    /// A question that asks for a prediction before the step is shown.
    pub(crate) ask: Option<String>,
    /// Two to four answers to `ask`.
    pub(crate) choices: Option<Vec<String>>,
    /// The correct one of `choices`.
    pub(crate) answer: Option<String>,
}

/// Selects trace rows, as `rehearsal trace` prints them.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct EventTable {
    /// The kind of row, such as `send`, `deliver`, `drop`, `timer`, `call`, `reply`, `note`,
    /// `fault`, `boot` or `violation`.
    pub(crate) kind: String,
    /// The node of the row: the receiver of a delivery, and the sender of any other message.
    pub(crate) node: Option<String>,
    /// The other end of a message.
    pub(crate) peer: Option<String>,
    /// Words that the row's text or message type must contain: `"RequestVote term=2"`.
    pub(crate) has: Option<String>,
}

/// Selects what the stage draws. It does not affect the run.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct StageTable {
    /// One to three of `cluster`, `events`, `logs`, `queues`, `job`, `ring` and `load`. Defaults to
    /// the cluster and the views that the protocol declares.
    pub(crate) views: Option<Names>,
    /// The nodes to draw. Defaults to the first 24.
    pub(crate) nodes: Option<Names>,
    /// The message types to draw. Defaults to all.
    pub(crate) messages: Option<Names>,
    /// The timer types to draw. Defaults to all.
    pub(crate) timers: Option<Names>,
    /// View fields to show on the nodes, in addition to those that the protocol declares.
    pub(crate) fields: Option<Names>,
}
