"""One run of a scenario on an ensemble."""

from collections.abc import Sequence
from pathlib import Path

from ..common import calls, java
from ..common.experiment import Run
from ..common.processes import Process, read_line, send_line
from ..common.sandbox import Sandbox
from ..common.scenario import Scenario
from ..common.schedule import Schedule
from . import metrics
from .ensemble import FOLLOWER, LEADER, LOG_OPTIONS, Ensemble
from .plan import Plan


class ZooKeeperRun:
    """Creating one starts the processes and then the clock. It is the schedule's `Cluster`."""

    def __init__(self, sandbox: Sandbox, jars: Sequence[Path], scenario: Scenario, plan: Plan, number: int) -> None:
        self._sandbox, self._jars, self._scenario, self._plan, self._number = sandbox, jars, scenario, plan, number
        self._ensemble = Ensemble(sandbox, jars, plan.servers, plan.server_settings)
        if plan.calls:
            for client in plan.clients:
                plan.calls.write(sandbox.folder / f"{client}.plan", client, number)
        processes = [self._start_process(name) for name in plan.processes]
        self._ensemble.start()
        for process in processes:
            send_line(process, f"prepare {plan.calls.keys if plan.calls else 0}")
        for process in processes:
            read_line(process)
        self._schedule = Schedule(sandbox, self)
        for process in processes:
            send_line(process, f"start {self._schedule.zero_ns}")

    def execute(self) -> Run:
        """Injects the faults, kills the nodes so that their logs no longer change, and measures."""
        sandbox, schedule = self._sandbox, self._schedule
        schedule.run(self._scenario.faults, self._scenario.duration)
        last = {event.node: event.kind for event in schedule.events if event.kind in ("stop", "exit", "restart")}
        sandbox.check_running([node for node in sandbox.nodes if last.get(node, "restart") == "restart"])
        for process in sandbox.nodes.values():
            process.kill()
        return self._measure()

    def resolve(self, name: str) -> list[str]:
        if name == "leader":
            return self._ensemble.in_state(LEADER)[-1:]
        if name == "follower":
            return sorted(self._ensemble.in_state(FOLLOWER), key=self._plan.servers.index)
        if name == "holder":
            return list(filter(self._holds_lock, self._plan.contenders))
        return self._plan.roles.get(name, [name])

    def restart(self, node: str) -> None:
        if node in self._plan.servers:
            self._ensemble.restart(node)
        else:
            send_line(self._start_process(node), f"restart {self._schedule.zero_ns}")

    def is_healthy(self, nodes: Sequence[str]) -> bool:
        servers = [node for node in nodes if node in self._plan.servers]
        return bool(self._ensemble.in_state(LEADER)) and self._ensemble.are_serving(servers)

    def _start_process(self, name: str) -> Process:
        settings = {"servers": self._ensemble.addresses, **self._plan.client_settings}
        properties = [f"-D{key}={value}" for key, value in settings.items()]
        command = java.java_command(self._jars, *LOG_OPTIONS, *properties, "Clients", *self._plan.processes[name])
        return self._sandbox.start(name, command, piped=True)

    def _notes(self, node: str) -> list[calls.Note]:
        return calls.read_log(self._sandbox.log(f"{node}-calls"), calls.nanoseconds(self._scenario.duration))[1]

    def _holds_lock(self, node: str) -> bool:
        events = [note.words[0] for note in self._notes(node) if note.words[0] in ("started", "acquired", "released")]
        return self._sandbox.is_running(node) and events[-1:] == ["acquired"]

    def _measure_calls(self, plan: calls.CallPlan) -> Run:
        made = []
        for client in plan.clients:
            events = [event for event in self._schedule.events if event.node == client]
            made += plan.read(self._sandbox.log(f"{client}-calls"), client, self._number, events)[0]
        return calls.measure(made, plan.end)

    def _measure(self) -> Run:
        plan, schedule, ensemble = self._plan, self._schedule, self._ensemble
        zero = schedule.zero_epoch_ms
        end = zero + round(self._scenario.duration * 1000)
        elections = [(round(at * 1000), node) for at, node in ensemble.elections() if at * 1000 < end]
        notes = [note for node in (*plan.clients, *plan.contenders) for note in self._notes(node)]
        run = self._measure_calls(plan.calls) if plan.calls else Run({})
        run.metrics |= {
            "elections": len(elections),
            "sessions_expired": metrics.expired_sessions(ensemble.transaction_logs(), end),
            "sessions_lost": metrics.count(notes, "expired"),
            "disconnects": metrics.count(notes, "disconnected"),
            **(metrics.lock_metrics(notes, plan.has_fencing) if plan.contenders else {}),
        }
        details = {
            "cpu_idle_percent": round(schedule.idle * 100),
            "fault_delay_ms": round(schedule.delay * 1000),
            "leaders_at_ms": [[node, max(0, at - zero)] for at, node in elections],
            "restart_until_election_ms": ensemble.restart_times(),
            "rolling_restart_finished_at_ms": [round(e.at * 1000) for e in schedule.events if e.kind == "rolled"],
        }
        run.notes |= {name: value for name, value in details.items() if value != []}
        return run
