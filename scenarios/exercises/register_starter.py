#!/usr/bin/env python3
"""Lab: replicated registers, one per key.

Reads and writes must be linearizable, and must succeed on any node that can reach a majority. This
node replies before it replicates, and reads only its own copy. Implement the ABD algorithm:

1. Ask a majority for their versions of the key, and take the newest.
2. Store that version (for a read) or a newer one (for a write) on a majority, then reply.
3. Retransmit in `tick`, and survive crashes with `store` and `load`.

Log to stderr: stdout carries the messages.
"""

from __future__ import annotations

import json
import select
import sys
import time
from typing import Any

Body = dict[str, Any]
TICK = 0.1
NOT_SUPPORTED = 10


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


class Register(Node):
    def __init__(self) -> None:
        super().__init__()
        self.values: dict[int, int] = {}

    def on_read(self, src: str, body: Body) -> None:
        self.reply(src, body, value=self.values.get(body["key"]))

    def on_write(self, src: str, body: Body) -> None:
        for node in self.nodes:
            self.send(node, "update", key=body["key"], value=body["value"])
        self.reply(src, body)

    def on_update(self, src: str, body: Body) -> None:
        self.values[body["key"]] = body["value"]

    def on_cas(self, src: str, body: Body) -> None:
        self.reply(src, body, "error", code=NOT_SUPPORTED, text="compare-and-set needs consensus")


if __name__ == "__main__":
    Register().run()
