"""Tests of the metrics, on short event lists. Times are in seconds, and the run ends at 100."""

import unittest

from .metrics import ClientEvent, PartitionLog, Wait, longest_stall, measure

SECOND = 10**9


def metrics(script, log=None, exits=None):
    """Each event is `TIME NODE KIND WORDS...`, and there is one partition, `t-0`."""
    lines = [line.split() for line in script.split(";")]
    events = [ClientEvent(round(float(at) * SECOND), node, kind, tuple(rest)) for at, node, kind, *rest in lines]
    times = {node: [at * SECOND] for node, at in (exits or {}).items()}
    result = measure(events, {"t-0": log or PartitionLog()}, times, 100 * SECOND).metrics
    return {name: value / SECOND if name == "stall_ns" else value for name, value in result.items() if value}


def written(at, number, offset):
    return f"{at} p created {number} t-0; {at} p sent {number} t-0 {offset}; {at} p acknowledged {number}"


class MetricsTest(unittest.TestCase):
    def test_stalls_match_the_simulators_own_test(self):
        for waits, longest in [
            ([(10, 40, True), (60, 65, True)], 30),
            ([(10, 90, True), (20, 30, True), (25, 70, True)], 40),
            ([(30, 50, True), (10, 20, False), (15, 35, False)], 40),
            ([(10, 20, False), (30, 45, False)], 15),
            ([(10, 70, True), (20, 100, False)], 60),
        ]:
            self.assertEqual(longest_stall(Wait(*wait) for wait in waits), longest)

    def test_a_record_is_duplicated_once_however_often_it_repeats(self):
        script = written(1, 0, 0) + "; 3 c processed 0 t-0 0; 4 c processed 0 t-0 0; 5 c processed 0 t-0 1"
        expected = {"records_delivered": 1, "records_duplicated": 1, "stall_ns": 2}
        self.assertEqual(metrics(script, PartitionLog(0, {0: 1})), expected)

    def test_a_failed_send_counts_only_if_it_was_not_delivered(self):
        script = "1 p created 0 t-0; 5 p failed 0"
        self.assertEqual(metrics(script), {"records_failed": 1, "stall_ns": 4})
        self.assertEqual(metrics(script + "; 7 c processed 0 t-0 0"), {"records_delivered": 1, "stall_ns": 6})

    def test_a_truncated_record_waits_until_the_election(self):
        log = PartitionLog(elections=[(0, 0), (9 * SECOND, 0)])
        expected = {"records_lost": 1, "records_missing_from_log": 1, "stall_ns": 8}
        self.assertEqual(metrics(written(1, 0, 0), log), expected)

    def test_a_delivered_record_can_be_missing_without_being_lost(self):
        expected = {"records_delivered": 1, "records_missing_from_log": 1, "stall_ns": 1}
        self.assertEqual(metrics(written(1, 0, 0) + "; 2 c processed 0 t-0 0"), expected)

    def test_an_unread_record_is_in_flight_until_the_group_passes_it(self):
        log = PartitionLog(0, {0: 0})
        self.assertEqual(metrics(written(1, 0, 0), log), {"records_in_flight": 1, "stall_ns": 99})
        self.assertEqual(metrics(written(1, 0, 0) + "; 6 c committed t-0 1", log), {"records_lost": 1, "stall_ns": 5})

    def test_a_commit_before_processing_loses_records_only_if_the_consumer_dies(self):
        script = f"{written(1, 0, 0)}; {written(1, 1, 1)}; 2 c committed t-0 2; 3 c processed 0 t-0 0"
        log = PartitionLog(0, {0: 0, 1: 1})
        self.assertNotIn("records_lost", metrics(script, log))
        self.assertEqual(metrics(script, log, {"c": 4})["records_lost"], 1)

    def test_an_unconfirmed_record_may_still_be_in_transit(self):
        self.assertEqual(metrics(written(98, 0, -1)), {"records_lost": 1, "records_missing_from_log": 1})
        self.assertEqual(metrics(written(99.5, 0, -1)), {"records_in_flight": 1, "stall_ns": 0.5})

    def test_a_producers_restart_fails_its_pending_records(self):
        script = "1 p created 0 t-0"
        self.assertEqual(metrics(script, exits={"p": 3}), {"records_in_flight": 1, "stall_ns": 2})
        self.assertEqual(metrics(script + "; 9 p started", exits={"p": 3}), {"records_failed": 1, "stall_ns": 2})

    def test_retention_loses_records_that_are_not_missing(self):
        self.assertEqual(metrics(written(1, 0, 0), PartitionLog(start=1)), {"records_lost": 1})

    def test_events_after_the_end_are_ignored(self):
        self.assertEqual(metrics("99 p created 0 t-0; 101 p failed 0"), {"records_in_flight": 1, "stall_ns": 1})
