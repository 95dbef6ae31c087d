//! Settings of the clients and of the applications that use them.

use rehearsal_sim::time::Span;

use super::values::positive;
use super::{
    Acks, CommitOrder, IsolationLevel, Millis, OffsetReset, Partitioner, Strategy, unmodelled,
};

settings! {
    /// Producer settings.
    #[schemars(extend("x-properties" = unmodelled::PRODUCER))]
    ProducerConfig {
        /// Replicas that must have a record before it is acknowledged: 0, 1 or "all". Default
        /// "all".
        #[schemars(extend("x-names" = "acks request.required.acks"))]
        "acks" acks: Acks = Acks::All,
        /// Whether brokers deduplicate retries by sequence number. Default: true, unless `acks`,
        /// `retries` or more than 5 requests in flight rule it out.
        "enable.idempotence" enable_idempotence: Option<bool> = None,
        /// Maximum bytes per batch. Default 16384.
        "batch.size" batch_size: u64 = 16_384,
        /// Time that a batch waits for more records. Default 0.
        #[schemars(extend("x-range" = "within the delivery timeout"))]
        #[schemars(extend("x-names" = "linger.ms queue.buffering.max.ms"))]
        "linger.ms" linger_ms: Millis = Millis(0),
        /// Bytes of unacknowledged records above which a send fails. Default 33554432.
        "buffer.memory" buffer_memory: u64 = 33_554_432,
        /// Maximum unanswered requests per broker. Default 5.
        #[schemars(range(min = 1))]
        #[serde(deserialize_with = "positive")]
        #[schemars(extend("x-range" = "1 or more; at most 5 with idempotence"))]
        #[schemars(extend("x-names" = "max.in.flight.requests.per.connection max.in.flight"))]
        "max.in.flight.requests.per.connection" max_in_flight_requests_per_connection: u32 = 5,
        /// Maximum retries of a batch. Default 2147483647.
        #[schemars(extend("x-names" = "retries message.send.max.retries"))]
        "retries" retries: u32 = 2_147_483_647,
        /// Time after which a batch is no longer retried. Default 120000.
        #[schemars(range(min = 1))]
        #[serde(deserialize_with = "positive")]
        #[schemars(extend("x-range" = "at least the linger plus the request timeout"))]
        "delivery.timeout.ms" delivery_timeout_ms: Millis = Millis(120_000),
        /// Time until a request fails and its connection is closed. Default 30000.
        #[schemars(range(min = 1))]
        #[serde(deserialize_with = "positive")]
        #[schemars(extend("x-range" = "within the delivery timeout"))]
        "request.timeout.ms" request_timeout_ms: Millis = Millis(30_000),
        /// Pause after a failed request. Default 100.
        "retry.backoff.ms" retry_backoff_ms: Millis = Millis(100),
        /// Interval between metadata refreshes when nothing fails. Default 300000.
        "metadata.max.age.ms" metadata_max_age_ms: Millis = Millis(300_000),
        /// Limit of a batch's retry backoff, which doubles with each attempt. Default 1000.
        "retry.backoff.max.ms" retry_backoff_max_ms: Millis = Millis(1000),
        /// The key hash, by its librdkafka name. Default "murmur2_random", as in Java.
        "partitioner" partitioner: Partitioner = Partitioner::Murmur2Random,
        /// Whether keyed records also use the sticky partitioner. Default false.
        "partitioner.ignore.keys" partitioner_ignore_keys: bool = false,
        /// Any value enables transactions; each node gets an ID of its own. Default: unset.
        "transactional.id" transactional_id: Option<String> = None,
        /// Age at which the coordinator aborts a transaction. Default 60000.
        #[schemars(range(min = 1))]
        #[serde(deserialize_with = "positive")]
        "transaction.timeout.ms" transaction_timeout_ms: Millis = Millis(60_000),
    }
}

impl ProducerConfig {
    pub(in crate::kafka) fn is_idempotent(&self) -> bool {
        self.enable_idempotence.unwrap_or(
            self.acks == Acks::All
                && self.retries > 0
                && self.max_in_flight_requests_per_connection <= 5,
        )
    }
}

