"""Debian's ZooKeeper, with a minimal client for its wire protocol."""

import os
import re
import select
import socket
import struct
from pathlib import Path

from cluster import DEADLINE_SECONDS, NODES, Cluster, Session

CREATE, DELETE, GET_DATA, GET_CHILDREN, PING = 1, 2, 4, 8, 11
PERSISTENT, EPHEMERAL_SEQUENTIAL = 0, 3
NO_NODE, NODE_EXISTS = -101, -110
WATCH_XID, PING_XID = -1, -2
ALL_PERMISSIONS = 31
CLIENT_PORT = 2181
SESSION_TIMEOUT_MS = 4000


def integer(value: int) -> bytes:
    return struct.pack(">i", value)


def framed(data: bytes) -> bytes:
    return integer(len(data)) + data


def connect(node: int) -> socket.socket:
    return socket.create_connection(("127.0.0.1", CLIENT_PORT + node), DEADLINE_SECONDS)


class ZooKeeperSession(Session):
    renew_seconds = SESSION_TIMEOUT_MS / 3000

    def __init__(self, node: int, lock: str) -> None:
        self.parent = f"/{lock}".encode()
        self.own = b""
        self.notified = False
        self.socket = connect(node)
        self.socket.sendall(framed(struct.pack(">iqiq", 0, 0, SESSION_TIMEOUT_MS, 0) + framed(bytes(16))))
        self.read_frame()
        self.create(self.parent, PERSISTENT)

    def read(self, size: int) -> bytes:
        data = b""
        while len(data) < size:
            part = self.socket.recv(size - len(data))
            if not part:
                raise ConnectionError("the server closed the connection")
            data += part
        return data

    def read_frame(self) -> bytes:
        return self.read(int.from_bytes(self.read(4), "big"))

    def call(self, operation: int, body: bytes) -> bytes:
        """Returns the response body, which is empty if the znode is missing or already exists."""
        self.socket.sendall(framed(integer(PING_XID if operation == PING else 1) + integer(operation) + body))
        while True:
            frame = self.read_frame()
            xid, _, error = struct.unpack_from(">iqi", frame)
            if error not in (0, NO_NODE, NODE_EXISTS):
                raise ConnectionError(f"operation {operation} failed with error {error}")
            if xid != WATCH_XID:
                return frame[16:]
            self.notified = True

    def create(self, path: bytes, mode: int) -> bytes:
        acl = integer(1) + integer(ALL_PERMISSIONS) + framed(b"world") + framed(b"anyone")
        return self.call(CREATE, framed(path) + framed(b"") + acl + integer(mode))[4:]

    def contenders(self) -> list[bytes]:
        children = self.call(GET_CHILDREN, framed(self.parent) + b"\0")
        return sorted(self.parent + b"/" + name for name in re.findall(rb"lock-\d{10}", children))

    def wait_for_deletion(self, path: bytes) -> None:
        self.notified = False
        exists = self.call(GET_DATA, framed(path) + b"\1")
        while exists and not self.notified:
            if select.select([self.socket], [], [], self.renew_seconds)[0]:
                self.read_frame()
                return
            self.renew()

    def renew(self) -> None:
        self.call(PING, b"")

    def acquire(self) -> None:
        self.own = self.create(self.parent + b"/lock-", EPHEMERAL_SEQUENTIAL)
        while earlier := [path for path in self.contenders() if path < self.own]:
            self.wait_for_deletion(earlier[-1])

    def release(self) -> None:
        self.call(DELETE, framed(self.own) + integer(-1))

    def wait_until_free(self) -> None:
        self.wait_for_deletion(self.contenders()[0])


class ZooKeeper(Cluster):
    def configure(self, node: int, data: Path) -> list[str]:
        settings = [
            "tickTime=2000",
            "initLimit=10",
            "syncLimit=5",
            "maxClientCnxns=0",
            "admin.enableServer=false",
            "clientPortAddress=127.0.0.1",
            f"clientPort={CLIENT_PORT + node}",
            f"dataDir={data}",
            *(f"server.{peer + 1}=127.0.0.1:{2888 + peer}:{3888 + peer}" for peer in NODES),
        ]
        (data / "myid").write_text(str(node + 1))
        (data / "zoo.cfg").write_text("\n".join(settings))
        java = ["java", "-Xmx64m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData"]
        main = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
        class_path = os.environ.get("CLASSPATH", "/usr/share/java/zookeeper.jar")
        return [*java, "-cp", class_path, main, str(data / "zoo.cfg")]

    def is_leader(self, node: int) -> bool:
        with connect(node) as connection, connection.makefile("rb") as response:
            connection.sendall(b"srvr")
            return b"Mode: leader" in response.read()

    def write(self, node: int) -> bool:
        # Creating a session is a replicated transaction.
        ZooKeeperSession(node, "probe").socket.close()
        return True

    def session(self, node: int, lock: str) -> Session:
        return ZooKeeperSession(node, lock)
