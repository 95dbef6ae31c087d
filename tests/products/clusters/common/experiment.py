"""The interface between the recorder and a product."""

from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Self

from .sandbox import Sandbox
from .scenario import Scenario


@dataclass
class Run:
    """The measurements of one scenario in one run."""

    # Only figures that are measured by the definition of the simulator's metric of that name.
    metrics: dict[str, int]
    # The product's errors, counted by type.
    errors: dict[str, int] = field(default_factory=dict)
    notes: dict[str, object] = field(default_factory=dict)


class Experiment(ABC):
    """A scenario, translated for a product. Creating one has no side effects."""

    scenario: Scenario
    # The header of the recording: a name such as "Kafka 3.9.1", the artifacts, and the real settings.
    product: str
    versions: Mapping[str, str]
    settings: Mapping[str, object]

    def can_share_cluster(self, other: Self) -> bool:
        """Whether both can run side by side on one cluster. This must be an equivalence relation."""
        return False

    @abstractmethod
    def install(self, cache: Path) -> None:
        """Fetches and compiles what `run` needs. It is called outside the sandbox, for every experiment."""

    @classmethod
    @abstractmethod
    def run(cls, batch: Sequence[Self], sandbox: Sandbox, number: int) -> list[Run]:
        """Starts a cluster, runs the batch on it, and returns one result each. Runs are numbered from 0."""
