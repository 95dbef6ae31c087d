"""Tests of clean-up and of fault injection, with small Python processes as nodes. They need root."""

import os
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

from .errors import Failure
from .faults import Fault
from .links import Links
from .processes import read_line, send_line
from .sandbox import Sandbox
from .schedule import Schedule
from .table import Table
from .tools import find_tool, wait_until

RECORDER = """
import sys, time
from clusters.common.interruption import raise_on_signals
from clusters.common.sandbox import Sandbox
raise_on_signals()
with Sandbox() as sandbox:
    process = sandbox.start("n1", ["sh", "-c", "echo; exec sleep 600"], piped=True)
    process.stdout.readline()
    print(process.pid, flush=True)
    if sys.stdin.readline():
        raise RuntimeError
"""
# Listens, and reports whether it can connect to each address that it reads.
NODE = """
import signal, socket, sys
if sys.argv[1] == "stubborn":
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
server = socket.create_server(("", 80))
print("ready", flush=True)
for address in sys.stdin:
    with socket.socket() as client:
        client.settimeout(0.5)
        print(client.connect_ex((address.strip(), 80)) == 0, flush=True)
"""


def setUpModule():
    try:
        find_tool("iptables")
        with Sandbox() as sandbox:
            sandbox.address("n1")
    except Failure as error:
        raise unittest.SkipTest(f"no network namespaces: {error}") from error


