"""Runs the named cases, or all, against HAProxy and nginx, and prints one line for each."""

import csv
import json
import os
import re
import select
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path

import configs
from backend import UP, Backend
from cases import CASES, NEVER, Case

KEYS = Path(__file__).with_name("keys.txt").read_text().split()
DEADLINE_SECONDS = 30


def toml(value: object) -> str:
    if isinstance(value, dict):
        return "{ " + ", ".join(f"{key} = {toml(item)}" for key, item in value.items()) + " }"
    return json.dumps(value)


class Run:
    """One balancer process and its backends. `cleanup` stops them."""

    def __init__(self, case: Case, backends: Sequence[Backend], cleanup: ExitStack) -> None:
        self.case = case
        self.folder = cleanup.enter_context(tempfile.TemporaryDirectory())
        self.backends = [cleanup.enter_context(closing(backend)) for backend in backends]
        self.addresses = [backend.address for backend in self.backends]
        self.pending: dict[socket.socket, str] = {}
        self.responses: dict[str, str] = {}
        product = case.settings["profile"].split("-")[0]
        self.is_nginx = product == "nginx"
        program = shutil.which(product, path=os.environ["PATH"] + ":/usr/sbin")
        if program is None:
            sys.exit(f"{product} is not installed")
        config = Path(self.folder, "config")
        translate = configs.nginx if self.is_nginx else configs.haproxy
        config.write_text(translate(case.settings, self.addresses, self.folder))
        flags = ["-e", "stderr", "-c"] if self.is_nginx else ["-q", "-db", "-f"]
        process = cleanup.enter_context(subprocess.Popen([program, *flags, config]))
        cleanup.callback(process.kill)
        self.wait_until(self.is_listening)

    def wait_until(self, condition: Callable[[], bool]) -> None:
        deadline = time.monotonic() + DEADLINE_SECONDS
        while not condition():
            if time.monotonic() > deadline:
                raise TimeoutError(f"{self.case.name}: {condition.__name__} stayed false")
            for connection in select.select(list(self.pending), [], [], 0.05)[0]:
                with connection, connection.makefile() as response:
                    self.responses[self.pending.pop(connection)] = response.read()

    def is_listening(self) -> bool:
        with socket.socket(socket.AF_UNIX) as probe:
            return probe.connect_ex(f"{self.folder}/front") == 0

    def send(self, name: str, text: str) -> socket.socket:
        connection = socket.socket(socket.AF_UNIX)
        connection.settimeout(DEADLINE_SECONDS)
        connection.connect(f"{self.folder}/{name}")
        connection.sendall(text.encode())
        return connection

    def request(self, path: str) -> socket.socket:
        method = {0: "GET", 1: "POST"}[self.case.settings.get("non_idempotent", 0)]
        return self.send("front", f"{method} {path} HTTP/1.0\r\nContent-Length: 0\r\n\r\n")

    def statistics(self, column: str) -> list[str]:
        """HAProxy's value for each server, followed by that of their pool."""
        with self.send("stats", "show stat\n") as connection, connection.makefile() as table:
            return [row[column] for row in csv.DictReader(table)][1:]

    def is_health_detected(self) -> bool:
        expected = ["UP" if backend.state == UP else "DOWN" for backend in self.backends]
        return "checks" not in self.case.settings or self.statistics("status")[:-1] == expected

    def is_settled(self) -> bool:
        """Whether every request has finished or is blocked until the next phase."""
        blocked = 0
        if self.case.settings["timeout"] == NEVER:
            blocked += sum(backend.holding() for backend in self.backends)
        if self.case.settings.get("queue_timeout") == NEVER:
            blocked += sum(map(int, self.statistics("qcur")))
        return len(self.pending) == blocked

    def play(self) -> list[str]:
        paths: list[str] = []
        for phase in self.case.phases.split():
            states, count = phase.split(":")
            for backend, state in zip(self.backends, states, strict=True):
                backend.set_state(state)
            self.wait_until(self.is_health_detected)
            self.wait_until(self.is_settled)
            for _ in range(int(count)):
                paths.append(f"/key{KEYS[len(paths)]}")
                self.pending[self.request(paths[-1])] = paths[-1]
                self.wait_until(self.is_settled)
                time.sleep(self.case.pace)
        return [self.result(path) for path in paths]

    def result(self, path: str) -> str:
        response = self.responses[path]
        [route] = re.findall(r"(?i)x-route: (.*)", response)
        status = response.split()[1]
        if self.is_nginx:
            tried = ["abc"[self.addresses.index(one)] for one in route.split(", ") if one != "none"]
            last, attempts = tried[-1] if tried else "-", len(tried)
        else:
            last, retries = route.split()
            attempts = int(retries) + 1
            # If failed connections are retried, a 503 without a retry never left the balancer.
            reconnects = "conn-failure" in self.case.settings.get("retry_on", ["conn-failure"])
            if status == "503" and attempts == 1 and reconnects:
                last, attempts = "-", 0
        received = sum(backend.received.count(path) for backend in self.backends)
        return f"{last}{attempts}/{received}/{status}"


def record(case: Case) -> str:
    with ExitStack() as cleanup:
        run = Run(case, [Backend() for _ in case.settings["weights"]], cleanup)
        results = run.play()
    settings = dict(case.settings)
    if run.is_nginx and settings["policy"] == "hash_ring":
        settings["addresses"] = run.addresses
    return " | ".join([case.name, toml(settings), str(case.pace), case.phases, " ".join(results)])


def main(names: list[str]) -> None:
    by_name = {case.name: case for case in CASES}
    if unknown := set(names) - set(by_name):
        sys.exit(f"unknown cases: {', '.join(sorted(unknown))}")
    # The cases mostly wait for timeouts.
    with ThreadPoolExecutor(48) as pool:
        for line in pool.map(record, [by_name[name] for name in names] or CASES):
            print(line)


if __name__ == "__main__":
    main(sys.argv[1:])
