"""A private network: one namespace per host, joined by a bridge in a further namespace.

The namespaces have no names and no route to the outside. They vanish with their last process.
"""

import ctypes
import os
from collections.abc import Iterable, Mapping
from typing import Self

from .errors import Failure
from .tools import find_tool, run_tool

CLONE_NEWNET = 0x40000000
SUBNET = "192.0.2"  # reserved for documentation by RFC 5737
# The host of the recorder itself, and of helper processes. No partition affects it.
OBSERVER = "observer"


def system_call(name: str, *arguments: int) -> None:
    if getattr(ctypes.CDLL(None, use_errno=True), name)(*arguments):
        raise Failure(f"{name} failed: {os.strerror(ctypes.get_errno())}; the recorder must run as root")


def open_current_namespace() -> int:
    return os.open("/proc/thread-self/ns/net", os.O_RDONLY)


class Network:
    """While it is open, the calling thread and its new threads are on the host `OBSERVER`."""

    def __init__(self) -> None:
        self.addresses: dict[str, str] = {}
        self._namespaces: dict[str, int] = {}
        self._original = -1

    def __enter__(self) -> Self:
        find_tool("iptables")
        self._original = open_current_namespace()
        try:
            self._enter_new_namespace(OBSERVER)
            self._configure(OBSERVER, "link add eth0 type bridge")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        if self._namespaces:
            system_call("setns", self._original, CLONE_NEWNET)
        for descriptor in (self._original, *self._namespaces.values()):
            os.close(descriptor)

    def add_host(self, host: str) -> str:
        """Creates a host unless it exists, and returns its address."""
        if host not in self.addresses:
            if len(self.addresses) == 254:
                raise Failure("the network is limited to 254 hosts")
            self._enter_new_namespace(host)
            system_call("setns", self._namespaces[OBSERVER], CLONE_NEWNET)
            port = f"port{len(self.addresses)}"
            self._ip(
                OBSERVER,
                f"link add {port} type veth peer name eth0 netns {self._path(host)}",
                f"link set {port} master eth0 up",
            )
            self._configure(host)
        return self.addresses[host]

    def command(self, host: str) -> list[str]:
        """The prefix that runs a command on a host."""
        return [find_tool("nsenter"), f"--net={self._path(host)}"]

    def block(self, host: str, senders: Iterable[str]) -> None:
        """Makes a host drop the packets of these senders. Each call needs its own `unblock`."""
        self._filter("--append", host, senders)

    def unblock(self, host: str, senders: Iterable[str]) -> None:
        self._filter("--delete", host, senders)

    def disconnect(self, host: str) -> None:
        """Silently drops all packets to and from a host."""
        self._filter_all("--append", host)

    def reconnect(self, host: str) -> None:
        self._filter_all("--delete", host)

    def limit_bandwidth(self, limits: Mapping[tuple[str, str], int]) -> None:
        """Limits the bits per second from each sender to each receiver."""
        for host in {sender for sender, _ in limits}:
            rates = {self.addresses[receiver]: rate for (sender, receiver), rate in limits.items() if sender == host}
            lines = ["qdisc add dev eth0 root handle 1: htb"]
            for number, (address, bits_per_second) in enumerate(rates.items(), 1):
                lines += [
                    f"class add dev eth0 parent 1: classid 1:{number} htb rate {bits_per_second}bit quantum 65536",
                    f"filter add dev eth0 parent 1: protocol ip u32 match ip dst {address} flowid 1:{number}",
                ]
            run_tool(*self.command(host), find_tool("tc"), "-batch", "-", stdin="\n".join(lines) + "\n")

    def _path(self, host: str) -> str:
        return f"/proc/{os.getpid()}/fd/{self._namespaces[host]}"

    def _enter_new_namespace(self, host: str) -> None:
        system_call("unshare", CLONE_NEWNET)
        self._namespaces[host] = open_current_namespace()
        self.addresses[host] = f"{SUBNET}.{len(self._namespaces)}"

    def _configure(self, host: str, *first: str) -> None:
        # A fixed hardware address keeps the bridge from adopting that of a port.
        number = self.addresses[host].rpartition(".")[2]
        self._ip(
            host,
            *first,
            f"address add {self.addresses[host]}/24 dev eth0",
            f"link set eth0 address 02:00:00:00:00:{int(number):02x} up",
            "link set lo up",
        )

    def _ip(self, host: str, *lines: str) -> None:
        run_tool(*self.command(host), find_tool("ip"), "-batch", "-", stdin="\n".join(lines) + "\n")

    def _iptables(self, host: str, *arguments: str) -> None:
        run_tool(*self.command(host), find_tool("iptables"), "--wait", *arguments, "--jump", "DROP")

    def _filter(self, operation: str, host: str, senders: Iterable[str]) -> None:
        if sources := ",".join(self.addresses[sender] for sender in senders):
            self._iptables(host, operation, "INPUT", "--source", sources)

    def _filter_all(self, operation: str, host: str) -> None:
        for chain in ("INPUT", "OUTPUT"):
            self._iptables(host, operation, chain)