def state(pid):
    """The kernel's letter for a process's state. A process that is gone counts as a zombie."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0]
    except (FileNotFoundError, ProcessLookupError):
        return "Z"


class CleanUpTest(unittest.TestCase):
    def end_recorder(self, end):
        """Returns what a recorder leaves in its temporary folder, once its node has died."""
        folder = self.enterContext(tempfile.TemporaryDirectory())
        with subprocess.Popen(
            [sys.executable, "-B", "-c", RECORDER],
            cwd=Path(__file__).parents[2],
            env=os.environ | {"TMPDIR": folder},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            text=True,
        ) as recorder:
            node = int(read_line(recorder))
            self.assertNotEqual(state(node), "Z")
            self.assertEqual(len(os.listdir(folder)), 1)
            end(recorder)
            recorder.wait(30)
        wait_until(lambda: state(node) == "Z", "the node to die", limit=5)
        return os.listdir(folder)

    def test_signals_leave_nothing(self):
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            with self.subTest(number):
                self.assertEqual(self.end_recorder(lambda recorder, n=number: recorder.send_signal(n)), [])

    def test_an_error_leaves_nothing(self):
        self.assertEqual(self.end_recorder(lambda recorder: send_line(recorder, "fail")), [])

    def test_sigkill_leaves_only_the_folder(self):
        self.assertEqual(len(self.end_recorder(lambda recorder: recorder.kill())), 1)

    def test_the_namespaces_are_released(self):
        def resources():
            return os.readlink("/proc/thread-self/ns/net"), len(os.listdir("/proc/self/fd"))

        before = resources()
        with Sandbox() as sandbox:
            sandbox.start("n1", ["sleep", "600"], piped=True)
            self.assertNotEqual(resources()[0], before[0])
        self.assertEqual(resources(), before)


class ScheduleTest(unittest.TestCase):
    """The test is its own `Cluster`. Only n3 ignores SIGTERM."""

    NODES = ("n1", "n2", "n3")

    def setUp(self):
        self.sandbox = self.enterContext(Sandbox())
        for node in self.NODES:
            self.restart(node)
        self.healthy_from = 0

    def resolve(self, name):
        return list(self.NODES) if name == "servers" else [node for node in self.NODES if node == name]

    def restart(self, node):
        mode = "stubborn" if node == "n3" else "normal"
        read_line(self.sandbox.start(node, [sys.executable, "-c", NODE, mode], piped=True))

    def is_healthy(self, _):
        return time.monotonic() >= self.healthy_from

    def inject(self, duration, *faults):
        schedule = Schedule(self.sandbox, self)
        schedule.run(faults, duration)
        return schedule.events

    def reaches(self, node, other):
        send_line(self.sandbox.nodes[node], self.sandbox.address(other))
        return read_line(self.sandbox.nodes[node]) == "True"

    def test_a_partition_spares_the_nodes_in_no_group(self):
        self.inject(0.5, Fault("partition", 0, (("n1",), ("n2",))))
        self.assertEqual([self.reaches("n1", "n2"), self.reaches("n1", "n3")], [False, True])

    def test_an_overlapping_partition_outlasts_the_other(self):
        self.inject(1.5, Fault("isolate", 0, (("n1",),), 0.2), Fault("partition", 0, (("n1",), ("n2",))))
        self.assertEqual([self.reaches("n2", "n1"), self.reaches("n3", "n1")], [False, True])

    def test_a_host_returns_after_a_power_failure(self):
        self.inject(1.5, Fault("power_off", 0, (("n1",),), 0.1, 0), Fault("power_off", 0, (("n2",),), None, 0))
        self.assertEqual([self.reaches("n3", "n1"), self.reaches("n3", "n2")], [True, False])

    def test_overlapping_freezes_last_until_the_last_one_ends(self):
        self.inject(1, Fault("freeze", 0, (("n1", "n2"),), 0.4), Fault("freeze", 0, (("n1",),)))
        self.assertEqual([state(self.sandbox.nodes[node].pid) == "T" for node in ("n1", "n2")], [True, False])

    def test_stop_kills_after_the_grace_period_and_restarts_after_the_exit(self):
        before = dict(self.sandbox.nodes)
        events = self.inject(2, Fault("stop", 0, (("n1", "n3"),), 0.3, grace=0.5))
        self.assertEqual([before["n1"].returncode, before["n3"].returncode], [-signal.SIGTERM, -signal.SIGKILL])
        times = {event.kind: event.at for event in events if event.node == "n3"}
        self.assertGreaterEqual(times["exit"], 0.5)
        self.assertGreaterEqual(times["restart"], times["exit"] + 0.3)

    def test_a_rolling_restart_waits_for_health(self):
        self.healthy_from = time.monotonic() + 0.6
        events = self.inject(3, Fault("rolling_restart", 0, (("n2", "n1"),), 0))
        steps = [(kind, node) for node in ("n2", "n1") for kind in ("stop", "exit", "restart", "healthy")]
        self.assertEqual([(event.kind, event.node) for event in events], [*steps, ("rolled", "n1")])
        self.assertGreater(events[0].at, 0.5)

    def test_a_wipe_follows_the_exit(self):
        wiped, process = [], self.sandbox.nodes["n1"]
        schedule = Schedule(self.sandbox, self, lambda node: wiped.append((node, process.returncode)))
        schedule.run([Fault("wipe", 0, (("n1",),), None, 0)], 0.5)
        self.assertEqual((wiped, schedule.down, schedule.terminated), ([("n1", -signal.SIGKILL)], {"n1"}, {process}))

    @unittest.skipUnless(Path("/dev/net/tun").exists(), "no TUN device")
    def test_a_link_delays_both_directions_and_can_be_cut(self):
        table = Table({"network.link": [{"between": ["n1", "n2"], "latency": "30ms"}]})
        Links(table, {"servers": self.NODES}).apply(self.sandbox)
        began = time.monotonic()
        self.assertTrue(self.reaches("n1", "n2"))
        self.assertGreater(time.monotonic() - began, 0.06)
        self.sandbox.network.block("n2", ["n1"])
        self.assertFalse(self.reaches("n1", "n2"))

    def test_a_target_without_nodes_fails_the_run(self):
        self.assertRaisesRegex(Failure, "matched no node", self.inject, 60, Fault("kill", 0, (("leader",),)))
