"""Runs scenarios on a Flink cluster."""

import time
from collections.abc import Sequence
from dataclasses import asdict, replace
from pathlib import Path
from typing import Self

from ..common import java
from ..common.errors import Failure, Refusal
from ..common.experiment import Experiment, Run
from ..common.sandbox import Sandbox
from ..common.scenario import Scenario
from ..common.schedule import Schedule
from . import dataflow, metrics, pipeline
from .cluster import CLIENT, FLINK_SETTINGS, KAFKA_SETTINGS, FlinkCluster
from .distribution import (
    FLINK_ARTIFACTS,
    FLINK_VERSION,
    KAFKA_ARTIFACTS,
    ZOOKEEPER_ARTIFACTS,
    Distribution,
)
from .plan import BROKER, Plan
from .submission import Submission
from .warmup import create_archives, warm_up

# Flink's default strategy with checkpoints. Without them, there are no restarts.
EXPONENTIAL = "exponential-delay"
# The usual time to deploy a job on a warm cluster.
SUBMISSION_SECONDS = 0.25


def read(scenario: Scenario) -> Experiment:
    plan = dataflow.read_plan(scenario) if scenario.protocol == "dataflow" else pipeline.read_plan(scenario)
    scenario.check_targets(plan.targets)
    layout = plan.layout
    if layout.coordinators < 1 or (layout.coordinators > 1 and not layout.is_highly_available):
        raise Refusal("`cluster.coordinators`: Flink needs one, or several with high availability")
    if plan.job.slots > layout.workers * layout.slots:
        raise Refusal(f"the job needs {plan.job.slots} slots, but the workers have {layout.workers * layout.slots}")
    return FlinkExperiment(scenario, plan)


