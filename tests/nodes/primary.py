#!/usr/bin/env python3
"""A lin-kv node on which n1 serves every request and reports its log. NODE_FLAW selects a mistake."""

from __future__ import annotations

import datetime
import json
import os
import resource
import sys
import time

FLAW = os.environ.get("NODE_FLAW", "")
values: dict[int, int] = {}
started: dict[int, int] = {}
me, index = "", 0


def send(dest: str, **body: object) -> None:
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)


def check_clocks() -> None:
    def read() -> list[float]:
        named = [time.clock_gettime(clock) for clock in (time.CLOCK_MONOTONIC, time.CLOCK_REALTIME)]
        others = [time.clock_gettime_ns(time.CLOCK_MONOTONIC) / 1e9, time.thread_time(), os.times().elapsed]
        usage = resource.getrusage(resource.RUSAGE_SELF).ru_utime
        return [*named, *others, usage, datetime.datetime.now().astimezone().timestamp()]

    before = read()
    time.sleep(2)
    assert all(2 <= new - old < 2.01 for old, new in zip(before, read())), (before, read())
    assert abs(time.clock_gettime(time.CLOCK_REALTIME) - time.time()) < 1 and time.asctime().endswith("2001")


for line in sys.stdin:
    message = json.loads(line)
    body, me = message["body"], message["dest"]
    kind = body["type"]
    if kind == "init":
        send(message["src"], type="init_ok", in_reply_to=body["msg_id"])
        if me == "n1" or FLAW == "two-leaders":
            send("rehearsal", type="status", role="leader", term=1)
        if FLAW == "clocks":
            check_clocks()
        if FLAW == "wedges" and time.time() > 1_000_000_000.5:
            FLAW = "wedged"
    elif FLAW == "wedged" and kind in ("read", "write", "forward"):
        send(message["src"], type="error", code=11, in_reply_to=body.get("msg_id"))
    elif kind == "append_ok":
        waited = time.monotonic_ns() - started[body["in_reply_to"]]
        assert waited >= 50_000_000, f"append_ok arrived after {waited} ns"
    elif kind == "replicate" and FLAW.startswith("{"):
        send("rehearsal", **json.loads(FLAW))
    elif kind == "replicate":
        if body["index"] == index + 1:
            index += 1
            send("rehearsal", type="applied", index=index, command=me if FLAW == "diverges" else body["command"])
    elif me != "n1":
        send("n1", type="forward", client=message["src"], request=body)
    else:
        client, request = (body["client"], body["request"]) if kind == "forward" else (message["src"], body)
        index += 1
        if FLAW in ("async", "blocking"):
            started[index] = time.monotonic_ns()
            send("rehearsal", type="append", value=index, msg_id=index, **{"async": FLAW == "async"})
        send("rehearsal", type="committed", index=index % 3 if FLAW == "uncommits" else index)
        send("rehearsal", type="applied", index=index, command=request)
        send("n2", type="replicate", index=index, command=request)
        if request["type"] == "write":
            values[request["key"]] = request["value"]
        result = {"type": request["type"] + "_ok", "value": values.get(request["key"])}
        send(client, in_reply_to=request["msg_id"], **({"type": "error", "code": 20} if result["value"] is None else result))
