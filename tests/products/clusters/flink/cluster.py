"""Starts a standalone Flink session cluster, with ZooKeeper and a Kafka broker if they are needed."""

import json
import socket
import time
import urllib.request
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from ..common.errors import Failure
from ..common.processes import read_line, send_line
from ..common.sandbox import Sandbox
from ..common.tools import wait_until
from .distribution import Distribution
from .history import last_election, resource_manager_start
from .plan import BROKER, LEADER, Layout, hosts
from .settings import SESSION_TIMEOUT, millis

CLIENT = "client"
CONTROLLER = "controller"
ZOOKEEPER = "zookeeper"
BROKER_PORT, CONTROLLER_PORT, REST_PORT, ZOOKEEPER_PORT = 9092, 9093, 8081, 2181
# ZooKeeper rounds a session's expiry up to a tick.
ZOOKEEPER_TICK_MS = 200
# The share of the heartbeat interval by which a run may start after a heartbeat.
HEARTBEAT_TOLERANCE = 0.1

FLINK_SETTINGS = {
    "taskmanager.load-balance.mode": "SLOTS",
    "web.refresh-interval": "50 ms",
    "web.submit.enable": "false",
    # Flink's start scripts would derive these from the process size.
    "taskmanager.cpu.cores": "1",
    "taskmanager.memory.task.heap.size": "256m",
    "taskmanager.memory.task.off-heap.size": "0m",
    "taskmanager.memory.framework.heap.size": "128m",
    "taskmanager.memory.framework.off-heap.size": "128m",
    "taskmanager.memory.managed.size": "32m",
    "taskmanager.memory.network.min": "64m",
    "taskmanager.memory.network.max": "64m",
    "taskmanager.memory.jvm-metaspace.size": "256m",
    "taskmanager.memory.jvm-overhead.min": "192m",
    "taskmanager.memory.jvm-overhead.max": "192m",
}
KAFKA_SETTINGS = {
    "offsets.topic.replication.factor": "1",
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
    "transaction.state.log.num.partitions": "1",
    "log.cleaner.dedupe.buffer.size": str(8 << 20),
}


def properties(values: Mapping[str, object]) -> str:
    """Java's properties format, which has the same escapes as JSON."""
    return "".join(f"{key}={json.dumps(str(value))[1:-1]}\n" for key, value in values.items())


