"""Tests of the translation of scenarios."""

import tempfile
import unittest
from pathlib import Path

from ..common.errors import Refusal
from ..common.scenario import Scenario
from .experiment import read

RECORDINGS = Path(__file__).resolve().parents[4] / "scenarios" / "validation" / "recordings"


class TranslationTest(unittest.TestCase):
    def read(self, base, text=""):
        path = Path(self.enterContext(tempfile.TemporaryDirectory()), "test.toml")
        path.write_text(f'extends = "{RECORDINGS / base}.toml"\n{text}')
        scenario = Scenario(path)
        experiment = read(scenario)
        scenario.check_all_applied()
        return experiment

    def test_settings_get_flinks_names(self):
        settings = self.read("flink-kill-attempts", 'dataflow.rpc_timeout = "2s"').settings["flink"]
        self.assertEqual(settings["pekko.ask.timeout"], "2000 ms")
        self.assertEqual(settings["restart-strategy.type"], "fixed-delay")
        self.assertEqual(settings["restart-strategy.fixed-delay.attempts"], "3")

    def test_each_chain_has_its_own_slots_without_slot_sharing(self):
        self.assertEqual(self.read("flink-kill").plan.job.slots, 2)
        self.assertEqual(self.read("flink-kill", "dataflow.slot_sharing = false").plan.job.slots, 4)

    def test_jobs_share_a_cluster_only_if_that_changes_nothing(self):
        kill = self.read("flink-kill")
        self.assertTrue(kill.can_share_cluster(self.read("flink-kill-exactly-once")))
        for text in ("dataflow.slots = 1", 'dataflow.heartbeat = "1s"', 'fault = [{ at = "12s", kill = "n1" }]'):
            self.assertFalse(kill.can_share_cluster(self.read("flink-kill", text)), text)

    def test_what_cannot_be_applied_is_refused(self):
        for base, text, cause in (
            ("flink-kill", "dataflow.credits = 2", "dataflow.credits"),
            ("flink-kill", 'dataflow.lease = "5s"', "dataflow.lease"),
            ("flink-kill", 'dataflow.operators.out.sink = "transactional"', "transactional"),
            ("flink-kill", 'dataflow.operators.out.from = ["events"]', "one source"),
            ("flink-kill", 'fault = [{ at = "1s", kill = "store1" }]', "store1"),
            ("flink-kill-exactly-once", 'pipeline.engine = "spark"', "spark"),
            ("flink-kill-exactly-once", "cluster.brokers = 3", "one broker"),
            ("flink-kill-exactly-once", 'pipeline.job.window = "1s"', "pipeline.job.window"),
        ):
            with self.subTest(text), self.assertRaisesRegex(Refusal, cause):
                self.read(base, text)
