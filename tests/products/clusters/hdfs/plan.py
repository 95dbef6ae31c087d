"""Translates a `hadoop` scenario."""

import math
import re
from dataclasses import dataclass

from ..common.calls import CallPlan
from ..common.errors import Refusal
from ..common.scenario import Scenario
from ..common.table import Table, parse_duration

KINDS = ("read", "append")
HADOOP_PREFIXES = ("dfs", "ha", "ipc")
# The units of times whose names do not end in `.ms` or `.seconds`.
SECONDS = re.compile(r".*-sec|dfs\.heartbeat\.interval|dfs\.ha\.log-roll\.period")
MILLISECONDS = re.compile(
    r".*([.-]ms|millis|Msec|timeout|idletime|recheck-interval|safemode\.extension|window\.base)"
    r"|.*\.(stale\.datanode|retry|ping)\.interval"
)
# Hadoop reads these as bytes, with an optional binary prefix.
SIZES = re.compile(r".*(blocksize|block-size|bandwidthPerSec)")
MAX_FILES = 3000
MAX_INPUT_BYTES = 1 << 30


@dataclass(frozen=True)
class Servers:
    datanodes: tuple[str, ...]
    namenodes: tuple[str, ...]
    # Empty without high availability.
    journalnodes: tuple[str, ...]
    racks: int
    zookeeper_tick_ms: int
    settings: dict[str, str]

    @property
    def nodes(self) -> tuple[str, ...]:
        return self.datanodes + self.namenodes + self.journalnodes

    @property
    def is_highly_available(self) -> bool:
        return len(self.namenodes) > 1

    def rack(self, datanode: str) -> int:
        """Consecutive DataNodes share a rack."""
        return self.datanodes.index(datanode) * min(self.racks, len(self.datanodes)) // len(self.datanodes)

    def dead_interval(self) -> float:
        """The seconds of silence after which a DataNode can be declared dead."""
        recheck = int(self.settings.get("dfs.namenode.heartbeat.recheck-interval", 300_000))
        return recheck / 500 + 10 * int(self.settings.get("dfs.heartbeat.interval", 3))


def parse_size(table: Table, key: str, value: str) -> int:
    match = re.fullmatch(r"(\d+)([kmgtpe]?)", value.strip().lower())
    if not match:
        raise table.refusal(f"hadoop.{key}", 'expected a number of bytes, or a size such as "128m"')
    return int(match[1]) << 10 * ("", *"kmgtpe").index(match[2])


def read_settings(table: Table) -> dict[str, str]:
    """Hadoop's own settings. Many of its times must be plain numbers, so durations are converted."""
    settings = {}
    for prefix in HADOOP_PREFIXES:
        for rest, value in table.settings(f"hadoop.{prefix}").items():
            key, seconds = f"{prefix}.{rest}", parse_duration(value)
            if SIZES.fullmatch(key):
                value = str(parse_size(table, key, value))
            elif seconds is not None:
                unit = 1 if SECONDS.fullmatch(key) else 1e-3 if MILLISECONDS.fullmatch(key) else None
                if unit is None or not math.isclose(seconds / unit, round(seconds / unit)):
                    raise table.refusal(f"hadoop.{key}", "expected a whole number in Hadoop's unit")
                value = str(round(seconds / unit))
            settings[key] = value
    return settings


def is_client_only(key: str) -> bool:
    """DataNodes also use the client's socket timeout."""
    return key in ("dfs.blocksize", "dfs.replication") or (key.startswith("dfs.client.") and "socket" not in key)


def read_append(table: Table, block_size: int) -> dict[str, object]:
    """How the client appends. The pause is in milliseconds."""
    pause = "hadoop.append.pause"
    return {
        "bytes": table.size("workload.size", block_size),
        "sync": table.choice("hadoop.append.sync", ("hsync", "hflush", "none"), "hsync"),
        "writes": table.integer("hadoop.append.writes", 1, minimum=1),
        "pause": round(table.duration(pause) * 1000)
        if isinstance(table.value(pause, 0), str)
        else table.integer(pause, 0),
        "new_block": table.boolean("hadoop.append.new_block", False),
    }


