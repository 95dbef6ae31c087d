"""Translates a `dataflow` scenario."""

from dataclasses import replace

from ..common.scenario import Scenario
from ..common.table import Table
from . import settings
from .plan import LEADER, Input, Job, Layout, Operator, Plan, role_targets
from .settings import (
    CHECKPOINTING,
    SESSION_TIMEOUT,
    Keys,
    boolean,
    duration,
    integer,
    read_keys,
)

OPERATORS = "dataflow.operators"
CLUSTER_KEYS: Keys = {
    "heartbeat": ("heartbeat.interval", duration),
    "heartbeat_timeout": ("heartbeat.timeout", duration),
    "rpc_timeout": ("pekko.ask.timeout", duration),
    "rpc_failure_threshold": ("heartbeat.rpc-failure-threshold", integer),
    "slot_request_timeout": ("slot.request.timeout", duration),
    "failover": ("jobmanager.execution.failover-strategy", settings.one_of("region", "full")),
}
JOB_KEYS: Keys = {
    "buffer_timeout": ("execution.buffer-timeout.interval", duration),
    "backoff_multiplier": ("restart-strategy.exponential-delay.backoff-multiplier", settings.number),
    "checkpointing.interval": (settings.INTERVAL, duration),
    "checkpointing.mode": (CHECKPOINTING + "mode", settings.guarantee("exactly-once", "at-least-once")),
    "checkpointing.unaligned": (CHECKPOINTING + "unaligned.enabled", boolean),
    "checkpointing.timeout": (CHECKPOINTING + "timeout", duration),
    "checkpointing.min_pause": (CHECKPOINTING + "min-pause", duration),
    "checkpointing.max_concurrent": (CHECKPOINTING + "max-concurrent-checkpoints", integer),
    "checkpointing.tolerable_failures": (CHECKPOINTING + "tolerable-failed-checkpoints", integer),
}


def read_plan(scenario: Scenario) -> Plan:
    table = scenario.table
    table.choice("dataflow.execution", ["streaming"], "streaming")
    workers, coordinators = scenario.nodes("workers", 3, "n"), scenario.nodes("coordinators", 1)
    flink = read_keys(table, "dataflow.", CLUSTER_KEYS)
    if table.boolean("dataflow.high_availability", len(coordinators) > 1):
        flink |= {"high-availability.type": "zookeeper", SESSION_TIMEOUT: "15000 ms"}
        flink |= read_keys(table, "dataflow.", {"lease": (SESSION_TIMEOUT, duration)})
    layout = Layout(
        len(workers),
        len(coordinators),
        table.integer("dataflow.slots", 8, minimum=1),
        flink,
        table.boolean("dataflow.fixed_resource_id", False),
    )
    targets = role_targets("worker", workers) | role_targets("coordinator", coordinators)
    return Plan(layout, read_job(table), targets | {"servers": targets["workers"], LEADER: (LEADER,)})


def read_job(table: Table) -> Job:
    names = read_order(table)
    operators: list[Operator] = []
    for name in names:
        operator = read_operator(table, name, is_source=name == names[0], is_sink=name == names[-1])
        group = read_slot_group(table, operator, operators[-1] if operators else None)
        operators.append(replace(operator, slot_group=group))
    source = f"{OPERATORS}.{names[0]}.source"
    settings.accept_if_empty(table, source)
    records = Input(
        settings.read_interval(table, f"{source}.every", 0.001),
        settings.read_record_count(table, f"{source}.records"),
        table.integer(f"{source}.partitions", operators[0].parallelism, minimum=1),
        settings.read_key_count(table, f"{source}.keys", 100),
        settings.read_records_per_buffer(table, "dataflow.buffer"),
    )
    flink = read_keys(table, "dataflow.", JOB_KEYS) | settings.read_restart_strategy(table, "dataflow.restart")
    return Job(records, tuple(operators), settings.without_disabled_interval(flink))


def read_order(table: Table) -> list[str]:
    """The operators from source to sink."""
    names = list(dict.fromkeys(key.partition(".")[0] for key in table.keys(OPERATORS)))
    successors = {}
    for name in names:
        key = f"{OPERATORS}.{name}.from"
        successors[table.names(key) if table.has(key) else ()] = name
    order: list[str] = []
    while name := successors.pop(tuple(order[-1:]), ""):
        order.append(name)
    if len(order) < max(2, len(names)):
        raise table.refusal(
            OPERATORS, "the recorder needs one source, any sequence of `filter` and `sum`, and one sink"
        )
    return order


def read_operator(table: Table, name: str, is_source: bool, is_sink: bool) -> Operator:
    prefix, task = f"{OPERATORS}.{name}.", f"dataflow.tasks.{name}."
    operator = Operator(
        name,
        table.integer(prefix + "parallelism", 1, minimum=1),
        copying=table.duration(task + "copying", table.duration("dataflow.checkpointing.copying", 0)),
        fail_at=settings.read_times(table, task + "fail_at"),
    )
    if is_source:
        return replace(operator, poison=settings.read_optional_integer(table, task + "poison"))
    operator = replace(operator, cost=table.duration(prefix + "cost", 0))
    if is_sink:
        table.choice(prefix + "sink", ["plain"])
        return operator
    if table.has(prefix + "sum"):
        settings.accept_if_empty(table, prefix + "sum")
        return replace(operator, is_keyed=True)
    if table.has(prefix + "filter"):
        return replace(operator, filter=table.integer(prefix + "filter", minimum=1))
    raise table.refusal(prefix, "the recorder supports only `filter` and `sum` between the source and the sink")


def read_slot_group(table: Table, operator: Operator, upstream: Operator | None) -> str:
    """Without slot sharing, each chain of operators has a group of its own."""
    if table.boolean("dataflow.slot_sharing", False):
        default = upstream.slot_group if upstream else "default"
    elif upstream and not operator.is_keyed and upstream.parallelism == operator.parallelism:
        default = upstream.slot_group
    else:
        default = operator.name
    return table.text(f"dataflow.tasks.{operator.name}.slot_group", default)
