"""The recorder's entry point for the `cassandra` protocol."""

import shutil
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Self

from ..common import java
from ..common.errors import Failure, Refusal
from ..common.experiment import Experiment, Run
from ..common.faults import NETWORK_KINDS
from ..common.interruption import uninterrupted
from ..common.sandbox import Sandbox
from ..common.scenario import Scenario
from .cluster import BASE_SETTINGS, CLIENTS, CassandraCluster
from .plan import read_plan
from .release import DRIVER, SERVER, Release
from .run import CassandraRun

# These apply to the hints of all tables together.
HINT_LIMITS = {"max_hint_window", "hinted_handoff_throttle"}


class CassandraExperiment(Experiment):
    _release: Release

    def __init__(self, scenario: Scenario) -> None:
        self.scenario = scenario
        self.plan = plan = read_plan(scenario)
        self.versions = java.versions([SERVER[0], DRIVER[0]])
        self.product = f"Cassandra {self.versions['cassandra-all']}"
        self.settings = {
            "server": BASE_SETTINGS | plan.servers.yaml | plan.servers.properties,
            "table": {"replication_factor": plan.replication_factor, **plan.table_options},
            "driver": plan.driver,
            "statements": {"read": plan.read_level, "write": plan.write_level, "pinned": plan.is_pinned},
        }
        self._check_faults()

    def can_share_cluster(self, other: Self) -> bool:
        return self._cluster_key() == other._cluster_key()

    def install(self, cache: Path) -> None:
        self._release = Release(cache)
        if not all(archive.exists() for archive in self._release.archives.values()):
            create_archives(self._release)

    @classmethod
    def run(cls, batch: Sequence[Self], sandbox: Sandbox, number: int) -> list[Run]:
        cluster = CassandraCluster(sandbox, batch[0]._release, batch[0].plan.servers, {})
        run = CassandraRun(cluster, [experiment.plan for experiment in batch], number)
        run.execute(batch[0].scenario)
        return run.results()

    def _cluster_key(self) -> object:
        servers, scenario = self.plan.servers, self.scenario
        return servers, scenario.duration, scenario.faults, bool(HINT_LIMITS & servers.yaml.keys()) and scenario.path

    def _check_faults(self) -> None:
        faults = self.scenario.faults
        self.scenario.check_targets([*self.plan.servers.nodes, "servers", CLIENTS])
        for index, fault in enumerate(faults):
            if CLIENTS in fault.names and fault.kind not in NETWORK_KINDS:
                raise Refusal(f"`fault[{index}]`: only a network fault can target the clients")
            returns = fault.lasts is not None or any(other.kind == "restart" for other in faults)
            if fault.kind == "power_off" and returns and self.plan.servers.yaml["commitlog_sync"] == "periodic":
                raise Refusal(f"`fault[{index}]`: the real page cache survives a restart; use the `batch` commit log")


def read(scenario: Scenario) -> Experiment:
    return CassandraExperiment(scenario)


def create_archives(release: Release) -> None:
    """Runs a short scenario, after which the clients and a server archive their classes for faster starts."""
    print("creating class data archives for Cassandra", file=sys.stderr)
    scenario = Scenario(Path(__file__).with_name("training.toml"))
    plan = read_plan(scenario)
    hosts = {
        kind: host for kind, host in (("client", CLIENTS), ("server", "n2")) if not release.archives[kind].exists()
    }
    with Sandbox() as sandbox:
        options = {host: [f"-XX:ArchiveClassesAtExit={kind}.jsa"] for kind, host in hosts.items()}
        CassandraRun(CassandraCluster(sandbox, release, plan.servers, options), [plan], 0).execute(scenario)
        for host in hosts.values():
            sandbox.nodes[host].terminate()
        for kind, host in hosts.items():
            sandbox.nodes[host].wait()
            if not (sandbox.folder / f"{kind}.jsa").exists():
                raise Failure(f"the JVM wrote no class data archive for the {kind}")
            with uninterrupted():
                shutil.move(sandbox.folder / f"{kind}.jsa", release.archives[kind])
