"""The servers, and the events that `server/Server.java` logs."""

import json
import time
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from ..common.processes import read_line, send_line
from ..common.sandbox import Sandbox
from ..common.tools import wait_until
from .plan import Servers
from .release import Release

# The host of all clients
CLIENTS = "clients"
BASE_SETTINGS = {
    "partitioner": "org.apache.cassandra.dht.Murmur3Partitioner",
    "endpoint_snitch": "GossipingPropertyFileSnitch",
    "auto_bootstrap": False,
    "start_native_transport": True,
}
# These only shorten the creation of the cluster. A restart has Cassandra's usual waits.
FIRST_START = {"cassandra.skip_wait_for_gossip_to_settle": 0, "cassandra.allow_unsafe_join": "true"}


class Event(NamedTuple):
    # By the monotonic clock, in nanoseconds
    at: int
    kind: str
    # A peer's address, a table, or `-`
    subject: str
    amount: int


def parse_events(text: str) -> list[Event]:
    """The last piece of the text is empty, or a line that is still being written."""
    lines = map(str.split, text.split("\n")[:-1])
    return [Event(int(at), kind, subject, int(amount)) for at, kind, subject, amount in lines]


class CassandraCluster:
    """The schedule's `Cluster`. `options` holds further JVM options for some hosts."""

    def __init__(self, sandbox: Sandbox, release: Release, servers: Servers, options: Mapping[str, list[str]]) -> None:
        self.sandbox, self.release, self.servers, self.options = sandbox, release, servers, options
        self.addresses = {node: sandbox.address(node) for node in servers.nodes}
        # When each node's processes were started
        self._starts: dict[str, list[int]] = {node: [] for node in servers.nodes}

    def start(self) -> None:
        """Returns when every node accepts clients and has marked the others up."""
        for node in self.servers.nodes:
            self._configure(node)
            self.restart(node)

        def has_started() -> bool:
            self.sandbox.check_running(self.servers.nodes)
            return self.is_healthy(self.servers.nodes)

        wait_until(has_started, "Cassandra to start")

    def reset_snitches(self) -> None:
        for node in self.servers.nodes:
            send_line(self.sandbox.nodes[node], "reset")
            read_line(self.sandbox.nodes[node])

    def resolve(self, name: str) -> list[str]:
        return self.servers.nodes if name == "servers" else [name]

    def restart(self, node: str) -> None:
        folder = self.sandbox.folder / node
        properties = {
            "cassandra.storagedir": folder,
            "cassandra.triggers_dir": folder / "triggers",
            "cassandra.config": (folder / "cassandra.yaml").as_uri(),
            "cassandra-rackdc.properties": (folder / "rackdc.properties").as_uri(),
            **self.servers.properties,
            **({} if self._starts[node] else FIRST_START),
        }
        options = [*(f"-D{name}={value}" for name, value in properties.items()), *self.options.get(node, ())]
        command = self.release.command("server", *options, "Server", str(self.sandbox.log(f"{node}-events")))
        self._starts[node].append(time.monotonic_ns())
        self.sandbox.start(node, command, piped=True)

    def is_healthy(self, nodes: Sequence[str]) -> bool:
        """Whether these nodes accept clients, and each has marked the others up."""
        for node in nodes:
            events = [event for event in self.events(node) if event.at > self._starts[node][-1]]
            states = {event.subject: event.kind for event in events}
            peers = (self.addresses[peer] for peer in nodes if peer != node)
            if all(event.kind != "ready" for event in events) or any(states.get(peer) != "up" for peer in peers):
                return False
        return True

    def events(self, node: str) -> list[Event]:
        log = self.sandbox.log(f"{node}-events")
        return parse_events(log.read_text()) if log.exists() else []

    def restart_times(self, kind: str) -> list[int]:
        """The milliseconds from each restart until that process logged this kind of event."""
        return [
            (event.at - max(start for start in starts if start < event.at)) // 10**6
            for node, starts in self._starts.items()
            for event in self.events(node)
            if event.kind == kind and len(starts) > 1 and event.at > starts[1]
        ]

    def _configure(self, node: str) -> None:
        servers, folder = self.servers, self.sandbox.folder / node
        (folder / "triggers").mkdir(parents=True)
        seeds = ",".join(list(self.addresses.values())[:2])
        provider = {"class_name": "org.apache.cassandra.locator.SimpleSeedProvider", "parameters": [{"seeds": seeds}]}
        addresses = dict.fromkeys(("listen_address", "rpc_address"), self.addresses[node])
        settings = {**BASE_SETTINGS, **servers.yaml, **addresses, "seed_provider": [provider]}
        (folder / "cassandra.yaml").write_text(json.dumps(settings))
        (folder / "rackdc.properties").write_text(f"dc={servers.datacenter(node)}\nrack={servers.rack(node)}\n")
