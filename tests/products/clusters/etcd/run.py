"""One run of a scenario on an etcd cluster."""

from collections.abc import Sequence

from ..common import calls
from ..common.experiment import Run
from ..common.processes import Process, read_line, send_line
from ..common.sandbox import Sandbox
from ..common.scenario import Scenario
from ..common.schedule import Schedule
from .admin import Operator
from .cluster import Cluster, as_arguments
from .metrics import stale_reads
from .plan import Plan
from .release import Programs
from .server_log import exit_reason


class EtcdRun:
    """Creating one starts the processes and then the clock. It is the schedule's `Cluster`."""

    def __init__(self, sandbox: Sandbox, programs: Programs, scenario: Scenario, plan: Plan, number: int) -> None:
        self._sandbox, self._programs = sandbox, programs
        self._scenario, self._plan, self._number = scenario, plan, number
        # The node, the time in milliseconds and the reason, for each process that exited by itself.
        self._exits: dict[Process, tuple[str, int, str]] = {}
        plan.links.apply(sandbox)
        self._cluster = Cluster(sandbox, programs, plan)
        self._cluster.start()
        processes = [self._start_client(client) for client in plan.clients]
        for process in processes:
            send_line(process, "connect")
        for process in processes:
            read_line(process)
        self._schedule = Schedule(sandbox, self, self._cluster.wipe)
        self._operator = Operator(plan, self._cluster, self._schedule)
        for process in processes:
            send_line(process, f"start {self._schedule.zero_ns}")

    def execute(self) -> Run:
        """Injects the faults, kills the nodes so that their logs no longer change, and measures."""
        schedule, duration = self._schedule, self._scenario.duration
        schedule.at(0, self._watch_exits)
        schedule.at(0, lambda: self._operator.run(duration))
        schedule.run(self._scenario.faults, duration)
        self._sandbox.check_running([client for client in self._plan.clients if client not in schedule.down])
        for process in self._sandbox.nodes.values():
            process.kill()
        return self._measure()

    def resolve(self, name: str) -> list[str]:
        if name not in ("leader", "follower", "followers"):
            return self._plan.roles.get(name, [name])
        leader = self._cluster.leader()
        if name == "leader":
            return [leader] if leader else []
        roles = self._cluster.roles()
        return [node for node in roles if (node != leader if name == "followers" else roles[node].role == name)]

    def restart(self, node: str) -> None:
        if node in self._plan.servers:
            self._cluster.restart(node)
        else:
            send_line(self._start_client(node), f"restart {self._schedule.zero_ns}")

    def is_healthy(self, nodes: Sequence[str]) -> bool:
        servers = [node for node in nodes if node in self._plan.servers]
        return bool(self._cluster.leader()) and self._cluster.are_serving(servers)

    def _start_client(self, client: str) -> Process:
        plan, sandbox = self._plan, self._sandbox
        flags = {"endpoints": ",".join(map(self._cluster.client_url, plan.endpoints(client))), **plan.client_flags}
        workload = plan.calls.write(sandbox.folder / f"{client}.plan", client, self._number)
        arguments = [*as_arguments(flags), "calls", str(workload), str(sandbox.log(f"{client}-calls"))]
        return sandbox.start(client, [*self._programs.client, *arguments], piped=True)

    def _watch_exits(self) -> None:
        while True:
            for node in self._plan.servers:
                process = self._sandbox.nodes.get(node)
                if process and process.poll() is not None and process not in {*self._exits, *self._schedule.terminated}:
                    at = round(self._schedule.now() * 1000)
                    self._exits[process] = (node, at, exit_reason(self._cluster.log(node)))
            self._schedule.sleep(0.02)

    def _measure(self) -> Run:
        plan, schedule = self._plan, self._schedule
        made = []
        for client in plan.clients:
            events = [event for event in schedule.events if event.node == client]
            made += plan.calls.read(self._sandbox.log(f"{client}-calls"), client, self._number, events)[0]
        leaders = [
            (node, change.term, max(0, at))
            for change, node in self._cluster.elections()
            if (at := round(change.at * 1000) - schedule.zero_epoch_ms) < self._scenario.duration * 1000
        ]
        run = calls.measure(made, plan.calls.end)
        run.metrics |= {"leader_changes": sum(at > 0 for _, _, at in leaders), "members_exited": len(self._exits)}
        if plan.steps:
            run.metrics["plan_steps_finished"] = len(self._operator.finished)
        details = {
            "cpu_idle_percent": round(schedule.idle * 100),
            "fault_delay_ms": round(schedule.delay * 1000),
            "calls_pending": sum(call.ended is None for call in made),
            "leaders_and_terms_at_ms": leaders,
            "faults_at_ms": [(event.kind, event.node, round(event.at * 1000)) for event in schedule.events],
            "members_exited_at_ms": list(self._exits.values()),
            "plan_steps_finished_at_ms": [round(at * 1000) for at in self._operator.finished],
            "stale_reads": stale_reads(made),
            "plan_errors": dict(self._operator.errors),
        }
        run.notes |= {name: value for name, value in details.items() if value not in ([], {})}
        return run
