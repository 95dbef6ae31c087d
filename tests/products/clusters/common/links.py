"""Reads and applies the latency and bandwidth of links."""

import itertools
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path

from .processes import read_line
from .sandbox import Sandbox
from .table import Table
from .tools import find_tool

RELAY = Path(__file__).with_name("relay.py")


class Links:
    """`network.bandwidth` and `[[network.link]]`. A link is a sender and a receiver."""

    def __init__(self, table: Table, roles: Mapping[str, Sequence[str]]) -> None:
        self._nodes = [node for nodes in roles.values() for node in nodes]
        # In seconds, and in bits per second.
        self.latency: dict[tuple[str, str], float] = {}
        self.bandwidth: dict[tuple[str, str], int] = {}
        if rate := table.optional_bandwidth("network.bandwidth"):
            self.bandwidth = dict.fromkeys(itertools.permutations(self._nodes, 2), rate)
        for entry in table.tables("network.link"):
            names = entry.names("between")
            if len(names) != 2 or not set(names) <= {*roles, *self._nodes}:
                raise entry.refusal("between", f"expected two of {', '.join([*roles, *self._nodes])}")
            pairs = itertools.product(*(roles.get(name, [name]) for name in names))
            links = [link for one, other in pairs if one != other for link in ((one, other), (other, one))]
            if entry.has("latency"):
                self.latency |= dict.fromkeys(links, entry.duration("latency"))
            if rate := entry.optional_bandwidth("bandwidth"):
                self.bandwidth |= dict.fromkeys(links, rate)

    def apply(self, sandbox: Sandbox) -> None:
        """Creates all hosts. Call it before any connection opens, so that TCP measures the final round-trip time."""
        addresses = {node: sandbox.address(node) for node in self._nodes}
        sandbox.network.limit_bandwidth(self.bandwidth)
        for node in self._nodes:
            if delays := [f"{addresses[to]}={delay}" for (sender, to), delay in self.latency.items() if sender == node]:
                command = [sys.executable, "-I", str(RELAY), find_tool("ip"), *delays]
                read_line(sandbox.spawn(f"{node}-relay", command, node, piped=True))
