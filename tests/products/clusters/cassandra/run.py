"""One run of one or more scenarios on a cluster. Each has its own table and driver sessions."""

import json
from collections.abc import Mapping, Sequence

from ..common import calls
from ..common.errors import Failure
from ..common.experiment import Run
from ..common.processes import read_line, send_line
from ..common.scenario import Scenario
from ..common.schedule import Schedule
from .cluster import CLIENTS, CassandraCluster
from .metrics import client_metrics, server_metrics
from .plan import Plan

# A thread pool per core would be wasted on each of many sessions.
THREADS = {"advanced.netty.io-group.size": 1, "advanced.netty.admin-group.size": 1}
ADMIN_SETTINGS = {
    "advanced.protocol.version": "V4",
    "basic.request.timeout": "60s",
    "advanced.metadata.schema.enabled": False,
    "advanced.control-connection.schema-agreement.interval": "50ms",
    "advanced.control-connection.schema-agreement.timeout": "60s",
}


class CassandraRun:
    """Creating one starts the cluster and the clients, and then the clock."""

    def __init__(self, cluster: CassandraCluster, plans: Sequence[Plan], number: int) -> None:
        self._cluster, self._sandbox, self._number = cluster, cluster.sandbox, number
        self._plans = {f"t{index}": plan for index, plan in enumerate(plans)}
        cluster.start()
        admin = self._write_config("admin", ADMIN_SETTINGS, cluster.servers.nodes[0])
        command = cluster.release.command("client", *cluster.options.get(CLIENTS, ()), "Clients", admin)
        self._clients = self._sandbox.start(CLIENTS, command, piped=True)
        self._create_tables()
        for table, plan in self._plans.items():
            for client in plan.calls.clients:
                self._open(table, plan, client)
        kinds = "put get cas" if any(plan.uses_paxos for plan in plans) else "put get"
        self._ask("warm", f"rf{plans[0].replication_factor}.warm", kinds)
        cluster.reset_snitches()
        self._schedule = Schedule(self._sandbox, cluster)

    def execute(self, scenario: Scenario) -> None:
        self._ask("start", self._schedule.zero_ns)
        self._schedule.run(scenario.faults, scenario.duration)
        self._sandbox.check_running([CLIENTS])

    def results(self) -> list[Run]:
        cluster, schedule = self._cluster, self._schedule
        last = {event.node: event.kind for event in schedule.events if event.kind in ("stop", "exit", "restart")}
        self._sandbox.check_running([node for node in cluster.servers.nodes if last.get(node, "restart") == "restart"])
        notes = {
            "cpu_idle_percent": round(schedule.idle * 100),
            "fault_delay_ms": round(schedule.delay * 1000),
            "restart_until_gossip_ms": cluster.restart_times("gossiping"),
            "restart_took_ms": cluster.restart_times("ready"),
            "exits_at_ms": [round(event.at * 1000) for event in schedule.events if event.kind == "exit"],
            "rolling_restart_finished_at_ms": [round(e.at * 1000) for e in schedule.events if e.kind == "rolled"],
        }
        runs = [self._measure(table, plan) for table, plan in self._plans.items()]
        for run in runs:
            run.notes |= {name: value for name, value in notes.items() if value != []}
        return runs

    def _measure(self, table: str, plan: Plan) -> Run:
        logs = [plan.calls.read(self._sandbox.log(f"{table}-{c}"), c, self._number) for c in plan.calls.clients]
        all_calls = [call for own, _ in logs for call in own]
        zero, end = self._schedule.zero_ns, plan.calls.end
        events = [e for node in plan.servers.nodes for e in self._cluster.events(node) if 0 <= e.at - zero < end]
        writers = [name for name, other in self._plans.items() if other.writes]
        run = calls.measure(all_calls, end)
        run.metrics |= client_metrics(all_calls, [note for _, own in logs for note in own])
        run.metrics |= server_metrics(events, table, writers == [table])
        # Cassandra counts deliveries by the page of 512 KiB, which a low throttle stretches over minutes.
        if "hinted_handoff_throttle" in plan.servers.yaml:
            run.metrics.pop("hints_delivered", None)
        return run

    def _create_tables(self) -> None:
        servers = self._cluster.servers
        datacenters = dict.fromkeys(map(servers.datacenter, servers.nodes))
        for factor in {plan.replication_factor for plan in self._plans.values()}:
            replication = {"class": "NetworkTopologyStrategy", **dict.fromkeys(datacenters, factor)}
            self._ask("cql", f"CREATE KEYSPACE rf{factor} WITH replication = {replication}")
        for table, plan in {"warm": self._plans["t0"], **self._plans}.items():
            options = " AND ".join(f"{name} = {value!r}" for name, value in plan.table_options.items())
            name = f"rf{plan.replication_factor}.{table}"
            self._ask("cql", f"CREATE TABLE {name} (k int PRIMARY KEY, v bigint) WITH {options}")
        self._ask("await-schema")

    def _open(self, table: str, plan: Plan, client: str) -> None:
        """client1 is in the datacenter of n1 and can be pinned to that node, client2 to n2, and so on."""
        name, nodes = f"{table}-{client}", plan.servers.nodes
        home = nodes[plan.calls.clients.index(client) % len(nodes)]
        self._ask(
            "open",
            self._write_config(name, plan.driver, home),
            f"rf{plan.replication_factor}.{table}",
            plan.read_level,
            plan.write_level,
            self._cluster.addresses[home] if plan.is_pinned else "-",
            plan.calls.write(self._sandbox.folder / f"{name}.plan", client, self._number),
            self._sandbox.log(name),
        )

    def _write_config(self, name: str, settings: Mapping[str, object], home: str) -> str:
        location = {
            "basic.contact-points": [f"{self._cluster.addresses[home]}:9042"],
            "basic.load-balancing-policy.local-datacenter": self._cluster.servers.datacenter(home),
        }
        entries = {**THREADS, **settings, **location}.items()
        path = self._sandbox.folder / f"{name}.conf"
        path.write_text("".join(f"datastax-java-driver.{key} = {json.dumps(value)}\n" for key, value in entries))
        return str(path)

    def _ask(self, *words: object) -> None:
        send_line(self._clients, "\t".join(map(str, words)))
        if (reply := read_line(self._clients)) != "ok":
            raise Failure(f"Cassandra command `{words[0]}` failed: {reply}")
