"""The folder, network and processes of one cluster."""

import shutil
import socket
import sys
import tempfile
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Self

from .errors import Failure
from .interruption import uninterrupted
from .network import OBSERVER, Network
from .processes import Process, Processes


class Sandbox:
    """Everything in it is removed when it is closed. Each node is a host with one current process."""

    folder: Path
    network: Network

    def __init__(self, keep_logs: Path | None = None) -> None:
        # The latest process of each node. Faults apply to these.
        self.nodes: dict[str, Process] = {}
        self._keep_logs = keep_logs
        self._resources = ExitStack()

    def __enter__(self) -> Self:
        try:
            with uninterrupted():
                self.folder = Path(tempfile.mkdtemp(prefix="rehearsal-cluster-"))
                self._resources.callback(shutil.rmtree, self.folder)
                self._resources.callback(self._copy_logs)
                (self.folder / "tmp").mkdir()
                (self.folder / "hosts").write_text(f"127.0.0.1 localhost {socket.gethostname()}\n")
                self.network = self._resources.enter_context(Network())
                self._processes = self._resources.enter_context(Processes(self.folder))
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        with uninterrupted():
            self._resources.close()

    def address(self, node: str) -> str:
        """The node's IP address. The first call creates its host."""
        return self.network.add_host(node)

    def log(self, name: str) -> Path:
        return self.folder / f"{name}.log"

    def spawn(self, name: str, command: Sequence[str], host: str = OBSERVER, piped: bool = False) -> Process:
        """Starts a process that no fault affects until it is entered in `nodes`. It writes to `log(name)`."""
        self.address(host)
        return self._processes.start([*self.network.command(host), *command], self.log(name), piped)

    def start(self, node: str, command: Sequence[str], piped: bool = False) -> Process:
        """Starts a node's process on its own host."""
        self.nodes[node] = self.spawn(node, command, node, piped)
        return self.nodes[node]

    def is_running(self, node: str) -> bool:
        return node in self.nodes and self.nodes[node].poll() is None

    def check_running(self, nodes: Sequence[str]) -> None:
        """Fails with the end of its log if one of these nodes has exited."""
        for node in nodes:
            if not self.is_running(node):
                lines = self.log(node).read_text(errors="replace").splitlines()
                summary = [line for line in lines if not line.startswith("\t")][-10:]
                raise Failure("\n".join([f"{node} exited with {self.nodes[node].returncode}:", *summary]))

    def _copy_logs(self) -> None:
        if self._keep_logs:
            target = self._keep_logs / self.folder.name
            target.mkdir(parents=True)
            for log in self.folder.glob("*.log"):
                shutil.copy(log, target)
            print(f"logs: {target}", file=sys.stderr)
