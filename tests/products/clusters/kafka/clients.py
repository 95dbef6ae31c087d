"""The producers and consumers of one scenario."""

from collections.abc import Iterator
from dataclasses import replace
from random import Random

from ..common.faults import NETWORK_KINDS, Fault
from ..common.scenario import Scenario
from .agent import Agent
from .cluster import KafkaCluster, write_properties
from .metrics import ClientEvent
from .placement import coordinated_by
from .plan import Plan

# The simulator's group has this ID, which selects its coordinator.
GROUP = 1


def client_targets(plan: Plan) -> dict[str, list[str]]:
    """The nodes of each name that selects clients."""
    nodes = {node: [node] for node in plan.producers + plan.consumers}
    return nodes | {"producers": plan.producers, "consumers": plan.consumers}


def is_private(fault: Fault, plan: Plan) -> bool:
    """Whether a fault leaves the other scenarios on the cluster unaffected."""
    return fault.kind not in NETWORK_KINDS and set(fault.names) <= set(client_targets(plan))


class Clients:
    """Topics, groups and hosts get the scenario's `prefix`, because several scenarios can share a cluster.

    Clients that no fault touches are threads of the cluster's agent. Any other has a host, and one JVM per
    life, which is started and warmed up before the run.
    """

    def __init__(self, cluster: KafkaCluster, scenario: Scenario, plan: Plan, prefix: str) -> None:
        self.scenario, self.plan, self.prefix = scenario, plan, prefix
        self.nodes = plan.producers + plan.consumers
        self._cluster = cluster
        self._folder = cluster.sandbox.folder / prefix
        self._lives = dict.fromkeys(self.nodes, 0)
        self._spares: dict[str, list[Agent]] = {}

    def private_faults(self) -> list[Fault]:
        faults = (fault for fault in self.scenario.faults if is_private(fault, self.plan))
        return [replace(fault, groups=(tuple(self.prefix + name for name in fault.names),)) for fault in faults]

    def starts_late(self, node: str) -> bool:
        """Whether the node is killed at 0 s, which is how a scenario adds a client later."""
        return any(fault.at == 0 and fault.kind in ("kill", "stop") for fault in self._faults(node))

    def prepare(self, run: int) -> list[Agent]:
        """Writes the workload, and returns the JVMs that it started."""
        self._folder.mkdir()
        self._write_records(Random(f"{self.scenario.seed} {run}"))
        for node in self.nodes:
            faults = self._faults(node)
            if len(faults) > self.starts_late(node):
                restarts = sum(
                    fault.kind == "restart"
                    or (fault.lasts is not None and fault.kind not in ("freeze", *NETWORK_KINDS))
                    for fault in faults
                )
                self._cluster.sandbox.address(self.prefix + node)
                self._spares[node] = [self._spawn(node) for _ in range(restarts + (not self.starts_late(node)))]
        return [agent for agents in self._spares.values() for agent in agents]

    def start(self, node: str, zero_ns: int, since: float) -> None:
        """Starts a client. A producer skips the calls before `since`, when it was down."""
        agent = self._cluster.agent
        if node in self._spares:
            agent = self._spares[node].pop()
            self._cluster.sandbox.nodes[self.prefix + node] = agent.process
        self._lives[node] += 1
        stem = self._folder / f"{node}.{self._lives[node]}"
        application = {
            **self.plan.application,
            "zero_ns": zero_ns,
            "since_ns": round(since * 1e9),
            "events": f"{stem}.events",
            "records": self._folder / f"{node}.records",
            "topics": ",".join(self.prefix + topic.name for topic in self.plan.topics),
        }
        settings = {
            "bootstrap.servers": self._cluster.bootstrap,
            "client.id": self.prefix + node,
            **(self._producer_settings(node) if node in self.plan.producers else self._consumer_settings(node)),
        }
        agent.ask(
            "produce" if node in self.plan.producers else "consume",
            write_properties(stem.with_name(stem.name + ".client"), settings),
            write_properties(stem.with_name(stem.name + ".application"), application),
        )

    def events(self) -> Iterator[ClientEvent]:
        for path in self._folder.glob("*.events"):
            # A killed process may leave an incomplete last line.
            for line in path.read_text().split("\n")[:-1]:
                at, kind, *words = line.split()
                yield ClientEvent(int(at), path.name.partition(".")[0], kind, tuple(words))

    def _faults(self, node: str) -> list[Fault]:
        targets = client_targets(self.plan)
        return [fault for fault in self.scenario.faults if any(node in targets.get(name, ()) for name in fault.names)]

    def _spawn(self, node: str) -> Agent:
        command = self._cluster.release.command("agent", "Agent", self._cluster.bootstrap)
        return Agent(self._cluster.sandbox.spawn(self.prefix + node, command, self.prefix + node, piped=True))

    def _write_records(self, random: Random) -> None:
        """Calls go to the producers, and to the topics, in turn."""
        plan = self.plan
        lines: dict[str, list[str]] = {node: [] for node in plan.producers}
        for call, (at, key) in enumerate(plan.workload.calls(random)):
            topic = plan.topics[call % len(plan.topics)]
            for index in range(plan.records_per_call):
                record = call * plan.records_per_call + index
                lines[plan.producers[call % len(plan.producers)]].append(
                    f"{round(at * 1e9)} {record} {key + index} {self.prefix}{topic.name} {len(topic.replicas)}\n"
                )
        for node, own in lines.items():
            (self._folder / f"{node}.records").write_text("".join(own))

    def _producer_settings(self, node: str) -> dict[str, str]:
        settings, servers = dict(self.plan.producer_settings), self.plan.servers
        if "transactional.id" in settings:
            # The simulator uses the node's position in the whole cluster as the ID.
            position = len(self._cluster.nodes) + self.plan.producers.index(node)
            partitions = int(servers.settings["transaction.state.log.num.partitions"])
            settings["transactional.id"] = coordinated_by(self.prefix + node, position, partitions)
        return settings

    def _consumer_settings(self, node: str) -> dict[str, str]:
        settings = dict(self.plan.consumer_settings)
        partitions = int(self.plan.servers.settings["offsets.topic.num.partitions"])
        settings["group.id"] = coordinated_by(self.prefix + "group", GROUP, partitions)
        if "group.instance.id" in settings:
            settings["group.instance.id"] = node
        return settings
