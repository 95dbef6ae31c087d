//! Settings of the clients and of the applications that use them.

use rehearsal_sim::time::Span;

use super::values::{GroupProtocol, RemoteAssignor, positive};
use super::{
    Acks, CommitOrder, IsolationLevel, Millis, OffsetReset, Partitioner, Strategy, unmodelled,
};
use crate::kafka::connection::Backoff;

/// The bytes that the Java producer reserves for the headers of a batch and of its first record.
const RESERVED: u64 = 87;
const DELIVERY_TIMEOUT: Millis = Millis(120_000);

/// The settings that producers and consumers use to reach the brokers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(in crate::kafka) struct ConnectionConfig {
    pub(in crate::kafka) reconnect: Backoff,
    pub(in crate::kafka) setup_timeout: Backoff,
    pub(in crate::kafka) retry: Backoff,
    pub(in crate::kafka) request_timeout: Span,
    pub(in crate::kafka) metadata_max_age: Span,
    pub(in crate::kafka) max_in_flight: usize,
}

/// Declares a client's table, and adds the connection settings that both clients have.
macro_rules! client_settings {
    ($(#[$outer:meta])* $table:ident { $($public:tt)* } { $($lenient:tt)* }) => {
        settings! {
            $(#[$outer])*
            $table { $($public)* } {
                $($lenient)*
                /// Pause before reconnecting to a broker. It doubles with each failure. Default 50.
                #[schemars(extend("x-unit" = "ms"))]
                "reconnect.backoff.ms" reconnect_backoff_ms: u64,
                /// Limit of that pause. Default 1000, or `reconnect.backoff.ms` if that is set.
                #[schemars(extend("x-unit" = "ms"))]
                "reconnect.backoff.max.ms" reconnect_backoff_max_ms: u64,
                /// Time until a connection attempt fails. It doubles with each failure. Default 10000.
                #[schemars(extend("x-unit" = "ms"))]
                "socket.connection.setup.timeout.ms" setup_timeout_ms: u64,
                /// Limit of that timeout. Default 30000.
                #[schemars(extend("x-unit" = "ms"))]
                "socket.connection.setup.timeout.max.ms" setup_timeout_max_ms: u64,
            }
        }

        impl $table {
            fn connections_with(&self, retry_max: Span, max_in_flight: usize) -> ConnectionConfig {
                let reconnect = self.reconnect_backoff_ms;
                ConnectionConfig {
                    reconnect: Backoff::new(
                        reconnect.millis_or(50),
                        self.reconnect_backoff_max_ms.millis_or(reconnect.or(1000)),
                    ),
                    setup_timeout: Backoff::new(
                        self.setup_timeout_ms.millis_or(10_000),
                        self.setup_timeout_max_ms.millis_or(30_000),
                    ),
                    retry: Backoff::new(self.retry_backoff_ms.span(), retry_max),
                    request_timeout: self.request_timeout_ms.span(),
                    metadata_max_age: self.metadata_max_age_ms.span(),
                    max_in_flight,
                }
            }
        }
    };
}

client_settings! {
    /// Producer settings.
    #[schemars(extend("x-properties" = unmodelled::PRODUCER))]
    #[schemars(extend("x-affects-results" = unmodelled::PRODUCER_AFFECTS_RESULTS))]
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
        /// Time that a batch waits for more records. Default 0, or 5 from Kafka 4.0.
        #[schemars(extend("x-rounded" = true))]
        #[schemars(extend("x-range" = "within the delivery timeout"))]
        #[schemars(extend("x-names" = "linger.ms queue.buffering.max.ms"))]
        "linger.ms" linger_ms: Millis = Millis(0),
        /// Memory for unacknowledged batches, each of which takes at least `batch.size`. A send
        /// blocks while it is full. Default 33554432.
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
        "delivery.timeout.ms" delivery_timeout_ms: Millis = DELIVERY_TIMEOUT,
        /// Time until a request fails and its connection is closed. Default 30000.
        #[schemars(range(min = 1))]
        #[serde(deserialize_with = "positive")]
        #[schemars(extend("x-range" = "within the delivery timeout"))]
        "request.timeout.ms" request_timeout_ms: Millis = Millis(30_000),
        /// Pause after a failed request. Default 100.
        "retry.backoff.ms" retry_backoff_ms: Millis = Millis(100),
        /// Interval between metadata refreshes when nothing fails. Default 300000.
        "metadata.max.age.ms" metadata_max_age_ms: Millis = Millis(300_000),
        /// Limit of the backoff of retries and of metadata requests, which doubles. Default 1000.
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
    } {
        /// librdkafka's delivery timeout, which may be below the request timeout; 0 means no limit.
        /// Default: `delivery.timeout.ms`, which overrides it.
        #[schemars(extend("x-unit" = "ms"))]
        "message.timeout.ms" message_timeout_ms: u64,
        /// Time for which a send waits for metadata or for `buffer.memory`. Default 60000.
        #[schemars(extend("x-unit" = "ms"))]
        "max.block.ms" max_block_ms: u64,
        /// Maximum bytes per request. A larger record fails. Default 1048576.
        "max.request.size" max_request_size: u64,
        /// Size of a socket's send buffer, which limits what `acks = 0` can lose; -1 means Linux's
        /// maximum of 4 MiB. Default 131072.
        "send.buffer.bytes" send_buffer_bytes: i64,
    }
}

impl ProducerConfig {
    pub(in crate::kafka) fn connections(&self) -> ConnectionConfig {
        let max_in_flight = self.max_in_flight_requests_per_connection as usize;
        self.connections_with(self.retry_backoff_max_ms.span(), max_in_flight)
    }

    pub(in crate::kafka) fn max_block(&self) -> Span {
        self.max_block_ms.millis_or(60_000)
    }

    pub(in crate::kafka) fn max_request_bytes(&self) -> u64 {
        self.max_request_size.or(1_048_576)
    }

    pub(in crate::kafka) fn send_buffer(&self) -> u64 {
        u64::try_from(self.send_buffer_bytes.or(131_072)).unwrap_or(4 << 20).max(1)
    }

    pub(super) fn sets_delivery_timeout(&self) -> bool {
        self.delivery_timeout_ms != DELIVERY_TIMEOUT
    }

    /// The part of `buffer.memory` that one batch takes.
    pub(in crate::kafka) fn batch_memory(&self, record_size: u64) -> u64 {
        self.batch_size.max(record_size + RESERVED)
    }

    /// The setting, if any, that makes every send fail.
    pub(in crate::kafka) fn exceeded_limit(&self, record_size: u64) -> Option<&'static str> {
        if record_size + RESERVED > self.max_request_bytes() {
            Some("max.request.size")
        } else {
            (self.batch_memory(record_size) > self.buffer_memory).then_some("buffer.memory")
        }
    }

    pub(in crate::kafka) fn is_idempotent(&self) -> bool {
        self.enable_idempotence.unwrap_or(
            self.acks == Acks::All
                && self.retries > 0
                && self.max_in_flight_requests_per_connection <= 5,
        )
    }
}

