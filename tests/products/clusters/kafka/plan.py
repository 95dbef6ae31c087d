"""Translates the `[kafka]` table into real settings."""

import re
from dataclasses import dataclass

from ..common.scenario import Scenario
from ..common.table import Table
from ..common.workload import Workload, read_workload
from . import placement

# The pinned release of each `kafka.version`.
RELEASES = {"3.9": "3.9.1", "4.0": "4.0.1", "4.1": "4.1.1", "4.2": "4.2.0"}

# Settings that the recorder needs for itself, or that point at files.
RESERVED = re.compile(
    r"properties|bootstrap\.servers|client\.id|group\.id|(key|value)\.(de)?serializer|interceptor\.classes"
    r"|process\.roles|(node|broker)\.id|broker\.rack|.*listener.*|(metadata\.)?log\.dirs?"
    r"|controller\.quorum\.(voters|bootstrap\.servers)"
)
ASSIGNORS = {
    "range": "RangeAssignor",
    "roundrobin": "RoundRobinAssignor",
    "round-robin": "RoundRobinAssignor",
    "sticky": "StickyAssignor",
    "cooperative-sticky": "CooperativeStickyAssignor",
}


@dataclass(frozen=True)
class Servers:
    """The brokers and controllers. Scenarios can share a cluster only if these are equal."""

    release: str
    brokers: list[str]
    controllers: list[str]
    racks: tuple[str, ...]
    settings: dict[str, str]
    # Feature levels, which are set when the storage is formatted.
    features: dict[str, int]

    def replicas(self, first: int, factor: int) -> list[int]:
        return placement.replicas(len(self.brokers), self.racks, first, factor)


@dataclass(frozen=True)
class Topic:
    name: str
    # The broker IDs of each partition.
    replicas: list[list[int]]
    settings: dict[str, str]
    grow_at: float | None = None
    added_replicas: tuple[list[int], ...] = ()


@dataclass(frozen=True)
class Reassignment:
    at: float
    topic: str
    partitions: list[int]
    replicas: list[int]
    # In bytes per second, or 0.
    throttle: int


@dataclass(frozen=True)
class Plan:
    servers: Servers
    topics: list[Topic]
    reassignments: list[Reassignment]
    producers: list[str]
    consumers: list[str]
    producer_settings: dict[str, str]
    consumer_settings: dict[str, str]
    # The settings of the Java applications that use the clients.
    application: dict[str, int]
    records_per_call: int
    workload: Workload


def read_plan(scenario: Scenario) -> Plan:
    table = scenario.table
    table.ignore("kafka.history_limit", "kafka.metadata_delay", "kafka.metadata_apply_time")
    if table.duration("kafka.writeback", 0):
        raise table.refusal("kafka.writeback", 'real writes always survive here, which corresponds to "0s"')
    partitions = table.integer("kafka.broker.num.partitions", 1, minimum=1)
    factor = table.integer("kafka.broker.default.replication.factor", 1, minimum=1)
    servers = read_servers(scenario)
    topics = [
        read_topic(topic, index, servers, partitions, factor)
        for index, topic in enumerate(table.tables("kafka.topic") or [Table({}, "kafka.topic[0].")])
    ]
    if len({topic.name for topic in topics}) < len(topics):
        raise table.refusal("kafka.topic", "two topics have the same name")
    table.choice("kafka.producer.partitioner", ["murmur2_random"], "murmur2_random")
    return Plan(
        servers,
        topics,
        [read_reassignment(move, scenario, servers, topics) for move in table.tables("kafka.reassign")],
        scenario.nodes("producers", 1),
        scenario.nodes("consumers", 1),
        read_settings(table, "kafka.producer"),
        read_consumer_settings(table, servers.release),
        read_application(table),
        table.integer("kafka.source.records_per_call", 1, minimum=1),
        read_workload(scenario),
    )


def read_settings(table: Table, name: str = "") -> dict[str, str]:
    settings = table.settings(name)
    for key, value in settings.items():
        path = f"{name}.{key}".lstrip(".")
        if RESERVED.fullmatch(key):
            raise table.refusal(path, "the recorder cannot pass this setting to Kafka")
        if key.endswith("cleanup.policy") and "compact" in value:
            raise table.refusal(path, "the recorder cannot distinguish compacted records from lost ones")
        if not re.fullmatch(r"[ -\[\]-~]*", key + value):
            raise table.refusal(path, "expected printable ASCII without a backslash")
    return settings


