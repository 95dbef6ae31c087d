"""Finds events in the logs of brokers and controllers. Unlike requests, this works during any outage."""

import re
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path
from typing import NamedTuple

# A broker has initialized far enough to register with the controller.
REGISTERING = r"Incarnation \S+ of broker \d+ in cluster \S+ is now STARTING"
STARTED = r"Kafka Server started"
ELECTED = r"Leader (\S+) with topic id \S+ starts at leader epoch (\d+) from offset (\d+)"


class Election(NamedTuple):
    partition: str
    epoch: int
    # The end of the new leader's log.
    offset: int
    broker: str
    epoch_ms: int


def find(log: Path, pattern: str) -> Iterator[tuple[int, re.Match[str]]]:
    """The matching lines, with their times in milliseconds since 1970."""
    for line in log.read_text(errors="replace").splitlines():
        if match := re.search(pattern, line):
            yield round(datetime.fromisoformat(line.split()[0] + "Z").timestamp() * 1000), match


def elections(log: Path, broker: str) -> list[Election]:
    return [Election(match[1], int(match[2]), int(match[3]), broker, at) for at, match in find(log, ELECTED)]
