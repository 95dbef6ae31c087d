"""Reads the simulator's scenario files."""

import tomllib
from collections.abc import Collection
from pathlib import Path

from .errors import Refusal
from .faults import read_fault
from .table import Table, flatten


def read_layers(path: Path, visited: tuple[Path, ...] = ()) -> dict[str, object]:
    """Reads a file and its bases. Tables are merged key by key, and lists are replaced."""
    if path.resolve() in visited:
        raise Refusal(f"`extends`: {path} extends itself")
    try:
        values = flatten(tomllib.loads(path.read_text(encoding="utf-8-sig")))
    except (OSError, ValueError) as error:
        raise Refusal(f"cannot read {path}: {error}") from error
    base = values.pop("extends", None)
    if base is None:
        return values
    if not isinstance(base, str):
        raise Refusal("`extends`: expected a path")
    return read_layers(path.parent / base, (*visited, path.resolve())) | values


class Scenario:
    """The keys that all protocols share. A product reads the others from `table`. Times are in seconds."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.table = Table(read_layers(path))
        self.table.ignore("title", "expect")
        self.protocol = self.table.text("protocol")
        self.seed = self.table.integer("seed", 1)
        self.duration = self.table.duration("duration")
        if not self.duration:
            raise self.table.refusal("duration", "must be above 0")
        # This describes the time that a real process takes to start. Only a process that the
        # recorder starts in advance has to wait for it.
        self.cold_start = self.table.duration("processor.cold_start", 0)
        # It describes the real cluster, so there is nothing to apply.
        self.table.duration("processor.exit_time", 0)
        self.faults = tuple(read_fault(table, self.duration) for table in self.table.tables("fault"))

    def nodes(self, role: str, default: int, prefix: str | None = None) -> list[str]:
        """The nodes of a `[cluster]` role. Pass the prefix `n` for a protocol's first role."""
        count = self.table.integer(f"cluster.{role}", default)
        return [f"{prefix or role.removesuffix('s')}{number}" for number in range(1, count + 1)]

    def check_targets(self, known: Collection[str], wipeable: Collection[str] = ()) -> None:
        """Refuses faults whose targets are not among these nodes, roles and dynamic targets."""
        for index, fault in enumerate(self.faults):
            for name in fault.names:
                if name not in known and (name, fault.kind) != ("others", "partition"):
                    raise Refusal(f"`fault[{index}]`: the recorder cannot target {name!r}; it knows {', '.join(known)}")
                if fault.kind == "wipe" and name not in wipeable:
                    raise Refusal(f"`fault[{index}]`: the recorder cannot wipe {name!r}")

    def check_all_applied(self) -> None:
        """Refuses the scenario if it has a key that nothing has read."""
        if unread := [f"`{key}`" for key in self.table.unread()]:
            raise Refusal(f"the recorder cannot apply {', '.join(unread)}")
