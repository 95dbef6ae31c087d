"""Reads the keys that `dataflow` and `pipeline` have in common, and converts values to Flink's notation."""

from collections.abc import Callable, Mapping

from ..common.table import Table
from .plan import RECORD_BYTES, SEGMENT_BYTES, UNBOUNDED

# Converts the value of a key to a Flink setting.
Converter = Callable[[Table, str], str]
# Flink's name and the converter, by the scenario's key.
Keys = Mapping[str, tuple[str, Converter]]

CHECKPOINTING = "execution.checkpointing."
INTERVAL = CHECKPOINTING + "interval"
SESSION_TIMEOUT = "high-availability.zookeeper.client.session-timeout"
DEFAULT_RECORDS_PER_BUFFER = 1365


def duration(table: Table, key: str) -> str:
    millis = table.duration(key) * 1000
    if abs(millis - round(millis)) > 1e-6:
        raise table.refusal(key, "Flink needs a whole number of milliseconds")
    return f"{round(millis)} ms"


def millis(setting: str) -> int:
    """The inverse of `duration`."""
    return int(setting.removesuffix(" ms"))


def boolean(table: Table, key: str) -> str:
    return str(table.boolean(key)).lower()


def integer(table: Table, key: str) -> str:
    return str(table.integer(key, minimum=-1))


def number(table: Table, key: str) -> str:
    value = table.value(key)
    if type(value) not in (int, float):
        raise table.refusal(key, f"expected a number, found {value!r}")
    return str(value)


def one_of(*choices: str) -> Converter:
    return lambda table, key: table.choice(key, choices)


def guarantee(*choices: str) -> Converter:
    """Converts a choice such as `exactly-once` to `EXACTLY_ONCE`."""
    return lambda table, key: table.choice(key, choices).upper().replace("-", "_")


def read_keys(table: Table, prefix: str, keys: Keys) -> dict[str, str]:
    """Converts those keys that are present."""
    return {name: convert(table, prefix + key) for key, (name, convert) in keys.items() if table.has(prefix + key)}


# Flink's name and the keys of each restart strategy.
RESTART_STRATEGIES: Mapping[str, tuple[str, Keys]] = {
    "never": ("none", {}),
    "fixed_delay": ("fixed-delay", {"attempts": ("attempts", integer), "delay": ("delay", duration)}),
    "failure_rate": (
        "failure-rate",
        {
            "failures": ("max-failures-per-interval", integer),
            "interval": ("failure-rate-interval", duration),
            "delay": ("delay", duration),
        },
    ),
    "exponential": (
        "exponential-delay",
        {
            "first": ("initial-backoff", duration),
            "most": ("max-backoff", duration),
            "reset": ("reset-backoff-threshold", duration),
        },
    ),
}


def read_restart_strategy(table: Table, key: str) -> dict[str, str]:
    """Reads a table such as `{ fixed_delay = { attempts = 3 } }`."""
    present = [name for name in RESTART_STRATEGIES if table.has(f"{key}.{name}")]
    if not present:
        return {}
    if len(present) > 1:
        raise table.refusal(key, f"expected one strategy, found {', '.join(present)}")
    prefix, (strategy, keys) = f"{key}.{present[0]}", RESTART_STRATEGIES[present[0]]
    accept_if_empty(table, prefix)
    settings = {f"restart-strategy.{strategy}.{k}": v for k, v in read_keys(table, prefix + ".", keys).items()}
    return {"restart-strategy.type": strategy} | settings


def accept_if_empty(table: Table, key: str) -> None:
    """Reads a table without keys, such as `sum = {}`."""
    if not table.keys(key) and table.value(key) != {}:
        raise table.refusal(key, "expected a table")


def without_disabled_interval(settings: Mapping[str, str]) -> dict[str, str]:
    """A scenario disables checkpoints with an interval of zero, and Flink by omitting it."""
    return {key: value for key, value in settings.items() if (key, value) != (INTERVAL, "0 ms")}


def read_times(table: Table, key: str) -> tuple[float, ...]:
    times = table.value(key, [])
    if not isinstance(times, list):
        raise table.refusal(key, "expected a list of durations")
    return tuple(Table({key: time}).duration(key) for time in times)


def read_optional_integer(table: Table, key: str) -> int | None:
    return table.integer(key) if table.has(key) else None


def read_key_count(table: Table, key: str, default: int) -> int:
    """Reads a uniform key distribution."""
    uniform = f"{key}.uniform.count"
    return table.integer(uniform if table.has(uniform) else key, default, minimum=1)


def read_interval(table: Table, key: str, default: float) -> float:
    interval = table.duration(key, default)
    if interval < 1e-4:
        raise table.refusal(key, "the recorder logs every record, and needs at least 100us")
    return interval


def read_record_count(table: Table, key: str) -> int:
    return min(table.integer(key, UNBOUNDED), UNBOUNDED)


def read_records_per_buffer(table: Table, key: str) -> int:
    records = table.integer(key, DEFAULT_RECORDS_PER_BUFFER, minimum=1)
    if records > SEGMENT_BYTES // RECORD_BYTES:
        raise table.refusal(key, f"a network buffer holds at most {SEGMENT_BYTES // RECORD_BYTES} records")
    return records
