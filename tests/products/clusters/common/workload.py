"""Reads an open-loop `[workload]` and generates its calls."""

import itertools
from collections.abc import Iterator
from dataclasses import dataclass
from random import Random

from .scenario import Scenario


@dataclass(frozen=True)
class Workload:
    rate: float
    is_constant: bool
    keys: int
    start: float
    stop: float

    def calls(self, random: Random) -> Iterator[tuple[float, int]]:
        """The time and key of each call. As in the simulator, the first comes one gap after the start."""
        at = self.start
        for number in itertools.count(1):
            at = self.start + number / self.rate if self.is_constant else at + random.expovariate(self.rate)
            if at >= self.stop:
                return
            yield at, random.randrange(self.keys)


def read_workload(scenario: Scenario) -> Workload:
    table = scenario.table
    return Workload(
        table.rate("workload.rate"),
        table.choice("workload.arrivals", ("poisson", "constant"), "poisson") == "constant",
        table.integer("workload.keys", 100, minimum=1),
        table.duration("workload.start", 0),
        min(table.duration("workload.stop", scenario.duration), scenario.duration),
    )
