"""Runs an unmodified, single-threaded Python program in virtual time.

It replaces stdin, the clocks and the random sources, and speaks the lockstep extension on the
program's behalf: wherever the program would block, the step ends.
"""

from __future__ import annotations

import sys

if sys.path[0] == "":
    del sys.path[0]  # Files in the working directory must not shadow the imports below.

import _thread
import asyncio
import builtins
import dataclasses  # noqa: F401 (imported once here, instead of in every node)
import datetime
import gc
import io
import itertools
import json
import math
import os
import random
import select
import selectors
import signal
import threading
import time
import traceback
import types
import uuid
from collections import deque
from typing import Any, Callable, NoReturn

CLOCK_READ_NS = 1_000
MAX_POLL_SECONDS = 0.005
MIN_WAIT_SECONDS = 0.001
STDIN = (0, "/dev/stdin")


def patch(owner: object, **attributes: object) -> None:
    for name, value in attributes.items():
        setattr(owner, name, value)


class WouldBlock(BaseException):
    """Unwinds an executor job that must wait for input."""


class Simulator:
    """The connection to the simulator, with the virtual clock and the unread input."""

    def __init__(self) -> None:
        self.input = os.fdopen(os.dup(0), "rb")
        self.output = os.dup(1)
        self.now = 0
        self.wall_offset = 0
        self.lines: deque[bytes] = deque()
        self.empty_polls = 0
        self.random = random.Random(0)
        self.waiting_jobs: deque[Callable[[], None]] = deque()
        self.in_job = False
        self.job_has_read = False

    def report(self, **fields: object) -> None:
        self.write(json.dumps(fields).encode())

    def write(self, line: bytes) -> None:
        for stream in (sys.stderr, sys.stdout, sys.__stdout__):
            try:
                if stream is not None:
                    stream.flush()
            except (AttributeError, ValueError):
                pass  # The program has replaced, closed or detached it.
        os.write(self.output, b"\n%s\n" % line)

    def unsupported(self, feature: str) -> NoReturn:
        self.report(unsupported=feature)
        os._exit(1)

    def receive(self) -> None:
        line = self.input.readline()
        if line == b"reset\n":
            signal.signal(signal.SIGUSR2, signal.SIG_DFL)
            signal.raise_signal(signal.SIGUSR2)
        if not line:
            os._exit(0)
        head, _, message = line.partition(b',"msg":')
        # This runs up to 1,000 times per simulated second, and `json` would take most of the time.
        now, wall, *seed = map(int, head.translate(None, b'{":adelnosw').split(b","))
        if seed:
            self.random.seed(seed[0])
            # Nodes that seed a generator from the clock must not all get the same seed.
            self.now = now + self.random.randrange(1_000_000)
        self.now = max(self.now, now)
        self.wall_offset = wall - now
        if message != b"null}\n":
            self.lines.append(message[:-2] + b"\n")
            self.empty_polls = 0

    def wait(self, seconds: float | None, for_input: bool) -> None:
        if self.in_job:
            if seconds is not None or self.job_has_read:
                self.unsupported("threads")
            raise WouldBlock
        end = None if seconds is None else self.now + math.ceil(min(seconds, 1e9) * 1e9)
        while not (for_input and self.lines) and (end is None or self.now < end):
            self.write(b'{"idle":null}' if end is None else b'{"idle":%d}' % end)
            self.receive()

    def poll(self, seconds: float | None, for_input: bool, free_polls: int = 16) -> bool:
        """Returns whether input is ready. Busy polling costs time, or the step would never end."""
        if seconds is not None and seconds <= 0:
            self.empty_polls += 1
            excess = self.empty_polls - free_polls
            seconds = min(excess * MIN_WAIT_SECONDS, MAX_POLL_SECONDS)
        else:
            seconds = seconds and max(seconds, MIN_WAIT_SECONDS)
            self.empty_polls = 0
        self.wait(seconds, for_input)
        return for_input and bool(self.lines)

    def read(self, size: int) -> bytes | None:
        if not self.lines and not self.poll(None if os.name == "nt" or os.get_blocking(0) else 0, True):
            return None
        line = self.lines.popleft()
        if len(line) > size:
            self.lines.appendleft(line[size:])
        self.job_has_read = True
        return line[:size]

    def monotonic(self) -> int:
        self.now += CLOCK_READ_NS
        return self.now

    def wall(self) -> int:
        return self.monotonic() + self.wall_offset


sim = Simulator()


class Stdin(io.RawIOBase):
    name = "<stdin>"

    def readable(self) -> bool:
        return True

    def fileno(self) -> int:
        return 0

    def readinto(self, buffer: Any) -> int | None:
        data = sim.read(len(buffer))
        if data is None:
            return None
        buffer[: len(data)] = data
        return len(data)


def descriptor(file: Any) -> int:
    return file if isinstance(file, int) else file.fileno()