class FlinkCluster:
    def __init__(
        self, sandbox: Sandbox, distribution: Distribution, layout: Layout, targets: Mapping[str, Sequence[str]]
    ) -> None:
        self.sandbox = sandbox
        self.layout = layout
        self.workers = hosts("worker", layout.workers)
        self.coordinators = hosts("coordinator", layout.coordinators)
        self._distribution = distribution
        self._targets = targets
        self._starts: Counter[str] = Counter()
        self._http = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def start(self, workers: int, has_broker: bool, has_controller: bool) -> None:
        """Starts the first coordinator and workers. A separate Kafka controller survives the broker's faults."""
        services = [ZOOKEEPER] * self.layout.is_highly_available + [CONTROLLER] * has_controller + [BROKER] * has_broker
        for host in (*services, *self.coordinators, *self.workers):
            self.sandbox.address(host)
        self._write_flink_configuration()
        for host in services:
            self.restart(host)
        if self.layout.is_highly_available:
            self.wait(lambda: self._is_listening(ZOOKEEPER, ZOOKEEPER_PORT), "ZooKeeper")
        for host in (self.coordinators[0], *self.workers[:workers]):
            self.restart(host)
        self.sandbox.nodes[CLIENT] = self.sandbox.spawn(CLIENT, self._distribution.command("client"), piped=True)
        self.wait(lambda: self.is_healthy(self.workers[:workers]), "the workers to register")
        if has_broker:
            self.wait(lambda: self._is_listening(BROKER, BROKER_PORT), "Kafka")

    def add(self, nodes: Sequence[str]) -> None:
        """Starts further workers or standby coordinators, and waits until they are ready."""
        for node in nodes:
            self.restart(node)
        self.wait(lambda: self.is_healthy(nodes), "spare nodes")

    def await_heartbeat(self, lead: float = 0) -> None:
        """Waits until `lead` seconds before the ResourceManager's next heartbeat, unless that was just now."""
        interval = millis(self.layout.flink.get("heartbeat.interval", "10000 ms")) / 1000
        started = resource_manager_start(self.sandbox.log(self.coordinators[0])) / 1000
        phase = (time.time() + lead - started) % interval
        if phase > HEARTBEAT_TOLERANCE * interval:
            time.sleep(interval - phase)

    def wait(self, condition: Callable[[], bool], what: str) -> None:
        """Waits during the set-up, in which no process may exit."""

        def is_met() -> bool:
            self.sandbox.check_running(list(self.sandbox.nodes))
            return condition()

        wait_until(is_met, what)

    def ask_client(self, command: str) -> str:
        client = self.sandbox.nodes[CLIENT]
        try:
            send_line(client, command)
            return read_line(client)
        except Failure:
            self.sandbox.check_running([CLIENT])
            raise

    def rest(self, path: str, method: str = "GET", coordinator: str = "") -> Any:
        """Calls the REST API, by default that of the first coordinator."""
        address = self.sandbox.address(coordinator or self.coordinators[0])
        request = urllib.request.Request(f"http://{address}:{REST_PORT}{path}", method=method)
        with self._http.open(request, timeout=30) as response:
            return json.load(response)

    def resolve(self, name: str) -> list[str]:
        nodes = self._targets[name]
        return self._leader() if LEADER in nodes else list(nodes)

    def restart(self, node: str) -> None:
        self._starts[node] += 1
        address = self.sandbox.address(node)
        if node in self.workers:
            options = {"taskmanager.host": address, "taskmanager.resource-id": self._resource_id(node)}
            arguments = ["taskmanager", "-c", ".", *(f"-D{key}={value}" for key, value in options.items())]
        elif node in self.coordinators:
            arguments = ["jobmanager", "-c", ".", f"-Djobmanager.rpc.address={address}", f"-Drest.address={address}"]
        else:
            values = self._zookeeper_settings() if node == ZOOKEEPER else self._kafka_settings(node)
            file = self.sandbox.folder / f"{node}.properties"
            file.write_text(properties(values))
            arguments = ["zookeeper" if node == ZOOKEEPER else "kafka", str(file)]
        self.sandbox.start(node, self._distribution.command(*arguments))

    def is_healthy(self, nodes: Sequence[str]) -> bool:
        """Whether workers are registered with the leader, coordinators reach it, and the broker is listening."""
        try:
            return all(map(self._is_healthy, nodes))
        except OSError:
            return False

    def _is_healthy(self, node: str) -> bool:
        if node == BROKER:
            return self._is_listening(BROKER, BROKER_PORT)
        if node in self.coordinators:
            return bool(self.rest("/overview", coordinator=node))
        return any(
            worker["id"] == self._resource_id(node)
            for leader in self._leader()
            for worker in self.rest("/taskmanagers", coordinator=leader)["taskmanagers"]
        )

    def _leader(self) -> list[str]:
        """The running coordinator that was elected last."""
        running = filter(self.sandbox.is_running, self.coordinators)
        elections = [(time, node) for node in running if (time := last_election(self.sandbox.log(node)))]
        return [max(elections)[1]] if elections else []

    def _resource_id(self, worker: str) -> str:
        return worker if self.layout.has_fixed_resource_ids else f"{worker}-{self._starts[worker]}"

    def _is_listening(self, host: str, port: int) -> bool:
        with socket.socket() as connection:
            connection.settimeout(1)
            return connection.connect_ex((self.sandbox.address(host), port)) == 0

    def _write_flink_configuration(self) -> None:
        folder = self.sandbox.folder
        values = FLINK_SETTINGS | {
            "jobmanager.rpc.address": self.sandbox.address(self.coordinators[0]),
            "taskmanager.numberOfTaskSlots": str(self.layout.slots),
            "io.tmp.dirs": str(folder / "tmp"),
            "web.tmpdir": str(folder / "tmp"),
            **self.layout.flink,
        }
        if self.layout.is_highly_available:
            values["high-availability.zookeeper.quorum"] = f"{self.sandbox.address(ZOOKEEPER)}:{ZOOKEEPER_PORT}"
            values["high-availability.storageDir"] = (folder / "ha").as_uri()
        (folder / "config.yaml").write_text("".join(f"{key}: {json.dumps(value)}\n" for key, value in values.items()))

    def _zookeeper_settings(self) -> dict[str, object]:
        timeout = millis(self.layout.flink[SESSION_TIMEOUT])
        return {
            "dataDir": self.sandbox.folder / ZOOKEEPER,
            "clientPort": ZOOKEEPER_PORT,
            "tickTime": ZOOKEEPER_TICK_MS,
            "minSessionTimeout": timeout,
            "maxSessionTimeout": timeout,
            "preAllocSize": 1024,
            "admin.enableServer": "false",
        }

    def _kafka_settings(self, node: str) -> dict[str, object]:
        controller = CONTROLLER if CONTROLLER in self.sandbox.network.addresses else BROKER
        address = self.sandbox.address(node)
        listeners = {}
        if node == BROKER:
            listeners["broker"] = f"PLAINTEXT://{address}:{BROKER_PORT}"
        if node == controller:
            listeners["controller"] = f"CONTROLLER://{address}:{CONTROLLER_PORT}"
        return {
            "process.roles": ",".join(listeners),
            "listeners": ",".join(listeners.values()),
            "node.id": 1 if node == controller else 2,
            "controller.quorum.voters": f"1@{self.sandbox.address(controller)}:{CONTROLLER_PORT}",
            "controller.listener.names": "CONTROLLER",
            "log.dirs": self.sandbox.folder / node,
            **KAFKA_SETTINGS,
            **self.layout.broker,
        }
