"""Injects a scenario's faults into a running cluster."""

import itertools
import signal
import threading
import time
from collections import Counter
from collections.abc import Callable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import NamedTuple, Protocol

from .errors import Failure
from .faults import Fault
from .processes import Process
from .sandbox import Sandbox

HEALTH_CHECK_INTERVAL = 0.1


class Cluster(Protocol):
    """What the schedule needs from a product. Several threads may call it at once."""

    def resolve(self, name: str) -> list[str]:
        """The nodes that a node name, role or dynamic target selects now. `servers` is the first role."""

    def restart(self, node: str) -> None:
        """Starts a node's process, without waiting until it is ready."""

    def is_healthy(self, nodes: Sequence[str]) -> bool:
        """Whether a rolling restart of these running nodes may continue."""


class Event(NamedTuple):
    """Something that the schedule did or observed, in seconds since the start of the run."""

    at: float
    # "power_off", "stop", "exit", "restart", "freeze", "thaw", "healthy" or "rolled"
    kind: str
    node: str


def cpu_ticks() -> tuple[int, int]:
    """The machine's idle and total CPU time."""
    ticks = [int(word) for word in Path("/proc/stat").read_text().split()[1:9]]
    return ticks[3] + ticks[4], sum(ticks)


class RunEnded(Exception):
    """Ends a background action when the run does."""


