"""Reads the logs of `ObservedNameNode.java`, and computes the NameNodes' metrics."""

import itertools
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple


class State(NamedTuple):
    # In nanoseconds, as `time.monotonic_ns` counts.
    at: int
    # "starting", "standby" or "active"
    role: str
    is_in_safe_mode: bool
    live_datanodes: int
    under_replicated: int
    missing: int

    @property
    def is_serving(self) -> bool:
        return self.role == "active" and not self.is_in_safe_mode


class NameNodeLog:
    """What one NameNode logged before `end`, in all of its processes."""

    def __init__(self, path: Path, end: float = float("inf")) -> None:
        self.states: list[State] = []
        # For each DataNode that it declared dead while active, the milliseconds since the last heartbeat.
        self.silences: list[int] = []
        for line in path.read_text().split("\n")[:-1] if path.exists() else ():
            at, event, *words = line.split()
            if int(at) >= end:
                break
            if event == "dead":
                self.silences.append(int(words[0]))
            else:
                self.states.append(State(int(at), words[0], words[1] == "true", *map(int, words[2:])))

    def activations(self) -> list[int]:
        """The times at which it became active."""
        return [new.at for old, new in itertools.pairwise(self.states) if new.role == "active" != old.role]


def repair_metrics(logs: Sequence[NameNodeLog], zero: int) -> dict[str, int]:
    """The metrics of dead DataNodes. Without one, a block is under-replicated only until its next report."""
    silences = [silence for log in logs for silence in log.silences]
    if not silences:
        return {"dead_datanodes": 0}
    states = sorted(state for log in logs for state in log.states if state.is_serving and state.at >= zero)
    metrics = {
        "dead_datanodes": len(silences),
        "dead_after_ns": max(silences) * 10**6,
        "under_replicated_blocks_max": max((state.under_replicated for state in states), default=0),
        "missing_blocks_max": max((state.missing for state in states), default=0),
    }
    repairs, since, missing = [], None, 0
    for state in states:
        if state.under_replicated and since is None:
            since = state.at
        elif not state.under_replicated and since is not None:
            # Losing the last replica also ends under-replication, but is not a repair.
            repairs += [state.at - since] if state.missing <= missing else []
            since = None
        missing = state.missing
    return metrics | ({"re_replication_ns": max(repairs)} if repairs and since is None else {})
