//! Warns of settings that cannot matter, given the others.

use rehearsal_sim::protocol::{Config as _, Remark};
use rehearsal_sim::time::Span;

use super::Config;
use super::settings::{Engine, Settings};

fn warning(key: &'static str, why: &str, help: &str) -> Remark {
    let message = format!("`{key}` has no effect {why}");
    Remark { is_error: false, key, message, help: help.to_owned() }
}

impl Config {
    pub(super) fn unused_settings(&self) -> Vec<Remark> {
        let mut remarks = self.unused_engines();
        remarks.extend(self.unused_job_settings());
        remarks.extend(self.unused_kafka_settings());
        remarks
    }

    fn unused_engines(&self) -> Vec<Remark> {
        let default = Settings::default();
        let tables = [
            (self.flink != default.flink, Engine::Flink, "flink", "flink"),
            (self.streams != default.streams, Engine::KafkaStreams, "streams", "kafka-streams"),
            (self.spark != default.spark, Engine::Spark, "spark", "spark"),
        ];
        let unused = tables.into_iter().filter(|table| table.0 && table.1 != self.engine);
        let help = |name| format!("set `engine = \"{name}\"`");
        let why = "because another engine runs the job";
        unused.map(|(.., key, name)| warning(key, why, &help(name))).collect()
    }

    fn unused_job_settings(&self) -> Vec<Remark> {
        let (Settings { engine, input, job, spark, .. }, default) = (&**self, Settings::default());
        let mut remarks = Vec::new();
        /// Each rule is `condition, reason, hint => "key" field, ...;`.
        macro_rules! rules {
            ($($when:expr, $why:literal, $help:literal => $($key:literal $($field:ident).+),+;)*) => {
                $($(if $when && self.$($field).+ != default.$($field).+ {
                    remarks.push(warning($key, $why, $help));
                })+)*
            };
        }
        rules! {
            !input.times.is_empty(), "because `input.times` overrides it", "remove one of them" =>
                "input.records" input.records, "input.keys" input.keys, "input.delay" input.delay;
            input.times.is_empty() && job.window.is_none(), "without windows", "set `job.window`" =>
                "input.delay" input.delay;
            job.window.is_none(), "without windows", "set `job.window`" =>
                "job.max_delay" job.max_delay;
            *engine == Engine::Flink && !self.is_transactional(),
            "without transactions", "set `flink.sink.delivery-guarantee = \"exactly-once\"`" =>
                "flink.transaction.timeout.ms" flink.transaction_timeout;
            *engine == Engine::KafkaStreams && !self.is_transactional(),
            "without transactions", "set `streams.processing.guarantee = \"exactly_once_v2\"`" =>
                "streams.transaction.timeout.ms" streams.transaction_timeout;
            *engine == Engine::KafkaStreams && !job.count,
            "without a state store", "set `job.count = true`" =>
                "streams.num.standby.replicas" streams.standbys,
                "streams.statestore.cache.max.bytes" streams.cache_bytes,
                "streams.restore_cost" streams.restore_cost;
            *engine == Engine::Spark && !spark.receiver,
            "with the direct source", "set `spark.receiver = true`" =>
                "spark.streaming.receiver.writeAheadLog.enable" spark.write_ahead_log;
            self.producer.transactional_id.is_none(),
            "because the input producers do not use transactions",
            "set `flink.transaction.timeout.ms` or `streams.transaction.timeout.ms`" =>
                "producer.transaction.timeout.ms" producer.transaction_timeout_ms;
        }
        remarks
    }

    /// Kafka's own rules, for which the job is the only transactional producer.
    fn unused_kafka_settings(&self) -> Vec<Remark> {
        let mut kafka = self.kafka.clone();
        kafka.producer.transaction_timeout_ms = Settings::default().producer.transaction_timeout_ms;
        kafka.topic.iter_mut().for_each(|topic| topic.partitions = None);
        let without_transactions = kafka.review_nested(Span::ZERO);
        kafka.producer.transactional_id = Some(String::new());
        let always = kafka.review_nested(Span::ZERO);
        let mut remarks = Vec::new();
        for found in without_transactions {
            if always.contains(&found) {
                remarks.push(found.1);
            } else if !self.is_transactional() {
                let help = "use Flink or Kafka Streams with an exactly-once guarantee".to_owned();
                remarks.push(Remark { help, ..found.1 });
            }
        }
        remarks
    }
}
