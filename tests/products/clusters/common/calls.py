"""Plans the calls of a `[workload]` for a client's call driver, reads its log, and computes the common metrics."""

import itertools
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from random import Random
from typing import NamedTuple

from .errors import Refusal
from .experiment import Run
from .faults import FATAL_KINDS
from .scenario import Scenario
from .schedule import Event
from .table import Table
from .workload import read_workload

# The folder of `CallDriver.java`, for `java.compile_jar`.
DRIVER = Path(__file__).with_name("driver")


def nanoseconds(seconds: float) -> int:
    return round(seconds * 1e9)


@dataclass(frozen=True)
class Call:
    """Times are in nanoseconds since the start of the run."""

    called: int
    # None while the call is pending.
    ended: int | None = None
    is_ok: bool = False
    # The words of the result, or the name of the error.
    result: tuple[str, ...] = ()
    serial: int = 0
    # Empty for a call that no client process took.
    kind: str = ""
    key: int = 0


class Note(NamedTuple):
    """A line that a client logged with `CallDriver.note`."""

    at: int
    words: tuple[str, ...]


def read_log(path: Path, end: int) -> tuple[list[Call], list[Note]]:
    """Reads what a client logged before `end`."""
    calls: dict[int, Call] = {}
    notes = []
    # The last piece is empty, or a line that is still being written.
    for line in path.read_text().split("\n")[:-1] if path.exists() else ():
        time, event, *words = line.split()
        if int(time) >= end:
            continue
        if event == "note":
            notes.append(Note(int(time), tuple(words)))
        elif event == "call":
            calls[int(words[0])] = Call(int(time), serial=int(words[0]), kind=words[1], key=int(words[2]))
        else:
            call = calls[int(words[0])]
            calls[call.serial] = replace(call, ended=int(time), is_ok=event == "ok", result=tuple(words[1:]))
    return list(calls.values()), notes


def read_mix(table: Table, kinds: Sequence[str], supported: Collection[str]) -> dict[str, float]:
    """The weight of each kind of operation that occurs."""
    weights = {kind: table.value(f"workload.mix.{kind}", 0) if table.has("workload.mix") else 1 for kind in kinds}
    mix = {}
    for kind, weight in weights.items():
        if isinstance(weight, bool) or not isinstance(weight, int | float) or not weight >= 0:
            raise table.refusal(f"workload.mix.{kind}", f"expected a weight of 0 or more, found {weight!r}")
        if weight:
            mix[kind] = float(weight)
    if not mix or any(kind not in supported for kind in mix):
        raise table.refusal("workload.mix", f"the recorder needs a mix of {', '.join(supported)}")
    return mix


