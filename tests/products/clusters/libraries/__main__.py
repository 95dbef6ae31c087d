"""Rewrites the recordings of Resilience4j and HikariCP. See tests/products/README.md."""

import sys
from pathlib import Path

from ..common import java
from ..common.errors import Failure
from ..common.tools import run_tool

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[3]
ARTIFACTS = (
    "io.github.resilience4j:resilience4j-circuitbreaker:2.4.0",
    "com.zaxxer:HikariCP:6.3.0",
    "org.slf4j:slf4j-nop:1.7.30",
)
# For each library: the recorder's main class, and the folder of its recording.
LIBRARIES = {
    "resilience4j": ("BreakerRecorder", "resilience4j-2.4.0"),
    "hikaricp": ("PoolRecorder", "hikaricp-6.3.0"),
}


def record(main_class: str, folder: str) -> None:
    cache = ROOT / "target/clusters"
    jars = java.fetch(cache, ARTIFACTS)
    jars.append(java.compile_jar(cache, HERE / "java", jars))
    text = run_tool("java", "-XX:+UseSerialGC", "-cp", ":".join(map(str, jars)), main_class)
    path = ROOT / "protocols/balancing/tests/golden" / folder / "calls.txt"
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)
    print(f"wrote {path}")


if __name__ == "__main__":
    if len(sys.argv) != 2 or sys.argv[1] not in LIBRARIES:
        sys.exit(f"usage: python3 -m clusters.libraries {'|'.join(LIBRARIES)}")
    try:
        record(*LIBRARIES[sys.argv[1]])
    except Failure as failure:
        sys.exit(f"error: {failure}")
