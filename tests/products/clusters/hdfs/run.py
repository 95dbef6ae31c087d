"""One run of one or more scenarios on a cluster."""

import itertools
import time
from collections.abc import Sequence

from ..common import calls
from ..common.experiment import Run
from ..common.network import OBSERVER
from ..common.processes import Process, read_line, send_line
from ..common.sandbox import Sandbox
from ..common.scenario import Scenario
from ..common.schedule import Schedule
from .cluster import HdfsCluster, write_settings
from .namenode_log import repair_metrics
from .plan import Plan
from .release import Release


class HdfsRun:
    """Creating one starts the cluster and then the clock. It is the schedule's `Cluster`."""

    def __init__(
        self, sandbox: Sandbox, release: Release, scenario: Scenario, plans: Sequence[Plan], number: int
    ) -> None:
        """The plans share the servers and faults of `scenario`, and each has a folder `sN` in HDFS."""
        self._sandbox, self._scenario, self._number, self._first = sandbox, scenario, number, plans[0]
        self._plans = {f"s{index}": plan for index, plan in enumerate(plans)}
        began = time.monotonic()
        self._cluster = HdfsCluster(sandbox, release, self._first.servers)
        for workspace, plan in self._plans.items():
            self._write_workspace(workspace, plan)
        processes = self._start_clients()
        self._cluster.start()
        for workspace in self._plans:
            self._ask(processes[:1], f"create {workspace}")
        self._ask(processes, "warm-up s0")
        self._cluster.await_replication()
        if self._first.bandwidth:
            links = itertools.permutations([*self._first.servers.nodes, *self._first.clients], 2)
            sandbox.network.limit_bandwidth(dict.fromkeys(links, self._first.bandwidth))
        self._start_up = time.monotonic() - began
        self._schedule = Schedule(sandbox, self)
        self._ask(processes, f"start {self._schedule.zero_ns}")

    def execute(self) -> list[Run]:
        self._schedule.run(self._scenario.faults, self._scenario.duration)
        metrics, notes = self._measure_namenodes(), self._notes()
        runs = [self._measure_calls(workspace, plan) for workspace, plan in self._plans.items()]
        return [Run(run.metrics | metrics, run.errors, notes) for run in runs]

    def resolve(self, name: str) -> list[str]:
        if name in ("active", "standby"):
            return self._cluster.in_role(name)
        return self._first.targets["datanodes" if name == "servers" else name]

    def restart(self, node: str) -> None:
        if node in self._first.clients:
            send_line(self._start_client(node), f"restart {self._schedule.zero_ns}")
            return
        self._cluster.restart(node)
        kinds = [e.kind for e in self._schedule.events if e.node == node and e.kind in ("power_off", "restart")]
        if kinds[-2:] == ["power_off", "restart"]:
            self._cluster.restart_companion(node)

    def is_healthy(self, nodes: Sequence[str]) -> bool:
        return self._cluster.is_healthy([node for node in nodes if node not in self._first.clients])

    def _write_workspace(self, workspace: str, plan: Plan) -> None:
        own = {
            "recorder.input-files": plan.input_files,
            "recorder.files": plan.files,
            "recorder.keys": plan.calls.keys if plan.calls else 0,
            **{f"recorder.append.{key}": value for key, value in plan.append.items()},
        }
        write_settings(self._cluster.conf / f"{workspace}.xml", {**plan.client_settings, **own})
        if plan.calls:
            for client in plan.clients:
                plan.calls.write(self._sandbox.folder / f"{workspace}-{client}.plan", client, self._number)

    def _start_clients(self) -> list[Process]:
        if self._first.has_client_hosts and self._first.clients:
            return [self._start_client(client) for client in self._first.clients]
        names = [f"{workspace}-{client}" for workspace, plan in self._plans.items() for client in plan.clients]
        return [
            self._sandbox.spawn("clients", self._cluster.command("clients", OBSERVER, "Clients", *names), piped=True)
        ]

    def _start_client(self, client: str) -> Process:
        return self._sandbox.start(client, self._cluster.command(client, client, "Clients", f"s0-{client}"), piped=True)

    @staticmethod
    def _ask(processes: Sequence[Process], command: str) -> None:
        for process in processes:
            send_line(process, command)
        for process in processes:
            read_line(process)

    def _measure_calls(self, workspace: str, plan: Plan) -> Run:
        if not plan.calls:
            return Run({})
        made = []
        for client in plan.clients:
            events = [event for event in self._schedule.events if event.node == client]
            made += plan.calls.read(self._sandbox.log(f"{workspace}-{client}-calls"), client, self._number, events)[0]
        return calls.measure(made, plan.calls.end)

    def _measure_namenodes(self) -> dict[str, int]:
        servers, zero = self._first.servers, self._schedule.zero_ns
        logs = [self._cluster.log(node, zero + self._scenario.duration * 1e9) for node in servers.namenodes]
        failovers = sum(at >= zero for log in logs for at in log.activations())
        return repair_metrics(logs, zero) | {"namenode_failovers": failovers}

    def _notes(self) -> dict[str, object]:
        schedule, cluster = self._schedule, self._cluster
        last = {event.node: event.kind for event in schedule.events if event.kind in ("stop", "exit", "restart")}
        expected = [node for node in self._sandbox.nodes if last.get(node, "restart") == "restart"]
        activations = sorted(at for node in cluster.servers.namenodes for at in cluster.log(node).activations())
        notes = {
            "cpu_idle_percent": round(schedule.idle * 100),
            "fault_delay_ms": round(schedule.delay * 1000),
            "cluster_start_ms": round(self._start_up * 1000),
            "namenode_restart_ms": cluster.restart_times(),
            "became_active_at_ms": [(at - schedule.zero_ns) // 10**6 for at in activations if at >= schedule.zero_ns],
            "rolling_restart_finished_at_ms": [round(e.at * 1000) for e in schedule.events if e.kind == "rolled"],
            "exited_without_a_fault": [node for node in expected if not self._sandbox.is_running(node)],
        }
        return {name: value for name, value in notes.items() if value != []}