client_settings! {
    /// Consumer settings.
    #[schemars(extend("x-properties" = unmodelled::CONSUMER))]
    #[schemars(extend("x-affects-results" = unmodelled::CONSUMER_AFFECTS_RESULTS))]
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
        /// Where to start without a valid offset: "earliest", "latest", "none" or an age, such as
        /// "by_duration:PT1H". Default "latest".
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
    } {
        /// "classic", or "consumer" for incremental rebalances on the broker (KIP-848). Default
        /// "classic".
        "group.protocol" group_protocol: GroupProtocol,
        /// The assignor of the consumer protocol: "uniform" or "range". Default "uniform".
        "group.remote.assignor" group_remote_assignor: RemoteAssignor,
        /// Limit of the backoff of metadata requests, which doubles. Default 1000.
        #[schemars(extend("x-unit" = "ms"))]
        "retry.backoff.max.ms" retry_backoff_max_ms: u64,
    }
}

impl ConsumerConfig {
    pub(in crate::kafka) fn uses_consumer_protocol(&self) -> bool {
        self.group_protocol.get() == Some(GroupProtocol::Consumer)
    }

    pub(in crate::kafka) fn remote_assignor(&self) -> Option<RemoteAssignor> {
        self.group_remote_assignor.get()
    }

    pub(in crate::kafka) fn connections(&self) -> ConnectionConfig {
        self.connections_with(self.retry_backoff_max_ms.millis_or(1000), usize::MAX)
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