class Plan:
    def __init__(self, scenario: Scenario) -> None:
        table = scenario.table
        if table.integer("cluster.masters", 1):
            raise table.refusal("cluster.masters", "the recorder runs HDFS without MapReduce; set this to 0")
        settings = read_settings(table)
        self.block_size = int(settings.setdefault("dfs.blocksize", str(128 << 20)))
        self.client_settings = {key: value for key, value in settings.items() if is_client_only(key)}
        self.servers = self._read_servers(scenario, {k: v for k, v in settings.items() if not is_client_only(k)})
        self.bandwidth = table.optional_bandwidth("network.bandwidth")
        self.input_files = table.integer("hadoop.input_blocks", 24, minimum=1)
        if self.input_files * self.block_size > MAX_INPUT_BYTES:
            raise table.refusal("hadoop.dfs.blocksize", "the recorder writes at most 1 GiB of input; lower this")
        clients = scenario.nodes("clients", 1)
        self.calls = CallPlan(scenario, clients, KINDS) if table.has("workload") else None
        self.clients = clients if self.calls else []
        self.append = read_append(table, self.block_size)
        self.targets = self._targets()
        scenario.check_targets([*self.targets, "active", *["standby"] * self.servers.is_highly_available])
        for index, fault in enumerate(scenario.faults):
            rolls_journal = fault.kind == "rolling_restart" and any(name.startswith("journal") for name in fault.names)
            if rolls_journal and fault.wait_for_health:
                raise Refusal(
                    f"`fault[{index}]`: JournalNodes have no health check here; set `wait_for_health = false`"
                )
        named = {name for fault in scenario.faults for name in fault.names}
        # Clients share one process, unless they need hosts of their own.
        self.has_client_hosts = bool(self.bandwidth or named & {"clients", *clients})
        self.files = self._count_files(table)

    @staticmethod
    def _read_servers(scenario: Scenario, settings: dict[str, str]) -> Servers:
        table = scenario.table
        roles = (("datanodes", 6, "n"), ("namenodes", 2, None), ("journalnodes", 3, None))
        for role, default, _ in roles:
            table.integer(f"cluster.{role}", default, minimum=1)
        for key in ("dfs.heartbeat.interval", "dfs.namenode.heartbeat.recheck-interval"):
            if not settings.get(key, "1").isdecimal():
                raise table.refusal(f"hadoop.{key}", "expected a whole number or a duration")
        datanodes, namenodes, journalnodes = (tuple(scenario.nodes(*role)) for role in roles)
        racks = table.integer("hadoop.racks", 3, minimum=1)
        tick = table.integer("hadoop.zookeeper.tickTime", 2000, minimum=1)
        return Servers(datanodes, namenodes, journalnodes if len(namenodes) > 1 else (), racks, tick, settings)

    def _targets(self) -> dict[str, list[str]]:
        """The nodes of each fixed target."""
        roles = {role: list(getattr(self.servers, role)) for role in ("datanodes", "namenodes", "journalnodes")}
        roles["clients"] = self.clients
        nodes = {node: [node] for role in roles.values() for node in role}
        return nodes | {name: role for name, role in roles.items() if role}

    def _count_files(self, table: Table) -> int:
        """Every key's file exists from the start. Empty files are alike, so one per call is enough."""
        if not self.calls:
            return self.input_files
        files, period = self.calls.keys, max(0, self.calls.stop - self.calls.start)
        if self.calls.think != 0 and (len(self.clients) == 1 or not self.has_client_hosts):
            rate = self.calls.users / self.calls.think if self.calls.think else table.rate("workload.rate")
            # The margin is six standard deviations of Poisson arrivals.
            files = min(files, self.input_files + math.ceil(rate * period + 6 * math.sqrt(rate * period)))
        if files > MAX_FILES:
            raise table.refusal("workload.keys", f"the recorder creates at most {MAX_FILES} files, but needs {files}")
        return max(files, self.input_files)
