//! Kafka settings that are accepted with a warning and have no effect. `*` ends a prefix.
//!
//! The `_AFFECTS_RESULTS` lists name those that can change the results of a real cluster.

pub(super) const BROKER: &str = "\
    advertised.* allow.everyone.if.no.acl.found alter.* authorizer.class.name \
    auto.create.topics.enable auto.include.jmx.reporter background.threads broker.id \
    broker.id.generation.enable broker.rack client.quota.callback.class compression.* \
    config.providers* confluent.* connection.failed.authentication.delay.ms \
    connections.max.idle.ms connections.max.reauth.ms control.plane.listener.name \
    controlled.shutdown.* controller.listener.names controller.quorum.append.linger.ms \
    controller.quorum.bootstrap.servers controller.quorum.election.backoff.max.ms \
    controller.quorum.retry.backoff.ms controller.quorum.voters controller.quota.* \
    controller.socket.timeout.ms create.topic.policy.class.name delegation.token.* \
    delete.records.purgatory.purge.interval.requests delete.topic.enable early.start.listeners \
    fetch.max.bytes fetch.purgatory.purge.interval.requests group.consumer.* group.coordinator.* \
    group.max.size group.share.* \
    initial.broker.registration.timeout.ms inter.broker.* kafka.metrics.* \
    leader.imbalance.per.broker.percentage listener.* listeners log.cleaner.dedupe.buffer.size \
    log.cleaner.enable log.cleaner.io.* \
    log.cleaner.max.compaction.lag.ms log.cleaner.min.* log.cleaner.threads log.dir \
    log.dir.failure.timeout.ms log.dirs log.flush.offset.checkpoint.interval.ms \
    log.flush.scheduler.interval.ms log.flush.start.offset.checkpoint.interval.ms log.index.* \
    log.local.* log.message.* log.preallocate log.roll.* log.segment.* max.connection* \
    max.incremental.fetch.session.cache.slots max.request.partition.size.limit \
    metadata.* metric.reporters metrics.* node.id num.io.threads num.network.threads \
    num.recovery.threads.per.data.dir num.replica.* offset.metadata.max.bytes \
    offsets.commit.required.acks offsets.load.buffer.size offsets.retention.* \
    offsets.topic.compression.codec offsets.topic.segment.bytes password.encoder.* \
    principal.builder.class process.roles producer.id.* \
    producer.purgatory.purge.interval.requests queued.max.* quota.* remote.* \
    replica.fetch.min.bytes replica.fetch.response.max.bytes \
    replica.high.watermark.checkpoint.interval.ms replica.selector.class \
    replica.socket.receive.buffer.bytes replication.quota.* request.timeout.ms \
    reserved.broker.max.id sasl.* security.* share.* socket.* ssl.* super.users \
    telemetry.max.bytes transaction.remove.expired.transaction.cleanup.interval.ms \
    transaction.state.log.load.buffer.size transaction.state.log.segment.bytes \
    transactional.id.expiration.ms unclean.leader.election.interval.ms zookeeper.*";

pub(super) const TOPIC: &str = "\
    compression.* confluent.* delete.retention.ms file.delete.delay.ms flush.messages flush.ms \
    follower.replication.throttled.replicas index.interval.bytes \
    leader.replication.throttled.replicas local.retention.* max.compaction.lag.ms \
    message.* min.cleanable.dirty.ratio min.compaction.lag.ms preallocate \
    remote.* segment.*";

pub(super) const PRODUCER: &str = "\
    auto.include.jmx.reporter basic.auth.* bootstrap.servers client.dns.lookup client.id \
    client.rack compression.* config.providers* confluent.* connections.max.idle.ms \
    enable.metrics.push interceptor.classes key.serializer \
    metadata.max.idle.ms metadata.recovery.* metric.reporters metrics.* \
    partitioner.adaptive.partitioning.enable partitioner.availability.timeout.ms \
    partitioner.class receive.buffer.bytes sasl.* \
    schema.registry.* security.* socket.* ssl.* value.serializer";

pub(super) const CONSUMER: &str = "\
    allow.auto.create.topics auto.include.jmx.reporter basic.auth.* bootstrap.servers check.crcs \
    client.dns.lookup client.id client.rack config.providers* confluent.* \
    connections.max.idle.ms default.api.timeout.ms enable.metrics.push exclude.internal.topics \
    fetch.max.bytes group.id interceptor.classes \
    key.deserializer metadata.recovery.* metric.reporters metrics.* receive.buffer.bytes \
    sasl.* schema.registry.* \
    security.* send.buffer.bytes socket.* ssl.* value.deserializer";

pub(super) const BROKER_AFFECTS_RESULTS: &str = "\
    broker.rack compression.type fetch.max.bytes group.consumer.assignors group.consumer.max.size \
    group.consumer.migration.policy group.coordinator.append.linger.ms \
    group.coordinator.rebalance.protocols group.max.size log.cleaner.enable \
    log.cleaner.max.compaction.lag.ms log.cleaner.min.* log.local.* log.message.timestamp.* \
    log.roll.jitter.* num.replica.fetchers offsets.retention.minutes producer.id.expiration.ms \
    remote.log.storage.system.enable replica.fetch.min.bytes replica.fetch.response.max.bytes \
    replica.selector.class transactional.id.expiration.ms unclean.leader.election.interval.ms \
    zookeeper.connect";

pub(super) const TOPIC_AFFECTS_RESULTS: &str = "\
    compression.type delete.retention.ms flush.* follower.replication.throttled.replicas \
    leader.replication.throttled.replicas local.retention.* max.compaction.lag.ms \
    message.timestamp.* min.cleanable.dirty.ratio min.compaction.lag.ms remote.storage.enable \
    segment.jitter.ms";

pub(super) const PRODUCER_AFFECTS_RESULTS: &str = "\
    batch.num.messages compression.codec compression.type enable.gapless.guarantee \
    message.max.bytes partitioner.adaptive.partitioning.enable partitioner.availability.timeout.ms \
    partitioner.class queue.buffering.max.kbytes queue.buffering.max.messages socket.timeout.ms";

pub(super) const CONSUMER_AFFECTS_RESULTS: &str = "\
    client.rack default.api.timeout.ms enable.auto.offset.store fetch.max.bytes \
    fetch.message.max.bytes fetch.wait.max.ms queued.* socket.timeout.ms";
