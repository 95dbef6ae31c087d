//! Random settings for swarm runs. The scenario keeps its timeouts and replication factor.

use rehearsal_sim::random::Stream;
use rehearsal_sim::time::Span;

use super::{Acks, CleanupPolicy, Config, IsolationLevel, Millis, Strategy};

fn pick<T: Copy>(rng: &mut Stream, choices: &[T]) -> T {
    choices[rng.index(choices.len())]
}

pub(super) fn settings(mut config: Config, rng: &mut Stream) -> Config {
    use Strategy::{CooperativeSticky, Range, RoundRobin, Sticky};
    let Config { broker, producer, consumer, source, sink, writeback, .. } = &mut config;
    *writeback = Span::millis(pick(rng, &[0, 300, 30_000]));
    broker.log_flush_interval_messages = pick(rng, &[None, Some(1), Some(1), Some(1)]);
    broker.min_insync_replicas = pick(rng, &[1, 2]).min(broker.default_replication_factor);
    broker.eligible_leader_replicas_enable = rng.below(2) == 0;
    broker.unclean_leader_election_enable = rng.below(8) == 0;
    broker.replica_fetch_max_bytes = pick(rng, &[1000, 1_048_576]);
    broker.transaction_version = 2;
    match rng.below(10) {
        0 => broker.log_cleanup_policy = CleanupPolicy::Compact,
        1 => broker.log_retention_bytes = 2000,
        _ => {}
    }

    producer.acks =
        pick(rng, &[Acks::All, Acks::All, Acks::All, Acks::All, Acks::Leader, Acks::None]);
    producer.enable_idempotence = pick(rng, &[None, None, None, Some(false)]);
    producer.max_in_flight_requests_per_connection = pick(rng, &[1, 5, 5]);
    producer.batch_size = pick(rng, &[500, 16_384]);
    let is_transactional = rng.below(2) == 0 && producer.is_idempotent();
    producer.transactional_id = is_transactional.then(|| "source".to_owned());
    source.abort_every = pick(rng, &[None, Some(2), Some(5)]);

    consumer.isolation_level = IsolationLevel::ReadCommitted;
    consumer.partition_assignment_strategy =
        pick(rng, &[Range, RoundRobin, Sticky, CooperativeSticky]);
    consumer.group_instance_id = (rng.below(3) == 0).then(|| "sink".to_owned());
    consumer.enable_auto_commit = rng.below(2) == 0;
    consumer.auto_commit_interval_ms = Millis(pick(rng, &[300, 5000]));
    consumer.max_poll_records = pick(rng, &[20, 500]);
    sink.process_time = Span::millis(pick(rng, &[0, 2]));
    config
}
