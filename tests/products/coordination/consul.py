"""Consul servers with production timing, driven through the HTTP API."""

import json
import time
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

from cluster import DEADLINE_SECONDS, NODES, Cluster, Session

HTTP_PORT, SERVER_PORT, SERF_PORT = 8500, 8300, 8400
LOCK_RETRY_SECONDS = 0.1


def call(node: int, method: str, path: str, body: str = "") -> Any:
    with closing(HTTPConnection("127.0.0.1", HTTP_PORT + node, DEADLINE_SECONDS)) as connection:
        connection.request(method, f"/v1/{path}", body)
        response = connection.getresponse()
        if response.status != 200:
            raise ConnectionError(f"{method} {path}: {response.status} {response.read()!r}")
        return json.load(response)


class ConsulSession(Session):
    renew_seconds = 5.0

    def __init__(self, node: int, lock: str) -> None:
        self.node = node
        self.key = f"kv/{lock}"
        self.id = call(node, "PUT", "session/create", '{"TTL": "10s"}')["ID"]
        self.renewed = time.monotonic()

    def renew(self) -> None:
        call(self.node, "PUT", f"session/renew/{self.id}")
        self.renewed = time.monotonic()

    def acquire(self) -> None:
        while not call(self.node, "PUT", f"{self.key}?acquire={self.id}"):
            time.sleep(LOCK_RETRY_SECONDS)
            self.wait_until_free()

    def release(self) -> None:
        call(self.node, "PUT", f"{self.key}?release={self.id}")

    def wait_until_free(self) -> None:
        index = 0
        while True:
            if time.monotonic() - self.renewed > self.renew_seconds:
                self.renew()
            [entry] = call(self.node, "GET", f"{self.key}?index={index}&wait=2s")
            if "Session" not in entry:
                return
            index = entry["ModifyIndex"]


class Consul(Cluster):
    def configure(self, node: int, data: Path) -> list[str]:
        ports = {"http": HTTP_PORT + node, "server": SERVER_PORT + node, "serf_lan": SERF_PORT + node}
        settings = {
            "server": True,
            "bootstrap_expect": len(NODES),
            "node_name": f"n{node}",
            "data_dir": str(data),
            "bind_addr": "127.0.0.1",
            "client_addr": "127.0.0.1",
            "ports": {**ports, "dns": -1, "serf_wan": -1},
            "retry_join": [f"127.0.0.1:{SERF_PORT + peer}" for peer in NODES if peer != node],
            "retry_interval": "1s",
            "disable_update_check": True,
            "autopilot": {"cleanup_dead_servers": False},
        }
        (data / "config.json").write_text(json.dumps(settings))
        return ["consul", "agent", "-config-file", str(data / "config.json")]

    def is_leader(self, node: int) -> bool:
        return bool(call(node, "GET", "status/leader") == f"127.0.0.1:{SERVER_PORT + node}")

    def write(self, node: int) -> bool:
        value = time.monotonic_ns()
        call(node, "PUT", "kv/probe", str(value))
        if not self.is_leader(node):
            time.sleep(0.2)  # A follower learns the commit index from the next AppendEntries.
        return bool(call(node, "GET", "kv/probe?stale&raw") == value)

    def session(self, node: int, lock: str) -> Session:
        return ConsulSession(node, lock)
