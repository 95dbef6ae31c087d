"""Computes metrics from the clients' calls. A result is `read` or `applied`, and the key's revision."""

from collections import defaultdict
from collections.abc import Sequence

from ..common.calls import Call


def stale_reads(calls: Sequence[Call]) -> int:
    """Counts the reads that missed a write which was acknowledged before they began."""
    writes = defaultdict(list)
    for call in calls:
        if call.is_ok and call.ended is not None and call.result[0] == "applied":
            writes[call.key].append((call.ended, int(call.result[1])))
    return sum(
        any(ended < read.called and revision > int(read.result[1]) for ended, revision in writes[read.key])
        for read in calls
        if read.is_ok and read.kind == "get"
    )
