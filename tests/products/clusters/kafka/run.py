"""One run of one or more scenarios on a cluster."""

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial

from ..common.errors import Failure
from ..common.experiment import Run
from ..common.schedule import Schedule
from . import server_log
from .clients import Clients, client_targets, is_private
from .cluster import KafkaCluster, join
from .metrics import PartitionLog, measure
from .plan import Topic
from .reassignment import Reassigner


class KafkaRun:
    """Creating one starts the cluster and then the clock. It is the schedule's `Cluster`."""

    def __init__(self, cluster: KafkaCluster, batch: Sequence[Clients], number: int) -> None:
        self._cluster, self._batch = cluster, batch
        self._owners = {clients.prefix + node: (clients, node) for clients in batch for node in clients.nodes}
        cluster.start([replace(t, name=clients.prefix + t.name) for clients in batch for t in clients.plan.topics])
        spares = [agent for clients in batch for agent in clients.prepare(number)]
        with ThreadPoolExecutor() as threads:
            list(threads.map(lambda agent: agent.ask("warm", 1), spares))
        self._schedule = Schedule(cluster.sandbox, self)
        self._reassigner = Reassigner(cluster.agent, self._schedule)

    def execute(self) -> None:
        first, schedule = self._batch[0], self._schedule
        faults = [fault for fault in first.scenario.faults if not is_private(fault, first.plan)]
        for clients in self._batch:
            faults += clients.private_faults()
            for node in clients.nodes:
                if not clients.starts_late(node):
                    schedule.at(0, partial(clients.start, node, schedule.zero_ns, 0))
            for topic in clients.plan.topics:
                if topic.grow_at is not None:
                    schedule.at(topic.grow_at, partial(self._grow, clients.prefix, topic))
            for move in clients.plan.reassignments:
                schedule.at(
                    move.at, partial(self._reassigner.execute, replace(move, topic=clients.prefix + move.topic))
                )
        schedule.run(faults, first.scenario.duration)

    def results(self) -> list[Run]:
        """Kills the nodes, so that the logs no longer change, and measures each scenario."""
        cluster, events = self._cluster, self._schedule.events
        last = {event.node: event.kind for event in events if event.kind in ("stop", "exit", "restart")}
        crashed = [
            n for n in cluster.nodes if last.get(n, "restart") == "restart" and not cluster.sandbox.is_running(n)
        ]
        for process in cluster.sandbox.nodes.values():
            process.kill()
        for process in cluster.sandbox.nodes.values():
            process.wait()
        notes = {
            "cpu_idle_percent": round(self._schedule.idle * 100),
            "fault_delay_ms": round(self._schedule.delay * 1000),
            "restart_until_registration_ms": cluster.restart_times(server_log.REGISTERING),
            "restart_took_ms": cluster.restart_times(server_log.STARTED),
            "rolling_restart_finished_at_ms": [round(event.at * 1000) for event in events if event.kind == "rolled"],
            "exited_without_a_fault": crashed,
        }
        runs = [self._measure(clients) for clients in self._batch]
        for run in runs:
            run.metrics |= self._reassigner.metrics(self._batch[0].scenario.duration)
            run.notes |= {name: value for name, value in notes.items() if value != []}
        return runs

    def resolve(self, name: str) -> list[str]:
        servers = self._cluster.servers
        roles = {"servers": servers.brokers, "brokers": servers.brokers, "controllers": servers.controllers}
        if name in self._cluster.nodes or name in roles:
            return roles.get(name, [name])
        if name == "active-controller":
            return self._cluster.active_controller()
        if name in ("leader", "follower", "followers"):
            leader = self._leader()
            replicas = [servers.brokers[number - 1] for number in self._batch[0].plan.topics[0].replicas[0]]
            nodes = [leader] if name == "leader" else [node for node in replicas if node != leader]
            return list(filter(self._cluster.sandbox.is_running, nodes))
        # A name without a prefix selects the clients of all scenarios.
        return [
            clients.prefix + node
            for clients in self._batch
            for node in client_targets(clients.plan).get(name.removeprefix(clients.prefix), ())
        ]

    def restart(self, node: str) -> None:
        if node in self._owners:
            clients, name = self._owners[node]
            self._schedule.sleep(clients.scenario.cold_start)
            clients.start(name, self._schedule.zero_ns, self._schedule.now())
        else:
            self._cluster.restart(node)

    def is_healthy(self, nodes: Sequence[str]) -> bool:
        return self._cluster.is_healthy([node for node in nodes if node not in self._owners])

    def _leader(self) -> str:
        """The latest leader of the first partition of the first topic."""
        elections = self._cluster.elections()
        leaders = {elections[f"{c.prefix}{c.plan.topics[0].name}-0"][-1].broker for c in self._batch}
        if len(leaders) > 1:
            raise Failure("the scenarios on this cluster have different leaders; record them separately")
        return leaders.pop()

    def _grow(self, prefix: str, topic: Topic) -> None:
        total = len(topic.replicas) + len(topic.added_replicas)
        self._cluster.agent.ask("grow", prefix + topic.name, total, " ".join(map(join, topic.added_replicas)))

    def _measure(self, clients: Clients) -> Run:
        logs = {
            partition: self._read_log(elections)
            for partition, elections in self._cluster.elections().items()
            if partition.startswith(clients.prefix)
        }
        exits = [event for event in self._schedule.events if event.kind == "exit"]
        times = {n: [round(e.at * 1e9) for e in exits if e.node == clients.prefix + n] for n in clients.nodes}
        return measure(clients.events(), logs, times, round(clients.scenario.duration * 1e9))

    def _read_log(self, elections: Sequence[server_log.Election]) -> PartitionLog:
        folder = self._cluster.partition_folder(elections[-1].broker, elections[-1].partition)
        start, *numbers = map(int, self._cluster.agent.ask("read-log", folder))
        return PartitionLog(
            start,
            dict(zip(numbers[::2], numbers[1::2], strict=True)),
            [((e.epoch_ms - self._schedule.zero_epoch_ms) * 10**6, e.offset) for e in elections],
        )
