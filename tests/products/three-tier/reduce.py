"""Makes a trace file small enough to commit: `reduce.py traces.jsonl traces.jsonl.gz`.

It keeps every span. It drops their attributes, numbers their ids, and truncates times to microseconds.
"""

import gzip
import json
import sys
from pathlib import Path
from typing import Any


def reduce(lines: list[str]) -> str:
    batches: list[dict[str, Any]] = [json.loads(line) for line in lines]
    spans = [
        span
        for batch in batches
        for resource in batch["resourceSpans"]
        for scope in resource["scopeSpans"]
        for span in scope["spans"]
    ]
    traces: dict[str, dict[str, int]] = {}
    numbers: dict[str, int] = {}
    for span in sorted(spans, key=lambda span: int(span["startTimeUnixNano"])):
        trace = span["traceId"]
        ids = traces.setdefault(trace, {})
        span["traceId"] = f"{numbers.setdefault(trace, len(numbers) + 1):032x}"
        for key in ("spanId", "parentSpanId"):
            if span.get(key):
                span[key] = f"{ids.setdefault(span[key], len(ids) + 1):016x}"
        for key in ("startTimeUnixNano", "endTimeUnixNano"):
            span[key] = span[key][:-3] + "000"
        span.pop("attributes", None)
    return "".join(json.dumps(batch, separators=(",", ":")) + "\n" for batch in batches)


if __name__ == "__main__":
    source, target = map(Path, sys.argv[1:])
    reduced = reduce(source.read_text(encoding="utf-8").splitlines())
    target.write_bytes(gzip.compress(reduced.encode(), mtime=0))
