"""The operator, which carries out the steps of `raft.plan`."""

from collections import Counter
from collections.abc import Mapping, Sequence

from ..common.schedule import Schedule
from .cluster import NO_LEADER, Cluster, Member, RequestFailed
from .plan import Plan, Step

RETRY_DELAY = 0.5
# The default of etcdctl's `--command-timeout`. The server has no timeout for these requests.
REQUEST_TIMEOUT = 5
NOT_TAKEN = (NO_LEADER, "etcdserver: not leader")


def next_change(plan: Plan, members: Mapping[str, Member], wanted: Sequence[str]) -> tuple[str, str] | None:
    """The next request and its node. Each addition is completed before the next, and removals come last."""
    for node in wanted:
        if node in members and members[node].is_learner and node not in plan.learners:
            return "promote", node
    for node in wanted:
        if node not in members:
            return "add-learner" if plan.joins_as_learner or node in plan.learners else "add", node
    return next((("remove", node) for node in members if node not in wanted), None)


class Operator:
    def __init__(self, plan: Plan, cluster: Cluster, schedule: Schedule) -> None:
        # When each successful step finished.
        self.finished: list[float] = []
        self.errors: Counter[str] = Counter()
        self._plan, self._cluster, self._schedule = plan, cluster, schedule

    def run(self, duration: float) -> None:
        ends = [*(min(step.at, duration) for step in self._plan.steps), duration][1:]
        for step, end in zip(self._plan.steps, ends, strict=True):
            self._schedule.sleep(step.at - self._schedule.now())
            self._carry_out(step, end)

    def _carry_out(self, step: Step, end: float) -> None:
        while self._schedule.now() < end:
            try:
                self._attempt(step, end)
            except RequestFailed as error:
                if step.transfer and str(error) not in NOT_TAKEN:
                    return
                self._schedule.sleep(min(RETRY_DELAY, end - self._schedule.now()))
            else:
                self.finished.append(self._schedule.now())
                return

    def _attempt(self, step: Step, end: float) -> None:
        if step.transfer:
            self._request("transfer", step.transfer, end)
            return
        # An earlier request may have taken effect although it failed.
        self._request("list", "", end)
        while change := next_change(self._plan, self._cluster.members, step.members):
            self._request(*change, end)

    def _request(self, kind: str, node: str, end: float) -> None:
        try:
            self._cluster.request(kind, node, min(REQUEST_TIMEOUT, end - self._schedule.now()))
        except RequestFailed as error:
            self.errors[f"{kind}: {error}"] += 1
            raise
        self._cluster.start_added(self._schedule.down)
