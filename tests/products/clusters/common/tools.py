"""Runs short-lived programs, and waits for conditions."""

import os
import shutil
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

from .errors import Failure


def find_tool(name: str) -> str:
    path = shutil.which(name, path=os.environ.get("PATH", os.defpath) + ":/usr/sbin:/sbin")
    if path is None:
        raise Failure(f"`{name}` is not installed")
    return path


def run_tool(name: str, *arguments: str | Path, stdin: str = "") -> str:
    """Runs a program to its end and returns its output. An interruption kills it and its children."""
    command = [find_tool(name), *map(str, arguments)]
    pipe = subprocess.PIPE
    with subprocess.Popen(
        command, stdin=pipe, stdout=pipe, stderr=subprocess.STDOUT, text=True, start_new_session=True
    ) as process:
        try:
            output, _ = process.communicate(stdin)
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
    if process.returncode:
        raise Failure(f"`{name}` exited with {process.returncode}:\n{output[-4000:].rstrip()}")
    return output


def wait_until(condition: Callable[[], bool], what: str, limit: float = 180, interval: float = 0.1) -> None:
    deadline = time.monotonic() + limit
    while not condition():
        if time.monotonic() > deadline:
            raise Failure(f"timed out after {limit:.0f} s while waiting for {what}")
        time.sleep(interval)
