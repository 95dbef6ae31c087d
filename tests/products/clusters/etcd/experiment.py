"""The recorder's entry point for the `raft` protocol."""

from collections.abc import Sequence
from pathlib import Path
from typing import Self

from ..common.experiment import Experiment, Run
from ..common.sandbox import Sandbox
from ..common.scenario import Scenario
from . import release
from .plan import Plan
from .run import EtcdRun


class EtcdExperiment(Experiment):
    _programs: release.Programs

    def __init__(self, scenario: Scenario) -> None:
        self.scenario = scenario
        self.plan = plan = Plan(scenario)
        self.product = f"etcd {plan.release}"
        self.versions = {"server": plan.release, "client": release.MODULE_RELEASE}
        self.settings = {"server": plan.server_flags, "client": {"endpoints": plan.balancing, **plan.client_flags}}

    def install(self, cache: Path) -> None:
        self._programs = release.install(cache, self.plan.release)

    @classmethod
    def run(cls, batch: Sequence[Self], sandbox: Sandbox, number: int) -> list[Run]:
        (only,) = batch
        return [EtcdRun(sandbox, only._programs, only.scenario, only.plan, number).execute()]


def read(scenario: Scenario) -> Experiment:
    return EtcdExperiment(scenario)
