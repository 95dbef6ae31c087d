"""Tests of the metrics of Cassandra runs."""

import unittest

from ..common.calls import Call, Note
from .cluster import parse_events
from .metrics import client_metrics, server_metrics

SECOND = 10**9


def write(called, ended, result="applied", kind="put", key=0, precision="exact"):
    """A write whose timestamp is the time of its call, in microseconds."""
    call = Call(called * SECOND, ended * SECOND, result in ("applied", "rejected"), (result,), called, kind, key)
    return call, Note(call.called, ("timestamp", str(called), str(called * 10**6), precision))


def staleness(writes, called, seen):
    """The number of stale reads and their age in seconds, for a read that returns the write called at `seen`."""
    result = "empty" if seen is None else str(seen * 10**6)
    read = Call(called * SECOND, (called + 1) * SECOND, True, (result,), 99, "get")
    metrics = client_metrics([read, *(call for call, _ in writes)], [note for _, note in writes])
    return metrics["stale_reads"], metrics["longest_staleness_ns"] // SECOND


class MetricsTest(unittest.TestCase):
    def test_a_stale_read_is_as_old_as_the_first_write_that_it_missed(self):
        writes = [write(1, 2), write(3, 4), write(5, 6)]
        self.assertEqual([staleness(writes, 10, seen) for seen in (None, 1, 3, 5)], [(1, 8), (1, 6), (1, 4), (0, 0)])

    def test_only_acknowledged_writes_to_the_key_can_be_missed(self):
        for other in (write(3, 11), write(3, 4, "WriteTimeoutException"), write(3, 4, "rejected"), write(3, 4, key=1)):
            self.assertEqual(staleness([write(1, 2), other], 10, 1), (0, 0))

    def test_timestamps_order_overlapping_writes(self):
        self.assertEqual(staleness([write(1, 6), write(2, 3)], 10, 2), (0, 0))
        self.assertEqual(staleness([write(1, 6), write(2, 3)], 10, 1), (1, 7))

    def test_only_a_newer_delete_explains_an_empty_read(self):
        for delete, expected in (
            (write(5, 6, kind="delete"), (0, 0)),
            (write(5, 7, "WriteTimeoutException", "delete"), (0, 0)),
            (write(1, 5, kind="delete", precision="earliest"), (0, 0)),
            (write(1, 5, kind="delete"), (1, 6)),
            (write(12, 13, kind="delete"), (1, 6)),
        ):
            self.assertEqual(staleness([write(3, 4), delete], 10, None), expected)
        self.assertEqual(staleness([write(3, 4), write(5, 6, kind="delete")], 10, 3), (1, 4))

    def test_errors_are_counted_by_type(self):
        names = ["UnavailableException", "UnavailableException", "DriverTimeoutException", "ReadTimeoutException"]
        calls = [Call(0, 1, False, (name,), kind="get") for name in names]
        self.assertEqual(client_metrics(calls, []), {"unavailables": 2, "client_timeouts": 1})

    def test_server_events(self):
        events = parse_events(
            "1 timeouts t0 1\n2 timeouts t1 1\n3 convicted a 18500\n4 up a 1\n5 shutdown a 0\n"
            "6 hints_stored - 3\n7 hints_stored - 4\n8 hints_delivered - 5\n9 hints_deliv"
        )
        shared = {"timeouts": 1, "marked_down": 2, "detection_ms_max": 18500}
        self.assertEqual(server_metrics(events, "t0", False), shared)
        self.assertEqual(server_metrics(events, "t0", True), shared | {"hints_stored": 7, "hints_delivered": 5})
        self.assertEqual(server_metrics(events[3:5], "t0", False), {"timeouts": 0, "marked_down": 1})
