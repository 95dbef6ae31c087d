"""Runs Reconnects.java against three servers. `CLASSPATH` must hold ZooKeeper and its dependencies."""

import os
import subprocess
import tempfile
from contextlib import closing
from pathlib import Path

from cluster import NODES, bring_up_loopback
from measure import settle
from zookeeper import CLIENT_PORT, ZooKeeper


def main() -> None:
    bring_up_loopback()
    with tempfile.TemporaryDirectory() as folder, closing(ZooKeeper(Path(folder))) as cluster:
        for node in NODES:
            cluster.start(node)
        settle(cluster)
        servers = ",".join(f"127.0.0.1:{CLIENT_PORT + node}" for node in NODES)
        pids = [str(cluster.processes[node].pid) for node in sorted(NODES, key=cluster.is_leader)]
        source = Path(__file__).with_name("Reconnects.java")
        subprocess.run(["java", "-XX:TieredStopAtLevel=1", str(source), servers, *pids], check=True)
    print(f"# 1-minute and 5-minute load average: {os.getloadavg()[0]:.1f}, {os.getloadavg()[1]:.1f}")


if __name__ == "__main__":
    main()
