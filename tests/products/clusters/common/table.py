"""Typed access to a TOML table that remembers which keys were read."""

import re
from collections.abc import Collection, Iterator, Mapping
from typing import TypeVar

from .errors import Refusal

T = TypeVar("T")

NUMBER = r"(?:\d[\d_]*\.?\d*|\.\d+)(?:e[+-]?\d+)?"
SECONDS = {"ns": 1e-9, "us": 1e-6, "µs": 1e-6, "ms": 1e-3, "s": 1, "m": 60, "min": 60, "h": 3600, "d": 86400}
PREFIXES = {"": 1, "k": 10**3, "K": 10**3, "M": 10**6, "G": 10**9, "Ki": 2**10, "Mi": 2**20, "Gi": 2**30}
# The last word of a product's setting, and the unit that it names.
SETTING_UNITS = {"ms": 1e-3, "seconds": 1, "minutes": 60, "hours": 3600}


def parse_duration(text: str) -> float | None:
    """Converts `150ms` or `1m30s` to seconds."""
    part = rf"({NUMBER}) ?({'|'.join(sorted(SECONDS, key=len, reverse=True))}) ?"
    if not re.fullmatch(f"(?:{part})+", text):
        return None
    return sum(float(number) * SECONDS[unit] for number, unit in re.findall(part, text))


def flatten(table: Mapping[str, object], prefix: str = "") -> dict[str, object]:
    """Joins the keys of nested tables with dots. An empty table stays a value."""
    flat: dict[str, object] = {}
    for key, value in table.items():
        flat.update(flatten(value, f"{prefix}{key}.") if isinstance(value, dict) and value else {prefix + key: value})
    return flat


