"""Computes ZooKeeper's own metrics from the servers' transaction logs and the clients' notes."""

import struct
from collections import Counter
from collections.abc import Iterator, Sequence

from ..common.calls import Note

FILE_HEADER_BYTES = 16
# The checksum and length, and then the transaction's session, cxid, zxid, time and type.
ENTRY = struct.Struct(">qiqiqqi")
# The checksum, the length and an end marker surround each transaction.
FRAME_BYTES = 13
CLOSE_SESSION = -11


def expiries(log: bytes) -> Iterator[tuple[int, int, int]]:
    """The session, zxid and time of each `closeSession` that has no client's request number (cxid)."""
    offset = FILE_HEADER_BYTES
    while offset + ENTRY.size <= len(log):
        _, length, session, cxid, zxid, epoch_ms, kind = ENTRY.unpack_from(log, offset)
        if not length:  # the preallocated rest of the file
            return
        if kind == CLOSE_SESSION and not cxid:
            yield session, zxid, epoch_ms
        offset += FRAME_BYTES + length


def expired_sessions(servers: Sequence[Sequence[bytes]], end_ms: int) -> int:
    """Counts the sessions whose expiry is in the log files of a majority."""
    copies = Counter(close for logs in servers for close in {close for log in logs for close in expiries(log)})
    committed = [close for close, count in copies.items() if count > len(servers) // 2]
    return len({session for session, _, at in committed if at < end_ms})


def count(notes: Sequence[Note], event: str) -> int:
    return sum(note.words[0] == event for note in notes)


def lock_metrics(notes: Sequence[Note], has_fencing: bool) -> dict[str, int]:
    """Replays the contenders' writes on the store. A hand-over lasts from one token's last write to the next token."""
    writes = sorted((note.at, int(note.words[1])) for note in notes if note.words[0] == "write")
    accepted = handover = 0
    last, highest = writes[0] if writes else (0, 0)
    for at, token in writes:
        if token >= highest or not has_fencing:
            if token > highest:
                highest, handover = token, max(handover, at - last)
            accepted, last = accepted + 1, at
    return {
        "acquisitions": count(notes, "acquired"),
        "store_writes": accepted,
        "writes_fenced": len(writes) - accepted,
        "handover_ns": handover,
    }
