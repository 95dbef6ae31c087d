"""The recorder's entry point for the `kafka` protocol."""

import shutil
import sys
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Self

from ..common import java
from ..common.errors import Failure, Refusal
from ..common.experiment import Experiment, Run
from ..common.interruption import uninterrupted
from ..common.sandbox import Sandbox
from ..common.scenario import Scenario
from .clients import Clients, client_targets, is_private
from .cluster import BASE_SETTINGS, KafkaCluster
from .plan import read_plan
from .release import Release, artifacts
from .run import KafkaRun

REPLICA_TARGETS = ("leader", "follower", "followers")


class KafkaExperiment(Experiment):
    _release: Release

    def __init__(self, scenario: Scenario) -> None:
        self.scenario = scenario
        self.plan = plan = read_plan(scenario)
        self.product = f"Kafka {plan.servers.release}"
        self.versions = java.versions(artifacts(plan.servers.release)[:1])
        self.settings = {
            "broker": BASE_SETTINGS | plan.servers.settings,
            **({"features": plan.servers.features} if plan.servers.features else {}),
            "topics": {topic.name: {"replicas": topic.replicas, **topic.settings} for topic in plan.topics},
            "producer": plan.producer_settings,
            "consumer": plan.consumer_settings,
        }
        self._check_faults()

    def can_share_cluster(self, other: Self) -> bool:
        return self._cluster_key() == other._cluster_key()

    def install(self, cache: Path) -> None:
        self._release = Release(cache, self.plan.servers.release)
        self.check_setting_names(self._release.setting_names())
        if not all(archive.exists() for archive in self._release.archives.values()):
            create_archives(self._release, self.plan.servers.release)

    @classmethod
    def run(cls, batch: Sequence[Self], sandbox: Sandbox, number: int) -> list[Run]:
        cluster = KafkaCluster(sandbox, batch[0]._release, batch[0].plan.servers, {})
        run = KafkaRun(cluster, [Clients(cluster, e.scenario, e.plan, f"s{i}-") for i, e in enumerate(batch)], number)
        run.execute()
        return run.results()

    def check_setting_names(self, known: set[str]) -> None:
        plan = self.plan
        tables = [
            ("broker", plan.servers.settings),
            ("producer", plan.producer_settings),
            ("consumer", plan.consumer_settings),
            *(("topic", topic.settings) for topic in plan.topics),
        ]
        if unknown := [
            f"`kafka.{name}.{key}`" for name, keys in tables for key in keys if f"{name}.{key}" not in known
        ]:
            raise Refusal(f"{self.scenario.path}: {self.product} has no setting {', '.join(unknown)}")

    def _cluster_key(self) -> object:
        faults = [fault for fault in self.scenario.faults if not is_private(fault, self.plan)]
        follows_replicas = any(name in REPLICA_TARGETS for fault in faults for name in fault.names)
        return (
            self.plan.servers,
            self.scenario.duration,
            faults,
            follows_replicas and self.plan.topics[0].replicas[0],
            # A throttle applies to whole brokers, so a reassignment gets a cluster of its own.
            self.plan.reassignments and self.scenario.path,
        )

    def _check_faults(self) -> None:
        scenario, plan = self.scenario, self.plan
        if not plan.producers:
            raise scenario.table.refusal("cluster.producers", "the workload needs a producer")
        dynamic = ["active-controller", *(REPLICA_TARGETS[:1] if plan.reassignments else REPLICA_TARGETS)]
        servers = [*plan.servers.brokers, *plan.servers.controllers, "brokers", "controllers", *dynamic]
        scenario.check_targets([*servers, *client_targets(plan)])
        for index, fault in enumerate(scenario.faults):
            rolls_consumers = fault.kind == "rolling_restart" and any(n.startswith("consumer") for n in fault.names)
            if rolls_consumers and fault.wait_for_health:
                raise Refusal(f"`fault[{index}]`: consumers have no health check here; set `wait_for_health = false`")
            returns = fault.lasts is not None or any(other.kind == "restart" for other in scenario.faults)
            loses_cache = fault.kind == "power_off" and returns and not is_private(fault, plan)
            if loses_cache and not scenario.table.has("kafka.writeback"):
                raise Refusal(f'`fault[{index}]`: the real page cache survives a restart; set `kafka.writeback = "0s"`')


def read(scenario: Scenario) -> Experiment:
    return KafkaExperiment(scenario)


def create_archives(release: Release, version: str) -> None:
    """Runs a short scenario, after which one JVM of each kind archives its classes for faster starts."""
    print(f"creating class data archives for Kafka {version}", file=sys.stderr)
    scenario = Scenario(Path(__file__).with_name("training.toml"))
    plan = read_plan(scenario)
    plans = [plan]
    if not version.startswith("3."):
        plans.append(replace(plan, consumer_settings=plan.consumer_settings | {"group.protocol": "consumer"}))
    trainees = {"broker": "n2", "controller": "controller1", "agent": "agent"}
    trainees = {kind: node for kind, node in trainees.items() if not release.archives[kind].exists()}
    with Sandbox() as sandbox:
        options = {node: [f"-XX:ArchiveClassesAtExit={kind}.jsa"] for kind, node in trainees.items()}
        cluster = KafkaCluster(sandbox, release, plan.servers, options)
        KafkaRun(cluster, [Clients(cluster, scenario, each, f"s{i}-") for i, each in enumerate(plans)], 0).execute()
        for kind in filter(trainees.__contains__, ("agent", "broker", "controller")):
            process = cluster.agent.process if kind == "agent" else sandbox.nodes[trainees[kind]]
            process.terminate()
            process.wait()
            if not (sandbox.folder / f"{kind}.jsa").exists():
                raise Failure(f"the JVM wrote no class data archive for the {kind}")
            with uninterrupted():
                shutil.move(sandbox.folder / f"{kind}.jsa", release.archives[kind])
