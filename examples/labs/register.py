#!/usr/bin/env python3
"""Linearizable registers: the multi-writer ABD algorithm with durable replicas."""

from __future__ import annotations

import json
import random
import select
import sys
import time
from typing import Any

Body = dict[str, Any]
TICK = 0.1
NOT_SUPPORTED = 10
INITIAL = [0, 0, None]  # A version is [counter, ID of the write, value].


class Node:
    """Message handling and timers. A message of type T calls the method on_T."""

    def __init__(self) -> None:
        init = json.loads(input())
        self.id: str = init["body"]["node_id"]
        self.nodes: list[str] = init["body"]["node_ids"]
        self.peers = [node for node in self.nodes if node != self.id]
        self.reply(init["src"], init["body"])

    def send(self, dest: str, kind: str, **fields: Any) -> None:
        print(json.dumps({"src": self.id, "dest": dest, "body": {"type": kind, **fields}}), flush=True)

    def reply(self, dest: str, request: Body, kind: str = "", **fields: Any) -> None:
        self.send(dest, kind or request["type"] + "_ok", in_reply_to=request["msg_id"], **fields)

    def store(self, record: Any) -> None:
        """Appends a record to the disk. Later messages are sent only once it is durable."""
        self.send("rehearsal", "append", value=record)

    def load(self) -> list[Any]:
        """Returns the stored records, oldest first. Call it at startup."""
        self.send("rehearsal", "load")
        return list(json.loads(input())["body"]["values"])

    def tick(self) -> None:
        """Runs every TICK seconds."""

    def run(self) -> None:
        next_tick = time.monotonic() + TICK
        while True:
            if select.select([sys.stdin], [], [], max(0, next_tick - time.monotonic()))[0]:
                message = json.loads(input())
                getattr(self, "on_" + message["body"]["type"])(message["src"], message["body"])
            if time.monotonic() >= next_tick:
                next_tick = time.monotonic() + TICK
                self.tick()


class Operation:
    def __init__(self, client: str, request: Body) -> None:
        self.id = random.getrandbits(53)  # Unique across nodes and restarts.
        self.client, self.request = client, request
        self.phase = "query"
        self.version: list[Any] = INITIAL
        self.replied: set[str] = set()


class Register(Node):
    def __init__(self) -> None:
        super().__init__()
        self.versions: dict[int, list[Any]] = dict(self.load())
        self.operations: dict[int, Operation] = {}

    def on_read(self, src: str, body: Body) -> None:
        op = Operation(src, body)
        self.operations[op.id] = op
        self.transmit(op)

    on_write = on_read

    def on_cas(self, src: str, body: Body) -> None:
        self.reply(src, body, "error", code=NOT_SUPPORTED, text="compare-and-set needs consensus")

    def transmit(self, op: Operation) -> None:
        for node in self.nodes:
            if node not in op.replied:
                self.send(node, op.phase, op=op.id, key=op.request["key"], version=op.version)

    def tick(self) -> None:
        for op in self.operations.values():
            self.transmit(op)

    def on_query(self, src: str, body: Body) -> None:
        version = self.versions.get(body["key"], INITIAL)
        self.send(src, "ack", op=body["op"], phase="query", version=version)

    def on_update(self, src: str, body: Body) -> None:
        key, version = body["key"], body["version"]
        if version > self.versions.get(key, INITIAL):
            self.versions[key] = version
            self.store([key, version])
        self.send(src, "ack", op=body["op"], phase="update", version=version)

    def on_ack(self, src: str, body: Body) -> None:
        op = self.operations.get(body["op"])
        if op is None or op.phase != body["phase"]:
            return
        op.replied.add(src)
        op.version = max(op.version, body["version"])
        if len(op.replied) <= len(self.nodes) // 2:
            return
        is_write = op.request["type"] == "write"
        if op.phase == "query":
            # A read also stores its result, so that no later read returns an older one.
            if is_write:
                op.version = [op.version[0] + 1, op.id, op.request["value"]]
            op.phase, op.replied = "update", set()
            self.transmit(op)
        else:
            del self.operations[op.id]
            self.reply(op.client, op.request, **({} if is_write else {"value": op.version[2]}))


if __name__ == "__main__":
    Register().run()
