"""Runs scenario files on real clusters and stores the measurements. See tests/products/README.md."""

import sys
from pathlib import Path

if __name__ == "__main__":
    sys.dont_write_bytecode = True
    sys.path[0] = str(Path(__file__).resolve().parent.parent)
    from clusters.common.cli import main

    # Each module has a function `read(scenario: Scenario) -> Experiment`.
    PRODUCTS = {
        "kafka": "clusters.kafka.experiment",
        "dataflow": "clusters.flink.experiment",
        "pipeline": "clusters.flink.experiment",
        "cassandra": "clusters.cassandra.experiment",
        "hadoop": "clusters.hdfs.experiment",
        "zookeeper": "clusters.zookeeper.experiment",
        "raft": "clusters.etcd.experiment",
    }
    sys.exit(main(sys.argv[1:], PRODUCTS))
