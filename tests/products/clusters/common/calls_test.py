"""Tests the plan, the log and the metrics of calls."""

import tempfile
import unittest
from pathlib import Path

from .calls import Call, CallPlan, measure, unavailable
from .errors import Refusal
from .scenario import Scenario
from .schedule import Event

SECOND = 10**9


def ok(called: int, ended: int) -> Call:
    return Call(called, ended, True)


def failed(called: int, ended: int) -> Call:
    return Call(called, ended, result=("Timeout",))


class MetricsTest(unittest.TestCase):
    def test_unavailability_matches_the_cases_of_the_simulator(self) -> None:
        for calls, expected in (
            ([], 0),
            ([ok(10, 50), ok(20, 30)], 20),
            ([ok(10, 50), ok(20, 30), Call(70)], 30),
            ([ok(40, 90), ok(60, 60)], 30),
            ([failed(10, 11), failed(30, 30), failed(60, 61)], 51),
            ([failed(10, 11), ok(30, 32), failed(60, 61)], 2),
            ([failed(10, 13), ok(90, 92)], 3),
            ([failed(10, 13), ok(15, 40)], 30),
            ([failed(10, 13), Call(15)], 90),
        ):
            self.assertEqual(unavailable(calls, 100), expected, calls)

    def test_latency_covers_only_successes_and_a_pending_call_has_not_failed(self) -> None:
        run = measure([*(ok(0, n) for n in range(1, 201)), failed(0, 900), Call(0)], 1000)
        self.assertEqual(list(run.metrics.values()), [200, 1, 800, 100, 180, 198, 200])
        self.assertEqual(run.errors, {"Timeout": 1})
        self.assertNotIn("latency_max_ns", measure([failed(0, 1)], 10).metrics)


class PlanTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def plan(self, workload: str) -> CallPlan:
        path = self.folder / "scenario.toml"
        path.write_text(f'protocol = "any"\nduration = "10s"\n[workload]\n{workload}')
        scenario = Scenario(path)
        plan = CallPlan(scenario, ["client1", "client2"], ["get", "put", "scan"], ["get", "put"])
        scenario.check_all_applied()
        return plan

    def test_users_are_spread_over_the_clients(self) -> None:
        plan = self.plan('think = "1s"\nusers = 3\nmix = { get = 1 }')
        for client, users in (("client1", 2), ("client2", 1)):
            self.assertIn(f"\nusers={users}\n", plan.write(self.folder / "plan", client, 0).read_text())

    def test_an_exit_fails_calls_and_a_freeze_leaves_them_pending(self) -> None:
        plan = self.plan('rate = "1/s"\narrivals = "constant"\nmix = { put = 1 }')
        log = self.folder / "calls"
        log.write_text(
            f"0 note started\n{SECOND} call 1 put 7\n{SECOND + 5} ok 1 v\n{3 * SECOND} call 3 put 7\n"
            f"{6 * SECOND} note started\n{7 * SECOND} call 7 put 7\n{11 * SECOND} ok 7\n{9 * SECOND} ca"
        )
        calls, _ = plan.read(log, "client1", 0, [Event(4, "exit", "client1")])
        ends = {call.serial: (call.ended, call.is_ok) for call in calls}
        pending = (None, False)
        expected = {1: (SECOND + 5, True), 3: (4 * SECOND, False), 5: (5 * SECOND, False), 7: pending, 9: pending}
        self.assertEqual(ends, expected)

    def test_refusals(self) -> None:
        for workload, cause in (
            ('rate = "1/s"', "a mix of get, put"),
            ('rate = "1/s"\nmix = { get = 0 }', "a mix of get, put"),
            ('rate = "1/s"\nmix = { get = -1 }', "a weight of 0 or more"),
            ('rate = "1/s"\nmix = { get = 1, gte = 1 }', "workload.mix.gte"),
            ('rate = "1/s"\nusers = 2\nmix = { get = 1 }', "workload.users"),
            ('rate = "1/s"\nthink = "1s"\nmix = { get = 1 }', "workload.rate"),
            ('think = "1s"\nmix = { get = 1 }\n[[fault]]\nat = "1s"\nkill = "client2"', "closed loop"),
        ):
            with self.assertRaisesRegex(Refusal, cause):
                self.plan(workload)