class Schedule:
    """The timeline of one run. Its clock starts when it is created."""

    def __init__(self, sandbox: Sandbox, cluster: Cluster, wipe: Callable[[str], None] | None = None) -> None:
        """`wipe` deletes a node's data, for a product that accepts that fault."""
        # The start of the run, as Java's `System.nanoTime` and `System.currentTimeMillis` count.
        self.zero_ns = time.monotonic_ns()
        self.zero_epoch_ms = time.time_ns() // 1_000_000
        self.events: list[Event] = []
        # The nodes that a fault keeps down, even if they had no process, and the processes that faults have ended.
        self.down: set[str] = set()
        self.terminated: set[Process] = set()
        # The longest time by which a fault was late.
        self.delay = 0.0
        # The share of CPU time that the machine had to spare during `run`.
        self.idle = 0.0
        self._sandbox = sandbox
        self._cluster = cluster
        self._wipe = wipe
        self._actions: list[tuple[float, Callable[[], object]]] = []
        self._ended = threading.Event()
        self._lock = threading.Lock()
        self._freezes: Counter[Process] = Counter()
        self._powered_off: set[str] = set()
        self._threads = ThreadPoolExecutor(4096)  # in effect, one thread per action
        self._futures: list[Future[None]] = []

    def now(self) -> float:
        return (time.monotonic_ns() - self.zero_ns) / 1e9

    def sleep(self, seconds: float) -> None:
        """Waits within an action, and ends the action if the run ends first."""
        if self._ended.wait(max(0, seconds)):
            raise RunEnded

    def at(self, when: float, action: Callable[[], object]) -> None:
        """Adds an action, which gets a thread of its own. Call this before `run`."""
        self._actions.append((when, action))

    def run(self, faults: Sequence[Fault], duration: float) -> None:
        """Returns at the end of the run, and leaves the nodes as they are. An action's error is raised here."""
        idle_before, total_before = cpu_ticks()
        try:
            for when, action in self._actions:
                self._background(action, when)
            for when, group in itertools.groupby(sorted(faults, key=lambda f: f.at), key=lambda f: f.at):
                self._background(partial(self._inject_all, list(group)), when)
            self._ended.wait(duration - self.now())
        finally:
            self._ended.set()
        idle, total = cpu_ticks()
        self.idle = (idle - idle_before) / max(1, total - total_before)
        for future in self._futures:
            future.result()
        self._threads.shutdown()

    def _background(self, action: Callable[[], object], when: float = 0) -> None:
        def guarded() -> None:
            try:
                self.sleep(when - self.now())
                action()
            except RunEnded:
                pass
            except Exception:
                self._ended.set()
                raise

        self._futures.append(self._threads.submit(guarded))

    def _note(self, kind: str, node: str) -> None:
        self.events.append(Event(self.now(), kind, node))

    def _inject_all(self, faults: Sequence[Fault]) -> None:
        """Resolves all targets first, because one fault could hide the target of the next."""
        for fault, groups in [(fault, self._resolve(fault)) for fault in faults]:
            self.delay = max(self.delay, self.now() - fault.at)
            if len(groups) > 1:
                self._background(partial(self._partition, fault, groups))
            elif fault.kind == "rolling_restart":
                self._background(partial(self._roll, fault, groups[0]))
            else:
                for node in groups[0]:
                    self._background(partial(self._inject, fault, node))

    def _resolve(self, fault: Fault) -> list[list[str]]:
        def nodes(name: str) -> list[str]:
            if found := self._cluster.resolve(name):
                return found
            raise Failure(f"{name!r} matched no node at {fault.at:g} s")

        groups = [
            list(dict.fromkeys(node for name in group if name != "others" for node in nodes(name)))
            for group in fault.groups
        ]
        if fault.kind == "isolate" or "others" in fault.names:
            others = [node for node in nodes("servers") if not any(node in group for group in groups)]
            if fault.kind == "isolate":
                return [*groups, others]
            next(group for group, names in zip(groups, fault.groups, strict=True) if "others" in names).extend(others)
        return groups

    def _partition(self, fault: Fault, groups: list[list[str]]) -> None:
        blocked = [
            (node, [sender for other in groups for sender in other if sender not in group])
            for group in groups
            for node in group
        ]
        for node, senders in blocked:
            self._sandbox.network.block(node, senders)
        if fault.lasts is not None:
            self.sleep(fault.at + fault.lasts - self.now())
            for node, senders in blocked:
                self._sandbox.network.unblock(node, senders)

    def _inject(self, fault: Fault, node: str) -> None:
        if fault.kind == "freeze":
            self._freeze(node, fault.lasts)
        elif fault.kind == "restart":
            self._restart(node)
        else:
            if fault.kind == "power_off":
                self._power_off(node)
            self._end_process(node, fault.grace)
            if fault.kind == "wipe":
                assert self._wipe
                self._wipe(node)
            if fault.lasts is not None:
                self.sleep(fault.lasts)
                self._restart(node)

    def _freeze(self, node: str, lasts: float | None) -> None:
        if not self._sandbox.is_running(node):
            raise Failure(f"cannot freeze {node}, which is not running")
        process = self._sandbox.nodes[node]
        with self._lock:
            self._freezes[process] += 1
            process.send_signal(signal.SIGSTOP)
        self._note("freeze", node)
        if lasts is not None:
            self.sleep(lasts)
            with self._lock:
                self._freezes[process] -= 1
                if not self._freezes[process]:
                    process.send_signal(signal.SIGCONT)
                    self._note("thaw", node)

    def _power_off(self, node: str) -> None:
        with self._lock:
            if node not in self._powered_off:
                self._powered_off.add(node)
                self._sandbox.network.disconnect(node)
                self._note("power_off", node)

    def _end_process(self, node: str, grace: float) -> None:
        self.down.add(node)
        if not self._sandbox.is_running(node):
            return
        process = self._sandbox.nodes[node]
        self.terminated.add(process)
        if grace:
            self._note("stop", node)
            process.terminate()
            deadline = self.now() + grace
            while process.poll() is None and self.now() < deadline:
                self.sleep(0.01)
        process.kill()
        process.wait()
        self._note("exit", node)

    def _restart(self, node: str) -> None:
        self.down.discard(node)
        with self._lock:
            if node in self._powered_off:
                self._powered_off.remove(node)
                self._sandbox.network.reconnect(node)
        if not self._sandbox.is_running(node):
            self._note("restart", node)
            self._cluster.restart(node)

    def _roll(self, fault: Fault, nodes: list[str]) -> None:
        for index, node in enumerate(nodes):
            if index:
                self.sleep(fault.wait)
            self._await_health(fault, nodes)
            self._end_process(node, fault.grace)
            self.sleep(fault.lasts or 0)
            self._restart(node)
            self._await_health(fault, nodes)
            self._note("healthy", node)
        self._note("rolled", nodes[-1])

    def _await_health(self, fault: Fault, nodes: list[str]) -> None:
        while fault.wait_for_health and not (
            all(map(self._sandbox.is_running, nodes)) and self._cluster.is_healthy(nodes)
        ):
            self.sleep(HEALTH_CHECK_INTERVAL)
