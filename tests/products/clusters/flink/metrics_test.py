"""Tests that the recorder's figures follow the simulator's definitions."""

import tempfile
import unittest
from pathlib import Path

from .history import History, last_election
from .metrics import (
    Record,
    count_lost,
    dataflow_metrics,
    longest_stall,
    pipeline_metrics,
)
from .plan import UNBOUNDED, Input, Job, Operator

MS = 1_000_000


def job(records):
    operators = (Operator("events", 1), Operator("counts", 1, is_keyed=True), Operator("out", 1))
    return Job(Input(0.1, records, 1, 1, 1365), operators, {})


class DataflowTest(unittest.TestCase):
    def test_a_replay_repeats_results_but_not_the_sum(self):
        reads = [(0, 0, 7, 1), (100, 1, 7, 1), (900, 1, 7, 1), (900, 2, 7, 1)]
        results = [(10, 0, 7, 1), (110, 1, 7, 2), (910, 1, 7, 2), (910, 2, 7, 3)]
        metrics = dataflow_metrics(job(3), reads, results, 5000, has_finished=True)
        self.assertEqual((metrics["results_repeated"], metrics["overcounted"], metrics["undercounted"]), (1, 0, 0))
        self.assertEqual((metrics["lag_ms_max"], metrics["latency_p99_ns"]), (800, 810 * MS))

    def test_lag_grows_while_the_source_is_down(self):
        metrics = dataflow_metrics(job(UNBOUNDED), [(0, 0, 7, 1), (100, 1, 7, 1)], [], 5000, has_finished=False)
        self.assertEqual(metrics, {"records_read": 2, "results": 0, "lag_ms_max": 4800})


class PipelineTest(unittest.TestCase):
    def test_a_stall_ends_with_a_delivery_or_when_nothing_waits(self):
        for waits, expected in (
            ([(10, 40), (60, 65)], 30),
            ([(10, 90), (20, 30), (25, 70)], 40),
            ([(10, 70), (20, None)], 60),
            ([(10, 20), (30, None)], 70),
        ):
            records = [Record(0, 0, sent, delivered=delivered) for sent, delivered in waits]
            self.assertEqual(longest_stall(records, 100), expected)

    def test_a_record_is_lost_if_it_was_overtaken_or_committed(self):
        records = [Record(0, 0, 0, offset, delivered=at) for offset, at in enumerate([None, 5, None, None])]
        self.assertEqual(count_lost(records[:2], ""), 1)
        self.assertEqual(count_lost(records, "false 2"), 1)
        self.assertEqual(count_lost(records, "true 3"), 2)
        self.assertIsNone(count_lost(records, "false 3"))
        self.assertIsNone(count_lost(records, ""))

    def test_a_delivery_after_the_end_is_in_flight_and_bounds_the_latency(self):
        sent, acks = [(0, 0, 1, 0), (100, 1, 1, 0)], [(1, 0, 0), (101, 1, 1)]
        metrics = pipeline_metrics(sent, acks, [(20, 0), (50, 0), (1200, 1)], 1000, "")
        self.assertEqual([metrics[name] for name in ("delivered", "duplicated", "lost")], [0, 1, 0])
        self.assertEqual((metrics["latency_p50_ns"], metrics["latency_p99_ns"]), (20 * MS, 900 * MS))


class HistoryTest(unittest.TestCase):
    LOG = """\
1970-01-01T00:00:00.500 INFO [] DefaultDispatcherRunner DefaultDispatcherRunner was granted leadership with leader id 1.
1970-01-01T00:00:01.200 INFO [a1] CheckpointCoordinator Triggering checkpoint 1 (type=Checkpoint) for job a1.
1970-01-01T00:00:02.000 INFO [a1] ExecutionGraph work (1/2) (x) switched from RUNNING to FAILED on worker1-1.
java.lang.IllegalStateException: poison record
\tat recorder.Work.fail(Work.java:1)
1970-01-01T00:00:02.001 INFO [a1] JobMaster 2 tasks will be restarted to recover the failed task x.
1970-01-01T00:00:02.002 INFO [a1] ExecutionGraph Job job0 (a1) switched from state RUNNING to RESTARTING.
1970-01-01T00:00:02.003 INFO [a1] JobMaster 2 tasks will be restarted to recover the failed task y.
1970-01-01T00:00:02.004 INFO [b2] JobMaster 2 tasks will be restarted to recover the failed task z.
1970-01-01T00:00:09.000 INFO [a1] ExecutionGraph Job job0 (a1) switched from state RESTARTING to RUNNING.
"""

    def test_it_reads_one_job_until_the_end_of_the_run(self):
        log = Path(self.enterContext(tempfile.TemporaryDirectory()), "coordinator1.log")
        log.write_text(self.LOG)
        history = History([log], "a1", 1000, 5000)
        self.assertEqual(history.states(), [(1002, "RESTARTING")])
        self.assertEqual((history.restarts(merges_failures=True), history.restarts(merges_failures=False)), (1, 2))
        self.assertEqual(history.task_errors(), {"IllegalStateException": 1})
        self.assertEqual(history.unfinished_checkpoint_ages_ms([]), [802])
        self.assertEqual(history.unfinished_checkpoint_ages_ms([100, 700]), [500])
        self.assertEqual(last_election(log), 500)
