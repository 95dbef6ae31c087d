"""Tests the translation of scenarios, the operator, and the reading of logs. None of them needs etcd or Go."""

import tempfile
import unittest
from pathlib import Path

from ..common.calls import Call
from ..common.errors import Refusal
from ..common.scenario import Scenario
from .admin import Operator, next_change
from .cluster import NO_LEADER, Member, RequestFailed
from .metrics import stale_reads
from .plan import Plan
from .release import MODULE, MODULE_RELEASE
from .server_log import exit_reason, role_changes

HEAD = 'protocol = "raft"\nduration = "10s"\nraft.profile = "etcd-3.7"\nworkload.rate = "1/s"\nworkload.mix.put = 1\n'
VOTER, LEARNER = Member(1, False), Member(2, True)


def plan(text=""):
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "scenario.toml")
        path.write_text(HEAD + text)
        scenario = Scenario(path)
    result = Plan(scenario)
    scenario.check_all_applied()
    return result


class PlanTest(unittest.TestCase):
    def test_the_recorded_release_is_the_pinned_one(self):
        for module in ("client", "server"):
            self.assertIn(f"go.etcd.io/etcd/{module}/v3 v{MODULE_RELEASE}\n", (MODULE / "go.mod").read_text())

    def test_flags(self):
        self.assertEqual(plan().server_flags, {"heartbeat-interval": 100, "election-timeout": 1000})
        flags = plan('raft.election_timeout = "500ms..1s"\nraft.pre_vote = false').server_flags
        self.assertEqual((flags["election-timeout"], flags["pre-vote"]), (500, False))
        flags = plan('raft.deadline = "2ms"\nraft.value_size = "1KiB"').client_flags
        self.assertEqual((flags["deadline"], flags["size"]), ("2000000ns", 1024))

    def test_clients_use_no_learner(self):
        members = 'raft.initial_members = 3\nraft.learners = ["n2"]\n'
        self.assertEqual(plan(members).endpoints("client2"), ["n1", "n3", "n4", "n5"])
        pinned = plan(members + 'raft.endpoints = "pinned"')
        self.assertEqual(list(map(pinned.endpoints, pinned.clients)), [["n1"], ["n3"], ["n1"], ["n3"]])

    def test_a_later_link_overrides_both_directions(self):
        link = '[[network.link]]\nbetween = ["{}", "servers"]\nlatency = "{}s"\n'
        latency = plan(link.format("servers", 1) + link.format("n1", 2)).links.latency
        self.assertEqual([latency["n1", "n2"], latency["n2", "n1"], latency["n2", "n3"], len(latency)], [2, 2, 1, 20])

    def test_refusals(self):
        for text, cause in (
            ('raft.election_timeout = "1s..3s"', "twice its start"),
            ('raft.election_timeout = "1s"', "twice its start"),
            ('raft.heartbeat = "250ms"', "at least 5"),
            ('raft.heartbeat = "1500us"', "whole number of milliseconds"),
            ('raft.deadline = "0s"', "above 0"),
            ("raft.initial_members = 6", "must not exceed"),
            ('raft.learners = ["n4", "n5"]', "one learner"),
            ('raft.plan = [{ members = ["n6"] }]', "'n6' is not a server"),
            ('raft.plan = [{ at = "1s" }]', "either"),
            ('raft.plan = [{ at = "1s", transfer = "n1" }, { transfer = "n2" }]', "time order"),
            ("raft.max_batch = 1", "cannot apply `raft.max_batch`"),
            ("workload.size = 100", "cannot apply `workload.size`"),
            ("workload.mix.append = 1", "a mix of get, put, cas"),
            ('network.link = [{ between = ["n1", "rack1"] }]', "expected two of"),
            ('network.link = [{ between = ["n1", "n2"], latency = "1ms..2ms" }]', "fixed duration"),
            ('fault = [{ at = "1s", wipe = "client1" }]', "cannot wipe"),
        ):
            with self.subTest(text):
                self.assertRaisesRegex(Refusal, cause, plan, text)


class OperatorTest(unittest.TestCase):
    """The test is the operator's cluster, which returns scripted errors, and its schedule, with a simulated clock."""

    def operate(self, steps, errors):
        self.time, self.requests, self.errors = 0, [], iter(errors)
        self.members, self.down = {"n1": VOTER}, ()
        operator = Operator(plan(f"raft.plan = [{steps}]"), self, self)
        operator.run(10)
        return operator.finished

    def now(self):
        return self.time

    def sleep(self, seconds):
        self.time += max(0, seconds)

    def request(self, kind, _node, _timeout):
        if kind != "list":
            self.requests.append((self.time, kind))
            if error := next(self.errors, None):
                raise RequestFailed(error)

    def start_added(self, _down):
        pass

    def test_a_refused_change_is_retried_until_the_next_step(self):
        steps = '{ at = "1s", members = ["n1", "n2"] }, { at = "1.75s", transfer = "n1" }'
        self.assertEqual(self.operate(steps, ["unhealthy"] * 2), [1.75])
        self.assertEqual(self.requests, [(1, "add"), (1.5, "add"), (1.75, "transfer")])

    def test_a_transfer_is_repeated_only_until_a_leader_takes_it(self):
        self.assertEqual(self.operate('{ transfer = "n2" }', [NO_LEADER, "context deadline exceeded"]), [])
        self.assertEqual(self.requests, [(0, "transfer"), (0.5, "transfer")])

    def test_the_order_of_changes(self):
        for text, members, expected in (
            ("", {"n1": VOTER}, ("add", "n2")),
            ('raft.join_as = "learner"', {"n1": VOTER}, ("add-learner", "n2")),
            ('raft.learners = ["n2"]', {"n1": VOTER}, ("add-learner", "n2")),
            ("", {"n1": VOTER, "n3": LEARNER}, ("promote", "n3")),
            ('raft.learners = ["n2"]', {"n1": VOTER, "n2": LEARNER, "n3": VOTER}, ("remove", "n1")),
            ("", {"n2": VOTER, "n3": VOTER}, None),
        ):
            self.assertEqual(next_change(plan(text), members, ["n2", "n3"]), expected)


class MeasurementTest(unittest.TestCase):
    def test_roles_and_exits(self):
        line = '{{"level":"{}","ts":"1970-01-01T00:00:01.500Z","logger":"raft","msg":"{}"}}\n'
        messages = ("a1 became pre-candidate at term 2", "raft.node: a1 elected leader b2 at term 3")
        log = "".join(line.format("info", message) for message in messages)
        self.assertEqual(role_changes(log), [(1.5, "pre-candidate", 2)])
        self.assertEqual(exit_reason(log + line.format("panic", "out of range") + "stack\n"), "out of range")
        self.assertEqual(exit_reason(log + "last\n"), "last")

    def test_a_read_is_stale_only_after_the_acknowledgement(self):
        writes = [Call(0, 10, True, ("applied", "5"), kind="put"), Call(0, 10, True, ("read", "6"), kind="cas")]
        for called, revision, key, expected in ((11, "4", 0, 1), (9, "4", 0, 0), (11, "5", 0, 0), (11, "0", 1, 0)):
            read = Call(called, 20, True, ("read", revision), kind="get", key=key)
            self.assertEqual(stale_reads([*writes, read]), expected)