class Table:
    """A table with dotted keys. A getter without a default refuses a missing key."""

    def __init__(self, values: Mapping[str, object], name: str = "") -> None:
        self._values = flatten(values)
        self._name = name
        self._read: set[str] = set()
        self._children: dict[str, list[Table]] = {}

    def refusal(self, key: str, reason: str) -> Refusal:
        """An error that names the key by its full path."""
        return Refusal(f"`{(self._name + key).rstrip('.')}`: {reason}")

    def has(self, key: str) -> bool:
        """Whether the key, or a table of that name, is present. This does not count as reading it."""
        return key in self._values or bool(self.keys(key))

    def keys(self, table: str) -> list[str]:
        """The keys below a table, without its name. This does not count as reading them."""
        return [key.removeprefix(table + ".") for key in self._values if key.startswith(table + ".")]

    def ignore(self, *keys: str) -> None:
        """Accepts keys, or whole tables, that cannot affect a real cluster."""
        for key in keys:
            self._read.update([key], (f"{key}.{rest}" for rest in self.keys(key)))

    def value(self, key: str, default: object = None) -> object:
        """A value of any type."""
        if self.keys(key) and key not in self._values:
            raise self.refusal(key, "the recorder needs a single value, not a table or a distribution")
        self._read.add(key)
        value = self._values.get(key, default)
        if value is None:
            raise self.refusal(key, "this key is required")
        return value

    def _typed(self, key: str, default: T | None, kind: type[T], expected: str) -> T:
        value = self.value(key, default)
        if not isinstance(value, kind) or type(value) is not kind:
            raise self.refusal(key, f"expected {expected}, found {value!r}")
        return value

    def text(self, key: str, default: str | None = None) -> str:
        return self._typed(key, default, str, "a string")

    def boolean(self, key: str, default: bool | None = None) -> bool:
        return self._typed(key, default, bool, "true or false")

    def integer(self, key: str, default: int | None = None, minimum: int = 0) -> int:
        value = self._typed(key, default, int, "an integer")
        if value < minimum:
            raise self.refusal(key, f"must be at least {minimum}")
        return value

    def choice(self, key: str, choices: Collection[str], default: str | None = None) -> str:
        value = self.text(key, default)
        if value not in choices:
            raise self.refusal(key, f"the recorder supports {', '.join(choices)}, but not {value!r}")
        return value

    def duration(self, key: str, default: float | None = None) -> float:
        """A fixed duration, in seconds."""
        value = self.value(key, default)
        if default is not None and not self.has(key):
            return default
        seconds = parse_duration(value) if isinstance(value, str) else None
        if seconds is None:
            raise self.refusal(key, f'expected a fixed duration such as "1.5s", found {value!r}')
        return seconds

    def optional_duration(self, key: str) -> float | None:
        return self.duration(key) if self.has(key) else None

    def rate(self, key: str) -> float:
        """A positive rate such as `500/s`, `1k/s` or `5/10s`, per second."""
        text = self.text(key)
        match = re.fullmatch(rf"({NUMBER})([kMG]?)/(\d*)(.+)", text)
        period = parse_duration((match[3] or "1") + match[4]) if match else None
        if not match or not period or not float(match[1]):
            raise self.refusal(key, f'expected a positive rate such as "20/s", found {text!r}')
        return float(match[1]) * PREFIXES[match[2]] / period

    def size(self, key: str, default: int | None = None) -> int:
        """A number of bytes, or a size such as `64KiB`."""
        value = self.value(key, default)
        match = re.fullmatch(rf"({NUMBER}) ?(?:({'|'.join(PREFIXES)})B)?", str(value))
        if not match:
            raise self.refusal(key, f"expected a number of bytes, found {value!r}")
        return round(float(match[1]) * PREFIXES[match[2] or ""])

    def optional_bandwidth(self, key: str) -> int | None:
        """In bits per second."""
        if not self.has(key):
            return None
        match = re.fullmatch(rf"({NUMBER}) ?([kMG]?)(bit|B)/s", self.text(key))
        if not match or not float(match[1]):
            raise self.refusal(key, 'expected a positive bandwidth such as "5MB/s"')
        return round(float(match[1]) * PREFIXES[match[2]] * (8 if match[3] == "B" else 1))

    def names(self, key: str) -> tuple[str, ...]:
        """A string or a list of strings."""
        return self.as_names(key, self.value(key))

    def as_names(self, key: str, value: object) -> tuple[str, ...]:
        """Like `names`, for a part of the key's value."""
        names = value if isinstance(value, list) else [value]
        if not names or not all(isinstance(name, str) for name in names):
            raise self.refusal(key, f"expected a name or a list of names, found {value!r}")
        return tuple(map(str, names))

    def tables(self, key: str) -> list["Table"]:
        """An array of tables, which may be absent. Their keys must be read too."""
        if key not in self._children:
            items = self.value(key, [])
            if not isinstance(items, list) or not all(isinstance(item, dict) for item in items):
                raise self.refusal(key, "expected an array of tables")
            self._children[key] = [Table(item, f"{self._name}{key}[{i}].") for i, item in enumerate(items)]
        return self._children[key]

    def settings(self, table: str = "") -> dict[str, str]:
        """Reads all keys of a table that are still unread, as a product's settings.

        A duration becomes a number if the key ends in a unit: `linger.ms = "1s"` gives `1000`.
        """
        prefix = table + "." if table else ""
        if self._values.get(table) == {}:
            self._read.add(table)
        keys = [key for key in self._values if key.startswith(prefix) and key not in self._read]
        return {key.removeprefix(prefix): self._setting(key) for key in keys}

    def _setting(self, key: str) -> str:
        value = self.value(key)
        if isinstance(value, list | dict):
            raise self.refusal(key, "expected a single value")
        unit = SETTING_UNITS.get(key.rpartition(".")[2])
        seconds = parse_duration(value) if isinstance(value, str) else None
        if unit is None or seconds is None:
            return str(value).lower() if isinstance(value, bool) else str(value)
        if abs(seconds / unit - round(seconds / unit)) > 1e-6:
            raise self.refusal(key, "must be a whole number of its unit")
        return str(round(seconds / unit))

    def unread(self) -> Iterator[str]:
        """The full paths of the keys that nothing has read."""
        for key, value in self._values.items():
            is_known_table = value == {} and any(read.startswith(key + ".") for read in self._read)
            if key not in self._read and not is_known_table:
                yield self._name + key
        for children in self._children.values():
            for child in children:
                yield from child.unread()
