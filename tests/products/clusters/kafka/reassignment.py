"""Moves partitions like `kafka-reassign-partitions.sh`: `--execute`, and then `--verify` until it succeeds."""

import threading

from ..common.schedule import Schedule
from .agent import Agent
from .cluster import join
from .plan import Reassignment

CHECK_INTERVAL = 0.2


class Reassigner:
    def __init__(self, agent: Agent, schedule: Schedule) -> None:
        self._agent, self._schedule = agent, schedule
        self._lock = threading.Lock()
        # The latest request for each partition that is still moving.
        self._pending: dict[tuple[str, int], Reassignment] = {}
        # The periods in which some partition was moving. The last one may lack its end.
        self._starts: list[float] = []
        self._ends: list[float] = []

    def execute(self, move: Reassignment) -> None:
        self._agent.ask("reassign", move.topic, join(move.partitions), join(move.replicas), move.throttle)
        with self._lock:
            if not self._pending:
                self._starts.append(self._schedule.now())
            self._pending |= {(move.topic, partition): move for partition in move.partitions}
        while not self._is_finished(move):
            self._schedule.sleep(CHECK_INTERVAL)
        self._agent.ask("unthrottle", move.topic)

    def metrics(self, end: float) -> dict[str, int]:
        if not self._starts:
            return {}
        longest = max(until - since for since, until in zip(self._starts, [*self._ends, end], strict=False))
        return {"reassignments_pending": len(self._pending), "reassignment_ns": round(longest * 1e9)}

    def _is_finished(self, move: Reassignment) -> bool:
        placed = self._agent.ask("placed-on", move.topic, join(move.replicas))
        with self._lock:
            for partition in map(int, placed):
                if self._pending.get((move.topic, partition)) is move:
                    del self._pending[move.topic, partition]
                    if not self._pending:
                        self._ends.append(self._schedule.now())
            return move not in self._pending.values()
