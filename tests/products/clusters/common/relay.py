"""Delays a sandbox host's outgoing packets, because not every kernel has netem. `links.py` starts it.

The arguments are the path of `ip`, and ADDRESS=SECONDS for each receiver. Their packets are routed to a TUN device and
later sent through eth0, so partitions and bandwidth limits still apply.
"""

import fcntl
import heapq
import os
import select
import socket
import struct
import subprocess
import sys
import time
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000
SO_SNDBUFFORCE = 32


def divert(ip: str, addresses: Iterable[str]) -> int:
    """Returns a descriptor from which the packets for these addresses can be read."""
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"relay", IFF_TUN | IFF_NO_PI))
    # Replies arrive on eth0, which a reverse path filter would reject.
    for interface in ("all", "eth0"):
        Path(f"/proc/sys/net/ipv4/conf/{interface}/rp_filter").write_text("0")
    lines = ["link set relay txqueuelen 10000 up", *(f"route add {address} dev relay" for address in addresses)]
    subprocess.run([ip, "-batch", "-"], input="\n".join(lines) + "\n", text=True, check=True)
    return device


def relay(ip: str, delays: Mapping[str, float]) -> None:
    device = divert(ip, delays)
    output = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW)
    output.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"eth0")
    output.setsockopt(socket.SOL_SOCKET, SO_SNDBUFFORCE, 64 << 20)
    print("ready", flush=True)
    queue: list[tuple[float, str, bytes]] = []
    while True:
        if select.select([device], [], [], max(0, queue[0][0] - time.monotonic()) if queue else None)[0]:
            packet = os.read(device, 2048)
            if packet[0] >> 4 == 4:  # the IP version
                address = socket.inet_ntoa(packet[16:20])
                heapq.heappush(queue, (time.monotonic() + delays[address], address, packet))
        while queue and queue[0][0] <= time.monotonic():
            _, address, packet = heapq.heappop(queue)
            with suppress(PermissionError):  # iptables dropped it, because the host is powered off
                output.sendto(packet, (address, 0))


if __name__ == "__main__":
    relay(sys.argv[1], {address: float(delay) for address, delay in (word.split("=") for word in sys.argv[2:])})
