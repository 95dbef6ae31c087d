#!/usr/bin/env python3
"""Lab: a key-value store replicated with Raft.

Reads, writes and compare-and-sets must be linearizable, and must succeed while a majority is
connected. This node applies requests only to its own copy. Implement figure 2 of the Raft paper:

1. Elect a leader.
2. Replicate requests in a log, and reply once they are committed. Followers forward requests to the
   leader, which may reply to the client directly, or return the error UNAVAILABLE if there is none.
3. Keep the term, the vote and the log across crashes with `store` and `load`.

Log to stderr: stdout carries the messages.
"""

from __future__ import annotations

import json
import random
import select
import sys
import time
from typing import Any

Body = dict[str, Any]
TICK = 0.1
ELECTION_TIMEOUT = (0.4, 0.8)
UNAVAILABLE, KEY_DOES_NOT_EXIST, PRECONDITION_FAILED = 11, 20, 22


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


class Raft(Node):
    def __init__(self) -> None:
        super().__init__()
        self.term = 0
        self.values: dict[int, int] = {}
        self.become("follower")
        self.reset_deadline()

    def become(self, role: str) -> None:
        """Also reports the role, so that the replay shows it and faults can target the leader."""
        self.role = role
        self.send("rehearsal", "status", role=role, term=self.term)

    def reset_deadline(self) -> None:
        self.deadline = time.monotonic() + random.uniform(*ELECTION_TIMEOUT)

    def apply(self, request: Body) -> Body:
        """Runs a request on the state machine and returns the fields of its reply."""
        kind, key = request["type"], request["key"]
        if kind != "write" and key not in self.values:
            return {"kind": "error", "code": KEY_DOES_NOT_EXIST}
        if kind == "read":
            return {"value": self.values[key]}
        if kind == "cas" and self.values[key] != request["from"]:
            return {"kind": "error", "code": PRECONDITION_FAILED}
        self.values[key] = request["to" if kind == "cas" else "value"]
        return {}

    def on_read(self, src: str, body: Body) -> None:
        """Your task: commit the request before applying it."""
        self.reply(src, body, **self.apply(body))

    on_write = on_cas = on_read

    def tick(self) -> None:
        """Your task: send heartbeats as the leader, or start an election after the deadline."""


if __name__ == "__main__":
    Raft().run()
