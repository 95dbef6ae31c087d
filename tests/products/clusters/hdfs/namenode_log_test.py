"""Tests of the metrics that come from the NameNodes' logs."""

import tempfile
import unittest
from pathlib import Path

from .namenode_log import NameNodeLog, repair_metrics

START = ["0 state starting true 0 0 0", "5 state active false 4 9 0", "8 state active false 4 0 0"]
DEATH = ["20 dead 31000", "20 state active false 3 18 0", "30 state active false 3 7 0"]


class NameNodeLogTest(unittest.TestCase):
    def log(self, *lines, end=100):
        path = Path(self.enterContext(tempfile.TemporaryDirectory()), "states.log")
        path.write_text("".join(f"{line}\n" for line in lines) + "99 sta")
        return NameNodeLog(path, end)

    def metrics(self, *lines, end=100):
        return repair_metrics([self.log(*START, *lines, end=end)], 10)

    def test_a_repair_lasts_until_no_block_is_under_replicated(self):
        self.assertEqual(
            self.metrics(*DEATH, "45 state active false 3 0 0"),
            {
                "dead_datanodes": 1,
                "dead_after_ns": 31 * 10**9,
                "under_replicated_blocks_max": 18,
                "missing_blocks_max": 0,
                "re_replication_ns": 25,
            },
        )

    def test_an_unfinished_repair_has_no_time(self):
        repaired = "45 state active false 3 0 0"
        self.assertNotIn("re_replication_ns", self.metrics(*DEATH, repaired, end=45))
        self.assertNotIn("re_replication_ns", self.metrics(*DEATH, repaired, "50 state active false 2 3 0"))

    def test_losing_the_last_replica_is_not_a_repair(self):
        metrics = self.metrics(*DEATH, "45 state active false 2 0 7")
        self.assertEqual((metrics["missing_blocks_max"], metrics.get("re_replication_ns")), (7, None))

    def test_blocks_that_await_a_report_in_safe_mode_are_not_missing(self):
        self.assertEqual(self.metrics(*DEATH, "40 state active true 0 0 24")["missing_blocks_max"], 0)

    def test_without_a_dead_datanode_only_that_is_measured(self):
        self.assertEqual(self.metrics("20 state active false 4 1 0"), {"dead_datanodes": 0})

    def test_only_a_change_of_role_is_an_activation(self):
        log = self.log(
            *START, "20 state starting true 0 0 0", "25 state standby true 0 0 0", "30 state active true 4 0 0"
        )
        self.assertEqual(log.activations(), [5, 30])
