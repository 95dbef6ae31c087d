"""Controls a JVM that runs `java/Agent.java`."""

import threading

from ..common.errors import Failure
from ..common.processes import Process, read_line, send_line


class Agent:
    """Sends one command at a time. A command and its reply are each a line of tab-separated words."""

    def __init__(self, process: Process) -> None:
        self.process = process
        self._lock = threading.Lock()

    def ask(self, *words: object) -> list[str]:
        with self._lock:
            send_line(self.process, "\t".join(map(str, words)))
            status, *reply = read_line(self.process).split("\t")
        if status != "ok":
            raise Failure(f"Kafka command `{words[0]}` failed: {' '.join(reply)}")
        return reply
