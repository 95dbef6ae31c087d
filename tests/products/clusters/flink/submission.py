"""A job on a cluster: its folder, its submission and its journals."""

from collections.abc import Mapping
from typing import Any

from .cluster import BROKER_PORT, FlinkCluster, properties
from .history import History
from .plan import BROKER, Job, KafkaClients, Operator


def prefixed(prefix: str, values: Mapping[str, object]) -> dict[str, object]:
    return {f"{prefix}.{key}": value for key, value in values.items()}


def operator_properties(operator: Operator) -> dict[str, object]:
    values: dict[str, object] = {
        "name": operator.name,
        "parallelism": operator.parallelism,
        "group": operator.slot_group,
        "filter": operator.filter,
        "cost.ns": round(operator.cost * 1e9),
        "copying.ms": round(operator.copying * 1e3),
        "fail.at.ms": ",".join(str(round(time * 1e3)) for time in operator.fail_at),
    }
    if operator.is_keyed:
        values["keyed"] = "true"
    if operator.poison is not None:
        values["poison"] = operator.poison
    return values


class Submission:
    def __init__(self, cluster: FlinkCluster, name: str, job: Job, seed: int) -> None:
        """Builds the job and connects its Kafka clients."""
        self.job = job
        self.id = ""
        self._cluster = cluster
        self._folder = cluster.sandbox.folder / name
        self._folder.mkdir()
        (self._folder / "job.properties").write_text(properties(self._properties(seed)))
        self._ask("build")
        if job.kafka:
            self._ask("connect")

    def submit(self) -> None:
        """Returns when all tasks are deployed. They begin to run at `start`."""
        self.id = self._ask("submit")
        self._cluster.wait(self._is_deployed, "the job's deployment")

    def start(self, epoch_ms: int) -> None:
        staged = self._folder / "start.tmp"
        staged.write_text(str(epoch_ms))
        staged.rename(self._folder / "start")

    def finish(self) -> str:
        """Stops the Kafka clients, and returns the report of `Endpoints.finish`."""
        return self._ask("finish") if self.job.kafka else ""

    def placement(self) -> list[list[str]]:
        """The worker of each subtask, by vertex."""
        vertices = (self._rest(f"/vertices/{vertex['id']}") for vertex in self._rest()["vertices"])
        return [[task["taskmanager-id"].partition("-")[0] for task in vertex["subtasks"]] for vertex in vertices]

    def history(self, start_ms: int, end_ms: int) -> History:
        logs = (self._cluster.sandbox.log(node) for node in self._cluster.coordinators)
        return History([log for log in logs if log.exists()], self.id, start_ms, end_ms)

    def journal(self, name: str) -> list[tuple[int, ...]]:
        """The complete rows of a journal. Each starts with its time, in milliseconds since the epoch."""
        path = self._folder / name
        lines = path.read_text().split("\n")[:-1] if path.exists() else []
        return [tuple(map(int, line.split())) for line in lines]

    def _ask(self, verb: str) -> str:
        return self._cluster.ask_client(f"{verb} {self._folder}")

    def _rest(self, path: str = "") -> Any:
        return self._cluster.rest(f"/jobs/{self.id}{path}")

    def _is_deployed(self) -> bool:
        counts = [(vertex["tasks"], vertex["parallelism"]) for vertex in self._rest()["vertices"]]
        return bool(counts) and all(tasks["INITIALIZING"] + tasks["RUNNING"] == total for tasks, total in counts)

    def _properties(self, seed: int) -> dict[str, object]:
        job, records = self.job, self.job.input
        values: dict[str, object] = {
            "input.first.ns": round(records.first * 1e9),
            "input.every.ns": round(records.every * 1e9),
            "input.records": records.records,
            "input.partitions": records.partitions,
            "input.keys": records.keys,
            "input.seed": seed % 2**63,
            "input.padding": records.padding,
            "flink.execution.target": "remote",
            "flink.rest.address": self._cluster.sandbox.address(self._cluster.coordinators[0]),
            "flink.execution.checkpointing.dir": (self._folder / "checkpoints").as_uri(),
            **prefixed("flink", job.flink),
            "operators": len(job.operators),
        }
        for index, operator in enumerate(job.operators):
            values |= prefixed(f"operator.{index}", operator_properties(operator))
        if job.kafka:
            return values | prefixed("kafka", self._kafka_properties(job.kafka))
        return values | {"operator.0.journal": "reads", f"operator.{len(job.operators) - 1}.journal": "results"}

    def _kafka_properties(self, kafka: KafkaClients) -> dict[str, object]:
        name = self._folder.name
        values: dict[str, object] = {"group": name, "input": f"{name}-input", "output": f"{name}-output"}
        servers = {"bootstrap.servers": f"{self._cluster.sandbox.address(BROKER)}:{BROKER_PORT}"}
        clients = {
            "producer": kafka.producer,
            "consumer": kafka.consumer,
            "sink": kafka.sink,
            "source": {},
            "admin": {},
        }
        for client, settings in clients.items():
            values |= prefixed(client, {**servers, **settings})
        return values | {"guarantee": kafka.guarantee}
