"""Reads a member's state from its log."""

import re
from datetime import datetime
from typing import NamedTuple


class RoleChange(NamedTuple):
    # In seconds since 1970.
    at: float
    role: str
    term: int


def role_changes(log: str) -> list[RoleChange]:
    changes = re.findall(r'"ts":"([^"]+)".*?"msg":"\w+ became (\S+) at term (\d+)"', log)
    return [RoleChange(datetime.fromisoformat(at).timestamp(), role, int(term)) for at, role, term in changes]


def is_serving(log: str) -> bool:
    """A member serves clients once it has committed its own attributes."""
    return "published local member to cluster through raft" in log


def exit_reason(log: str) -> str:
    """Why a process exited by itself: a panic, a fatal error, its removal, or else its last line."""
    for pattern in (
        r'"level":"panic".*?"msg":"([^"]+)',
        r'"level":"fatal".*?"error":"([^"]+)',
        r"(?m)^panic: (.*)",
        r"(the member has been permanently removed from the cluster)",
    ):
        if match := re.search(pattern, log):
            return match[1]
    return log.rstrip().rpartition("\n")[2]
