"""Measures how Consul's client agents fail, leave and report errors. Prints one line per measurement."""

import json
import os
import random
import subprocess
import tempfile
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path

from cluster import bring_up_loopback, wait_until
from consul import HTTP_PORT, SERF_PORT, SERVER_PORT, call

ALIVE, FAILED = 1, 4
GOSSIP_CLUSTERS, FAILURE_ROUNDS = 8, 5
samples: dict[str, list[float]] = defaultdict(list)


class Agents(ExitStack):
    """Servers followed by client agents, numbered from `first`."""

    def __init__(self, first: int, servers: int, clients: int) -> None:
        super().__init__()
        self.nodes = range(first, first + servers + clients)
        self.servers = self.nodes[:servers]
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    def start(self, node: int) -> None:
        ports = {"http": HTTP_PORT + node, "server": SERVER_PORT + node, "serf_lan": SERF_PORT + node}
        settings = {
            "node_name": f"n{node}",
            "data_dir": str(self.folder / str(node)),
            "bind_addr": "127.0.0.1",
            "ports": {**ports, "dns": -1, "serf_wan": -1},
            "retry_join": [f"127.0.0.1:{SERF_PORT + peer}" for peer in self.nodes if peer != node],
            "retry_interval": "1s",
            "disable_update_check": True,
            "disable_host_node_id": True,
        }
        if node in self.servers:
            settings |= {"server": True, "bootstrap_expect": len(self.servers)}
        path = self.folder / f"{node}.json"
        path.write_text(json.dumps(settings))
        process = subprocess.Popen(["consul", "agent", "-config-file", str(path)], stdout=subprocess.DEVNULL)
        self.processes[node] = self.enter_context(process)
        self.callback(process.kill)

    def start_all(self) -> None:
        for node in self.nodes:
            self.start(node)
        wait_until(lambda: call(self.nodes[-1], "PUT", "kv/probe", "1"), 0.5)
        self.settle()

    def settle(self) -> None:
        alive = [ALIVE] * len(self.nodes)
        wait_until(lambda: all(list(statuses(node).values()) == alive for node in self.nodes), 0.2)
        time.sleep(random.uniform(3, 4))

    def kill(self, node: int) -> None:
        self.processes[node].kill()
        self.processes[node].wait()


def statuses(node: int) -> dict[str, int]:
    return {member["Name"]: member["Status"] for member in call(node, "GET", "agent/members")}


def has_failed(node: int, observer: int) -> bool:
    return statuses(observer)[f"n{node}"] == FAILED


def is_registered(node: int, server: int) -> bool:
    return any(entry["Node"] == f"n{node}" for entry in call(server, "GET", "catalog/nodes"))


def failures_and_leaves(first: int) -> None:
    with Agents(first, 1, 4) as agents:
        agents.start_all()
        *others, target = agents.nodes
        for _ in range(FAILURE_ROUNDS):
            start = time.monotonic()
            agents.kill(target)
            for observer in others:
                wait_until(partial(has_failed, target, observer), 0.05)
            samples["member-failed"].append(time.monotonic() - start)
            agents.start(target)
            agents.settle()
        leaver = others[-1]
        wait_until(partial(is_registered, leaver, first))
        start = time.monotonic()
        agents.processes[leaver].terminate()
        while agents.processes[leaver].poll() is None and is_registered(leaver, first):
            time.sleep(0.02)
        if not is_registered(leaver, first):
            samples["leave-deregistered"].append(time.monotonic() - start)
        agents.processes[leaver].wait()
        samples["leave-exit"].append(time.monotonic() - start)


def time_error(name: str, node: int, method: str, path: str) -> None:
    """Records the latency of a call, if it fails."""
    start = time.monotonic()
    with suppress(ConnectionError):
        call(node, method, path)
        return
    samples[name].append(time.monotonic() - start)


def errors(first: int) -> None:
    with Agents(first, 3, 1) as agents:
        agents.start_all()
        client = agents.nodes[-1]
        leader = int(call(client, "GET", "status/leader").split(":")[1]) - SERVER_PORT
        agents.kill(leader)
        for _ in range(10):
            time.sleep(0.2)
            time_error("write-error-after-kill", client, "PUT", "kv/probe")
        for server in agents.servers:
            agents.kill(server)
        agents.start(first)
        time.sleep(15)
        for _ in range(5):
            time_error("stale-error-after-restart", client, "GET", "kv/probe?stale")


def main() -> None:
    bring_up_loopback()
    with ThreadPoolExecutor(GOSSIP_CLUSTERS + 1) as pool:
        runs = [pool.submit(failures_and_leaves, 10 * number) for number in range(GOSSIP_CLUSTERS)]
        runs.append(pool.submit(errors, 10 * GOSSIP_CLUSTERS))
    print(f"# 1-minute and 5-minute load average: {os.getloadavg()[0]:.1f}, {os.getloadavg()[1]:.1f}")
    for name, times in sorted(samples.items()):
        print(name, *(f"{seconds * 1000:.1f}" for seconds in times))
    for run in runs:
        run.result()


if __name__ == "__main__":
    main()
