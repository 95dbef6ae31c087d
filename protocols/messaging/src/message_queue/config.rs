//! The `[message-queue]` table.

use rehearsal_sim::protocol::{self, Remark};
use rehearsal_sim::random::{Chance, Stream};
use rehearsal_sim::time::{Span, SpanRange};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A queue with the settings of Amazon SQS (API version 2012-11-05).
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Config {
    /// How long a delivered message is hidden from other consumers: `VisibilityTimeout`.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) visibility_timeout: Span,
    /// Deliveries before a message moves to the dead-letter queue: `maxReceiveCount`. With 0 there is
    /// no dead-letter queue, and a message is redelivered forever.
    #[schemars(range(max = 1000))]
    pub(super) max_receive_count: u32,
    /// How long a consumer waits for a message before it polls again: `WaitTimeSeconds`.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) wait_time: Span,
    /// The time that a consumer needs for one message.
    pub(super) processing_time: SpanRange,
    /// The fraction of messages whose processing always fails.
    pub(super) poison: Chance,
}

impl Default for Config {
    fn default() -> Config {
        Config {
            visibility_timeout: Span::secs(30),
            max_receive_count: 10,
            wait_time: Span::secs(1),
            processing_time: Span::millis(5).into(),
            poison: Chance::NEVER,
        }
    }
}

impl protocol::Config for Config {
    fn review(&self, _: Span) -> Vec<Remark> {
        let periods =
            [("visibility_timeout", self.visibility_timeout), ("wait_time", self.wait_time)];
        let error = |(key, _)| Remark {
            is_error: true,
            key,
            message: format!("`{key}` cannot be zero"),
            help: "use at least \"1ms\"".to_owned(),
        };
        periods.into_iter().filter(|(_, period)| *period == Span::ZERO).map(error).collect()
    }

    fn review_beside(&self, common: &Config) -> Vec<Remark> {
        let error = || Remark {
            is_error: true,
            key: "max_receive_count",
            message: "`max_receive_count` applies to the whole queue".to_owned(),
            help: "set it in `[message-queue]`".to_owned(),
        };
        Vec::from_iter((self.max_receive_count != common.max_receive_count).then(error))
    }

    fn vary(self, random: &mut Stream, _: Span) -> Config {
        let visibility_timeout = Span::millis(20 << random.below(7));
        Config { visibility_timeout, max_receive_count: [1, 2, 3, 10][random.index(4)], ..self }
    }
}
