"""Reads `[[fault]]` tables."""

from dataclasses import dataclass

from .table import Table

FATAL_KINDS = ("kill", "stop", "power_off", "wipe")
NETWORK_KINDS = ("partition", "isolate")
KINDS = (*FATAL_KINDS, "freeze", "restart", "rolling_restart", *NETWORK_KINDS)
ALTERNATIVES = {
    "crash": "a real process cannot lose its page cache; use `kill`",
    "pause": "a real process's clocks cannot be stopped; use `freeze`",
}


@dataclass(frozen=True)
class Fault:
    """A fault at a fixed time. Times are in seconds."""

    kind: str
    at: float
    # The sides of a partition. Any other fault has one group: its targets.
    groups: tuple[tuple[str, ...], ...]
    # `for`, `restart_after`, or a rolling restart's `down`. None lasts until the end of the run.
    lasts: float | None = None
    grace: float = 30
    wait: float = 0
    wait_for_health: bool = True

    @property
    def names(self) -> tuple[str, ...]:
        return tuple(name for group in self.groups for name in group)


def read_fault(table: Table, duration: float) -> Fault:
    for kind, reason in ALTERNATIVES.items():
        if table.has(kind):
            raise table.refusal(kind, reason)
    for key in ("on", "every"):
        if table.has(key):
            raise table.refusal(key, "the recorder injects faults only at fixed times, with `at`")
    kinds = [kind for kind in KINDS if table.has(kind)]
    if len(kinds) != 1:
        found = ", ".join(key.rpartition("].")[2] for key in table.unread())
        raise table.refusal("", f"the recorder needs exactly one of {', '.join(KINDS)}; found {found}")
    kind, at = kinds[0], table.duration("at")
    if at >= duration:
        raise table.refusal("at", "must be before the end of the run")
    if kind == "rolling_restart":
        return Fault(
            kind,
            at,
            (table.names("rolling_restart.nodes"),),
            table.duration("rolling_restart.down", 1),
            table.duration("grace", 30),
            table.duration("rolling_restart.wait", 0),
            table.boolean("rolling_restart.wait_for_health", True),
        )
    groups = read_sides(table) if kind == "partition" else (table.names(kind),)
    if kind == "restart":
        return Fault(kind, at, groups)
    lasts = table.optional_duration("restart_after" if kind in FATAL_KINDS else "for")
    return Fault(kind, at, groups, lasts, table.duration("grace", 30) if kind == "stop" else 0)


def read_sides(table: Table) -> tuple[tuple[str, ...], ...]:
    sides = table.value("partition")
    if not isinstance(sides, list) or len(sides) < 2:
        raise table.refusal("partition", "expected at least two lists of nodes")
    return tuple(table.as_names("partition", side) for side in sides)