class Selector(selectors.SelectSelector):
    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        keys = self.get_map()
        ready = [(key, key.events) for key in keys.values() if key.events == selectors.EVENT_WRITE]
        # An event loop polls once per batch of callbacks, so it gets more free polls.
        if sim.poll(0 if ready else timeout, 0 in keys or bool(sim.waiting_jobs), 200):
            if sim.waiting_jobs:
                sim.waiting_jobs.popleft()()
            else:
                ready.append((keys[0], selectors.EVENT_READ))
        return ready


class Poll:
    def register(self, file: Any, _events: int = 0) -> None:
        if descriptor(file) != 0:
            sim.unsupported("poll on files other than stdin")

    def poll(self, timeout: float | None = None) -> list[tuple[int, int]]:
        seconds = None if timeout is None or timeout < 0 else timeout / 1000
        return [(0, select.POLLIN)] if sim.poll(seconds, True) else []


def patch_input() -> None:
    real_open, real_read = open, os.read

    def virtual_open(file: Any, mode: str = "r", *args: Any, **kwargs: Any) -> Any:
        if file not in STDIN:
            return real_open(file, mode, *args, **kwargs)
        reader = io.BufferedReader(Stdin())
        return reader if "b" in mode else io.TextIOWrapper(reader, "utf-8")

    def read(fd: int, size: int) -> bytes:
        data = sim.read(size) if fd == 0 else real_read(fd, size)
        if data is None:
            raise BlockingIOError
        return data

    def virtual_select(readers: Any, writers: Any, _errors: Any, timeout: Any = None) -> Any:
        stdin = [file for file in readers if descriptor(file) == 0]
        return stdin if sim.poll(0 if writers else timeout, bool(stdin)) else [], list(writers), []

    builtins.open = io.open = virtual_open
    sys.stdin = virtual_open(0)
    patch(sys, __stdin__=sys.stdin)
    patch(os, read=read)
    patch(select, select=virtual_select, poll=Poll)
    for name in ("Default", "Select", "Poll", "Epoll", "Kqueue"):
        setattr(selectors, name + "Selector", Selector)
    if hasattr(os, "set_blocking"):
        # Output stays blocking, so that none is left in a buffer when a step ends.
        real_set = os.set_blocking
        os.set_blocking = lambda fd, blocking: real_set(fd, blocking or fd in (1, 2))


def patch_resource_usage() -> None:
    if sys.platform != "win32" and sys.platform != "emscripten":
        import resource

        patch(resource, getrusage=lambda _: resource.struct_rusage((time.monotonic(), 0.0, *[0] * 14)))


def patch_time() -> None:
    class Datetime(datetime.datetime):
        @classmethod
        def now(cls, tz: datetime.tzinfo | None = None) -> Datetime:
            return cls.fromtimestamp(time.time(), tz)

        @classmethod
        def utcnow(cls) -> Datetime:
            return cls.now(datetime.timezone.utc).replace(tzinfo=None)

    def sleep(seconds: float) -> None:
        sim.poll(seconds, False)

    def read_clock(clock: int) -> int:
        # On Linux, 5 is CLOCK_REALTIME_COARSE, which Python does not name.
        wall_clocks = (time.CLOCK_REALTIME, getattr(time, "CLOCK_TAI", None), 5 if sys.platform == "linux" else None)
        return sim.wall() if clock in wall_clocks else sim.monotonic()

    def read_seconds(read: Callable[[int], int], clock: int) -> float:
        return read(clock) / 1e9

    patch(datetime, datetime=Datetime)
    patch(time, sleep=sleep)
    patch_resource_usage()
    if hasattr(time, "clock_gettime"):
        patch(time, clock_gettime_ns=read_clock, clock_gettime=types.MethodType(read_seconds, read_clock))
    patch(os, times=lambda: os.times_result((time.monotonic(), 0, 0, 0, time.monotonic())))
    for name in ("time", "monotonic", "perf_counter", "process_time", "thread_time"):
        clock = sim.wall if name == "time" else sim.monotonic
        setattr(time, name + "_ns", clock)
        # A bound method, like a built-in function, can be stored as a class attribute.
        setattr(time, name, types.MethodType(lambda read: read() / 1e9, clock))
    for name in ("gmtime", "localtime", "ctime"):
        convert = lambda real, at=None: real(time.time() if at is None else at)
        setattr(time, name, types.MethodType(convert, getattr(time, name)))
    # These modules bound the real clock when they were imported.
    patch(threading, _time=time.monotonic)
    for module, name in (("subprocess", "_time"), ("queue", "time"), ("sched", "_time")):
        if module in sys.modules:
            setattr(sys.modules[module], name, time.monotonic)
    real_asctime, real_format = time.asctime, time.strftime
    time.asctime = lambda at=None: real_asctime(at or time.localtime())
    time.strftime = lambda text, at=None: real_format(text, at or time.localtime())