class FlinkExperiment(Experiment):
    product = f"Flink {FLINK_VERSION}"
    distribution: Distribution

    def __init__(self, scenario: Scenario, plan: Plan) -> None:
        self.scenario = scenario
        self.plan = plan
        layout, job = plan.layout, plan.job
        # The job starts on the first workers, as in the simulator. The others join afterwards.
        self.busy_workers = min(layout.workers, job.slots)
        artifacts = FLINK_ARTIFACTS[:1] + (KAFKA_ARTIFACTS if job.kafka else ())
        self.versions = java.versions(artifacts + (ZOOKEEPER_ARTIFACTS if layout.is_highly_available else ()))
        placement = "taskmanager.load-balance.mode"
        self.settings = {"flink": {placement: FLINK_SETTINGS[placement], **layout.flink, **job.flink}}
        if job.kafka:
            self.settings |= {"broker": {**KAFKA_SETTINGS, **layout.broker}, "clients": asdict(job.kafka)}

    def can_share_cluster(self, other: Self) -> bool:
        return self._is_sharable() and other._is_sharable() and self._cluster_key() == other._cluster_key()

    def _is_sharable(self) -> bool:
        """Whether the job never lacks a slot while a worker is left, and spreads evenly beside other jobs."""
        slots = self.plan.job.slots
        return slots <= self.plan.layout.slots and slots % self.busy_workers == 0

    def _cluster_key(self) -> object:
        targets = self.plan.targets
        faults = [
            (
                replace(fault, groups=()),
                [[targets.get(name) for name in group] for group in fault.groups],
                targets["servers"] if fault.kind == "isolate" or "others" in fault.names else None,
            )
            for fault in self.scenario.faults
        ]
        return replace(self.plan.layout, slots=0), self.busy_workers, self.scenario.duration, faults

    def _targets_broker(self) -> bool:
        names = (name for fault in self.scenario.faults for name in fault.names)
        return any(BROKER in self.plan.targets.get(name, ()) for name in names)

    def install(self, cache: Path) -> None:
        self.distribution = Distribution.fetch(cache)
        create_archives(self.distribution)

    @classmethod
    def run(cls, batch: Sequence[Self], sandbox: Sandbox, number: int) -> list[Run]:
        first, uses_kafka = batch[0], any(experiment.plan.job.kafka for experiment in batch)
        layout = replace(first.plan.layout, slots=sum(experiment.plan.layout.slots for experiment in batch))
        cluster = FlinkCluster(sandbox, first.distribution, layout, first.plan.targets)
        cluster.start(first.busy_workers, has_broker=uses_kafka, has_controller=first._targets_broker())
        cluster.add(cluster.coordinators[1:])
        warm_up(cluster, first.busy_workers, uses_kafka)
        submissions = [
            Submission(cluster, f"job{index}", experiment.plan.job, experiment.scenario.seed + number)
            for index, experiment in enumerate(batch)
        ]
        placements = first.deploy(cluster, submissions)
        schedule = Schedule(sandbox, cluster)
        for submission in submissions:
            submission.start(schedule.zero_epoch_ms)
        schedule.run(first.scenario.faults, first.scenario.duration)
        sandbox.check_running([CLIENT])
        runs = [first.measure(submission, schedule) for submission in submissions]
        for run, placement in zip(runs, placements, strict=True):
            run.notes["placement"] = placement
            run.notes["cpu_idle_percent"] = round(schedule.idle * 100)
            run.notes["down_at_end"] = [node for node in sandbox.nodes if not sandbox.is_running(node)]
        return runs

    def deploy(self, cluster: FlinkCluster, submissions: Sequence[Submission]) -> list[list[list[str]]]:
        """Submits the jobs and adds the spare workers. Returns the jobs' placements when the run should start.

        The time to detect a fault depends on the phases of the ResourceManager's and the JobMaster's heartbeats.
        Both start at time zero in a scenario, so a run with faults starts at a heartbeat, with new JobMasters.
        """
        lead, spares = SUBMISSION_SECONDS * len(submissions), cluster.workers[self.busy_workers :]
        if self.scenario.faults:
            cluster.await_heartbeat(lead)
        planned = time.monotonic() + lead
        for submission in submissions:
            submission.submit()
        placements = [submission.placement() for submission in submissions]
        if any(len(set().union(*placement)) < self.busy_workers for placement in placements):
            raise Failure(f"Flink did not spread each job over the workers: {placements}")
        time.sleep(max(0, planned - time.monotonic()))
        if spares:
            cluster.add(spares)
            cluster.await_heartbeat()
        return placements

    def measure(self, submission: Submission, schedule: Schedule) -> Run:
        """Measures any job of this experiment's cluster."""
        job, start, end = submission.job, schedule.zero_epoch_ms, round(self.scenario.duration * 1000)
        report = submission.finish()

        def journal(name: str) -> list[metrics.Row]:
            return [(row[0] - start, *row[1:]) for row in submission.journal(name)]

        history = submission.history(start, start + end)
        states, checkpoints = history.states(), history.checkpoint_durations_ms()
        state = states[-1][1]
        exits = [round(e.at * 1000) for e in schedule.events if e.kind == "exit" and e.node.startswith("coordinator")]
        if exits and not self.plan.layout.is_highly_available and state not in ("FINISHED", "FAILED"):
            state = "LOST"
        restarts = history.restarts(job.flink.get("restart-strategy.type", EXPONENTIAL) == EXPONENTIAL)
        figures = {
            "jobs_failed": int(state in ("FAILING", "FAILED", "LOST")),
            "checkpoints_expired": history.expired_checkpoints(),
        }
        sent, reads, exceptions = (metrics.until(journal(name), end) for name in ("sent", "reads", "exceptions"))
        if job.kafka:
            figures |= {"job_restarts": restarts + history.recoveries(), "job_commits": len(checkpoints)}
            figures |= {"commit_ms_max": max(checkpoints)} if checkpoints else {}
            figures |= metrics.pipeline_metrics(sent, journal("acks"), journal("results"), end, report)
        else:
            figures |= {
                "jobs_finished": int(state == "FINISHED"),
                "failures": restarts + history.count("FAILING"),
                "task_exceptions": len(exceptions),
                "checkpoints": len(checkpoints),
            }
            durations = checkpoints + history.unfinished_checkpoint_ages_ms(exits)
            figures |= {"checkpoint_ms_max": max(durations)} if durations else {}
            results = metrics.until(journal("results"), end)
            figures |= metrics.dataflow_metrics(job, reads, results, end, state == "FINISHED")
        notes: dict[str, object] = {
            "final_state": state,
            # The first entry shows by how much the JobMaster's heartbeats are ahead of the run's clock.
            "states": ", ".join(f"{new} at {when / 1000:.1f}s" for when, new in states),
        }
        return Run(figures, history.task_errors(), notes)