def read_servers(scenario: Scenario) -> Servers:
    table = scenario.table
    version = table.choice("kafka.version", [*RELEASES, *RELEASES.values()], "3.9")
    release = RELEASES.get(version, version)
    brokers, controllers = scenario.nodes("brokers", 3, "n"), scenario.nodes("controllers", 3)
    if not brokers or not controllers:
        raise table.refusal("cluster", "Kafka needs a broker and a controller")
    racks = table.names("kafka.racks") if table.has("kafka.racks") else ()
    if racks and len(racks) != len(brokers):
        raise table.refusal("kafka.racks", "expected one rack per broker")
    features = read_features(table, release)
    # As in the simulator, an internal topic has at most one partition per broker.
    internal = {
        key: str(min(table.integer(f"kafka.broker.{key}", 50, minimum=1), len(brokers)))
        for key in ("offsets.topic.num.partitions", "transaction.state.log.num.partitions")
    }
    return Servers(release, brokers, controllers, racks, read_settings(table, "kafka.broker") | internal, features)


def read_features(table: Table, release: str) -> dict[str, int]:
    levels = {}
    if table.has(key := "kafka.broker.transaction.version"):
        levels[key, "transaction.version"] = table.integer(key)
    if table.has(key := "kafka.broker.eligible.leader.replicas.enable"):
        levels[key, "eligible.leader.replicas.version"] = int(table.boolean(key))
    if not release.startswith("3."):
        return {feature: level for (_, feature), level in levels.items()}
    for (key, _), level in levels.items():
        if level:
            raise table.refusal(key, "this feature needs Kafka 4; set `kafka.version`")
    return {}


def read_topic(table: Table, index: int, servers: Servers, partitions: int, factor: int) -> Topic:
    name = table.text("name", "events")
    if not re.fullmatch(r"[A-Za-z0-9._-]+", name):
        raise table.refusal("name", "Kafka allows only letters, digits, `.`, `_` and `-`")
    partitions = table.integer("partitions", partitions, minimum=1)
    factor = table.integer("replication.factor", factor, minimum=1)
    if factor > len(servers.brokers):
        raise table.refusal("replication.factor", "exceeds the number of brokers")
    grow_at = table.duration("grow.at", 0) if table.has("grow") else None
    total = partitions if grow_at is None else table.integer("grow.partitions", 2, minimum=partitions + 1)
    replicas = [servers.replicas(index + partition, factor) for partition in range(total)]
    return Topic(name, replicas[:partitions], read_settings(table), grow_at, tuple(replicas[partitions:]))


def read_reassignment(table: Table, scenario: Scenario, servers: Servers, topics: list[Topic]) -> Reassignment:
    counts = {topic.name: len(topic.replicas) for topic in topics}
    topic = table.choice("topic", counts, topics[0].name)
    partitions = [table.integer("partition")] if table.has("partition") else list(range(counts[topic]))
    if partitions[-1] >= counts[topic]:
        raise table.refusal("partition", f"{topic} has no such partition")
    names = table.names("replicas")
    if len(set(names) & set(servers.brokers)) < len(names):
        raise table.refusal("replicas", f"expected distinct brokers from {', '.join(servers.brokers)}")
    at = table.duration("at")
    if at >= scenario.duration:
        raise table.refusal("at", "must be before the end of the run")
    replicas = [servers.brokers.index(name) + 1 for name in names]
    return Reassignment(at, topic, partitions, replicas, table.size("throttle", 0))


def read_consumer_settings(table: Table, release: str) -> dict[str, str]:
    settings = read_settings(table, "kafka.consumer")
    if settings.get("group.protocol", "").lower() == "consumer" and release.startswith("3."):
        raise table.refusal("kafka.consumer.group.protocol", "this protocol needs Kafka 4; set `kafka.version`")
    if strategy := settings.get("partition.assignment.strategy"):
        classes = [ASSIGNORS.get(name.strip(), name.strip()) for name in strategy.split(",")]
        settings["partition.assignment.strategy"] = ",".join(
            name if "." in name else f"org.apache.kafka.clients.consumer.{name}" for name in classes
        )
    return settings


def read_application(table: Table) -> dict[str, int]:
    commit_order = table.choice("kafka.sink.commit", ("after", "before"), "after")
    return {
        # A record's value starts with its four-byte ID.
        "record_size": table.integer("kafka.record_size", 100, minimum=4),
        "commit_interval_ns": round(table.duration("kafka.source.commit_interval", 0.1) * 1e9),
        "abort_every": table.integer("kafka.source.abort_every", 0),
        "process_time_ns": round(table.duration("kafka.sink.process_time", 0) * 1e9),
        "commits_first": int(commit_order == "before"),
    }
