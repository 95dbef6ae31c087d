"""Runs scenario files from load/ against HAProxy and nginx, and prints their figures as CSV rows."""

import statistics
import sys
import threading
import time
import tomllib
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

from backend import HEALTH_PATH, REFUSING, UP, Backend, respond
from cases import Case
from configs import Settings
from record import Run


def seconds(duration: str) -> float:
    return float(duration[:-2]) / 1000 if duration.endswith("ms") else float(duration.removesuffix("s"))


class QueueingBackend(Backend):
    """Serves one request at a time in arrival order, even if the balancer has stopped waiting for it."""

    def __init__(self, settings: Settings, speed: float) -> None:
        self.request_time = seconds(settings["service_time"]) / speed
        self.check_time = seconds(settings.get("check_service_time", "1ms")) / speed
        self.room = settings.get("station", {}).get("room", sys.maxsize)
        self.service: threading.Timer | None = None
        self.served = 0
        super().__init__()

    def answer_held(self) -> None:
        if self.state == REFUSING:
            self.service = None
            while self.held:
                self.held.pop()[0].close()
        if len(self.held) > self.room:
            respond(self.held.pop()[0], "503 Service Unavailable")
        if self.held and self.service is None:
            is_check = self.held[0][1] == HEALTH_PATH
            self.service = threading.Timer(self.check_time if is_check else self.request_time, self.complete)
            self.service.start()

    def complete(self) -> None:
        with self.lock:
            if self.service is not threading.current_thread():  # The backend was killed meanwhile.
                return
            connection, path = self.held.pop(0)
            respond(connection)
            self.served += path != HEALTH_PATH
            self.service = None
            self.answer_held()


def call(run: Run, at: float) -> float | None:
    """Sends a request at a given time, and returns its latency if it succeeds."""
    time.sleep(max(0, at - time.monotonic()))
    with run.request("/") as connection, connection.makefile() as response:
        return time.monotonic() - at if response.read().split()[1] == "200" else None


def record(path: Path) -> str:
    scenario = tomllib.loads(path.read_text())
    settings, workload = scenario["load-balancing"], scenario["workload"]
    backends = [QueueingBackend(settings, speed) for speed in settings["speeds"]]
    rate = int(workload["rate"].removesuffix("/s"))
    with ExitStack() as cleanup, ThreadPoolExecutor(200) as clients:
        run = Run(Case(path.stem, "", settings), backends, cleanup)
        start = time.monotonic()
        for fault in scenario.get("fault", []):
            backend, at = backends[int(fault["kill"][1:]) - 1], seconds(fault["at"])
            threading.Timer(at, backend.set_state, [REFUSING]).start()
            threading.Timer(at + seconds(fault["restart_after"]), backend.set_state, [UP]).start()
        numbers = range(1, round(rate * seconds(workload["stop"])))
        results = list(clients.map(lambda number: call(run, start + number / rate), numbers))
        left = start + seconds(scenario["duration"]) - time.monotonic()
        if left < 0:
            raise TimeoutError(f"{path}: requests outlasted `duration`")
        time.sleep(left)
        latencies = [latency for latency in results if latency is not None]
        figures = {
            "ok": len(latencies),
            "errors": results.count(None),
            "served": sum(backend.served for backend in backends),
            "mean_ms": round(1000 * statistics.mean(latencies)),
        }
        if "checks" in settings:
            figures["downs"] = sum(map(int, run.statistics("chkdown")[:-1]))
    return "\n".join(f"{path.stem},{name},{value}" for name, value in figures.items())


if __name__ == "__main__":
    with ThreadPoolExecutor(16) as pool:
        print(*pool.map(record, map(Path, sys.argv[1:])), sep="\n")
