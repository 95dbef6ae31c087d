"""Starts etcd's members, and sends administrative requests to their leader."""

import json
import shutil
import threading
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from ..common.processes import read_line
from ..common.sandbox import Sandbox
from ..common.tools import wait_until
from . import server_log
from .plan import Plan
from .release import Programs

NO_LEADER = "no leader"


class Member(NamedTuple):
    id: int
    is_learner: bool


class RequestFailed(Exception):
    """An administrative request was refused or timed out."""


def as_arguments(flags: Mapping[str, object]) -> list[str]:
    return [f"--{name}={value}" for name, value in flags.items()]


class Cluster:
    def __init__(self, sandbox: Sandbox, programs: Programs, plan: Plan) -> None:
        # The membership in the latest response.
        self.members: dict[str, Member] = {}
        self._sandbox, self._programs, self._plan = sandbox, programs, plan
        # The member ID under which each node last joined.
        self._joined: dict[str, int] = {}
        # Where the output of each node's latest process begins in its log.
        self._offsets: dict[str, int] = {}
        self._starting = threading.Lock()

    def client_url(self, node: str) -> str:
        return f"http://{self._sandbox.address(node)}:2379"

    def peer_url(self, node: str) -> str:
        return f"http://{self._sandbox.address(node)}:2380"

    def start(self) -> None:
        """Returns when all initial members are serving. etcd accepts a learner only after 5 s."""
        voters = self._plan.initial_voters
        for node in voters:
            self._start(node, voters, "new")
        self._await_serving(voters)
        self._await_success("list")
        self._joined = {node: member.id for node, member in self.members.items()}
        for learner in set(self._plan.initial_members) - set(voters):
            self._await_success("add-learner", learner)
            self.start_added(())
            self._await_serving([learner])

    def start_added(self, down: Collection[str]) -> None:
        """Starts each new member, unless it is down. A node that rejoins loses its old process and data."""
        for node, member in self.members.items():
            if self._joined.get(node) != member.id:
                if self._sandbox.is_running(node):
                    self._sandbox.nodes[node].kill()
                    self._sandbox.nodes[node].wait()
                self.wipe(node)
                self._joined[node] = member.id
                if node not in down:
                    self.restart(node)

    def restart(self, node: str) -> None:
        """A node has no process until it has been added."""
        with self._starting:
            if node in self._joined and not self._sandbox.is_running(node):
                self._start(node, sorted({*self.members, node}), "existing")

    def wipe(self, node: str) -> None:
        with suppress(FileNotFoundError):
            shutil.rmtree(self._sandbox.folder / node)

    def request(self, kind: str, node: str, timeout: float) -> None:
        """Sends a request of `admin.go` about a node to the leader, from the first client's host."""
        if not (leader := self.leader()):
            raise RequestFailed(NO_LEADER)
        flags = {"endpoints": self.client_url(leader), "deadline": f"{max(timeout, 0.001):f}s"}
        command = [*self._programs.client, *as_arguments(flags), kind]
        if node:
            # No member has the ID 0, so etcd refuses a transfer to a node that never joined.
            command.append(self.peer_url(node) if kind.startswith("add") else str(self._joined.get(node, 0)))
        response = json.loads(read_line(self._sandbox.spawn("operator", command, self._plan.clients[0], piped=True)))
        if "error" in response:
            raise RequestFailed(response["error"])
        if "members" in response:
            by_url = {m["peerURLs"][0]: Member(m["ID"], m.get("isLearner", False)) for m in response["members"]}
            self.members = {n: by_url[url] for n in self._plan.servers if (url := self.peer_url(n)) in by_url}

    def roles(self) -> dict[str, server_log.RoleChange]:
        """The current role of each running server."""
        running = filter(self._sandbox.is_running, self._plan.servers)
        return {node: change for node in running for change in server_log.role_changes(self.log(node))[-1:]}

    def leader(self) -> str | None:
        """The running leader with the highest term."""
        leaders = [(change.term, node) for node, change in self.roles().items() if change.role == "leader"]
        return max(leaders)[1] if leaders else None

    def are_serving(self, nodes: Sequence[str]) -> bool:
        return all(server_log.is_serving(self.log(node)) for node in nodes)

    def elections(self) -> list[tuple[server_log.RoleChange, str]]:
        logs = {node: self._sandbox.log(node).read_text(errors="replace") for node in self._offsets}
        changes = ((change, node) for node, log in logs.items() for change in server_log.role_changes(log))
        return sorted((change, node) for change, node in changes if change.role == "leader")

    def log(self, node: str) -> str:
        """The output of a node's latest process."""
        return self._sandbox.log(node).read_bytes()[self._offsets[node] :].decode(errors="replace")

    def _start(self, node: str, peers: Sequence[str], state: str) -> None:
        flags = {
            "name": node,
            "data-dir": node,
            "logger": "zap",
            "log-outputs": "stderr",
            "listen-client-urls": self.client_url(node),
            "advertise-client-urls": self.client_url(node),
            "listen-peer-urls": self.peer_url(node),
            "initial-advertise-peer-urls": self.peer_url(node),
            "initial-cluster": ",".join(f"{peer}={self.peer_url(peer)}" for peer in peers),
            "initial-cluster-state": state,
            **self._plan.server_flags,
        }
        self._offsets[node] = self._sandbox.log(node).stat().st_size if node in self._offsets else 0
        self._sandbox.start(node, [*self._programs.server, *as_arguments(flags)])

    def _await_serving(self, nodes: Sequence[str]) -> None:
        def have_started() -> bool:
            self._sandbox.check_running(nodes)
            return self.are_serving(nodes)

        wait_until(have_started, "etcd to start", interval=0.03)

    def _await_success(self, kind: str, node: str = "") -> None:
        def succeeds() -> bool:
            try:
                self.request(kind, node, 5)
            except RequestFailed:
                return False
            return True

        wait_until(succeeds, f"etcd to accept `{kind}`", limit=30)
