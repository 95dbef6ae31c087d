"""Reads a job's history from the JobManagers' logs, which outlast a failover, unlike the REST API's counters."""

import re
from collections import Counter
from collections.abc import Iterable, Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import NamedTuple

ENTRY = re.compile(r"^(\d{4}-\S+) \w+ \[(\w*)\] \S+ (.*)\n((?:[^\d\s].*)?)", re.MULTILINE)
EXCEPTION = re.compile(r"[\w.]+\.([\w$]+)")


class Entry(NamedTuple):
    epoch_ms: int
    job: str
    message: str
    # The first line of the exception, if there is one.
    exception: str


def read_log(log: Path) -> Iterator[Entry]:
    for time, job, message, exception in ENTRY.findall(log.read_text(errors="replace")):
        yield Entry(round(datetime.fromisoformat(time).replace(tzinfo=UTC).timestamp() * 1000), job, message, exception)


def last_election(log: Path) -> int | None:
    """When a JobManager became the leader, unless it has lost that role or restarted since."""
    elected = None
    for entry in read_log(log):
        if entry.message.startswith("DefaultDispatcherRunner was granted leadership"):
            elected = entry.epoch_ms
        elif entry.message.startswith(("DefaultDispatcherRunner was revoked", "Initializing cluster services")):
            elected = None
    return elected


def resource_manager_start(log: Path) -> int:
    return max(entry.epoch_ms for entry in read_log(log) if entry.message == "Starting the resource manager.")


class History:
    """What the JobManagers logged about one job until the end of the run. Times count from its start."""

    def __init__(self, logs: Iterable[Path], job: str, start_ms: int, end_ms: int) -> None:
        entries = (entry for log in logs for entry in read_log(log) if entry.epoch_ms <= end_ms)
        own = (entry for entry in entries if entry.job == job or job in entry.message)
        self._entries = sorted(own, key=lambda entry: entry.epoch_ms)
        self._start_ms = start_ms
        self._duration_ms = end_ms - start_ms

    def _find(self, pattern: str) -> list[tuple[int, re.Match[str]]]:
        matches = ((entry.epoch_ms - self._start_ms, re.match(pattern, entry.message)) for entry in self._entries)
        return [(time, match) for time, match in matches if match]

    def states(self) -> list[tuple[int, str]]:
        """The times at which the job's state changed, and the new states."""
        return [(time, match[1]) for time, match in self._find(r"Job .* switched from state \w+ to (\w+)")]

    def count(self, state: str) -> int:
        return sum(new == state for _, new in self.states())

    def restarts(self, merges_failures: bool) -> int:
        """Flink's `numRestarts`. The exponential strategy does not count failures while a restart is pending."""
        return self.count("RESTARTING") if merges_failures else len(self._find(r"\d+ tasks will be restarted"))

    def recoveries(self) -> int:
        """How often a new JobMaster took over the job."""
        return len(self._find(r"Job .* switched from state CREATED to RUNNING")[1:])

    def checkpoint_durations_ms(self) -> list[int]:
        return [int(match[1]) for _, match in self._find(r"Completed checkpoint .*checkpointDuration=(\d+)")]

    def unfinished_checkpoint_ages_ms(self, interruptions: Iterable[int]) -> list[int]:
        """How long each checkpoint ran that did not complete. An interruption or a state change ends them all."""
        completed = {match[1] for _, match in self._find(r"Completed checkpoint (\d+)")}
        aborts = self._find(r"(?:Failed to trigger or complete c|Decline c|Triggering C|C)heckpoint (\d+) ")
        shared = [*interruptions, *(time for time, _ in self.states())]
        ages = []
        for start, trigger in self._find(r"Triggering checkpoint (\d+)"):
            if trigger[1] not in completed:
                ends = shared + [time for time, abort in aborts if abort[1] == trigger[1]]
                ages.append(min([self._duration_ms, *(end for end in ends if end >= start)]) - start)
        return ages

    def expired_checkpoints(self) -> int:
        return len(self._find(r"Checkpoint \d+ of job \w+ expired before completing"))

    def task_errors(self) -> dict[str, int]:
        """The exceptions with which tasks failed, counted by class."""
        failures = (entry for entry in self._entries if re.search(r"switched from \w+ to FAILED", entry.message))
        return dict(Counter(match[1] for entry in failures if (match := EXCEPTION.match(entry.exception))))
