"""Owns the long-running processes of one run."""

import os
import signal
import subprocess
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import Self

from .errors import Failure
from .tools import find_tool

Process = subprocess.Popen[str]


class Processes:
    """Starts processes, and kills them all when it is closed."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._started: list[Process] = []
        # One thread starts all processes. An interruption therefore cannot fall between starting and
        # registering one, and the kernel kills them if that thread dies, even by SIGKILL.
        self._parent = ThreadPoolExecutor(1)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._parent.submit(self._kill_all).result()
        self._parent.shutdown()
        self._kill_all()

    def start(self, command: Sequence[str], log: Path, piped: bool = False) -> Process:
        """Starts a process that appends to `log`. With `piped`, only its standard error goes there."""
        return self._parent.submit(self._start, command, log, piped).result()

    def _start(self, command: Sequence[str], log: Path, piped: bool) -> Process:
        with log.open("a") as output:
            process = subprocess.Popen(
                [find_tool("setpriv"), "--pdeathsig", "KILL", *command],
                stdin=subprocess.PIPE if piped else subprocess.DEVNULL,
                stdout=subprocess.PIPE if piped else output,
                stderr=output,
                cwd=self._folder,
                text=True,
                start_new_session=True,
            )
        self._started.append(process)
        return process

    def _kill_all(self) -> None:
        for process in self._started:
            if process.poll() is None:
                with suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
        for process in self._started:
            process.wait()
            for pipe in filter(None, (process.stdin, process.stdout)):
                with suppress(BrokenPipeError):
                    pipe.close()


def send_line(process: Process, line: str) -> None:
    """Writes a line to a piped process."""
    assert process.stdin
    try:
        print(line, file=process.stdin, flush=True)
    except BrokenPipeError as error:
        raise Failure(f"a helper process exited with {process.wait()}") from error


def read_line(process: Process) -> str:
    """Waits for a line from a piped process."""
    assert process.stdout
    line: str = process.stdout.readline()
    if not line:
        raise Failure(f"a helper process exited with {process.wait()}")
    return line.rstrip("\n")
