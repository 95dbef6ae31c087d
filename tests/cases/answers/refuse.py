"""A wrong solution that stores nothing: every write is refused, and no key exists."""

import json
import sys

for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    reply: dict[str, object] = {"type": "init_ok", "in_reply_to": request["msg_id"]}
    if request["type"] != "init":
        reply.update(type="error", code=11 if request["type"] == "write" else 20)
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
