"""A KRaft cluster with separate brokers and controllers."""

import json
import time
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

from ..common.errors import Failure
from ..common.sandbox import Sandbox
from ..common.tools import wait_until
from . import server_log
from .agent import Agent
from .plan import Servers, Topic
from .release import Release

CLUSTER_ID = "cmVoZWFyc2FsLWthZmthMQ"
FIRST_CONTROLLER_ID = 1001
# The default buffer of 128 MiB slows the start.
BASE_SETTINGS = {"log.cleaner.dedupe.buffer.size": "2097152", "auto.create.topics.enable": "false"}


def write_properties(path: Path, settings: Mapping[str, object]) -> Path:
    path.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    return path


def join(numbers: Iterable[int]) -> str:
    return ",".join(map(str, numbers))


class KafkaCluster:
    """`options` holds further JVM options for some nodes, or for `agent`."""

    def __init__(self, sandbox: Sandbox, release: Release, servers: Servers, options: Mapping[str, list[str]]) -> None:
        self.sandbox, self.release, self.servers = sandbox, release, servers
        self.nodes = servers.controllers + servers.brokers
        self.bootstrap = ",".join(f"{sandbox.address(broker)}:9092" for broker in servers.brokers)
        command = release.command("agent", *options.get("agent", ()), "Agent", self.bootstrap)
        self.agent = Agent(sandbox.spawn("agent", command, piped=True))
        self._options = options
        # When each node's processes were started, in milliseconds since 1970.
        self._starts: dict[str, list[int]] = {node: [] for node in self.nodes}

    def start(self, topics: Sequence[Topic]) -> None:
        """Returns when the topics exist and every broker has served a producer and a consumer."""
        features = [f"--feature={name}={level}" for name, level in self.servers.features.items()]
        for node in self.nodes:
            file = write_properties(self.sandbox.folder / f"{node}.properties", self._settings(node))
            self.agent.ask("format", f"--cluster-id={CLUSTER_ID}", f"--config={file}", *features)
        for node in self.nodes:
            self.restart(node)

        def have_started() -> bool:
            self.sandbox.check_running(self.nodes)
            return all(map(self._has_started, self.nodes))

        wait_until(have_started, "Kafka to start")
        for topic in [*topics, *self._own_topics()]:
            settings = (f"{key}={value}" for key, value in topic.settings.items())
            self.agent.ask("define", topic.name, " ".join(map(join, topic.replicas)), *settings)
        self.agent.ask("create")
        self.agent.ask("warm", len(self.servers.brokers))

    def restart(self, node: str) -> None:
        kind = "broker" if node in self.servers.brokers else "controller"
        self._starts[node].append(time.time_ns() // 1_000_000)
        options = self._options.get(node, ())
        self.sandbox.start(node, self.release.command(kind, *options, "kafka.Kafka", f"{node}.properties"))

    def is_healthy(self, nodes: Sequence[str]) -> bool:
        """Whether these servers have started, the quorum has a leader, and the brokers are in all their ISRs."""
        if not all(map(self._has_started, nodes)) or not self.active_controller():
            return False
        brokers = [self.servers.brokers.index(node) + 1 for node in nodes if node in self.servers.brokers]
        return not brokers or self.agent.ask("in-sync", join(brokers)) == ["true"]

    def active_controller(self) -> list[str]:
        """The leader of the latest epoch that has one, if it is running."""
        files = (
            self.partition_folder(node, "__cluster_metadata-0") / "quorum-state" for node in self.servers.controllers
        )
        states = [json.loads(file.read_text()) for file in files]
        _, leader = max((state["leaderEpoch"], state["leaderId"]) for state in states if state["leaderId"] >= 0)
        node = self.servers.controllers[leader - FIRST_CONTROLLER_ID]
        return [node] if self.sandbox.is_running(node) else []

    def elections(self) -> dict[str, list[server_log.Election]]:
        """The leaders that each partition has had, in order."""
        found: dict[str, list[server_log.Election]] = {}
        for election in sorted(e for b in self.servers.brokers for e in server_log.elections(self.sandbox.log(b), b)):
            found.setdefault(election.partition, []).append(election)
        if not found:
            raise Failure("the brokers logged no leader election")
        return found

    def partition_folder(self, node: str, partition: str) -> Path:
        return self.sandbox.folder / node / partition

    def restart_times(self, milestone: str) -> list[int]:
        """The milliseconds from each restart until that process logged the milestone."""
        times = []
        for node, starts in self._starts.items():
            for at, _ in server_log.find(self.sandbox.log(node), milestone):
                start = max(start for start in starts if start <= at)
                times += [at - start] if start != starts[0] else []
        return times

    def _has_started(self, node: str) -> bool:
        return any(
            at >= self._starts[node][-1] for at, _ in server_log.find(self.sandbox.log(node), server_log.STARTED)
        )

    def _settings(self, node: str) -> dict[str, object]:
        servers, address = self.servers, self.sandbox.address
        voters = enumerate(servers.controllers, FIRST_CONTROLLER_ID)
        settings: dict[str, object] = {
            **BASE_SETTINGS,
            **servers.settings,
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": ",".join(f"{number}@{address(voter)}:9093" for number, voter in voters),
            "log.dirs": self.sandbox.folder / node,
        }
        if node in servers.controllers:
            number = FIRST_CONTROLLER_ID + servers.controllers.index(node)
            role, listener = "controller", f"CONTROLLER://{address(node)}:9093"
        else:
            number = servers.brokers.index(node) + 1
            role, listener = "broker", f"PLAINTEXT://{address(node)}:9092"
            settings |= {"broker.rack": servers.racks[number - 1]} if servers.racks else {}
        return settings | {"process.roles": role, "node.id": number, "listeners": listener}

    def _own_topics(self) -> list[Topic]:
        """A topic for warming up, and the internal ones, which Kafka would place at random."""
        servers = self.servers
        count = len(servers.brokers)
        topics = [
            Topic("warm", [servers.replicas(i, min(count, 2)) for i in range(count)], {"min.insync.replicas": "1"})
        ]
        compact = {"cleanup.policy": "compact"}
        strict = {
            "min.insync.replicas": servers.settings.get("transaction.state.log.min.isr", "2"),
            "unclean.leader.election.enable": "false",
        }
        for name, prefix, settings in (
            ("__consumer_offsets", "offsets.topic", compact),
            ("__transaction_state", "transaction.state.log", compact | strict),
        ):
            factor = int(servers.settings.get(f"{prefix}.replication.factor", 3))
            partitions = range(int(servers.settings[f"{prefix}.num.partitions"]))
            # With too few brokers, Kafka cannot create the topic either.
            if factor <= count:
                topics.append(Topic(name, [servers.replicas(i, factor) for i in partitions], settings))
        return topics
