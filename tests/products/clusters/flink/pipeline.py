"""Translates a `pipeline` scenario."""

from collections.abc import Mapping
from dataclasses import replace

from ..common.scenario import Scenario
from ..common.table import Table
from . import settings
from .plan import BROKER, Input, Job, KafkaClients, Layout, Operator, Plan, role_targets
from .settings import (
    CHECKPOINTING,
    SESSION_TIMEOUT,
    Converter,
    boolean,
    duration,
    integer,
    number,
    one_of,
)

FLINK = "pipeline.flink."
RESTART = "restart-strategy."
CLUSTER_KEYS: Mapping[str, Converter] = {
    "heartbeat.interval": duration,
    "heartbeat.timeout": duration,
    "heartbeat.rpc-failure-threshold": integer,
    "pekko.ask.timeout": duration,
    "slot.request.timeout": duration,
    "jobmanager.execution.failover-strategy": one_of("region", "full"),
}
JOB_KEYS: Mapping[str, Converter] = {
    "execution.buffer-timeout.interval": duration,
    CHECKPOINTING + "interval": duration,
    CHECKPOINTING + "mode": one_of("EXACTLY_ONCE", "AT_LEAST_ONCE"),
    CHECKPOINTING + "unaligned.enabled": boolean,
    CHECKPOINTING + "timeout": duration,
    CHECKPOINTING + "min-pause": duration,
    CHECKPOINTING + "max-concurrent-checkpoints": integer,
    CHECKPOINTING + "tolerable-failed-checkpoints": integer,
    RESTART + "type": one_of("none", "off", "disable", "fixed-delay", "failure-rate", "exponential-delay"),
    RESTART + "fixed-delay.attempts": integer,
    RESTART + "fixed-delay.delay": duration,
    RESTART + "failure-rate.max-failures-per-interval": integer,
    RESTART + "failure-rate.failure-rate-interval": duration,
    RESTART + "failure-rate.delay": duration,
    RESTART + "exponential-delay.initial-backoff": duration,
    RESTART + "exponential-delay.max-backoff": duration,
    RESTART + "exponential-delay.backoff-multiplier": number,
    RESTART + "exponential-delay.reset-backoff-threshold": duration,
    RESTART + "exponential-delay.jitter-factor": number,
    RESTART + "exponential-delay.attempts-before-reset-backoff": integer,
}
# Where the simulator's default is not Flink's.
JOB_DEFAULTS = {CHECKPOINTING + "interval": "1000 ms", "execution.buffer-timeout.interval": "0 ms"}
# Kafka's defaults for these are above 1.
SINGLE_BROKER_KEYS = (
    "offsets.topic.replication.factor",
    "transaction.state.log.replication.factor",
    "transaction.state.log.min.isr",
)
BROKER_KEYS = ("transaction.max.timeout.ms", "transaction.abort.timed.out.transaction.cleanup.interval.ms")
PRODUCER_KEYS = ("enable.idempotence", "linger.ms", "retries", "delivery.timeout.ms")
CONSUMER_KEYS = ("auto.offset.reset", "isolation.level")


def read_plan(scenario: Scenario) -> Plan:
    table = scenario.table
    table.choice("pipeline.engine", ["flink"], "flink")
    for key in ("cluster.brokers", *(f"pipeline.broker.{key}" for key in SINGLE_BROKER_KEYS)):
        if table.integer(key, 3) != 1:
            raise table.refusal(key, "the recorder runs one broker, so this must be set to 1")
    for key in ("controllers", "producers", "coordinators", "consumers"):
        if table.integer(f"cluster.{key}", 1) != 1:
            raise table.refusal(f"cluster.{key}", "the recorder supports only 1")
    workers, job = scenario.nodes("workers", 2), read_job(table)
    layout = Layout(
        len(workers),
        1,
        table.integer(FLINK + "taskmanager.numberOfTaskSlots", job.slots, minimum=1),
        read_cluster_settings(table),
        broker=read_kafka_settings(table, "pipeline.broker.", BROKER_KEYS),
    )
    targets = role_targets("worker", workers) | role_targets("coordinator", ["coordinator1"])
    return Plan(layout, job, targets | dict.fromkeys(("n1", "brokers", "servers", "leader"), (BROKER,)))


def read_flink_settings(table: Table, keys: Mapping[str, Converter]) -> dict[str, str]:
    return settings.read_keys(table, FLINK, {key: (key, convert) for key, convert in keys.items()})


def read_cluster_settings(table: Table) -> dict[str, str]:
    flink = read_flink_settings(table, CLUSTER_KEYS)
    timeout = settings.millis(flink.get("heartbeat.timeout", "50000 ms"))
    if timeout <= 10_000:
        flink.setdefault("heartbeat.interval", f"{timeout // 5} ms")
    if table.choice(FLINK + "high-availability.type", ("NONE", "zookeeper"), "NONE") == "zookeeper":
        flink |= {"high-availability.type": "zookeeper", SESSION_TIMEOUT: "60000 ms"}
        flink |= read_flink_settings(table, {SESSION_TIMEOUT: duration})
    return flink


def read_kafka_settings(table: Table, prefix: str, keys: tuple[str, ...]) -> dict[str, str]:
    return Table({key: table.value(prefix + key) for key in keys if table.has(prefix + key)}, prefix).settings()


def read_job(table: Table) -> Job:
    records = Input(
        settings.read_interval(table, "pipeline.input.every", 0.02),
        settings.read_record_count(table, "pipeline.input.records"),
        table.integer("pipeline.broker.num.partitions", 1, minimum=1),
        settings.read_key_count(table, "pipeline.input.keys", 10),
        settings.read_records_per_buffer(table, FLINK + "records_per_buffer"),
        table.duration("pipeline.input.start", 5),
    )
    read = Operator("read", table.integer(FLINK + "parallelism.default", 1, minimum=1))
    work = replace(
        read,
        name="work",
        is_keyed=table.boolean("pipeline.job.count", True),
        cost=table.duration("pipeline.job.cost", 0),
        copying=table.duration(FLINK + "sync_duration", 0),
        fail_at=settings.read_times(table, FLINK + "fail_at"),
        poison=settings.read_optional_integer(table, "pipeline.job.poison"),
    )
    flink = JOB_DEFAULTS | read_flink_settings(table, JOB_KEYS)
    flink |= settings.read_restart_strategy(table, FLINK + "restart-strategy")
    return Job(records, (read, work), settings.without_disabled_interval(flink), read_clients(table))


def read_clients(table: Table) -> KafkaClients:
    """The defaults given here are the simulator's, where those of Kafka 4 or of the connector differ."""
    guarantees = {"sink.delivery-guarantee": settings.guarantee("none", "at-least-once", "exactly-once")}
    shared = {"linger.ms": "0"} | read_kafka_settings(table, "pipeline.producer.", ("request.timeout.ms",))
    acks = {"acks": "all"} | read_kafka_settings(table, "pipeline.producer.", ("acks",))
    if acks["acks"] == "0":
        raise table.refusal("pipeline.producer.acks", "the recorder needs the offsets of acknowledged records")
    sink = {"transaction.timeout.ms": "900000"} | read_kafka_settings(table, FLINK, ("transaction.timeout.ms",))
    return KafkaClients(
        read_flink_settings(table, guarantees).get("sink.delivery-guarantee", "AT_LEAST_ONCE"),
        shared | acks | read_kafka_settings(table, "pipeline.producer.", PRODUCER_KEYS),
        read_kafka_settings(table, "pipeline.consumer.", CONSUMER_KEYS),
        shared | sink,
    )
