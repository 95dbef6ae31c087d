"""Computes the simulator's metrics from the logs of the clients and servers."""

import math
from collections import Counter, defaultdict
from collections.abc import Sequence
from typing import NamedTuple

from ..common.calls import Call, Note
from .cluster import Event


class Write(NamedTuple):
    call: Call
    # The bounds of its timestamp, in microseconds. They are equal if the driver assigned it.
    earliest: int
    latest: float


def writes_by_key(calls: Sequence[Call], notes: Sequence[Note]) -> dict[int, list[Write]]:
    by_serial = {call.serial: call for call in calls}
    writes = defaultdict(list)
    for _, serial, timestamp, precision in (note.words for note in notes if note.words[0] == "timestamp"):
        call, earliest = by_serial[int(serial)], int(timestamp)
        # The client rounds the earliest timestamp down to a millisecond.
        spread = (call.ended - call.called) / 1000 + 1000 if call.is_ok and call.ended is not None else math.inf
        writes[call.key].append(Write(call, earliest, earliest if precision == "exact" else earliest + spread))
    return writes


def staleness(read: Call, writes: Sequence[Write]) -> int | None:
    """The age of the oldest acknowledged write that a read missed, if there is one."""
    seen: float
    if read.result == ("empty",):
        # A read does not return its tombstone, so assume the newest one possible.
        deletes = (w for w in writes if w.call.kind == "delete" and w.call.called <= (read.ended or 0))
        seen = max((write.latest for write in deletes), default=0)
    else:
        seen = int(read.result[0])
    missed = (w.call.ended for w in writes if w.call.result == ("applied",) and w.earliest > seen)
    return max((read.called - at for at in missed if at is not None and at < read.called), default=None)


def client_metrics(calls: Sequence[Call], notes: Sequence[Note]) -> dict[str, int]:
    writes = writes_by_key(calls, notes)
    reads = [call for call in calls if call.kind == "get" and call.is_ok]
    ages = [age for read in reads if (age := staleness(read, writes.get(read.key, ()))) is not None]
    errors = Counter(call.result for call in calls if not call.is_ok)
    return {
        "unavailables": errors[("UnavailableException",)],
        "client_timeouts": errors[("DriverTimeoutException",)],
        **({"stale_reads": len(ages), "longest_staleness_ns": max(ages, default=0)} if reads else {}),
    }


def server_metrics(events: Sequence[Event], table: str, owns_hints: bool) -> dict[str, int]:
    """Cassandra counts the hints of all tables together. `owns_hints` says that only this one is written."""
    silences = [event.amount for event in events if event.kind == "convicted"]
    hints = ("hints_stored", "hints_delivered") if owns_hints else ()
    return {
        "timeouts": sum((event.kind, event.subject) == ("timeouts", table) for event in events),
        "marked_down": sum(event.kind in ("convicted", "shutdown") for event in events),
        **({"detection_ms_max": max(silences)} if silences else {}),
        **{name: sum(event.amount for event in events if event.kind == name) for name in hints},
    }
