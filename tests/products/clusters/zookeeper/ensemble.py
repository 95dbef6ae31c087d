"""Starts ZooKeeper's servers, and reads their state from their logs."""

import re
import time
from collections.abc import Mapping, Sequence
from datetime import datetime
from pathlib import Path

from ..common import java
from ..common.sandbox import Sandbox
from ..common.tools import wait_until

CLIENT_PORT = 2181
# One server runs as an ensemble too, clients may share an address, and log files grow by 1 MiB.
BASE_SETTINGS = {"standaloneEnabled": "false", "maxClientCnxns": 0, "preAllocSize": 1024, "admin.enableServer": "false"}
LOG_OPTIONS = ("-Duser.timezone=UTC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn")
SERVER_ARGUMENTS = (
    "-Dorg.slf4j.simpleLogger.log.org.apache.zookeeper.server.quorum.QuorumPeer=info",
    "-Dzookeeper.jmx.log4j.disable=true",
    "org.apache.zookeeper.server.quorum.QuorumPeerMain",
)
LEADER, FOLLOWER = "leading - broadcast", "following - broadcast"


def read_states(log: str) -> list[tuple[float, str]]:
    """A server's changes of state, timed in seconds since 1970."""
    changes = re.findall(r"^(\S+) .* (?:Peer state changed: (.*)|LOOKING)$", log, re.MULTILINE)
    return [(datetime.fromisoformat(f"{at}Z").timestamp(), state or "looking") for at, state in changes]


class Ensemble:
    def __init__(
        self, sandbox: Sandbox, jars: Sequence[Path], nodes: Sequence[str], settings: Mapping[str, int]
    ) -> None:
        self.nodes = list(nodes)
        self.addresses = ",".join(f"{sandbox.address(node)}:{CLIENT_PORT}" for node in nodes)
        self._sandbox, self._jars = sandbox, jars
        # When each node's processes were started, in seconds since 1970.
        self._starts: dict[str, list[float]] = {node: [] for node in nodes}
        peers = {f"server.{number}": f"{sandbox.address(node)}:2888:3888" for number, node in enumerate(nodes, 1)}
        for number, node in enumerate(nodes, 1):
            folder = sandbox.folder / node
            folder.mkdir()
            (folder / "myid").write_text(str(number))
            values = {**BASE_SETTINGS, **settings, **peers, "dataDir": folder, "clientPort": CLIENT_PORT}
            (folder / "zoo.cfg").write_text("".join(f"{key}={value}\n" for key, value in values.items()))

    def start(self) -> None:
        """A bare majority starts first, so that the last server leads, as when all start at the same instant."""
        minority = (len(self.nodes) - 1) // 2
        for nodes in (self.nodes[minority:], self.nodes[:minority]):
            self._start_all(nodes)

    def restart(self, node: str) -> None:
        self._starts[node].append(time.time())
        command = java.java_command(self._jars, *LOG_OPTIONS, *SERVER_ARGUMENTS, f"{node}/zoo.cfg")
        self._sandbox.start(node, command)

    def in_state(self, *states: str) -> list[str]:
        """The running servers that are in one of these states, ordered by when they entered it."""
        latest = [
            (at, node)
            for node in filter(self._sandbox.is_running, self.nodes)
            for at, state in self._states(node)[-1:]
            if state in states and at >= self._starts[node][-1]
        ]
        return [node for _, node in sorted(latest)]

    def are_serving(self, nodes: Sequence[str]) -> bool:
        return set(nodes) <= set(self.in_state(LEADER, FOLLOWER))

    def elections(self) -> list[tuple[float, str]]:
        """When each leader began to serve."""
        return sorted((at, node) for node in self.nodes for at, state in self._states(node) if state == LEADER)

    def restart_times(self) -> list[int]:
        """The milliseconds from each restart until that process began its first election."""
        return [
            round((at - start) * 1000)
            for node, starts in self._starts.items()
            for start in starts[1:]
            for at in [at for at, _ in self._states(node) if at >= start][:1]
        ]

    def transaction_logs(self) -> list[list[bytes]]:
        return [[file.read_bytes() for file in (self._sandbox.folder / node).glob("*/log.*")] for node in self.nodes]

    def _start_all(self, nodes: Sequence[str]) -> None:
        for node in nodes:
            self.restart(node)

        def have_started() -> bool:
            self._sandbox.check_running(nodes)
            return self.are_serving(nodes)

        wait_until(have_started, "ZooKeeper to start")

    def _states(self, node: str) -> list[tuple[float, str]]:
        return read_states(self._sandbox.log(node).read_text(errors="replace"))
