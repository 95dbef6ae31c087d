#!/usr/bin/env python3
"""A lin-kv node on PySyncObj. It replaces the library's transport and journal, and none of its Raft code."""

from __future__ import annotations

import base64
import importlib
import json
import os
import pickle
import select
import sys
from collections.abc import Callable
from typing import Any

# The library has no type annotations.
syncobj: Any = importlib.import_module("pysyncobj.syncobj")
Node: Any = importlib.import_module("pysyncobj.node").Node
MemoryJournal: Any = importlib.import_module("pysyncobj.journal").MemoryJournal
Transport: Any = importlib.import_module("pysyncobj.transport").Transport

Json = dict[str, Any]
TICK_SECONDS = 0.05
ROLES = ("follower", "candidate", "leader")
#: The methods with which the library changes its journal file. Older releases lack the last.
WRITES = ("add", "clear", "deleteEntriesFrom", "deleteEntriesTo", "setCurrentTerm")

unread = b""


def receive(timeout: float | None = None) -> Any:
    global unread
    while b"\n" not in unread:
        if not select.select([0], [], [], timeout)[0]:
            return None
        unread += os.read(0, 1 << 20) or sys.exit()
    line, unread = unread.split(b"\n", 1)
    return json.loads(line)


init = receive()
me: str = init["body"]["node_id"]


def send(dest: str, **body: object) -> None:
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)


def pack(value: object) -> str:
    return base64.b64encode(pickle.dumps(value)).decode()


def unpack(text: str) -> Any:
    return pickle.loads(base64.b64decode(text))


class Wire(Transport):  # type: ignore[misc]
    def send(self, node: Any, message: Json) -> bool:
        shown = {key: value for key, value in message.items() if isinstance(value, (int, str))}
        send(node.id, **shown, pickled=pack(message))
        return True


def durable(name: str) -> Callable[..., None]:
    def write(journal: object, *arguments: object) -> None:
        getattr(MemoryJournal, name)(journal, *arguments)
        send("rehearsal", type="append", value=pack((name, arguments)))

    return write


class Store(syncobj.SyncObj):  # type: ignore[misc]
    def __init__(self, *arguments: object, **named: object) -> None:
        super().__init__(*arguments, **named)
        self.values: dict[int, int] = {}

    @syncobj.replicated  # type: ignore[untyped-decorator]
    def apply(self, client: str, request: Json) -> Json:
        send("rehearsal", type="applied", index=self.raftLastApplied + 1, command=f"{client}/{request['msg_id']}")
        kind, key = request["type"], request["key"]
        if kind != "write" and key not in self.values:
            return {"type": "error", "code": 20}
        if kind == "read":
            return {"type": "read_ok", "value": self.values[key]}
        if kind == "cas" and self.values[key] != request["from"]:
            return {"type": "error", "code": 22}
        self.values[key] = request["value" if kind == "write" else "to"]
        return {"type": f"{kind}_ok"}


def load_journal() -> Any:
    journal = type("Journal", (MemoryJournal,), {name: durable(name) for name in WRITES})()
    send("rehearsal", type="load")
    for record in receive()["body"]["values"]:
        name, arguments = unpack(record)
        getattr(MemoryJournal, name)(journal, *arguments)
    return journal


def submit(store: Store, client: str, request: Json) -> None:
    def reply(result: Json, error: int) -> None:
        send(client, in_reply_to=request["msg_id"], **({"type": "error", "code": 0} if error else result))

    store.apply(client, request, callback=reply)


def main() -> None:
    journal, wire = load_journal(), Wire(None, None, None)
    send(init["src"], type="init_ok", in_reply_to=init["body"]["msg_id"])
    syncobj.createJournal = lambda _: journal

    def report_role(_old: int, new: int) -> None:
        send("rehearsal", type="status", role=ROLES[new], term=store.raftCurrentTerm)

    peers = [Node(name) for name in init["body"]["node_ids"] if name != me]
    settings = syncobj.SyncObjConf(autoTick=False, useFork=False, onStateChanged=report_role)
    store = Store(Node(me), peers, settings, nodeClass=Node, transport=wire)
    for peer in peers:
        wire._onNodeConnected(peer)
    commit_index = None
    while True:
        message = receive(TICK_SECONDS)
        if message and "pickled" in message["body"]:
            wire._onMessageReceived(Node(message["src"]), unpack(message["body"]["pickled"]))
        elif message:
            submit(store, message["src"], message["body"])
        store.doTick(0)
        if commit_index != store.raftCommitIndex:
            commit_index = store.raftCommitIndex
            send("rehearsal", type="committed", index=commit_index)


main()
