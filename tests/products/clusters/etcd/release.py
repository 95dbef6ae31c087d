"""Builds or finds the pinned programs."""

from functools import cache
from pathlib import Path
from typing import NamedTuple

from ..common.errors import Failure
from ..common.tools import find_tool, run_tool

MODULE = Path(__file__).with_name("go")
# The release of the client and the server in `go.mod`.
MODULE_RELEASE = "3.7.4"
RELEASES = {"etcd-3.7": MODULE_RELEASE, "etcd-3.4": "3.4.23"}


class Programs(NamedTuple):
    """The commands. Their environment is empty, because etcd reads settings and proxies from it."""

    server: tuple[str, ...]
    client: tuple[str, ...]


@cache
def build(folder: Path, package: str) -> str:
    program = folder / "etcd" / package
    run_tool("go", "build", "-C", MODULE, "-buildvcs=false", "-ldflags=-w", "-o", program, f"./{package}")
    return str(program)


@cache
def install(folder: Path, release: str) -> Programs:
    server = build(folder, "server") if release == MODULE_RELEASE else find_tool("etcd")
    version = run_tool(server, "--version").partition("\n")[0]
    if version != f"etcd Version: {release}":
        raise Failure(f"the profile needs etcd {release}, but {server} reports {version!r}")
    return Programs(("env", "-i", server), ("env", "-i", build(folder, "client")))
