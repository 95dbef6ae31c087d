"""Measures a three-node ZooKeeper or Consul cluster and prints one line per measurement."""

import argparse
import os
import random
import signal
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial
from pathlib import Path

from cluster import NODES, Cluster, bring_up_loopback, wait_until
from consul import Consul
from zookeeper import ZooKeeper

PRODUCTS: dict[str, type[Cluster]] = {"zookeeper": ZooKeeper, "consul": Consul}
FAILOVERS = {"failover-kill": signal.SIGKILL, "failover-pause": signal.SIGSTOP}
FAILOVER_ROUNDS = 40
SESSION_ROUNDS = 100
PARALLEL_SESSIONS = 25


def settle(cluster: Cluster) -> None:
    for node in NODES:
        wait_until(partial(cluster.write, node), 0.2)
    time.sleep(random.uniform(1, 3))


def failover(cluster: Cluster, fault: signal.Signals) -> float:
    [leader] = filter(cluster.is_leader, NODES)
    process = cluster.processes[leader]
    start = time.monotonic()
    process.send_signal(fault)
    wait_until(lambda: any(cluster.is_leader(node) and cluster.write(node) for node in NODES if node != leader))
    elapsed = time.monotonic() - start
    if fault == signal.SIGSTOP:
        process.send_signal(signal.SIGCONT)
    else:
        process.wait()
        cluster.start(leader)
    settle(cluster)
    return elapsed


def lock_round(cluster: Cluster, measurement: str, number: int) -> float:
    time.sleep(random.uniform(0, 4))
    holder = cluster.session(random.choice(NODES), f"{measurement}-{number}")
    holder.acquire()
    waiter = cluster.session(random.choice(NODES), f"{measurement}-{number}")

    def wait() -> float:
        if measurement == "session-expiry":
            waiter.wait_until_free()
        else:
            waiter.acquire()
        return time.monotonic()

    with ThreadPoolExecutor(1) as pool:
        end = pool.submit(wait)
        time.sleep(holder.renew_seconds)
        holder.renew()
        if measurement != "session-expiry":
            time.sleep(random.uniform(0, holder.renew_seconds))
        start = time.monotonic()
        if measurement == "handover-release":
            holder.release()
        return end.result() - start


def measure(cluster: Cluster, measurement: str) -> list[float]:
    if measurement in FAILOVERS:
        return [failover(cluster, FAILOVERS[measurement]) for _ in range(FAILOVER_ROUNDS)]
    with ThreadPoolExecutor(PARALLEL_SESSIONS) as pool:
        return list(pool.map(partial(lock_round, cluster, measurement), range(SESSION_ROUNDS)))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("product", choices=PRODUCTS)
    parser.add_argument(
        "measurements", nargs="+", choices=[*FAILOVERS, "session-expiry", "handover-silent", "handover-release"]
    )
    arguments = parser.parse_args()
    bring_up_loopback()
    with tempfile.TemporaryDirectory() as folder, closing(PRODUCTS[arguments.product](Path(folder))) as cluster:
        for node in NODES:
            cluster.start(node)
        settle(cluster)
        for measurement in arguments.measurements:
            times = measure(cluster, measurement)
            print(f"# 1-minute and 5-minute load average: {os.getloadavg()[0]:.1f}, {os.getloadavg()[1]:.1f}")
            print(measurement, *(f"{seconds * 1000:.1f}" for seconds in times), flush=True)


if __name__ == "__main__":
    main()
