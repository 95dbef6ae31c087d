//! The `[message-queue]` table.

use rehearsal_protocols_common::limits;
use rehearsal_protocols_common::processing_time::ProcessingTime;
use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::protocol::{self, ConfigDiagnostic};
use rehearsal_sim::random::{Probability, Stream};
use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, de};

/// A queue with the settings of Amazon SQS (API version 2012-11-05).
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Config {
    /// How long a delivered message is hidden from other consumers: `VisibilityTimeout`. SQS allows up
    /// to 12h. A plain number is in seconds.
    #[serde(deserialize_with = "seconds")]
    #[schemars(with = "Seconds", extend("x-shortest" = "1ms"))]
    pub(super) visibility_timeout: Span,
    /// Deliveries before a message moves to the dead-letter queue: `maxReceiveCount`. With 0 there is
    /// no dead-letter queue, and a message is redelivered forever.
    #[schemars(range(max = 1000))]
    pub(super) max_receive_count: u32,
    /// How long a poll waits for a message before it returns empty: `WaitTimeSeconds`. Zero selects
    /// short polling. SQS allows up to 20s. A plain number is in seconds.
    #[serde(deserialize_with = "seconds")]
    #[schemars(with = "Seconds", extend("x-shortest" = "1ms"))]
    pub(super) wait_time: Span,
    /// A consumer's pause after an empty short poll. This belongs to the application, not to SQS.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) poll_interval: Span,
    /// The time that a consumer needs for one message.
    #[schemars(with = "Distribution")]
    pub(super) processing_time: ProcessingTime,
    /// The fraction of messages whose processing always fails.
    pub(super) poison: Probability,
}

#[derive(JsonSchema)]
#[schemars(untagged, inline)]
#[expect(dead_code, reason = "only describes what `seconds` accepts")]
enum Seconds {
    Duration(Span),
    Count(u32),
}

/// Reads a duration, or a number of seconds as in SQS, whose queue attributes are strings.
fn seconds<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Span, D::Error> {
    struct Visitor;
    impl de::Visitor<'_> for Visitor {
        type Value = Span;

        fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str("a whole number of seconds, or a duration like \"30s\"")
        }

        fn visit_str<E: de::Error>(self, text: &str) -> Result<Span, E> {
            match text.parse() {
                Ok(count) => self.visit_i64(count),
                Err(_) => Span::parse(text).map_err(E::custom),
            }
        }

        fn visit_u64<E: de::Error>(self, count: u64) -> Result<Span, E> {
            self.visit_i64(i64::try_from(count).unwrap_or(i64::MAX))
        }

        fn visit_i64<E: de::Error>(self, count: i64) -> Result<Span, E> {
            let valid = u32::try_from(count).map(|count| Span::secs(count.into()));
            valid.map_err(|_| E::invalid_value(de::Unexpected::Signed(count), &self))
        }
    }
    deserializer.deserialize_any(Visitor)
}

impl Default for Config {
    fn default() -> Config {
        Config {
            visibility_timeout: Span::secs(30),
            max_receive_count: 0,
            wait_time: Span::ZERO,
            poll_interval: Span::millis(10),
            processing_time: Span::millis(5).into(),
            poison: Probability::NEVER,
        }
    }
}

impl protocol::Config for Config {
    const STARTER: Option<&'static str> = Some(
        r#"
[message-queue]
visibility_timeout = "30s"  # how long a delivered message is hidden from other consumers
processing_time = "2ms"   # per message, at a consumer

[[expect]]                # no accepted message is lost
at_least_once = true
"#,
    );

    fn review(&self, _: Span) -> Vec<ConfigDiagnostic> {
        let warning = |key, message, help: &str| ConfigDiagnostic {
            is_error: false,
            key,
            message,
            help: help.to_owned(),
        };
        let mut remarks = Vec::from_iter(limits::interval("poll_interval", self.poll_interval));
        for (key, value, limit) in [
            ("visibility_timeout", self.visibility_timeout, Span::secs(12 * 3600)),
            ("wait_time", self.wait_time, Span::secs(20)),
        ] {
            if value > limit {
                let message = format!("SQS rejects a `{key}` above {limit}");
                remarks.push(warning(key, message, "lower it; this run uses the value as written"));
            }
        }
        if self.wait_time > Span::ZERO && self.poll_interval != Config::default().poll_interval {
            let message = "`poll_interval` has no effect with long polling".to_owned();
            remarks.push(warning(
                "poll_interval",
                message,
                "remove it, or set `wait_time = \"0s\"`",
            ));
        }
        remarks
    }

    fn review_beside(&self, common: &Config) -> Vec<ConfigDiagnostic> {
        let error = || ConfigDiagnostic {
            is_error: true,
            key: "max_receive_count",
            message: "`max_receive_count` applies to the whole queue".to_owned(),
            help: "set it in `[message-queue]`".to_owned(),
        };
        Vec::from_iter((self.max_receive_count != common.max_receive_count).then(error))
    }

    fn vary(self, random: &mut Stream, _: Span) -> Config {
        let visibility_timeout = Span::millis(20 << random.below(7));
        let max_receive_count = [1, 2, 3, 10][random.index(4)];
        let wait_time = if random.index(4) == 0 { Span::ZERO } else { self.wait_time };
        Config { visibility_timeout, max_receive_count, wait_time, ..self }
    }
}
