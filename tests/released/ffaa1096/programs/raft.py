#!/usr/bin/env python3
"""A key-value store replicated with Raft: elections, log replication and persistence."""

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
        self.voted_for: str | None = None
        self.log: list[Body] = [{"term": 0}]
        for record in self.load():
            if "entry" in record:
                self.log[record["index"] :] = [record["entry"]]
            else:
                self.term, self.voted_for = record["term"], record["voted_for"]
        self.commit_index = 0
        self.values: dict[int, int] = {}
        self.results: dict[tuple[str, int], Body] = {}
        self.leader: str | None = None
        self.votes: set[str] = set()
        self.next_index: dict[str, int] = {}
        self.match_index: dict[str, int] = {}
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

    def save_vote(self, term: int, voted_for: str | None) -> None:
        self.term, self.voted_for = term, voted_for
        self.store({"term": term, "voted_for": voted_for})

    def save_entry(self, index: int, entry: Body) -> None:
        self.log[index:] = [entry]
        self.store({"index": index, "entry": entry})

    def accept_term(self, body: Body) -> bool:
        """Adopts a newer term, and returns whether the message is from the current one."""
        if body["term"] > self.term:
            self.save_vote(body["term"], None)
            self.leader = None
            self.become("follower")
        return bool(body["term"] == self.term)

    def log_position(self) -> list[int]:
        return [self.log[-1]["term"], len(self.log)]

    def tick(self) -> None:
        if self.role == "leader":
            for peer in self.peers:
                self.replicate(peer)
        elif time.monotonic() >= self.deadline:
            self.save_vote(self.term + 1, self.id)
            self.leader, self.votes = None, set()
            self.become("candidate")
            self.reset_deadline()
        if self.role == "candidate":
            for node in self.nodes:
                if node not in self.votes:
                    self.send(node, "request_vote", term=self.term, position=self.log_position())

    def on_request_vote(self, src: str, body: Body) -> None:
        is_up_to_date = body["position"] >= self.log_position()
        granted = self.accept_term(body) and self.voted_for in (None, src) and is_up_to_date
        if granted:
            self.save_vote(self.term, src)
            self.reset_deadline()
        self.send(src, "vote", term=self.term, granted=granted)

    def on_vote(self, src: str, body: Body) -> None:
        if self.accept_term(body) and self.role == "candidate" and body["granted"]:
            self.votes.add(src)
            if len(self.votes) > len(self.nodes) // 2:
                self.leader = self.id
                self.become("leader")
                self.next_index = dict.fromkeys(self.peers, len(self.log))
                self.match_index = dict.fromkeys(self.peers, 0)
                self.propose()  # An empty entry commits those of earlier terms.

    def on_read(self, src: str, body: Body) -> None:
        if self.leader is None:
            self.reply(src, body, "error", code=UNAVAILABLE, text="no leader")
        else:
            self.send(self.leader, "forward", client=src, request=body)

    on_write = on_cas = on_read

    def on_forward(self, src: str, body: Body) -> None:
        if self.role == "leader":
            self.propose(client=body["client"], request=body["request"])

    def propose(self, **command: Any) -> None:
        self.save_entry(len(self.log), {"term": self.term, **command})
        for peer in self.peers:
            self.replicate(peer)
        self.advance_commit()

    def replicate(self, peer: str) -> None:
        previous = self.next_index[peer] - 1
        self.send(
            peer,
            "append_entries",
            term=self.term,
            previous=previous,
            previous_term=self.log[previous]["term"],
            entries=self.log[previous + 1 :],
            commit=self.commit_index,
        )
        self.next_index[peer] = len(self.log)

    def on_append_entries(self, src: str, body: Body) -> None:
        if self.accept_term(body):
            self.leader = src
            self.reset_deadline()
            if self.role != "follower":
                self.become("follower")
            index = body["previous"]
            if index < len(self.log) and self.log[index]["term"] == body["previous_term"]:
                for entry in body["entries"]:
                    index += 1
                    if index == len(self.log) or self.log[index]["term"] != entry["term"]:
                        self.save_entry(index, entry)
                self.commit(min(body["commit"], index))
                self.send(src, "appended", term=self.term, success=True, index=index)
                return
        self.send(src, "appended", term=self.term, success=False, index=self.commit_index)

    def on_appended(self, src: str, body: Body) -> None:
        if not self.accept_term(body) or self.role != "leader":
            return
        if body["success"]:
            self.match_index[src] = max(self.match_index[src], body["index"])
            self.advance_commit()
        else:
            self.next_index[src] = max(self.match_index[src], body["index"]) + 1
            self.replicate(src)

    def advance_commit(self) -> None:
        matches = sorted([len(self.log) - 1, *self.match_index.values()], reverse=True)
        index = matches[len(self.nodes) // 2]
        if self.log[index]["term"] == self.term:
            self.commit(index)

    def commit(self, index: int) -> None:
        while self.commit_index < index:
            self.commit_index += 1
            entry = self.log[self.commit_index]
            if "request" in entry:
                client, request = entry["client"], entry["request"]
                key = (client, request["msg_id"])
                if key not in self.results:
                    self.results[key] = self.apply(request)
                if self.role == "leader":
                    self.reply(client, request, **self.results[key])


if __name__ == "__main__":
    Raft().run()
