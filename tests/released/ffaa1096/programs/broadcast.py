#!/usr/bin/env python3
"""Reliable broadcast: retransmits each message until every peer has acknowledged it."""

from __future__ import annotations

import json
import select
import sys
import time
from typing import Any

Body = dict[str, Any]
TICK = 0.25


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


class Broadcast(Node):
    def __init__(self) -> None:
        super().__init__()
        self.messages: set[int] = set()
        self.unacknowledged: dict[str, set[int]] = {peer: set() for peer in self.peers}

    def on_topology(self, src: str, body: Body) -> None:
        self.reply(src, body)

    def on_read(self, src: str, body: Body) -> None:
        self.reply(src, body, messages=sorted(self.messages))

    def on_broadcast(self, src: str, body: Body) -> None:
        self.messages.add(body["message"])
        for peer in self.peers:
            self.unacknowledged[peer].add(body["message"])
            self.send(peer, "gossip", messages=[body["message"]])
        self.reply(src, body)

    def on_gossip(self, src: str, body: Body) -> None:
        self.messages.update(body["messages"])
        self.send(src, "gossip_ok", messages=body["messages"])

    def on_gossip_ok(self, src: str, body: Body) -> None:
        self.unacknowledged[src].difference_update(body["messages"])

    def tick(self) -> None:
        for peer, messages in self.unacknowledged.items():
            if messages:
                self.send(peer, "gossip", messages=sorted(messages))


if __name__ == "__main__":
    Broadcast().run()
