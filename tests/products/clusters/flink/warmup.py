"""Loads classes before a run, so that it measures Flink's protocols and not the start of its JVMs."""

import shutil
import sys
import time
from dataclasses import replace

from ..common.sandbox import Sandbox
from ..common.tools import wait_until
from .cluster import FlinkCluster
from .distribution import MAIN_CLASSES, Distribution
from .plan import UNBOUNDED, Input, Job, KafkaClients, Layout, Operator
from .settings import DEFAULT_RECORDS_PER_BUFFER, INTERVAL, SESSION_TIMEOUT
from .submission import Submission

WARM_UP_RESULTS = 20


def warm_up(cluster: FlinkCluster, workers: int, uses_kafka: bool) -> None:
    """Runs a job on the first workers until it has results and a checkpoint."""
    sink = {"transaction.timeout.ms": cluster.layout.broker.get("transaction.max.timeout.ms", "60000")}
    job = Job(
        Input(0.01, UNBOUNDED, workers, 100, DEFAULT_RECORDS_PER_BUFFER),
        (Operator("read", workers), Operator("work", workers, is_keyed=True)),
        {INTERVAL: "200 ms"},
        KafkaClients("EXACTLY_ONCE", {}, {"isolation.level": "read_committed"}, sink) if uses_kafka else None,
    )
    submission = Submission(cluster, "warm-up", job, 0)
    submission.submit()
    submission.start(time.time_ns() // 1_000_000)
    cluster.wait(lambda: len(submission.journal("results")) >= WARM_UP_RESULTS, "the warm-up job's results")
    cluster.wait(lambda: bool(submission.history(0, sys.maxsize).checkpoint_durations_ms()), "a checkpoint")
    submission.finish()
    cluster.rest(f"/jobs/{submission.id}", "PATCH")
    slots = workers * cluster.layout.slots
    cluster.wait(lambda: cluster.rest("/overview")["slots-available"] == slots, "the warm-up job to end")


def stop(sandbox: Sandbox, node: str) -> None:
    sandbox.nodes[node].terminate()
    wait_until(lambda: not sandbox.is_running(node), f"{node} to exit")


def create_archives(distribution: Distribution) -> None:
    """Runs each program once and stores its class data archive, unless that was done before."""
    archives = [distribution.archive(program) for program in MAIN_CLASSES]
    if all(archive.exists() for archive in archives):
        return
    print("creating class data archives for Flink", file=sys.stderr)
    layout = Layout(1, 1, 1, {"high-availability.type": "zookeeper", SESSION_TIMEOUT: "60000 ms"})
    with Sandbox() as sandbox:
        cluster = FlinkCluster(sandbox, replace(distribution, dumps_archives=True), layout, {})
        cluster.start(workers=1, has_broker=True, has_controller=False)
        warm_up(cluster, workers=1, uses_kafka=True)
        # In reverse order, each process can still reach those that it depends on.
        for node in reversed(sandbox.nodes):
            stop(sandbox, node)
        for archive in archives:
            shutil.move(sandbox.folder / archive.name, archive.with_suffix(".tmp"))
            archive.with_suffix(".tmp").rename(archive)
