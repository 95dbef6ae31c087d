"""Places replicas and coordinators as the simulator does."""

import itertools
from collections.abc import Sequence


def replicas(brokers: int, racks: Sequence[str], first: int, factor: int) -> list[int]:
    """Broker IDs, from the index `first` onward, that use every rack before they repeat one."""
    order = [(first + step) % brokers for step in range(brokers)]
    if racks:
        earlier_in_rack = {broker: [racks[b] for b in order[:i]].count(racks[broker]) for i, broker in enumerate(order)}
        order.sort(key=earlier_in_rack.__getitem__)
    return [broker + 1 for broker in order[:factor]]


def coordinated_by(stem: str, partition: int, partitions: int) -> str:
    """A group or transactional ID that Kafka maps to this partition of an internal topic."""
    names = (f"{stem}-{number}" for number in itertools.count())
    hashes = ((name, java_hash(name)) for name in names)
    return next(name for name, value in hashes if value >= 0 and value % partitions == partition % partitions)


def java_hash(text: str) -> int:
    """`String.hashCode` of an ASCII string."""
    value = 0
    for byte in text.encode("ascii"):
        value = (31 * value + byte) % 2**32
    return value if value < 2**31 else value - 2**32
