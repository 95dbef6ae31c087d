"""The recorder's entry point for the `zookeeper` protocol."""

from collections.abc import Sequence
from pathlib import Path
from typing import Self

from ..common import calls, java
from ..common.experiment import Experiment, Run
from ..common.sandbox import Sandbox
from ..common.scenario import Scenario
from .ensemble import BASE_SETTINGS
from .plan import RELEASE, Plan
from .run import ZooKeeperRun

ARTIFACTS = (
    f"org.apache.zookeeper:zookeeper:{RELEASE}",
    # The server needs these two, but does not declare them as dependencies.
    "io.dropwizard.metrics:metrics-core:4.1.12.1",
    "org.xerial.snappy:snappy-java:1.1.10.5",
    "org.slf4j:slf4j-api:1.7.36",
    "org.slf4j:slf4j-simple:1.7.36",
)


class ZooKeeperExperiment(Experiment):
    _jars: list[Path]

    def __init__(self, scenario: Scenario) -> None:
        self.scenario = scenario
        self.plan = Plan(scenario)
        self.product = f"ZooKeeper {RELEASE}"
        self.versions = java.versions(ARTIFACTS[:1])
        self.settings = {"server": BASE_SETTINGS | self.plan.server_settings, "client": self.plan.client_settings}

    def install(self, cache: Path) -> None:
        jars = [jar for jar in java.fetch(cache, ARTIFACTS) if not jar.name.startswith("logback")]
        self._jars = [*jars, java.compile_jar(cache, Path(__file__).with_name("java"), jars, calls.DRIVER)]

    @classmethod
    def run(cls, batch: Sequence[Self], sandbox: Sandbox, number: int) -> list[Run]:
        (only,) = batch
        return [ZooKeeperRun(sandbox, only._jars, only.scenario, only.plan, number).execute()]


def read(scenario: Scenario) -> Experiment:
    return ZooKeeperExperiment(scenario)
