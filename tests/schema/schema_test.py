"""Checks scenario.schema.json with an independent validator. Needs the jsonschema package."""

import json
import tomllib
import unittest
from pathlib import Path

from jsonschema import Draft202012Validator

ROOT = Path(__file__).resolve().parents[2]
SCHEMA = json.loads((ROOT / "scenario.schema.json").read_text(encoding="utf-8"))
MINIMAL = "protocol = 'raft'\nduration = '1s'\n"


def errors(scenario: str) -> list[str]:
    found = Draft202012Validator(SCHEMA).iter_errors(tomllib.loads(scenario))
    return [f"{error.json_path}: {error.message}" for error in found]


class SchemaTest(unittest.TestCase):
    def test_schema_is_valid(self) -> None:
        Draft202012Validator.check_schema(SCHEMA)

    def test_bundled_scenarios_are_valid(self) -> None:
        files = [
            file
            for file in (ROOT / "scenarios").glob("*/**/*.toml")
            if file.relative_to(ROOT).parts[1] not in ("exercises", "gallery", "tests")
            and not file.name.endswith(".expect.toml")
        ]
        self.assertGreater(len(files), 100)
        for file in files:
            self.assertEqual(errors(file.read_text(encoding="utf-8")), [], file)

    def test_value_syntax(self) -> None:
        for key, valid, invalid in [
            ("raft.heartbeat", ["1m30s", "2min", ".5s", "5e-05s"], "1m30"),
            ("workload.rate", ["1_000/s", "1k/s", "600/min", "5/10s", "9 rps"], "500"),
            ("workload.rate = '1/s'\nworkload.mix.get", ["80%"], "most"),
            ("network.loss", ["5%", ".5 %"], "often"),
            ("network.bandwidth", ["100Mbps", "1.5 MiB/s"], "100mbps"),
        ]:
            for value in valid:
                self.assertEqual(errors(f"{MINIMAL}{key} = '{value}'"), [])
            self.assertTrue(errors(f"{MINIMAL}{key} = '{invalid}'"), invalid)

    def test_invalid_scenarios_are_rejected(self) -> None:
        for scenario in [
            "duration = '1s'",
            "duration = '1s'\nmatrix.'network.loss' = [0, 1]",
            MINIMAL + "[topology]",
            MINIMAL + "workload.keys = 3",
            MINIMAL + "network.loss = 2",
            "extends = 'base.toml'\nnetwork.los = 0.1",
        ]:
            self.assertTrue(errors(scenario), scenario)


if __name__ == "__main__":
    unittest.main()
