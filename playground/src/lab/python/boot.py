"""Prepares Pyodide's CPython for launcher.py, which runs unmodified.

It fills the gaps of Emscripten's system calls, and refuses programs that need more. The worker takes
a snapshot of the memory after this script, and calls `run_node` in each copy.
"""

from __future__ import annotations

import ast
import io
import os
import select
import signal
import socket
import subprocess
import sys
import time
from typing import Any, NoReturn

PROGRAM = "/lab/node.py"
WRITABLE = ("/dev/stdout", "/dev/stderr", os.devnull, "/refusal")
REFUSED_EVENTS = {
    "socket.__new__": "uses sockets",
    "socket.getaddrinfo": "uses sockets",
    "os.mkdir": "writes files",
    "os.system": "starts other processes",
}


def refuse(reason: str) -> NoReturn:
    os.write(os.open("/refusal", os.O_WRONLY), reason.encode())
    os._exit(1)


def audit(event: str, args: tuple[Any, ...]) -> None:
    if event in REFUSED_EVENTS:
        refuse(REFUSED_EVENTS[event])
    if event == "open" and args[2] & (os.O_WRONLY | os.O_RDWR):
        path = args[0]
        if not isinstance(path, int) and os.fsdecode(path) not in WRITABLE:
            refuse(f"writes the file {os.fsdecode(path)}")


class MissingModules:
    """The last finder. A module that is missing here may be installed on the student's computer."""

    @staticmethod
    def find_spec(name: str, *_: object) -> None:
        frame = sys._getframe(1)
        while frame.f_back and "importlib" in frame.f_code.co_filename:
            frame = frame.f_back
        if frame.f_code.co_filename == PROGRAM:
            refuse(f"imports {name}, which is not in the browser's standard library")


class SilentSocket(io.FileIO):
    """One end of the socket pair by which signals and threads wake asyncio. Neither exists here."""

    def __init__(self) -> None:
        super().__init__(os.devnull)

    def setblocking(self, _blocking: bool) -> None:
        pass

    def send(self, data: bytes) -> int:
        return len(data)


def with_nanoseconds(clock: Any) -> Any:
    """asyncio runs a timer early by up to the clock's resolution, which is coarser in a browser."""
    clock.resolution = 1e-9
    return clock


def fill_gaps() -> None:
    blocking: dict[int, bool] = {}
    clock_info = time.get_clock_info
    replacements: list[tuple[object, str, object]] = [
        (os, "fork", lambda: 0),  # This copy of the memory already is the child.
        (os, "pipe", lambda: (os.open(os.devnull, os.O_RDONLY), os.open(os.devnull, os.O_WRONLY))),
        (os, "get_blocking", lambda fd: blocking.get(fd, True)),
        (os, "set_blocking", blocking.__setitem__),
        (signal, "pthread_sigmask", lambda *_: set()),
        (time, "get_clock_info", lambda name: with_nanoseconds(clock_info(name))),
        (socket, "socketpair", lambda: (SilentSocket(), SilentSocket())),
        (subprocess.Popen, "__init__", lambda *_, **__: refuse("starts other processes")),
        # The launcher reports these as not repeatable, but only if they exist.
        (signal, "alarm", None),
        (signal, "setitimer", None),
        (select, "epoll", None),
    ]
    for owner, name, value in replacements:
        setattr(owner, name, value)


def compile_launcher() -> Any:
    """Also runs its imports, so that the snapshot contains them."""
    with open("/launcher.py", encoding="utf-8") as file:
        tree = ast.parse(file.read())
    imports: list[ast.stmt] = [node for node in tree.body if isinstance(node, (ast.Import, ast.ImportFrom))]
    exec(compile(ast.Module(imports, []), "<string>", "exec"), {})  # noqa: S102 (our own launcher)
    return compile(tree, "<string>", "exec", dont_inherit=True)


def run_node() -> NoReturn:
    exec(launcher, {"__name__": "__main__"})  # noqa: S102 (our own launcher)
    sys.exit(0)


launcher = compile_launcher()
fill_gaps()
sys.argv = ["-c", PROGRAM]
sys.meta_path.append(MissingModules)
sys.addaudithook(audit)