class CallPlan:
    """A `[workload]`. Arrivals and users are spread over the clients in turn, as in the simulator."""

    def __init__(
        self, scenario: Scenario, clients: Sequence[str], kinds: Sequence[str], supported: Sequence[str] = ()
    ) -> None:
        """`kinds` are the protocol's operations, and `supported` those that the recorder has, if not all."""
        table = scenario.table
        if not clients:
            raise table.refusal("workload", "there is no client to call")
        self.clients = list(clients)
        self.mix = read_mix(table, kinds, supported or kinds)
        self.keys = table.integer("workload.keys", 100, minimum=1)
        self.start = table.duration("workload.start", 0)
        self.stop = min(table.duration("workload.stop", scenario.duration), scenario.duration)
        self.think = table.optional_duration("workload.think")
        self.users = 0 if self.think is None else table.integer("workload.users", len(clients), minimum=1)
        self.end = nanoseconds(scenario.duration)
        self._open_loop = None if self.users else read_workload(scenario)
        self._seed = scenario.seed
        for index, fault in enumerate(scenario.faults):
            ends_client = fault.kind in (*FATAL_KINDS, "rolling_restart") and {"clients", *clients} & {*fault.names}
            if ends_client and self.users:
                raise Refusal(f"`fault[{index}]`: a closed loop's users end with their process; use `workload.rate`")

    def arrivals(self, client: str, number: int) -> dict[int, int]:
        """The time of each open-loop call of a client in run `number`, by serial."""
        calls = self._open_loop.calls(Random(f"{self._seed} {number}")) if self._open_loop else ()
        own = itertools.islice(enumerate(calls, 1), self.clients.index(client), None, len(self.clients))
        return {serial: nanoseconds(at) for serial, (at, _) in own}

    def write(self, path: Path, client: str, number: int) -> Path:
        """Writes a client's part of run `number` for `CallDriver`."""
        index, count = self.clients.index(client), len(self.clients)
        settings = {
            "seed": Random(f"{self._seed} {number} {client}").getrandbits(63),
            "first": index + 1,
            "stride": count,
            "arrivals": " ".join(map(str, self.arrivals(client, number).values())),
            "users": len(range(index, self.users, count)),
            "think": nanoseconds(self.think or 0),
            "start": nanoseconds(self.start),
            "stop": nanoseconds(self.stop),
            "keys": self.keys,
            "kinds": " ".join(self.mix),
            "weights": " ".join(map(str, self.mix.values())),
        }
        path.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        return path

    def read(self, log: Path, client: str, number: int, events: Sequence[Event] = ()) -> tuple[list[Call], list[Note]]:
        """A client's calls and notes. Pass the schedule's events of this client, if faults can end its process.

        An exit fails the pending calls, and later arrivals fail at once until the next process starts. Other
        arrivals that the client has not taken are pending, as when it is frozen.
        """
        calls, notes = read_log(log, self.end)
        taken = {call.serial for call in calls}
        calls += [
            Call(at, serial=serial) for serial, at in self.arrivals(client, number).items() if serial not in taken
        ]
        starts = [note.at for note in notes if note.words == ("started",)]
        for down in (nanoseconds(event.at) for event in events if event.kind == "exit"):
            up = min((at for at in starts if at > down), default=self.end)
            calls = [
                replace(call, ended=max(down, call.called), result=("ClientDown",))
                if call.ended is None and call.called < up
                else call
                for call in calls
            ]
        return calls, notes


def unavailable(calls: Sequence[Call], end: int) -> int:
    """The longest period in which calls wait or fail and none succeeds: `Outages` in the simulator."""
    changes = Counter((call.called, "called") for call in calls)
    changes.update((call.ended, "ok" if call.is_ok else "failed") for call in calls if call.ended is not None)
    longest = pending = waiting_since = 0
    # The start of the outage and its last failure, if calls have failed since the last success.
    failing: tuple[int, int] | None = None

    def wait(now: int) -> int:
        """A wait continues the failures before it, unless the idle time between them was longer."""
        if failing and waiting_since - failing[1] <= now - waiting_since:
            return now - failing[0]
        return now - waiting_since

    for now in sorted({at for at, _ in changes}):
        if not pending:
            waiting_since = now
        if changes[now, "failed"]:
            failing = (failing[0] if failing else waiting_since, now)
            longest = max(longest, now - failing[0])
        if changes[now, "ok"]:
            longest = max(longest, wait(now))
            waiting_since, failing = now, None
        pending += changes[now, "called"] - changes[now, "ok"] - changes[now, "failed"]
    return max(longest, wait(end) if pending else 0)


def measure(calls: Sequence[Call], end: int) -> Run:
    """The metrics that every protocol has, over the calls of all clients, and the errors by name."""
    latencies = sorted(call.ended - call.called for call in calls if call.ended is not None and call.is_ok)
    failed = [call for call in calls if call.ended is not None and not call.is_ok]
    metrics = {"calls_ok": len(latencies), "calls_failed": len(failed), "unavailable_ns": unavailable(calls, end)}
    # By nearest rank: this many values are above each percentile.
    count = len(latencies)
    above: Mapping[str, int] = {"p50": count // 2, "p90": count // 10, "p99": count // 100, "max": 0}
    metrics |= {f"latency_{name}_ns": latencies[-1 - rank] for name, rank in above.items() if latencies}
    return Run(metrics, dict(Counter(" ".join(call.result) for call in failed)))
