"""What a scenario becomes: a cluster and a job. Times are in seconds."""

from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field

SEGMENT_BYTES = 32 * 1024
# A serialized record has a length, a tag, a timestamp, two integers and the length of its padding.
RECORD_BYTES = 4 + 1 + 8 + 2 * 4 + 1
# Record IDs are Java integers.
UNBOUNDED = 2**30
LEADER = "leader"
BROKER = "broker"


@dataclass(frozen=True)
class Input:
    every: float
    records: int
    partitions: int
    keys: int
    records_per_buffer: int
    first: float = 0

    @property
    def padding(self) -> int:
        """The characters that make `records_per_buffer` records fill a network buffer."""
        size = round(SEGMENT_BYTES / self.records_per_buffer) - RECORD_BYTES
        # Flink writes a string's length in groups of seven bits.
        return size - (size >= 2**7) - (size >= 2**14)

    def written(self, record: int) -> float:
        return self.first + record * self.every


@dataclass(frozen=True)
class Operator:
    name: str
    parallelism: int
    slot_group: str = "default"
    is_keyed: bool = False
    filter: int = 1
    cost: float = 0
    copying: float = 0
    fail_at: tuple[float, ...] = ()
    poison: int | None = None


@dataclass(frozen=True)
class KafkaClients:
    guarantee: str
    producer: Mapping[str, str]
    consumer: Mapping[str, str]
    sink: Mapping[str, str]


@dataclass(frozen=True)
class Job:
    """A linear job. Without Kafka, its first operator is the source and its last is the sink."""

    input: Input
    operators: tuple[Operator, ...]
    flink: Mapping[str, str]
    kafka: KafkaClients | None = None

    @property
    def slots(self) -> int:
        groups: defaultdict[str, int] = defaultdict(int)
        for operator in self.operators:
            groups[operator.slot_group] = max(groups[operator.slot_group], operator.parallelism)
        return sum(groups.values())


@dataclass(frozen=True)
class Layout:
    """A cluster. Its hosts have neutral names, so that scenarios of both protocols can share it."""

    workers: int
    coordinators: int
    # Task slots per worker.
    slots: int
    flink: Mapping[str, str]
    has_fixed_resource_ids: bool = False
    # Further settings of the Kafka broker, which starts if a job needs it.
    broker: Mapping[str, str] = field(default_factory=dict)

    @property
    def is_highly_available(self) -> bool:
        return self.flink.get("high-availability.type") == "zookeeper"


@dataclass(frozen=True)
class Plan:
    layout: Layout
    job: Job
    # The hosts that each of the scenario's fault targets selects. `LEADER` is resolved during the run.
    targets: Mapping[str, tuple[str, ...]]


def hosts(role: str, count: int) -> tuple[str, ...]:
    return tuple(f"{role}{number}" for number in range(1, count + 1))


def role_targets(role: str, nodes: list[str]) -> dict[str, tuple[str, ...]]:
    """The targets for a role and for each of its nodes, which are named as in the scenario."""
    names = hosts(role, len(nodes))
    return {f"{role}s": names} | {node: (host,) for node, host in zip(nodes, names, strict=True)}