settings! {
    /// Consumer settings.
    #[schemars(extend("x-properties" = unmodelled::CONSUMER))]
    ConsumerConfig {
        /// Any value enables static membership; each node gets an ID of its own. Default: unset.
        "group.instance.id" group_instance_id: Option<String> = None,
        /// "range", "roundrobin", "sticky", "cooperative-sticky" or their Java class names. The
        /// first of a comma-separated list is used. Default "range".
        "partition.assignment.strategy" partition_assignment_strategy: Strategy = Strategy::Range,
        /// Time without a heartbeat until the coordinator removes a member. Default 45000.
        #[schemars(range(min = 1))]
        #[serde(deserialize_with = "positive")]
        #[schemars(extend("x-range" = "above the heartbeat interval"))]
        "session.timeout.ms" session_timeout_ms: Millis = Millis(45_000),
        /// Interval between heartbeats. Default 3000.
        #[schemars(range(min = 1))]
        #[serde(deserialize_with = "positive")]
        #[schemars(extend("x-range" = "below the session timeout"))]
        "heartbeat.interval.ms" heartbeat_interval_ms: Millis = Millis(3000),
        /// Time without a poll until a member leaves its group. Default 300000.
        #[schemars(range(min = 1))]
        #[serde(deserialize_with = "positive")]
        "max.poll.interval.ms" max_poll_interval_ms: Millis = Millis(300_000),
        /// Maximum records per poll. Default 500.
        #[schemars(range(min = 1))]
        #[serde(deserialize_with = "positive")]
        "max.poll.records" max_poll_records: u32 = 500,
        /// Whether a poll commits the offsets of earlier polls. Default true.
        "enable.auto.commit" enable_auto_commit: bool = true,
        /// Interval between automatic commits. Default 5000.
        "auto.commit.interval.ms" auto_commit_interval_ms: Millis = Millis(5000),
        /// Where to start without a valid offset. Default "latest".
        "auto.offset.reset" auto_offset_reset: OffsetReset = OffsetReset::Latest,
        /// Which transactional records are returned. Default "read_uncommitted".
        "isolation.level" isolation_level: IsolationLevel = IsolationLevel::ReadUncommitted,
        /// Bytes that a fetch waits for. Default 1.
        "fetch.min.bytes" fetch_min_bytes: u64 = 1,
        /// The longest such wait. Default 500.
        "fetch.max.wait.ms" fetch_max_wait_ms: Millis = Millis(500),
        /// Bytes per partition in a fetch. Default 1048576.
        "max.partition.fetch.bytes" max_partition_fetch_bytes: u64 = 1_048_576,
        /// Time until a request fails and its connection is closed. Default 30000.
        #[schemars(range(min = 1))]
        #[serde(deserialize_with = "positive")]
        "request.timeout.ms" request_timeout_ms: Millis = Millis(30_000),
        /// Pause after a failed request. Default 100.
        "retry.backoff.ms" retry_backoff_ms: Millis = Millis(100),
        /// Interval between metadata refreshes when nothing fails. Default 300000.
        "metadata.max.age.ms" metadata_max_age_ms: Millis = Millis(300_000),
    }
}

settings! {
    /// The producing application. It sends the workload's calls to the topics in turn.
    SourceConfig {
        /// Records sent for each call of the workload, with consecutive keys. Default 1.
        #[schemars(range(min = 1, max = 10_000))]
        #[serde(deserialize_with = "positive")]
        "records_per_call" records_per_call: u32 = 1,
        /// Time from the start of a transaction to its commit. Default 100ms.
        "commit_interval" commit_interval: Span = Span::millis(100),
        /// Aborts every nth transaction. Default: none.
        #[schemars(range(min = 1))]
        #[serde(deserialize_with = "positive")]
        "abort_every" abort_every: Option<u64> = None,
    }
}

settings! {
    /// The consuming application. All consumers form one group that subscribes to every topic.
    SinkConfig {
        /// Processing time per record. Default 0s.
        "process_time" process_time: Span = Span::ZERO,
        /// When to commit if `enable.auto.commit` is false. Default "after".
        "commit" commit: CommitOrder = CommitOrder::After,
        /// Whether another thread processes the records while polling continues. Default false.
        "background" background: bool = false,
        /// End-to-end latency above which a record counts as late. Default: none.
        "deadline" deadline: Option<Span> = None,
    }
}
