"""The recorder's entry point for the `hadoop` protocol."""

import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Self

from ..common import java
from ..common.errors import Refusal
from ..common.experiment import Experiment, Run
from ..common.sandbox import Sandbox
from ..common.scenario import Scenario
from .plan import Plan
from .release import ARTIFACTS, VERSION, Release
from .run import HdfsRun


class HdfsExperiment(Experiment):
    _release: Release

    def __init__(self, scenario: Scenario) -> None:
        self.scenario = scenario
        self.plan = Plan(scenario)
        self.product = f"HDFS {VERSION}"
        self.versions = java.versions(ARTIFACTS)
        self.settings = {
            "server": self.plan.servers.settings,
            "client": self.plan.client_settings,
            "append": self.plan.append,
        }

    def can_share_cluster(self, other: Self) -> bool:
        return self._cluster_key() == other._cluster_key()

    def install(self, cache: Path) -> None:
        self._release = Release(cache)
        self.check_setting_names(self._release.setting_names())
        if not self._release.archive.exists():
            create_archive(self._release)

    @classmethod
    def run(cls, batch: Sequence[Self], sandbox: Sandbox, number: int) -> list[Run]:
        return HdfsRun(sandbox, batch[0]._release, batch[0].scenario, [each.plan for each in batch], number).execute()

    def check_setting_names(self, known: set[str]) -> None:
        settings = self.plan.servers.settings | self.plan.client_settings
        if unknown := [f"`hadoop.{key}`" for key in settings if key not in known]:
            raise Refusal(f"{self.scenario.path}: {self.product} has no setting {', '.join(unknown)}")

    def _cluster_key(self) -> object:
        scenario, plan = self.scenario, self.plan
        # Re-replication covers the blocks of all files, and links are shared.
        is_alone = plan.has_client_hosts or plan.servers.dead_interval() < scenario.duration
        return plan.servers, scenario.duration, scenario.faults, is_alone and scenario.path


def read(scenario: Scenario) -> Experiment:
    return HdfsExperiment(scenario)


def create_archive(release: Release) -> None:
    """Runs a short scenario, and archives the classes that its processes loaded, for faster starts."""
    print(f"creating a class data archive for HDFS {VERSION}", file=sys.stderr)
    scenario = Scenario(Path(__file__).with_name("training.toml"))
    with Sandbox() as sandbox:
        HdfsRun(sandbox, release, scenario, [Plan(scenario)], 0).execute()
        release.create_archive(sorted(sandbox.folder.glob("*.classes")))
