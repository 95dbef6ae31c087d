"""Computes the simulator's metrics from the clients' events and the final logs.

`rehearsal list metrics kafka` defines them. Times are nanoseconds since the start of the run.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from ..common.experiment import Run

# A record that was sent with `acks = 0` this shortly before the end may still be in the network.
TRANSIT = 10**9


class ClientEvent(NamedTuple):
    """A line that `java/EventLog.java` wrote."""

    at: int
    node: str
    kind: str
    words: tuple[str, ...]


@dataclass
class PartitionLog:
    """The log of a partition's latest leader at the end of the run."""

    start: int = 0
    # The last offset of each record ID.
    offsets: Mapping[int, int] = field(default_factory=dict)
    # The time of each election, and the end of the new leader's log.
    elections: Sequence[tuple[int, int]] = ()


@dataclass
class Record:
    created: int
    producer: str
    partition: str
    # "pending", "acknowledged", "aborted" or "failed", and when that last changed.
    status: str = "pending"
    settled: int = 0
    # The offset that the producer received.
    offset: int | None = None
    # The time and offset of each delivery.
    deliveries: list[tuple[int, int]] = field(default_factory=list)


class Wait(NamedTuple):
    start: int
    end: int
    is_delivered: bool


def longest_stall(waits: Iterable[Wait]) -> int:
    """The longest time without a delivery during which some record always waited."""
    ordered = sorted(waits)
    deliveries = sorted((wait.end for wait in ordered if wait.is_delivered), reverse=True)
    start = reached = longest = 0
    for wait in ordered:
        if wait.start > reached:
            start = wait.start
        reached = max(reached, wait.start, wait.end)
        while deliveries and deliveries[-1] <= reached:
            longest, start = max(longest, deliveries[-1] - start), deliveries.pop()
        longest = max(longest, reached - start)
    return longest


class Ledger:
    """Follows each record from its creation to its outcome. `exits` has the times at which clients ended."""

    def __init__(self, logs: Mapping[str, PartitionLog], exits: Mapping[str, Sequence[int]], end: int) -> None:
        self._logs, self._exits, self._end = logs, exits, end
        self._records: dict[int, Record] = {}
        # Each change of the group's position in a partition: the time, the consumer and the next offset.
        self._positions: defaultdict[str, list[tuple[int, str, int]]] = defaultdict(list)
        self._committed: dict[str, int] = {}
        self._errors: Counter[str] = Counter()
        self._revoked = 0

    def read(self, event: ClientEvent) -> None:
        at, node = event.at, event.node
        match event.kind, *event.words:
            case ("started",):
                for record in self._records.values():
                    if (record.producer, record.status) == (node, "pending"):
                        record.status, record.settled = "failed", at
            case "created", number, partition:
                self._records[int(number)] = Record(at, node, partition)
            case "sent", number, partition, offset:
                record = self._records[int(number)]
                record.partition, record.offset = partition, int(offset) if int(offset) >= 0 else None
            case "acknowledged" | "aborted" | "failed", number:
                record = self._records[int(number)]
                record.status, record.settled = event.kind, at
            case "processed", number, partition, offset:
                record = self._records[int(number)]
                record.partition = partition
                record.deliveries.append((at, int(offset)))
                self._positions[partition].append((at, node, int(offset) + 1))
            case "committed", partition, offset:
                self._committed[partition] = int(offset)
                self._positions[partition].append((at, node, int(offset)))
            case "revoked", count:
                self._revoked += int(count)
            case "error", name:
                self._errors[name] += 1
            case _:
                raise ValueError(f"unknown event {event}")

    def result(self) -> Run:
        outcomes: Counter[str] = Counter()
        waits: defaultdict[str, list[Wait]] = defaultdict(list)
        for number, record in self._records.items():
            outcome, until = self._outcome(number, record)
            outcomes[outcome] += 1
            waits[record.partition].append(Wait(record.created, until, outcome == "delivered"))
        acknowledged = {number: r for number, r in self._records.items() if r.status == "acknowledged"}
        places = Counter(self._place(number, record) for number, record in acknowledged.items())
        repeats = Counter(r.deliveries[0][1] == r.deliveries[1][1] for r in self._records.values() if r.deliveries[1:])
        metrics = {
            "records_delivered": outcomes["delivered"],
            "records_failed": outcomes["failed"],
            "records_lost": sum(outcomes[place] for place in ("missing", "expired", "missing or expired", "behind")),
            "records_in_flight": outcomes["pending"] + outcomes["in transit"] + outcomes["ahead"],
            "records_duplicated": repeats.total(),
            "records_missing_from_log": places["missing"],
            "partitions_revoked": self._revoked,
            "stall_ns": max(map(longest_stall, waits.values()), default=0),
        }
        if places["missing or expired"]:
            del metrics["records_missing_from_log"]
        # A wait ends when retention deletes the record, and that time is unknown.
        if outcomes["expired"] or outcomes["missing or expired"]:
            del metrics["stall_ns"]
        notes: dict[str, object] = {
            "sent": len(self._records),
            "duplicated_by_producer": repeats[False],
            "slowest_acknowledgement_ms": max((r.settled - r.created for r in acknowledged.values()), default=0)
            // 10**6,
        }
        return Run(metrics, dict(sorted(self._errors.items())), notes)

    def _exit_since(self, node: str, time: int) -> int | None:
        return min((at for at in self._exits.get(node, ()) if at >= time), default=None)

    def _position(self, partition: str) -> int:
        """The next offset that the group processes. A dead consumer's successor starts at the committed one."""
        if not self._positions[partition]:
            return 0
        at, node, offset = self._positions[partition][-1]
        return offset if self._exit_since(node, at) is None else max(offset, self._committed.get(partition, 0))

    def _place(self, number: int, record: Record) -> str:
        """Where an acknowledged record is."""
        log = self._logs.get(record.partition, PartitionLog())
        if number in log.offsets:
            return "behind" if log.offsets[number] < self._position(record.partition) else "ahead"
        if record.offset is not None:
            return "expired" if record.offset < log.start else "missing"
        if record.settled + TRANSIT > self._end:
            return "in transit"
        return "missing or expired" if log.start else "missing"

    def _outcome(self, number: int, record: Record) -> tuple[str, int]:
        """A record's status or place, and when it stopped waiting for its delivery."""
        if record.deliveries:
            return "delivered", record.deliveries[0][0]
        if record.status != "acknowledged":
            until = self._end if record.status == "pending" else record.settled
            exited = self._exit_since(record.producer, record.created)
            return record.status, until if exited is None else min(until, exited)
        place = self._place(number, record)
        if place in ("ahead", "in transit"):
            return place, self._end
        log = self._logs.get(record.partition, PartitionLog())
        drops: list[int] = []
        if place == "behind":
            drops = [at for at, _, offset in self._positions[record.partition] if offset > log.offsets[number]]
        elif record.offset is not None:
            drops = [at for at, kept in log.elections if at >= record.settled and kept <= record.offset]
        return place, max(record.settled, min(drops, default=0))


def measure(
    events: Iterable[ClientEvent], logs: Mapping[str, PartitionLog], exits: Mapping[str, Sequence[int]], end: int
) -> Run:
    ledger = Ledger(logs, exits, end)
    for event in sorted(events, key=lambda event: event.at):
        if event.at <= end:
            ledger.read(event)
    return ledger.result()