def patch_random() -> None:
    real_seed = random.Random.seed

    def seed(self: random.Random, a: Any = None, version: int = 2) -> None:
        real_seed(self, sim.random.getrandbits(64) if a is None else a, version)

    def urandom(size: int) -> bytes:
        return bytes(sim.random.choices(range(256), k=size))

    patch(random.Random, seed=seed)
    random.seed = random._inst.seed
    random.seed()
    patch(random, _urandom=urandom)
    pid, host = sim.random.randrange(2**22, 2**31), sim.random.getrandbits(48)
    patch(os, urandom=urandom, getpid=lambda: pid)
    patch(uuid, getnode=lambda: host, _generate_time_safe=None)
    patch(uuid, _load_system_functions=lambda: None)  # In Python 3.8, it restores the system generator.


def patch_asyncio() -> None:
    serials = itertools.count()

    def stable_hash(future: Any) -> int:
        """Makes the order of a set of futures independent of their addresses."""
        if not hasattr(future, "_serial"):
            future._serial = next(serials)
        return int(future._serial)

    def run_in_executor(loop: Any, _executor: Any, job: Callable[..., Any], *args: Any) -> Any:
        future = loop.create_future()

        def attempt() -> None:
            if future.cancelled():
                return
            sim.in_job, sim.job_has_read = True, False
            try:
                future.set_result(job(*args))
            except WouldBlock:
                sim.waiting_jobs.append(attempt)
            except Exception as error:  # noqa: BLE001 (the future raises it again)
                future.set_exception(error)
            finally:
                sim.in_job = False

        loop.call_soon(attempt)
        return future

    patch(asyncio.tasks, Task=type("Task", (asyncio.Task,), {"__hash__": stable_hash}))
    future_type = type("Future", (asyncio.Future,), {"__hash__": stable_hash})
    patch(asyncio.BaseEventLoop, create_future=lambda loop: future_type(loop=loop))
    patch(asyncio.BaseEventLoop, run_in_executor=run_in_executor)
    real = asyncio.as_completed
    asyncio.as_completed = lambda fs, **options: real([*map(asyncio.ensure_future, fs)], **options)
    if sys.platform == "win32":
        asyncio.set_event_loop_policy(asyncio.WindowsSelectorEventLoopPolicy())


def detect_unsupported() -> None:
    class Finder:
        @staticmethod
        def find_spec(name: str, *_: object) -> None:
            if name in ("uvloop", "gevent", "eventlet", "trio", "curio"):
                sim.unsupported(name)

    sys.meta_path.insert(0, Finder)
    for owner, names, feature in (
        (threading.Thread, "start", "threads"),
        (_thread, "start_new_thread", "threads"),
        (asyncio, "run_coroutine_threadsafe", "threads"),
        (os, "fork execv execve", "other processes"),
        (signal, "alarm setitimer", "signal timers"),
        (select, "epoll kqueue", "epoll or kqueue"),
    ):
        for name in names.split():
            if hasattr(owner, name):
                setattr(owner, name, lambda *_, feature=feature, **__: sim.unsupported(feature))


def fork_nodes() -> None:
    """Returns in a new child after each reset, which saves starting the interpreter again."""
    gc.freeze()
    signals = {signal.SIGCHLD, signal.SIGURG}
    for number in signals:
        signal.signal(number, lambda *_: None)
    signal.pthread_sigmask(signal.SIG_BLOCK, signals)
    while child := os.fork():
        # SIGURG is the simulator's request to stop.
        if signal.sigwait(signals) == signal.SIGURG:
            os.kill(child, signal.SIGKILL)
            os.waitpid(child, 0)
            os._exit(0)
        status = os.waitpid(child, 0)[1]
        if os.WIFEXITED(status):
            os._exit(os.WEXITSTATUS(status))
        if os.WTERMSIG(status) != signal.SIGUSR2:
            signal.raise_signal(os.WTERMSIG(status))
            os._exit(1)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, signals)


def main() -> None:
    del sys.argv[0]
    path = sys.argv[0]
    sys.path.insert(0, os.path.dirname(os.path.realpath(path)))
    sys.dont_write_bytecode = True
    try:
        with open(path, "rb") as source:
            code = compile(source.read(), path, "exec", dont_inherit=True)
        patch_input()
        patch_time()
        patch_asyncio()
        if hasattr(os, "fork"):
            fork_nodes()
        os.dup2(os.pipe()[0], 0)  # Only the replaced functions can read messages.
        os.write(2, b"\0next node\0")  # Discards the log of the previous node.
        sim.report(reusable=hasattr(os, "fork"))
        sim.receive()
        patch_random()
        detect_unsupported()
        module = sys.modules["__main__"] = types.ModuleType("__main__")
        module.__file__ = path
        exec(code, module.__dict__)  # noqa: S102 (the program named by --bin)
    except Exception as error:  # noqa: BLE001 (printed without the launcher's frame)
        frames = error.__traceback__
        traceback.print_exception(type(error), error, frames.tb_next if frames else None)
        sys.exit(1)


main()
