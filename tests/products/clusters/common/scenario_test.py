"""Tests of scenario reading, and of the refusals that all products share."""

import tempfile
import unittest
from pathlib import Path
from random import Random

from .errors import Refusal
from .faults import Fault
from .scenario import Scenario
from .table import Table, parse_duration
from .workload import read_workload

HEAD = 'protocol = "test"\nduration = "10s"\n'


class ScenarioTest(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def read(self, text, name="scenario.toml"):
        (self.folder / name).write_text(text)
        return Scenario(self.folder / name)

    def test_durations(self):
        for text, seconds in {"150ms": 0.15, "1m30s": 90, "2min": 120, ".5s": 0.5, "1_500us": 0.0015}.items():
            self.assertAlmostEqual(parse_duration(text), seconds)
        for text in ("", "5", "-1s", "1s..2s", "exponential(1s)"):
            self.assertIsNone(parse_duration(text))

    def test_rates_and_sizes(self):
        table = Table({"a": "1k/s", "b": "5/10s", "c": "600/min", "d": "64KiB", "e": 7, "f": "0/s"})
        self.assertEqual([table.rate(key) for key in "abc"], [1000, 0.5, 10])
        self.assertEqual([table.size(key) for key in "de"], [65536, 7])
        self.assertRaisesRegex(Refusal, "positive rate", table.rate, "f")

    def test_settings_are_the_unread_keys_in_their_own_units(self):
        table = Table({"p": {"linger": {"ms": "1.5s"}, "on": True, "name": "5s", "taken": 1}})
        table.integer("p.taken")
        self.assertEqual(table.settings("p"), {"linger.ms": "1500", "on": "true", "name": "5s"})
        self.assertRaisesRegex(Refusal, "whole number", Table({"linger.ms": "1500us"}).settings)

    def test_extends_merges_tables_and_replaces_lists(self):
        self.read(HEAD + 'a.x = 1\na.y = 2\n[[fault]]\nat = "1s"\nkill = "n1"', "base.toml")
        scenario = self.read('extends = "base.toml"\n[a]\ny = 3\n[[fault]]\nat = "2s"\nfreeze = "n2"\nfor = "3s"')
        self.assertEqual(scenario.table.settings("a"), {"x": "1", "y": "3"})
        self.assertEqual(scenario.faults, (Fault("freeze", 2, (("n2",),), 3, grace=0),))
        scenario.check_all_applied()

    def test_bad_files_are_refused(self):
        for text, reason in {
            'extends = "scenario.toml"': "extends itself",
            'extends = "absent.toml"': "cannot read .*absent.toml",
            "protocol = ": "cannot read",
            'protocol = "test"': "`duration`: this key is required",
            'protocol = "test"\nduration = 10': "expected a fixed duration",
            HEAD + "seed = true": "expected an integer",
            HEAD + '[processor]\ncold_start = { mean = "1s" }': "not a table or a distribution",
        }.items():
            with self.subTest(text):
                self.assertRaisesRegex(Refusal, reason, self.read, text)

    def test_unread_keys_are_refused_by_name(self):
        scenario = self.read(HEAD + 'network.loss = 0.1\n[[fault]]\nat = "1s"\nkill = "n1"\nfor = "1s"')
        self.assertRaisesRegex(Refusal, r"`network.loss`, `fault\[0\].for`$", scenario.check_all_applied)

    def test_only_a_known_table_may_be_empty(self):
        self.read(HEAD + "[processor]").check_all_applied()
        self.assertRaisesRegex(Refusal, "`unknown`", self.read(HEAD + "[unknown]").check_all_applied)

    def test_unsupported_faults_are_refused(self):
        for text, reason in {
            'at = "1s"\ncrash = "n1"': "use `kill`",
            'at = "1s"\npause = "n1"': "use `freeze`",
            'every = "1s"\nkill = "n1"': "fixed times",
            'at = "1s"\nloss = 0.5': "found at, loss",
            'at = "1s"\nkill = "n1"\nstop = "n2"': "exactly one",
            'at = "10s"\nkill = "n1"': "before the end",
            'at = "1s"\npartition = [["n1"]]': "at least two",
        }.items():
            with self.subTest(text):
                self.assertRaisesRegex(Refusal, reason, self.read, f"{HEAD}[[fault]]\n{text}")

    def test_a_constant_workload_excludes_both_ends(self):
        scenario = self.read(HEAD + '[workload]\nrate = "2/s"\narrivals = "constant"\nstart = "1s"\nstop = "3s"')
        self.assertEqual([at for at, _ in read_workload(scenario).calls(Random(1))], [1.5, 2, 2.5])
