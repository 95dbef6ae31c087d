"""Process management and the interface that both products implement."""

import socket
import subprocess
import sys
import time
from abc import ABC, abstractmethod
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

NODES = range(3)
DEADLINE_SECONDS = 120


def bring_up_loopback() -> None:
    if [name for _, name in socket.if_nameindex()] != ["lo"]:
        sys.exit("run this in a new network namespace, with `unshare --net`")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


def wait_until(condition: Callable[[], object], interval: float = 0.02) -> None:
    """Polls `condition`. A connection error counts as false."""
    deadline = time.monotonic() + DEADLINE_SECONDS
    while time.monotonic() < deadline:
        with suppress(OSError):
            if condition():
                return
        time.sleep(interval)
    raise TimeoutError(f"{condition.__qualname__} stayed false for {DEADLINE_SECONDS} s")


class Session(ABC):
    """A client session that uses one lock. It renews itself only while it waits."""

    renew_seconds: float

    @abstractmethod
    def renew(self) -> None: ...

    @abstractmethod
    def acquire(self) -> None: ...

    @abstractmethod
    def release(self) -> None: ...

    @abstractmethod
    def wait_until_free(self) -> None: ...


class Cluster(ABC):
    """Three server processes on 127.0.0.1."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    def start(self, node: int) -> None:
        data = self.folder / str(node)
        data.mkdir(exist_ok=True)
        self.processes[node] = subprocess.Popen(self.configure(node, data), stdout=subprocess.DEVNULL)

    def close(self) -> None:
        for process in self.processes.values():
            process.kill()
            process.wait()

    @abstractmethod
    def configure(self, node: int, data: Path) -> list[str]:
        """Writes a server's configuration and returns its command line."""

    @abstractmethod
    def is_leader(self, node: int) -> bool: ...

    @abstractmethod
    def write(self, node: int) -> bool:
        """Commits a write through `node` and returns whether `node` has applied it."""

    @abstractmethod
    def session(self, node: int, lock: str) -> Session: ...
