"""An ID generator in each style of Python I/O. NODE_STYLE selects one.

Every ID contains clock readings and random numbers, and every reply is delayed by 20 ms.
"""

from __future__ import annotations

import asyncio
import datetime
import fileinput
import json
import os
import random
import secrets
import select
import selectors
import sys
import threading
import time
import uuid
from collections.abc import Awaitable, Callable, Iterable
from typing import Any

DELAY = 0.02


def answer(line: Any, **fields: Any) -> str:
    message = json.loads(line)
    request = message["body"]
    clocks = [time.time_ns(), time.monotonic(), datetime.datetime.now(), time.strftime("%c")]
    numbers = [random.random(), random.Random().random(), secrets.token_hex(), os.getpid()]
    unique = str([clocks, numbers, uuid.uuid1(), uuid.uuid4(), set("abcdef")])
    body = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"], "id": unique}
    return json.dumps({"src": message["dest"], "dest": message["src"], "body": {**body, **fields}})


def serve(lines: Iterable[Any]) -> None:
    for line in lines:
        time.sleep(DELAY)
        print(answer(line))


def poll(is_ready: Callable[[], Any]) -> None:
    while True:
        if is_ready():
            serve([os.read(0, 4096)])


def selector() -> None:
    events = selectors.DefaultSelector()
    events.register(sys.stdin, selectors.EVENT_READ)
    poll(lambda: events.select(0.1))


async def serve_async(read: Callable[[], Awaitable[Any]], write: Callable[[str], Any] = print) -> None:
    while line := await read():
        done, _ = await asyncio.wait([asyncio.create_task(asyncio.sleep(DELAY, n)) for n in range(9)])
        write(answer(line, order=[task.result() for task in done]))


async def pipes() -> None:
    loop, reader = asyncio.get_running_loop(), asyncio.StreamReader()
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
    output, _ = await loop.connect_write_pipe(asyncio.Protocol, sys.stdout)
    await serve_async(reader.readline, lambda line: output.write(line.encode() + b"\n"))


async def callback() -> None:
    lines: asyncio.Queue[str] = asyncio.Queue()
    asyncio.get_running_loop().add_reader(sys.stdin, lambda: lines.put_nowait(input()))
    await serve_async(lines.get)


def lockstep() -> None:
    print(answer(input(), lockstep=True))
    for step in map(json.loads, sys.stdin):
        if step["msg"]:
            print(answer(json.dumps(step["msg"]), id=step["now"]))
        print('{"idle": null}')


def threads() -> None:
    serve([input()])
    for line in sys.stdin:
        thread = threading.Thread(target=serve, args=([line],))
        thread.start()
        thread.join()


STYLES: dict[str, Callable[[], None]] = {
    "loop": lambda: serve(sys.stdin),
    "bytes": lambda: serve(open(0, "rb")),  # noqa: SIM115 (stdin stays open)
    "fileinput": lambda: serve(fileinput.input()),  # noqa: SIM115 (stdin stays open)
    "poll": lambda: poll(lambda: select.select([sys.stdin], [], [], 0)[0]),
    "selector": selector,
    "executor": lambda: asyncio.run(serve_async(lambda: asyncio.to_thread(input))),
    "pipes": lambda: asyncio.run(pipes()),
    "callback": lambda: asyncio.run(callback()),
    "lockstep": lockstep,
    "threads": threads,
}
STYLES[os.environ["NODE_STYLE"]]()
