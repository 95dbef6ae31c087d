"""Translates a `raft` scenario. Defaults are the simulator's."""

from typing import NamedTuple

from ..common.calls import CallPlan, nanoseconds
from ..common.links import Links
from ..common.scenario import Scenario
from ..common.table import Table, parse_duration
from .release import RELEASES

KINDS = ("get", "put", "cas", "append")


class Step(NamedTuple):
    """A step of `raft.plan`. It has either members or the target of a transfer."""

    at: float
    members: tuple[str, ...] = ()
    transfer: str = ""


def read_server_flags(table: Table) -> dict[str, object]:
    heartbeat, rest = divmod(nanoseconds(table.duration("raft.heartbeat", 0.1)), 10**6)
    if rest or not heartbeat:
        raise table.refusal("raft.heartbeat", "must be a whole number of milliseconds, above 0")
    key = "raft.election_timeout"
    low, *high = (nanoseconds(parse_duration(bound.strip()) or 0) for bound in table.text(key, "1s..2s").split(".."))
    if high != [2 * low]:
        raise table.refusal(key, 'etcd needs a range that ends at twice its start, such as "1s..2s"')
    ticks, rest = divmod(low, heartbeat * 10**6)
    if rest or ticks < 5 or low > nanoseconds(50):
        raise table.refusal(key, "must start at a whole number of heartbeats, at least 5, and at 50 s or less")
    flags: dict[str, object] = {"heartbeat-interval": heartbeat, "election-timeout": ticks * heartbeat}
    for name in ("pre_vote", "strict_reconfig_check"):
        if table.has(f"raft.{name}"):
            flags[name.replace("_", "-")] = table.boolean(f"raft.{name}")
    return flags


def read_client_flags(table: Table) -> dict[str, object]:
    flags: dict[str, object] = {"serializable": table.boolean("raft.serializable_reads", False)}
    if (deadline := table.optional_duration("raft.deadline")) is not None:
        if not deadline:
            raise table.refusal("raft.deadline", "must be above 0")
        flags["deadline"] = f"{nanoseconds(deadline)}ns"
    if table.has("raft.value_size"):
        flags["size"] = table.size("raft.value_size")
    return flags


class Plan:
    def __init__(self, scenario: Scenario) -> None:
        table = scenario.table
        self.release = RELEASES[table.choice("raft.profile", RELEASES)]
        table.integer("cluster.servers", 5, minimum=1)
        table.integer("cluster.clients", 4, minimum=1)
        self.servers = scenario.nodes("servers", 5, "n")
        self.clients = scenario.nodes("clients", 4)
        self.roles = {"servers": self.servers, "clients": self.clients}
        servers = ["servers", *self.servers, "leader", "follower", "followers"]
        scenario.check_targets([*servers, "clients", *self.clients], wipeable=servers)

        count = table.integer("raft.initial_members", len(self.servers), minimum=1)
        if count > len(self.servers):
            raise table.refusal("raft.initial_members", "must not exceed the number of servers")
        self.initial_members = self.servers[:count]
        self.learners = () if table.value("raft.learners", []) == [] else self._read_servers(table, "raft.learners")
        self.initial_voters = [node for node in self.initial_members if node not in self.learners]
        if not self.initial_voters or count - len(self.initial_voters) > 1:
            raise table.refusal("raft.learners", "etcd needs a voter, and allows one learner at a time")
        self.joins_as_learner = table.choice("raft.join_as", ("voter", "learner"), "voter") == "learner"
        self.steps = [self._read_step(step) for step in table.tables("raft.plan")]
        if self.steps != sorted(self.steps, key=lambda step: step.at):
            raise table.refusal("raft.plan", "the steps must be in time order")

        self.balancing = table.choice("raft.endpoints", ("round-robin", "pinned"), "round-robin")
        self.server_flags = read_server_flags(table)
        self.client_flags = read_client_flags(table)
        self.links = Links(table, self.roles)
        self.calls = CallPlan(scenario, self.clients, KINDS, KINDS[:3])

    def endpoints(self, client: str) -> list[str]:
        if self.balancing == "pinned":
            return [self.initial_voters[self.clients.index(client) % len(self.initial_voters)]]
        return [node for node in self.servers if node not in self.learners]

    def _read_servers(self, table: Table, key: str) -> tuple[str, ...]:
        names = table.names(key)
        if unknown := [name for name in names if name not in self.servers]:
            raise table.refusal(key, f"{unknown[0]!r} is not a server")
        return tuple(node for node in self.servers if node in names)

    def _read_step(self, table: Table) -> Step:
        if table.has("members") == table.has("transfer"):
            raise table.refusal("", "a step needs either `members` or `transfer`")
        if table.has("members"):
            return Step(table.duration("at", 0), members=self._read_servers(table, "members"))
        return Step(table.duration("at", 0), transfer=table.choice("transfer", self.servers))
